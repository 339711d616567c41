# SPDX-License-Identifier: ISC
"""Replays the history on a model of each target, and checks after every write
that sync does no harm:

* only an update that a client sent creates a version, and only for the types
  that it names; that version follows the clock, and exceeds what it replaces;
* any other write replaces an RRset only by a higher version of that RRset.

The model remembers versions after their stamps are purged. It also notes the
names that met one of the limits in doc/CONSISTENCY."""
import base64
import collections
import dataclasses
import functools
import hashlib
import math

import updates
import wire
from history import Disk, Write
from wire import A, AAAA, ANY, DHCID, IN, NOERROR, PTR, TXT

TYPES = A, AAAA, DHCID, PTR, TXT
EMPTY = frozenset()
WIPED, INITIAL = -1, 0  # versions of RRsets that no client has written
RANDOM_BITS = 22
DEADLINE_S = 0.4  # client_deadline_ms
STRAGGLER_S = DEADLINE_S / 2  # a mux does not wait longer for a stamp

# The limits
STALE = "only stale targets reachable"
LATE = "race with an unanswered update"
RACE = "simultaneous updates through two muxes"
DESTROYED = "only copy destroyed"
EDITED = "edited by hand"
UNMARKED = "accepted only by an unmarked target"
CONFLICTS = {EDITED, UNMARKED}  # may leave the targets different


@functools.cache
def stamp_name(name):
    digest = hashlib.sha256(wire.name(name)).digest()[:15]
    return (f"{base64.b32hexencode(digest).decode().lower()}._ddns-mux."
            f"{updates.zone_of(name)}")


@functools.cache
def parse_stamp(rdata):
    """{type: version}"""
    labels = [label.split("-")
              for label in updates.name_text(rdata).split(".")[:-2]]
    return {int(rtype, 16): int(version, 16)
            for version, *types in labels for rtype in types}


def newest_version(write):
    return max((max(parse_stamp(r.rdata).values())
                for r in updates.parse(write.data).records
                if r.rtype == updates.CNAME and r.rdata), default=None)


def versioned_types(update):
    """The types that a client's update of one name may give a new version."""
    types = {r.rtype for r in update.records}
    types.update(r.rtype for r in update.prerequisites if r.rclass == IN)
    return TYPES if ANY in types else types


@dataclasses.dataclass
class Replica:
    contents: dict  # {name: content}
    default: int = INITIAL
    versions: dict = dataclasses.field(default_factory=dict)

    def copy(self):
        return Replica(dict(self.contents), self.default, dict(self.versions))

    def get(self, name):
        return self.contents.get(name, EMPTY)

    def rrset(self, name, rtype):
        return frozenset(r for r in self.get(name) if r[0] == rtype)

    def version(self, name, rtype):
        return self.versions.get((name, rtype), self.default)

    def stamped(self, name, rtype):
        for _, rdata in self.get(stamp_name(name)):
            stamp = parse_stamp(rdata)
            return max(stamp.get(rtype, WIPED), stamp.get(ANY, WIPED))
        return WIPED

    def marker(self, zone):
        """(synced, purged)"""
        for _, rdata in self.get(f"_ddns-mux.{zone}"):
            return tuple(int(word, 16) for word in rdata[1:].split()[2:4])
        return 0, 0

    def is_ahead(self, other, name, rtype):
        return (self.version(name, rtype) > other.version(name, rtype) and
                self.rrset(name, rtype) != other.rrset(name, rtype))


@dataclasses.dataclass
class Attempt:
    """A client's update, as forwarded with one version."""

    update: updates.Update
    write: object  # the first
    messages: list  # identical ones, any of which may have caused it
    applied: list = dataclasses.field(default_factory=list)  # writes

    @property
    def begin(self):
        return min(message.begin for message in self.messages)

    @property
    def has_result(self):
        return all(message.has_result for message in self.messages)


class Audit:
    def __init__(self, history, start, targets, waits_for_all=True):
        self.waits_for_all = waits_for_all
        self.history, self.start = history, Replica(start)
        self.replicas = [self.start.copy() for _ in range(targets)]
        self.backups, self.attempts = {}, {}
        self.values = {}  # {(name, type): {(version, RRset)}}
        self.floors = collections.Counter()
        self.sent = collections.defaultdict(list)
        for message in history.messages:
            update = message.update.lower()
            self.sent[message.mux, update].append(message)
            if update.prerequisites:  # the mux may first try them alone
                check = update._replace(records=())
                self.sent[message.mux, check].append(message)

        self.harm = collections.defaultdict(list)  # {name: [explanation]}
        self.limits = collections.defaultdict(set)  # by name
        self.applied = collections.defaultdict(list)  # {message: [write]}
        self.removed = []  # (write, name, record)
        self.counts = collections.Counter()
        for event in history.events:
            (self.on_disk if isinstance(event, Disk) else self.on_write)(event)

    def possible_conflicts(self):
        return {name for name in self.limits if self.limits[name] & CONFLICTS}

    def known(self, *key):
        if key not in self.values:
            self.values[key] = {(INITIAL, self.start.rrset(*key))}
        return self.values[key]

    def on_disk(self, event):
        old = self.replicas[event.target]
        if event.action == "backup":
            self.backups[event.target] = old.copy()
            return
        self.replicas[event.target] = (
            Replica({}, WIPED) if event.action == "wipe"
            else self.backups[event.target].copy())
        for key in old.versions:
            best = max(self.replicas, key=lambda r: r.version(*key))
            if old.is_ahead(best, *key):
                self.limits[key[0]].add(DESTROYED)

    def on_write(self, write):
        whole = updates.parse(write.data)
        update, replica = whole.visible(), self.replicas[write.target]
        version = newest_version(write)
        results = {}
        for r in whole.records:
            results[r.owner] = updates.apply_record(
                results.get(r.owner, replica.get(r.owner)), r)
        is_applied = write.rcode == NOERROR or (
            write.rcode is None and write.after_crash is not None and
            is_allowed(whole, replica) and
            all(content == frozenset(write.after_crash.get(name, ()))
                for name, content in results.items()))
        attempt = self.attempt_of(write, update, version)
        if attempt and not attempt.applied and (
                is_applied or not is_allowed(update, replica)):
            for name in update.names():
                self.note_limits(attempt, write, name)
        if not is_applied:
            return
        before = replica.copy()
        replica.contents.update(results)
        if write.mux is None:
            self.on_edit(update, replica)
        elif attempt:
            self.on_update(attempt, write, version)
        else:
            self.on_repair(write, update, before)
            self.count(whole.zone, results, before, replica)
        for name, rtype in self.values:
            if stamp_name(name) in results:
                self.on_stamp(replica, name, rtype)

    def attempt_of(self, write, update, version):
        """None unless the write is a client's update."""
        if attempt := self.attempts.get(version):
            return attempt if attempt.update == update else None
        messages = [m for m in self.sent[write.mux, update]
                    if m.begin <= write.sent]
        if not messages or (update.records and not version):
            return None
        attempt = Attempt(update, write, [
            m for m in messages if write.sent <= m.end or m.is_repeated or
            not m.has_result] or messages[-1:])
        if version:
            self.attempts[version] = attempt
        return attempt

    def on_edit(self, update, replica):
        for r in update.records:
            key = r.owner, r.rtype
            self.limits[r.owner].add(EDITED)
            self.known(*key).add((replica.version(*key), replica.rrset(*key)))

    def on_update(self, attempt, write, version):
        replica = self.replicas[write.target]
        attempt.applied.append(write)
        for message in attempt.messages:
            if bool(message.update.records) == bool(version):
                self.applied[message].append(write)
        clock_ms = min(int(m.mux_clock * 1000) for m in attempt.messages)
        for name in {r.owner for r in attempt.update.records}:
            if version >> RANDOM_BITS < clock_ms:
                self.harm[name].append(f"{version:x} is behind the clock")
            for rtype in versioned_types(attempt.update.part(name)):
                if version <= replica.version(name, rtype):
                    self.harm[name].append(f"{version:x} replaced a version "
                                           "that is not lower")
                replica.versions[name, rtype] = version
                self.known(name, rtype).add(
                    (version, replica.rrset(name, rtype)))

    def on_repair(self, write, update, before):
        replica, floor = self.replicas[write.target], self.floors[update.zone]
        # Below the floor, everything on the other targets counts as higher.
        is_rolled_back = before.marker(update.zone)[0] < floor
        for name in update.names():
            old, new = before.get(name), replica.get(name)
            self.removed += [(write, name, record) for record in old - new]
            for key in {(name, rtype) for rtype, _ in old ^ new}:
                self.counts["repairs"] += 1
                had = before.version(*key)
                higher = [v for v, rrset in self.known(*key)
                          if rrset == replica.rrset(*key) and
                          (v > had or (is_rolled_back and v == had))]
                if higher:
                    replica.versions[key] = max(
                        (v for v in higher if v <= floor), default=min(higher))
                else:
                    self.harm[name].append(
                        f"target {write.target + 1}: type {key[1]} of version "
                        f"{had:x} was replaced, but not by a higher version")

    def on_stamp(self, replica, *key):
        """A repair raises the version even if the RRset is the same."""
        version = replica.stamped(*key)
        if (version > replica.version(*key) and
                (version, replica.rrset(*key)) in self.known(*key)):
            replica.versions[key] = version

    def count(self, zone, results, before, replica):
        purged = replica.marker(zone)[1]
        self.counts["checkpoints"] += 0 < self.floors[zone] < purged
        self.floors[zone] = max(self.floors[zone], purged)
        self.counts["stamps purged"] += sum(
            updates.is_internal(name) and bool(before.get(name)) and not new
            for name, new in results.items())

    def note_limits(self, attempt, write, name):
        """Records a limit if the update was decided by a target that was
        missing a newer RRset, for a reason that the mux could not avoid."""
        replica = self.replicas[write.target]
        # With clock skew, an earlier update wins even if it changed nothing.
        version = newest_version(write) or math.inf
        for rtype in TYPES:
            ahead = {i: other.version(name, rtype)
                     for i, other in enumerate(self.replicas)
                     if other.is_ahead(replica, name, rtype) or
                     other.version(name, rtype) > version}
            if not ahead:
                continue
            newest = max(ahead.values())
            rival = self.attempts.get(newest)
            if all(self.was_unreachable(attempt, i)
                   for i in ahead if ahead[i] == newest):
                self.limits[name].add(STALE)
                if not replica.marker(attempt.update.zone)[0]:
                    self.limits[name].add(UNMARKED)
            elif rival and rival.applied[0].end > attempt.begin:
                if self.was_unreachable(rival, write.target):
                    self.limits[name].add(STALE)
                elif not (attempt.has_result and rival.has_result):
                    self.limits[name].add(LATE)
                elif not self.is_race_resolved(attempt, rival, name):
                    self.limits[name].add(RACE)

    def is_race_resolved(self, one, other, name):
        """Two updates were applied by different targets. The loser notices,
        if its mux waits for all targets, and is undone in the types that the
        winner has changed too."""
        if not one.update.records:
            return self.waits_for_all
        loser, winner = sorted((one, other),
                               key=lambda a: newest_version(a.write))
        lost, won = (set(versioned_types(a.update.part(name)))
                     for a in (loser, winner))
        return self.waits_for_all and lost <= won and all(
            self.was_sent(loser, i) for i in range(len(self.replicas)))

    def was_sent(self, attempt, target):
        form = newest_version(attempt.write), attempt.update
        return all(form) and any(
            isinstance(w, Write) and w.target == target and
            w.mux == attempt.write.mux and
            (newest_version(w), updates.parse(w.data).visible()) == form and
            any(w.sent < m.end for m in attempt.messages)
            for w in self.history.events)

    def was_unreachable(self, attempt, target):
        """True if the target had an outage or was too slow to wait for."""
        end = max(m.end for m in attempt.messages)
        limit_s = DEADLINE_S if self.was_sent(attempt, target) else STRAGGLER_S
        return end - attempt.begin >= limit_s or (
            self.history.was_unreachable(
                attempt.write.mux, target, wire.name(attempt.update.zone),
                attempt.begin, end))


def is_allowed(update, replica):
    return all(updates.is_met(replica.get(r.owner), r)
               for r in update.prerequisites)
