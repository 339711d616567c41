# SPDX-License-Identifier: ISC
"""Follows doc/ADOPTING.md on sites that already work, while leases arrive. What
worked before must still work, and what was refused must still be refused."""
import contextlib
import ipaddress
import re

import guide
import lived_in
from guide_site import ZONES, Leases, compare, follows
from guide_site import fixture_empty_site  # noqa: F401
from hosts import LIMIT
from lived_in import (DRIFTED, KEYS, NEW, NS1, NS2, NS3, SECONDARY, SECRETS,
                      records, rights)
from servers import wait_until
from sync_rig import eventually

LEASE_INTERVAL_S = 0.2
# Each lease makes the zones larger, and causes a transfer of them. Without a
# limit, a busy host thus gets more work the further it falls behind.
LEASES_IN_FLIGHT = 2
OTHERS = (None, *KEYS.values())
SWITCH = ("4.1", "4.3", "5")


def follows_also(*numbers):
    """Like follows(), for the steps that all sites take, and these."""
    return follows(*(f"ADOPTING {number}"
                     for number in ("1", *SWITCH, *numbers)))


def merged(old, part):
    """Edits a file as the text around a fragment says."""
    if part.startswith('"dns-server-timeout"'):
        timeout, servers = part.splitlines()
        assert int(re.search(r"\d+", timeout)[0]) <= lived_in.KEA_TIMEOUT_MS
        return re.sub(r'"dns-servers": \[.*?\]', servers, old)
    if part.startswith("type primary"):
        return old.replace(lived_in.BIND_SECONDARY, part, len(ZONES))
    include = part.splitlines(keepends=True)[0]
    if include.startswith("include:"):
        for head, body in re.findall(r"(.*domain: .*\n)(.*\n)", part):
            old = old.replace(head, head + body)
        return old.replace("zone:\n", include + "zone:\n")
    for zone in ZONES:
        old = old.replace(lived_in.BIND_UPDATES[zone], "")
    for head, body in re.findall(r"(?ms)^(zone .*?\n)(.*?)^};", part):
        old = old.replace(head, head + body)
    return include + old


class Adoption:
    """Executes steps of the guide, and checks the site after each."""

    def __init__(self, site, leases, old_records):
        self.site, self.leases, self.old_records = site, leases, old_records
        self.old_rights = rights(site, OTHERS)
        for key, operation, is_allowed in (
                ("web.", "update", True), ("transfer.", "transfer", True),
                (None, "query", True), (None, "update", False),
                ("web.", "transfer", False)):
            assert is_allowed == (
                ("web", "ns1", key, ZONES[0], operation) in self.old_rights)

    def follow(self, *numbers):
        for number in numbers:
            for block in guide.section(f"ADOPTING {number}"):
                self.do(block)
        self.wait_for_leases(NS3)

    def do(self, block):
        block = self.site.take(block)._replace(
            text=block.text.replace("SECRET==", SECRETS["dhcp"]))
        # The guide asks for a quiet time while pdnsutil writes to ns1.
        is_writing = re.search("export powerdns|set-meta", block.text)
        self.site.mark()
        with self.leases.paused() if is_writing else contextlib.nullcontext():
            self.site.do(block, merged)
        if "kill -HUP" in block.text:
            self.site.wait_log("DCTL_CONFIG_COMPLETE")
            with self.leases.paused():
                pass  # the updates to the previous address have ended
        self.leases.check(block.text)
        if block.kind == guide.COMMANDS:
            self.check_rights(block)

    def check_rights(self, block):
        """Repeats the test, because a reload completes in the background."""
        def changes():
            return rights(self.site, OTHERS) ^ self.old_rights
        assert not (changes() and changes()), block.text

    def wait_for_leases(self, address):
        """Waits until a server has the old records and all leases so far."""
        leases = list(map(self.leases.lease, range(self.leases.sent + 1)))
        wanted = self.old_records | {
            (name, "A", leased) for name, leased in leases}
        name, leased = leases[-1]
        wanted.add(
            (f"{ipaddress.ip_address(leased).reverse_pointer}.", "PTR", name))
        wanted = {record for record in wanted
                  if not record[0].endswith(f"{lived_in.OTHER_ZONE}.")}
        wait_until(lambda: self.leases.sent >= len(leases), LIMIT, "a lease")
        with self.leases.paused():
            self.leases.check()
        eventually(lambda: wanted - records(self.site, address, ZONES), set())

    def our_rights(self):
        """Returns what our keys allow beyond what needs no key."""
        keys = [lived_in.key_of_mux(self.site, name) for name in ("ns1", "ns2")]
        return {(server, key, zone, operation)
                for origin, server, key, zone, operation
                in rights(self.site, keys) if
                (origin, server, None, zone, operation) not in self.old_rights}

    def check_adopted(self):
        site = self.site
        assert self.our_rights() == {
            (server, f"ddns-mux-{server}.", zone, operation)
            for server in ("ns1", "ns2") for zone in ZONES
            for operation in ("transfer", "update")}
        site.wait_log("... update ... key=dhcp. ...")
        site.host("web").run(
            f"printf '%s\\n' 'server {NS1}' 'zone example.org' 'add "
            "web.example.org 60 TXT direct' send | "
            f"nsupdate -y hmac-sha256:web:{SECRETS['web']}")
        self.old_records.add(("web.example.org.", "TXT", '"direct"'))
        with self.leases.paused():
            compare(site)
        self.wait_for_leases(NS2)

    def check_backed_out(self):
        assert not self.our_rights()
        for address in NS1, NS2, NS3:
            self.wait_for_leases(address)
            assert "_ddns-mux" not in str(records(self.site, address))


@contextlib.contextmanager
def adopting(site, *kind, **options):
    """Yields an Adoption that has taken the first step."""
    lived_in.populate(site, *kind, **options)
    # Before the first new lease, whose PTR record a later one replaces.
    old_records = records(site, NS1)
    with Leases(site, LEASE_INTERVAL_S, LEASES_IN_FLIGHT) as leases:
        adoption = Adoption(site, leases, old_records)
        adoption.follow("1")
        yield adoption


def assert_validates(site, name):
    """ns2 responds with signatures that the key of ns1 validates."""
    *numbers, key = site.kea.run(
        f"dig +short @{NS1} example.org DNSKEY").strip().split(maxsplit=3)
    site.kea.write("/root/anchor", "trust-anchors { example.org static-key "
                   f'{" ".join(numbers)} "{key}"; }};')
    for owner in name, "absent.example.org":
        assert "fully validated" in site.kea.run(
            f"delv -a anchor +root=example.org @{NS2} {owner}")


@follows_also("2.2", "2.3", "3.1", "6.1", "6.2")
def test_powerdns_site_keeps_working(empty_site):
    site = empty_site
    with adopting(site, "pdns", SECONDARY, is_signed=True) as adoption:
        adoption.follow("2.2", "2.3", "3.1", *SWITCH)
        name, _ = adoption.leases.lease(adoption.leases.sent)
        adoption.check_adopted()
        assert_validates(site, name)
        adoption.follow("6.1")
        permissions, secondary = guide.section("ADOPTING 6.2")
        adoption.do(permissions)
        site.host("ns2").run("pdnsutil disable-dnssec example.org")
        adoption.do(secondary)
        name, _ = adoption.leases.lease(adoption.leases.sent)
        adoption.check_backed_out()
        assert_validates(site, name)


@follows_also("2.4", "3.2", "6.1", "6.3")
def test_bind_site_keeps_working(empty_site):
    with adopting(empty_site, "bind", SECONDARY) as adoption:
        adoption.follow("2.4", "3.2", *SWITCH)
        adoption.check_adopted()
        adoption.follow("6.1", "6.3")
        adoption.check_backed_out()


@follows_also("2.5", "3.3", "6.1", "6.4")
def test_knot_site_keeps_working(empty_site):
    with adopting(empty_site, "knot", SECONDARY) as adoption:
        save, reload = guide.section("ADOPTING 2.5")
        adoption.do(save)
        empty_site.edit("/etc/knot/knot.conf", lambda old: old.replace(
            lived_in.KNOT_SECONDARY, "", len(ZONES)), "ns2")
        adoption.do(reload)
        adoption.follow("3.3", *SWITCH)
        adoption.check_adopted()
        adoption.follow("6.1", "6.4")
        adoption.check_backed_out()


@follows_also("3.1")
def test_new_server_is_filled(empty_site):
    with adopting(empty_site, "pdns", NEW) as adoption:
        adoption.follow("3.1", *SWITCH)
        adoption.check_adopted()


@follows_also("3.2", "4.2")
def test_drifted_servers_are_merged(empty_site):
    with adopting(empty_site, "bind", DRIFTED) as adoption:
        adoption.follow("3.2", "4.1", "4.2", "4.3", "5")
        adoption.check_adopted()
    owners = {owner for owner, *_ in records(empty_site, NS2)}
    assert "plotter.example.org." in owners
    assert "retired.example.org." not in owners


def test_leases_that_ns2_has_missed_can_change_during_the_switch(empty_site):
    site = empty_site
    returning = dict(name="returning.example.org.", address="192.0.2.150")
    leaving = dict(name="leaving.example.org.", address="192.0.2.151")

    def do(*blocks):
        for block in blocks:
            site.do(block._replace(
                text=block.text.replace("SECRET==", SECRETS["dhcp"])), merged)

    lived_in.populate(site, "bind", NEW)
    assert site.lease(**returning) == "ADD_SUCCEEDED"
    copy, start = guide.section("ADOPTING 4.3")
    *switch, finish = guide.section("ADOPTING 5")
    do(*guide.section("ADOPTING 1"), *guide.section("ADOPTING 3.2"), copy)
    assert site.lease("remove", **returning) == "REMOVE_SUCCEEDED"
    assert site.lease(**leaving) == "ADD_SUCCEEDED"
    site.mark()
    do(start, *switch)
    site.wait_log("DCTL_CONFIG_COMPLETE")
    assert site.lease(**returning) == "ADD_SUCCEEDED"
    assert site.lease("remove", **leaving) == "REMOVE_SUCCEEDED"
    do(finish)
    for address in NS1, NS2:
        owners = {owner for owner, *_ in records(site, address)}
        assert returning["name"] in owners and leaving["name"] not in owners
