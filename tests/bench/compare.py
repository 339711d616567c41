#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Measures the time and memory of "ddns-muxctl compare" for a zone on two
servers. The time is relative to two parallel transfers, by a client that only
counts records and by kdig, which parses and verifies them. Also measures the
memory that a worker needs to compare the same zone for sync.

    sh tests/bench/run.sh --compare [--names N,N] [--rounds N] [--other FILE]
        [KIND ...]
"""
import concurrent.futures
import pathlib
import subprocess
import tempfile
import time
from statistics import median

from harness import mux
from harness.host.files import write_secret
from harness.real import FORWARD, HOST
from harness.real.keys import key_text, random_key
from real import memory_bytes, parse_args, ratio, synced_mux
from zones import loaded, transfer

KEYS = [random_key("t0."), random_key("t1.")]
BASE_NAMES = 10  # zone size for measuring the baseline memory


def start(binary, file):
    return subprocess.Popen([pathlib.Path(binary).with_name("ddns-muxctl"),
                             "-f", file, "compare", FORWARD],
                            stdout=subprocess.DEVNULL)


def compare(binary, file):
    """Returns the duration of one comparison in seconds."""
    start_s = time.perf_counter()
    assert start(binary, file).wait() == 0, "the zones differ"
    return time.perf_counter() - start_s


def memory(binary, file, pair):
    """The peak resident bytes of ddns-muxctl, and of a worker."""
    process, peak = start(binary, file), 0
    while process.poll() is None:
        peak = max(peak, memory_bytes(process.pid, "VmHWM"))
        time.sleep(0.0005)
    with synced_mux(pair, random_key("client."), binary) as daemon:
        return peak, memory_bytes(*daemon.workers(), "VmHWM")


def count(server):
    transfer(server.port, server.keys[0], server.names)


def kdig(server):
    key = "{algorithm}:{name}:{secret}".format(
        **key_text(server.keys[0]))
    subprocess.run(["kdig", f"@{HOST}", "-p", str(server.port), "-y",
                    key, "+noall", "+timeout=60", FORWARD, "AXFR"],
                   stdout=subprocess.DEVNULL, check=True)


def plain(client, pair):
    """Returns the seconds needed to transfer the zone from both servers."""
    start_s = time.perf_counter()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(client, pair))
    return time.perf_counter() - start_s


def measure(kind, names, rounds, binaries):
    """Returns the durations per round (count, kdig, each binary) in seconds,
    and the peak memory per binary in bytes."""
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        one, two = (loaded(kind, directory / key.name, key, names)
                    for key in KEYS)
        with one, two:
            file = write_secret(
                directory / "ddns-mux.conf",
                mux.config_text([one.as_target("t0"), two.as_target("t1")]))
            found = [(plain(count, (one, two)), plain(kdig, (one, two)),
                      *(compare(binary, file) for binary in binaries))
                     for _ in range(rounds)]
            return found, [memory(binary, file, (one, two))
                           for binary in binaries]


def main():
    args = parse_args(__doc__, 9, names=[10000, 100000])
    binaries = args.programs.values()
    print("        names            seconds   to counting           to kdig"
          "              bytes per name: compare, sync")
    for kind in args.kinds:
        _, empty = measure(kind, BASE_NAMES, 0, binaries)
        for names in args.names:
            rounds, peaks = measure(kind, names, args.rounds, binaries)
            counted, kdig_s, *compared = zip(*rounds)
            for i, label in enumerate(args.programs):
                print(f"{kind:4}  {names:7}  {label:8}  "
                      f"{median(compared[i]):7.3f}  "
                      f"{ratio(compared[i], counted)}"
                      f"{ratio(compared[i], kdig_s)}"
                      + "".join(f"{(full - base) / names:8.1f}" for full, base
                                in zip(peaks[i], empty[i])), flush=True)


if __name__ == "__main__":
    main()
