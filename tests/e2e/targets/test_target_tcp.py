# SPDX-License-Identifier: ISC
"""Forwarding over TCP. Failures must be detected at once, so the target timeout
is normally longer than the test's own."""
import contextlib
import os
import signal
import struct
import types

import pytest

from harness import wire
from harness.mux import ENDLESS_MS, LONG_DEADLINE, SHORT_MS, Mux
from harness.scripted import fake
from harness.scripted.bad_responses import UNACCEPTABLE
from harness.scripted.fake import (FakeTarget, Gate, both, byte_by_byte,
                                   custom_reply, disconnect, drop, full_backlog,
                                   ok, stream)
from harness.scripted.forwarding import wait_up
from harness.wire import NOTAUTH, REFUSED, rr, sign
from harness.wire.client import framed
from harness.wire.expect import FAILED, SIGNED, check, check_all
from harness.wire.updates import conditional_update, update


@pytest.fixture(name="env")
def fixture_env(stack):
    """A new daemon for each test, because connections persist."""
    one = stack.enter_context(FakeTarget("one"))
    daemon = stack.enter_context(Mux(
        [one.config(transport="tcp", timeout_ms=ENDLESS_MS)],
        unconfirmed="servfail", **LONG_DEADLINE))
    client = stack.enter_context(daemon.udp_client())
    one.wait_until(lambda: one.own)  # the initial health check
    return types.SimpleNamespace(mux=daemon, one=one, client=client)


def exchange(env, want, *script, default=ok, request=None):
    """Scripts the target, sends an update and checks the response. Returns the
    requests that the target received."""
    env.one.reset(default)
    env.one.set_script(*script)
    request = request or update()
    check(env.client.exchange(request), request, want)
    return list(env.one.received)


def hold(env, requests):
    """Sends the requests, and returns a gate that holds them all."""
    gate = Gate()
    env.one.reset(gate)
    env.client.send_all(requests)
    gate.wait(len(requests))
    return gate


def conns(received):
    return {id(r.conn) for r in received}


@pytest.mark.parametrize("case", UNACCEPTABLE)
@pytest.mark.valgrind
def test_invalid_response_fails_only_its_update(env, case):
    exchange(env, FAILED, default=UNACCEPTABLE[case],
             request=conditional_update())
    exchange(env, SIGNED())


def test_unsigned_notauth_is_a_refusal(env):
    """Knot's response for a zone that it does not serve."""
    exchange(env, SIGNED(NOTAUTH), custom_reply(rcode=NOTAUTH, signed=False))
    exchange(env, SIGNED())


@pytest.mark.valgrind
def test_pending_updates_fail_with_the_connection(env):
    exchange(env, SIGNED())
    requests = [conditional_update() for _ in range(5)]
    held = hold(env, requests).held
    assert len(conns(held)) == 1
    env.one.post(lambda: held[0].raw(framed(b"\0")))
    check_all(env.client, requests, FAILED)


@pytest.mark.parametrize("silence", [
    pytest.param(drop, id="no-response"),
    pytest.param(stream(struct.pack(">H", 65535) + b"few"),
                 id="partial-response")])
def test_stalled_connection_times_out(start, targets, silence):
    """The normal timeout applies, and the next update uses a new connection."""
    one, = targets("one")
    daemon = start([one.config(transport="tcp", timeout_ms=SHORT_MS)],
                   unconfirmed="servfail", control_socket=True)
    # A late response to the first poll would show that the connection works.
    daemon.ctl("wait")
    with daemon.udp_client() as client:
        for behaviour, want in ((silence, FAILED), (ok, SIGNED())):
            one.reset(behaviour)
            wait_up(client)
            request = conditional_update()
            check(client.exchange(request), request, want)
    assert one.accepted >= 2


def test_trickled_response_does_not_extend_the_timeout(start, targets):
    """The complete response would take longer than the test waits."""
    def drip(r):
        for i, octet in enumerate(framed(r.build())):
            fake.after(0.4 * i, stream(bytes([octet])))(r)
    one, = targets("one", default=drip)
    daemon = start([one.config(transport="tcp", timeout_ms=SHORT_MS)],
                   unconfirmed="servfail")
    with daemon.udp_client() as client:
        request = conditional_update()
        check(client.exchange(request), request, FAILED)


def test_refused_connection_fails_the_update(start, stack):
    target = stack.enter_context(FakeTarget("one", tcp=False))
    daemon = start([target.config(transport="tcp", timeout_ms=ENDLESS_MS)],
                   unconfirmed="servfail")
    with daemon.udp_client() as client:
        request = conditional_update()
        check(client.exchange(request), request, FAILED)


def test_stalled_connect_counts_as_a_timeout(start, stack):
    """The failure is attributed to the target, not to local overload."""
    one = full_backlog(stack, "one")
    daemon = start([one.config(transport="tcp", timeout_ms=SHORT_MS)],
                   unconfirmed="servfail", **LONG_DEADLINE)
    with daemon.udp_client() as client:
        request = update()
        check(client.exchange(request), request, FAILED)
        assert "one=timeout/" in daemon.wait_update(client)


@pytest.mark.parametrize("signed", [True, False])
def test_refused_tcp_retry_fails_the_update(start, stack, signed):
    target = stack.enter_context(
        FakeTarget("one", default=custom_reply(tc=1, signed=signed), tcp=False))
    daemon = start([target.config(transport="udp")], unconfirmed="servfail")
    with daemon.udp_client() as client:
        request = conditional_update()
        check(client.exchange(request), request, FAILED)
    assert [r.transport for r in target.received] == ["udp"]


def test_close_after_each_response_causes_a_reconnect(env):
    received = [exchange(env, SIGNED(), both(ok, disconnect))[0]
                for _ in range(3)]
    assert len(conns(received)) == 3


def test_update_is_retried_if_a_reused_connection_closes(env):
    """The connection was idle before the update; the retry uses a new one."""
    exchange(env, SIGNED())
    first, second = exchange(env, SIGNED(), disconnect)
    assert first.conn is not second.conn
    assert second.body == first.body


def test_all_pipelined_updates_are_retried(env):
    """The connection closes with three updates in flight."""
    exchange(env, SIGNED())
    requests = [conditional_update() for _ in range(3)]
    assert len(conns(hold(env, requests).held)) == 1
    env.one.default = ok
    env.one.disconnect()
    check_all(env.client, requests)


def test_update_is_retried_only_once(env):
    exchange(env, SIGNED())
    received = exchange(env, FAILED, default=disconnect)
    assert len(received) == 2


def test_idle_close_causes_a_reconnect(env):
    """The connection closes while nothing is in flight."""
    exchange(env, SIGNED())
    env.one.disconnect()
    exchange(env, SIGNED())


@pytest.mark.valgrind
def test_connection_is_reused_with_unique_ids(env):
    env.one.reset()
    with env.mux.tcp_client() as client:
        client.pipeline([update(ident=i) for i in range(500)])
    assert env.one.accepted <= 2
    requests = [update() for _ in range(50)]
    gate = hold(env, requests)
    assert len({(id(r.conn), r.msg.ident) for r in gate.held}) == len(requests)
    gate.open(reverse=True)
    check_all(env.client, requests)


def test_recent_ids_are_not_reused(env):
    """The target may still respond to a request that the daemon has cancelled.
    So many random IDs would almost certainly collide."""
    env.one.reset()
    count = 1200
    for _ in range(count):
        env.client.exchange(update())
    assert len({r.msg.ident for r in env.one.wait(count)}) == count


def test_response_in_single_bytes_is_reassembled(env):
    exchange(env, SIGNED(), byte_by_byte)


def test_two_responses_in_one_segment_are_read(env):
    requests = [update(), update()]
    a, b = hold(env, requests).held
    env.one.post(lambda: a.raw(framed(a.build()) + framed(b.build())))
    check_all(env.client, requests)


def test_response_with_an_unknown_id_is_skipped(env):
    exchange(env, SIGNED(), both(
        lambda r: r.reply(ident=r.msg.ident ^ 1), ok))


def test_duplicate_response_is_ignored(env):
    exchange(env, SIGNED(), both(ok, fake.rcode(REFUSED)))
    exchange(env, SIGNED())
    assert env.client.pending() == []


def test_largest_response_is_accepted(env):
    def huge(r):
        size = 65535 - len(r.build(additional=[rr("", 65280)]))
        r.reply(additional=[rr("", 65280, rdata=bytes(size))])
    exchange(env, SIGNED(), huge)


def test_no_rcode_closes_the_connection(env):
    for code in range(16):
        want = SIGNED(code) if code <= 10 else FAILED
        exchange(env, want, fake.rcode(code), request=conditional_update())
    assert env.one.accepted == 1


@pytest.mark.valgrind
def test_tcp_clients_share_target_connections(start, targets):
    """Each of the two workers opens only a few connections."""
    one, = targets("one")
    daemon = start([one], workers=2)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(daemon.tcp_client())
                   for _ in range(8)]
        for client in clients * 5:
            request = update()
            check(client.exchange(request), request, SIGNED())
    assert {r.transport for r in one.received} == {"tcp"}
    assert one.accepted <= 4


def test_backlog_larger_than_the_buffer_is_sent(env):
    """All queued updates are written without waiting for a response."""
    gate = Gate()
    env.one.reset(gate)
    worker, = env.mux.workers()
    requests = [sign(wire.golden(updates=[
        rr(f"h{i}.{wire.ZONE}", 65280, rdata=bytes(40000))])) for i in range(8)]
    os.kill(worker, signal.SIGSTOP)
    env.client.send_all(requests)
    os.kill(worker, signal.SIGCONT)
    gate.wait(len(requests))
    gate.open()
    check_all(env.client, requests)
