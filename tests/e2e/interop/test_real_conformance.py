# SPDX-License-Identifier: ISC
"""How BIND, Knot and PowerDNS respond to the same requests.

The packaged servers are tested without ddns-mux, to detect changes in the
behaviour that it relies on. harness/response_text.py defines the notation for
responses."""
import contextlib
import dataclasses
import struct

import pytest

import cases
import wire
from client import Udp
from frontend import test_client_tsig as tsig
from frontend import test_client_udp as udp
from response_text import (BITS, TC, and_query, by_tcp, by_udp, requests_of,
                           send_and_close, send_single_octets)
from servers import HOST, Bind, Knot, PowerDNS
from wire import (A, ANY, CH, GOLDEN_KEY, IN, NONE, SOA, address, golden,
                  message, opt, question, rr, sign)

MX, DNAME = 15, 39
OTHER_SECRET = dataclasses.replace(GOLDEN_KEY, secret=b"x" * 64)
OTHER_ALGORITHM = dataclasses.replace(GOLDEN_KEY, algorithm="hmac-sha512")
BARRED_KEY = wire.Key("barred.example.", b"B" * 32)
HALF_KEY = wire.Key("half.example.", b"H" * 32)
# BIND's notation for a key that accepts a MAC of 16 octets.
HALF_OF_BIND = dataclasses.replace(HALF_KEY, algorithm="hmac-sha256-128")


class PlainPowerDNS(PowerDNS):
    """Single-threaded, so that responses keep the order of the requests. The
    detection of dropped requests relies on this."""

    TEMPLATE = (PowerDNS.TEMPLATE +
                "receiver-threads=1\ndistributor-threads=1\n")


SERVERS = {"bind": Bind, "knot": Knot, "pdns": PlainPowerDNS}


@pytest.fixture(scope="module", name="servers")
def fixture_servers(tmp_path_factory):
    directory = tmp_path_factory.mktemp("rows")
    keys = {kind: [GOLDEN_KEY, cases.ZONE_KEY] for kind in SERVERS}
    keys["bind"].append(HALF_OF_BIND)
    with contextlib.ExitStack() as exit_stack:
        created = {kind: exit_stack.enter_context(server(
            directory / kind, keys[kind], zones=[wire.ZONE + "."],
            known_keys=[BARRED_KEY])) for kind, server in SERVERS.items()}
        for server in created.values():
            # Give h1 an address, which BIND requires of an MX target.
            with Udp((HOST, server.port)) as client:
                assert wire.parse(client.exchange(sign(golden()))).rcode == 0
        yield created


# Test cases


@dataclasses.dataclass(frozen=True)
class Case:
    ident: str
    make: object  # bytes or a factory; one message or a list
    bind: str
    knot: str
    pdns: str
    key: wire.Key = GOLDEN_KEY
    talk: object = by_udp


def each(ident, makes, *wanted, **more):
    """Returns a Case for each named request factory."""
    return [Case(f"{ident}-{name}", make, *wanted, **more)
            for name, make in makes.items()]


def with_zone(entry):
    return lambda: sign(golden(zone=[entry]))


def add(owner, rtype, rdata):
    return lambda: udp.add(rr(owner, rtype, rdata=rdata))


def padded(octets):
    """Like udp.padded(), but with a type that PowerDNS supports."""
    empty = len(sign(message(updates=[rr(udp.H1, wire.TXT)])))
    rdata, space = b"", octets - empty
    while len(rdata) < space:
        size = min(space - len(rdata), 200) - 1
        rdata += bytes([size]) + bytes(size)
    return add(udp.H1, wire.TXT, rdata)


def when_unused(owner):
    """Returns an update whose prerequisite holds only the first time."""
    return sign(message([address(owner)], [rr(owner, ANY, NONE, 0)]))


def compressed(rtype, fixed=b""):
    """Returns a Case whose RDATA ends in h1 and a pointer to the zone name."""
    kind = {wire.PTR: "PTR", wire.SRV: "SRV", MX: "MX", DNAME: "DNAME"}[rtype]
    owner = f"{kind}.x57.{wire.ZONE}"
    make = add(owner, rtype, fixed + b"\2h1" + udp.TO_ZONE)
    stored = " ".join(["=", *["0"] * (len(fixed) // 2), udp.H1 + "."])
    return Case(f"compressed-rdata-{kind}", make,
                *[f"{response}; {stored}" for response in
                  (OK, OK, OK_AA)],
                talk=and_query(owner, kind))


def times(count, response):
    return "; ".join([response] * count)


OK, OK_AA = "NOERROR signed", "NOERROR signed AA"
BADKEY, BADSIG = "NOTAUTH unsigned(BADKEY)", "NOTAUTH unsigned(BADSIG)"
BADTIME = "NOTAUTH signed(BADTIME) its-time other=now"
BROKEN, NO_ZONE = "FORMERR bare", "FORMERR bare zoneless"
PDNS_NO = "REFUSED bare AA"  # the response to any TSIG error
NAMES = {"label-01": b"\x41" + bytes(80), "label-10": b"\x81" + bytes(80),
         "out": b"\xff\xff"}
RCODE_OWNER = "x44." + wire.ZONE

TABLE = [
    # TSIG
    Case("valid", lambda: sign(golden()), OK, OK, OK_AA),
    Case("valid-copied", tsig.shifted(-60, fudge=299), OK, OK,
         "NOERROR signed its-time its-fudge AA"),
    Case("unknown-key", tsig.signed(tsig.UNKNOWN), BADKEY, BADKEY, PDNS_NO,
         tsig.UNKNOWN),
    Case("unknown-other-algorithm", tsig.signed(OTHER_ALGORITHM), BADKEY,
         BADKEY,
         PDNS_NO, OTHER_ALGORITHM),
    Case("unknown-algorithm", lambda: tsig.unknown_algorithm("hmac-foo"),
         BADKEY,
         BADKEY, PDNS_NO),
    *each("wrong", {"mac": tsig.signed(mac=tsig.bad_mac),
                    "secret": tsig.signed(OTHER_SECRET)},
          BADSIG, BADSIG, PDNS_NO),
    Case("half-mac", tsig.cut(16), "NOTAUTH signed(BADTRUNC)", BADSIG, PDNS_NO),
    *each("mac-size", {"15": tsig.cut(15), "9": tsig.cut(9),
                       "33": tsig.signed(mac=lambda m: m + b"x")},
          "FORMERR unsigned(BADSIG)", BADSIG, PDNS_NO),
    Case("empty-mac", tsig.cut(0), BADSIG, BADSIG, PDNS_NO),
    Case("allowed-half-mac", tsig.cut(16, HALF_KEY), "NOERROR signed mac=16",
         None, None,
         HALF_KEY),
    Case("full-mac-for-half-key", tsig.signed(HALF_KEY), OK, None, None,
         HALF_KEY),
    *each("time", {"late": tsig.shifted(-1000, fudge=200),
                   "early": tsig.shifted(1000, fudge=200),
                   "zero": tsig.signed(time=0, fudge=200),
                   "2-40": tsig.signed(time=2 ** 40, fudge=200)},
          BADTIME, BADTIME, PDNS_NO),
    Case("bad-time-and-mac", tsig.shifted(-1000, mac=tsig.bad_mac), BADSIG,
         BADSIG + " its-time", PDNS_NO),
    Case("bad-time-short-mac", tsig.shifted(-1000, length=16), BADTIME,
         BADSIG + " its-time", PDNS_NO),
    Case("huge-fudge", tsig.shifted(-60000, fudge=65535), OK, OK,
         "NOERROR signed its-time its-fudge AA"),
    *each("misplaced-tsig", {"opt": lambda: tsig.behind_tsig(opt()),
                             "record": lambda: tsig.behind_tsig(address()),
                             "two": tsig.two_tsigs,
                             "update": lambda: tsig.tsig_in("update")},
          BROKEN, BROKEN, "-"),
    Case("tsig-class-IN-hashed-ANY", tsig.signed(rclass=IN), BROKEN, BADSIG,
         PDNS_NO),
    Case("tsig-class-IN-hashed-IN", tsig.signed(rclass=IN, hashed_class=IN),
         BROKEN, OK,
         PDNS_NO),
    Case("tsig-ttl-hashed-0", tsig.signed(ttl=5), BADSIG, BADSIG, OK_AA),
    Case("tsig-ttl-hashed-5", tsig.signed(ttl=5, hashed_ttl=5), OK, OK,
         PDNS_NO),
    Case("upper-case-key", tsig.signed(owner=wire.name("KEY.Example")), OK, OK,
         PDNS_NO),
    Case("upper-case-algorithm",
         tsig.signed(algorithm=wire.name("HMAC-SHA256")),
         OK, OK,
         "NOERROR signed its-case AA"),
    Case("compressed-key", tsig.compressed_owner, OK, OK, OK_AA,
         cases.ZONE_KEY),
    Case("compressed-algorithm", tsig.compressed_algorithm, OK, OK, OK_AA),
    Case("original-id-hashed", tsig.other_ids(0x2222), OK, OK, OK_AA),
    Case("header-id-hashed", tsig.other_ids(0x1111), BADSIG, BADSIG, PDNS_NO),
    Case("tsig-error-16", tsig.signed(error=16), OK, OK,
         "NOERROR signed(BADSIG) AA"),
    Case("tsig-error-18", tsig.signed(error=18), OK, OK,
         "NOERROR signed(BADTIME) AA"),
    *each("other-data", {"3": tsig.signed(other=bytes(3)),
                         "6": tsig.signed(other=bytes(6))}, OK, OK, PDNS_NO),

    # Authorisation
    Case("unsigned", lambda: golden(), "REFUSED bare", "NOTAUTH bare", PDNS_NO),
    Case("unserved-zone", lambda: sign(message([address("h1.nope.test")],
                                               zone="nope.test")),
         "NOTAUTH signed", "NOTAUTH bare", "NOTAUTH signed AA"),
    Case("denied-key", tsig.signed(BARRED_KEY), "REFUSED signed", BADKEY,
         "REFUSED signed AA", BARRED_KEY),
    Case("out-of-zone", lambda: udp.add(address(udp.OUTSIDE)), "NOTZONE signed",
         "NOTZONE signed", "NOTZONE signed AA"),

    # Rules of RFC 2136
    Case("no-zone", lambda: sign(golden(zone=[])), "FORMERR signed zoneless",
         NO_ZONE, "-"),
    Case("two-zones", lambda: sign(golden(zone=[question(wire.ZONE)] * 2)),
         BROKEN,
         "-", "-"),
    Case("zone-type-A", with_zone(question(wire.ZONE, A)), "FORMERR signed",
         BROKEN,
         "FORMERR signed AA"),
    Case("zone-class-CH", with_zone(question(wire.ZONE, SOA, CH)),
         "NOTIMP signed",
         "NOTIMP bare", "NOTAUTH signed AA"),
    *each("A-rdlength", {str(n): add(udp.H1, A, bytes(n)) for n in (0, 3, 5)},
          BROKEN, BROKEN, "SERVFAIL signed AA"),
    Case("delete-with-ttl", lambda: udp.add(rr(udp.H1, A, ANY, 5)),
         "FORMERR signed", OK,
         "FORMERR signed AA"),
    Case("delete-without-rdata", lambda: udp.add(rr(udp.H1, A, NONE, 0)),
         BROKEN,
         OK,
         "SERVFAIL signed AA"),
    Case("unknown-type", add(udp.H1, udp.OPAQUE, b"\1\2\3\4"), OK, OK,
         "FORMERR signed AA"),

    # Structure
    *each("overrun", {
        "PRCOUNT": udp.counts(None, 1), "UPCOUNT": udp.counts(None, None, 2),
        "ADCOUNT": udp.counts(None, None, None, 1),
        "RDLENGTH": lambda: udp.add(rr(udp.H1, A, rdata=bytes(4),
                                       rdlength=400)),
        "cut": lambda: sign(golden())[:-10]}, BROKEN, BROKEN, "-"),
    Case("overrun-ZOCOUNT", udp.counts(65535), BROKEN, "-", "-"),
    *each("trailing-bytes", {str(n): lambda n=n: sign(golden()) + bytes(n)
                             for n in (1, 8, 20)}, OK, BROKEN, OK_AA),
    *each("bad-zone-name", {name: udp.zone_entry(octets) for name, octets in {
        "loop": udp.TO_ZONE, "forward": b"\xc0\x20", **NAMES}.items()},
          NO_ZONE, "-", "-"),
    *each("bad-owner", {name: udp.owner(octets) for name, octets in {
        "loop": b"\xc0\x1e", "forward": b"\xc0\x2c", **NAMES}.items()},
          BROKEN, BROKEN, "-"),
    Case("owner-length-255", udp.owner(udp.labels(255 - 14) + udp.TO_ZONE), OK,
         OK,
         OK_AA),
    Case("owner-length-256", udp.owner(udp.labels(256 - 14) + udp.TO_ZONE),
         BROKEN,
         BROKEN, "-"),

    # Header
    *each("short-header", {str(n): golden()[:n] for n in (0, 1, 2, 11)},
          "-", "-", "-"),
    *each("response", {"signed": udp.with_flags(0x8000),
                       "bare": lambda: golden(flags=0xa800)}, "-", "-", "-"),
    Case("flag-TC", udp.with_flags(TC), OK, OK, "-"),
    Case("rcode-set", lambda: sign(message([address(RCODE_OWNER)],
                                           flags=wire.UPDATE_FLAGS | 5)),
         OK + "; = 192.0.2.1", "REFUSED signed; = 192.0.2.1",
         OK_AA + "; = 192.0.2.1", talk=and_query(RCODE_OWNER, "A")),
    *each("flag", {bit: udp.with_flags(BITS[bit])
                   for bit in ("AA", "RA", "Z", "AD")}, OK, OK, OK_AA),
    Case("flag-RD", udp.with_flags(BITS["RD"]), OK, OK + " RD", OK_AA + " RD"),
    Case("flag-CD", udp.with_flags(BITS["CD"]), OK, OK + " CD", OK_AA),
    *each("opcode", {str(n): lambda n=n: udp.opcode(n)
                     for n in (1, 2, 6, 7, 15)},
          "NOTIMP bare zoneless", "NOTIMP bare", "-"),
    *each("opcode-signed", {str(n): lambda n=n: sign(udp.opcode(n))
                            for n in (1, 2, 6, 7, 15)},
          "NOTIMP signed zoneless", "NOTIMP bare", "-"),
    Case("notify", lambda: udp.opcode(4), "NOERROR bare AA", "NOTAUTH bare",
         PDNS_NO),

    # EDNS, SIG(0)
    Case("opt", tsig.with_opt(), OK + " OPT", OK, OK_AA + " OPT"),
    Case("two-opts", lambda: sign(golden(additional=[opt(), opt()])), BROKEN,
         BROKEN, OK_AA + " OPT"),
    Case("edns-version-1", tsig.with_opt(version=1), "BADVERS bare OPT",
         "BADVERS bare OPT", "BADVERS bare AA OPT"),
    Case("option-overrun", tsig.with_opt(struct.pack(">HH", 3, 255)), BROKEN,
         BROKEN,
         OK_AA + " OPT"),
    Case("short-cookie", tsig.with_opt(tsig.option(10, bytes(3))),
         "FORMERR bare OPT",
         OK, OK_AA + " OPT"),
    Case("sig0", lambda: golden(additional=[tsig.sig0()]), "REFUSED bare",
         "NOTAUTH bare", PDNS_NO),
    Case("sig0-and-tsig", lambda: sign(golden(additional=[tsig.sig0()])),
         "SERVFAIL bare", OK, OK_AA),

    # Size, names in RDATA
    *each("size", {str(n): padded(n) for n in (600, 1232)}, OK, OK, OK_AA),
    *each("size", {str(n): padded(n) for n in (1233, 1700, 55000)}, OK, OK,
          "-"),
    Case("pointer-into-tsig", udp.pointer_behind, BROKEN, BROKEN, "-"),
    compressed(wire.PTR), compressed(wire.SRV, bytes(6)),
    compressed(MX, bytes(2)), compressed(DNAME),

    # Replay, and an earlier Time Signed
    Case("replay", lambda: [when_unused("x58." + wire.ZONE)] * 2,
         OK + "; YXDOMAIN signed", OK + "; YXDOMAIN signed",
         OK_AA + "; YXDOMAIN signed AA"),
    Case("earlier-time", lambda: [sign(golden()), tsig.shifted(-5)()],
         times(2, OK),
         times(2, OK), OK_AA + "; NOERROR signed its-time AA"),

    # TCP
    Case("tcp-pipeline", lambda: [sign(golden()) for _ in range(40)],
         times(40, OK),
         times(40, OK), times(40, OK_AA), talk=by_tcp()),
    *each("tcp-short", {str(n): lambda n=n: [golden()[:n], sign(golden())]
                        for n in (0, 11)}, "closed", "closed", "closed",
          talk=by_tcp()),
    Case("tcp-malformed",
         lambda: [udp.zone_entry(udp.TO_ZONE)(), sign(golden())],
         f"{NO_ZONE}; {OK}", "closed", "closed", talk=by_tcp()),
    Case("tcp-octets", lambda: sign(golden()), OK, OK, OK_AA,
         talk=by_tcp(send_single_octets)),
    Case("tcp-half-close", lambda: sign(golden()), OK, OK, OK_AA,
         talk=by_tcp(send_and_close)),

    # Miscellaneous
    Case("zone-class-ANY", with_zone(question(wire.ZONE, SOA, ANY)), NO_ZONE,
         "FORMERR signed", "NOTAUTH signed AA"),
    Case("failed-prerequisite",
         lambda: sign(golden(prereqs=[rr(wire.ZONE, ANY, NONE, 0)])),
         "YXDOMAIN signed", "YXDOMAIN signed", "YXDOMAIN signed AA"),
]
CASES = [(case, kind) for case in TABLE for kind in SERVERS
         if getattr(case, kind) is not None]


@pytest.mark.parametrize("case, kind", CASES,
                         ids=[f"{case.ident}-{kind}" for case, kind in CASES])
def test_server_responds_as_recorded(servers, case, kind):
    wanted = getattr(case, kind).split("; ")
    assert case.talk(servers[kind], requests_of(case), wanted) == wanted
