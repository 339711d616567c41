# SPDX-License-Identifier: ISC
"""Validation of client requests over UDP: header, message structure and the
rules of RFC 2136."""
import re
import socket
import struct

import pytest

from harness import wire
from harness.host import needs
from harness.scripted import cases
from harness.wire import (A, ANY, CH, FORMERR, IN, NONE, NOTAUTH, NOTIMP,
                          NOTZONE, OPAQUE, PTR, REFUSED, SOA, SRV, TXT, address,
                          golden, message, question, rr, sign)
from harness.wire.expect import BARE, DROP, SIGNED, TSIG_ERROR, check

pytestmark = pytest.mark.protocol
H1 = "h1." + wire.ZONE
TO_ZONE = b"\xc0\x0c"  # a pointer to the first octet after the header


@pytest.fixture(scope="module", name="env")
def fixture_env():
    with cases.serve() as env:
        yield env


def add(*updates, **more):
    return sign(message(updates=updates, **more))


def with_prereq(*prereqs):
    return sign(golden(prereqs=prereqs))


def opcode(number, **more):
    return message(flags=number << 11, **more)


def with_flags(bits):
    return lambda: sign(golden(flags=wire.UPDATE_FLAGS | bits))


def labels(octets):
    """Returns labels of the given total length, without the root label."""
    return wire.name(wire.long_name(octets + 1, ""))[:-1]


LONG = dict(zone=cases.LONG_ZONE)
HEADER = cases.table(
    ("valid", lambda: sign(golden()), SIGNED()),
    ("valid-id-0", lambda: sign(golden(ident=0)), SIGNED()),
    ("valid-id-ffff", lambda: sign(golden(ident=0xffff)), SIGNED()),
    *[(f"unsigned-opcode-{n}", lambda n=n: opcode(n), BARE(NOTIMP, zone=False))
      for n in (1, 2, 3, 4, 6, 7, 15)],
    ("signed-opcode-7", lambda: sign(opcode(7)), SIGNED(NOTIMP, zone=False)),
    ("response-signed", with_flags(0x8000), DROP),
    ("response-bare", lambda: golden(flags=0xa800), DROP),
    ("response-query", lambda: message(flags=0x8000), DROP),
    *[(f"short-header-{n}", bytes.fromhex("beef28000001000000000000")[:n], DROP)
      for n in (0, 1, 2, 11)],
    ("header-only", message(zone=[], counts=[1]), BARE(FORMERR, zone=False)),
    *[(f"flag-{name}", with_flags(bit), SIGNED()) for name, bit in [
        ("AA", 0x400), ("RD", 0x100), ("RA", 0x80), ("Z", 0x40),
        ("AD", 0x20), ("CD", 0x10)]],
    ("flag-TC", with_flags(0x200), SIGNED(FORMERR)),
    ("flag-TC-empty", lambda: sign(message(flags=0x2a00)), SIGNED(FORMERR)),
    ("rcode-set", with_flags(5), SIGNED()),
    *[(f"size-{n}", lambda n=n: sign(wire.padded(n)), SIGNED())
      for n in (600, 1232, 4096, 65507)],  # the last is the limit of IPv4
    ("long-names", lambda: sign(message(**LONG), cases.LONG_KEY),
     SIGNED(zone=False), cases.LONG_KEY),
    ("long-names-opt", lambda: sign(message(additional=[wire.opt()], **LONG),
                                    cases.LONG_KEY),
     SIGNED(opt=True), cases.LONG_KEY),
    ("long-names-bad-mac", lambda: sign(message(**LONG), cases.LONG_KEY,
                                        mac=lambda m: bytes(64)),
     TSIG_ERROR(wire.BADSIG, zone=False), cases.LONG_KEY),
)


def zone_entry(octets, rtype=SOA):
    return lambda: sign(message(
        zone=[octets + struct.pack(">HH", rtype, IN)]))


def owner(octets, **more):
    return lambda: add(rr(octets, A, rdata=bytes(4)), **more)


def pointer_cycle():
    """Returns an update whose two owner names point at each other."""
    second = 12 + 18 + 2 + 10 + 2
    return add(rr(struct.pack(">H", 0xc000 | second), OPAQUE, rdata=b"xx"),
               rr(struct.pack(">H", 0xc000 | 30), OPAQUE))


def pointer_behind():
    """Returns an update whose owner name points forward into the TSIG."""
    offset = 12 + 18 + 2 + 10 + 4
    return owner(struct.pack(">H", 0xc000 | offset))()


def counts(*numbers):
    return lambda: sign(golden(counts=numbers))


def meta(rtype):
    return lambda: add(rr(H1, rtype, rdata=bytes(20)))


SHORT = BARE(FORMERR, zone=False)
STRUCTURE = cases.table(
    ("zone-count-none", lambda: sign(golden(zone=[])),
     SIGNED(FORMERR, zone=False)),
    ("zone-count-two", lambda: sign(golden(zone=[question(wire.ZONE)] * 2)),
     SIGNED(FORMERR, zone=False)),
    ("zone-type", lambda: sign(golden(zone=[question(wire.ZONE, A)])),
     SIGNED(FORMERR)),
    ("zone-type-unsigned", lambda: golden(zone=[question(wire.ZONE, A)]),
     BARE(REFUSED)),
    *[(f"zone-class-{c}", lambda c=c: sign(golden(
        zone=[question(wire.ZONE, SOA, c)])), SIGNED(NOTAUTH))
      for c in (CH, ANY, NONE)],
    ("overrun-PRCOUNT", counts(None, 1), BARE(FORMERR)),
    ("overrun-UPCOUNT", counts(None, None, 2), BARE(FORMERR)),
    ("overrun-ADCOUNT", counts(None, None, None, 1), BARE(FORMERR)),
    ("overrun-ZOCOUNT", counts(65535), SHORT),
    ("rdlength-overrun", lambda: add(rr(H1, A, rdata=bytes(4), rdlength=400)),
     BARE(FORMERR)),
    ("trailing-bytes-1", lambda: sign(golden()) + b"\0", BARE(FORMERR)),
    ("trailing-bytes-20", lambda: sign(golden()) + bytes(20), BARE(FORMERR)),
    ("zone-pointer-self", zone_entry(TO_ZONE), SHORT),
    ("zone-pointer-forward", zone_entry(b"\xc0\x20"), SHORT),
    ("zone-pointer-past-end", zone_entry(b"\xff\xff"), SHORT),
    *[(f"zone-pointer-header-{n}", zone_entry(bytes([0xc0, n])), SHORT)
      for n in (0, 4, 11)],
    ("owner-pointer-self", owner(b"\xc0\x1e"), BARE(FORMERR)),
    ("owner-pointer-cycle", pointer_cycle, BARE(FORMERR)),
    ("owner-pointer-into-tsig", pointer_behind, BARE(FORMERR)),
    ("owner-pointer-header", owner(b"\xc0\x04"), BARE(FORMERR)),
    *[(f"label-type-zone-{b:02x}", zone_entry(bytes([b]) + bytes(80)), SHORT)
      for b in (0x41, 0x81)],
    *[(f"label-type-owner-{b:02x}", owner(bytes([b]) + bytes(80)),
       BARE(FORMERR))
      for b in (0x41, 0x81)],
    ("length-zone-255", lambda: sign(message(zone=cases.LONG_ZONE)), SIGNED()),
    ("length-zone-256", lambda: sign(message(
        zone=wire.long_name(256, "long.test"))), SHORT),
    ("length-owner-255", owner(labels(255 - 14) + TO_ZONE), SIGNED()),
    ("length-owner-256", owner(labels(256 - 14) + TO_ZONE), BARE(FORMERR)),
    ("length-owner-255-plain", owner(labels(255 - 14) + wire.name(wire.ZONE)),
     SIGNED()),
    ("binary-name", owner(b"\x04\x01.\xffX\x02aB" + TO_ZONE), SIGNED()),
    ("zero-octet", owner(b"\x02a\x00" + TO_ZONE), SIGNED(REFUSED)),
    ("truncated-tsig", lambda: sign(golden())[:-10], BARE(FORMERR)),
    ("unknown-type", lambda: add(rr(H1, OPAQUE, rdata=b"\1\2\3\4")), SIGNED()),
    ("unknown-type-pointer-like",
     lambda: add(rr(H1, OPAQUE, rdata=b"\1\2\xc0\x0c")),
     SIGNED()),
    ("meta-type-TSIG", meta(wire.TSIG), BARE(FORMERR)),
    *[(f"meta-type-{t}", meta(t), SIGNED(FORMERR))
      for t in (wire.OPT, wire.TKEY, 252, ANY)],
    ("empty-update", lambda: sign(message()), SIGNED()),
)

FOUR = b"\xc0\x00\x02\x01"
OUTSIDE = "a.outside.test"
RULES = cases.table(
    *[(f"prereq-ttl-class-{c}", lambda c=c: with_prereq(rr(H1, A, c, 5)),
       SIGNED(FORMERR)) for c in (ANY, NONE)],
    ("prereq-ttl-class-IN", lambda: with_prereq(rr(H1, A, IN, 5, FOUR)),
     SIGNED(FORMERR)),
    *[(f"prereq-rdata-class-{c}",
       lambda c=c: with_prereq(rr(H1, A, c, 0, FOUR)),
       SIGNED(FORMERR)) for c in (ANY, NONE)],
    ("prereq-class", lambda: with_prereq(rr(H1, A, CH, 0, FOUR)),
     SIGNED(FORMERR)),
    ("update-class", lambda: add(rr(H1, A, CH, 0, FOUR)), SIGNED(FORMERR)),
    ("delete-ttl-ANY", lambda: add(rr(H1, A, ANY, 5)), SIGNED(FORMERR)),
    ("delete-ttl-NONE", lambda: add(rr(H1, A, NONE, 5, FOUR)), SIGNED(FORMERR)),
    ("delete-rdata", lambda: add(rr(H1, A, ANY, 0, FOUR)), SIGNED(FORMERR)),
    *[(f"qtype-{n}-{t}", lambda c=c, t=t: add(rr(H1, t, c, 0, FOUR)),
       SIGNED(FORMERR))
      for n, c in (("zone", IN), ("NONE", NONE))
      for t in (255, 252, 253, 254, 251)],
    ("qtype-ANY-252", lambda: add(rr(H1, 252, ANY, 0)), SIGNED(FORMERR)),
    ("out-of-zone-prerequisite", lambda: with_prereq(rr(OUTSIDE, ANY, ANY, 0)),
     SIGNED(NOTZONE)),
    ("out-of-zone-update", lambda: add(address(OUTSIDE)), SIGNED(NOTZONE)),
    ("out-of-zone-label-boundary", lambda: add(address("notexample.test")),
     SIGNED(NOTZONE)),
    ("out-of-zone-apex", lambda: add(address("EXAMPLE.test")), SIGNED()),
    ("unknown-zone", lambda: sign(message(zone="nope.test",
                                          updates=[address("h.nope.test")])),
     SIGNED(NOTAUTH)),
    ("unknown-zone-label-boundary",
     lambda: sign(message(zone="notexample.test")),
     SIGNED(NOTAUTH)),
    # No HMAC is computed for a request from a source that its key excludes.
    ("key-source", lambda: sign(golden(), cases.NEAR_KEY),
     BARE(REFUSED, zone=False), cases.NEAR_KEY),
    ("bad-rdata-PTR", lambda: add(rr(H1, PTR, rdata=b"\xff\xff")),
     SIGNED(FORMERR)),
    *[(f"bad-rdata-A-{n}",
       lambda n=n: add(rr(H1, A, rdata=FOUR[:n] + FOUR[4:])),
       SIGNED(FORMERR)) for n in (0, 3)],
    ("bad-rdata-A-5", lambda: add(rr(H1, A, rdata=FOUR + b"x")),
     SIGNED(FORMERR)),
    ("compressed-PTR", lambda: add(rr(H1, PTR, rdata=b"\1x" + TO_ZONE)),
     SIGNED()),
    ("compressed-SRV", lambda: add(rr(H1, SRV, rdata=bytes(6) + TO_ZONE)),
     SIGNED()),
    ("additional-records",
     lambda: sign(golden(additional=[address("ns." + wire.ZONE)])),
     SIGNED()),
    ("prerequisites", lambda: with_prereq(
        rr(H1, ANY, ANY, 0), rr(H1, TXT, NONE, 0), rr(H1, A, IN, 0, FOUR)),
     SIGNED()),
    ("deletes", lambda: add(rr(H1, A, ANY, 0), rr(H1, A, NONE, 0, FOUR),
                            rr(H1, ANY, ANY, 0)), SIGNED()),
)

ALL = HEADER + STRUCTURE + RULES


@pytest.mark.parametrize("case", ALL, ids=cases.idents(ALL))
@pytest.mark.valgrind
def test_request_is_validated(env, case):
    response, forwarded = cases.run_case(env, case)
    for copy in forwarded:
        assert copy.transport == "tcp", "too large for UDP"
    if case.ident.startswith("long-names"):
        assert len(response) <= 512 or case.ident == "long-names-opt"


@pytest.mark.parametrize("size,want", [
    (300, SIGNED()), (12000, BARE(FORMERR))], ids=["some", "too-many"])
def test_compression_pointer_chains_are_bounded(env, size, want):
    """Each owner name adds a label to the previous one. A message with too many
    labels for its size is rejected."""
    updates, previous, depth, at = [], 12, 0, 30
    while at < size:
        if depth == 120 or previous > 0x3fff:
            previous, depth = 12, 0
        record = rr(b"\1a" + struct.pack(">H", 0xc000 | previous), OPAQUE)
        updates.append(record)
        previous, depth, at = at, depth + 1, at + len(record)
    request = sign(message(updates=updates))
    env.target.reset()
    with env.mux.udp_client() as client:
        check(client.exchange(request), request, want)


def raw_datagram(source, destination, payload):
    """Sends a UDP datagram with a spoofed source over loopback."""
    udp = struct.pack(">4H", source[1], destination[1], 8 + len(payload), 0)
    head = struct.pack(">BBHHHBBH4s4s", 0x45, 0, 0, 0, 0, 64, 17, 0,
                       socket.inet_aton(source[0]),
                       socket.inet_aton(destination[0]))
    with socket.socket(socket.AF_INET, socket.SOCK_RAW,
                       socket.IPPROTO_RAW) as sock:
        sock.sendto(head + udp + payload, (destination[0], 0))


def unescaped(text):
    """Decodes an escaped label from the log."""
    return re.sub(rb"\\(\d{3}|.)", lambda m: bytes([int(m[1])])
                  if m[1].isdigit() else m[1], text.encode("ascii"))


@pytest.mark.parametrize("first", range(0, 256, 32))
def test_names_are_escaped_in_the_log(start, targets, first):
    """Covers zone names in update lines and key names in rejection lines."""
    octets = bytes(range(first, first + 32))
    name = bytes([32]) + octets + b"\0"
    zone = name[:-1].replace(b"\0", b"\1") + b"\0"  # a zero octet is refused
    daemon = start(targets("one"))
    with daemon.udp_client() as client:
        request = sign(message(zone=[zone + struct.pack(">HH", SOA, IN)]))
        check(client.exchange(request), request, SIGNED())
        shown = daemon.wait_log(r" zone=(\S+)\. .*rcode=NOERROR")[1]
        assert unescaped(shown) == zone[1:-1]
        client.exchange_now(sign(golden(), owner=name))
        shown = daemon.wait_log(r" key=(\S+)\.: .*BADKEY")[1]
        assert unescaped(shown).lower() == octets.lower()
    assert all(line.isascii() and line.isprintable()
               for line in daemon.log.lines)


@pytest.mark.parametrize("case", ["from-port-0", "from-own-address"])
@needs.raw_sockets
def test_impossible_source_is_dropped(env, case):
    env.target.reset()
    server = env.mux.udp
    source = ("127.0.0.1", 0) if case == "from-port-0" else server
    raw_datagram(source, server, sign(golden()))
    request = sign(golden(updates=[address("probe." + wire.ZONE)]))
    with env.mux.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
    assert [r.owner for r in cases.forwarded_to(env.target)] == ["probe"]
