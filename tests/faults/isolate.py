# SPDX-License-Identifier: ISC
"""Runs a process in private network, PID and mount namespaces (Linux). All
ports are free there, and its descendants exit with it, even if it is killed."""
import contextlib
import ctypes
import fcntl
import os
import signal
import socket
import struct
import traceback

CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x20000000, 0x40000000
MS_PRIVATE_REC = 1 << 18 | 1 << 14
PR_SET_PDEATHSIG = 1
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
libc = ctypes.CDLL(None, use_errno=True)


def call(name, *args):
    if getattr(libc, name)(*args) != 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{name}: {os.strerror(number)}")


def mount(kind, place):
    call("mount", b"none", os.fsencode(place), kind, 0, None)


def begin(directory):
    """Sets up the new namespaces. Runs as their PID 1."""
    call("mount", b"none", b"/", None, MS_PRIVATE_REC, None)
    mount(b"proc", "/proc")
    mount(b"tmpfs", directory)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS,
                    struct.pack("16sH14x", b"lo", IFF_UP))


def fork(action):
    """Runs action in a child that dies with its parent; returns the PID."""
    pid = os.fork()
    if pid:
        return pid
    status = 1
    with contextlib.suppress(KeyboardInterrupt):
        try:
            call("prctl", PR_SET_PDEATHSIG, signal.SIGKILL)
            action()
            status = 0
        except Exception:
            traceback.print_exc()
    os._exit(status)


def run(directory, action):
    """Starts action in new namespaces, with a tmpfs on directory. Returns the
    PID to wait for."""
    def inside():
        begin(directory)
        action()

    def outside():
        os.setsid()  # only the caller handles Ctrl-C
        call("unshare", CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET)
        status = os.waitpid(fork(inside), 0)[1]
        os._exit(os.waitstatus_to_exitcode(status) != 0)
    return fork(outside)
