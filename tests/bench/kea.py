#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""What the real kea-dhcp-ddns does in a second, in turn: its updates straight
to one name server; to ddns-mux in front of one; straight to two or three,
by as many kea-dhcp-ddns that are told the same; and to ddns-mux in front of
them.

    sh tests/bench/run.sh --kea [--names N,N] [--rounds N] [--other FILE]
        [KIND ...]
"""
import concurrent.futures
import contextlib
import pathlib
import tempfile
import time
from statistics import median

from real import KINDS, cpu_s, mux, parse_args, ratio, servers

AT_ONCE = 96  # of more, kea-dhcp-ddns loses some
ALONE = 50  # one after the other, for the time that one takes
PATIENCE = 60.0


class Kea:
    """kea-dhcp-ddns, told of new hosts."""

    def __init__(self, stack, folder, key, port):
        self.hosts = self.failed = 0
        self.d2 = stack.enter_context(servers.KeaD2(folder, key, port))
        self.log = stack.enter_context(open(self.d2.log_path))

    def add(self, count, at_once):
        """Seconds until so many have a name and a PTR record."""
        requests = []
        for _ in range(count):
            self.hosts += 1
            requests.append(servers.name_change(
                "add", f"client-{self.hosts}",
                f"host-{self.hosts}.{servers.FORWARD}",
                f"2001:db8::{self.hosts >> 16:x}:{self.hosts & 65535:x}"))
        self.log.seek(0, 2)
        text, sent, done, begun = "", 0, 0, time.perf_counter()
        while done < count:
            for request in requests[sent:done + at_once]:
                self.d2.send(request)
                sent += 1
            time.sleep(0.0002)
            text += self.log.read()
            lines, newline, text = text.rpartition("\n")
            results = self.d2.RESULT.findall(lines + newline)
            self.failed += sum(end != "ADD_SUCCEEDED" for end, _ in results)
            done += len(results)
            assert time.perf_counter() < begun + PATIENCE + count / 20
        return time.perf_counter() - begun


class Site:
    """Name servers, and this ddns-mux in front of them, or none."""

    def __init__(self, stack, folder, kind, count, binary):
        folder.mkdir()
        keys = [servers.random_key(f"t{i}.") for i in range(count)]
        found = [stack.enter_context(KINDS[kind](folder / key.name, [key]))
                 for key in keys]
        self.mux = None
        where = list(zip(keys, (server.port for server in found)))
        if binary:
            client_key = servers.random_key("client.")
            (folder / "state").mkdir()
            self.mux = stack.enter_context(mux.Mux(
                [server.as_target(f"t{i}") for i, server in enumerate(found)],
                [client_key], options=(), binary=binary,
                state_dir=str(folder / "state")))
            where = [(client_key, self.mux.udp[1])]
        self.keas = [Kea(stack, folder / f"d2-{i}", *to)
                     for i, to in enumerate(where)]
        self.pool = stack.enter_context(
            concurrent.futures.ThreadPoolExecutor(count))

    def add(self, count, at_once):
        return max(self.pool.map(lambda kea: kea.add(count, at_once),
                                 self.keas))

    def mux_cpu_s(self):
        return cpu_s([self.mux.pid, *self.mux.workers()]) if self.mux else 0


def rounds_of(sites, names, rounds):
    """For each site [(hosts a second, seconds of one, CPU of ddns-mux for
    one), ...], the sites in turn."""
    found = [[] for _ in sites]
    for site in sites:
        site.add(2 * AT_ONCE, AT_ONCE)
    for _ in range(rounds):
        for site, results in zip(sites, found):
            before = site.mux_cpu_s()
            rate = names / site.add(names, AT_ONCE)
            cpu = (site.mux_cpu_s() - before) / names
            alone = median(site.add(1, 1) for _ in range(ALONE))
            results.append((rate, alone, cpu))
    return found


def measure(kind, count, names, args):
    ways = {"straight": None, **args.programs}
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(
            tempfile.TemporaryDirectory()))
        sites = [Site(stack, folder / label, kind, count, binary)
                 for label, binary in ways.items()]
        found = rounds_of(sites, names, args.rounds)
    base_rate, base_alone, _ = zip(*found[0])
    for label, site, results in zip(ways, sites, found):
        rate, alone, cpu = zip(*results)
        print(f"{names:6}  {count} {kind:4}  {label:8}  {median(rate):7.0f}  "
              f"{ratio(rate, base_rate)}{1e3 * median(alone):8.2f}  "
              f"{ratio(alone, base_alone)}{1e6 * median(cpu):6.0f}"
              f"{sum(kea.failed for kea in site.keas):8}", flush=True)


def main():
    args = parse_args(__doc__, 5, names=[2000])
    print(" hosts                    hosts/s   to straight          alone ms"
          "   to straight          CPU us  failed")
    for names in args.names:
        for kind in args.kinds:
            for count in (1, 2, 3):
                measure(kind, count, names, args)


if __name__ == "__main__":
    main()
