#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Measures a key with static_only at two synced servers.

    sh tests/bench/run.sh --static [--names N] [--batches N,N] [--rounds N]
        [KIND ...]

"transfer" is the time of dig with that key, relative to one without the
setting. "deploy" is the time of nsupdate for 400 new names, relative to sending
the same updates to two servers in turn. "delete" removes 256 names from a zone
of 20,000, while Kea adds hosts."""
import concurrent.futures
import contextlib
import itertools
import pathlib
import statistics
import subprocess
import tempfile
import time

from harness import mux
from harness.real import FORWARD, HOST, ZONES
from harness.real.kea import dhcid_text
from harness.real.keys import random_key
from harness.real.kinds import BASE_CLASSES, KINDS
from harness.real.nsupdate import Updater
from harness.real.powerdns import TunedPowerDNS
from kea import DEFAULT_DEADLINE_MS, KEA_TIMEOUT_MS, Kea
from real import groups, parse_args, ratio, wait_in_sync
from zones import host_label

KEY, STATIC_KEY, MUX_KEY = map(random_key, ("client.", "static.", "mux."))
DEPLOYED_NAMES, DELETED_NAMES, NAMES_FOR_DELETING = 400, 256, 20000
HOSTS_PER_S = 3
KEA_ENTRIES = 5  # in dns-servers, as "ddns-muxctl export kea" writes it
CLASSES = {**BASE_CLASSES, "tuned-pdns": TunedPowerDNS}


class Site:
    """Two servers behind ddns-mux, in whose zone every second name is a lease
    if has_leases is set."""

    def __init__(self, stack, kind, names, has_leases=True):
        self.stack, self.kind = stack, kind
        self.dir = pathlib.Path(
            stack.enter_context(tempfile.TemporaryDirectory()))
        self.records = "".join(
            f"{host_label(i)} A 10.0.0.1\n"
            + f"{host_label(i)} {dhcid_text(str(i))}\n" * (has_leases * i % 2)
            for i in range(names))
        self.daemon = stack.enter_context(mux.Mux(
            groups(self.start_pair("target")),
            [KEY, STATIC_KEY.config(static_only=True, max_records=2000)],
            options=(), control_socket=True, sync_zones=list(ZONES),
            require_confirmation="available", sync_edits_from="t0",
            client_deadline_ms=DEFAULT_DEADLINE_MS))
        self.port = self.daemon.tcp[1]
        wait_in_sync(self.daemon)

    def start_pair(self, label):
        pair = [CLASSES[self.kind](self.dir / f"{label}{i}", [MUX_KEY], ZONES)
                for i in range(2)]
        for server in pair:
            server.load(self.records)
        return list(map(self.stack.enter_context, pair))

    def run(self, program, key, *words, text=None, check=True):
        """Returns the seconds that a client takes."""
        path = Updater("nsupdate").key_file(key, self.dir)
        start_s = time.perf_counter()
        subprocess.run([program, "-k", path, *words], input=text, text=True,
                       check=check, stdout=subprocess.DEVNULL)
        return time.perf_counter() - start_s

    def transfer(self, key):
        return self.run("dig", key, f"@{HOST}", "-p", str(self.port), FORWARD,
                        "AXFR")

    def update(self, port, key, lines, batch, check=True):
        script = [f"server {HOST} {port}", f"zone {FORWARD}"]
        for start in range(0, len(lines), batch):
            script += [*lines[start:start + batch], "send"]
        return self.run("nsupdate", key, "-v", text="\n".join(script) + "\n",
                        check=check)


def measure_transfer(site, rounds):
    return ratio(*zip(*((site.transfer(STATIC_KEY), site.transfer(KEY))
                        for _ in range(rounds))))


def measure_deploy(site, batch, rounds):
    pair, times = site.start_pair("control"), []
    for number in range(rounds):
        lines = [f"add new{number}-{i}.{FORWARD} 60 A 192.0.2.1"
                 for i in range(DEPLOYED_NAMES)]
        times.append((site.update(site.port, STATIC_KEY, lines, batch), sum(
            site.update(server.port, MUX_KEY, lines, batch)
            for server in pair)))
        wait_in_sync(site.daemon)
    median_s = statistics.median(ours for ours, _ in times)
    return f"{ratio(*zip(*times))}{median_s:.2f} s"


def measure_delete(site, batch):
    lines = [f"delete {host_label(2 * i)}.{FORWARD} A 10.0.0.1"
             for i in range(DELETED_NAMES)]
    kea = Kea(site.stack, site.dir / "d2", KEY, site.daemon.udp[1],
              timeout_ms=KEA_TIMEOUT_MS, entries=KEA_ENTRIES)
    slowest_s = 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        took = pool.submit(site.update, site.port, STATIC_KEY, lines, batch,
                           False)
        while not took.done():
            host_s = kea.add(1, 1)
            slowest_s = max(slowest_s, host_s)
            time.sleep(max(0, 1 / HOSTS_PER_S - host_s))
    outages = sum(": down" in line for line in site.daemon.log.lines)
    return (f"{took.result():.1f} s, {outages} times down; Kea: {kea.failed} "
            f"of {kea.hosts} failed, slowest {slowest_s:.1f} s")


def report(label, measure, site_args, *args):
    with contextlib.ExitStack() as stack:
        print(f"{site_args[0]:10}  {label:24}",
              measure(Site(stack, *site_args), *args), flush=True)


def main():
    args = parse_args(__doc__, 5, (*KINDS, "tuned-pdns"), names=[100000],
                      batches=[1, 10, 64, 256])
    for kind in args.kinds:
        for names, has_leases in itertools.product(args.names, (False, True)):
            report(f"transfer, {50 * has_leases}% leases", measure_transfer,
                   (kind, names, has_leases), args.rounds)
        for batch in args.batches:
            report(f"deploy, batches of {batch}", measure_deploy, (kind, 400),
                   batch, args.rounds)
        for batch in args.batches:
            report(f"delete, batches of {batch}", measure_delete,
                   (kind, NAMES_FOR_DELETING), batch)


if __name__ == "__main__":
    main()
