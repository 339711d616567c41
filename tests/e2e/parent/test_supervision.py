# SPDX-License-Identifier: ISC
"""Supervision of workers by the parent, and notification of the service
manager. See also test_processes.py and test_reload.py."""
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import time

import pytest

import fake
import mux
import namespace
import needs
import wire
from client import TIMEOUT_S
from daemon_util import assert_responds, update, wait_for
from mux import is_running, run

# Time limit for events that should be immediate.
PROMPT_S = 2.0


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
    file = mux.write_secret(tmp_path / "ddns-mux.conf", mux.config_text(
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


def test_update_ids_are_unique_across_reloads(start, targets):
    daemon = start(targets("one"), workers=1)
    for _ in range(2):
        assert_responds(daemon.udp)
        mark = daemon.mark()
        daemon.process.send_signal(signal.SIGHUP)
        daemon.wait_log("notice: ready", start=mark)

    def ids():
        return re.findall(r"update id=(\S+)", "\n".join(daemon.log.lines))
    wait_for(lambda: ids() == ["1.0.1", "2.0.1"], "unexpected update IDs")


def test_log_lines_of_an_update_share_its_id(start, targets):
    """A target's error line includes the ID of the update."""
    one, = targets("one", default=fake.rcode(wire.REFUSED))
    daemon = start([one], workers=1)
    with daemon.udp_client() as client:
        client.exchange(update())
    line = daemon.wait_log(r"update id=(\S+) client=")
    error = daemon.wait_log(r"target one .*RCODE REFUSED.*"
                            r"\(update id=(\S+) zone=")
    assert error[1] == line[1] == "1.0.1"


# Service manager notifications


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


# Log format


def test_log_lines_have_timestamps(start, targets):
    daemon = start(targets("one"))
    assert re.match(r"\d{4}-\d\d-\d\dT", daemon.log.lines[0])


def test_configuration_errors_wait_for_a_busy_journal(targets, tmp_path):
    """The socket holds only a few lines, so the others are queued."""
    unknown = {f"unknown{i}": 1 for i in range(15)}
    file = mux.write_secret(tmp_path / "c",
                            mux.config_text(targets("one"), **unknown))
    journal, stream = socket.socketpair()
    with journal, stream:
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1)
        st = os.fstat(stream.fileno())
        process = subprocess.Popen(
            [mux.BINARY, "-d", "-f", str(file)], stderr=stream,
            env=dict(os.environ, JOURNAL_STREAM=f"{st.st_dev}:{st.st_ino}"))
        stream.close()
        journal.settimeout(TIMEOUT_S)
        journal.recv(1, socket.MSG_PEEK)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(0.05)  # a stall is assumed after a second
        with journal.makefile() as lines:
            text = lines.read()
    assert process.wait(TIMEOUT_S) == 1
    assert all(name in text for name in unknown), text


def test_journal_lines_begin_with_the_priority(targets, tmp_path):
    """JOURNAL_STREAM names the device and the inode of standard error."""
    one, = targets("one")
    file = mux.write_secret(tmp_path / "c", mux.config_text([one]))
    log = tmp_path / "log"
    with open(log, "wb") as out:
        st = os.fstat(out.fileno())
        process = subprocess.Popen(
            [mux.BINARY, "-d", "-f", str(file)], stderr=out,
            env=dict(os.environ, JOURNAL_STREAM=f"{st.st_dev}:{st.st_ino}"))
        wait_for(lambda: "ready" in log.read_text(), "not ready")
        process.terminate()
        assert process.wait(TIMEOUT_S) == 0
    assert log.read_text().startswith("<5>parent: notice: ")
