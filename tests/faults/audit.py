# SPDX-License-Identifier: ISC
"""Replays the history on a model of each target, and checks after every write
that sync does no harm:

* only an update that a client sent creates a version, and only for the types
  that it names; that version follows the clock, and exceeds what it replaces;
* the exception is an RRset that was edited by hand, or that a joining copy has
  brought: it may get an edit version on the source, while that has the right to
  edit;
* any other write replaces an RRset only by a higher version of that RRset;
* the right is neither granted during a conflict, nor withdrawn without a cause;
* a joining copy keeps its records that have no version, and takes no updates
  unless the current copies are disabled.

The model remembers versions after their stamps are purged. It also notes the
names that met one of the limits in doc/CONSISTENCY.md."""
import base64
import collections
import dataclasses
import functools
import hashlib
import math
from typing import NamedTuple

import updates
import wire
from history import Disk, Write
from wire import A, AAAA, ANY, DHCID, IN, NOERROR, PTR, SOA, TXT
from zone import apply_record, evaluate

TYPES = A, AAAA, DHCID, PTR, TXT
EMPTY = frozenset()
WIPED, INITIAL = -1, 0  # versions of RRsets that no client has written
RANDOM_BITS = 22
EDIT_BITS = 0xffff  # set in an edit version; all others are even
DEADLINE_S = 0.4  # client_deadline_ms
STRAGGLER_S = DEADLINE_S / 2  # a mux does not wait longer for a stamp
DELETIONS_ALLOWED = 10  # names, in one direct edit
# A pass has up to two transfers, and during a reload a mux runs two passes.
PASS_TRANSFERS = 4

# The limits
STALE = "only stale targets reachable"
LATE = "race with an unanswered update"
RACE = "simultaneous updates through two muxes"
DESTROYED = "only copy destroyed"
EDITED = "edited by hand"
OWN = "records of a copy without its marker"
CONFLICTS = {EDITED, OWN}  # may leave the targets different


class Marker(NamedTuple):
    synced: int = 0
    purged: int = 0
    nonce: int = 0
    has_right: bool = False

    @property
    def is_joining(self):
        return self.synced < self.purged


def marker_of(contents, zone):
    for _, rdata in contents.get(f"_ddns-mux.{zone}", ()):
        words = rdata[1:].split()
        return Marker(*(int(word, 16) for word in words[2:5]),
                      words[5:] == [b"edits"])
    return Marker()


def guard_of(write):
    """The marker that a write requires. The order of delivery does not show
    it: a hint can arrive just before that marker, and be applied after it."""
    update = updates.parse(write.data)
    return marker_of({r.owner: [(r.rtype, r.rdata)]
                      for r in update.prerequisites if r.rdata}, update.zone)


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


def versions_of(write):
    return {version for r in updates.parse(write.data).records
            if r.rtype == updates.CNAME and r.rdata
            for version in parse_stamp(r.rdata).values()}


def newest_version(write):
    return max(versions_of(write), default=None)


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
        return marker_of(self.contents, zone)

    def claimed(self, name, rtype):
        """The version according to the stamp and the marker; 0 if none."""
        marker = self.marker(updates.zone_of(name))
        return max(self.stamped(name, rtype), min(marker.synced, marker.purged))

    def is_own(self, name, rtype):
        """True for records that have no version, as the marker is missing."""
        return (bool(self.rrset(name, rtype)) and
                self.stamped(name, rtype) == WIPED and
                not self.marker(updates.zone_of(name)).synced)

    def keys(self, zone):
        return [(name, rtype) for name, content in self.contents.items()
                if name.endswith(zone) and not updates.is_internal(name)
                for rtype in {rtype for rtype, _ in content}]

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
    def __init__(self, history, start, targets, waits_for_all=True,
                 edit_source=None, new_target=None):
        self.waits_for_all, self.edit_source = waits_for_all, edit_source
        self.new_target = new_target  # which a reload adds
        self.history, self.start = history, Replica(start)
        self.replicas = [self.start.copy() for _ in range(targets)]
        self.backups, self.attempts = {}, {}
        self.values = {}  # {(name, type): {(version, RRset)}}
        self.floors = collections.Counter()
        self.sync_versions = set()  # of markers, and of stamps without data
        self.edits = {}  # {(name, type): the write that made it differ}
        self.deleted = collections.defaultdict(set)  # {edit: names it spread}
        self.changed_at = collections.Counter()  # by name; None: all names
        self.losses = set()  # zones in which the right may be withdrawn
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
        for event in history.applied_order():
            (self.on_disk if isinstance(event, Disk) else self.on_write)(event)

    def possible_conflicts(self):
        return set(filter(self.conflict_limits, list(self.limits)))

    def conflict_limits(self, name):
        """No difference may remain while the source has the right to edit."""
        limits = self.limits[name] & CONFLICTS
        if limits and self.has_right(updates.zone_of(name)):
            return set()
        return limits

    def has_right(self, zone):
        return (self.edit_source is not None and
                self.replicas[self.edit_source].marker(zone).has_right)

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
        self.note_loss(old, event.at)

    def on_marker_lost(self, write, zone):
        """The zone keeps only the versions that are in its stamps."""
        replica = self.replicas[write.target]
        old = replica.copy()
        names = {*replica.contents, *(name for name, _ in self.values)}
        for name in names:
            if name.endswith(zone) and not updates.is_internal(name):
                for key in ((name, rtype) for rtype in TYPES):
                    replica.versions[key] = min(replica.version(*key),
                                                replica.stamped(*key))
        self.note_loss(old, write.end)
        if not any(r.marker(zone).synced for r in self.replicas):
            self.floors[zone] = 0
            for key in self.differing(zone):
                self.limits[key[0]].add(OWN)

    def differing(self, zone):
        return {key for replica in self.replicas for key in replica.keys(zone)
                if len({other.rrset(*key) for other in self.replicas}) > 1}

    def note_loss(self, old, at):
        """The last copy of a version is gone. An earlier version may prevail
        then, even one that only a hint has kept."""
        self.changed_at[None] = at
        for key in old.versions:
            best = max(replica.version(*key) for replica in self.replicas)
            earlier = {rrset for version, rrset in self.known(*key)
                       if best <= version < old.version(*key)}
            earlier.update(r.rrset(*key) for r in self.replicas
                           if r.version(*key) == best)
            if best < old.version(*key) and earlier != {old.rrset(*key)}:
                self.limits[key[0]].add(DESTROYED)

    def on_write(self, write):
        whole = updates.parse(write.data)
        # A repair may raise the serial, which each server keeps for itself.
        whole = whole._replace(
            records=tuple(r for r in whole.records if r.rtype != SOA))
        update, replica = whole.visible(), self.replicas[write.target]
        version = newest_version(write)
        results = {}
        for r in whole.records:
            results[r.owner] = apply_record(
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
        for r in update.records:
            self.changed_at[r.owner] = write.end
        if write.mux is None and update.records:
            self.on_edit(write, update, before)
        elif write.mux is None:
            self.on_marker_lost(write, whole.zone)
        elif attempt:
            self.on_update(attempt, write, version, before)
        else:
            if write.target == self.edit_source:
                self.note_lacking(whole.zone, before)
            if not update.records:
                self.on_metadata(write, whole.zone, before)
            self.on_repair(write, update, before)
            self.check_own(write, update, before)
            self.keep_own(write, whole.zone, before)
            self.count(whole.zone, results, before, replica)
        for name, rtype in self.values:
            if stamp_name(name) in results:
                self.on_stamp(replica, name, rtype)

    def attempt_of(self, write, update, version):
        """None unless the write is a client's update."""
        if attempt := self.attempts.get(version):
            # The fill of a joining copy can look just like the update.
            is_fill = guard_of(write).is_joining and any(
                w.delivered < write.sent for w in attempt.applied)
            return attempt if attempt.update == update and not is_fill else None
        if version in self.sync_versions:
            return None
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

    def highest_version(self, replica, *key):
        """The highest version that has the replica's RRset, and that its
        metadata covers. A purged stamp is not copied if the data is equal."""
        return max([replica.version(*key), *(
            version for version, rrset in self.known(*key)
            if rrset == replica.rrset(*key) and
            0 < replica.claimed(*key) >= version)])

    def on_edit(self, write, update, before):
        replica = self.replicas[write.target]
        for key in {(r.owner, r.rtype) for r in update.records}:
            self.limits[key[0]].add(EDITED)
            self.edits[key] = write
            replica.versions[key] = self.highest_version(before, *key)
            self.known(*key).add((replica.version(*key), replica.rrset(*key)))
        if len(update.names()) > DELETIONS_ALLOWED:
            self.losses.add(update.zone)

    def note_lacking(self, zone, source):
        """With a deletion, what the source has missed counts as lost too. What
        a client has deleted, and another target has missed, does not."""
        if zone in self.losses or not any(
                updates.zone_of(name) == zone for name, _ in self.edits):
            return
        lacking = {key[0] for key in self.differing(zone)
                   if not source.rrset(*key) and any(
                       other.rrset(*key) and
                       other.claimed(*key) >= source.claimed(*key)
                       for other in self.replicas)}
        if len(lacking) > DELETIONS_ALLOWED:
            self.losses.add(zone)

    def on_metadata(self, write, zone, before):
        """A mux has written a marker or stamps, but no data."""
        replica = self.replicas[write.target]
        old, new = before.marker(zone), replica.marker(zone)
        self.sync_versions |= {new.synced, new.purged, *versions_of(write)}
        if new.has_right and not old.has_right:
            self.on_grant(write, zone)
        elif old.has_right and not new.has_right:
            self.counts["rights withdrawn"] += 1
            if zone not in self.losses and old.synced >= self.floors[zone]:
                self.harm[zone].append("the right was withdrawn without cause")
        if write.target == self.edit_source and old.has_right:
            for key in self.edits:
                if replica.stamped(*key) > max(before.stamped(*key), 0):
                    self.on_edit_version(replica, before, *key)

    def on_grant(self, write, zone):
        """A conflict that arose after the comparison began is no objection."""
        if write.target != self.edit_source:
            self.harm[zone].append(f"target {write.target + 1} got the right")
        transfers = [[at for at in self.history.transfers[write.mux, i, zone]
                      if at < write.sent] for i in range(len(self.replicas))]
        compared_at = min(min(times[-PASS_TRANSFERS:], default=math.inf)
                          for times in transfers)
        configured = [replica for i, replica in enumerate(self.replicas)
                      if transfers[i] or i != self.new_target]
        for key in self.differing(zone):
            changed_at = max(self.changed_at[key[0]], self.changed_at[None])
            versions = {replica.claimed(*key) for replica in configured}
            rrsets = {replica.rrset(*key) for replica in configured}
            if (changed_at < compared_at and len(versions) == 1 and
                    len(rrsets) > 1):
                self.harm[key[0]].append("the right was granted in a conflict")

    def on_edit_version(self, source, before, *key):
        """The source has the right, and an edited RRset gets a new version.
        If that is not legitimate, the model ignores it, so that a repair which
        relies on it is harm."""
        version, had = source.stamped(*key), self.highest_version(before, *key)
        beats_client = any(
            had < other.version(*key) < version and
            other.version(*key) in self.attempts and
            other.rrset(*key) != source.rrset(*key) for other in self.replicas)
        deleted = self.deleted[self.edits[key]]
        if not source.rrset(*key):
            deleted.add(key[0])
        if not (version & EDIT_BITS != EDIT_BITS or beats_client or
                len(deleted) > DELETIONS_ALLOWED):
            self.counts["versions of edits"] += 1
            self.known(*key).add((version, source.rrset(*key)))

    def check_own(self, write, update, before):
        replica = self.replicas[write.target]
        for name in update.names():
            for rtype, _ in before.get(name) - replica.get(name):
                if (before.is_own(name, rtype) and
                        before.marker(update.zone).is_joining):
                    self.harm[name].append(
                        f"target {write.target + 1}: type {rtype} was replaced "
                        "while the copy was joining")

    def keep_own(self, write, zone, before):
        """Records without a version get the one that a repair claims for them.
        If they differ from another target's, they are like an edit."""
        replica = self.replicas[write.target]
        if before.marker(zone).synced:
            return
        for key in before.keys(zone):
            rrset = replica.rrset(*key)
            if before.rrset(*key) != rrset:
                continue
            # A stamp below the floor counts as none.
            if (before.claimed(*key) < before.marker(zone).purged <=
                    replica.claimed(*key) and
                    any(other.rrset(*key) != rrset for other in self.replicas)):
                self.limits[key[0]].add(OWN)
                self.edits.setdefault(key, write)
            if (before.is_own(*key) and not replica.is_own(*key) and
                    before.version(*key) == WIPED):
                version = max(v for v, _ in self.known(*key)
                              if v <= replica.claimed(*key))
                if any(other.rrset(*key) != rrset and not other.is_own(*key)
                       for other in self.replicas):
                    self.limits[key[0]].add(OWN)
                    self.edits.setdefault(key, write)
                replica.versions[key] = version
                self.known(*key).add((version, rrset))

    def on_update(self, attempt, write, version, before):
        replica = self.replicas[write.target]
        attempt.applied.append(write)
        for message in attempt.messages:
            if bool(message.update.records) == bool(version):
                self.applied[message].append(write)
        clock_ms = int(1000 * min([
            *(m.mux_clock for m in attempt.messages),
            *(clock for at, clock
              in self.history.clock_resets[attempt.write.mux]
              if attempt.begin <= at <= write.sent)]))
        zone = attempt.update.zone
        is_misplaced = before.marker(zone).is_joining and any(
            other.marker(zone).synced >= self.floors[zone] > 0 and
            not self.history.was_disabled(write.mux, i, attempt.begin,
                                          write.sent)
            for i, other in enumerate(self.replicas))
        for name in {r.owner for r in attempt.update.records}:
            if is_misplaced:
                self.harm[name].append(f"{version:x} went to a joining copy")
            if version % 2 == 1:
                self.harm[name].append(f"{version:x} is odd")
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
        is_rolled_back = before.marker(update.zone).synced < floor
        for name in update.names():
            old, new = before.get(name), replica.get(name)
            self.removed += [(write, name, record) for record in old - new
                             if not self.is_unseen(write, name, record[0])]
            for key in {(name, rtype) for rtype, _ in old ^ new}:
                self.counts["repairs"] += 1
                had, copies = before.version(*key), {replica.rrset(*key)}
                if key in self.edits:  # which may have followed the transfer
                    copies.add(frozenset(
                        r for r in update.part(name).result(EMPTY)
                        if r[0] == key[1]))
                higher = [v for v, rrset in self.known(*key)
                          if rrset in copies and
                          (v > had or (is_rolled_back and v == had))]
                if higher:
                    replica.versions[key] = max(
                        (v for v in higher if v <= floor), default=min(higher))
                    self.known(*key).add(
                        (replica.version(*key), replica.rrset(*key)))
                else:
                    self.harm[name].append(
                        f"target {write.target + 1}: type {key[1]} of version "
                        f"{had:x} was replaced, but not by a higher version")

    def is_unseen(self, repair, *key):
        """True if the RRset was edited on the target after the transfer on
        which the repair is based began. Its records cannot be logged."""
        edit, zone = self.edits.get(key), updates.zone_of(key[0])
        if edit is None or edit.target != repair.target:
            return False
        transfers = self.history.transfers[repair.mux, repair.target, zone]
        return edit.end > max((at for at in transfers if at < repair.sent),
                              default=math.inf)

    def on_stamp(self, replica, *key):
        """A repair raises the version even if the RRset is the same, or was
        the same until an edit that followed the transfer."""
        version = replica.stamped(*key)
        if (key in self.edits and
                any(v == version for v, _ in self.known(*key))):
            self.known(*key).add((version, replica.rrset(*key)))
        if (version > replica.version(*key) and
                (version, replica.rrset(*key)) in self.known(*key)):
            replica.versions[key] = version

    def count(self, zone, results, before, replica):
        purged = replica.marker(zone).purged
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
    return evaluate(update.prerequisites, replica.get) == NOERROR
