# SPDX-License-Identifier: ISC
"""Which updates of a zone that is not synced reach the scripted targets, and
the response that a TCP client always gets."""
import pytest

import cases
import fake
import kea_updates
import wire
from daemon_util import wait_for_counters
from expect import SIGNED
from fake import drop, ok, rcode
from mux import LONG_DEADLINE, SHORT_MS
from target_util import (DOWN, FAILED, expect_all, in_several_zones, no_timeout,
                         numbered, send, update)
from wire import NOERROR, REFUSED, SERVFAIL, YXDOMAIN

pytestmark = [pytest.mark.asan, pytest.mark.tsan]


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
