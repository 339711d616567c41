# SPDX-License-Identifier: ISC
"""Controls fail.c, which is preloaded into ddns-mux, and selects the call that
fails."""
import concurrent.futures
import contextlib
import ctypes
import errno as e
import mmap
import os
import tempfile

# In the foreground, in the order of forks: the parent, the child that reads
# the configuration, and the first worker.
PARENT, READER, WORKER = 0, 1, 2
# A worker's threads, in the order of creation. The sync thread follows those
# of the targets.
MAIN_THREAD, TARGET_THREAD = 0, 1
PARALLEL = 2 * (os.cpu_count() or 1)
REPORTS = ("Sanitizer", "runtime error", "Assertion")
SANITIZER = ("verify_asan_link_order=0:detect_leaks=0:"
             "detect_stack_use_after_return=1:allocator_may_return_null=1")

# Plausible errors of each function. Start-up code treats them alike, so only
# the first is injected there; all are injected during updates.
ERRORS = {
    "memory": [e.ENOMEM], "foreign": [e.ENOMEM],
    "accept": [e.EMFILE, e.EINTR, e.ECONNABORTED, e.ENOMEM],
    "bind": [e.EADDRINUSE], "chdir": [e.EACCES],
    "connect": [e.ENETUNREACH, e.EAGAIN, e.EADDRNOTAVAIL],
    "dup2": [e.EBUSY], "fcntl": [e.EINVAL], "fdopen": [e.ENOMEM],
    "flock": [e.EWOULDBLOCK], "fork": [e.EAGAIN], "fstat": [e.EIO],
    "ftruncate": [e.EIO], "getpwnam": [e.EMFILE], "getrlimit": [e.EPERM],
    "getsockname": [e.ENOBUFS], "getsockopt": [e.ENOBUFS],
    "listen": [e.EADDRINUSE], "mmap": [e.ENOMEM], "open": [e.EMFILE],
    "pipe": [e.EMFILE], "poll": [e.EINTR, e.ENOMEM], "prctl": [e.EINVAL],
    "pthread_attr_init": [e.ENOMEM],
    "pthread_attr_setstacksize": [e.EINVAL],
    "pthread_create": [e.EAGAIN],
    "pwrite": [e.ENOSPC], "read": [e.EINTR, e.EIO], "realpath": [e.ENOENT],
    "recv": [e.EAGAIN, e.EINTR, e.ENOMEM, e.ECONNREFUSED, e.ECONNRESET],
    "recvmsg": [e.EAGAIN, e.EINTR, e.ENOMEM, e.ECONNREFUSED],
    "send": [e.EAGAIN, e.EINTR, e.ENOBUFS, e.ENOMEM, e.EPERM, e.EPIPE,
             e.ECONNREFUSED],
    "sendmsg": [e.EAGAIN, e.EINTR, e.ENOBUFS, e.ENOMEM, e.EPERM,
                e.ECONNREFUSED, e.EINVAL, e.EIO],
    "setgroups": [e.EPERM], "setresgid": [e.EPERM], "setresuid": [e.EAGAIN],
    "setrlimit": [e.EPERM], "setsid": [e.EPERM], "setsockopt": [e.ENOBUFS],
    "sigaction": [e.EINVAL],
    "socket": [e.EMFILE, e.ENOBUFS],
    "socketpair": [e.EMFILE], "stat": [e.EIO], "unlink": [e.EACCES],
    "waitpid": [e.EINTR],
    "write": [e.EAGAIN, e.ENOMEM],
}

FUNCTIONS = list(ERRORS)  # in the order of fail.c
# Functions whose call counts depend on timing.
VARYING = ("accept", "poll", "read", "recv", "recvmsg",
           "send",  # log lines to the parent
           "write")


class FailControl(ctypes.Structure):
    """struct control of fail.c."""
    _fields_ = [
        ("process", ctypes.c_uint32), ("function", ctypes.c_uint32),
        ("n", ctypes.c_uint32),
        ("error", ctypes.c_uint32), ("has_failed", ctypes.c_uint32),
        ("nprocesses", ctypes.c_uint32), ("bad_closes", ctypes.c_uint32),
        ("epoch", ctypes.c_uint32), ("is_persistent", ctypes.c_uint32),
        ("tid", ctypes.c_int32),
        ("pid", ctypes.c_int32 * 32), ("site", ctypes.c_uint64),
        ("origin", ctypes.c_char * 64),
        ("name", ctypes.c_char * 32 * 64),
        ("count", ctypes.c_uint32 * 64 * 32)]

    def names(self):
        return [n.value.decode() for n in self.name if n.value]

    def counts(self, process):
        """Returns {function: count} for the functions that were called."""
        row = self.count[process]
        return {n: row[i] for i, n in enumerate(self.names()) if row[i]}

    def pids(self):
        return [pid for pid in self.pid if pid]

    def arm(self, call, reset_counts=False):
        """Makes the call fail. With reset_counts, counting starts now."""
        if reset_counts:
            self.n = 0
            ctypes.memset(self.count, 0, ctypes.sizeof(self.count))
            self.has_failed = 0
            self.epoch += 1
        self.process = call.process
        self.tid = call.thread and int(
            os.listdir(f"/proc/{self.pid[call.process]}/task")[call.thread])
        self.function = FUNCTIONS.index(call.function)
        self.error, self.n = call.error, call.n


class Call:
    """The call to fail: the n-th call of a function in one process and thread.
    Process 0 is the initial process."""

    def __init__(self, process, function, n, error, thread=MAIN_THREAD):
        self.process, self.thread = process, thread
        self.function, self.n, self.error = function, n, error

    def __str__(self):
        return (f"process {self.process}, thread {self.thread}: "
                f"{self.function} {self.n}: {e.errorcode[self.error]}")


@contextlib.contextmanager
def shared(injector):
    """Yields a Control, and the environment that preloads the injector."""
    with tempfile.NamedTemporaryFile(prefix="ddns-mux-fail.") as file:
        os.fchmod(file.fileno(), 0o666)
        file.truncate(ctypes.sizeof(FailControl))
        mem = mmap.mmap(file.fileno(), 0)
        yield FailControl.from_buffer(mem), {
            **os.environ, "LD_PRELOAD": str(injector),
            "FAIL_CONTROL": file.name, "ASAN_OPTIONS": SANITIZER,
            "MALLOC_PERTURB_": "165"}


def calls_of(control, process, functions=ERRORS, thread=MAIN_THREAD):
    """Returns every counted call, with its function's first error."""
    return [Call(process, function, n, ERRORS[function][0], thread)
            for function, count in control.counts(process).items()
            if function in functions for n in range(1, count + 1)]


def each(attempt, calls, min_reached=1.0):
    """Runs attempt(call) for all calls in parallel, and reports the failures.
    attempt returns whether its call was reached; min_reached is the fraction
    that must be."""
    def one(call):
        try:
            return attempt(call), None
        except BaseException as cause:  # reported below
            return True, f"{call}\n{cause}"
    with concurrent.futures.ThreadPoolExecutor(PARALLEL) as pool:
        results = list(pool.map(one, calls))
    wrong = [text for _, text in results if text]
    assert not wrong, (f"{len(wrong)} of {len(results)}\n\n"
                       + "\n\n".join(wrong[:12]))
    missed = [call for call, (is_reached, _) in zip(calls, results)
              if not is_reached and call.function not in VARYING]
    assert len(missed) <= (1 - min_reached) * len(calls), (
        "not reached: " + ", ".join(map(str, missed)))
