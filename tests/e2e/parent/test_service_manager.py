# SPDX-License-Identifier: ISC
"""Notifications for the service manager: readiness and the watchdog."""
import os
import pathlib
import signal
import socket
import time

import pytest

from harness.host import needs
from harness.wait import TIMEOUT_S
from harness.wire.expect import assert_responds


class Manager:
    """The service manager's end of NOTIFY_SOCKET."""

    def __init__(self, path):
        self.path = str(path)
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.sock.bind(self.path.replace("@", "\0"))
        self.sock.settimeout(TIMEOUT_S)

    def next(self):
        """Returns the next state notification."""
        lines = self.sock.recv(4096).decode().split("\n")
        return dict(line.split("=", 1) for line in lines)

    def wait(self, variable, value="1"):
        """Waits for variable=value; returns that notification and the earlier
        ones."""
        before = []
        while (state := self.next()).get(variable) != value:
            before.append(state)
        return state, before


@pytest.fixture(params=["path", "abstract"])
def manager(request, tmp_path):
    name = ("@ddns-mux-test-%d" % os.getpid() if request.param == "abstract"
            else tmp_path / "notify")
    created = Manager(name)
    yield created
    created.sock.close()


def environment(manager, **more):
    return dict(env=dict(os.environ, NOTIFY_SOCKET=manager.path, **more))


def test_service_manager_is_notified(start, targets, manager):
    daemon = start(targets("one"), workers=2, popen=environment(manager))
    state = manager.next()
    assert state["READY"] == "1"
    assert state["STATUS"] == "serving, generation 1, 2 workers"
    assert_responds(daemon.udp)
    daemon.process.send_signal(signal.SIGHUP)
    state = manager.next()
    assert state["RELOADING"] == "1"
    assert 0 <= time.monotonic() - int(
        state["MONOTONIC_USEC"]) / 1e6 < TIMEOUT_S
    state = manager.next()
    assert state["READY"] == "1" and "generation 2" in state["STATUS"]
    daemon.file.write_text("nonsense = 1;")
    daemon.process.send_signal(signal.SIGHUP)
    assert manager.next()["RELOADING"] == "1"
    state = manager.next()
    assert state["READY"] == "1" and "failed" in state["STATUS"]
    daemon.stop()
    assert manager.next() == {"STOPPING": "1"}


def test_notify_ready_after_all_workers(start, targets, manager):
    daemon = start(targets("one"), workers=4, popen=environment(manager))
    manager.wait("READY")
    assert len(daemon.workers()) == 4


def test_watchdog_is_notified(start, targets, manager):
    daemon = start(targets("one"), popen=environment(
        manager, WATCHDOG_USEC="200000"))
    for _ in range(5):
        manager.wait("WATCHDOG")
    os.kill(daemon.pid, signal.SIGSTOP)
    try:
        manager.sock.settimeout(1)
        with pytest.raises(TimeoutError):
            while True:
                manager.next()
    finally:
        os.kill(daemon.pid, signal.SIGCONT)


@needs.ptrace
def test_workers_do_not_inherit_the_notify_socket(start, targets, manager):
    daemon = start(targets("one"), popen=environment(manager))
    for pid in daemon.workers():
        local = {line.split()[6] for line in pathlib.Path(
            f"/proc/{pid}/net/unix").read_text().splitlines()[1:]}
        links = [os.readlink(e)
                 for e in pathlib.Path(f"/proc/{pid}/fd").iterdir()]
        # One socket for log lines, and one for updates from other workers.
        assert len({link for link in links if link[8:-1] in local}) == 2


def test_invalid_notify_socket_is_ignored(start, targets):
    daemon = start(targets("one"), popen=dict(
        env=dict(os.environ, NOTIFY_SOCKET="/nonexistent/notify")))
    daemon.wait_log("cannot reach NOTIFY_SOCKET")
    assert_responds(daemon.udp)
