#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Measures the CPU time per proxied query of ddns-mux and dnsdist. ddns-mux
performs four TSIG operations per query and uses TCP, unless the target has
transport = "udp"; dnsdist forwards the message over UDP.

    sh tests/bench/run.sh --queries [--rounds N] [--other FILE] [KIND ...]
"""
import contextlib
import pathlib
import re
import subprocess
import tempfile
from statistics import median

from harness import mux
from harness.real import FORWARD, HOST
from harness.real.keys import key_text, random_key
from harness.real.kinds import BASE_CLASSES
from programs import dnsdist
from real import cpu_s, parse_args, ratio

SECONDS, OUTSTANDING = 2, 8
SERVER_KEY, CLIENT_KEY = map(random_key, ("mux.", "client."))


def exchange(port, key, file):
    """Runs dnsperf and returns the number of completed queries."""
    text = key_text(key)
    done = subprocess.run(
        ["dnsperf", "-s", "127.0.0.1", "-p", str(port), "-d", file, "-l",
         str(SECONDS), "-q", str(OUTSTANDING), "-c", "4", "-y",
         f"{text['algorithm']}:{text['name']}:{text['secret']}"],
        capture_output=True, text=True, check=True).stdout
    assert re.search(r"Response codes:\s+NOERROR \d+ \(100.00%\)", done), done
    return int(re.search(r"Queries completed:\s+(\d+)", done)[1])


def measure(kind, args):
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(
            tempfile.TemporaryDirectory()))
        file = directory / "queries"
        file.write_text(f"{FORWARD} SOA\n")
        server = stack.enter_context(BASE_CLASSES[kind](directory / kind,
                                                        [SERVER_KEY]))
        proxy = stack.enter_context(
            dnsdist(directory / "dnsdist", f"{HOST}:{server.port}"))
        setups = {"dnsdist": (proxy.pids, proxy.port, SERVER_KEY)}
        for label, binary in args.programs.items():
            for transport in ("auto", "udp"):
                daemon = stack.enter_context(mux.Mux(
                    [server.as_target("one", transport=transport)],
                    [CLIENT_KEY], options=(), binary=binary,
                    **mux.NO_RATE_LIMIT))
                setups[f"{label}, {transport}"] = (
                    [daemon.pid, *daemon.workers()], daemon.udp[1], CLIENT_KEY)
        found = {name: [] for name in setups}
        for _ in range(args.rounds):
            for name, (pids, port, key) in setups.items():
                before = cpu_s(pids)
                count = exchange(port, key, file)
                found[name].append((1e6 * (cpu_s(pids) - before) / count,
                                    count / SECONDS))
    base, _ = zip(*found["dnsdist"])
    for name, results in found.items():
        cpu, rate = zip(*results)
        print(f"{kind:4}  {name:14}  {median(cpu):6.1f}  {ratio(cpu, base)}"
              f"{median(rate):11.0f}")


def main():
    args = parse_args(__doc__, 7, kinds=["knot"])
    print("                      CPU us   to dnsdist             queries/s")
    for kind in args.kinds:
        measure(kind, args)


if __name__ == "__main__":
    main()
