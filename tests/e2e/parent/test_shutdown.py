# SPDX-License-Identifier: ISC
"""The daemon stops on a signal, and completes the updates in flight."""
import os
import signal
import time

import pytest

from harness.mux import ENDLESS_MS, NO_DEADLINE, has_thread_sanitizer
from harness.scripted import fake
from harness.scripted.fake import Gate, after, ok
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import parse
from harness.wire.expect import SIGNED, assert_responds, check
from harness.wire.updates import update

DRAIN_S = 5  # time limit for a worker to complete in-flight updates


@pytest.mark.parametrize("signo", [signal.SIGTERM, signal.SIGINT])
def test_shutdown_completes_inflight_updates(start, targets, signo):
    one, = targets("one")
    gate = Gate()
    one.reset(gate)
    daemon = start([one])
    with daemon.udp_client() as udp, daemon.tcp_client() as tcp:
        by_udp, by_tcp = update("a"), update("b")
        udp.send(by_udp)
        tcp.send(by_tcp)
        gate.wait(2)
        daemon.process.send_signal(signo)
        daemon.wait_log("(?i)stop|drain|terminat|shut|signal")
        gate.open()
        check(udp.receive(), by_udp, SIGNED())
        check(tcp.receive(), by_tcp, SIGNED())
    assert daemon.process.wait(TIMEOUT_S) == 0


def test_shutdown_time_is_bounded(start, targets):
    """Shutdown does not wait for the timeout of an unresponsive target."""
    one, = targets("one", default=fake.drop)
    daemon = start([one.config(timeout_ms=ENDLESS_MS)])
    with daemon.udp_client() as client:
        client.send(update("h1"))
        one.wait()
        started = time.monotonic()
        daemon.stop()
        assert time.monotonic() - started < 30


def test_idle_shutdown_is_quick(start, targets):
    daemon = start(targets("one"), workers=2)
    with daemon.tcp_client():  # an idle client must not delay shutdown
        started = time.monotonic()
        daemon.stop()
    assert time.monotonic() - started < DRAIN_S


# https://github.com/llvm/llvm-project/pull/138599
@pytest.mark.skipif(has_thread_sanitizer(), reason="ThreadSanitizer can leave "
                    "all signals blocked if they arrive in quick succession")
def test_signal_storm_is_survived(start, targets):
    """No process exits, and a later SIGCHLD is still handled."""
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    workers = daemon.workers()
    storm = [signal.SIGUSR1, signal.SIGHUP, signal.SIGCHLD, signal.SIGPIPE]
    for i in range(25000):
        for signo in storm:
            if signo != signal.SIGHUP:  # would reload; see test_reload.py
                os.kill(daemon.pid, signo)
        for worker in workers:
            os.kill(worker, storm[i % len(storm)])
        if i % 5000 == 0:
            assert_responds(daemon.udp)
    assert daemon.workers() == workers
    os.kill(workers[0], signal.SIGKILL)
    wait_for(lambda: len(set(daemon.workers()) - {workers[0]}) == 2,
             "no new worker")
    assert_responds(daemon.udp)
    assert len(daemon.log.lines) < 100000


def test_shutdown_under_load_completes_forwarded_updates(start, targets, stack):
    """Every forwarded update gets its response, provided that shutdown took
    less than half a second."""
    one, = targets("one", default=after(0.05, ok))
    daemon = start([one], workers=2, **NO_DEADLINE)
    clients = [stack.enter_context(daemon.udp_client()) for _ in range(10)]
    sent = {}
    for number in range(200):
        request = update(f"n{number}")
        sent[request[:2]] = f"n{number}"
        clients[number % 10].send(request)
    one.wait(40)
    started = time.monotonic()
    daemon.stop()
    has_had_time = time.monotonic() - started < 0.5
    responded = set()
    for client in clients:
        while (data := client.receive(0)) is not None:
            assert parse(data).rcode == 0
            responded.add(sent[data[:2]])
    forwarded = {r.owner for r in one.received}
    assert len(forwarded) >= 40 and (forwarded <= responded or not has_had_time)
