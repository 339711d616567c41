# SPDX-License-Identifier: ISC
"""A ddns-mux that starts with the injector, and the checks of its outcome."""
import contextlib
import os
import re
import signal
import subprocess

from harness import mux
from harness.host.process import Log, is_running
from harness.wait import wait_for
from harness.wire.client import Closed, Tcp, Udp
from harness.wire.expect import SIGNED, check
from harness.wire.updates import update
from injector import REPORTS, shared

TIMEOUT_S = 60.0
# glibc does not check its allocations in this function, which is called only
# before serving begins.
EXCUSED = "getpwnam"
# This line is only a symptom; another must give the cause.
SYMPTOM = r"worker \d+, pid \d+, exited with status"


class StartTrial:
    """One start with a call that fails."""

    def __init__(self, injector, args, call=None):
        self.args, self.call, self.injector = args, call, injector
        self.process = self.log = self.control = None

    def __enter__(self):
        self.shared = shared(self.injector)
        self.control, env = self.shared.__enter__()
        if self.call:
            self.control.arm(self.call)
        self.process = subprocess.Popen(
            [mux.BINARY, *self.args], env=env, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            start_new_session=True)
        self.log, self.out = (Log(self.process.stderr),
                              Log(self.process.stdout))
        return self

    def __exit__(self, *exc):
        for pid in self.control.pids():
            if is_running(pid):
                os.kill(pid, signal.SIGKILL)
        self.process.wait()
        self.shared.__exit__(*exc)

    def is_ready(self):
        """Waits until the daemon is ready (True) or has exited (False)."""
        wanted = r"notice: ready"
        with self.log.grown:
            assert self.log.grown.wait_for(
                lambda: self.log.find(wanted) or self.log.is_at_end,
                TIMEOUT_S), "neither ready nor exited"
        return self.log.find(wanted) is not None

    def where(self):
        done = subprocess.run(
            ["addr2line", "-sfe", mux.BINARY, hex(self.control.site - 1)],
            capture_output=True, text=True, check=False)
        return (" ".join(done.stdout.split()) + " "
                + self.control.origin.decode())

    def check_gone(self):
        self.process.wait(TIMEOUT_S)
        wait_for(lambda: not any(map(is_running, self.control.pids())),
                 "a process is still running", TIMEOUT_S)
        assert self.control.bad_closes == 0, "invalid close()"

    def is_excused(self):
        return self.control.origin.decode().startswith(EXCUSED)

    def check_failed_start(self):
        """Asserts exit status 1 and a log line with the cause."""
        self.check_gone()
        self.log.thread.join(TIMEOUT_S)
        text = "\n".join(self.log.lines)
        if self.is_excused():
            return
        assert self.process.returncode == 1, self.process.returncode
        assert not any(r in text for r in REPORTS), "sanitizer or assert report"
        reasons = [line for line in self.log.lines
                   if not re.search(r": (notice|info): |" + SYMPTOM, line)]
        assert reasons or self.call.function == "write", "no reason"
        assert not re.search(r"Success|Error 0", text), "errno 0 was logged"


def serve(log):
    """Checks updates over UDP and TCP. Retries, because a late failure may drop
    one."""
    for transport, connect in (("udp", Udp), ("tcp", Tcp)):
        host, port = log.wait(rf"listening on {transport} (\S+):(\d+)",
                              TIMEOUT_S).groups()
        response = None
        for _ in range(5):
            request = update("h1")
            with contextlib.suppress(Closed), \
                    connect((host, int(port))) as client:
                if response := client.exchange(request, 2.0):
                    break
        check(response, request, SIGNED())


def explained(run, cause):
    return AssertionError(f"{repr(cause)[:200]}\n"
                          f"at {run.where()}\n" + run.log.tail(25))
