# SPDX-License-Identifier: ISC
"""Describes any DNS server's response to an update as text.

    RCODE               or BADVERS
    bare                no TSIG
    unsigned(ERROR)     a TSIG with this Error and no MAC
    signed(ERROR)       a TSIG that verifies; no brackets where Error is 0

followed by any deviations from a plain response:

    zoneless            the zone section is missing
    AA RD ...           bits of the header that are set, besides QR
    OPT                 an OPT record is present
    mac=16              the MAC is truncated to this many octets
    other=now           Other Data is the server's time, in 6 octets
    its-time its-fudge  Time Signed or Fudge is copied from the request
    its-case            the algorithm name keeps the request's upper case

"-" is silence, "closed" the end of a connection, "= RDATA" what a query
finds afterwards; semicolons separate the responses to several messages.
"""
import dataclasses
import struct
import time

import dns.message
import dns.query

import client
import wire
from expect import zone_octets
from servers import HOST
from wire import golden, message, sign

RCODES = {getattr(wire, name): name for name in (
    "NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED",
    "YXDOMAIN", "YXRRSET", "NXRRSET", "NOTAUTH", "NOTZONE")}
RCODES[16] = "BADVERS"
ERRORS = {getattr(wire, name): name for name in (
    "BADSIG", "BADKEY", "BADTIME", "BADTRUNC")}
BITS = {"AA": 0x400, "RD": 0x100, "RA": 0x80, "Z": 0x40, "AD": 0x20,
        "CD": 0x10}
TC = 0x200


@dataclasses.dataclass(frozen=True)
class Request:
    octets: bytes
    key: wire.Key
    created: int  # Unix time

    def tsig(self):
        """Returns Time Signed, fudge and MAC, even of a malformed message."""
        try:
            last = wire.parse(self.octets).additional[-1]
            _, pos = wire._read_name(self.octets, last.end - len(last.rdata))
        except AssertionError:
            algorithm = wire.name(self.key.wire_algorithm)
            pos = self.octets.rindex(algorithm) + len(algorithm)
        fudge, size = struct.unpack_from(">HH", self.octets, pos + 6)
        pos += 10
        return (int.from_bytes(self.octets[pos - 10:pos - 4], "big"), fudge,
                self.octets[pos:pos + size])


def is_now(seconds, request):
    return request.created - wire.TICK <= seconds <= time.time()


def describe_mac(msg, request, mac):
    """Verifies and describes the MAC. The digest uses lower-case names."""
    algorithm, octets = msg.tsig.algorithm, msg.tsig.mac
    lower = msg.data.replace(algorithm, algorithm.lower())
    wire.verify(lower, request.key, mac, 1)
    is_truncated = len(octets) < request.key.full
    return (["its-case"] * (lower != msg.data) +
            [f"mac={len(octets)}"] * is_truncated)


def describe_tsig(msg, request):
    if msg.tsig is None:
        return ["bare"]
    found = msg.tsig
    time_signed, fudge, mac = request.tsig()
    words = ["signed" if found.mac else "unsigned"]
    if found.error:
        words[0] += f"({ERRORS[found.error]})"
    if found.mac:
        words += describe_mac(msg, request, mac)
    assert found.original_id == msg.ident, "Original ID"
    if not is_now(found.time, request):
        assert found.time == time_signed, "Time Signed"
        words.append("its-time")
    if found.fudge != 300:
        assert found.fudge == fudge, "fudge"
        words.append("its-fudge")
    if found.other:
        assert len(found.other) == 6, "Other Data"
        assert is_now(int.from_bytes(found.other, "big"),
                      request), "server time"
        words.append("other=now")
    return words


def describe(response, request):
    assert response is not None, "no response"
    msg = wire.parse(response)
    ident, flags = struct.unpack_from(">HH", request.octets)
    assert msg.ident == ident, "ID"
    assert msg.flags & 0xf800 == 0x8000 | flags & 0x7800, "QR and opcode"
    assert not msg.flags & TC, "TC"
    assert not msg.prereqs and not msg.updates, "unexpected records"
    rcode = msg.rcode | (msg.opt.ttl >> 24 << 4 if msg.opt else 0)
    words = [RCODES[rcode], *describe_tsig(msg, request)]
    if not msg.zone:
        words.append("zoneless")
    else:
        assert (response[12:msg.additional_start] ==
                zone_octets(request.octets)), "zone section"
    words += [bit for bit, mask in BITS.items() if msg.flags & mask]
    words += ["OPT"] * (msg.opt is not None)
    return " ".join(words)


def requests_of(case):
    created = int(time.time())
    octets = case.make() if callable(case.make) else case.make
    return [Request(one, case.key, created)
            for one in (octets if isinstance(octets, list) else [octets])]


# Exchanges: each sends requests and returns descriptions of the responses


def silence(sock, request):
    """Describes the responses that arrive before those to two probes: a query,
    which is handled immediately, and an update, which passes through the zone's
    update queue as the request might."""
    probes = {p[:2]: p for p in (message(flags=0), sign(golden()))}
    for probe in probes.values():
        sock.send(probe)
    found = []
    while probes:
        response = sock.receive()
        assert response is not None, "the server no longer responds"
        if not probes.pop(response[:2], None):
            found.append(describe(response, request))
    return found or ["-"]


def by_udp(server, requests, wanted):
    """Sends the requests sequentially, each from a new port."""
    found = []
    for request, want in zip(requests, wanted, strict=True):
        with client.Udp((HOST, server.port)) as sock:
            sock.send(request.octets)
            if want == "-":
                found += silence(sock, request)
            else:
                found.append(describe(sock.receive(), request))
    return found


def send_whole(sock, requests):
    for request in requests:
        sock.send(request.octets)


def send_single_octets(sock, requests):
    for request in requests:
        octets = request.octets
        for octet in struct.pack(">H", len(octets)) + octets:
            sock.raw(bytes([octet]))


def send_and_close(sock, requests):
    send_whole(sock, requests)
    sock.half_close()


def by_tcp(send=send_whole):
    """Pipelines the requests on one connection; expects responses in order."""
    def exchange(server, requests, _wanted):
        found = []
        with client.Tcp((HOST, server.port)) as sock:
            try:
                send(sock, requests)
                for request in requests:
                    found.append(describe(sock.receive(), request))
            except client.Closed:
                found.append("closed")
        return found
    return exchange


def and_query(owner, rtype):
    """Sends the requests over UDP, then queries the zone."""
    def exchange(server, requests, wanted):
        found = by_udp(server, requests, wanted[:-1])
        response = dns.query.udp(dns.message.make_query(owner, rtype), HOST,
                                 port=server.port, timeout=client.TIMEOUT_S)
        return found + [f"= {rdata}" for rrset in response.answer
                        for rdata in rrset]
    return exchange
