# SPDX-License-Identifier: ISC
"""Code that runs with a network or with mounts of its own."""
import concurrent.futures
import contextlib
import ctypes
import itertools
import os
import random
import socket
import subprocess

MOUNTS, NETWORK = 0x20000, 0x40000000  # CLONE_NEWNS, CLONE_NEWNET


def unshare(kinds):
    """For this thread, and for what it starts from now on."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(kinds) == -1:
        raise OSError(ctypes.get_errno(), "unshare")


def run_unshared(kinds, body):
    """Runs body in a thread apart: what it starts is there, too."""
    def run():
        unshare(kinds)
        return body()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(run).result()


# Tests give up ports and want them again, and nobody may take these meanwhile:
# not the tests beside them, nor a socket that the kernel chooses a port for.


def private_network():
    """For all that this process will test. Without the right to make one,
    chance has to do."""
    with contextlib.suppress(PermissionError):
        unshare(NETWORK)
        sh("ip link set lo up")


EPHEMERAL_MIN = 32768  # and above
FIRST = 10000
_numbers = itertools.count(random.randrange(FIRST))


def free_port(host="127.0.0.1"):
    """One that is free for UDP and for TCP, and not among the kernel's."""
    while True:
        port = FIRST + next(_numbers) % (EPHEMERAL_MIN - FIRST)
        with contextlib.suppress(OSError), socket.socket() as tcp, \
                socket.socket(type=socket.SOCK_DGRAM) as udp:
            tcp.bind((host, port))
            udp.bind((host, port))
            return port


def sh(script, *args):
    done = subprocess.run(["sh", "-eu", "-c", script, "sh", *args],
                          capture_output=True, text=True, check=False,
                          env={**os.environ, "LC_ALL": "C"})
    assert done.returncode == 0, done.stderr
    return done.stdout


def private_dev(directory):
    """/dev becomes this folder, with a few devices and nothing else."""
    sh("""mount --make-rprivate /
          mount -t tmpfs none "$1"
          for n in null zero full random urandom; do
              : >"$1/$n"
              mount --bind "/dev/$n" "$1/$n"
          done
          mount --rbind "$1" /dev""", str(directory))
