# SPDX-License-Identifier: ISC
"""nsupdate and knsupdate update PowerDNS, BIND and Knot through ddns-mux. The
resulting zones are compared by AXFR."""

import itertools

import pytest

from harness import wire
from harness.real import FORWARD, HOST
from harness.real.group import HMACS
from harness.real.keys import random_key
from harness.real.kinds import BASE_CLASSES
from harness.real.nsupdate import Updater
from harness.wire.client import Tcp
from harness.wire.expect import SIGNED, check

CLIENT_KEYS = {a: random_key(f"client-{a}.", a) for a in HMACS}
CLIENT_KEY = CLIENT_KEYS["hmac-sha256"]

UPDATERS = [Updater(*args) for args in itertools.product(
    ["nsupdate", "knsupdate"], ["udp", "tcp"])]
knsupdate_udp = Updater("knsupdate", "udp")
POWERDNS_UDP_LIMIT = 1232
each_updater = pytest.mark.parametrize(
    "updater", UPDATERS, ids=lambda u: f"{u.program}-{u.transport}")
each_server = pytest.mark.parametrize("kind", BASE_CLASSES)


@pytest.fixture
def exchange(group, start, tmp_path):
    """exchange(updater, lines) sends one update to all three servers through
    ddns-mux, and returns the RCODE."""
    mux = start(group.targets(), [CLIENT_KEY])

    def send(updater, lines):
        port = (mux.tcp if updater.transport == "tcp" else mux.udp)[1]
        return updater.send(port, CLIENT_KEY, lines, tmp_path)
    return send


@pytest.fixture
def before(group):
    """The initial zone contents, which the test must restore."""
    zone = group.zone()
    yield zone
    assert group.zone() == zone


# All three servers

ADDED = {
    "host.example.org. 300 A 192.0.2.1",
    "host.example.org. 300 A 192.0.2.2",
    "host.example.org. 300 AAAA 2001:db8::1",
    'host.example.org. 300 TXT "two words" "and more"',
    "mail.example.org. 300 MX 10 host.example.org.",
    "alias.example.org. 300 CNAME host.example.org.",
    "_dns._udp.example.org. 300 SRV 0 5 53 host.example.org.",
    "*.wild.example.org. 300 A 192.0.2.3",
    "host.example.org. 300 DHCID AAEBQ8nrGISrBdfAefKvfw/vJdMeuCj04AhAYkXC"
    "1VdNPzk=",
}
# Operands of "update delete", and the records that they remove.
DELETED = [
    (["host.example.org. A 192.0.2.1"],
     {line for line in ADDED if line.endswith(" A 192.0.2.1")}),
    (["host.example.org. TXT"], {line for line in ADDED if "TXT" in line}),
    (["nobody.example.org.", "mail.example.org. A"], set()),
    (["host.example.org."],
     {line for line in ADDED if line.startswith("host.")}),
    (["mail.example.org. MX 10 host.example.org.", "alias.example.org.",
      "_dns._udp.example.org.", "*.wild.example.org. A"], ADDED),
]


def adding(lines):
    return [f"update add {line}" for line in sorted(lines)]


def deleting(operands):
    return [f"update delete {operand}" for operand in operands]


@each_updater
def test_records_are_added_and_deleted(group, exchange, before, updater):
    assert exchange(updater, adding(ADDED)) == "NOERROR"
    left = before | ADDED
    assert group.zone() == left
    for operands, gone in DELETED:
        assert exchange(updater, deleting(operands)) == "NOERROR"
        left -= gone
        assert group.zone() == left


PRESENT = {"there.example.org. 300 A 192.0.2.1",
           "there.example.org. 300 A 192.0.2.2"}
# Prerequisites, and the RCODE that every server returns for them.
PREREQUISITES = [
    (["nxdomain there.example.org."], "YXDOMAIN"),
    (["yxdomain absent.example.org."], "NXDOMAIN"),
    (["nxrrset there.example.org. A"], "YXRRSET"),
    (["yxrrset there.example.org. AAAA"], "NXRRSET"),
    (["yxrrset there.example.org. A 192.0.2.1"], "NXRRSET"),
    (["yxdomain there.example.org.", "nxrrset there.example.org. AAAA",
      "yxrrset there.example.org. A 192.0.2.1",
      "yxrrset there.example.org. A 192.0.2.2",
      "nxdomain absent.example.org."], "NOERROR"),
]


@each_updater
def test_prerequisites_are_evaluated(group, exchange, before, updater):
    assert exchange(updater, adding(PRESENT)) == "NOERROR"
    new = {"new.example.org. 300 A 192.0.2.9"}
    for operands, rcode in PREREQUISITES:
        lines = [f"prereq {operand}" for operand in operands] + adding(new)
        assert (operands, exchange(updater, lines)) == (operands, rcode)
        expected = new if rcode == "NOERROR" else set()
        assert group.zone() == before | PRESENT | expected
    assert exchange(updater, deleting(["there.example.org.",
                                       "new.example.org."])) == "NOERROR"


# Size


def padded_update(length, target_key):
    """Returns an update that has the given size once signed with target_key."""
    def build(rdata):
        record = wire.rr("padded." + FORWARD, wire.TXT, rdata=rdata)
        return wire.message([record], zone=FORWARD)
    rdata, space = b"", length - len(wire.sign(build(b""), target_key))
    while len(rdata) < space:
        size = min(space - len(rdata), 200) - 1
        rdata += bytes([size]) + b"x" * size
    return build(rdata)


@pytest.mark.parametrize("length, by_tcp", [
    (POWERDNS_UDP_LIMIT, 0), (POWERDNS_UDP_LIMIT + 1, 1)])
def test_signed_size_selects_the_transport(group, start, length, by_tcp):
    """The exact size of the forwarded update, including its TSIG, decides."""
    pdns, key = group.servers["pdns"], group.keys["pdns"]["hmac-sha256"]
    with start([group.target("pdns", transport="udp")],
               [CLIENT_KEY]).udp_client() as client:
        count = pdns.counter("tcp-queries")
        request = wire.sign(padded_update(length, key), CLIENT_KEY)
        check(client.exchange(request), request, SIGNED(), CLIENT_KEY)
        assert pdns.counter("tcp-queries") == count + by_tcp
        clean = wire.sign(wire.message(
            [wire.rr("padded." + FORWARD, wire.ANY, wire.ANY, 0)],
            zone=FORWARD), CLIENT_KEY)
        check(client.exchange(clean), clean, SIGNED(), CLIENT_KEY)


# One server at a time


@each_server
@pytest.mark.parametrize("algorithm", HMACS)
def test_each_algorithm_is_accepted(group, start, tmp_path, kind, algorithm):
    """Client and target use the same algorithm, over UDP and TCP."""
    server, client_key = group.servers[kind], CLIENT_KEYS[algorithm]
    zone, updater = server.axfr(), knsupdate_udp
    new = {"algorithm.example.org. 60 A 192.0.2.1"}
    for transport, lines, expected in [
            ("udp", adding(new), zone | new),
            ("tcp", deleting(["algorithm.example.org."]), zone)]:
        target = group.target(kind, algorithm, transport=transport)
        mux = start([target], [client_key])
        port = mux.udp[1]
        assert updater.send(port, client_key, lines, tmp_path) == "NOERROR"
        assert server.axfr() == expected


def test_truncated_nsupdate_mac_is_accepted(group, start, tmp_path):
    """nsupdate sends the name hmac-sha256 with half of the MAC."""
    cut = random_key("cut.", "hmac-sha256-128")
    mux = start([group.target("bind")], [cut])
    assert Updater("nsupdate").send(
        mux.udp[1], cut, deleting(["nobody.example.org."]),
        tmp_path) == "NOERROR"


# Refusals: (server, fault, expected log pattern). All are unsigned, except
# REFUSED for a valid key that may not update the zone.
UNSIGNED = r"unsigned.*see the server's log"
REFUSALS = [
    ("pdns", "name", UNSIGNED),
    ("pdns", "secret", UNSIGNED),
    ("pdns", "algorithm", UNSIGNED),
    ("pdns", "policy", r"pdns=REFUSED"),
    ("bind", "secret", UNSIGNED),
    ("bind", "policy", r"bind=REFUSED"),
    ("knot", "name", UNSIGNED),
    ("knot", "secret", UNSIGNED),
    ("knot", "policy", UNSIGNED),
]


def returns_bare_notauth(server, key):
    """Knot 3.4 rejects a key as it does an unknown zone, without a TSIG record.
    ddns-mux passes that RCODE on."""
    with Tcp((HOST, server.port)) as client:
        response = wire.parse(client.exchange(
            wire.sign(wire.message(zone=FORWARD), key)))
    return response.rcode == wire.NOTAUTH and response.tsig is None


@pytest.mark.parametrize("kind, fault, pattern", REFUSALS,
                         ids=[f"{kind}-{fault}" for kind, fault, _ in REFUSALS])
def test_refusal_is_explained(group, start, tmp_path, kind, fault, pattern):
    key = group.key(kind, fault)
    target = group.target(kind, key=key, timeout_ms=2000)
    mux = start([target], [CLIENT_KEY], unconfirmed="servfail")
    zone = group.servers[kind].axfr()
    rcode = knsupdate_udp.send(mux.udp[1], CLIENT_KEY, adding(PRESENT),
                               tmp_path)
    if returns_bare_notauth(group.servers[kind], key):
        assert rcode == "NOTAUTH"
    else:
        assert rcode == ("REFUSED" if "REFUSED" in pattern else "SERVFAIL")
    mux.wait_log(pattern)
    assert group.servers[kind].axfr() == zone
    assert target["tsig"]["key"] not in "\n".join(mux.log.lines)
