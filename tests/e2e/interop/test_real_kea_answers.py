# SPDX-License-Identifier: ISC
"""While all servers are up and equal, Kea gets the answers, and the zones get
the records, that one server alone would give (doc/HOW-IT-WORKS.md 3).

    requests - D2 - ddns-mux - two targets
           `-- D2 ------------ control, which runs the same program

The control gets no help: nothing but its D2 changes it."""
import collections
import itertools
import json
import re
from typing import NamedTuple

import dns.reversename
import pytest

from harness import mux
from harness.real import FORWARD, REVERSE4, REVERSE6
from harness.real.dhcp_site import LIFETIME_S, DhcpSite, Kea6, all_data
from harness.real.kea import (LEASE_TTL, KeaD2, conflict_modes, dhcid,
                              dhcid_text, kea_version, name_change)
from harness.real.keys import KEA_KEY, KEY, rights_of_init
from harness.real.kinds import KINDS, RIG_CLASSES
from harness.real.knot import knot_version
from harness.real.zones import data
from harness.wait import eventually, wait_for

LARGE_REVERSE4 = "10.in-addr.arpa."
TABLE_ZONES = FORWARD, LARGE_REVERSE4, REVERSE6
CLIENT = "client"
OLD_TTL = 300  # of the records that exist before, unlike that of a lease
BATCH = 64  # requests; many more would overflow the socket of D2
BATCH_LIMIT_S = 120


# The table

# What the name has before. {own} is the address record of the lease, {moved} is
# another of its type, and {dual} is one of the other family. An owner name may
# precede a record; {parent} is the name one label above.
NAMES = {
    "free": [],
    "static": ["{own}"],
    "static-elsewhere": ["{moved}"],
    "static-other-family": ["{dual}"],
    "alias": ["CNAME www.example.net."],
    "text": ["TXT static"],
    "leased": ["{dhcid}", "{own}"],
    "leased-elsewhere": ["{dhcid}", "{moved}"],
    "leased-other-family": ["{dhcid}", "{dual}"],
    "dual-stack": ["{dhcid}", "{own}", "{dual}"],
    "lone-dhcid": ["{dhcid}"],
    "leased-with-text": ["{dhcid}", "{own}", "TXT static"],
    "leased-with-address": ["{dhcid}", "{own}", "{moved}"],
    "rival": ["{rival}", "{own}"],
    "rival-elsewhere": ["{rival}", "{moved}"],
    "below-wildcard": ["*.{parent} {own}"],
    "below-delegation": ["{parent} NS ns.example.net."],
    "empty-non-terminal": ["below.{name} {own}"],
}
# What the reverse name has before.
REVERSE_NAMES = {
    "free": [],
    "static": ["PTR {name}"],
    "static-elsewhere": ["PTR www.example.net."],
    "leased": ["PTR {name}", "{dhcid}"],
    "alias": ["CNAME classless.example.net."],
    "static-with-text": ["PTR {name}", "TXT static"],
}
# The second request finds the bookkeeping records that the first has left.
SEQUENCES = ("add", "remove"), ("remove", "add")

SYNCED = {"require_confirmation": "available", "sync_zones": TABLE_ZONES,
          "sync_edits_from": "first"}
# The settings of the daemon, and those of Kea's key.
SETUPS = {"plain": ({}, {}), "sync": (SYNCED, {}),
          "leases_only": (SYNCED, rights_of_init())}


def address_of(family, number, network=0):
    if family == 4:
        return f"10.{network}.{number // 256}.{number % 256}"
    return f"2001:db8::{network}:{number:x}"


def address_record(family, number, network=0):
    rtype = "A" if family == 4 else "AAAA"
    return f"{rtype} {address_of(family, number, network)}"


class Combination(NamedTuple):
    """One row of the table. Its number gives it a name and an address."""

    number: int
    has: str  # a key of NAMES
    reverse_has: str  # a key of REVERSE_NAMES
    family: int
    mode: str
    sequence: tuple

    @property
    def name(self):
        label = "pc." if self.has.startswith("below-") else ""
        return f"{label}h{self.number}.{FORWARD}"

    @property
    def address(self):
        return address_of(self.family, self.number)

    @property
    def reverse_name(self):
        return dns.reversename.from_address(self.address).to_text()

    def request(self, step):
        return name_change(self.sequence[step], CLIENT, self.name, self.address,
                           mode=self.mode)

    def old_records(self, ttl):
        """Yields the zone and the line of each record that exists before."""
        fields = {
            "name": self.name, "parent": self.name.partition(".")[2],
            "own": address_record(self.family, self.number),
            "moved": address_record(self.family, self.number, network=1),
            "dual": address_record(6 if self.family == 4 else 4, self.number),
            "dhcid": dhcid_text(CLIENT, self.name),
            "rival": dhcid_text("rival", self.name)}
        reverse_zone = LARGE_REVERSE4 if self.family == 4 else REVERSE6
        for zone, default_owner, templates in (
                (FORWARD, self.name, NAMES[self.has]),
                (reverse_zone, self.reverse_name,
                 REVERSE_NAMES[self.reverse_has])):
            for template in templates:
                *owner, rtype, rdata = template.format(**fields).split()
                yield zone, (f"{owner[0] if owner else default_owner} "
                             f"{ttl} {rtype} {rdata}\n")


def all_combinations():
    rows = itertools.product(NAMES, REVERSE_NAMES, (4, 6), conflict_modes(),
                             SEQUENCES)
    return [Combination(number, *row) for number, row in enumerate(rows)]


class TracingKeaD2(KeaD2):
    """Also logs each response that it gets."""

    DEBUG_LEVEL = 50
    RESPONSE = re.compile(r"UPDATE_RESPONSE_RECEIVED Request ID ([0-9A-F]+):"
                          r".* status: (?:SUCCESS, rcode: )?(.*)")

    def answers_to(self, rows, step):
        """Sends a request for each row. Returns {row: [RCODE, ..., result]}."""
        found = {}
        for first in range(0, len(rows), BATCH):
            batch, start = rows[first:first + BATCH], self.log_end()
            for row in batch:
                self.send(row.request(step))
            wait_for(lambda: len(self.results(start)) == len(batch),
                     "D2 has not finished its requests", BATCH_LIMIT_S)
            rcodes = collections.defaultdict(list)
            for ident, rcode in self.RESPONSE.findall(self.log(start)):
                rcodes[ident].append(rcode)
            results = self.results(start)
            for row in batch:
                ident = dhcid(CLIENT, row.name)
                assert rcodes[ident], f"D2 has logged no response for {row}"
                found[row] = rcodes[ident] + results[ident]
        return found


def start_server(rig, kind, name, rows):
    server = RIG_CLASSES[kind](rig.directory / name, [KEY], TABLE_ZONES)
    if kind == "pdns":
        # By default it drops a datagram that has waited for 1.5 s, which
        # happens to the control on a busy host.
        server.TEMPLATE += f"queue-limit={mux.ENDLESS_MS}\n"
    # This Knot applies a change of only the TTL if another change happens to
    # arrive with it (doc/SERVERS.md 3.3), so even two controls would differ.
    ignores_new_ttl = kind == "knot" and knot_version() >= (3, 5, 4)
    ttl = LEASE_TTL if ignores_new_ttl else OLD_TTL
    records = [record for row in rows for record in row.old_records(ttl)]
    for zone in TABLE_ZONES:
        server.load("".join(line for within, line in records if within == zone),
                    zone)
    return rig.stack.enter_context(server)


def start_kea(rig, name, key, port):
    kea = TracingKeaD2(rig.directory / name, key, port, mux.ENDLESS_MS)
    kea.zones = TABLE_ZONES
    return rig.stack.enter_context(kea)


def records_of(server):
    return set().union(*(data(server, zone) for zone in TABLE_ZONES))


@pytest.mark.core(every=len(KINDS) * len(SETUPS))
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("setup", list(reversed(SETUPS)))
def test_kea_cannot_tell_us_from_one_server(rig, kind, setup):
    """The core runs the first case, which is the site of the quick start. The
    timeouts are long, because the rule makes an exception for slow servers,
    and a busy host slows them down."""
    settings, rights = SETUPS[setup]
    rows = all_combinations()
    control = start_server(rig, kind, "control", rows)
    servers = {name: start_server(rig, kind, name, rows)
               for name in ("first", "second")}
    daemon = rig.default_daemon(
        groups=[server.as_target(name, timeout_ms=mux.ENDLESS_MS)
                for name, server in servers.items()],
        keys=[KEA_KEY.config() | rights], **settings, **mux.NO_DEADLINE)
    kea = start_kea(rig, "d2", KEA_KEY, daemon.udp[1])
    kea_alone = start_kea(rig, "control-d2", KEY, control.port)

    # The only exception that applies here: leases_only refuses the requests of
    # the modes without conflict resolution, which then must change nothing.
    refused = {row for row in rows
               if rights and row.mode.startswith("no-check")}
    for step in range(2):
        expected = kea_alone.answers_to(
            [row for row in rows if row not in refused], step)
        for row in refused:
            expected[row] = ["REFUSED", f"{row.sequence[step].upper()}_FAILED"]
        found = kea.answers_to(rows, step)
        different = [f"{row}: {found[row]}, but alone {expected[row]}"
                     for row in rows if found[row] != expected[row]]
        assert not different, "\n".join([f"request {step}", *different])

        # With "available", Kea's answer can precede a slower server's write.
        records = records_of(control)
        eventually(lambda: {(name, line) for name, server in servers.items()
                            for line in records_of(server) ^ records}, set())
    daemon.ctl("wait")
    for server in servers.values():
        assert records_of(server) == records


# Servers that differ


@pytest.mark.parametrize("mode", ["check-with-dhcid",
                                  "check-exists-with-dhcid"])
@pytest.mark.parametrize("having", [0, 1])
def test_static_name_on_one_server_keeps_its_ptr_record(rig, having, mode):
    """In a plain fan-out, the operator has added nas to only one server. The
    other server's answer must not make Kea go on to the reverse name."""
    if mode not in conflict_modes():
        pytest.skip("this conflict mode needs Kea 2.6")
    server = [rig.add(kind) for kind in ("pdns", "bind")][having]
    server.edit("add nas 600 A 192.0.2.100")
    server.edit(f"add 100 600 PTR nas.{FORWARD}", zone=REVERSE4)
    daemon = rig.default_daemon(keys=[KEA_KEY])
    kea = rig.stack.enter_context(
        KeaD2(rig.directory / "d2", KEA_KEY, daemon.udp[1]))
    kea.mode = mode
    with rig.unchanged(all_data):
        outcome = kea.remove(CLIENT, f"nas.{FORWARD}", "192.0.2.100")
    assert re.search(r"with an RCODE: 7\b", outcome.log)


# With Kea's DHCP servers


@pytest.mark.parametrize("event", ["expiry", "renewal"])
def test_static_host_keeps_its_ptr_record(rig, event):
    """nas gets its static name and address by DHCP. With ddns-update-on-renew,
    Kea removes the records of a lease before it adds them again."""
    dhcp = DhcpSite(rig)
    with dhcp.kea.stopped():
        dhcp.kea.conf["ddns-update-on-renew"] = event == "renewal"
    dhcp.edit(f"add nas 600 A {dhcp.kea.address(100)}")
    dhcp.edit(f"add 100 600 PTR nas.{FORWARD}", "add 100 600 TXT rack-3",
              zone=REVERSE4)
    dhcp.daemon.wait()
    with rig.unchanged(all_data):
        dhcp.kea.join("nas", 100)
        if event == "renewal":
            # Kea 3 sends no update for an early renewal.
            dhcp.kea.set_time_left(100, LIFETIME_S // 2)
            dhcp.kea.join("nas", 100)
        else:
            dhcp.kea.expire(100)
        assert "DHCP_DDNS_REMOVE_" in dhcp.d2.log()
        dhcp.assert_like_control()
        dhcp.repair()


def test_ordinary_dual_stack_day_raises_no_alarm(rig):
    """Each host gives up one address while its name has another, so Kea leaves
    the PTR record. The next repair deletes it, unless Kea has forgotten the
    lease, or the address has gone to a client without a name."""
    def hosts_with_ptr():
        dhcp.wait_equal()
        return {line.split()[3].partition(".")[0]
                for line in all_data(rig.servers[0]) if " PTR " in line}
    dhcp = DhcpSite(rig, leases_overdue_s=2400)
    four, six, start = dhcp.kea, dhcp.add_kea(Kea6), dhcp.daemon.mark()
    hosts = {"dual-expired": 100, "dual-released": 101, "dual-followed": 102,
             "dual-replaced": 103}
    for client, number in hosts.items():
        for kea in four, six:
            kea.join(client, number)
    four.join("moved", 104)
    four.join("moved", 160)
    four.release("dual-released", 101)
    for number in 100, 102, 103, 104:
        four.expire(number)
    four.lease("del", 102)  # the ended lease, which a new one replaces
    four.insert("nameless", 102)
    four.join("next", 103)
    for number in hosts.values():
        six.expire(number)
    four.expire(160)
    assert "DHCP_DDNS_REMOVE_FAILED" in dhcp.d2.log()
    dhcp.assert_like_control()
    assert hosts_with_ptr() == {"dual-expired", "dual-released",
                                "dual-followed", "moved", "next"}

    dhcp.repair()
    forgotten = {"dual-released"} if kea_version() <= (2, 2) else set()
    assert hosts_with_ptr() == {"dual-followed", "next"} | forgotten
    dhcp.daemon.wait()
    status = json.loads(dhcp.daemon.ctl("--json"))
    assert status["state"] == "OK" and status["leases_repair"]["ok"]
    assert not status["problems"]
    assert not dhcp.daemon.log.find("(warning|error): ", start)
