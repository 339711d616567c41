# SPDX-License-Identifier: ISC
"""Forwarding over UDP: the requests sent, and the validation of responses. For
behaviour specific to TCP, see test_target_tcp.py."""
import os
import signal
import threading
import time

import pytest

from harness import wire
from harness.mux import NO_DEADLINE
from harness.scripted import cases, fake
from harness.scripted.bad_responses import IGNORED
from harness.scripted.fake import bad_time, both, custom_reply, ok, unsigned
from harness.scripted.forwarding import exchange, udp_env
from harness.wait import TIMEOUT_S
from harness.wire import FORMERR, NOTAUTH, REFUSED, golden, question, rr, sign
from harness.wire.expect import (FAILED, SIGNED, assert_responds, check,
                                 check_all)
from harness.wire.updates import H1, conditional_update, update


TIMEOUT = 0.3


@pytest.fixture(scope="module", name="env")
def fixture_env():
    with udp_env(TIMEOUT) as env:
        yield env


@pytest.mark.parametrize("case", IGNORED)
def test_valid_response_is_accepted_after_an_invalid_one(env, case):
    exchange(env, conditional_update(), both(IGNORED[case], ok), SIGNED())


@pytest.mark.parametrize("case", IGNORED)
def test_invalid_response_alone_causes_servfail(env, case):
    """The client gets SERVFAIL with TSIG Error 0 after the timeout."""
    started = time.monotonic()
    received = exchange(env.short_timeout, conditional_update(), IGNORED[case],
                        FAILED)
    assert time.monotonic() - started > TIMEOUT * 0.9, "did not wait"
    assert len(received) == 1, "re-sent although it has prerequisites"


@pytest.mark.parametrize("code", [NOTAUTH, FORMERR])
def test_unsigned_refusal_is_confirmed_over_tcp(env, code):
    """Knot's response to an unknown zone or malformed record, or a forgery."""
    refusal = unsigned(code)
    exchange(env, conditional_update(), fake.by_transport(refusal, ok),
             SIGNED())
    exchange(env, conditional_update(), refusal, SIGNED(code))


def test_response_with_the_client_id_is_ignored(env):
    def refuse_by_it(r):
        if r.msg.ident != 0x1234:  # 1 in 65536 by chance
            r.reply(REFUSED, ident=0x1234)
    exchange(env, conditional_update(ident=0x1234), both(refuse_by_it, ok),
             SIGNED())


def test_response_from_another_target_is_ignored(start, targets):
    """One target sends a response that would be valid from the other."""
    one, two = targets("one", "two")
    first, second = fake.Gate(), fake.Gate()
    one.reset(first)
    two.reset(second)
    daemon = start([t.config(transport="udp") for t in (one, two)],
                   unconfirmed="servfail")
    request = conditional_update()
    with daemon.udp_client() as client:
        client.send(request)
        mine, = first.wait()
        other, = second.wait()
        sent = threading.Event()
        two.post(lambda: [two.udp.sendto(mine.build(), peer)
                          for peer in (other.peer, mine.peer)])
        two.post(other.reply)
        two.post(sent.set)
        assert sent.wait(TIMEOUT_S)
        first.open(fake.rcode(REFUSED))
        check(client.receive(), request, SIGNED(REFUSED))
        assert "one=REFUSED/" in daemon.wait_update(client)


def test_ids_are_random(env):
    env.one.reset()
    for _ in range(400):
        env.client.exchange(update())
    idents = [r.msg.ident for r in cases.forwarded_to(env.one)]
    assert len(set(idents)) > 380
    for bit in range(16):
        ones = sum(ident >> bit & 1 for ident in idents)
        assert 0.35 < ones / len(idents) < 0.65, f"bit {bit}"


def test_each_target_gets_its_own_id(start, targets):
    both_targets = targets("a", "b")
    daemon = start([t.config(transport="udp") for t in both_targets])
    with daemon.udp_client() as client:
        for _ in range(5):
            client.exchange(update())
    a, b = ([r.msg.ident for r in t.wait(5)] for t in both_targets)
    assert len(set(a + b)) > 8


ALL_FLAGS = wire.UPDATE_FLAGS | 0x5f0  # all except QR and TC


def test_header_and_tsig_are_regenerated(env):
    """The client's flags and TSIG fields are not forwarded. For the expected
    values, see Request in fake.py."""
    request = sign(golden(flags=ALL_FLAGS | REFUSED), original_id=1,
                   digest_id=1, fudge=200, other=b"abc")
    copy, = exchange(env, request, ok, SIGNED())
    assert copy.problem is None


def test_body_is_forwarded_verbatim(env):
    request = conditional_update()
    copy, = exchange(env, request, ok, SIGNED())
    cases.same_update(copy, request)


def test_empty_zone_section_is_accepted(env):
    exchange(env, conditional_update(), custom_reply(zone=[]), SIGNED())


def test_zone_name_is_matched_case_insensitively(env):
    exchange(env, conditional_update(),
             custom_reply(zone=[question("EXAMPLE.Test")]), SIGNED())


def test_response_outside_the_time_window_is_rejected(env):
    exchange(env, conditional_update(),
             custom_reply(time=int(time.time()) - 1000), FAILED)


def test_response_may_echo_the_request_time(env):
    """PowerDNS does this."""
    exchange(env, conditional_update(),
             lambda r: r.reply(time=r.msg.tsig.time), SIGNED())


def logged_failure(env, behaviour):
    """Checks that the behaviour fails an update; returns its log line."""
    env.one.reset(behaviour)
    request = conditional_update()
    with env.mux.udp_client() as client:
        check(client.exchange(request), request, FAILED)
        return env.mux.wait_update(client)


def test_signed_badtime_is_a_failure(env):
    assert "one=badtime/" in logged_failure(env, bad_time)
    assert len(env.one.received) == 1


def test_signed_badtrunc_is_a_failure(env):
    assert "one=badtrunc/" in logged_failure(
        env, custom_reply(rcode=NOTAUTH, error=wire.BADTRUNC))


@pytest.mark.parametrize("code", range(16))
def test_rcode_is_returned_with_prerequisites(env, code):
    want = SIGNED(code) if code <= 10 else FAILED
    exchange(env, conditional_update(), fake.rcode(code), want)


def test_batched_updates_are_each_forwarded_once(start, targets):
    """Three clients send a burst of updates of different lengths."""
    both_targets = targets("one", "two")
    daemon = start(both_targets, **NO_DEADLINE)
    worker, = daemon.workers()
    owners = ["h" * (1 + i % 23) + str(i) for i in range(100)]
    requests = [update(owner, prereqs=[rr(H1, wire.ANY, wire.ANY, 0)], ident=i)
                for i, owner in enumerate(owners)]
    with daemon.udp_client() as a, daemon.udp_client() as b, \
         daemon.udp_client() as c:
        os.kill(worker, signal.SIGSTOP)
        for i, request in enumerate(requests):
            (a, b, c)[i % 3].send(request)
        os.kill(worker, signal.SIGCONT)
        for i, client in enumerate((a, b, c)):
            check_all(client, requests[i::3])
    for target in both_targets:
        assert sorted(r.owner for r in target.received) == sorted(owners)


@pytest.mark.parametrize("transport", ["tcp", "udp"])
def test_source_address_is_configurable(start, targets, transport):
    one, = targets("one")
    daemon = start([one.config(source_address="127.0.0.5",
                               transport=transport)])
    assert_responds(daemon.udp)
    request, = one.wait(1)
    assert request.transport == transport
    assert request.peer[0] == "127.0.0.5"
