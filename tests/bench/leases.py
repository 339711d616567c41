#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Measures "ddns-muxctl leases" for IPv4 leases whose records are on two
servers, and a repair in which one lease in twenty is missing. The site has a
subnet for each 250 leases, and a key for each 500 besides Kea's. With --stamped
0,100 it runs with no stamps, and with one for each name.

The time of a survey is relative to the sum of "compare" and Kea's listing of
the leases, to a client that does not parse it. CPU times are those of the
command alone.

    sh tests/bench/run.sh --leases [--names N,N] [--stamped PERCENT,PERCENT]
        [--rounds N] [--other DDNS-MUX] [KIND ...]
"""
import base64
import contextlib
import ipaddress
import itertools
import json
import pathlib
import resource
import subprocess
import tempfile
import time
import timeit
from statistics import median

from harness import mux
from harness.host.namespace import free_port
from harness.real import FORWARD, HOST, bookkeeping
from harness.real.bookkeeping import DAY_S, HOUR_S
from harness.real.dhcp_site import KEA_GROUP, Kea4, mac
from harness.real.kea import KeaD2, dhcid
from harness.real.keys import KEA_KEY, KEY, random_key
from harness.real.kinds import BASE_CLASSES
from real import groups, memory_bytes, parse_args, ratio, wait_in_sync

NETWORK, REVERSE = ipaddress.ip_network("10.0.0.0/8"), "10.in-addr.arpa."
PAGE = 1000  # leases
LEASES_PER_SUBNET, LEASES_PER_KEY, LEASES_PER_MISSING = 250, 500, 20


def address_of(n):
    subnet, host = divmod(n, LEASES_PER_SUBNET)
    return NETWORK[subnet * 256 + host + 1]


def owners_of(n):
    return {FORWARD: f"host-{n}.{FORWARD}",
            REVERSE: address_of(n).reverse_pointer + "."}


def zone_text(zone, count, stamped):
    lines = [bookkeeping.marker(DAY_S, DAY_S)]
    for n in range(count):
        name, owner = owners_of(n)[FORWARD], owners_of(n)[zone]
        digest = base64.b64encode(bytes.fromhex(dhcid(name, name))).decode()
        record = f"A {address_of(n)}" if zone == FORWARD else f"PTR {name}"
        lines.append(f"{owner} {record}\n DHCID {digest}\n")
        if n % 100 < stamped:
            lines.append(bookkeeping.stamp(owner, HOUR_S))
    return "".join(lines)


def start_kea(enter, d2, count):
    kea = Kea4(d2.port)
    subnets = itertools.islice(NETWORK.subnets(new_prefix=24),
                               count // LEASES_PER_SUBNET + 1)
    kea.subnets[:] = [
        {"id": n, "subnet": str(subnet), "pools": [{"pool": str(subnet)}]}
        for n, subnet in enumerate(subnets, 1)]
    kea.conf["valid-lifetime"] = DAY_S
    enter(kea)
    for n in range(count):
        name = owners_of(n)[FORWARD]
        kea.call("lease4-add", {
            "ip-address": str(address_of(n)), "hw-address": mac(name).hex(":"),
            "client-id": name.encode().hex(":"), "hostname": name,
            "fqdn-fwd": True, "fqdn-rev": True})
    return kea


class LeaseBench:
    """A Kea, and a daemon whose targets have all of its records."""

    def __init__(self, enter, kind, count, stamped):
        self.count, zones = count, [FORWARD, REVERSE]
        directory = pathlib.Path(enter(tempfile.TemporaryDirectory()))
        self.pair = [BASE_CLASSES[kind](directory / name, [KEY], zones)
                     for name in "ab"]
        for zone in zones:
            text = zone_text(zone, count, stamped)
            for server in self.pair:
                server.load(text, zone)
        for server in self.pair:
            enter(server)
        keys = [random_key(f"key-{n}.").config() | {"zones": [FORWARD]}
                for n in range(count // LEASES_PER_KEY)]
        self.daemon = enter(mux.Mux(
            groups(self.pair), [*keys, KEA_GROUP | {"zones": zones}],
            options=(), listen_udp=f"{HOST}:{free_port()}", sync_zones=zones,
            require_confirmation="available", control_socket=True))
        wait_in_sync(self.daemon)
        d2 = KeaD2(directory / "d2", KEA_KEY, self.daemon.udp[1])
        d2.zones = zones
        self.kea = start_kea(enter, enter(d2), count)

    def words(self, program, *options):
        return [pathlib.Path(program).with_name("ddns-muxctl"), "-f",
                self.daemon.file, "leases", *options, self.kea.socket]

    def list_leases(self):
        for n in range(0, self.count + 1, PAGE):
            self.kea.request("lease4-get-page",
                             {"from": str(address_of(n) - 1), "limit": PAGE})

    def survey(self, program):
        totals = json.loads(subprocess.check_output(
            self.words(program, "--json")))["totals"]
        assert totals.pop("leases") == self.count and not any(totals.values())

    def lose_records(self):
        for zone, server in itertools.product((FORWARD, REVERSE), self.pair):
            lines = [f"delete {owners_of(n)[zone]}"
                     for n in range(0, self.count, LEASES_PER_MISSING)]
            for at in range(0, len(lines), PAGE):
                server.edit(*lines[at:at + PAGE], zone=zone)
        wait_in_sync(self.daemon)

    def repair(self, program):
        output = subprocess.check_output(
            self.words(program, "--repair", "--yes"), text=True)
        assert f"again: {self.count // LEASES_PER_MISSING} missing" in output

    def peak_bytes(self, program):
        process = subprocess.Popen(self.words(program),
                                   stdout=subprocess.DEVNULL)
        peak = 0
        while process.poll() is None:
            peak = max(peak, memory_bytes(process.pid, "VmHWM"))
            time.sleep(0.0005)
        return peak


def children_cpu_s():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def time_command(step, program):
    """Returns its duration and its CPU time."""
    before_s = children_cpu_s()
    return (timeit.timeit(lambda: step(program), number=1),
            children_cpu_s() - before_s)


def run_round(bench, program):
    base_s = sum(timeit.timeit(step, number=1) for step in (
        lambda: bench.daemon.ctl("compare"), bench.list_leases))
    survey = time_command(bench.survey, program)
    bench.lose_records()
    repair = time_command(bench.repair, program)
    wait_in_sync(bench.daemon)
    return base_s, *survey, *repair


def measure(bench, program, rounds):
    peak = bench.peak_bytes(program)
    base_s, *columns = zip(*(run_round(bench, program) for _ in range(rounds)))
    print(*(f"{median(column):8.2f}" for column in columns),
          ratio(columns[0], base_s), f"{peak / 1e6:.0f}", flush=True)


def main():
    args = parse_args(__doc__, 3, names=[5000, 50000], stamped=[100])
    print("      leases stamped program    survey      CPU   repair      CPU"
          "  survey's ratio        MB")
    for kind, count, stamped in itertools.product(args.kinds, args.names,
                                                  args.stamped):
        with contextlib.ExitStack() as stack:
            bench = LeaseBench(stack.enter_context, kind, count, stamped)
            for label, program in args.programs.items():
                print(f"{kind:4} {count:7} {stamped:5} % {label:8}", end=" ")
                measure(bench, program, args.rounds)


if __name__ == "__main__":
    main()
