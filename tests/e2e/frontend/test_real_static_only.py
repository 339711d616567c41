# SPDX-License-Identifier: ISC
"""A key with static_only neither sees nor changes a lease on real servers."""
import json
import re

import dns.message
import dns.query
import dns.rdatatype
import dns.tsig
import pytest

from harness.host.namespace import free_port
from harness.mux import muxctl
from harness.mux.stats import wait_for_counters
from harness.real import FORWARD, HOST, REVERSE4
from harness.real.kea import claim, dhcid_text, leases
from harness.real.keys import CLIENT_KEY, random_key
from harness.real.kinds import KINDS
from harness.real.messages import hosts, make_update, send_update
from harness.real.rig import each_mode
from harness.real.zones import DNSSEC_TYPES, STATIC, canonical, data
from harness.wait import TIMEOUT_S, eventually, wait_for

ADMIN_KEY = random_key("admin.")
LEASE_TYPES = {"A", "AAAA", "PTR", "DHCID"}
HELD = r"name=(\S+) type=DHCID: update not applied \(a DHCP client holds"


def start(rig, *kinds, sync=True, max_records=2000, **settings):
    admin = ADMIN_KEY.config(static_only=True, max_records=max_records)
    return rig.start(*kinds, keys=[CLIENT_KEY, admin],
                     sync_zones=[FORWARD, REVERSE4] * sync, **settings)


def seen_by(daemon, key, zone=FORWARD):
    """The records of a transfer, like those of data(), and sorted."""
    messages = dns.query.xfr(HOST, zone, port=daemon.tcp[1], relativize=False,
                             lifetime=TIMEOUT_S,
                             keyring=dns.tsig.Key(key.name, key.secret))
    return sorted(canonical(rrset, rdata) for message in messages
                  for rrset in message.answer for rdata in rrset
                  if dns.rdatatype.to_text(rrset.rdtype)
                  not in {"SOA", *DNSSEC_TYPES})


def without_leases(records):
    fields = [(line, *line.split()) for line in records]
    leased = {owner for _, owner, _, rtype, *_ in fields if rtype == "DHCID"}
    return sorted(line for line, owner, _, rtype, *_ in fields
                  if owner not in leased or rtype not in LEASE_TYPES)


def status(daemon):
    return json.loads(daemon.ctl("--json", "status", status=None))


def held_names(daemon):
    return sorted(problem["name"].removesuffix(f".{FORWARD}")
                  for problem in status(daemon)["problems"]
                  if problem["cause"] == "name_leased")


def check_transfers(rig, kind):
    records = STATIC + leases(300) + "".join(
        f"h{n} AAAA 2001:db8::1\nh{n}-static A 192.0.2.1\n" for n in range(300))
    daemon, server = start(rig, kind, records=records + "h7 MX 10 mail\n")
    daemon.update("add 5 60 PTR h5", f"add 5 60 {dhcid_text('h5')}",
                  "add 6 60 PTR www", zone=REVERSE4)
    for zone in FORWARD, REVERSE4:
        everything = sorted(data(server, zone))
        assert seen_by(daemon, CLIENT_KEY, zone) == everything
        assert seen_by(daemon, ADMIN_KEY, zone) == without_leases(everything)
        assert without_leases(everything) != everything


@pytest.mark.parametrize("kind", [*KINDS, "signed-pdns", "signed-bind",
                                  "inline-bind", "signed-knot"])
def test_transfer_has_no_leases(rig, kind):
    """PowerDNS interleaves the names of a signed zone."""
    check_transfers(rig, kind)


@pytest.mark.usefixtures("backends")
@pytest.mark.parametrize("kind", [
    "pgsql", "lmdb", pytest.param("mysql", marks=pytest.mark.large_package)])
def test_transfer_from_each_backend_has_no_leases(rig, kind):
    check_transfers(rig, kind)


@each_mode
@pytest.mark.parametrize("workers", [1, 3])
def test_update_that_touches_a_lease_fails_wholly(rig, sync, workers):
    daemon, *_ = start(rig, *KINDS, sync=sync, workers=workers)
    daemon.update(*claim("laptop", "one"), "add laptop 60 AAAA 2001:db8::1")
    daemon.update("add 5 60 PTR laptop", f"add 5 60 {dhcid_text('one')}",
                  zone=REVERSE4)
    rig.wait_and_compare(daemon)
    changes = [(FORWARD, line) for line in (
        "delete laptop", "delete LAPTOP A", "delete laptop A 192.0.2.100",
        "delete laptop AAAA", "add laptop 60 A 192.0.2.66",
        "add laptop 60 AAAA 2001:db8::66", "add laptop 60 CNAME www")]
    changes += [(REVERSE4, line) for line in (
        "delete 5", "delete 5 PTR", "add 5 60 PTR www", "add 5 60 CNAME www")]
    for zone, line in changes:
        lines = "add 6 60 PTR www", line, "add 7 60 TXT a"
        for port, over_udp in (daemon.tcp[1], False), (daemon.udp[1], True):
            assert send_update(port, ADMIN_KEY, lines, zone,
                               over_udp) == "YXRRSET", line
    for line in (f"add free 60 {dhcid_text('two')}", "delete laptop DHCID",
                 f"delete laptop {dhcid_text('one')}"):
        assert daemon.send(line, key=ADMIN_KEY) == "REFUSED"
    wait_for_counters(daemon, lambda found: found["static_only"] == 3)
    for zone in FORWARD, REVERSE4:
        rig.wait_and_compare(daemon, zone=zone)


@each_mode
@pytest.mark.parametrize("workers", [1, 3])
def test_other_updates_are_like_those_of_the_control(rig, sync, workers):
    daemon, *_ = start(rig, *KINDS, sync=sync, workers=workers)
    daemon.update(*claim("laptop", "one"))
    for rcode, *lines in (
            ("NOERROR", "add laptop 60 MX 10 mail", "add laptop 60 TXT a",
             "add new 60 A 192.0.2.1", "add Alias 60 CNAME laptop"),
            ("NOERROR", "yxrrset laptop DHCID", "delete laptop TXT"),
            ("NOERROR", "yxrrset www A", "delete www A", "delete alias",
             "add www 60 A 192.0.2.2", "delete new A 192.0.2.1"),
            ("YXDOMAIN", "nxdomain www", "add www 60 A 192.0.2.3"),
            ("YXRRSET", "nxrrset www A", "add www 60 A 192.0.2.3")):
        daemon.update(*lines, key=ADMIN_KEY, rcode=rcode)
    rig.wait_and_compare(daemon)
    wait_for_counters(daemon, lambda found: found["prerequisite_failed"] == 2)
    assert not held_names(daemon)


@each_mode
@pytest.mark.parametrize("kind", KINDS)
def test_each_held_name_is_reported_and_can_be_made_static(rig, kind, sync):
    daemon, *_ = start(rig, kind, kind, sync=sync, workers=2,
                       listen_udp=f"{HOST}:{free_port()}")
    for name in "n3", "n150":
        daemon.update(*claim(name, name))
    # The search must pass a delegation, an alias and a wildcard.
    lines = ["add ns.lab 3600 A 192.0.2.53", "delete intranet A",
             "add x.apps 60 A 192.0.2.1", *(
                 f"add {name} 60 A 192.0.2.1" for name in hosts(200, "n"))]
    assert daemon.send(*lines, key=ADMIN_KEY) == "YXRRSET"
    eventually(lambda: held_names(daemon), ["n150", "n3"])
    wait_for(lambda: sum(key["failed"] for key in status(daemon)["keys"]) == 1,
             "the update is not counted once")
    assert status(daemon)["state"] == "OK"
    for name in "n3", "n150":
        line = daemon.wait_log(HELD.replace(r"\S+", rf"{name}\.\S+"))
        assert "a DHCP client holds" in muxctl(
            "-f", daemon.file, "lookup", line[1], status=1).stdout
        advice = re.search('run "ddns-muxctl (.*)"', line.string)[1].split()
        daemon.ctl(*advice, line[1], "A", "192.0.2.1")
        rig.control.edit(f"delete {name}")
    daemon.update(*lines, key=ADMIN_KEY)
    for server in rig.servers:
        assert not any(" DHCID " in line for line in data(server))


@each_mode
def test_audit_log_has_only_the_records_of_the_client(rig, sync):
    daemon, _ = start(rig, "knot", sync=sync, audit_log=True)
    daemon.update(*claim("laptop", "one"))
    daemon.send("delete www A", "delete laptop", key=ADMIN_KEY)
    daemon.wait_log(HELD)
    assert re.findall(r"audit .* key=admin.* name=(\w+).* type=(\w+) .* rcode="
                      r"(\w+)", "\n".join(daemon.log.lines)) == [
        ("www", "A", "YXRRSET"), ("laptop", "ANY", "YXRRSET")]


def test_lease_that_only_one_server_has_is_kept(rig):
    daemon, _, second = start(rig, "knot", "knot", sync=False)
    second.edit(*claim("laptop", "one"))
    before = data(second)
    assert daemon.send("delete laptop", key=ADMIN_KEY) == "YXRRSET"
    eventually(lambda: held_names(daemon), ["laptop"])
    assert data(second) == before


@pytest.mark.parametrize("workers", [1, 3])
def test_record_that_a_server_refuses_can_be_deleted(rig, workers):
    daemon, knot, _ = start(rig, "knot", "bind", workers=workers,
                            require_confirmation="all", client_deadline_ms=3000)
    daemon.send("add bad_name 60 A 192.0.2.1", key=ADMIN_KEY)
    assert any("bad_name" in line for line in data(knot))
    wait_for(lambda: daemon.send("delete bad_name A", key=ADMIN_KEY)
             == "NOERROR", "the deletion fails", TIMEOUT_S)
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("kind", KINDS)
def test_search_agrees_with_the_guards(rig, kind):
    """A query would miss the first lease, and take the last name for one."""
    daemon, server = start(rig, kind, sync=False)
    server.edit(*claim("pc.office", "one"), *claim("*.pool", "two"))
    server.edit("add office 60 NS ns.example.net.")
    assert daemon.send("delete free.pool A", "delete pc.office A",
                       key=ADMIN_KEY) == "YXRRSET"
    eventually(lambda: held_names(daemon), ["pc.office"])


def test_lease_that_arrives_after_the_dry_run_is_kept(rig):
    daemon, server = start(rig, "knot")

    def register():
        daemon.links[server].on_write = None
        rig.edit(server, *claim("laptop", "one"))
    daemon.links[server].on_write = register
    assert daemon.send("delete laptop A", key=ADMIN_KEY) == "YXRRSET"
    rig.wait_and_compare(daemon)


@each_mode
def test_guards_do_not_count_against_max_records(rig, sync):
    daemon, _ = start(rig, "knot", sync=sync, max_records=20)
    lines = [f"add {name} 60 A 192.0.2.1" for name in hosts(21)]
    assert daemon.send(*lines, key=ADMIN_KEY) == "REFUSED"
    daemon.update(*lines[1:], key=ADMIN_KEY)
    rig.wait_and_compare(daemon)


def test_update_that_no_longer_fits_is_refused(rig):
    daemon, _ = start(rig, "knot", sync=False, max_records=4000)
    lines = [f"add {name} 60 A 192.0.2.1" for name in hosts(2400)]
    assert daemon.send(*lines, key=ADMIN_KEY) == "REFUSED"
    daemon.wait_log("too large for .static_only.*send fewer names per update")
    rig.wait_and_compare(daemon)
    for part in lines[:1200], lines[1200:]:
        daemon.update(*part, key=ADMIN_KEY)
    rig.wait_and_compare(daemon)
    assert daemon.send(*lines) == "NOERROR"


@each_mode
def test_retransmission_gets_the_same_response(rig, sync):
    daemon, _ = start(rig, "knot", sync=sync, workers=2)
    update = make_update(ADMIN_KEY, ["nxdomain a", "add a 60 A 192.0.2.1"])
    update.use_edns()
    request = update.to_wire()
    with daemon.udp_client() as client:
        first, second = client.exchange(request), client.exchange(request)
    response = dns.message.from_wire(first, keyring=update.keyring,
                                     request_mac=update.mac)
    assert (response.id, response.rcode(), response.edns) == (update.id, 0, 0)
    assert second == first


def test_commands_never_choose_the_key(rig):
    rig.add("knot")
    daemon = rig.daemon(keys=[ADMIN_KEY.config(static_only=True)])
    daemon.wait()
    for words in ["export", "kea"], ["export", "kea", "admin"]:
        assert "give Kea its own key" in muxctl(
            "-f", daemon.file, *words, status=3).stderr
    assert "no client key may make this change" in muxctl(
        "-f", daemon.file, "record", "add", f"a.{FORWARD}", "TXT", "a",
        status=3).stderr
    daemon.keys = [ADMIN_KEY.config(static_only=True), CLIENT_KEY]
    daemon.reload()
    assert ADMIN_KEY.name not in daemon.ctl("export", "kea")
