# SPDX-License-Identifier: ISC
"""Unresponsive targets neither grow memory nor delay other targets."""
import pytest

from harness import wire
from harness.host.process import memory_kb
from harness.mux import ENDLESS_MS, NO_DEADLINE, NO_RATE_LIMIT
from harness.mux.stats import wait_for_counters
from harness.scripted.fake import drop, ok
from harness.wire import address, golden, sign
from harness.wire.expect import check_all
from harness.wire.updates import update

FLOOD = 21000
BATCH = 100


@pytest.mark.full
@pytest.mark.native
def test_flood_with_dead_targets_uses_bounded_memory(start, targets):
    """Updates beyond the in-flight limit are dropped and counted."""
    dead = targets("a", "b", default=drop)
    for target in dead:
        target.own_default = drop
    dead = [target.config(timeout_ms=ENDLESS_MS, transport="udp")
            for target in dead]
    daemon = start(dead, options=(), replay_cache_size=1024,
                   max_inflight_updates=256, **NO_DEADLINE, **NO_RATE_LIMIT)
    worker, = daemon.workers()
    memory = []
    with daemon.udp_client() as client:
        for sent in range(0, FLOOD, BATCH):
            for i in range(BATCH):
                client.send(sign(golden(ident=(sent + i) & 0xffff, updates=[
                    address(f"h{sent + i}.{wire.ZONE}")])))
            assert client.pending() == [], "response without a target"
            if sent % (FLOOD // 3) == 0:
                memory.append(memory_kb(worker))
    memory.append(memory_kb(worker))
    assert daemon.workers() == [worker]
    assert memory[-1] - memory[1] < 512, f"memory grows: {memory}"
    daemon.wait_log("warning: .*update dropped .too many in flight")
    wait_for_counters(daemon, lambda c: c["accepted"] == 256
                      and c["inflight_limit"] > FLOOD / 2)
    assert sum("warning" in line for line in daemon.log.lines) < 100


def test_dead_target_delays_no_client(start, targets):
    """Updates that wait only for the dead target use at most half of the slots,
    so three times as many updates as slots complete without delay."""
    dead, *others = targets("dead", "b", "c", default=drop)
    for other in others:
        other.default = ok
    daemon = start([dead.config(timeout_ms=ENDLESS_MS)] + others,
                   require_confirmation=2, max_inflight_updates=128,
                   **NO_DEADLINE)
    with daemon.udp_client() as client:
        for iteration in range(20):
            requests = [update() for _ in range(20)]
            client.send_all(requests)
            check_all(client, requests)
            if iteration == 3:
                daemon.wait_log("dead=timeout")
