#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Runs ddns-mux and dnsdist alternately, and prints the CPU time per update.
Exit status 1 if ddns-mux lost an update. See doc/design/BENCHMARKS.md.

    sh tests/bench/run.sh [--quick] [option ...]
"""
import argparse
import datetime
import os
import pathlib
import platform
import signal
import statistics
import subprocess
import sys

import programs
from measure import Bench, median, ratios

COUNTS = (1, 3, 8)


def parse_args():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--build", type=pathlib.Path, required=True,
        help="build directory (set by run.sh)")
    add("--quick", action="store_true", help="about 20 seconds")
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


def load_average():
    return " ".join(f"{value:.1f}" for value in os.getloadavg())


def print_host_info():
    pinned = "programs under test on one CPU, the rest on the others"
    if len(programs.CPUS) == 1:
        pinned = "nothing pinned"
    print(f"{datetime.datetime.now():%Y-%m-%d %H:%M}  {cpu_model()}, "
          f"{os.cpu_count()} CPUs, {platform.system()} {platform.release()}")
    commit = output_of("git", "rev-parse", "--short", "HEAD")
    print(f"{output_of('openssl', 'version')}; "
          f"ddns-mux {commit or '(unknown commit)'}; {pinned}")
    print(f"load average before: {load_average()}")


def interleaved(bench, kinds, ntargets, rounds):
    """Runs the programs alternately. Returns {kind: [result, ...]}."""
    found = {kind: [] for kind in kinds}
    for _ in range(rounds):
        for kind in kinds:
            found[kind].append(bench.trial(kind, ntargets))
    return found


def print_table(bench, args):
    kinds = ["dnsdist", "ddns-mux"] + ["other"] * bool(args.other)
    print("\nCPU time per update, 64 in flight\n")
    print("          targets  CPU us           to dnsdist  updates/s  lost")
    for ntargets in COUNTS:
        found = interleaved(bench, kinds, ntargets, args.rounds)
        for kind, results in found.items():
            seen = ratios(results, found["dnsdist"])
            print(f"{kind:8}  {ntargets:7}  {median(results, 'cpu_us'):6.1f}  "
                  f"{statistics.median(seen):.2f} "
                  f"({min(seen):.2f} to {max(seen):.2f})  "
                  f"{median(results, 'rate'):9.0f}  "
                  f"{sum(r.lost + r.missing for r in results):4}")


def main():
    args = parse_args()
    bench = Bench(args.build.resolve(), args.other, args.milliseconds)
    print_host_info()
    print_table(bench, args)
    print(f"\nload average after: {load_average()}")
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
