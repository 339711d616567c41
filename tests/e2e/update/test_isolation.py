# SPDX-License-Identifier: ISC
"""Unresponsive targets neither grow memory nor delay other targets."""
import re
import signal
import socket

import wire
from daemon_util import wait_for
from expect import SIGNED, check
from fake import drop, ok
from frontend.test_client_tsig import resident_kb
from target_util import update
from wire import address, golden, sign

FLOOD = 21000
BATCH = 100


def test_flood_with_dead_targets_uses_bounded_memory(start, stack):
    """The targets never read. Updates beyond the in-flight limit are dropped
    and counted."""
    dead = []
    for label in "ab":
        sock = stack.enter_context(
            socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        sock.bind(("127.0.0.1", 0))
        dead.append(dict(name=label, timeout_ms=60000, transport="udp",
                         tsig=wire.Key(f"{label}.", b"s" * 32).config(),
                         address="{}:{}".format(*sock.getsockname())))
    daemon = start(dead, options=(), replay_cache_size=1024,
                   max_inflight_updates=256)
    worker, = daemon.workers()
    memory, full = [], []
    with daemon.udp_client() as client:
        for sent in range(0, FLOOD, BATCH):
            for i in range(BATCH):
                client.send(sign(golden(ident=(sent + i) & 0xffff, updates=[
                    address(f"h{sent + i}.{wire.ZONE}")])))
            assert client.pending() == [], "response without a target"
            if sent % (FLOOD // 3) == 0:
                memory.append(resident_kb(worker))
                wait_for(lambda: count(daemon, "received_udp") > sent,
                         "no statistics")
                full.append(count(daemon, "inflight_limit"))
    memory.append(resident_kb(worker))
    assert daemon.workers() == [worker]
    assert memory[-1] - memory[1] < 512, f"memory grows: {memory}"
    assert sorted(set(full)) == full and full[-1] > FLOOD / 2, full
    daemon.wait_log("warning: .*update dropped .too many in flight")
    assert count(daemon, "accepted") == 256
    assert sum("warning" in line for line in daemon.log.lines) < 100


def count(daemon, name):
    """Returns the parent's current value of a counter, or 0 if it is not
    logged. A second statistics dump marks the end of the first."""
    at = [daemon.mark()]
    for _ in range(2):
        daemon.process.send_signal(signal.SIGUSR1)
        at.append(daemon.log.after(
            daemon.wait_log("notice: statistics:", start=at[-1])))
    found = re.search(rf"statistics:.* {name}=(\d+)",
                      "\n".join(daemon.log.lines[at[1] - 1:at[2] - 1]))
    return int(found[1]) if found else 0


def test_dead_target_delays_no_client(start, targets):
    """Updates that wait only for the dead target use at most half of the slots,
    so three times as many updates as slots complete without delay."""
    dead, *others = targets("dead", "b", "c", default=drop)
    for other in others:
        other.default = ok
    daemon = start([dead.config(timeout_ms=60000)] + others,
                   require_confirmation=2, max_inflight_updates=128)
    with daemon.udp_client() as client:
        for iteration in range(20):
            requests = {i: update(f"h{iteration}-{i}",
                                  ident=i) for i in range(20)}
            for request in requests.values():
                client.send(request)
            for _ in requests:
                response = client.receive()
                check(response, requests[response[1]], SIGNED())
            if iteration == 3:
                daemon.wait_log("dead=timeout")
