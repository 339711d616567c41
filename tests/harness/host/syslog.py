# SPDX-License-Identifier: ISC
"""Receives what processes send to syslog."""
import concurrent.futures
import contextlib
import os
import socket

from harness.host.namespace import MOUNTS, private_dev, run_unshared
from harness.wait import TIMEOUT_S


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
