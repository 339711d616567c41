#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Measures hosts per second with kea-dhcp-ddns: directly (one instance per
name server), through ddns-mux, and through ddns-mux with sync.

    sh tests/bench/run.sh --kea [--names N,N] [--targets N,N] [--rounds N]
        [--other FILE] [KIND ...]
"""
import concurrent.futures
import contextlib
import pathlib
import tempfile
import time
from statistics import median

from real import (KINDS, cpu_s, parse_args, plain_mux, ratio, servers,
                  synced_mux)

MAX_INFLIGHT = 96  # kea-dhcp-ddns drops requests above this
TIMEOUT_S = 120.0


def name_of(host):
    return f"host-{host}.{servers.FORWARD}"


def address_of(host):
    return f"2001:db8::{host >> 16:x}:{host & 65535:x}"


class Kea:
    """A kea-dhcp-ddns instance that is sent name change requests."""

    def __init__(self, stack, directory, key, port, **settings):
        self.hosts = self.failed = 0
        self.d2 = stack.enter_context(
            servers.KeaD2(directory, key, port, **settings))
        self.log = stack.enter_context(open(self.d2.log_path))

    def add(self, count, inflight):
        """Adds count hosts with PTR records. Returns the seconds taken."""
        self.hosts += count
        return self.change("add", range(self.hosts - count, self.hosts),
                           inflight)

    def change(self, kind, hosts, inflight, **lease):
        """Adds or removes hosts by number. Returns the seconds taken."""
        count = len(hosts)
        requests = [servers.name_change(
            kind, f"client-{n}", name_of(n), address_of(n), **lease)
            for n in hosts]
        self.log.seek(0, 2)
        text, sent, done, start_s = "", 0, 0, time.perf_counter()
        while done < count:
            for request in requests[sent:done + inflight]:
                self.d2.send(request)
                sent += 1
            time.sleep(0.002)
            text += self.log.read()
            lines, newline, text = text.rpartition("\n")
            results = self.d2.RESULT.findall(lines + newline)
            self.failed += sum(end.endswith("FAILED") for end, _ in results)
            done += len(results)
            assert time.perf_counter() < start_s + TIMEOUT_S + count / 5
        return time.perf_counter() - start_s


class Site:
    """Name servers, optionally behind ddns-mux."""

    def __init__(self, stack, directory, kind, count, make_mux, binary):
        directory.mkdir()
        keys = [servers.random_key(f"t{i}.") for i in range(count)]
        found = [stack.enter_context(KINDS[kind](directory / key.name, [key]))
                 for key in keys]
        self.mux = None
        where = list(zip(keys, (server.port for server in found)))
        if binary:
            client_key = servers.random_key("client.")
            self.mux = stack.enter_context(make_mux(found, client_key, binary))
            where = [(client_key, self.mux.udp[1])]
        self.keas = [Kea(stack, directory / f"d2-{i}", *to)
                     for i, to in enumerate(where)]
        self.pool = stack.enter_context(
            concurrent.futures.ThreadPoolExecutor(count))

    def add(self, count, inflight):
        return max(self.pool.map(lambda kea: kea.add(count, inflight),
                                 self.keas))

    def mux_cpu_s(self):
        return cpu_s([self.mux.pid, *self.mux.workers()]) if self.mux else 0


def rounds_of(sites, names, rounds):
    """Runs the sites alternately. Returns, for each site, a list of (hosts per
    second, CPU seconds of ddns-mux per host)."""
    found = [[] for _ in sites]
    for site in sites:
        site.add(2 * MAX_INFLIGHT, MAX_INFLIGHT)
    for _ in range(rounds):
        for site, results in zip(sites, found):
            before = site.mux_cpu_s()
            rate = names / site.add(names, MAX_INFLIGHT)
            cpu = (site.mux_cpu_s() - before) / names
            results.append((rate, cpu))
    return found


def measure(kind, count, names, args):
    setups = {"direct": (None, None)}
    for label, binary in args.programs.items():
        setups[label] = plain_mux, binary
        setups[f"{label}-sync"] = synced_mux, binary
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(
            tempfile.TemporaryDirectory()))
        sites = [Site(stack, directory / label, kind, count, *setup)
                 for label, setup in setups.items()]
        found = rounds_of(sites, names, args.rounds)
    base_rate, _ = zip(*found[0])
    for label, site, results in zip(setups, sites, found):
        rate, cpu = zip(*results)
        print(f"{names:6}  {count} {kind:4}  {label:14}  {median(rate):7.0f}  "
              f"{ratio(rate, base_rate)}{1e6 * median(cpu):6.0f}"
              f"{sum(kea.failed for kea in site.keas):8}", flush=True)


def main():
    args = parse_args(__doc__, 5, names=[2000], targets=[2])
    print(" hosts                          hosts/s"
          "   to direct            CPU us  failed")
    for names in args.names:
        for kind in args.kinds:
            for count in args.targets:
                measure(kind, count, names, args)


if __name__ == "__main__":
    main()
