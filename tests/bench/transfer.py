#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Measures a zone transfer through ddns-mux: its duration relative to a direct
transfer, and the worker's memory. Uses the end-to-end test harness.

    sh tests/bench/run.sh --transfer
"""
import statistics
import tempfile

from harness.real.keys import random_key
from harness.real.kinds import BASE_CLASSES
from real import memory_bytes, plain_mux
from zones import loaded, transfer

NAMES, ROUNDS = 100000, 25
KEY, CLIENT_KEY = map(random_key, ("mux.", "client."))


def memory_mb(daemon, field):
    return memory_bytes(*daemon.workers(), field) / 2**20


def main():
    print(f"{NAMES} names, {ROUNDS} rounds: medians, minimum and maximum ratio")
    print("  source      direct s  proxied s  ratio            MB before  peak")
    for name in BASE_CLASSES:
        with tempfile.TemporaryDirectory() as directory, \
                loaded(name, directory, KEY, NAMES) as server, \
                plain_mux([server], CLIENT_KEY, None) as daemon:
            before = memory_mb(daemon, "VmRSS")
            rounds = [(transfer(server.port, KEY, NAMES),
                       transfer(daemon.tcp[1], CLIENT_KEY, NAMES))
                      for _ in range(ROUNDS)]
            direct, through = map(statistics.median, zip(*rounds))
            ratios = sorted(b / a for a, b in rounds)
            print(f"  {name:10}  {direct:8.3f}  {through:9.3f}  "
                  f"{statistics.median(ratios):.2f}  {ratios[0]:.2f} to "
                  f"{ratios[-1]:.2f}  {before:9.1f}  "
                  f"{memory_mb(daemon, 'VmHWM'):4.1f}", flush=True)


if __name__ == "__main__":
    main()
