# SPDX-License-Identifier: ISC
"""Structure-aware random messages: updates from kea-dhcp-ddns and nsupdate,
mutated before or after signing.

A draft's sections are lists of wire-format records, so counts, order and
signature stay valid unless a mutation changes them."""
import dataclasses
import struct

from harness import wire
from harness.wire import A, AAAA, ANY, CH, IN, NONE, PTR, rr, samples

NOW = 1700000000
OWNERS = ["h1.example.test", "H2.Example.TEST", "example.test", "test",
          "x.example.test", "notexample.test", wire.long_name(255, "test"),
          b"\1a\xc0\x0c", b"\1a\xc0\x00", b"\xc0\x0c", b"\1a\xc0\xff"]
# RFC 1035 types, later types, unknown types and meta-types.
TYPES = [*range(0, 60), 99, 109, 249, 250, 251, 252, 253, 254, 255, 256, 257,
         65280, 65535]
CLASSES = [IN, NONE, ANY, CH, 0, 2, 65535]
TTLS = [0, 1, 60, 2 ** 31, 2 ** 32 - 1]
RDATA = [b"", b"\0", bytes(4), bytes(16), b"\3abc", b"\1x\xc0\x0c",
         b"\0\1\1x\xc0\x0c", bytes(6) + b"\xc0\x0c", b"\xc0\x0c",
         b"\xc0\x04", b"\1x\0\1y\0" + bytes(20), b"\0\1\2\3" * 5]
OPTIONS = [b"", b"\0\3\0\0", b"\xfd\xe9\0\3abc", b"\0\3\0\xff", b"\0\3\0",
           b"\0\x08\0\1x", b"\0\x0a\0\3abc", b"\0\x0a\0\x08abcdefgh",
           b"\0\x0f\0\1x"]


@dataclasses.dataclass
class Draft:
    """An unsigned message: its four sections, and arguments for sign()."""
    sections: list
    flags: int = wire.UPDATE_FLAGS
    counts: list = dataclasses.field(default_factory=lambda: [0] * 4)
    tsig: dict = dataclasses.field(default_factory=dict)
    trailer: bytes = b""  # appended after the TSIG

    def body(self):
        counts = [max(0, len(s) + more)
                  for s, more in zip(self.sections, self.counts)]
        return struct.pack(">6H", 0xbeef, self.flags, *counts) + b"".join(
            record for section in self.sections for record in section)


def drafts():
    """Yields the seed messages as sections of records. Replacing a record may
    invalidate compression pointers, which is a useful mutation too."""
    bodies = [*samples.UPDATES.values(), *samples.nsupdate().values(),
              wire.golden(ident=1), wire.golden(ident=1, updates=[])]
    for body in bodies:
        msg = wire.parse(body)
        yield [[body[r.start:r.end] for r in section] for section in (
            msg.zone, msg.prereqs, msg.updates, msg.additional)]


# Mutations. Each changes the draft in place.


def record(rng):
    return rr(rng.choice(OWNERS), rng.choice(TYPES), rng.choice(CLASSES),
              rng.choice(TTLS), rng.choice(RDATA))


def likely_record(rng):
    """Returns a nearly valid record."""
    fields = dict(owner="h1.example.test", rtype=A, rclass=IN, ttl=0,
                  rdata=bytes(4))
    field = rng.choice([("owner", OWNERS), ("rclass", CLASSES), ("ttl", TTLS),
                        ("rdata", RDATA), ("rtype", TYPES)])
    fields[field[0]] = rng.choice(field[1])
    if fields["rtype"] != A and rng.random() < 0.7:
        fields["rdata"] = rng.choice(RDATA)
    if fields["rclass"] == ANY and rng.random() < 0.7:
        fields["rdata"] = b""
    return rr(**fields)


def insert(rng, section, item):
    section.insert(rng.randint(0, len(section)), item)


def add_record(rng, draft):
    section = draft.sections[rng.choice([1, 1, 2, 2, 2, 3])]
    insert(rng, section, rng.choice([record, likely_record])(rng))


def mutate_rdlength(rng, draft):
    owner, octets = "h1.example.test", bytes(rng.choice([0, 4, 16]))
    insert(rng, draft.sections[rng.choice([1, 2])], rr(
        owner, rng.choice([A, AAAA, PTR, 4]), IN, 0, octets,
        rng.choice([0, 1, 64, 65535])))


def move_record(rng, draft):
    source, to = (rng.choice(draft.sections[1:]) for _ in range(2))
    if source:
        insert(rng, to, source.pop(rng.randrange(len(source))))


def damage_record(rng, draft):
    """Corrupts a record at a random offset."""
    section = rng.choice([s for s in draft.sections if s])
    at = rng.randrange(len(section))
    section[at] = change_octets(rng, section[at])


def drop_record(rng, draft):
    section = rng.choice([s for s in draft.sections if s])
    section.pop(rng.randrange(len(section)))


def mutate_zone(rng, draft):
    name = rng.choice(["example.test", "EXAMPLE.Test", "a.example.test",
                       "test", ".", "nowhere.invalid", "other.test",
                       b"\7example\xc0\x04", b"\xc0\x0c"])
    entry = wire.question(name, rng.choice([wire.SOA] * 3 + [1, 255]),
                          rng.choice([IN] * 3 + [CH, ANY, NONE]))
    zone = draft.sections[0]
    zone[:] = rng.choice([[entry], [entry] * 2, [], [entry]])


def mutate_flags(rng, draft):
    draft.flags ^= 1 << rng.randrange(16)


def mutate_counts(rng, draft):
    draft.counts[rng.randrange(4)] = rng.choice([-1, 1, 300])


def add_opt(rng, draft):
    for _ in range(rng.choice([1, 1, 1, 2])):
        insert(rng, draft.sections[3], wire.opt(
            size=rng.choice([0, 512, 1232, 65535]),
            options=rng.choice(OPTIONS), version=rng.choice([0, 0, 0, 1]),
            flags=rng.choice([0, 0x8000, 1]),
            owner=rng.choice([b"\0", b"\0", b"\0", b"\1a\0"])))


def add_glue(rng, draft):
    insert(rng, draft.sections[3], rng.choice([
        wire.address("ns.example.test"), likely_record(rng),
        rr(".", wire.SIG, rng.choice([IN, ANY]), 0, bytes(18) + b"\0x")]))


def mutate_tsig(rng, draft):
    """Changes a TSIG field. Some choices leave the TSIG valid."""
    draft.tsig.update(rng.choice([
        dict(time=NOW + rng.choice([-301, -300, 300, 301, -1000, 2 ** 33])),
        dict(time=0), dict(time=2 ** 48 - 1),
        dict(fudge=rng.choice([0, 1, 65535])),
        dict(fudge=65535, time=NOW - rng.choice([600, 601, 900])),
        dict(error=rng.choice([0, 1, 16, 17, 18, 22])),
        dict(other=bytes(rng.choice([1, 6, 200]))),
        dict(original_id=rng.choice([0, 0xbeef, 0x1234])),
        dict(original_id=0x1234, digest_id=0xbeef),
        dict(digest_arcount=1),
        dict(rclass=rng.choice(CLASSES)), dict(rclass=IN, hashed_class=IN),
        dict(ttl=5), dict(ttl=5, hashed_ttl=5),
        dict(length=rng.choice([0, 1, 9, 10, 15])),
        dict(length=rng.choice([16, 20, 31])),
        dict(mac=lambda mac: mac + b"x"), dict(mac=lambda mac: mac[::-1]),
        dict(rdlength=rng.choice([-1, 1])), dict(other_len=1),
        dict(owner=wire.name(rng.choice(["KEY.Example", "key", "."]))),
        dict(algorithm=wire.name(rng.choice(
            ["HMAC-SHA256", "hmac-sha512", "hmac-sha256-128", "x"]))),
    ]))


def add_trailer(rng, draft):
    draft.trailer = rng.choice([b"\0", bytes(20), wire.opt(),
                                wire.address()])
    draft.counts[3] += len(draft.trailer) > 4 and rng.randrange(2)


MUTATIONS = [add_record, add_record, add_record, mutate_rdlength, move_record,
             damage_record, drop_record, mutate_zone, mutate_flags,
             mutate_counts,
             add_opt, add_glue, mutate_tsig, mutate_tsig, add_trailer]


def change_octets(rng, data):
    at = rng.randrange(len(data) or 1)
    new = bytes([rng.choice([0, 1, 0x3f, 0x40, 0xc0, 0xff,
                             rng.randrange(256)])])
    return rng.choice([
        data[:at] + new + data[at + 1:], data[:at] + new + data[at:],
        data[:at] + data[at + 1:], data[:at]])


def messages(rng, count, keys):
    """Yields count messages. keys may include keys unknown to the mux."""
    bases = list(drafts())
    for _ in range(count):
        draft = Draft([list(s) for s in rng.choice(bases)])
        for _ in range(rng.choice([0, 1, 1, 1, 2, 3])):
            if not any(draft.sections):
                break
            rng.choice(MUTATIONS)(rng, draft)
        draft.tsig.setdefault("time", NOW)
        key = rng.choice(keys)
        if rng.randrange(2):
            yield wire.sign(draft.body(), key, **draft.tsig) + draft.trailer
        else:
            yield change_octets(rng, wire.sign(draft.body(), key,
                                               **draft.tsig))
