# SPDX-License-Identifier: ISC
"""Inspects and suspends processes, and collects their output."""
import contextlib
import fcntl
import os
import pathlib
import re
import signal
import threading

from harness.wait import TIMEOUT_S, wait_for

SLEEPING, STOPPED = "S", "T"


def children(pid):
    try:
        text = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return []
    return [int(word) for word in text.split()]


def is_running(pid):
    """True if the process exists and is not a zombie."""
    try:
        text = pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False
    return text.rpartition(")")[2].split()[0] != "Z"


def proc_status(pid):
    """Returns {field: words} from /proc/PID/status."""
    with open(f"/proc/{pid}/status", encoding="ascii") as lines:
        return {field: words.split() for field, _, words in
                (line.partition(":") for line in lines)}


def thread_states(pid):
    """The states of a process's threads, as the letters of proc(5)."""
    states = set()
    for thread in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{thread}/stat", "rb", 0) as file:
            states.add(file.read().rpartition(b") ")[2][:1].decode())
    return states


def is_idle(pid):
    return thread_states(pid) <= {SLEEPING, STOPPED}


@contextlib.contextmanager
def suspended(pid):
    """Stops a process. If it is a worker, the others get all connections."""
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_for(lambda: proc_status(pid)["State"][0] == STOPPED, "not stopped")
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


def memory_kb(pid, field="VmRSS"):
    return int(proc_status(pid)[field][0])


def descriptors(pid):
    return {int(name) for name in os.listdir(f"/proc/{pid}/fd")}


class Log:
    """Collects lines from a pipe in a thread, so the pipe never fills."""

    def __init__(self, pipe):
        self.lines = []
        self.is_at_end = False
        self.grown = threading.Condition()
        with contextlib.suppress(OSError):
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 1 << 20)
        self.thread = threading.Thread(target=self._collect, args=(pipe,),
                                       daemon=True)
        self.thread.start()

    def _collect(self, pipe):
        for line in pipe:
            with self.grown:
                self.lines.append(line.decode("utf-8", "replace").rstrip())
                self.grown.notify_all()
        pipe.close()
        with self.grown:
            self.is_at_end = True
            self.grown.notify_all()

    def end(self):
        """Waits for the remaining lines of a program that has exited."""
        self.thread.join(TIMEOUT_S)
        assert self.is_at_end, "another process holds the log pipe open"

    def find(self, pattern, start=0):
        """Searches the lines received so far. Logging is asynchronous: use
        wait() for expected lines, or stop the program first."""
        for line in self.lines[start:]:
            if found := re.search(pattern, line):
                return found
        return None

    def wait(self, pattern, timeout=TIMEOUT_S, start=0):
        """Waits for a matching line; returns the first match."""
        def is_done():
            return self.find(pattern, start) or self.is_at_end
        with self.grown:
            self.grown.wait_for(is_done, timeout)
            found = self.find(pattern, start)
        assert found, f"no log line matches {pattern!r}:\n" + self.tail()
        return found

    def after(self, match):
        """Returns the index of the line after a match from wait()."""
        return next(at for at in range(len(self.lines), 0, -1)
                    if self.lines[at - 1] is match.string)

    def tail(self, count=60):
        return "\n".join(self.lines[-count:])
