# SPDX-License-Identifier: ISC
"""Examples that the checker and the audit must accept or reject."""
import pathlib
import sys

import pytest

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "e2e/harness")]

import audit  # noqa: E402
import checker  # noqa: E402
import wire  # noqa: E402
from clients import Message, make_update  # noqa: E402
from history import Disk, History, Write  # noqa: E402
from plan import PRINTERS, REFUSED_NAME  # noqa: E402
from updates import (CNAME, Update, absent, add, delete,  # noqa: E402
                     equals, exists, in_use, not_in_use, text)
from wire import A, NOERROR, SERVFAIL, TXT, YXDOMAIN  # noqa: E402

ZONE, NAME = "example.org.", "h.example.org."
MARKER = f"_ddns-mux.{ZONE}"
ONE, TWO = "A 192.0.2.1", "A 192.0.2.2"


def address(last):
    return add(NAME, A, bytes([192, 0, 2, last]), 60)


def hex_version(number):
    """An odd number stands for an edit version."""
    return f"{number << 16 | number % 2 * audit.EDIT_BITS:016x}"


def stamp(version, name=NAME):
    return add(audit.stamp_name(name), CNAME,
               wire.name(f"{hex_version(version)}-1.invalid"), 1)


def marker_data(synced=5, purged=4, nonce=0, flag=""):
    data = (f"ddns-mux1 1 {hex_version(synced)} {hex_version(purged)} "
            f"{nonce:x}{flag}").encode()
    return bytes([len(data)]) + data


def sent(begin, end, rcode, *records, given=(), **more):
    return Message(0, Update("example.org.", tuple(given), records),
                   begin, end, rcode, **more)


FREE, ANY_A = [not_in_use(NAME)], delete(NAME, A)
ADD_ONE = sent(1, 2, NOERROR, address(1))
CASES = {
    "no update": ([], [""], [ONE]),
    "acknowledged": ([ADD_ONE], [ONE], ["", TWO]),
    "one after the other": (
        [ADD_ONE, sent(3, 4, NOERROR, ANY_A, address(2))], [TWO],
        [ONE, "", f"{ONE}+{TWO}"]),
    "at the same time": (
        [sent(1, 4, NOERROR, ANY_A, address(1)),
         sent(2, 3, NOERROR, ANY_A, address(2))], [ONE, TWO],
        ["", f"{ONE}+{TWO}"]),
    "no response": ([sent(1, 2, None, address(1))], [ONE, ""], [TWO]),
    "unclear": ([sent(1, 2, SERVFAIL, address(1))], [ONE, ""], [TWO]),
    "timed out earlier": (
        [sent(1, 2, None, address(1)), sent(3, 4, NOERROR, ANY_A)], [""],
        [ONE]),
    "timed out concurrently": (
        [sent(1, 3, None, address(1)), sent(2, 4, NOERROR, ANY_A)],
        [ONE, ""], []),
    "refused": (
        [ADD_ONE, sent(3, 4, YXDOMAIN, address(2), given=FREE)], [ONE],
        [TWO, f"{ONE}+{TWO}"]),
    "refused, so the other one came first": (
        [sent(1, 4, NOERROR, ANY_A, address(1)),
         sent(1, 4, YXDOMAIN, address(2), given=FREE)], [ONE], [TWO]),
    "retransmitted and applied twice": (
        [sent(1, 9, NOERROR, ANY_A, is_repeated=True),
         sent(2, 3, NOERROR, address(1)),
         sent(4, 5, NOERROR, address(2), given=FREE)], [TWO, ""], [ONE]),
}


@pytest.mark.parametrize("row", CASES)
def test_possible(row):
    messages, good, bad = CASES[row]
    allowed = {"+".join(sorted(text(*record) for record in content))
               for content in checker.possible(frozenset(), [
                   part for m in messages
                   for part in checker.parts_of(m, NAME, [m])])}
    assert allowed.issuperset(good) and allowed.isdisjoint(bad)


class Site:
    """Builds the history of one mux and two targets, a second per step."""

    def __init__(self, edit_source=None):
        self.history, self.now, self.edit_source = History(), 0, edit_source

    def write(self, targets, *records, given=(), mux=0):
        self.now += 1
        data = make_update(given, records).signed(wire.GOLDEN_KEY)
        self.history.events += [Write(mux, target, data, *[self.now] * 3,
                                      NOERROR) for target in targets]

    def update(self, targets, *records, given=(), version=None):
        self.write(targets, *records, stamp(version or 2 * self.now + 10),
                   given=given)
        self.history.messages.append(sent(
            self.now, self.now + 0.1, NOERROR, *records, given=given))

    def mark(self, targets, **fields):
        self.write(targets, delete(MARKER, TXT),
                   add(MARKER, TXT, marker_data(**fields), 1))

    def lose_marker(self, target):
        self.write([target], delete(MARKER), delete(audit.stamp_name(NAME)),
                   mux=None)

    def result(self):
        found = audit.Audit(self.history, {}, 2, edit_source=self.edit_source)
        return found, [
            {name: dict.fromkeys(content, 60)
             for name, content in replica.contents.items() if content}
            for replica in found.replicas]

    def failures(self):
        return [check for _, checks, _ in checker.check_names(*self.result())
                for check in checks]


@pytest.fixture(name="site")
def fixture_site():
    """Target 1 has missed an update."""
    site = Site()
    site.update([0], address(1))
    return site


def test_a_missed_update_must_be_repaired(site):
    assert site.failures() == ["different"]
    site.write([1], address(1))
    assert site.failures() == []


def test_a_repair_in_the_wrong_direction_is_harm_even_if_undone(site):
    site.write([0], ANY_A)
    assert site.failures() == ["not linearizable", "harmed"]
    site.write([0, 1], address(1))
    assert site.failures() == ["harmed"]


def test_a_deleted_name_must_not_return(site):
    site.update([0, 1], ANY_A)
    site.write([0, 1], address(1))
    assert site.failures() == ["not linearizable", "harmed"]


def test_versions_must_rise(site):
    site.update([0, 1], ANY_A, version=2)
    assert site.failures() == ["harmed"]


def test_an_acknowledged_update_must_reach_a_server(site):
    site.update([], address(1))
    assert "never applied" in site.failures()


def test_a_stale_target_may_decide_only_during_an_outage(site):
    site.update([1], address(2), given=FREE)
    site.write([0], ANY_A, address(2))
    assert site.failures() == ["not linearizable"]
    site.history.outages[0, 0].append((1.2, 1.4))
    assert site.failures() == []
    site.history.reads[0, 0, wire.name("example.org")].append(1.5)
    assert site.failures() == ["not linearizable"]


def test_clock_skew_may_reorder_updates_only_during_an_outage(site):
    site.write([1], address(1))
    site.update([0], address(1), version=98)
    site.update([1], ANY_A)
    site.write([1], address(1))
    assert site.failures() == ["not linearizable"]
    site.history.outages[0, 0].append((3.5, 4.5))
    assert site.failures() == []


def test_a_wipe_excuses_the_loss_of_the_only_copy(site):
    site.history.events.append(Disk("wipe", 0))
    assert site.failures() == []


def test_a_hint_may_bring_back_a_name_whose_deletion_was_destroyed(site):
    site.update([0], ANY_A)
    site.lose_marker(0)
    site.write([1, 0], address(1), stamp(12))
    assert site.failures() == []


def test_a_wipe_must_not_spread(site):
    site.write([1], address(1))
    site.history.events.append(Disk("wipe", 0))
    site.write([1], ANY_A)
    assert site.failures() == ["not linearizable", "harmed"]


def test_an_edit_by_hand_must_be_left_alone(site):
    site.write([1], address(1))
    site.write([1], address(2), mux=None)
    assert site.failures() == []
    site.write([1], ANY_A, address(1))
    assert site.failures() == ["harmed"]


def test_a_version_must_follow_the_clock_unless_that_was_set_back(site):
    site.write([1], address(1))
    site.history.messages[0].mux_clock = 100
    assert site.failures() == ["harmed"]
    site.history.clock_resets[0].append((1, 0))
    assert site.failures() == []


# Direct edits


@pytest.fixture(name="pair")
def fixture_pair():
    """Both targets have version 12 of NAME. Target 1 has the right to edit."""
    pair = Site(edit_source=0)
    pair.mark([1])
    pair.mark([0], flag=" edits")
    pair.update([0, 1], address(1), version=12)
    return pair


def copy_edit(pair, source, *records, version=13):
    pair.write([source], stamp(version))
    pair.write([1 - source], ANY_A, *records, stamp(version))


@pytest.mark.parametrize("target, last", [(0, 2), (1, 1)])
def test_with_the_right_the_source_must_prevail(pair, target, last):
    pair.write([target], ANY_A, address(2), mux=None)
    assert pair.failures() == ["different"]
    copy_edit(pair, 0, address(last))
    assert pair.failures() == []


def test_only_edits_get_edit_versions(pair, site):
    pair.write([0], ANY_A, address(2), mux=None)
    copy_edit(pair, 0, address(2), version=14)
    site.update([0, 1], ANY_A, version=21)
    assert pair.failures() == site.failures() == ["harmed"]


@pytest.mark.parametrize("target, last", [(0, 1), (1, 2)])
def test_another_target_must_not_prevail(pair, target, last):
    pair.write([target], ANY_A, address(2), mux=None)
    copy_edit(pair, 1, address(last))
    assert pair.failures() == ["harmed"]


def test_without_the_right_an_edit_is_a_conflict(pair):
    pair.lose_marker(0)
    pair.write([0], stamp(12))
    pair.mark([0])
    pair.write([0], ANY_A, address(2), mux=None)
    assert pair.failures() == []
    copy_edit(pair, 0, address(2))
    assert pair.failures() == ["harmed"]


def test_an_edit_must_not_beat_an_update_that_the_source_lacks(pair):
    pair.update([1], ANY_A, address(2), version=20)
    pair.write([0], address(3), mux=None)
    copy_edit(pair, 0, address(1), address(3), version=21)
    assert pair.failures() == ["harmed"]


def test_a_loss_on_the_source_is_not_an_edit(pair):
    pair.history.events.append(Disk("backup", 0))
    pair.update([0, 1], ANY_A, version=20)
    pair.history.events.append(Disk("restore", 0))
    copy_edit(pair, 0, address(1), version=21)
    assert pair.failures() == ["not linearizable", "harmed"]


@pytest.mark.parametrize("count, failures", [(10, []), (11, ["harmed"])])
def test_a_mass_deletion_must_not_spread(pair, count, failures):
    records = PRINTERS[:count]
    deletions = [delete(r.owner, A) for r in records]
    stamps = [stamp(7, r.owner) for r in records]
    pair.write([0, 1], *records, mux=None)
    pair.write([0], *deletions, mux=None)
    pair.write([0], *stamps)
    pair.write([1], *deletions, *stamps)
    assert pair.failures() == failures


def test_only_the_source_may_get_the_right(pair):
    pair.mark([1], flag=" edits")
    assert pair.failures() == ["harmed"]


def test_the_right_must_not_be_withdrawn_without_cause(pair):
    assert ZONE not in checker.without_right(*pair.result())
    pair.mark([0])
    assert pair.failures() == ["harmed"]
    assert ZONE in checker.without_right(*pair.result())


@pytest.mark.parametrize("compared_at, failures", [
    (2.5, ["different"]), (3.5, ["different", "harmed"])])
def test_the_right_must_not_be_granted_in_a_conflict(compared_at, failures):
    site = Site(edit_source=0)
    site.mark([0, 1])
    site.update([0, 1], address(1))
    site.write([0], address(2), mux=None)
    for target in 0, 1:
        site.history.transfers[0, target, ZONE].append(compared_at)
    site.mark([0], flag=" edits")
    assert site.failures() == failures


# Lost markers and refusals


@pytest.mark.parametrize("synced, removed", [(0, 1), (5, 0)],
                         ids=["fill", "hint"])
def test_the_guard_tells_a_fill_from_a_hint(pair, synced, removed):
    pair.mark([1], synced=0)
    pair.update([0], ANY_A, version=20)
    pair.write([1], ANY_A, stamp(20),
               given=[equals(MARKER, TXT, marker_data(synced))])
    assert len(pair.result()[0].removed) == removed


def test_a_joining_copy_takes_no_updates_beside_a_current_one(pair):
    pair.mark([1], synced=0, nonce=30)
    pair.update([0, 1], ANY_A, version=40)
    assert pair.failures() == ["harmed"]
    pair.history.disabled[0, 0].append((0, pair.now))
    assert pair.failures() == []


@pytest.mark.parametrize("synced, failures", [(0, ["harmed"]), (5, [])],
                         ids=["joining", "joined"])
def test_records_without_a_version_outlast_the_fill(pair, synced, failures):
    pair.update([0], ANY_A, address(2), version=20)
    pair.lose_marker(1)
    pair.mark([1], synced=synced)
    pair.write([1], ANY_A, address(2), stamp(20))
    assert pair.failures() == failures


def test_the_source_may_remove_what_a_joining_copy_has_brought(pair):
    pair.update([0], ANY_A, version=20)
    pair.write([0], delete(audit.stamp_name(NAME)))
    pair.mark([0], synced=25, purged=22, flag=" edits")
    pair.lose_marker(1)
    pair.mark([1], synced=25, purged=22)
    assert pair.failures() == ["different"]
    copy_edit(pair, 0, version=27)
    assert pair.failures() == []


def test_what_an_unmarked_copy_lacks_must_not_be_deleted(pair):
    pair.lose_marker(0)
    pair.write([0], ANY_A, mux=None)
    copy_edit(pair, 0)
    assert pair.failures() == ["harmed"]


def test_a_refusal_excuses_one_rrset_on_bind():
    def different(*held):
        return checker.different(checker.without_refused(
            [{REFUSED_NAME: dict.fromkeys(content, 60)} for content in held],
            ("Bind", "Knot")))
    assert not different(CONTENTS["text"], CONTENTS["text"] | CONTENTS[ONE])
    assert different(CONTENTS["nothing"], CONTENTS["text"] | CONTENTS[ONE])
    assert different(CONTENTS[ONE], CONTENTS["nothing"])


CONTENTS = {"nothing": frozenset(), "text": frozenset([(TXT, b"\1x")]),
            ONE: frozenset([(A, bytes([192, 0, 2, 1]))]),
            TWO: frozenset([(A, bytes([192, 0, 2, 2]))])}


@pytest.mark.parametrize("prerequisite, is_met_by", [
    (in_use(NAME), ["text", ONE, TWO]), (not_in_use(NAME), ["nothing"]),
    (exists(NAME, A), [ONE, TWO]), (absent(NAME, A), ["nothing", "text"]),
    (equals(NAME, A, bytes([192, 0, 2, 1])), [ONE])])
def test_prerequisites(prerequisite, is_met_by):
    update = Update("example.org.", (prerequisite,), ())
    assert is_met_by == [text for text, content in CONTENTS.items()
                         if update.is_allowed(content)]


def test_hint_is_ordered_after_the_write_that_it_requires():
    def write(at, old, new):
        guard = equals(stamp(old).owner, CNAME, stamp(old).rdata)
        data = Update(ZONE, (guard,), (stamp(new),)).signed(wire.GOLDEN_KEY)
        return Write(0, 0, data, at, at, 9, NOERROR)
    history = History()
    history.events = third, second, first = [
        write(1, 3, 4), write(2, 2, 3), write(3, 1, 2)]
    assert history.applied_order() == [first, second, third]
