#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Replaces one of two servers that have a large zone, while kea-dhcp-ddns adds
three hosts per second. The new server either starts empty and is filled by
sync, or gets a dump as in doc/MAINTENANCE.md 1.3. The times include the dump.

    sh tests/bench/run.sh --fill [--names N,N] [--rounds N] [--other FILE]
        [KIND ...]
"""
import concurrent.futures
import contextlib
import itertools
import subprocess
import tempfile
import time

from harness.real import ZONES
from harness.real.keys import random_key
from harness.real.messages import lookup
from harness.real.powerdns import PowerDNS
from harness.wait import wait_for
from kea import Kea
from real import SYNC_LIMIT_S, parse_args, synced_mux, wait_in_sync
from zones import host_label, loaded

KEY, MUX_KEY = map(random_key, ("client.", "mux."))
KEA_TIMEOUT_MS = 4000  # as "ddns-muxctl export kea" writes it
CLIENT_DEADLINE_MS = 400  # the default
HOSTS_PER_S = 3
SAMPLES = 200  # of the names, which sync copies in the order of their hashes


def load_dump(daemon, new):
    for zone in ZONES:
        path = new.dir / f"{zone}zone"
        path.write_bytes(subprocess.check_output(
            daemon.ctl_command("dump", zone, "t0")))
        if isinstance(new, PowerDNS):
            new.pdnsutil("load-zone", zone, path)
            new.pdnsutil("rectify-zone", zone)


def wait_until_served(server):
    for number in range(0, server.names, max(1, server.names // SAMPLES)):
        label = host_label(number)
        wait_for(lambda name=label: lookup(server.port, name, "A").answer,
                 "a name is not served", SYNC_LIMIT_S)


def replace(daemon, new, method):
    """Returns the seconds until the names are served, and until "wait" ends."""
    def time_of(wait, subject):
        wait(subject)
        return time.monotonic() - start_s
    with new.stopped():
        new.wipe()
        new.configure()
        start_s = time.monotonic()
        if method == "dump":
            load_dump(daemon, new)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        in_sync = pool.submit(time_of, wait_in_sync, daemon)
        return time_of(wait_until_served, new), in_sync.result()


def measure(kind, names, method, binary):
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        targets = [stack.enter_context(loaded(
            kind, f"{directory}/{i}", MUX_KEY, names, ZONES))
            for i in range(2)]
        daemon = stack.enter_context(synced_mux(
            targets, KEY, binary, client_deadline_ms=CLIENT_DEADLINE_MS,
            sync_edits_from="t0"))
        kea = Kea(stack, f"{directory}/d2", KEY, daemon.udp[1],
                  timeout_ms=KEA_TIMEOUT_MS)
        replaced = pool.submit(replace, daemon, targets[1], method)
        slowest_s = 0
        while not replaced.done():
            took_s = kea.add(1, 1)
            slowest_s = max(slowest_s, took_s)
            time.sleep(max(0, 1 / HOSTS_PER_S - took_s))
        served_s, in_sync_s = replaced.result()
        return (f"{served_s:8.1f}  {in_sync_s:6.1f}  {kea.hosts:12}  "
                f"{kea.failed:6}  {1e3 * slowest_s:10.0f}")


def main():
    args = parse_args(__doc__, 1, names=[100000])
    print("       names                  served s  wait s  Kea requests  "
          "failed  slowest ms")
    for kind, names, _, method, (label, binary) in itertools.product(
            args.kinds, args.names, range(args.rounds), ("fill", "dump"),
            args.programs.items()):
        print(f"{kind:4}  {names:6}  {method}  {label:8}  "
              f"{measure(kind, names, method, binary)}", flush=True)


if __name__ == "__main__":
    main()
