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
from updates import (CNAME, Update, absent, add, delete,  # noqa: E402
                     equals, exists, in_use, not_in_use, text)
from wire import A, NOERROR, SERVFAIL, TXT, YXDOMAIN  # noqa: E402

NAME = "h.example.org."
ONE, TWO = "A 192.0.2.1", "A 192.0.2.2"


def address(last):
    return add(NAME, A, bytes([192, 0, 2, last]), 60)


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

    def __init__(self):
        self.history, self.now = History(), 0

    def write(self, targets, *records, given=(), mux=0):
        self.now += 1
        data = make_update(given, records).signed(wire.GOLDEN_KEY)
        self.history.events += [Write(mux, target, data, *[self.now] * 3,
                                      NOERROR) for target in targets]

    def update(self, targets, *records, given=(), version=None):
        stamp = wire.name(f"{version or self.now + 10:016x}-1.invalid")
        self.write(targets, *records,
                   add(audit.stamp_name(NAME), CNAME, stamp, 1), given=given)
        self.history.messages.append(sent(
            self.now, self.now + 0.1, NOERROR, *records, given=given))

    def failures(self):
        found = audit.Audit(self.history, {}, 2)
        contents = [{name: dict.fromkeys(content, 60)
                     for name, content in replica.contents.items() if content}
                    for replica in found.replicas]
        return [check for _, checks, _ in checker.check_names(found, contents)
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
    site.update([0, 1], ANY_A, version=1)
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
    site.update([0], address(1), version=99)
    site.update([1], ANY_A)
    site.write([1], address(1))
    assert site.failures() == ["not linearizable"]
    site.history.outages[0, 0].append((3.5, 4.5))
    assert site.failures() == []


def test_a_wipe_excuses_the_loss_of_the_only_copy(site):
    site.history.events.append(Disk("wipe", 0))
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
