#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Compares three ways to run two PowerDNS servers on MariaDB. Prints the first
table of doc/design/BENCHMARKS.md, and writes its chart.

    sh tests/bench/run.sh --alternatives [--names N] [--rounds N]
"""
import contextlib
import pathlib
import tempfile
from statistics import median

import chart
from harness import ROOT, mux
from harness.host import shim
from harness.real.messages import send_update
from kea import KEA_KEY, MAX_INFLIGHT, SERVER_KEY, KeaCase, KeaSite
from real import parse_args
from secondary import OUTAGE_UPDATES, is_served

CHART = ROOT / "doc/design/alternatives.svg"
SETUPS = {"ddns-mux": "sync", "Galera": "galera", "secondary": "secondary"}
SLOW_FSYNC_MS = 20
STEPS = {"add": "added", "remove": "removed"}

# A row is (title, {set-up: its samples}).


def rate_rows(sites, hosts, rounds, disk):
    """Yields Kea's hosts per second. The set-ups take turns."""
    rates = {step: {label: [] for label in sites} for step in STEPS}
    for _ in range(rounds):
        for label, site in sites.items():
            kea, = site.keas
            for step in STEPS:
                rates[step][label].append(
                    hosts / kea.change(step, range(hosts), MAX_INFLIGHT))
            assert kea.failed == 0, f"{label} has failed {kea.failed} requests"
    for step, done in STEPS.items():
        yield f"Hosts {done} per second, {disk}", rates[step]


def count_accepted(site, prefix):
    """Counts the updates that succeed, and that the second server then serves.
    Without ddns-mux, they go straight to that server."""
    server, accepted = site.servers[1], 0
    port, key = server.port, SERVER_KEY
    if site.synced_mux:
        port, key = site.synced_mux.tcp[1], KEA_KEY
    for host in (f"{prefix}-{i}" for i in range(OUTAGE_UPDATES)):
        # PowerDNS closes the connection after an error of its database.
        with contextlib.suppress(EOFError, ConnectionError):
            rcode = send_update(port, key, [f"add {host} 600 A 192.0.2.1"])
            accepted += rcode == "NOERROR" and is_served(server, host)
    return accepted


def outage_rows(sites):
    """Kills the first server with its database, and then any arbitrator."""
    def accepted(prefix):
        return {label: [count_accepted(site, prefix)]
                for label, site in sites.items()}
    title = f"Updates accepted of {OUTAGE_UPDATES}"
    for site in sites.values():
        site.servers[0].process.kill()
        site.servers[0].dbms.process.kill()
    yield f"{title}, first server down", accepted("first")
    sites["Galera"].arbitrator.process.kill()
    yield f"{title}, only one host left", accepted("last")


def measure(sites, args):
    """Yields all rows."""
    for disk, fsync_ms in ("slow disk", SLOW_FSYNC_MS), ("fast disk", 0):
        for site in sites.values():
            site.storage.fsync_ms = fsync_ms
        yield from rate_rows(sites, args.names[0], args.rounds, disk)
    yield from outage_rows(sites)


def cell(samples):
    spread = f" ({min(samples):.0f} to {max(samples):.0f})"
    return f"{median(samples):.0f}" + (spread if len(samples) > 1 else "")


def print_row(*cells):
    print("|", " | ".join(cells), "|", flush=True)


def main():
    args = parse_args(__doc__, 3, names=[100])
    case, panels = KeaCase("mariadb", fsync_ms=SLOW_FSYNC_MS), {}
    print_row("measurement", *SETUPS)
    print_row(*["---"] * (1 + len(SETUPS)))
    with contextlib.ExitStack() as stack:
        library = shim.build(pathlib.Path(
            stack.enter_context(tempfile.TemporaryDirectory())))
        sites = {label: KeaSite(stack, library, case, setup,
                                mux.BINARY if setup == "sync" else None)
                 for label, setup in SETUPS.items()}
        for title, samples in measure(sites, args):
            print_row(title, *map(cell, samples.values()))
            panels[title] = {label: median(samples[label]) for label in SETUPS}
    CHART.write_text(chart.bar_charts(panels))


if __name__ == "__main__":
    main()
