# SPDX-License-Identifier: ISC
"""Forwarding over UDP: truncation, loss, timeouts and overload."""
import collections
import time

import pytest

from harness.mux import ENDLESS_MS, LONG_DEADLINE, NO_DEADLINE, SHORT_MS
from harness.scripted import fake
from harness.scripted.bad_responses import IGNORED, UNACCEPTABLE
from harness.scripted.fake import (Gate, after, both, by_transport,
                                   custom_reply, drop, ok)
from harness.scripted.forwarding import exchange, udp_env, wait_up
from harness.wait import wait_for
from harness.wire import REFUSED
from harness.wire.expect import FAILED, SIGNED, check, check_all
from harness.wire.updates import conditional_update, update


# Target timeout in seconds; long enough for every expected response.
TIMEOUT = 2.0


@pytest.fixture(scope="module", name="env")
def fixture_env():
    with udp_env(TIMEOUT) as env:
        yield env


# Truncated responses


def assert_tcp_retry(received):
    first, second = received
    assert (first.transport, second.transport) == ("udp", "tcp")
    assert second.mac != first.mac
    assert second.body == first.body
    return first, second


@pytest.mark.parametrize("signed", [True, False])
def test_truncated_response_is_retried_over_tcp(env, signed):
    behaviour = by_transport(custom_reply(tc=1, signed=signed), ok)
    received = exchange(env, conditional_update(), behaviour, SIGNED())
    assert_tcp_retry(received)


def test_rcode_of_a_truncated_response_is_ignored(env):
    behaviour = by_transport(custom_reply(tc=1, rcode=REFUSED), fake.rcode(7))
    exchange(env, conditional_update(), behaviour, SIGNED(7))


def test_tcp_retry_uses_a_new_id(env):
    different = 0
    for _ in range(3):
        received = exchange(env, conditional_update(),
                            by_transport(custom_reply(tc=1), ok),
                            SIGNED())
        first, second = assert_tcp_retry(received)
        different += first.msg.ident != second.msg.ident
    assert different >= 2


@pytest.mark.parametrize("signed", [True, False])
@pytest.mark.parametrize("over_tcp", [True, False])
def test_truncation_is_retried_only_once(env, signed, over_tcp):
    received = exchange(env.short_timeout, conditional_update(), by_transport(
        custom_reply(tc=1, signed=signed), custom_reply(tc=1, signed=over_tcp)),
                        FAILED, 2)
    assert len(received) == 2, "expected one UDP and one TCP"


def test_incomplete_truncated_response_is_retried(env):
    """A malformed response with TC causes a TCP retry, like an unsigned one."""
    received = exchange(env, conditional_update(), fake.by_transport(
        lambda r: r.send(r.build(tc=1)[:-1]), ok), SIGNED())
    assert [r.transport for r in received] == ["udp", "tcp"]


def test_many_truncated_responses_cause_one_retry(env):
    hint = custom_reply(tc=1, signed=False)
    received = exchange(env, conditional_update(), by_transport(
        both(hint, hint, hint), ok), SIGNED())
    assert [r.transport for r in received] == ["udp", "tcp"]


# Number of attempts per fault


def faults():
    """Returns all faulty behaviours: over UDP, and over TCP after TC."""
    by_tcp = {f"tcp-{name}": fake.by_transport(custom_reply(tc=1), behaviour)
              for name, behaviour in UNACCEPTABLE.items()}
    return {**IGNORED, **by_tcp, "drop": drop,
            "tcp-drop": fake.by_transport(custom_reply(tc=1, signed=False),
                                          drop)}


def test_update_is_sent_at_most_twice(start, targets):
    """All faults are injected concurrently, one per update."""
    one, = targets("one")
    daemon = start([one.config(timeout_ms=SHORT_MS, transport="udp")],
                   unconfirmed="servfail", max_inflight_updates=1024,
                   **LONG_DEADLINE)
    table, requests = {}, {}
    for name, behaviour in faults().items():
        owner = f"h{len(table)}"
        table[owner] = behaviour
        requests[owner] = name, update(owner)
    one.reset(fake.by_owner(table))
    responses = {}
    with daemon.udp_client() as client:
        for _, request in requests.values():
            client.send(request)
        for _ in requests:
            response = client.receive()
            responses[response[:2]] = response
    forwarded = collections.Counter(r.owner for r in one.received)
    assert len(forwarded) > len(requests) / 2
    for owner, (name, request) in requests.items():
        check(responses[request[:2]], request, FAILED)
        assert forwarded[owner] <= 2, f"{name}: sent {forwarded[owner]} times"


# Loss and timeouts


@pytest.mark.parametrize("request_of", [update, conditional_update])
def test_lost_update_is_not_retransmitted(env, request_of):
    """The target may have applied the update."""
    exchange(env.short_timeout, request_of(), drop, FAILED)
    env.one.default = ok
    wait_up(env.short_timeout.client)
    assert len(env.one.received) == 1


def test_duplicate_response_is_ignored(env):
    exchange(env, conditional_update(), both(ok, ok, fake.rcode(REFUSED)),
             SIGNED())
    exchange(env, conditional_update(), ok, SIGNED())


def test_response_after_the_timeout_is_ignored(env):
    exchange(env.short_timeout, conditional_update(), after(TIMEOUT + 0.1, ok),
             FAILED)
    exchange(env.short_timeout, conditional_update(), after(0.2, ok), SIGNED())


def test_replayed_response_is_ignored(env):
    """A valid response to the previous update does not match the next."""
    env.one.reset()
    gate = Gate()
    env.one.set_script(gate)
    request, client = conditional_update(), env.short_timeout.client
    wait_up(client)
    client.send(request)
    old, = gate.wait()
    check(client.receive(), request, FAILED)
    exchange(env.short_timeout, conditional_update(),
             both(lambda r: old.reply(), fake.rcode(REFUSED)), SIGNED(REFUSED))


def test_icmp_error_is_not_a_result(start, stack):
    """ICMP errors can be forged, so the update fails only at its timeout."""
    target = stack.enter_context(fake.closed("one"))
    daemon = start([target.config(timeout_ms=SHORT_MS, transport="udp")],
                   unconfirmed="servfail")
    with daemon.udp_client() as client:
        for request in (update(), conditional_update()):
            check(client.exchange(request), request, FAILED)


class Slow:
    """A behaviour that responds serially, and records its longest queue after
    the first responses."""

    WARM_UP = 65  # responses

    def __init__(self, seconds):
        self.seconds, self.queue = seconds, collections.deque()
        self.responses = self.responded_at = self.most = 0

    def __call__(self, r):
        self.queue.append(r)
        if self.responses >= self.WARM_UP:
            self.most = max(self.most, len(self.queue))
        if len(self.queue) == 1:
            after(self.seconds, self.finish)(r)

    def finish(self, r):
        """The next request begins only now. With a fixed schedule, a stall of
        the host would end in a burst of responses, as from a fast server."""
        self.queue.popleft()
        self.responses += 1
        self.responded_at = time.monotonic()
        r.reply()
        if self.queue:
            after(self.seconds, self.finish)(self.queue[0])


@pytest.mark.parametrize("inflight", [120, 40])
def test_slow_target_gets_a_smaller_window(start, targets, inflight):
    """After the first 64 updates have shown the latency, the rest are queued in
    ddns-mux."""
    slow = Slow(0.02)
    one, = targets("one", default=slow)
    daemon = start([one], **NO_DEADLINE)
    requests = [update(f"h{i}", ident=i) for i in range(120)]
    with daemon.udp_client() as client:
        client.send_all(requests[:inflight])
        for n in range(len(requests)):
            response = client.receive()
            check(response, requests[response[1]], SIGNED())
            if n + inflight < len(requests):
                client.send(requests[n + inflight])
        assert 4 <= slow.most <= 30

        # The window stays small for 2 s after it was last full. That was at
        # most 30 responses, or 0.6 s, before the target became idle.
        idle_at = slow.responded_at
        burst = [update(f"next{i}", ident=i) for i in range(40)]
        client.send_all(burst)
        check_all(client, burst)
        assert slow.most <= 30 or time.monotonic() - idle_at > 1.4


def test_late_response_does_not_limit_a_later_burst(start, targets):
    """A single TCP retransmission delays a response this much."""
    one, = targets("one")
    daemon = start([one.config(timeout_ms=ENDLESS_MS)], **NO_DEADLINE)
    gate, burst = Gate(), [update(f"h{i}", ident=i) for i in range(30)]
    with daemon.udp_client() as client:
        for label, behaviour in ("prompt", ok), ("late", after(0.3, ok)):
            one.default = behaviour
            request = update(label)
            check(client.exchange(request), request, SIGNED())
        one.default = gate
        client.send_all(burst)
        gate.wait(len(burst))
        gate.open()
        check_all(client, burst)


def test_expired_update_wakes_the_queue(start, targets):
    """The expiry alone releases the next update, without any other event. The
    longer deadline leaves time to send it before the others expire."""
    one, = targets("one", default=drop)
    one.own_default = ok  # health checks must not occupy the window
    daemon = start([one], client_deadline_ms=3000)
    with daemon.udp_client() as client:
        for _ in range(64):
            client.send(conditional_update())
        one.wait(64)
        one.default = ok
        assert client.receive(1.5) is None
        request = conditional_update()
        check(client.exchange(request), request, SIGNED())


def test_reordered_responses_match_their_requests(env):
    gate, requests = Gate(), [conditional_update() for _ in range(4)]
    env.one.reset(gate)
    env.client.send_all(requests)
    gate.wait(len(requests))
    gate.open(reverse=True)
    check_all(env.client, requests)


def test_source_port_is_rotated(start, targets):
    """No update is lost during the rotation."""
    one, = targets("one")
    daemon = start([one.config(transport="udp")])

    def is_changed():
        request = update()
        check(client.exchange(request), request, SIGNED())
        return one.received[-1].peer != one.received[0].peer
    with daemon.udp_client() as client:
        wait_for(is_changed, "the port stays the same")
