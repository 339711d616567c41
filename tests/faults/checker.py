# SPDX-License-Identifier: ISC
"""Checks a history against the guarantees of doc/design/SYNC.md 6. It knows
what clients were told and which servers applied an update, but nothing of
versions or of the rules of sync. run.py checks what needs a running mux."""
import collections
import dataclasses
import math
from typing import NamedTuple

from harness.real import ZONES
from harness.scripted.zone import apply_record
from harness.wire import DHCID, GOLDEN_KEY, NOERROR, SOA
from history import Write, stamps_in
from updates import is_internal, parse, zone_of

EMPTY = frozenset()
UPDATE_LIMIT_S = 11  # until a mux has decided an update in any case


def marker(content, zone):
    """The words of a zone's marker (doc/design/SYNC.md 4), if any."""
    return next((rdata[1:].split()
                 for _, rdata in content.get(f"_ddns-mux.{zone}", ())), [])


def has_right(content, zone):
    return b"edits" in marker(content, zone)


def is_marked(content):
    """True if each zone has a final marker, and is not being filled."""
    markers = [marker(content, zone) for zone in ZONES]
    return all(words and 0 < int(words[3], 16) <= int(words[2], 16)
               for words in markers)


def count_stamps(content):
    return sum("._ddns-mux." in name for name in content)


def different(contents):
    """contents: {name: {record: TTL}} of each target."""
    return {name for name in set().union(*contents) if not is_internal(name)
            and any(c.get(name) != contents[0].get(name) for c in contents)}


def payload(write):
    """A write without the marker, the stamps and the serial."""
    update = parse(write.data).visible()
    return update._replace(
        records=tuple(r for r in update.records if r.rtype != SOA))


def late_writes(message, equal, writes):
    """The writes of a message that the network delivered after its end. A hint
    of an earlier, equal message has the stamps of that message's write."""
    def stamps(write):
        return stamps_in(parse(write.data).records)

    until = min((other.begin for other in equal if other.begin > message.end),
                default=math.inf)
    return [write for write in writes if message.end < write.sent < until and
            not any(stamps(write) & stamps(earlier)
                    for earlier in writes if earlier.sent < message.begin)]


class Change(NamedTuple):
    """A client's update or an edit, as far as it concerns one name."""

    begin: float
    end: float
    update: object
    reached: set  # the targets that had it when it ended
    is_promised: bool  # acknowledged, or made on a source with the right
    is_edit: bool = False

    def leaves(self, record):
        """True if it adds the record, False if it deletes it, else None."""
        results = {record in self.update.result(before)
                   for before in (EMPTY, frozenset([record]))}
        return results.pop() if len(results) == 1 else None


def may_be_present(record, was_present, changes):
    """Returns whether a record may be there at the end, as a set of booleans.
    Any change may be the last, unless a promised one began after it."""
    changes = [c for c in changes if c.leaves(record) is not None]
    last = max((c.begin for c in changes if c.is_promised), default=-math.inf)
    allowed = {c.leaves(record) for c in changes if c.end >= last}
    return allowed | {was_present} if last == -math.inf else allowed


class Checker:
    def __init__(self, history, start, edit_source=None):
        """start: {name: records} of all targets before the history."""
        self.history, self.start, self.source = history, start, edit_source
        self.changes = collections.defaultdict(list)  # by name
        self.unapplied = set()  # names with a false NOERROR
        self.sent = {(m.mux, m.update.lower()) for m in history.messages}
        writes = collections.defaultdict(list)
        for write in history.writes():
            if write.mux is None:
                self.add_edit(write)
            elif write.rcode in (NOERROR, None):
                for member in self.split(write):
                    writes[write.mux, payload(member)].append(member)
        equal = collections.defaultdict(list)
        for message in history.messages:
            if message.update.records:
                equal[message.mux, message.update.lower()].append(message)
        for key, messages in equal.items():
            for message in messages:
                self.add_message(message, messages, writes[key])

    def split(self, write):
        """Returns a write for each client's update in a message of a mux. A
        repair has none, and a group has several."""
        members = [dataclasses.replace(write, data=member.signed(GOLDEN_KEY))
                   for member in parse(write.data).members()]
        if all((write.mux, payload(member)) in self.sent for member in members):
            return members
        return []

    def add(self, change):
        for name in {r.owner.lower() for r in change.update.records}:
            self.changes[name].append(
                change._replace(update=change.update.part(name)))

    def add_edit(self, write):
        self.add(Change(write.sent, write.end, payload(write), {write.target},
                        write.has_right, is_edit=True))

    def may_coalesce(self, retry, original):
        """True if an equal message may have been undecided when a retry began,
        with no update of its names in between."""
        if not 0 < retry.begin - original.begin < UPDATE_LIMIT_S:
            return False
        if original.has_result:
            return original.end > retry.begin
        return not any(
            original.end < other.begin and other.end < retry.begin and
            other.mux == retry.mux and other.has_result and
            other.update.names() & retry.update.names()
            for other in self.history.messages)

    def add_message(self, message, equal, writes):
        """equal and writes are those with the same update and mux. An update
        with an unknown outcome may take effect for as long as it reaches
        servers. A rejected update may still reach a slow server (L2)."""
        is_open = message.is_repeated or not message.has_result
        is_acknowledged = message.rcode == NOERROR
        begin, late = message.begin, []
        if is_acknowledged:
            begin = min((other.begin for other in equal
                         if self.may_coalesce(message, other)), default=begin)
        elif not is_open:
            late = late_writes(message, equal, writes)
        writes = [w for w in writes if begin <= w.sent and
                  (is_open or w.sent <= message.end)] + late
        if not writes:
            if is_acknowledged:
                self.unapplied |= message.update.names()
            return
        reached = {w.target for w in writes
                   if w.rcode == NOERROR and w.end <= message.end}
        end = max(message.end, *(w.end for w in writes if is_open), 0)
        self.add(Change(begin, end, message.update,
                        reached or {writes[0].target}, is_acknowledged))

    def is_stray(self, change):
        return change.is_edit and self.source not in (None, *change.reached)

    def lost_writes(self, contents):
        """Guarantees 1 and 2. Yields (name, record, the limit that excuses it
        or None) for each record that is missing, or that is back. In a conflict
        it is enough that one target is right."""
        conflicts = different(contents)
        names = set().union(self.start, self.changes, *contents)
        for name in sorted(n for n in names if not is_internal(n)):
            start = set(self.start.get(name, ()))
            held = [content.get(name, ()) for content in contents]
            changes = [c for c in self.changes[name]
                       if name in conflicts or not self.is_stray(c)]
            added = (c.update.result(EMPTY) for c in changes)
            for record in sorted(start.union(*held, *added)):
                allowed = may_be_present(record, record in start, changes)
                if allowed.isdisjoint(record in one for one in held):
                    yield name, record, self.limit(name, len(contents))

    def limit(self, name, ntargets):
        """The limit of doc/design/SYNC.md 7 that a name has met, if any."""
        changes, losses = self.changes[name], self.history.losses
        updates = [c for c in changes if not c.is_edit]
        unmarked = {loss.target for loss in losses if loss.keeps_records}

        def keepers(change):
            return change.reached - {loss.target for loss in losses
                                     if loss.at > change.begin}

        def are_apart(some, others):
            return any(one.begin <= other.end and one is not other and
                       keepers(one).isdisjoint(other.reached)
                       for one in some for other in others)

        edits = [c for c in changes if c.is_edit and not self.is_stray(c)]
        if any(not keepers(c) for c in updates + edits):
            return "L1 only-copy"
        start = Change(-math.inf, -math.inf, None, set(range(ntargets)), True)
        earlier = updates + ([start] if name in self.start else [])
        if are_apart(earlier, updates):
            return "L2 outdated or L3 clocks"
        is_edit_after_loss = any(loss.target in c.reached and loss.at < c.begin
                                 for c in edits for loss in losses)
        if (are_apart(updates, edits) or are_apart(edits, updates) or
                is_edit_after_loss):
            return "L5 edit-behind"
        if any(map(self.is_stray, changes)) and (
                losses or any(len(c.reached) < ntargets for c in changes
                              if not self.is_stray(c))):
            return "L6 stray-edit"
        if any(unmarked - keepers(c) for c in changes):
            return "L8 no-version"
        return None

    def may_conflict(self, name, contents, lacks_evidence=False):
        """Guarantee 3. A conflict needs an edit or L8. A source with the right
        to edit leaves one only to keep a record that was added by hand: on
        another target, or where a lease has overtaken it. Without evidence, it
        also leaves one for its own edit (L13)."""
        if self.source is not None and has_right(contents[self.source],
                                                 zone_of(name)):
            is_leased = any(rtype == DHCID for content in contents
                            for rtype, _ in content.get(name, ()))
            edits = [c for c in self.changes[name] if c.is_edit]
            if lacks_evidence and not all(map(self.is_stray, edits)):
                return True
            return any(c.update.result(EMPTY) and
                       (self.is_stray(c) or is_leased) for c in edits)
        return (any(change.is_edit for change in self.changes[name]) or
                any(loss.keeps_records for loss in self.history.losses))

    def removals(self):
        """Yields (write, name, record) for each record that a repair removed,
        unless it was edited after the transfer that the repair is based on."""
        copies = collections.defaultdict(lambda: dict(self.start))
        for event in self.history.applied_order():
            if not isinstance(event, Write):
                copies[event.target] = dict(event.content)
            elif event.rcode == NOERROR:
                update, copy = payload(event), copies[event.target]
                before = {name: frozenset(copy.get(name, ()))
                          for name in update.names()}
                copy.update(before)
                for record in update.records:
                    copy[record.owner] = apply_record(copy[record.owner],
                                                      record)
                if event.mux is not None and not self.split(event):
                    yield from ((event, name, record) for name in before
                                for record in before[name] - copy[name]
                                if not self.is_unseen(event, name))

    def is_unseen(self, repair, name):
        transfers = self.history.transfers[repair.mux, repair.target,
                                           zone_of(name)]
        read_at = max((at for at in transfers if at < repair.sent), default=0)
        return any(c.is_edit and repair.target in c.reached and c.end > read_at
                   for c in self.changes[name])
