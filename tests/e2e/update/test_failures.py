# SPDX-License-Identifier: ISC
"""An update of a zone that is not synced fails on a scripted target."""
import pytest

from harness import wire
from harness.mux import LONG_DEADLINE, SHORT_MS
from harness.mux.stats import wait_for_counters
from harness.scripted import cases, fake
from harness.scripted.fake import drop, ok, rcode
from harness.scripted.forwarding import DOWN
from harness.wire import NOERROR, REFUSED, SERVFAIL, YXDOMAIN, kea_updates
from harness.wire.expect import FAILED, SIGNED, expect_all
from harness.wire.updates import in_several_zones, numbered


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
