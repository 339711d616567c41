#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Compares "ddns-muxctl record" with nsupdate, which sends the same change to
ddns-mux, and "ddns-muxctl dump" with dig. Each cell has the median of ours in
milliseconds, and its ratio to the median of the other program.

    sh tests/bench/run.sh --record [--names N,N] [--rounds N] [KIND ...]
"""
import collections
import contextlib
import itertools
import statistics
import subprocess
import tempfile
import time

from harness.host.namespace import free_port
from harness.real import FORWARD, HOST, ZONES
from harness.real.keys import random_key
from harness.real.nsupdate import Updater
from real import parse_args, synced_mux, wait_in_sync
from zones import loaded

KEY, MUX_KEY = map(random_key, ("client.", "mux."))
CHANGES = {
    "add": ("add {} A 192.0.2.1", ["add {} 3600 A 192.0.2.1"]),
    "replace": ("replace {} A 192.0.2.2",
                ["delete {} A", "add {} 3600 A 192.0.2.2"]),
    "delete": ("delete {}", ["delete {}"]),
}


def time_ms(command, text=None):
    start_s = time.perf_counter()
    subprocess.run(command, input=text, text=True, check=True,
                   stdout=subprocess.DEVNULL)
    return 1e3 * (time.perf_counter() - start_s)


def run_round(daemon, source, directory, number):
    """Yields the name of each task, our time, and that of the other program."""
    nsupdate = ["nsupdate", "-k", Updater("nsupdate").key_file(KEY, directory)]
    head = [f"server {HOST} {daemon.udp[1]}", f"zone {FORWARD}"]
    for task, (ours, theirs) in CHANGES.items():
        words = ours.format(f"ours{number}.{FORWARD}").split()
        script = "\n".join([*head, *theirs, "send\n"]).replace(
            "{}", f"theirs{number}.{FORWARD}")
        yield (task, time_ms(daemon.ctl_command("record", *words)),
               time_ms(nsupdate, script))
    wait_in_sync(daemon)
    yield ("dump", time_ms(daemon.ctl_command("dump", FORWARD)), time_ms([
        "dig", "-k", Updater("nsupdate").key_file(MUX_KEY, directory),
        f"@{HOST}", "-p", str(source.port), "+noall", "+answer", FORWARD,
        "AXFR"]))


def measure(kind, names, rounds):
    times = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        targets = [stack.enter_context(loaded(
            kind, f"{directory}/{i}", MUX_KEY, names, ZONES))
            for i in range(2)]
        daemon = stack.enter_context(synced_mux(
            targets, KEY, None, listen_udp=f"{HOST}:{free_port()}",
            sync_edits_from="t0"))
        for number in range(rounds):
            for task, *pair in run_round(daemon, targets[0], directory, number):
                times[task].append(pair)
    for task, pairs in times.items():
        ours_ms, theirs_ms = map(statistics.median, zip(*pairs))
        yield f"{task} {ours_ms:6.1f} ({ours_ms / theirs_ms:.2f})"


def main():
    args = parse_args(__doc__, 9, names=[100, 100000])
    for kind, names in itertools.product(args.kinds, args.names):
        print(f"{kind:4}  {names:6}", *measure(kind, names, args.rounds),
              sep="  ", flush=True)


if __name__ == "__main__":
    main()
