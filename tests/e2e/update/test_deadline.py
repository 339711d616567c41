# SPDX-License-Identifier: ISC
"""client_deadline_ms, and results that come after it."""
import time

import pytest

from harness.scripted.fake import Gate, after, no_timeout, ok, rcode
from harness.scripted.forwarding import DOWN
from harness.wire import NOERROR, YXDOMAIN, kea_updates
from harness.wire.expect import FAILED, SIGNED, expect_all
from harness.wire.updates import in_several_zones, numbered, numbers

STRATEGIES = ["all", "available", "any", 2]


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
