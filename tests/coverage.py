#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Report the coverage of the message handling in a gcc --coverage build.

    coverage.py [-v] BUILD

Prints line and branch coverage per file; -v also lists uncovered lines and
branches. Counts are summed for sources that are compiled more than once."""
import collections
import json
import pathlib
import subprocess
import sys

PURE = ("lib/dns/", "lib/request/", "worker/frontend/rate_limit.",
        "worker/frontend/replay.", "worker/frontend/verify.",
        "lib/target/probe.", "worker/proxy/xfr_out.", "lib/target/aggregate.",
        "lib/target/forward.", "lib/target/pending.", "lib/target/window.",
        "lib/target/xfr_in.")


def reports(build):
    for data in sorted(build.rglob("*.gcda")):
        done = subprocess.run(
            ["gcov", "--json-format", "--branch-probabilities", "--stdout",
             data.relative_to(build)],
            cwd=build, check=True, capture_output=True, text=True)
        for text in done.stdout.splitlines():
            yield json.loads(text)


def collect(build):
    """{file: {line: [count, [count of a branch, ...]]}}"""
    files = collections.defaultdict(dict)
    for report in reports(build):
        for one in report["files"]:
            name = one["file"].split("/src/")[-1]
            if not name.startswith(PURE):
                continue
            for line in one["lines"]:
                new = [branch["count"] for branch in line["branches"]]
                number = line["line_number"]
                count, old = files[name].get(number, (0, [0] * len(new)))
                assert len(old) == len(new), (name, number)
                files[name][number] = (
                    count + line["count"],
                    [a + b for a, b in zip(old, new)])
    return files


def percent(part, whole):
    return f"{100 * part / whole:6.1f} %  {part:4}/{whole:<4}" if whole \
        else " " * 19


def row(name, lines):
    taken = [count for _, branches in lines for count in branches]
    return (f"{name:24}{percent(sum(n > 0 for n, _ in lines), len(lines))}"
            f"  {percent(sum(n > 0 for n in taken), len(taken))}").rstrip()


def main():
    is_verbose = "-v" in sys.argv
    files = collect(pathlib.Path(sys.argv[-1]).resolve())
    print(f"{'file':24}{'lines':>8}{'branches':>24}")
    for name in sorted(files):
        print(row(name, files[name].values()))
    print(row("all", [line for f in files.values() for line in f.values()]))
    for name, lines in sorted(files.items()) if is_verbose else ():
        for number, (count, branches) in sorted(lines.items()):
            if count == 0:
                print(f"{name}:{number}: not reached")
            elif 0 in branches:
                print(f"{name}:{number}: branches {branches}")


if __name__ == "__main__":
    main()
