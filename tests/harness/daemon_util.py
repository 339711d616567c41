# SPDX-License-Identifier: ISC
"""Helpers for tests of the daemon and its processes."""
import collections
import concurrent.futures
import contextlib
import os
import re
import signal
import socket
import time

import mux
from client import TIMEOUT_S, Udp
from expect import SIGNED, check
from namespace import MOUNTS, free_port, private_dev, run_unshared
from wire import golden, sign

POLL_S = 0.01


def assert_responds(server, transport=Udp, **more):
    request = sign(golden())
    with transport(server, **more) as client:
        check(client.exchange(request), request, SIGNED())


def wait_for(condition, failure, timeout=TIMEOUT_S):
    """Polls until condition() is true, and returns its value. After timeout
    seconds, fails the test with the text failure."""
    deadline = time.monotonic() + timeout
    while not (found := condition()):
        assert time.monotonic() < deadline, f"after {timeout} s: {failure}"
        time.sleep(POLL_S)  # there is no event to wait for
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


class Detached:
    """A ddns-mux in the background, on a port chosen in advance."""

    def __init__(self, directory, target, **settings):
        self.server = "127.0.0.1", free_port()
        self.pid_file = directory / "ddns-mux.pid"
        text = mux.config_text(
            [target], listen_udp="{}:{}".format(*self.server),
            listen_tcp="{}:{}".format(*self.server), workers=2, **settings)
        self.file = mux.write_secret(directory / "ddns-mux.conf", text)

    def start(self):
        return mux.run("-f", str(self.file), "-p", str(self.pid_file))

    def __enter__(self):
        done = self.start()
        assert done.returncode == 0, done.stderr
        self.pid = int(self.pid_file.read_text())
        return self

    def __exit__(self, *exc):
        if mux.is_running(self.pid):
            os.kill(self.pid, signal.SIGTERM)
        try:
            wait_for(lambda: not mux.is_running(self.pid), "did not stop")
        except AssertionError:
            for pid in [*mux.children(self.pid), self.pid]:
                os.kill(pid, signal.SIGKILL)
            raise


class Syslog:
    """A listener on /dev/log in this thread's mount namespace."""

    def __init__(self):
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.sock.bind("/dev/log")
        os.chmod("/dev/log", 0o666)
        self.sock.settimeout(TIMEOUT_S)

    def wait(self, word):
        while word not in self.sock.recv(4096).decode():
            pass

    def close(self):
        self.sock.close()
        os.unlink("/dev/log")


def syslog_of(action, directory):
    """Calls action with a private /dev, which is built below directory. Returns
    the lines that its processes have sent to syslog."""
    def body():
        (directory / "dev").mkdir(exist_ok=True)
        private_dev(directory / "dev")
        with contextlib.closing(Syslog()) as syslog, \
                concurrent.futures.ThreadPoolExecutor(1) as pool:
            lines = pool.submit(lambda: list(iter(
                lambda: syslog.sock.recv(4096).decode(), "end")))
            try:
                action()
            finally:
                syslog.sock.sendto(b"end", "/dev/log")
            return lines.result()
    return run_unshared(MOUNTS, body)
