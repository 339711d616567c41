# SPDX-License-Identifier: ISC
"""Helpers for tests of the daemon and its processes."""
import collections
import contextlib
import os
import re
import signal
import time

import wire
from client import TIMEOUT_S, Udp
from expect import SIGNED, check
from mux import is_running  # noqa: F401
from wire import address, golden, sign


def update(owner="h1"):
    return sign(golden(updates=[address(f"{owner}.{wire.ZONE}")]))


def assert_responds(server, transport=Udp, **more):
    request = update()
    with transport(server, **more) as client:
        check(client.exchange(request), request, SIGNED())


def wait_for(condition, what, timeout=TIMEOUT_S):
    deadline = time.monotonic() + timeout
    while not (found := condition()):
        assert time.monotonic() < deadline, what
        time.sleep(0.01)  # there is no event to wait for
    return found


def proc_status(pid):
    """Returns {field: words} from /proc/PID/status."""
    with open(f"/proc/{pid}/status", encoding="ascii") as lines:
        return {field: words.split() for field, _, words in
                (line.partition(":") for line in lines)}


@contextlib.contextmanager
def suspended(pid):
    """Stops a process. If it is a worker, the others get all connections."""
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_for(lambda: proc_status(pid)["State"][0] == "T", "not stopped")
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def memory_kb(pid, field="VmRSS"):
    return int(proc_status(pid)[field][0])


def descriptors(pid):
    return {int(name) for name in os.listdir(f"/proc/{pid}/fd")}


def counters(daemon):
    """Returns the workers' counters, which may lag by up to a second."""
    mark = daemon.mark()
    daemon.process.send_signal(signal.SIGUSR1)
    line = daemon.wait_log("parent: .*statistics:(.*)", start=mark)
    found = re.findall(r"(\w+)=(\d+)", line[1])
    return collections.Counter({name: int(value) for name, value in found})


def wait_for_counters(daemon, condition):
    """Waits until the counters satisfy condition, and returns them."""
    def poll():
        found = counters(daemon)
        return found if condition(found) else None
    return wait_for(poll, "unexpected counter values")
