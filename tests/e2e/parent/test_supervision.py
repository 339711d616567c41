# SPDX-License-Identifier: ISC
"""Workers that crash or stall are replaced, and clients are still served."""
import os
import signal
import time

import pytest

from harness import mux
from harness.host import namespace
from harness.host.files import write_secret
from harness.host.process import is_running, suspended
from harness.mux import ENDLESS_MS, NO_DEADLINE, SHORT_MS, run
from harness.scripted.fake import Gate, healthy
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import (ANY, NOERROR, SERVFAIL, YXDOMAIN, ZONE, address,
                          golden, rr, sign)
from harness.wire.client import Tcp
from harness.wire.expect import SIGNED, assert_responds, check
from harness.wire.updates import update

# Time limit for events that should be immediate.
PROMPT_S = 2.0
SOURCES = 16
ZONES = [ZONE, "other.test"]  # of worker 0 and worker 1, if there are two


def test_hung_worker_is_replaced(start, targets):
    """A worker that is silent for 10 s is killed; the other keeps running."""
    daemon = start(targets("one"), workers=2)
    hung, other = daemon.workers()
    os.kill(hung, signal.SIGSTOP)
    daemon.wait_log(rf"worker 0, pid {hung}, is unresponsive: killed", 60)
    wait_for(lambda: len(set(daemon.workers()) - {hung}) == 2, "not replaced")
    assert other in daemon.workers()
    for _ in range(20):
        assert_responds(daemon.udp)


def test_resumed_parent_kills_no_worker(start, targets):
    """The parent reads queued heartbeats before it checks for timeouts."""
    daemon = start(targets("one"), workers=2)
    workers = daemon.workers()
    os.kill(daemon.pid, signal.SIGSTOP)
    time.sleep(11)  # longer than the heartbeat timeout
    os.kill(daemon.pid, signal.SIGCONT)
    assert_responds(daemon.udp)
    time.sleep(0.3)  # time for a faulty parent to kill a worker
    assert daemon.workers() == workers


def test_killed_parent_leaves_no_worker_or_socket(start, targets):
    """The workers exit, and a new daemon can bind the same addresses."""
    one, = targets("one")
    first = start([one], workers=2, control_socket=True)
    workers, (host, port) = first.workers(), first.udp
    first.process.kill()
    first.process.wait(TIMEOUT_S)
    started = time.monotonic()
    wait_for(lambda: not any(map(is_running, workers)), "still running")
    assert time.monotonic() - started < PROMPT_S
    second = start([one], workers=2, listen_udp=f"{host}:{port}",
                   control_socket=str(first.socket))
    assert_responds(second.udp)


def test_hung_worker_exits_with_its_parent(start, targets):
    """A stopped worker cannot see end-of-file on its pipe."""
    daemon = start(targets("one"))
    worker, = daemon.workers()
    os.kill(worker, signal.SIGSTOP)
    daemon.process.kill()
    daemon.process.wait(TIMEOUT_S)
    os.kill(worker, signal.SIGCONT)
    wait_for(lambda: not is_running(worker), "still running")


def test_repeated_starts_leak_nothing(targets, tmp_path):
    """No lock, socket, shared memory or process is left behind."""
    one, = targets("one")
    file = write_secret(tmp_path / "ddns-mux.conf", mux.config_text(
        [one], control_socket=str(tmp_path / "control.sock")))
    pid_file = tmp_path / "pid"

    def start_repeatedly():
        """Has a /dev/shm of its own, because other tests use the host's."""
        namespace.sh("mount --make-rprivate /; mount -t tmpfs none /dev/shm")
        for _ in range(int(os.environ.get("DDNS_MUX_STARTS", "20"))):
            assert run("-f", str(file), "-p", str(pid_file)).returncode == 0
            pid = int(pid_file.read_text())
            os.kill(pid, signal.SIGTERM)
            wait_for(lambda: not is_running(pid), "still running")
        assert not os.listdir("/dev/shm")
    namespace.run_unshared(namespace.MOUNTS, start_repeatedly)
    assert sorted(os.listdir(tmp_path)) == ["ddns-mux.conf"]


@pytest.mark.bsd_sandbox
def test_killed_worker_is_replaced(start, targets):
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    old = daemon.workers()
    os.kill(old[0], signal.SIGKILL)
    wait_for(lambda: len(set(daemon.workers()) - {old[0]}) == 2,
             "no new worker")
    daemon.wait_log("worker 0.* killed by signal 9")
    assert_responds(daemon.udp)
    assert_responds(daemon.tcp, Tcp)
    assert old[1] in daemon.workers(), "healthy worker was restarted"


def test_killed_worker_restarts_with_backoff(start, targets):
    """The delay doubles with each restart."""
    daemon = start(targets("one"), **NO_DEADLINE)
    for delay in (100, 200, 400, 800):
        worker, = wait_for(daemon.workers, "no worker")
        assert_responds(daemon.udp)
        started = time.monotonic()
        os.kill(worker, signal.SIGKILL)
        wait_for(lambda: daemon.workers() not in ([], [worker]),
                 "no new worker")
        assert time.monotonic() - started > 0.9 * delay / 1000
        daemon.wait_log(f"worker 0: restarting in {delay} ms")


def test_datagrams_wait_for_the_next_worker(start, targets):
    """The parent keeps the sockets open, so queued datagrams survive."""
    daemon = start(targets("one"), **NO_DEADLINE)
    worker, = daemon.workers()
    os.kill(worker, signal.SIGSTOP)
    request = update("h1")
    with daemon.udp_client() as client:
        client.send(request)
        os.kill(worker, signal.SIGKILL)
        check(client.receive(), request, SIGNED())


def update_of(zone, label):
    """Has a prerequisite, so that any RCODE is valid."""
    owner = f"{label}.{zone}"
    return sign(golden(zone=zone, prereqs=[rr(owner, ANY, ANY, 0)],
                       updates=[address(owner)]))


@pytest.mark.parametrize("zone", ZONES)
def test_datagrams_are_forwarded_in_order(start, targets, zone):
    one, = targets("one")
    daemon = start([one], workers=2, **NO_DEADLINE)
    labels = [f"n{n}" for n in range(100 * SOURCES)]
    requests = [update_of(zone, label) for label in labels]
    with daemon.udp_client() as client:
        for first in range(0, len(requests), SOURCES):
            client.send_all(requests[first:first + SOURCES])
            assert all(client.receive() for _ in range(SOURCES))
    numbers = [labels.index(r.owner) for r in one.received]
    assert len(numbers) == len(labels)
    assert sum(a > b for a, b in zip(numbers, numbers[1:])) == 0


def send_updates(clients, label):
    """Sends to both zones in turn. Returns [(client, request)]."""
    sent = [(client, update_of(ZONES[n % 2], f"{label}{n}"))
            for n, client in enumerate(clients)]
    for client, request in sent:
        client.send(request)
    return sent


def test_datagrams_wait_for_the_successor_of_worker_0(start, targets, stack):
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    clients = [stack.enter_context(daemon.udp_client()) for _ in range(SOURCES)]
    with suspended(daemon.workers()[0]):
        sent = send_updates(clients, "queued")
        os.kill(daemon.workers()[0], signal.SIGKILL)
    for client, request in sent:
        check(client.receive(), request, SIGNED())


@pytest.mark.parametrize("number", [0, 1])
def test_retry_succeeds_after_a_worker_is_killed(start, targets, stack,
                                                 number):
    """The updates of the killed worker's zone get no response until they are
    retried. If it read the datagrams, that holds for all zones. No request ever
    gets the result of another."""
    gate = Gate()
    one, = targets("one", default=gate)
    daemon = start([one.config(timeout_ms=ENDLESS_MS)], workers=2,
                   **NO_DEADLINE)
    clients = [stack.enter_context(daemon.udp_client()) for _ in range(SOURCES)]
    sent = send_updates(clients, "first")
    gate.wait(SOURCES)
    previous = {r.owner for r in gate.held}
    killed = daemon.workers()[number]
    os.kill(killed, signal.SIGKILL)
    daemon.wait_log(rf"worker {number}, pid {killed}, was killed by signal 9")
    daemon.wait_log(f"worker {number}: restarting in 100 ms")
    retries = send_updates(clients, "retry")
    one.wait(2 * SOURCES)
    gate.open(lambda r: r.reply(NOERROR if r.owner in previous else YXDOMAIN))
    responded = 0
    for (client, request), (_, first) in zip(retries, sent):
        response = client.receive()
        if response[:2] == first[:2]:
            check(response, first, SIGNED())
            responded += 1
            response = client.receive()
        check(response, request, SIGNED(YXDOMAIN))
    assert responded == (SOURCES // 2 if number == 1 else 0)


def test_client_is_served_after_repeated_crashes(start, targets, shim):
    """A UDP source can be forged, so a crash has no effect on the sender."""
    shim.crash_on(b"\x06deadly\x04host")
    daemon = start(targets("one"), popen=shim.popen, **NO_DEADLINE)
    with daemon.udp_client() as client:
        for _ in range(2):
            mark = daemon.mark()
            client.send(sign(golden(
                updates=[rr("deadly.host.example.test", 1)])))
            daemon.wait_log("was killed by signal 6", start=mark)
            delay = daemon.wait_log(r"restarting in (\d+) ms", start=mark)
            assert int(delay[1]) >= 100
            request = update("h1")
            check(client.exchange(request), request, SIGNED())
    assert not daemon.log.find("unresponsive")


def test_health_check_is_retried_after_a_worker_dies(start, targets):
    """The worker dies while its health check is in flight."""
    one, = targets("one")
    one.own_default = gate = Gate()
    daemon = start([one.config(timeout_ms=SHORT_MS)], control_socket=True)
    gate.wait()
    worker, = daemon.workers()
    os.kill(worker, signal.SIGKILL)
    one.own_default = healthy
    daemon.ctl("wait")


@pytest.mark.parametrize("stopped, transport", [(0, "tcp"), (1, "udp")])
def test_stopped_worker_leaves_other_zones_in_service(start, targets, stopped,
                                                      transport):
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    with suspended(daemon.workers()[stopped]):
        for n in range(SOURCES):
            request = update_of(ZONES[1 - stopped], f"n{n}")
            with getattr(daemon, f"{transport}_client")() as client:
                check(client.exchange(request), request, SIGNED())
    assert not daemon.log.find("killed")


def test_resumed_worker_forwards_no_expired_update(start, targets):
    """The other worker has relayed the update, and reported its failure."""
    one, = targets("one")
    daemon = start([one.config(timeout_ms=SHORT_MS)], workers=2,
                   unconfirmed="servfail")
    with suspended(daemon.workers()[1]), daemon.udp_client() as client:
        request = update_of(ZONES[1], "expired")
        check(client.exchange(request), request, SIGNED(SERVFAIL))
    daemon.wait_log("timed out in the queue")
    # A health check that was in flight has timed out too, so the target may be
    # down for a moment.
    with daemon.udp_client() as client:
        wait_for(lambda: client.exchange(update_of(ZONES[1], "fresh"))
                 and one.received, "no update is forwarded")
    assert {r.owner for r in one.received} == {"fresh"}
