# SPDX-License-Identifier: ISC
"""The model of DNS UPDATE (RFC 2136 3.2 and 3.4.2), as pure functions.

The content of a name is a frozenset of (type, RDATA). Updates are assumed to be
well-formed, since ddns-mux forwards no others."""
from typing import NamedTuple

import dns.rdata
import dns.rdatatype

from harness.wire import (ANY, CNAME, IN, NOERROR, NONE, NS, NXDOMAIN, NXRRSET,
                          SOA, YXDOMAIN, YXRRSET)


class ModelRecord(NamedTuple):
    """A record of any section; the arguments of wire.rr()."""

    owner: str
    rtype: int
    rclass: int
    ttl: int = 0
    rdata: bytes = b""


def rrset(content, rtype):
    """Returns the RDATA of one type, or for ANY, of all types."""
    return {rdata for have, rdata in content if rtype in (have, ANY)}


def evaluate(prerequisites, content_of):
    """Returns the RCODE of a prerequisite section. content_of is a function of
    the owner name."""
    values = {}
    for r in prerequisites:
        if r.rclass == IN:
            values.setdefault((r.owner, r.rtype), set()).add(r.rdata)
            continue
        exists = bool(rrset(content_of(r.owner), r.rtype))
        if r.rclass == ANY and not exists:
            return NXDOMAIN if r.rtype == ANY else NXRRSET
        if r.rclass == NONE and exists:
            return YXDOMAIN if r.rtype == ANY else YXRRSET
    for (owner, rtype), wanted in values.items():
        if rrset(content_of(owner), rtype) != wanted:
            return NXRRSET
    return NOERROR


def apply_record(content, record):
    """Returns the content of a name after one record of an update section."""
    one = record.rtype, record.rdata
    if record.rclass == NONE:
        return content - {one}
    if record.rclass == ANY:
        return frozenset(have for have in content
                         if record.rtype not in (ANY, have[0]))
    is_alias = record.rtype == CNAME
    if any((rtype == CNAME) != is_alias for rtype, _ in content):
        return content  # a CNAME and other data exclude each other
    return frozenset([one]) if is_alias else content | {one}


class Zone(NamedTuple):
    """An immutable zone. Names are absolute and in lower case, and RDATA is in
    dnspython's form. No update changes the SOA and NS records of the apex,
    except that every change increments the serial."""

    origin: str
    serial: int = 1
    contents: dict = {}  # by name
    ttls: dict = {}  # by name and type (RFC 2181 5.2)

    def content(self, name):
        found = self.contents.get(name, frozenset())
        if name != self.origin:
            return found
        soa = f"ns.{name} hostmaster.{name} {self.serial} 3600 600 86400 60"
        return found | {(SOA, dns.rdata.from_text(IN, SOA, soa)),
                        (NS, dns.rdata.from_text(IN, NS, f"ns.{name}"))}

    def records(self, *names):
        """Returns the records of these names, by default of all."""
        return [ModelRecord(name, rtype, IN, self.ttls.get((name, rtype), 3600),
                            rdata)
                for name in names or {self.origin, *self.contents}
                for rtype, rdata in self.content(name)]

    def has_node(self, name):
        """True if the name or a name below it has records."""
        return name == self.origin or any(
            f".{owner}".endswith(f".{name}")
            for owner in self.contents)

    def updated(self, records):
        """Returns the zone after an update section."""
        contents, ttls = dict(self.contents), dict(self.ttls)
        for r in records:
            if r.owner == self.origin and r.rtype in (SOA, NS):
                continue
            contents[r.owner] = apply_record(
                contents.get(r.owner, frozenset()), r)
            if not contents[r.owner]:
                del contents[r.owner]
            if r.rclass == IN:
                ttls[r.owner, r.rtype] = r.ttl
        if (contents, ttls) == (self.contents, self.ttls):
            return self
        return Zone(self.origin, self.serial + 1, contents, ttls)

    def lines(self):
        """Returns "owner ttl class type rdata" for each record."""
        return [f"{r.owner} {r.ttl} IN {dns.rdatatype.to_text(r.rtype)} "
                f"{r.rdata}" for r in self.records()]
