#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Measures the time and memory of "ddns-muxctl leases" for IPv4 leases whose
records are on two servers. The time is relative to the sum of "compare" and
Kea's listing of the leases, to a client that does not parse it.

    sh tests/bench/run.sh --leases [--names N,N] [--rounds N] [KIND ...]
"""
import base64
import contextlib
import ipaddress
import json
import pathlib
import subprocess
import tempfile
import time
import timeit
from statistics import median

from harness import mux
from harness.host.namespace import free_port
from harness.real import FORWARD
from harness.real.dhcp_site import KEA_GROUP, Kea4, mac
from harness.real.kea import dhcid
from harness.real.keys import KEY
from harness.real.kinds import BASE_CLASSES
from real import memory_bytes, parse_args, ratio, synced_mux

SUBNET, REVERSE = ipaddress.ip_network("10.0.0.0/8"), "10.in-addr.arpa."
PAGE = 1000  # leases


def start(enter, kind, count):
    """Returns a Kea and a daemon whose targets have all of its records."""
    kea, zones = Kea4(free_port()), {FORWARD: [], REVERSE: []}
    kea.subnets[:] = [{"id": 1, "subnet": str(SUBNET),
                       "pools": [{"pool": str(SUBNET)}]}]
    enter(kea)
    for n in range(1, count + 1):
        name, pointer = f"host-{n}.{FORWARD}", SUBNET[n].reverse_pointer
        kea.call("lease4-add", {
            "ip-address": str(SUBNET[n]), "hw-address": mac(name).hex(":"),
            "client-id": name.encode().hex(":"), "hostname": name,
            "fqdn-fwd": True, "fqdn-rev": True})
        digest = base64.b64encode(bytes.fromhex(dhcid(name, name))).decode()
        zones[FORWARD].append(f"{name} A {SUBNET[n]}\n DHCID {digest}\n")
        zones[REVERSE].append(f"{pointer}. PTR {name}\n DHCID {digest}\n")
    directory = pathlib.Path(enter(tempfile.TemporaryDirectory()))
    pair = [BASE_CLASSES[kind](directory / name, [KEY], zones) for name in "ab"]
    for server in pair:
        for zone, lines in zones.items():
            server.load("".join(lines), zone)
        enter(server)
    key = KEA_GROUP | {"zones": list(zones)}
    return kea, enter(synced_mux(pair, key, mux.BINARY))


def peak_bytes(words):
    process = subprocess.Popen([mux.CTL, *words], stdout=subprocess.DEVNULL)
    peak = 0
    while process.poll() is None:
        peak = max(peak, memory_bytes(process.pid, "VmHWM"))
        time.sleep(0.0005)
    return peak


def measure(kea, daemon, count, rounds):
    words = "-f", daemon.file, "leases", "--json", kea.socket

    def listing():
        for n in range(0, count + 1, PAGE):
            kea.request("lease4-get-page",
                        {"from": str(SUBNET[n]), "limit": PAGE})

    def survey():
        totals = json.loads(mux.muxctl(*words).stdout)["totals"]
        assert totals.pop("leases") == count and not any(totals.values())
    steps = [lambda: daemon.ctl("compare"), listing, survey]
    compare_s, list_s, survey_s = columns = list(zip(*(
        [timeit.timeit(step, number=1) for step in steps]
        for _ in range(rounds))))
    print(*(f"{median(column):8.2f}" for column in columns),
          ratio(survey_s, map(sum, zip(compare_s, list_s))),
          f"{peak_bytes(words) / 1e6:.0f}", flush=True)


def main():
    args = parse_args(__doc__, 9, names=[20000])
    print("      leases  compare  listing   survey  ratio                 MB")
    for kind in args.kinds:
        for count in args.names:
            with contextlib.ExitStack() as stack:
                print(f"{kind:4} {count:7}", end=" ")
                measure(*start(stack.enter_context, kind, count), count,
                        args.rounds)


if __name__ == "__main__":
    main()
