# SPDX-License-Identifier: ISC
"""The reviewed list of messages that ddns-mux deliberately treats differently
from dnspython or ldns. ldns leaves many checks to its callers."""
import dataclasses
import struct

import dns.exception
import dns.name
import dns.rdata

from harness import wire
from harness.wire import ANY, HALF_KEY, IN, NONE, NS, RP
from harness.wire.generator import NOW

# The configuration that the list assumes.
SERVED_ZONES, HALF_ZONES = ["test", "arpa"], ["test"]
MAX_FUDGE = 300
META = {0, wire.OPT, *range(wire.TKEY, 256)}
# OLD: obsolete types, mapped to a type of the same format that dnspython knows.
# READ: types whose RDATA ddns-mux parses.
OLD = {3: NS, 4: NS, 7: NS, 8: NS, 9: NS, 14: RP}
READ = {*range(1, 10), *range(12, 19), 21, 26, 28, 33, 35, 36, 39}
# Opaque types whose RDATA has a minimum length, and those with other checks.
MIN_LENGTHS = {25: 5, 37: 6, 43: 5, 44: 3, 48: 5, 49: 4, 52: 4, 53: 4, 59: 5,
               60: 5, 61: 1, 256: 5}
CHECKED = {*MIN_LENGTHS, 29, 64, 65, 99, *range(104, 110), 257, 65401}
PRIVATE = set(range(65280, 65400))
# Types that no key may change by default: at any name, and at the apex.
NEVER = {wire.SOA, 39, 46, 47, 48, 50, 51, 59, 60, 63, 65402, 65534}
APEX = {NS, 62, ANY}


# Predicates on a wire.Message, which may have trailing data


def a_record(condition, *sections):
    """Returns a predicate: some record in the sections meets condition."""
    return lambda m: any(condition(r) for s in sections
                         for r in getattr(m, s))


def a_prereq(condition):
    return a_record(condition, "prereqs")


def an_update(condition):
    return a_record(condition, "updates")


def either(condition):
    return a_record(condition, "prereqs", "updates")


def any_of(*conditions):
    return lambda m: any(condition(m) for condition in conditions)


def is_any_or_none(r):
    return r.rclass in (ANY, NONE)


def names_all(r):
    """True if the record refers to all RRsets of its name."""
    return r.rtype == ANY and is_any_or_none(r) and not r.rdata


def has_no_value(r):
    return r.rdata == b"" and r.rtype in READ | CHECKED


def is_unchecked(r):
    return r.rtype not in READ | CHECKED | PRIVATE


def masked_header(m):
    """Returns the message with a header that cannot be parsed as a name."""
    return b"\xff" * 12 + m.data[12:]


def points_into_header(m):
    try:
        for r in m.zone + m.prereqs + m.updates:
            dns.name.from_wire(masked_header(m), r.start)
    except dns.exception.DNSException:
        return True
    return False


def is_bad_rdata(m, r):
    """True if dnspython rejects the record's RDATA."""
    try:
        dns.rdata.from_wire(IN, OLD.get(r.rtype, r.rtype), masked_header(m),
                            r.end - len(r.rdata), len(r.rdata))
    except dns.exception.DNSException:
        return True
    return False


def has_bad_rdata(m):
    def is_malformed(r):
        if r.rtype in MIN_LENGTHS:
            return len(r.rdata) < MIN_LENGTHS[r.rtype]
        return r.rtype in READ | CHECKED and is_bad_rdata(m, r)
    return either(lambda r: r.rdata and is_malformed(r))(m)


def has_bad_opaque(m):
    return either(lambda r: (r.rdata or r.rclass != ANY)
                  and r.rtype not in READ and is_bad_rdata(m, r))(m)


def is_under(name, zone):
    name, zone = name.lower(), zone.lower()
    while len(name) > len(zone):
        name = name[1 + name[0]:]
    return name == zone


def has_out_of_zone(m):
    return any(not is_under(r.owner, m.zone[0].owner)
               for r in m.prereqs + m.updates)


def changes_apex(m):
    """True if the update changes a type that is protected by default."""
    return any(r.rtype in NEVER or r.owner.lower() == m.zone[0].owner.lower()
               and r.rtype in APEX for r in m.updates)


def is_served(m, zones):
    return m.zone[0].rclass == IN and any(
        is_under(m.zone[0].owner, wire.name(zone)) for zone in zones)


def opts(m):
    return [r for r in m.additional if r.rtype == wire.OPT]


def fills(options):
    """True if the RDATA consists of complete EDNS options."""
    while len(options) >= 4:
        size = 4 + struct.unpack_from(">H", options, 2)[0]
        options = options[size:] if size <= len(options) else b"x"
    return not options


def has_bad_opt(m):
    return len(opts(m)) > 1 or any(
        r.owner != b"\0" or not fills(r.rdata) for r in opts(m))


def uses_half_key(m):
    return m.tsig.owner.lower() == wire.name(HALF_KEY.name)


def age(m):
    return abs(m.tsig.time - NOW)


# The list


@dataclasses.dataclass
class Difference:
    what: str
    libraries: str  # the libraries that disagree
    cause: str  # the counter that ddns-mux increments
    applies: object  # a predicate, or a list of wire.parse() errors
    why: str

    def is_refusal_of(self, msg):
        return self.cause != "accepted" and callable(
            self.applies) and self.applies(msg)

    def explains(self, library, cause, msg):
        if library not in self.libraries or cause != self.cause:
            return False
        if isinstance(msg, str):
            return isinstance(self.applies, list) and msg in self.applies
        return callable(self.applies) and bool(self.applies(msg))


LIBRARIES = "dnspython, ldns"
MUX_REFUSES = [
    # what, libraries, cause, applies, why
    ("pointer forwards", "ldns", "malformed",
     ["pointer is not strictly backwards"],
     "RFC 1035 4.1.4: to a prior occurrence"),
    ("name that runs into itself", LIBRARIES, "malformed",
     ["name runs into itself"],
     "RFC 1035 4.1.4: a prior occurrence of the same name ends before it"),
    ("pointer into the header", LIBRARIES, "malformed", points_into_header,
     "RFC 1035 4.1.4: no name occurs there, and forwarding changes the ID"),
    ("RDLENGTH", "ldns", "malformed",
     ["RDATA beyond the message", "label type", "IndexError", "error"],
     "RFC 1035 3.2.1; ldns resumes after the RDATA that it parsed"),
    ("data after the TSIG", "ldns", "malformed",
     lambda m: m.additional[-1].end < len(m.data),
     "outside of the MAC: refused as Knot does"),
    ("zone section", LIBRARIES, "malformed",
     lambda m: len(m.zone) != 1 or m.zone[0].rtype != wire.SOA,
     "RFC 2136 3.1.1; dnspython reads a message without sections"),
    ("zone of no target", LIBRARIES, "unknown_zone",
     lambda m: not is_served(m, SERVED_ZONES),
     "RFC 2136 3.1.1: configuration"),
    ("zone not for this key", LIBRARIES, "zone_denied",
     lambda m: uses_half_key(m) and not is_served(m, HALF_ZONES),
     "RFC 3007 3: configuration"),
    ("type that no key changes by default", LIBRARIES, "type_denied",
     changes_apex, "configuration"),
    ("RDATA that cannot be checked", LIBRARIES, "type_unchecked", any_of(
        a_prereq(lambda r: r.rclass == IN and is_unchecked(r)),
        an_update(lambda r: r.rclass != ANY and is_unchecked(r))),
     "configuration; it could hide a record"),
    ("name outside of the zone", LIBRARIES, "out_of_zone", has_out_of_zone,
     "RFC 2136 3.2, 3.4.1.3"),
    ("TTL of a prerequisite", LIBRARIES, "bad_record",
     a_prereq(lambda r: r.ttl), "RFC 2136 3.2"),
    ("TTL of a deletion", LIBRARIES, "bad_record",
     an_update(lambda r: is_any_or_none(r) and r.ttl),
     "RFC 2136 3.4.1.2"),
    ("class of a record", LIBRARIES, "bad_record",
     either(lambda r: r.rclass not in (IN, NONE, ANY)),
     "RFC 2136 3.2.3, 3.4.1.2"),
    ("query type as data", LIBRARIES, "bad_record",
     any_of(a_prereq(lambda r: r.rtype in META and not names_all(r)),
            an_update(lambda r: r.rtype in META
                      and not (names_all(r) and r.rclass == ANY))),
     "RFC 2136 3.2.4, 3.4.1.2"),
    ("unexpected RDATA", "ldns", "bad_record", any_of(
        a_prereq(lambda r: is_any_or_none(r) and r.rdata),
        an_update(lambda r: r.rclass == ANY and r.rdata)),
     "RFC 2136 3.2.1, 3.2.2, 3.4.1.2"),
    ("missing RDATA", LIBRARIES, "bad_record", any_of(
        a_prereq(lambda r: r.rclass == IN and has_no_value(r)),
        an_update(lambda r: r.rclass != ANY and has_no_value(r))),
     "RFC 1035 3.3; ldns always accepts it, dnspython for the types in OLD"),
    ("RDATA", LIBRARIES, "bad_record", has_bad_rdata,
     "RFC 1035 3.3; ldns reads what it needs, dnspython no type in OLD"),
    ("TC in a request", LIBRARIES, "tc_bit_set", lambda m: m.flags & 0x200,
     "kea-dhcp-ddns signs truncated messages"),
    ("EDNS version", LIBRARIES, "bad_edns",
     lambda m: any(r.ttl >> 16 & 255 for r in opts(m)), "RFC 6891 6.1.3"),
    ("bad OPT", "ldns", "bad_edns", has_bad_opt, "RFC 6891 6.1.1, 6.1.2"),
    ("TSIG in another section", "ldns", "malformed",
     either(lambda r: r.rtype == wire.TSIG), "RFC 8945 5.2"),
    ("SIG beside TSIG", LIBRARIES, "malformed",
     a_record(lambda r: r.rtype == wire.SIG, "additional"),
     "RFC 2931 3.1"),
    ("TTL of the TSIG", LIBRARIES, "malformed", lambda m: m.additional[-1].ttl,
     "RFC 8945 4.2"),
    ("class of the TSIG", "ldns", "malformed",
     lambda m: m.additional[-1].rclass != ANY, "RFC 8945 4.2"),
    ("time", "ldns", "bad_time", lambda m: age(m) > m.tsig.fudge,
     "RFC 8945 5.2.3; ldns does not check it"),
    ("fudge above the maximum", LIBRARIES, "bad_time",
     lambda m: MAX_FUDGE < age(m) <= m.tsig.fudge,
     "RFC 8945 10"),
]
MUX_ACCEPTS = [
    ("TSIG Error", "dnspython", lambda m: m.tsig.error,
     "meaningless in a request, and accepted by BIND and Knot; dnspython "
     "raises a peer error"),
    ("truncated MAC", LIBRARIES, lambda m: len(m.tsig.mac) < 32,
     "RFC 8945 5.2.2.1, algorithm: configuration; both require full MACs"),
    ("RDATA of types that are opaque here", "dnspython", has_bad_opaque,
     "RFC 3597; forwarded unchanged, for the targets to validate"),
    ("additional data", LIBRARIES,
     lambda m: len(m.additional) - len(opts(m)) > 1,
     "RFC 2136 2.6: neither forwarded nor parsed"),
    ("options", "dnspython", opts, "neither forwarded nor parsed"),
]
DIFFERENCES = [Difference(*line) for line in MUX_REFUSES] + [
    Difference(what, libraries, "accepted", *more)
    for what, libraries, *more in MUX_ACCEPTS]


def try_parse(data):
    """Returns the parsed message, or the parse error as text."""
    try:
        return wire.parse(data, trailing=True)
    except AssertionError as cause:
        return str(cause)
    except (IndexError, struct.error) as cause:
        return type(cause).__name__


def explain(library, cause, data):
    msg = try_parse(data)
    return [d.what for d in DIFFERENCES if d.explains(library, cause, msg)]
