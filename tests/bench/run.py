#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Runs ddns-mux and dnsdist alternately, and prints the CPU time per update.
Exit status 1 if ddns-mux lost an update. See doc/design/BENCHMARKS.md.

    sh tests/bench/run.sh [--quick] [--scale] [--faults] [option ...]
"""
import argparse
import datetime
import os
import pathlib
import platform
import signal
import subprocess
import sys

import programs
import tables
from measure import Bench, Case

COUNTS = (1, 3, 8)


def parse_args():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--build", type=pathlib.Path, required=True,
        help="build directory (set by run.sh)")
    add("--quick", action="store_true", help="about 20 seconds")
    add("--scale", action="store_true",
        help="cost by workers, targets, outstanding, size, keys, zones")
    add("--faults", action="store_true",
        help="with a target that is down, slow or lossy")
    add("--other", type=pathlib.Path,
        help="another ddns-mux to compare with")
    add("--rounds", type=int, help="number of trials per case")
    add("--milliseconds", type=int, help="duration of each trial")
    args = parser.parse_args()
    args.rounds = args.rounds or (3 if args.quick else 7)
    args.milliseconds = args.milliseconds or (700 if args.quick else 3000)
    return args


def output_of(*command):
    try:
        return subprocess.run(command, capture_output=True, text=True,
                              check=False).stdout.strip()
    except OSError:
        return ""


def cpu_model():
    try:
        for line in open("/proc/cpuinfo", encoding="ascii"):
            if line.startswith("model name"):
                return line.split(":", 1)[1].strip()
    except OSError:
        pass
    return platform.processor()


def print_host_info():
    pinned = "programs under test on one CPU, the rest on the others"
    if len(programs.CPUS) == 1:
        pinned = "nothing pinned"
    print(f"{datetime.datetime.now():%Y-%m-%d %H:%M}  {cpu_model()}, "
          f"{os.cpu_count()} CPUs, {platform.system()} {platform.release()}")
    commit = output_of("git", "rev-parse", "--short", "HEAD")
    print(f"{output_of('openssl', 'version')}; "
          f"ddns-mux {commit or '(unknown commit)'}; {pinned}")
    print(f"load average before: {tables.load_average()}")


def interleaved(bench, kinds, case, rounds):
    """Runs the programs alternately. Returns {kind: [result, ...]}."""
    found = {kind: [] for kind in kinds}
    for _ in range(rounds):
        for kind in kinds:
            found[kind].append(bench.trial(kind, case))
    return found


def main_table(bench, args):
    kinds = ["dnsdist", "ddns-mux"] + ["other"] * bool(args.other)
    tables.main_table({
        n: interleaved(bench, kinds, Case(targets=n), args.rounds)
        for n in COUNTS})


def main():
    args = parse_args()
    bench = Bench(args.build.resolve(), args.other, args.milliseconds)
    print_host_info()
    if not (args.scale or args.faults):
        main_table(bench, args)
    if args.scale:
        tables.workers(bench, args)
        tables.scale(bench, args)
    if args.faults:
        tables.faults(bench, args)
    print(f"\nload average after: {tables.load_average()}")
    if bench.faults:
        print("\nFAILED:")
        for fault in bench.faults:
            print(f"    {fault}")
        return 1
    print("No updates lost: every target received every acknowledged update.")
    return 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(main())
