#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""What "ddns-muxctl compare" takes for a zone on two servers: its time as a
ratio to that of two transfers at once, in turn, and its memory. The transfers
are those of a client that only counts what comes, and those of kdig, which
reads and verifies it, but prints nothing.

    sh tests/bench/run.sh --compare [--names N,N] [--rounds N] [--other FILE]
        [KIND ...]
"""
import concurrent.futures
import pathlib
import re
import subprocess
import tempfile
import time
from statistics import median

from real import mux, parse_args, ratio, servers
from zones import KINDS, transfer

KEYS = [servers.random_key("t0."), servers.random_key("t1.")]
FEW = 10  # names, for what the program takes without any


def start(binary, file):
    return subprocess.Popen([pathlib.Path(binary).with_name("ddns-muxctl"),
                             "-f", file, "compare", servers.FORWARD])


def compare(binary, file):
    """Seconds."""
    begun = time.perf_counter()
    assert start(binary, file).wait() == 0, "the zones differ"
    return time.perf_counter() - begun


def memory(binary, file):
    """The most that it has, in octets, seen from outside."""
    process, most = start(binary, file), 0
    while process.poll() is None:
        status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
        if found := re.search(r"VmHWM:\s+(\d+)", status):
            most = int(found[1]) * 1024
        time.sleep(0.0005)
    return most


def count(server):
    transfer(server.port, server.keys[0], server.names)


def kdig(server):
    key = "{algorithm}:{name}:{secret}".format(
        **servers.key_text(server.keys[0]))
    subprocess.run(["kdig", f"@{servers.HOST}", "-p", str(server.port), "-y",
                    key, "+noall", "+timeout=60", servers.FORWARD, "AXFR"],
                   stdout=subprocess.DEVNULL, check=True)


def plain(client, pair):
    """Seconds until the zone has come from both."""
    begun = time.perf_counter()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(client, pair))
    return time.perf_counter() - begun


def measure(kind, names, rounds, binaries):
    """For each round the seconds of count, of kdig and of each comparison; the
    octets of each comparison."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        one, two = (KINDS[kind](folder / key.name, [key], names=names,
                                zones=[servers.FORWARD]) for key in KEYS)
        with one, two:
            file = mux.write_secret(folder / "ddns-mux.conf", mux.config_text(
                [one.as_target("t0"), two.as_target("t1")]))
            found = [(plain(count, (one, two)), plain(kdig, (one, two)),
                      *(compare(binary, file) for binary in binaries))
                     for _ in range(rounds)]
            return found, [max(memory(binary, file) for _ in range(3))
                           for binary in binaries]


def main():
    args = parse_args(__doc__, 9, names=[10000, 100000])
    binaries = args.programs.values()
    print("        names            seconds   to counting           to kdig"
          "              octets a name")
    for kind in args.kinds:
        _, empty = measure(kind, FEW, 0, binaries)
        for names in args.names:
            rounds, octets = measure(kind, names, args.rounds, binaries)
            counted, dug, *compared = zip(*rounds)
            for i, label in enumerate(args.programs):
                print(f"{kind:4}  {names:7}  {label:8}  "
                      f"{median(compared[i]):7.3f}  "
                      f"{ratio(compared[i], counted)}{ratio(compared[i], dug)}"
                      f"{(octets[i] - empty[i]) / names:13.1f}", flush=True)


if __name__ == "__main__":
    main()
