# SPDX-License-Identifier: ISC
"""Private network and mount namespaces, and port allocation."""
import concurrent.futures
import contextlib
import ctypes
import itertools
import os
import random
import socket
import subprocess

from harness.host import needs

MOUNTS, NETWORK = 0x20000, 0x40000000  # CLONE_NEWNS, CLONE_NEWNET


def unshare(kinds):
    """Unshares namespaces for this thread and its future children."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(kinds) == -1:
        raise OSError(ctypes.get_errno(), "unshare")


def run_unshared(kinds, body):
    """Runs body in a new thread with private namespaces."""
    needs.require(needs.namespaces)

    def run():
        unshare(kinds)
        return body()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(run).result()


# Tests release ports and bind them again. Neither parallel tests nor ephemeral
# sockets may take them in between.


def private_network():
    """Enters a private network namespace, if permitted. Otherwise only
    reserve() prevents collisions."""
    if not needs.is_missing(needs.namespaces):
        unshare(NETWORK)
        sh("ip link set lo up")


@contextlib.contextmanager
def local_addresses(*addresses):
    """Adds addresses to the loopback interface of private_network(), so that a
    test can send as another host."""
    needs.require(needs.namespaces)
    with contextlib.ExitStack() as stack:
        for address in addresses:
            sh('ip address add "$1" dev lo $2', address,
               "nodad" if ":" in address else "")
            stack.callback(sh, 'ip address del "$1" dev lo', address)
        yield


EPHEMERAL_MIN = 32768  # start of the ephemeral port range
FIRST = 10000
_numbers = itertools.count(random.randrange(FIRST))
BLOCK_SIZE = 50  # ports
_reserved = {}  # block number: the socket that locks it


def reserve(port):
    """Reserves a port's block until this process exits. Raises OSError if
    another process has it. The lock is the name of an abstract socket, which
    belongs to the network namespace, as the ports do."""
    block = port // BLOCK_SIZE
    if block not in _reserved:
        with socket.socket(socket.AF_UNIX) as lock:
            lock.bind(f"\0ddns-mux-test-ports-{block}")
            _reserved[block] = lock.dup()


def free_port(host="127.0.0.1"):
    """Returns a non-ephemeral port that is free for both UDP and TCP."""
    while True:
        port = FIRST + next(_numbers) % (EPHEMERAL_MIN - FIRST)
        with contextlib.suppress(OSError), socket.socket() as tcp, \
                socket.socket(type=socket.SOCK_DGRAM) as udp:
            reserve(port)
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
    """Replaces /dev with a minimal one, built in directory."""
    sh("""mount --make-rprivate /
          mount -t tmpfs none "$1"
          for n in null zero full random urandom; do
              : >"$1/$n"
              mount --bind "/dev/$n" "$1/$n"
          done
          mount --rbind "$1" /dev""", str(directory))
