# SPDX-License-Identifier: ISC
"""The parent does not trust the messages and log lines of a worker."""
import contextlib
import ctypes
import os
import pathlib
import random
import re
import signal
import socket
import struct
import time

import pytest

from harness.host import needs
from harness.host.namespace import free_port
from harness.host.shim import REPORT_PIPE
from harness.mux import NO_DEADLINE
from harness.wait import wait_for
from harness.wire.client import Tcp
from harness.wire.expect import assert_responds


def pipe_ends(pid, flag):
    """Returns {pipe name: /proc path} of the pipes open with this access
    mode."""
    found = {}
    for entry in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        info = pathlib.Path(f"/proc/{pid}/fdinfo/{entry.name}").read_text()
        flags = int(re.search(r"flags:\s*(\d+)", info)[1], 8)
        link = os.readlink(entry)
        if link.startswith("pipe:") and flags & os.O_ACCMODE == flag:
            found[link] = entry
    return found


def write_as_worker(daemon, worker, payload):
    """Writes to the worker's pipe to the parent."""
    read_ends = pipe_ends(daemon.pid, os.O_RDONLY)
    path, = (path for link, path in pipe_ends(worker, os.O_WRONLY).items()
             if link in read_ends)
    pipe = os.open(path, os.O_WRONLY | os.O_NONBLOCK)
    try:
        os.write(pipe, payload)
    finally:
        os.close(pipe)


@needs.ptrace
@pytest.mark.parametrize("payload", [
    random.Random(1).randbytes(512), random.Random(2).randbytes(1 << 14),
    b"x", b"%s%n" * 128, bytes(512), b"\xff" * 512,
], ids=["random", "much", "short", "format", "zero", "ones"])
def test_worker_sending_invalid_messages_is_replaced(start, targets, payload):
    """The parent and the other worker are unaffected."""
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    bad, good = daemon.workers()
    write_as_worker(daemon, bad, payload)
    wait_for(lambda: len(set(daemon.workers()) - {bad}) == 2,
             "no new worker")
    assert good in daemon.workers()
    daemon.wait_log(r"worker 0: killed after sending an invalid message")
    assert_responds(daemon.udp)


def sockets_of(pid):
    """Yields duplicates of a process's sockets (pidfd_open, pidfd_getfd)."""
    libc = ctypes.CDLL(None, use_errno=True)
    process = libc.syscall(434, pid, 0)
    for entry in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        # A descriptor may be closed concurrently.
        with contextlib.suppress(OSError, ValueError):
            if os.readlink(entry).startswith("socket:"):
                fd = libc.syscall(438, process, int(entry.name), 0)
                with socket.socket(fileno=fd) as one:
                    yield one
    os.close(process)


def connect_udp(sock):
    if sock.family == socket.AF_INET and sock.type == socket.SOCK_DGRAM:
        sock.connect(("127.0.0.1", 9))


def shut_tcp_down(sock):
    if sock.family == socket.AF_INET and sock.type == socket.SOCK_STREAM:
        sock.shutdown(socket.SHUT_RDWR)


@needs.ptrace
@pytest.mark.parametrize("damage", [connect_udp, shut_tcp_down])
def test_listeners_damaged_by_a_worker_are_restored(start, targets, damage):
    """The replacement worker can use the listeners."""
    server = "127.0.0.1", free_port()
    where = "{}:{}".format(*server)
    daemon = start(targets("one"), listen_udp=where, listen_tcp=where)
    for end in (lambda pid: os.kill(pid, signal.SIGKILL),
                lambda pid: daemon.process.send_signal(signal.SIGHUP)):
        bad, = daemon.workers()
        for sock in sockets_of(bad):
            damage(sock)
        end(bad)
        wait_for(lambda: bad not in (daemon.workers() or [bad]), "not replaced")
        assert_responds(server)
        assert_responds(server, Tcp)


INVALID_LINES = [b"\0", b"\x90hello", bytes(3000)]  # short, bad kind, long


def test_worker_sending_invalid_log_lines_is_replaced(start, targets, shim):
    """Only the offending worker is killed."""
    daemon = start(targets("one"), workers=4, popen=shim.popen, **NO_DEADLINE)
    for payload in INVALID_LINES:
        mark = daemon.mark()
        shim.send_line(payload)
        index = daemon.wait_log(
            r"worker (\d): killed after sending an invalid message",
            start=mark)[1]
        daemon.wait_log(rf"worker {index}, pid \d+, was killed by signal 9",
                        start=mark)
        assert_responds(daemon.udp)
    wait_for(lambda: len(daemon.workers()) == 4, "not four workers")
    killed = sum("was killed by" in line for line in daemon.log.lines)
    assert killed == len(INVALID_LINES)


def test_worker_log_lines_are_sanitised(start, targets, shim):
    """Control characters and non-ASCII bytes are replaced."""
    daemon = start(targets("one"), popen=shim.popen)
    shim.send_line(b"\0red \x1b[31m\nddns-mux: parent: \xff")
    daemon.wait_log(r"error: red \?\[31m\?ddns-mux: parent: \?$")
    assert not daemon.log.find("killed")


def test_stderr_of_a_worker_goes_through_the_parent(start, targets, shim):
    """The C library writes a failed assertion there."""
    daemon = start(targets("one"), popen=shim.popen)
    shim.send_line(b"f: Assertion failed.\nparent: forged\n", fd=2)
    daemon.wait_log(r"worker 0: error: f: Assertion failed.\?parent: forged$")
    assert not daemon.log.find("killed")


# doc/design/THREATS.md 1: a burst, and then so many bytes per second.
LOG_BURST, LOG_RATE = 64_000_000, 1_000_000


@pytest.mark.core(every=3)
@pytest.mark.parametrize("kind, fd", [(b"\x81", 0), (b"\3", 0), (b"x", 2)],
                         ids=["audit", "info", "stderr"])
def test_log_flood_of_a_worker_is_bounded(start, targets, shim, kind, fd):
    daemon = start(targets("one"), popen=shim.popen, **NO_DEADLINE)
    started = time.monotonic()
    shim.send_line(kind + b"x" * 1000, fd, repeat_ms=2000)
    wait_for(lambda: shim.line_ms == 0, "the flood has not ended")
    assert_responds(daemon.udp)
    daemon.stop()
    size = sum(map(len, daemon.log.lines))
    assert size < LOG_BURST + LOG_RATE * (time.monotonic() - started)


def health_report(state):
    """A REPORT_HEALTH (src/worker/frontend/report.h) for the first target."""
    return struct.pack("=III", 2, 0, state).ljust(512, b"\0")


def test_outages_that_a_worker_reports_count_as_its_log(start, targets, shim):
    """The parent stops logging them once the worker's volume is used up."""
    daemon = start(targets("one"), popen=shim.popen, control_socket=True)
    up, down = health_report(0), health_report(2)
    shim.send_line((down + up) * 3 + down, REPORT_PIPE, repeat_ms=9000)
    wait_for(lambda: "\nddns_mux_log_dropped_total 0\n" not in
             daemon.ctl("stats", "--prometheus"), "all lines are logged")
    assert daemon.log.find("target one: down") and not daemon.log.find("killed")
    daemon.kill()
