# SPDX-License-Identifier: ISC
"""Timeouts of client TCP connections."""
import contextlib
import select
import time

from harness.mux.stats import wait_for_counters
from harness.wait import TIMEOUT_S, remaining
from harness.wire import golden, sign
from harness.wire.client import Tcp, framed
from harness.wire.expect import assert_responds

# The cases are slow, so they run concurrently, one connection each.


class Timed:
    """A connection that sends `drip` each second and records its lifetime."""

    def __init__(self, connect, first=b"", drip=b""):
        self.started, self.lifetime_s = time.monotonic(), None
        self.client, self.drip = connect(), drip
        self.client.raw(first)
        self.client.sock.setblocking(False)

    def poll(self):
        try:
            data = self.client.sock.recv(4096)
        except BlockingIOError:
            return
        except ConnectionResetError:
            data = b""
        if not data:
            self.lifetime_s = time.monotonic() - self.started

    def send(self):
        with contextlib.suppress(OSError):
            self.client.sock.send(self.drip)


def test_slow_and_idle_connections_time_out(start, targets):
    """The limits are 5 s for the first message, 5 s to complete a message, and
    10 s when idle. Trickled bytes extend none of them."""
    daemon, request = start(targets("one")), framed(sign(golden()))
    with contextlib.ExitStack() as stack:
        def connect():
            return stack.enter_context(daemon.tcp_client())
        cases = {
            "silent": (Timed(connect), 5),
            "half a length": (Timed(connect, b"\0"), 5),
            "drips": (Timed(connect, request[:2], b"\xbe"), 5),
            "idle": (Timed(connect, request), 10),
            "drips behind a message": (
                Timed(connect, request + b"\0", b"\x80"), 5),
        }
        assert_responds(daemon.tcp, Tcp)
        watch([timed for timed, _ in cases.values()], TIMEOUT_S)
        for name, (timed, limit) in cases.items():
            assert timed.lifetime_s is not None, f"{name}: never closed"
            assert limit - 0.1 < timed.lifetime_s < limit + 4, (
                f"{name}: closed after {timed.lifetime_s:.1f} s")
    wait_for_counters(daemon, lambda c: c["tcp_read_timeout"] == 3
                      and c["tcp_idle_timeout"] == 2)
    daemon.wait_log("warning: client .*read timeout")


def watch(cases, limit):
    end, next_drip = time.monotonic() + limit, time.monotonic()
    while time.monotonic() < end:
        still_open = [c for c in cases if c.lifetime_s is None]
        if not still_open:
            return
        if time.monotonic() >= next_drip:
            next_drip += 1.0
            for case in still_open:
                case.send()
        select.select([c.client.sock for c in still_open], [], [],
                      remaining(next_drip))
        for case in still_open:
            case.poll()
