# SPDX-License-Identifier: ISC
"""Forwarding for zones that are not synced, with scripted targets: required
confirmations, late results, order per name, and responses over TCP."""
import time

import pytest

import cases
import fake
import kea_updates
import wire
from daemon_util import wait_for_counters
from expect import SIGNED, check_all
from fake import Gate, after, drop, ok, rcode
from mux import ENDLESS_MS, LONG_DEADLINE, NO_DEADLINE, SHORT_MS
from target_util import DOWN, FAILED, send, update
from wire import NOERROR, REFUSED, SERVFAIL, YXDOMAIN, address, message, sign

pytestmark = [pytest.mark.asan, pytest.mark.tsan]
STRATEGIES = ["all", "available", "any", 2]


def no_timeout(targets):
    return [target.config(timeout_ms=ENDLESS_MS) for target in targets]


def numbered(number, *labels):
    """An update of these names, recognisable by numbers()."""
    return sign(message(ident=number, updates=[
        address(f"{label}.{wire.ZONE}", number) for label in labels]))


def numbers(requests):
    return [r.msg.updates[0].rdata[-1] for r in requests]


def expect_all(client, requests, want):
    """Sends the requests at once. Each one gets this response."""
    client.send_all(requests)
    check_all(client, requests, want)


def in_several_zones():
    """Updates of enough zones that each of two workers owns some."""
    return [sign(message(ident=i, zone=f"z{i}.test",
                         updates=[address(f"h.z{i}.test")])) for i in range(8)]


# Required confirmations


@pytest.mark.parametrize("strategy,up,code", [
    ("all", 2, SERVFAIL), ("available", 1, NOERROR), ("available", 0, SERVFAIL),
    ("any", 1, NOERROR), ("any", 0, SERVFAIL), (2, 2, NOERROR),
    (2, 1, SERVFAIL)])
def test_forwarded_only_if_enough_targets_are_up(start, targets, strategy, up,
                                                 code):
    running = targets(*"abc"[:up])
    closed = targets(*"abc"[up:], udp=False, tcp=False)
    daemon = start(no_timeout(running + closed), require_confirmation=strategy)
    for target in closed:
        daemon.wait_log(DOWN.format(target.label))
    with daemon.tcp_client() as client:
        expect_all(client, [update()], SIGNED(code))
    daemon.stop()
    assert [len(t.received) for t in running] == [int(code == NOERROR)] * up


def test_default_requires_every_enabled_target(start, targets, stack):
    one, = targets("one")
    daemon = start([one, stack.enter_context(fake.closed("two"))],
                   control_socket=True, unconfirmed="servfail")
    daemon.wait_log(DOWN.format("two"))
    with daemon.udp_client() as client:
        assert "one=not-sent" in send(daemon, client, code=SERVFAIL)
        daemon.wait_log("warning: .*ddns-muxctl disable TARGET")
        daemon.ctl("disable", "two")
        assert "one=NOERROR" in send(daemon, client)


def test_all_ignores_a_down_target_of_another_zone(start, targets, stack):
    one, = targets("one")
    two = stack.enter_context(fake.closed("two"))
    daemon = start([one, two.config(zones=[kea_updates.REVERSE])])
    daemon.wait_log(DOWN.format("two"))
    with daemon.udp_client() as client:
        send(daemon, client)


def test_available_waits_for_a_straggler_until_the_deadline(start, targets):
    gate = Gate()
    both = targets("quick") + targets("slow", default=gate)
    daemon = start(no_timeout(both), require_confirmation="available")
    with daemon.udp_client() as client:
        started = time.monotonic()
        expect_all(client, [kea_updates.fresh("add")], SIGNED())
        assert time.monotonic() - started >= 0.4
        gate.wait()
        gate.open(rcode(YXDOMAIN))
        assert "slow=YXDOMAIN" in daemon.wait_update(client)
        assert client.pending() == []


# Late results


@pytest.mark.parametrize("transport", ["udp", "tcp"])
@pytest.mark.parametrize("strategy", STRATEGIES)
def test_result_after_the_deadline_reaches_the_client(start, targets, strategy,
                                                      transport):
    both = targets("a", "b", default=after(1.2, ok))
    daemon = start(no_timeout(both), require_confirmation=strategy, workers=2)
    with getattr(daemon, transport + "_client")() as client:
        expect_all(client, in_several_zones(), SIGNED())
    daemon.stop()
    assert not daemon.log.find(DOWN.format("."))


def test_deadline_limits_queueing_only_over_udp(start, targets):
    gate = Gate()
    one, = targets("one")
    one.set_script(gate)
    daemon = start(no_timeout([one]), unconfirmed="servfail")
    with daemon.tcp_client() as tcp, daemon.udp_client() as udp:
        tcp.send(numbered(1, "h"))
        tcp.send(numbered(2, "h"))
        assert tcp.pending() == []
        gate.wait()
        expect_all(udp, [numbered(3, "h")], FAILED)
        gate.open()
        assert [tcp.receive()[3] & 15 for _ in range(2)] == [NOERROR] * 2
    daemon.stop()
    assert numbers(one.received) == [1, 2]


# Order per name


@pytest.mark.parametrize("transport", ["udp", "tcp"])
@pytest.mark.parametrize("strategy", ["available", "any"])
def test_slow_target_gets_a_name_in_order(start, targets, strategy, transport):
    """One update at a time, while the clients and other names proceed."""
    gate = Gate()
    quick, slow = targets("quick") + targets("slow", default=gate)
    daemon = start([quick, slow.config(timeout_ms=ENDLESS_MS,
                                       transport=transport)],
                   require_confirmation=strategy)
    with daemon.udp_client() as client:
        for number, label in enumerate(["host", "HOST", "host", "other"], 1):
            expect_all(client, [numbered(number, label)], SIGNED())
    assert numbers(quick.received) == [1, 2, 3, 4]
    for expected in [1, 4], [2], [3]:
        assert numbers(gate.wait(len(expected))) == expected
        gate.open()


def test_update_of_two_names_is_not_overtaken(start, targets):
    """While it waits for one name, it keeps its position for the other."""
    gate = Gate()
    one, = targets("one", default=gate)
    daemon = start(no_timeout([one]), **NO_DEADLINE)
    with daemon.udp_client() as client:
        for number, labels in enumerate(["a", "ab", "b", "c"], 1):
            client.send(numbered(number, *labels))
        for expected in [1, 4], [2], [3]:
            assert numbers(gate.wait(len(expected))) == expected
            gate.open()


# A TCP client always gets a response, although "unconfirmed" is "silent"


FAULTS = {"timeout": drop, "closed": fake.disconnect,
          "servfail": rcode(SERVFAIL),
          "unsigned": fake.custom_reply(signed=False)}


@pytest.mark.parametrize("fault", FAULTS)
def test_tcp_response_when_a_target_fails(start, targets, fault):
    one, two = targets("one") + targets("two", default=FAULTS[fault])
    daemon = start([one, two.config(timeout_ms=SHORT_MS)], workers=2)
    with daemon.tcp_client() as client:
        expect_all(client, in_several_zones(), FAILED)


def test_tcp_response_to_each_queued_update(start, targets):
    one, = targets("one", default=drop)
    one.own_default = ok
    daemon = start([one.config(timeout_ms=SHORT_MS)])
    with daemon.tcp_client() as client:
        expect_all(client, [numbered(i, "h") for i in range(20)], FAILED)


# Nothing is repaired


def test_targets_get_no_change_that_no_client_sent(start, targets):
    """The targets go through an RCODE mismatch, a refusal, a lost response and
    an outage. Apart from the clients' updates, they receive only probes."""
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=SHORT_MS)], control_socket=True,
                   require_confirmation="available", **LONG_DEADLINE)
    sent = []
    with daemon.udp_client() as client:
        def forward(code=NOERROR):
            sent.append(kea_updates.fresh("add"))
            expect_all(client, sent[-1:], SIGNED(code))
        two.set_script(rcode(YXDOMAIN), rcode(REFUSED), drop)
        forward(YXDOMAIN)
        forward()
        two.own_default = drop
        forward()
        daemon.wait_log(DOWN.format("two"))
        forward()
        two.own_default = fake.healthy
        daemon.ctl("wait")
        forward()
    wait_for_counters(daemon, lambda c: (
        c["rcode_mismatch"], c["partially_applied"]) == (2, 4))
    daemon.wait_log("warning: update .*RCODE mismatch")
    daemon.stop()
    for target, expected in (one, sent), (two, sent[:3] + sent[4:]):
        assert len(target.received) == len(expected)
        for received, request in zip(target.received, expected):
            cases.same_update(received, request)
        assert all(r.is_probe and r.msg.zone[0].rtype == wire.SOA
                   for r in target.own)
