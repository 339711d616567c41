#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Wipes one of two servers with a large zone, and counts the requests of
kea-dhcp-ddns that fail while sync fills it. Kea has the exported timeout.

    sh tests/bench/run.sh --fill [--names N,N] [--rounds N] [--other FILE]
        [KIND ...]
"""
import concurrent.futures
import contextlib
import itertools
import tempfile
import time

from harness.real import ZONES
from harness.real.keys import random_key
from kea import Kea
from real import parse_args, synced_mux, wait_in_sync
from zones import loaded

KEY, MUX_KEY = map(random_key, ("client.", "mux."))
KEA_TIMEOUT_MS = 4000  # as "ddns-muxctl export kea" writes it
CLIENT_DEADLINE_MS = 400  # the default
BATCH, BATCH_S = 5, 0.1  # 50 hosts per second


def measure(kind, names, binary):
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        targets = [stack.enter_context(loaded(
            kind, f"{directory}/{i}", MUX_KEY, names, ZONES))
            for i in range(2)]
        daemon = stack.enter_context(synced_mux(
            targets, KEY, binary, client_deadline_ms=CLIENT_DEADLINE_MS))
        kea = Kea(stack, f"{directory}/d2", KEY, daemon.udp[1],
                  timeout_ms=KEA_TIMEOUT_MS)

        def fill():
            targets[1].wipe()
            begin = time.monotonic()
            wait_in_sync(daemon)
            return time.monotonic() - begin
        filled, slowest_s = pool.submit(fill), 0
        while not filled.done():
            took_s = kea.add(BATCH, BATCH)
            slowest_s = max(slowest_s, took_s)
            time.sleep(max(0, BATCH_S - took_s))
        return (f"{filled.result():7.1f}  {kea.hosts:12}  {kea.failed:6}  "
                f"{1e3 * slowest_s:10.0f}")


def main():
    args = parse_args(__doc__, 1, names=[100000])
    print("       names            seconds  Kea requests  failed  slowest ms")
    for kind, names, _, (label, binary) in itertools.product(
            args.kinds, args.names, range(args.rounds), args.programs.items()):
        print(f"{kind:4}  {names:6}  {label:8}  {measure(kind, names, binary)}",
              flush=True)


if __name__ == "__main__":
    main()
