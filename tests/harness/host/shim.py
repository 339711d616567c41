# SPDX-License-Identifier: ISC
"""Builds and controls shim.c, which is preloaded into ddns-mux."""
import contextlib
import ctypes
import mmap
import os
import pathlib
import subprocess
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
REPORT_PIPE = 0xffffffff  # an fd for send_line(): the pipe of the statistics
CALLS = ("accept", "connect", "send", "sendmsg", "malloc", "socket")


class Control(ctypes.Structure):
    """struct control of shim.c."""
    _fields_ = [
        ("wall_s", ctypes.c_int64), ("mono_s", ctypes.c_int64),
        ("crash_len", ctypes.c_uint32), ("_crash_data", ctypes.c_uint8 * 60),
        ("line_len", ctypes.c_uint32), ("_line", ctypes.c_uint8 * 4096),
        ("line_fd", ctypes.c_uint32), ("line_ms", ctypes.c_uint32),
        ("must_stall", ctypes.c_uint32), ("has_stalled", ctypes.c_uint32),
        ("_error", ctypes.c_uint32 * len(CALLS)),
        ("_failed", ctypes.c_uint32 * len(CALLS)),
        ("fsync_ms", ctypes.c_uint32), ("statement_us", ctypes.c_uint32),
    ]

    def preload(self, server):
        """Takes effect when the server next starts. Returns the server."""
        server.environment = lambda: self.popen["env"]
        return server

    def crash_on(self, octets):
        """Makes a worker abort when it computes a MAC over these octets."""
        self._crash_data[:len(octets)] = octets
        self.crash_len = len(octets)

    def send_line(self, octets, fd=0, repeat_ms=0):
        """Makes one worker send a raw log line with its next report, to its log
        socket or to fd. line_ms returns to 0 when it has stopped repeating."""
        self.line_fd, self.line_ms = fd, repeat_ms
        self._line[:len(octets)] = octets
        self.line_len = len(octets)

    def failed(self, call):
        """Returns how often the call has failed so far."""
        return self._failed[CALLS.index(call)]

    @contextlib.contextmanager
    def failing(self, *calls, error):
        """Makes the calls fail in all workers within the block."""
        for call in calls:
            self._error[CALLS.index(call)] = error
        try:
            yield
        finally:
            for call in calls:
                self._error[CALLS.index(call)] = 0


def build(directory):
    out = directory / "shim.so"
    subprocess.run(["cc", "-D_GNU_SOURCE", "-O1", "-fno-builtin", "-shared",
                    "-fPIC", "-o", out, HERE / "shim.c"], check=True)
    return out


@contextlib.contextmanager
def controlled(library):
    """Yields a Control. Pass shim.popen to Mux to preload the shim."""
    with tempfile.NamedTemporaryFile(prefix="ddns-mux-shim.") as file:
        file.truncate(ctypes.sizeof(Control))
        control = Control.from_buffer(mmap.mmap(file.fileno(), 0))
        # By default, AddressSanitizer insists on being the first library.
        asan = "verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")
        control.popen = dict(env={
            **os.environ, "LD_PRELOAD": str(library), "ASAN_OPTIONS": asan,
            "SHIM_CONTROL": file.name})
        yield control
