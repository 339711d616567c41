#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""How long sync takes to repair and verify a target that missed updates,
compared with replaying them to a server one at a time.

    sh tests/bench/run.sh --repair [--names N,N] [--rounds N] [--other FILE]
        [KIND ...]
"""
import contextlib
import pathlib
import tempfile
import time
from statistics import median

import programs
from harness import mux
from harness.real.keys import random_key
from harness.real.kinds import BASE_CLASSES
from real import parse_args, ratio, synced_mux, wait_in_sync

BUILD = pathlib.Path(mux.BINARY).parent
KEY = programs.CLIENT_KEY
ZONES = ["z0000.bench.", "z0001.bench."]  # alternating, as forward and reverse
SLICE_MS, REPLAY_MS = 100, 2000


def add_hosts(port, first, in_flight, duration_ms):
    return programs.load(BUILD, programs.CPUS, port, "-d", duration_ms,
                         "-s", first, "-z", len(ZONES), "-q", in_flight)


def measure(kind, names, binary):
    """Seconds for the repair, and for the replay. The replay is extrapolated
    from its start, when the zones are small and the server is fastest."""
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        *targets, control = (stack.enter_context(BASE_CLASSES[kind](
            f"{directory}/{i}", [random_key("mux."), KEY], zones=ZONES))
            for i in range(3))
        daemon = stack.enter_context(synced_mux(targets, KEY, binary))
        daemon.ctl("disable", "t1")
        sent = missed = 0
        while missed < names:
            result = add_hosts(daemon.udp[1], sent, 64, SLICE_MS)
            sent += result["sent"]
            missed += result["rcodes"]["0"]
            assert missed, daemon.report()
        begin = time.monotonic()
        daemon.ctl("enable", "t1")
        wait_in_sync(daemon)
        repair_s = time.monotonic() - begin
        replay = add_hosts(control.port, 0, 1, REPLAY_MS)
        return repair_s, missed * replay["seconds"] / replay["responses"]


def main():
    args = parse_args(__doc__, 3, names=[10000])
    print("       names            repair s  replay s   replay / repair")
    for kind in args.kinds:
        for names in args.names:
            for label, binary in args.programs.items():
                repair, replay = zip(*(measure(kind, names, binary)
                                       for _ in range(args.rounds)))
                print(f"{kind:4}  {names:6}  {label:8}  {median(repair):8.2f}  "
                      f"{median(replay):8.2f}  {ratio(replay, repair)}",
                      flush=True)


if __name__ == "__main__":
    main()
