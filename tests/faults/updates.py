# SPDX-License-Identifier: ISC
"""Builds, parses and prints updates. For their effect, see
harness/scripted/zone.py."""
import base64
import functools
import hashlib
import struct
from typing import NamedTuple

import dns.rdata
import dns.rdatatype

from harness import wire
from harness.real import ZONES
from harness.scripted.zone import ModelRecord, apply_record
from harness.wire import ANY, CNAME, IN, NONE


# Prerequisites


def in_use(owner):
    return ModelRecord(owner, ANY, ANY)


def not_in_use(owner):
    return ModelRecord(owner, ANY, NONE)


def exists(owner, rtype):
    return ModelRecord(owner, rtype, ANY)


def absent(owner, rtype):
    return ModelRecord(owner, rtype, NONE)


def equals(owner, rtype, rdata):
    return ModelRecord(owner, rtype, IN, 0, rdata)


# Updates


def add(owner, rtype, rdata, ttl):
    return ModelRecord(owner, rtype, IN, ttl, rdata)


def delete(owner, rtype=ANY):
    """Deletes an RRset, or all RRsets of the name."""
    return ModelRecord(owner, rtype, ANY)


def delete_one(owner, rtype, rdata):
    return ModelRecord(owner, rtype, NONE, 0, rdata)


class Update(NamedTuple):
    zone: str
    prerequisites: tuple
    records: tuple

    def names(self):
        return {r.owner.lower() for r in self.prerequisites + self.records}

    def part(self, name):
        """Returns the part of the update that concerns name."""
        return self._replace(
            prerequisites=of_name(self.prerequisites, name),
            records=of_name(self.records, name))

    def lower(self):
        return Update(self.zone, *(
            tuple(r._replace(owner=r.owner.lower()) for r in section)
            for section in self[1:]))

    def visible(self):
        """Returns the update without marker and stamps."""
        return Update(self.zone, *(
            tuple(r for r in section if not is_internal(r.owner))
            for section in self[1:]))

    def members(self):
        """Splits a group of guarded writes, each of which ends with its stamps.
        A member gets the prerequisites of the names that it changes, and those
        that follow them."""
        sections = [[]]
        for record in self.records:
            if (sections[-1] and is_internal(sections[-1][-1].owner) and
                    not is_internal(record.owner)):
                sections.append([])
            sections[-1].append(record)
        member_of = {record.owner: i for i, section in enumerate(sections)
                     for record in section}
        prerequisites, i = [[] for _ in sections], 0
        for record in self.prerequisites:
            i = member_of.get(record.owner, i)
            prerequisites[i].append(record)
        return [Update(self.zone, tuple(required), tuple(section))
                for required, section in zip(prerequisites, sections)]

    def result(self, content):
        for record in self.records:
            content = apply_record(content, record)
        return content

    def signed(self, key, time=None):
        return wire.sign(wire.message(
            [wire.rr(*r) for r in self.records],
            [wire.rr(*r) for r in self.prerequisites], zone=self.zone),
            key, time=time)

    def __str__(self):
        return ", ".join(
            [f"if {words(r, IF)}" for r in self.prerequisites] +
            [words(r, THEN) for r in self.records])


def of_name(records, name):
    return tuple(r for r in records if r.owner.lower() == name)


def is_internal(name):
    return "_ddns-mux." in name


def stamp_name(name):
    digest = hashlib.sha256(wire.name(name)).digest()[:15]
    return (f"{base64.b32hexencode(digest).decode().lower()}._ddns-mux."
            f"{zone_of(name)}")


def zone_of(name):
    return next(zone for zone in ZONES if name.lower().endswith(zone))


# Parsing; dnspython is too slow for this


def read_name(data, at, seen):
    """The name in lower case, and its end. seen: a cache, by offset."""
    size = data[at]
    if size == 0:
        return "", at + 1
    if size >= 0xc0:
        to = (size & 0x3f) << 8 | data[at + 1]
        return seen.get(to) or read_name(data, to, seen)[0], at + 2
    rest, end = read_name(data, at + 1 + size, seen)
    seen[at] = f"{data[at + 1:at + 1 + size].decode().lower()}.{rest}"
    return seen[at], end


@functools.lru_cache(maxsize=8192)
def parse(data):
    """The first three sections of a message."""
    zones, first, second = struct.unpack_from(">3H", data, 4)
    zone, at, seen, records = None, 12, {}, []
    if zones:
        zone, at = read_name(data, at, seen)
        at += 4
    for _ in range(first + second):
        owner, at = read_name(data, at, seen)
        rtype, rclass, ttl, size = struct.unpack_from(">HHIH", data, at)
        rdata = data[at + 10:at + 10 + size]
        if rdata and rtype in (CNAME, wire.PTR):
            rdata = wire.name(read_name(data, at + 10, seen)[0])
        records.append(ModelRecord(owner, rtype, rclass, ttl, rdata))
        at += 10 + size
    return Update(zone, tuple(records[:first]), tuple(records[first:]))


# Formatting

IF = {IN: "equal to", ANY: "there is", NONE: "there is no"}
THEN = {IN: "add", ANY: "delete all", NONE: "delete"}


@functools.cache
def text(rtype, rdata):
    """Formats type and RDATA like harness.real.zones.transfer()."""
    made = dns.rdata.from_wire(IN, rtype, rdata, 0, len(rdata))
    kind, value = dns.rdatatype.to_text(rtype), made.to_text(chunksize=0)
    return f"{kind} {value.lower() if rtype == wire.PTR else value}"


def words(record, verbs):
    what = text(record.rtype, record.rdata) if record.rdata else (
        dns.rdatatype.to_text(record.rtype))
    return f"{verbs[record.rclass]} {what}"
