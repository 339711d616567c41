# SPDX-License-Identifier: ISC
"""Exact checks of the responses of ddns-mux.

SIGNED, TSIG_ERROR (a TSIG without a MAC) and BARE (no TSIG) describe an
expected response. Header bits, counts, and the TSIG's owner, algorithm, times
and Original ID are always checked."""
import dataclasses
import struct

import dns.tsig

from harness import wire
from harness.wire import golden, oracle, sign
from harness.wire.client import Udp

DROP = None


@dataclasses.dataclass(frozen=True)
class Response:
    rcode: int
    kind: str  # "signed", "unsig", "bare"
    error: int = 0
    zone: bool = True
    opt: bool = False
    ext_rcode: int = 0
    mac_min: int = 0  # octets of MAC; 0: the full length

    def but(self, **changes):
        return dataclasses.replace(self, **changes)


def SIGNED(rcode=wire.NOERROR, error=0, **more):
    return Response(rcode, "signed", error, **more)


def TSIG_ERROR(error, rcode=wire.NOTAUTH, **more):
    return Response(rcode, "unsig", error, **more)


def BARE(rcode, **more):
    return Response(rcode, "bare", **more)


FAILED = SIGNED(wire.SERVFAIL)


def zone_octets(request):
    _, end = wire._read_name(request, 12)
    return request[12:end + 4]


def check(response, request, want, key=wire.GOLDEN_KEY):
    """Asserts that the response matches want: a Response, or a tuple of
    alternatives."""
    if isinstance(want, tuple):
        return _check_any(response, request, want, key)
    assert response is not None, "no response"
    msg = wire.parse(response)
    _check_header(msg, request, want)
    body = zone_octets(request) if want.zone else b""
    assert response[12:12 + len(body)] == body, "zone section"
    assert msg.additional_start == 12 + len(body), "unexpected records"
    _check_opt(msg, want)
    if want.kind == "bare":
        assert msg.tsig is None, "unexpected TSIG"
    else:
        _check_tsig(msg, request, want, key)
        _check_with_dnspython(msg, request, want, key)
    return msg


def check_all(client, requests, want=SIGNED()):
    """Receives and checks a response to each request, in any order."""
    by_id = {request[:2]: request for request in requests}
    while by_id:
        response = client.receive()
        assert response is not None, f"{len(by_id)} responses are missing"
        check(response, by_id.pop(response[:2]), want)


def _check_any(response, request, choices, key):
    causes = []
    for want in choices:
        try:
            if want is DROP:
                assert response is None, "unexpected response"
                return None
            return check(response, request, want, key)
        except AssertionError as cause:
            causes.append(f"{want}: {cause}")
    raise AssertionError("; ".join(causes))


def _check_header(msg, request, want):
    ident, flags = struct.unpack_from(">HH", request)
    assert msg.ident == ident, "ID"
    expected = 0x8000 | flags & 0x7800 | want.rcode
    assert msg.flags == expected, f"flags {msg.flags:04x} not {expected:04x}"
    extra = want.opt + (want.kind != "bare")
    assert msg.counts == (int(want.zone), 0, 0, extra), f"counts {msg.counts}"


def _check_opt(msg, want):
    if not want.opt:
        return
    assert msg.additional[0].rtype == wire.OPT, "OPT comes first"
    found = msg.opt
    assert found.owner == b"\0" and found.rclass >= 512
    assert found.ttl >> 24 == want.ext_rcode, "extended RCODE"
    assert found.ttl & 0x00ff7fff == 0, "version 0, Z 0"
    assert found.rdata == b"", "options"


def _check_tsig(msg, request, want, key):
    tsig = msg.tsig
    assert tsig is not None, "no TSIG"
    raw = msg.data[msg.additional[-1].start:]
    owner = wire.name(key.name.lower())
    assert raw.startswith(owner), "owner of the TSIG"
    assert raw[len(owner) + 10:].startswith(
        wire.name(key.wire_algorithm)), "algorithm"
    assert tsig.error == want.error, f"TSIG Error {tsig.error}"
    assert tsig.original_id == msg.ident, "Original ID"
    if want.error == wire.BADTIME:
        sent = wire.parse(request).tsig
        assert (tsig.time, tsig.fudge) == (sent.time, sent.fudge)
        assert len(tsig.other) == 6, "Other Data"
        assert wire.was_now(int.from_bytes(tsig.other, "big")), "server time"
    else:
        assert wire.was_now(tsig.time), "Time Signed"
        assert tsig.fudge == 300 and tsig.other == b""
    if want.kind == "unsig":
        assert tsig.mac == b"", "MAC in an unsigned response"
    else:
        prior = wire.request_mac(request)
        wire.verify(msg.data, key, prior, want.mac_min or key.full)
        oracle.check_mac(msg.data, key, prior)


DNSPYTHON_ERRORS = {
    wire.BADSIG: dns.tsig.PeerBadSignature,
    wire.BADKEY: dns.tsig.PeerBadKey,
    wire.BADTIME: dns.tsig.PeerBadTime,
    wire.BADTRUNC: dns.tsig.PeerBadTruncation,
}


def _dnspython_reads(msg, want, key):
    """True if dnspython can parse the message. It rejects unknown opcodes,
    unusual zone types and classes, and truncated MACs under the plain algorithm
    name."""
    plain = all(z.rtype == wire.SOA and z.rclass < wire.NONE
                for z in msg.zone)
    is_truncated = want.mac_min and len(msg.tsig.mac) < key.full
    return plain and msg.opcode in (0, 1, 2, 4, 5) and not is_truncated


def _check_with_dnspython(msg, request, want, key):
    """Cross-checks the response with dnspython, if that can parse it."""
    if not _dnspython_reads(msg, want, key):
        return
    prior = b"" if want.kind == "unsig" else wire.request_mac(request)
    error = DNSPYTHON_ERRORS.get(want.error)
    try:
        oracle.read(msg.data, key, prior=prior)
    except dns.tsig.PeerError as found:
        assert type(found) is error
    else:
        assert error is None


def assert_responds(server, transport=Udp, **more):
    request = sign(golden())
    with transport(server, **more) as client:
        check(client.exchange(request), request, SIGNED())


def expect_all(client, requests, want):
    """Sends the requests at once. Each one gets this response."""
    client.send_all(requests)
    check_all(client, requests, want)
