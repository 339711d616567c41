# SPDX-License-Identifier: ISC
"""What one client key can do to the names, zones and updates of another, with
real servers and the default settings."""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import threading

import dns.message
import dns.query
import dns.rcode
import pytest

import wire
from client import TIMEOUT_S
from daemon_util import wait_for
from fake import drop
from mux import ENDLESS_MS, NO_DEADLINE
from pdns_backends import LmdbPowerDNS
from relay import Link
from servers import (FORWARD, HOST, REVERSE4, KeaD2, name_change, random_key,
                     send_update)
from sync_rig import (CLASSES, CLIENT_KEY, KEY, KINDS, claim, dhcid, lookup,
                      reconfigure, release, renew)

OTHER = "example.com."
ACME_KEY, KEA_KEY = random_key("acme."), random_key("kea.")
ACME_HOST, KEA_HOST = "127.0.0.8", HOST
ACME_NAMES = ["_acme-challenge.*"]


@pytest.fixture(name="launch")
def fixture_launch(stack, tmp_path_factory):
    """Starts a server of a kind, with FORWARD and OTHER among its zones."""
    def launch(kind):
        server_class = {**CLASSES, "lmdb": LmdbPowerDNS}[kind]
        return stack.enter_context(server_class(
            tmp_path_factory.mktemp(kind), [KEY], (FORWARD, REVERSE4, OTHER)))
    return launch


# Names


@pytest.mark.parametrize("kind", ["lmdb", "knot"])
def test_zero_octet_is_refused(launch, start, kind):
    """These servers take it for a label boundary. On LMDB the names would be
    the apex, the marker and a stamp."""
    server = launch(kind)
    other = random_key("other.")
    daemon = start([server.as_target(kind)],
                   [ACME_KEY.config(names=ACME_NAMES), other])
    port, before = daemon.tcp[1], server.axfr()
    for key, name in [(ACME_KEY, r"_acme-challenge.\000"),
                      (other, r"\000._ddns-mux"), (other, r"_ddns-mux\000x")]:
        for line in f"add {name} 60 TXT forged", f"yxdomain {name}":
            assert send_update(port, key, [line]) == "REFUSED"
        assert lookup(port, name, "TXT", key).rcode() == dns.rcode.REFUSED
    assert send_update(port, other, [], rf"\000.{FORWARD}") == "REFUSED"
    assert server.axfr() == before
    daemon.wait_log("REFUSED .name contains a zero octet")


@pytest.mark.parametrize("kind", [
    "lmdb", *(pytest.param(kind, marks=pytest.mark.slow)
              for kind in ("pdns", "bind", "knot"))])
def test_no_other_octet_reaches_another_name(launch, start, kind):
    server = launch(kind)
    server.edit(*(f"add {name} 60 TXT kept" for name in
                  ("@", "a", "b", "a.b", "b.a", "_acme-challenge.a.b")))
    daemon = start([server.as_target(kind)],
                   [ACME_KEY.config(names=ACME_NAMES)])
    port, before = daemon.tcp[1], server.axfr()
    names = [rf"_acme-challenge.a\{octet:03}b" for octet in range(1, 256)]
    assert send_update(port, ACME_KEY, (
        f"add {name} 60 TXT new" for name in names)) == "NOERROR"
    added = server.axfr() - before
    assert len(added) == len(names) - 26  # upper case equals lower case
    assert all(line.startswith("_acme-challenge.a") for line in added)
    assert send_update(port, ACME_KEY, (
        f"delete {name} TXT" for name in names)) == "NOERROR"
    assert server.axfr() == before


def test_pattern_creates_no_wildcard_for_other_names(launch, start):
    server = launch("knot")
    daemon = start([server.as_target("knot")],
                   [ACME_KEY.config(names=[*ACME_NAMES, f"*.dyn.{FORWARD}"])])
    found = [send_update(daemon.tcp[1], ACME_KEY, [f"add {name} 60 TXT a"])
             for name in ("_acme-challenge.*", "_acme-challenge.a.*", "*.dyn")]
    assert lookup(server.port, "absent", "A").rcode() == dns.rcode.NXDOMAIN
    assert found == ["REFUSED", "REFUSED", "NOERROR"]


@pytest.mark.parametrize("kind", [
    "pdns", *(pytest.param(kind, marks=pytest.mark.slow)
              for kind in ("bind", "knot"))])
def test_response_has_no_records_of_another_zone(launch, start, kind):
    server = launch(kind)
    server.edit("add secret 60 A 192.0.2.7", zone=OTHER)
    server.edit("add own 60 A 192.0.2.8", "add local 60 CNAME own",
                f"add alias 60 CNAME secret.{OTHER}",
                f"add dangling 60 CNAME absent.{OTHER}",
                f"add mx 60 MX 1 secret.{OTHER}",
                f"add child 60 NS secret.{OTHER}")
    port = start([server.as_target(kind)],
                 [KEA_KEY.config(zones=[FORWARD])]).tcp[1]
    for name, rtype, key in [
            ("alias", "A", KEA_KEY), ("dangling", "A", KEA_KEY),
            ("mx", "MX", KEA_KEY),
            ("a.child", "A", KEA_KEY), ("alias", "SOA", None)]:
        response = lookup(port, name, rtype, key)
        found = response.answer + response.authority + response.additional
        assert found and response.rcode() == dns.rcode.NOERROR
        assert all(str(rrset.name).endswith(FORWARD) for rrset in found), name
    assert len(lookup(port, "local", "A", KEA_KEY).answer) == 2


# leases_only


def attacks_on(name):
    """Yields updates that combine a change of the name with a prerequisite."""
    prereqs = [[], ["nxdomain free"], ["yxrrset laptop DHCID"],
               claim("free", "one"), [f"delete {name} DHCID"],
               [f"nxdomain {name}"], [f"yxdomain {name}"],
               [f"yxrrset {name} DHCID"], [f"nxrrset {name} DHCID"],
               [f"yxrrset {name} {dhcid('one')}"]]
    for lines, change in itertools.product(prereqs, (
            f"delete {name}", f"delete {name} A",
            f"add {name} 60 A 192.0.2.66", f"add {name} 0 {dhcid('one')}")):
        yield *lines, change


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("synced", [[], [FORWARD]], ids=["plain", "synced"])
def test_leases_only_protects_static_names(rig, kind, synced):
    """Neither a wildcard nor an alias lends its DHCID to a static name."""
    daemon, server = rig.start(kind, sync_zones=synced,
                               keys=[CLIENT_KEY.config(leases_only=True)])
    rig.edit(server, "add _dmarc 60 TXT v=DMARC1", "add alias 60 CNAME laptop")
    for name in "laptop", "*", "wpad", "covered.apps":
        daemon.update(*claim(name, "one"))
    for name in ("@", "WWW", "_dmarc", "alias", "branch", "ns.branch", "old",
                 "occluded.branch", "*.apps"):
        for lines in attacks_on(name):
            assert daemon.send(*lines) != "NOERROR", lines
    # A name that has no records of its own is free.
    assert daemon.send("nxdomain _tcp", "add _tcp 60 NS laptop") == "REFUSED"
    daemon.update("nxdomain _tcp", "delete _tcp")
    daemon.update(*renew("laptop", "one"))
    daemon.update(*release("laptop", "one"))
    rig.verify(daemon)


@pytest.mark.parametrize("strategy, address", [("all", "192.0.2.9"),
                                               ("available", "192.0.2.66")])
def test_static_name_on_one_server_is_protected_only_by_all(rig, strategy,
                                                            address):
    daemon, source, _ = rig.quick_start(
        "bind", "pdns", require_confirmation=strategy, **NO_DEADLINE,
        keys=[CLIENT_KEY.config(leases_only=True)])
    with daemon.without(source):
        source.edit("add vpn 60 A 192.0.2.9")
        daemon.send("nxdomain vpn", "add vpn 60 A 192.0.2.66")
    daemon.wait()
    assert f"vpn.{FORWARD} 60 A {address}" in source.axfr()


# Unsigned queries


def unsigned_rcode(daemon, source, name, rtype):
    response = dns.query.udp(dns.message.make_query(name, rtype), HOST,
                             TIMEOUT_S, daemon.udp[1], source)
    return dns.rcode.to_text(response.rcode())


@pytest.mark.parametrize("setting", ["clients", "any"])
def test_unsigned_query_does_not_borrow_the_targets_key(launch, start, setting):
    bind = launch("bind")
    bind.answers = lambda: bind.log().count("running\n") == 2
    reconfigure(bind, "allow-query {{ any; }}", "allow-query {{ key mux; }}")
    for has_sources in False, True:
        keys = [key.config(zones=[zone], **{"sources": [host]} if has_sources
                           else {}) for key, zone, host in
                [(ACME_KEY, OTHER, ACME_HOST), (KEA_KEY, FORWARD, KEA_HOST)]]
        daemon = start([bind.as_target("bind")], keys,
                       allow_unsigned_queries=setting)
        for rtype in "SOA", "NS", "A":
            assert unsigned_rcode(daemon, ACME_HOST, FORWARD,
                                  rtype) == "REFUSED"
        assert lookup(daemon.tcp[1], "@", "NS", KEA_KEY).answer

    # With "sources", an ACME client can still find its zone.
    assert [unsigned_rcode(daemon, ACME_HOST, name, rtype) for name, rtype in [
        (f"_acme-challenge.{OTHER}", "SOA"), (OTHER, "SOA"), (OTHER, "NS")]
    ] == ["NXDOMAIN", "NOERROR", "REFUSED"]


def test_unsigned_query_is_limited_to_the_zones_of_its_source(launch, start):
    """The server answers anyone at the address of ddns-mux."""
    daemon = start([launch("bind").as_target("bind")], [
        ACME_KEY.config(zones=[OTHER]),
        KEA_KEY.config(zones=[FORWARD], sources=[KEA_HOST])])
    assert unsigned_rcode(daemon, ACME_HOST, FORWARD, "SOA") == "REFUSED"
    daemon.wait_log("REFUSED .unsigned query not allowed")
    for source, zone in (ACME_HOST, OTHER), (KEA_HOST, FORWARD):
        for rtype in "SOA", "NS":
            assert unsigned_rcode(daemon, source, zone, rtype) == "NOERROR"


# Load

KEA_TIMEOUT_MS = 500  # the default of kea-dhcp-ddns
LEASES, BURST = 12, 30
MAX_RECORDS = 16  # what the manual advises for an untrusted key


def challenge(label):
    """A name in OTHER, compressed against the zone section."""
    return wire.name(f"_acme-challenge.{label}")[:-1] + b"\xc0\x0c"


def prerequisites(count):
    def build(number):
        return dict(prereqs=[
            wire.rr(challenge(f"{number % 99}-{n}"), wire.ANY, wire.NONE, 0)
            for n in range(count)])
    return build


def changes(count, rdata=b"\1a"):
    """Adds count names, and deletes them with the next update."""
    def build(number):
        record = (dict(rdata=rdata) if number % 2 == 0
                  else dict(rclass=wire.ANY, ttl=0))
        return dict(updates=[
            wire.rr(challenge(f"{number // 2}-{n}"), wire.TXT, **record)
            for n in range(count)])
    return build


FLOODS = {  # the sections of each update, and the RCODE of most
    "1800-prerequisites": (prerequisites(1800), wire.REFUSED),
    "most-prerequisites": (prerequisites(MAX_RECORDS), wire.NOERROR),
    "most-changes": (changes(MAX_RECORDS), wire.NOERROR),
    "longest-changes": (changes(MAX_RECORDS, (b"\xfa" + b"a" * 250) * 15),
                        wire.NOERROR),
    "single-changes": (changes(1), wire.NOERROR)}


@contextlib.contextmanager
def flood(daemon, build):
    """Keeps the pipelines of three connections full. Yields a count of the
    RCODEs, as soon as there is one."""
    rcodes, is_over = collections.Counter(), threading.Event()

    def run(first):
        with daemon.tcp_client() as client:
            for number in itertools.count(first):
                client.send(wire.sign(
                    wire.message(zone=OTHER, **build(number)), ACME_KEY))
                if number - first >= 15:
                    rcodes[client.receive()[3] & 15] += 1
                if is_over.is_set():
                    return
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(run, n * 1000000) for n in range(3)]
        try:
            wait_for(lambda: rcodes, "no response to the flood")
            yield rcodes
        finally:
            is_over.set()
    for done in runs:
        done.result()


FIRST, *REST = itertools.product(["pdns", "bind", "knot"], ["synced", "plain"],
                                 FLOODS)


@pytest.mark.parametrize("kind, zones, load", [
    FIRST, *(pytest.param(*row, marks=pytest.mark.slow) for row in REST)])
def test_kea_is_unaffected_by_the_load_of_another_key(
        launch, start, stack, tmp_path, kind, zones, load):
    """On a busy host Kea's timeout can expire without any flood, so a few
    leases may fail. test_key_limits.py tests the mechanism without timing."""
    settings = dict(sync_zones=[FORWARD, REVERSE4, OTHER]) if (
        zones == "synced") else {}
    daemon = start([launch(kind).as_target(f"{kind}-{n}") for n in (1, 2)],
                   [ACME_KEY.config(zones=[OTHER], names=ACME_NAMES,
                                    max_records=MAX_RECORDS),
                    KEA_KEY.config(zones=[FORWARD, REVERSE4])],
                   options=(), control_socket=True, **settings)
    daemon.ctl("wait")
    kea = stack.enter_context(
        KeaD2(tmp_path, KEA_KEY, daemon.udp[1], KEA_TIMEOUT_MS))
    build, rcode = FLOODS[load]
    with flood(daemon, build) as rcodes:
        results = [kea.add(f"pc{n}", f"pc{n}.{FORWARD}", f"192.0.2.{n}").result
                   for n in range(LEASES)]
    assert results.count("ADD_SUCCEEDED") >= LEASES * 3 // 4
    assert rcodes[rcode] > 0


def start_with_names(start, targets, **settings):
    """Kea's key has "names", and the default max_records."""
    daemon = start(
        targets,
        [ACME_KEY, KEA_KEY.config(names=[f"*.{FORWARD}", f"*.{REVERSE4}"])],
        options=(), control_socket=True, sync_zones=[FORWARD, REVERSE4],
        require_confirmation="available", **settings)
    daemon.ctl("wait")
    return daemon


def send_burst(kea, first=0):
    for n in range(first, first + BURST):
        kea.send(name_change("add", f"pc{n}", f"pc{n}.{FORWARD}",
                             f"192.0.2.{n}"))


def count_registered(kea, sent=BURST):
    wait_for(lambda: len(kea.results()) == sent, "Kea's results are missing")
    return [found[0] for found in kea.results().values()].count("ADD_SUCCEEDED")


def test_burst_of_leases_is_forwarded_at_once(launch, start, stack, tmp_path):
    """Requests that wait for earlier ones would each cost a round trip. A lease
    begins with queries for the marker and for its stamp, and a dry run."""
    server = launch("bind")
    link = stack.enter_context(Link(server))
    daemon = start_with_names(start, [
        server.as_target("bind-0", port=link.port, timeout_ms=ENDLESS_MS),
        launch("bind").as_target("bind-1", timeout_ms=ENDLESS_MS)],
        **NO_DEADLINE)
    kea = stack.enter_context(
        KeaD2(tmp_path, KEA_KEY, daemon.udp[1], ENDLESS_MS))
    server.freeze()
    stack.callback(server.thaw)
    expected = link.queries + link.updates + 2 * BURST
    send_burst(kea)
    wait_for(lambda: link.queries + link.updates >= expected,
             "not two requests per lease in flight")
    server.thaw()
    assert count_registered(kea) == BURST


@pytest.mark.timing
@pytest.mark.slow
def test_distant_servers_register_a_burst_of_leases(launch, start, stack,
                                                    tmp_path):
    """On a busy host Kea's timeout can expire anyway, so a few leases may
    fail."""
    servers = [launch("bind") for _ in range(2)]
    links = [stack.enter_context(Link(server)) for server in servers]
    daemon = start_with_names(start, [
        servers[n].as_target(f"bind-{n}", port=links[n].port) for n in (0, 1)])
    for link in links:
        link.delay_s = 2 * 0.04
    kea = stack.enter_context(
        KeaD2(tmp_path, KEA_KEY, daemon.udp[1], KEA_TIMEOUT_MS))
    send_burst(kea)
    assert count_registered(kea) >= BURST * 3 // 4


@pytest.mark.timing
def test_exported_timeout_covers_a_distant_knot(launch, start, stack, tmp_path):
    """After a change, Knot delays an update that arrives in the next second of
    its clock by up to a second. About every other burst meets this."""
    servers = [launch("knot") for _ in range(2)]
    links = [stack.enter_context(Link(server)) for server in servers]
    daemon = start_with_names(start, [
        servers[n].as_target(f"knot-{n}", port=links[n].port) for n in (0, 1)])
    for link in links:
        link.delay_s = 2 * 0.06
    exported = json.loads(daemon.ctl("export", "kea", KEA_KEY.name))
    kea = stack.enter_context(KeaD2(
        tmp_path, KEA_KEY, daemon.udp[1],
        exported["DhcpDdns"]["dns-server-timeout"]))
    for sent in range(BURST, 7 * BURST, BURST):
        send_burst(kea, sent - BURST)
        assert count_registered(kea, sent) == sent


def test_kea_recovers_a_datagram_that_a_target_has_lost(start, targets, stack,
                                                        tmp_path):
    """The timeout is the one that the manual advises for transport "udp"."""
    one, = targets("one")
    daemon = start([one.config(transport="udp", timeout_ms=1500)], [KEA_KEY],
                   control_socket=True)
    exported = json.loads(daemon.ctl("export", "--zone", FORWARD, "kea"))
    kea = stack.enter_context(KeaD2(
        tmp_path, KEA_KEY, daemon.udp[1],
        exported["DhcpDdns"]["dns-server-timeout"]))
    one.set_script(drop)
    assert kea.add("pc", f"pc.{FORWARD}", "192.0.2.1").result == "ADD_SUCCEEDED"
