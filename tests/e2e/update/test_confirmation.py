# SPDX-License-Identifier: ISC
"""Aggregation of the targets' results into one response."""
import contextlib
import itertools
import re
import types

import pytest

from harness.mux import ENDLESS_MS, NO_RATE_LIMIT, SHORT_MS, Mux
from harness.scripted import fake
from harness.scripted.fake import FakeTarget, Gate, after, drop, ok, rcode
from harness.wire import (FORMERR, NOERROR, NOTAUTH, NOTZONE, NXDOMAIN, NXRRSET,
                          REFUSED, SERVFAIL, YXDOMAIN, YXRRSET, ZONE, address,
                          kea_updates, message, sign)
from harness.wire.expect import SIGNED, check
from harness.wire.kea_updates import NO_RESULT, aggregate

pytestmark = pytest.mark.protocol
STRATEGIES = ["all", "available", "any", 2]
LABELS = "abc"


def need(strategy, count):
    """The number of confirmations required of count targets."""
    return {"all": count, "available": 1, "any": 1}.get(strategy, strategy)


class EnvCache:
    """Caches a daemon and its targets for each combination of settings. By
    default nothing times out, so only the targets' results decide."""

    def __init__(self, stack):
        self.stack, self.made = stack, {}

    def get(self, count, strategy="all", unconfirmed="silent",
            timeout_ms=ENDLESS_MS, deadline_ms=ENDLESS_MS):
        settings = (count, strategy, unconfirmed, timeout_ms, deadline_ms)
        if settings not in self.made:
            self.made[settings] = self._make(*settings)
        env = self.made[settings]
        for target in env.targets:
            target.reset()
        return env

    def _make(self, count, strategy, unconfirmed, timeout_ms, deadline_ms):
        enter = self.stack.enter_context
        created = [enter(FakeTarget(label)) for label in LABELS[:count]]
        daemon = enter(Mux(
            [t.config(timeout_ms=timeout_ms) for t in created],
            require_confirmation=strategy, unconfirmed=unconfirmed,
            client_deadline_ms=deadline_ms, **NO_RATE_LIMIT))
        return types.SimpleNamespace(mux=daemon, targets=created, client=None)


@pytest.fixture(scope="module", name="envs")
def fixture_envs():
    with contextlib.ExitStack() as stack:
        yield EnvCache(stack)


def send(env, kind, *behaviours):
    """Sets the targets' behaviours, sends an update and returns it. A new
    client socket identifies the update in the log."""
    for target, behaviour in zip(env.targets, behaviours):
        target.reset(behaviour)
    request = kea_updates.fresh(kind)
    env.start = env.mux.mark()
    env.client = env.mux.udp_client()
    env.client.send(request)
    return request


# An unsigned refusal is invalid, and over TCP it fails the request at once.
fail = fake.custom_reply(rcode=REFUSED, signed=False)


def behaviour_of(outcome):
    return fail if outcome == NO_RESULT else rcode(outcome)


def expect(env, request, code):
    """Checks for one response with this RCODE, or for none if code is None.
    Returns the update's log line."""
    if code is not None:
        check(env.client.receive(), request, SIGNED(code))
    line = env.mux.wait_update(env.client, start=env.start)
    assert env.client.pending() == [], "more than one response"
    logged = re.search(r"rcode=(\S+)", line)[1]
    assert (logged == "none") == (code is None), line
    return line


def run(envs, kind, outcomes, strategy, unconfirmed="silent"):
    env = envs.get(len(outcomes), strategy, unconfirmed)
    request = send(env, kind, *map(behaviour_of, outcomes))
    code = aggregate(kind, outcomes, need(strategy, len(outcomes)), unconfirmed)
    return expect(env, request, code)


def case_id(value):
    return "-".join(str(v) for v in value) if isinstance(
        value, tuple) else str(value)


def combinations(codes, sizes=(1, 2, 3)):
    """Yields result tuples: all orders for up to two targets, one for three."""
    for size in sizes:
        pick = (itertools.product(codes, repeat=size) if size < 3 else
                itertools.combinations_with_replacement(codes, size))
        yield from pick


# The RCODE for each strategy and combination of results


@pytest.mark.parametrize("outcomes,strategy", [
    (outcomes, strategy)
    for outcomes in combinations([NOERROR, REFUSED, NO_RESULT])
    for strategy in STRATEGIES
    if need(strategy, len(outcomes)) <= len(outcomes)], ids=case_id)
def test_rcode_follows_the_confirmation_policy(envs, outcomes, strategy):
    run(envs, "simple-add", outcomes, strategy)


@pytest.mark.parametrize("outcomes", [
    (NO_RESULT,), (NO_RESULT, NO_RESULT), (NOERROR, NO_RESULT),
    (NO_RESULT, REFUSED), (NOERROR, NOERROR, NO_RESULT),
    (NO_RESULT, NO_RESULT, NO_RESULT)], ids=case_id)
def test_unconfirmed_update_gets_servfail(envs, outcomes):
    run(envs, "simple-add", outcomes, "all", "servfail")


@pytest.mark.parametrize("strategy", STRATEGIES, ids=str)
@pytest.mark.parametrize("code", range(16))
def test_unanimous_rcode_is_returned(envs, code, strategy):
    run(envs, "simple-add", (code, code), strategy)


@pytest.mark.parametrize("kind", kea_updates.SHAPES)
def test_no_step_of_kea_gets_another_rcode(envs, kind):
    """The expected RCODE is that of the targets, and not that of a model."""
    env = envs.get(2)
    for code in NOERROR, REFUSED, *kea_updates.PREREQ_RCODES:
        expect(env, send(env, kind, rcode(code), rcode(code)), code)


@pytest.mark.parametrize("outcomes", [
    (REFUSED, FORMERR), (NOERROR, FORMERR), (NOTZONE, NOTAUTH),
    (SERVFAIL, NOERROR), (12, REFUSED), (12, NOERROR),
    (REFUSED, REFUSED, FORMERR), (NOERROR, REFUSED, FORMERR),
    (NOERROR, NOERROR, FORMERR), (SERVFAIL, SERVFAIL, NOERROR),
    (NOTAUTH, NOERROR, NOERROR), (NOTZONE, NOERROR, NOERROR),
    (REFUSED, NOTAUTH, NOTZONE), (YXDOMAIN, NOERROR), (YXDOMAIN, NO_RESULT)],
    ids=case_id)
@pytest.mark.parametrize("strategy", STRATEGIES, ids=str)
def test_error_rcodes_are_aggregated(envs, outcomes, strategy):
    run(envs, "simple-add", outcomes, strategy)


def precedence_cases():
    for kind, order in kea_updates.PRECEDENCE.items():
        for outcomes in combinations(sorted(order), sizes=(2, 3)):
            yield kind, outcomes


# All targets are required, so every result is considered.


@pytest.mark.parametrize("kind,outcomes", list(precedence_cases()), ids=case_id)
def test_prerequisite_rcodes_follow_precedence(envs, kind, outcomes):
    run(envs, kind, outcomes, len(outcomes))


@pytest.mark.parametrize("outcomes,strategy", [
    ((YXDOMAIN, NO_RESULT), "all"), ((YXDOMAIN, NO_RESULT), 2),
    ((NOERROR, NO_RESULT), "any"), ((YXDOMAIN, REFUSED), "all"),
    ((YXDOMAIN, REFUSED), 2), ((NOERROR, YXDOMAIN, NO_RESULT), 2),
    ((YXDOMAIN, NO_RESULT), "available"), ((YXDOMAIN, REFUSED), "available"),
    ((YXDOMAIN, REFUSED, NO_RESULT), "any")], ids=case_id)
def test_prerequisite_rcode_needs_confirmation(envs, outcomes, strategy):
    run(envs, "add", outcomes, strategy)


@pytest.mark.parametrize("outcomes", list(itertools.product(
    [NOERROR, YXRRSET, NXDOMAIN, NXRRSET], repeat=2)), ids=case_id)
def test_other_updates_get_the_first_prerequisite_error(envs, outcomes):
    """Here, "first" refers to the order of the targets in the configuration."""
    run(envs, "other", outcomes, 2)


def test_rcode_mismatch_is_logged_with_target_names(envs):
    env = envs.get(2, 2)
    request = send(env, "add", ok, rcode(YXDOMAIN))
    line = expect(env, request, YXDOMAIN)
    assert re.search(r"rcode=YXDOMAIN a=NOERROR/\d+ms b=YXDOMAIN/\d+ms"
                     ".*RCODE mismatch", line)


def test_update_applied_without_a_response_is_logged(envs):
    """The line shows which targets applied the update."""
    env = envs.get(2, 2)
    line = expect(env, send(env, "simple-add", ok, fail), None)
    assert re.search("a=NOERROR/.* b=unsigned/.*not confirmed", line), line
    line = expect(env, send(env, "simple-add", ok, rcode(REFUSED)), REFUSED)
    assert re.search("a=NOERROR/.* b=REFUSED/.*not applied by every", line)


def test_completed_update_is_logged(envs):
    """The line includes the timeout that the client did not wait for."""
    env = envs.get(2, "available", timeout_ms=SHORT_MS, deadline_ms=400)
    request = send(env, "simple-add", ok, drop)
    line = expect(env, request, NOERROR)
    assert re.search(r"key=key\.example\. zone=example\.test\. name=\S+ "
                     r"records=\d+ strategy=available rcode=NOERROR "
                     r"a=NOERROR/\d+ms b=timeout/\d+ms", line), line


# Response timing: the client does not wait for targets that are not required


IMMEDIATE = [
    # kind, strategy, target results (None: pending), client's RCODE
    ("simple-add", "any", (NOERROR, None), NOERROR),
    ("simple-add", "any", (None, None, NOERROR), NOERROR),
    ("simple-add", "any", (REFUSED, NOERROR, None), NOERROR),
    ("simple-add", 2, (NOERROR, None, NOERROR), NOERROR),
    ("add", "any", (YXDOMAIN, None), YXDOMAIN),
    ("add", 2, (YXDOMAIN, None, NOERROR), YXDOMAIN),
    ("remove-1", "any", (NOERROR, None), NOERROR),
    ("replace", "any", (NXRRSET, None), NXRRSET),
    ("remove-2", 2, (NXRRSET, NOERROR, None), NOERROR),
    ("other", "any", (YXRRSET, None), YXRRSET),
    ("other", 2, (NXDOMAIN, NOERROR, None), NXDOMAIN),
]


@pytest.mark.parametrize("kind,strategy,outcomes,code", IMMEDIATE, ids=case_id)
def test_response_is_sent_once_confirmed(envs, kind, strategy, outcomes,
                                         code):
    """The remaining targets have not responded yet."""
    gate = Gate()
    env = envs.get(len(outcomes), strategy)
    request = send(env, kind, *[
        gate if o is None else rcode(o) for o in outcomes])
    check(env.client.receive(), request, SIGNED(code))
    gate.wait()
    gate.open()


WAITING = [
    # kind, strategy, early results, last result, client's RCODE
    ("simple-add", "any", (REFUSED, None), NOERROR, NOERROR),
    ("simple-add", "available", (REFUSED, None), NOERROR, NOERROR),
    ("simple-add", "available", (REFUSED, None), REFUSED, REFUSED),
    ("simple-add", "available", (FORMERR, None), REFUSED, FORMERR),
    ("simple-add", "available", (SERVFAIL, None), NOERROR, NOERROR),
    ("add", "available", (NOERROR, None), YXDOMAIN, YXDOMAIN),
    ("add", "all", (NOERROR, None), YXDOMAIN, YXDOMAIN),
    ("simple-add", "all", (NOERROR, None), NOERROR, NOERROR),
    ("simple-add", "all", (NOERROR, NOERROR, None), REFUSED, REFUSED),
    ("simple-add", 2, (NOERROR, None), NOERROR, NOERROR),
    ("add", 2, (NOERROR, None), YXDOMAIN, YXDOMAIN),
    ("replace", 2, (NXDOMAIN, None), NXRRSET, NXRRSET),
    ("remove-1", 2, (NXRRSET, None), NOERROR, NOERROR),
    ("other", 2, (None, NXRRSET), YXRRSET, YXRRSET),
]


@pytest.mark.parametrize("kind,strategy,first,last,code", WAITING,
                         ids=case_id)
def test_response_waits_for_required_targets(envs, kind, strategy, first,
                                             last, code):
    env = envs.get(len(first), strategy)
    gate = Gate()
    request = send(env, kind, *[
        gate if o is None else rcode(o) for o in first])
    gate.wait()
    settle(env, len(first))
    assert env.client.pending() == [], "premature response"
    gate.open(rcode(last))
    check(env.client.receive(), request, SIGNED(code))


def settle(env, count):
    """Passes a second update through all target threads, bypassing the gate.
    Its response proves that the earlier results have been processed."""
    for target in env.targets[:count]:
        target.wait()
        target.set_script(ok)
    with env.mux.udp_client() as other:
        request = kea_updates.fresh("simple-remove")
        check(other.exchange(request), request, SIGNED())


@pytest.mark.parametrize("unconfirmed", ["silent", "servfail"])
def test_late_result_reaches_the_client(envs, unconfirmed):
    """A result that arrives after the deadline still reaches the client."""
    env = envs.get(2, 2, unconfirmed, deadline_ms=400)
    request = send(env, "add", ok, after(0.5, rcode(YXDOMAIN)))
    assert "b=YXDOMAIN/" in expect(env, request, YXDOMAIN)


def test_early_response_works_across_workers(start, targets):
    """Includes zones whose shard is not the worker that received the
    request."""
    one, = targets("one", default=drop)
    daemon = start([one.config(timeout_ms=SHORT_MS)], workers=2,
                   unconfirmed="servfail")
    for zone in "abcdef":
        request = sign(message(zone=f"{zone}.test",
                               updates=[address(f"h1.{zone}.test")]))
        with daemon.udp_client() as client:
            check(client.exchange(request), request, SIGNED(SERVFAIL))


def test_slow_majority_does_not_wait_for_the_rest(envs):
    env = envs.get(3, 2, deadline_ms=400)
    slow, gate = after(0.2, ok), Gate()
    request = send(env, "add", slow, slow, gate)
    check(env.client.receive(), request, SIGNED())
    gate.open()


def test_zone_decides_which_targets_count(start, targets):
    """The strategy counts only the targets that serve the zone."""
    both, forward = targets("both", "forward")
    daemon = start([both, forward.config(zones=[ZONE])])
    with daemon.udp_client() as client:
        for kind in ("simple-add", "reverse-replace"):
            request = kea_updates.request(kind)
            check(client.exchange(request), request, SIGNED())
    assert (len(both.received), len(forward.received)) == (2, 1)
