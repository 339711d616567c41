# SPDX-License-Identifier: ISC
"""Signals, worker processes, privileges and secrets of a running
ddns-mux."""
import base64
import contextlib
import ctypes
import os
import pathlib
import pwd
import random
import re
import signal
import socket
import subprocess
import time

import pytest

import fake
import needs
import wire
from client import TIMEOUT_S, Tcp
from daemon_util import assert_responds, proc_status, update, wait_for
from expect import SIGNED, check
from fake import FakeTarget, Gate
from mux import BINARY, ENDLESS_MS, NO_DEADLINE, Mux
from namespace import free_port
from wire import golden, sign

pytestmark = pytest.mark.asan


DRAIN_S = 5  # time limit for a worker to complete in-flight updates

# Signals


@pytest.mark.parametrize("signo", [signal.SIGTERM, signal.SIGINT])
def test_shutdown_completes_inflight_updates(start, targets, signo):
    one, = targets("one")
    gate = Gate()
    one.reset(gate)
    daemon = start([one])
    with daemon.udp_client() as udp, daemon.tcp_client() as tcp:
        by_udp, by_tcp = update("a"), update("b")
        udp.send(by_udp)
        tcp.send(by_tcp)
        gate.wait(2)
        daemon.process.send_signal(signo)
        daemon.wait_log("(?i)stop|drain|terminat|shut|signal")
        gate.open()
        check(udp.receive(), by_udp, SIGNED())
        check(tcp.receive(), by_tcp, SIGNED())
    assert daemon.process.wait(TIMEOUT_S) == 0


def test_shutdown_time_is_bounded(start, targets):
    """Shutdown does not wait for the timeout of an unresponsive target."""
    one, = targets("one", default=fake.drop)
    daemon = start([one.config(timeout_ms=ENDLESS_MS)])
    with daemon.udp_client() as client:
        client.send(update())
        one.wait()
        started = time.monotonic()
        daemon.stop()
        assert time.monotonic() - started < 30


def test_idle_shutdown_is_quick(start, targets):
    daemon = start(targets("one"), workers=2)
    with daemon.tcp_client():  # an idle client must not delay shutdown
        started = time.monotonic()
        daemon.stop()
    assert time.monotonic() - started < DRAIN_S


def test_signal_storm_is_survived(start, targets):
    """No process exits, and a later SIGCHLD is still handled."""
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    workers = daemon.workers()
    storm = [signal.SIGUSR1, signal.SIGHUP, signal.SIGCHLD, signal.SIGPIPE]
    for i in range(25000):
        for signo in storm:
            if signo != signal.SIGHUP:  # would reload; see test_reload.py
                os.kill(daemon.pid, signo)
        for worker in workers:
            os.kill(worker, storm[i % len(storm)])
        if i % 5000 == 0:
            assert_responds(daemon.udp)
    assert daemon.workers() == workers
    os.kill(workers[0], signal.SIGKILL)
    wait_for(lambda: len(set(daemon.workers()) - {workers[0]}) == 2,
             "no new worker")
    assert_responds(daemon.udp)
    assert len(daemon.log.lines) < 100000


# Processes


@pytest.mark.portable
@pytest.mark.bsd_sandbox
def test_killed_worker_is_replaced(start, targets):
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    old = daemon.workers()
    os.kill(old[0], signal.SIGKILL)
    wait_for(lambda: len(set(daemon.workers()) - {old[0]}) == 2,
             "no new worker")
    daemon.wait_log("worker 0.* killed by signal 9")
    assert_responds(daemon.udp)
    assert_responds(daemon.tcp, Tcp)
    assert old[1] in daemon.workers(), "healthy worker was restarted"


@pytest.mark.portable
def test_killed_worker_restarts_with_backoff(start, targets):
    """The delay doubles with each restart."""
    daemon = start(targets("one"), **NO_DEADLINE)
    for delay in (100, 200, 400, 800):
        worker, = wait_for(daemon.workers, "no worker")
        assert_responds(daemon.udp)
        started = time.monotonic()
        os.kill(worker, signal.SIGKILL)
        wait_for(lambda: daemon.workers() not in ([], [worker]),
                 "no new worker")
        assert time.monotonic() - started > 0.9 * delay / 1000
        daemon.wait_log(f"worker 0: restarting in {delay} ms")


@pytest.mark.portable
def test_datagrams_wait_for_the_next_worker(start, targets):
    """The parent keeps the sockets open, so queued datagrams survive."""
    daemon = start(targets("one"), **NO_DEADLINE)
    worker, = daemon.workers()
    os.kill(worker, signal.SIGSTOP)
    request = update()
    with daemon.udp_client() as client:
        client.send(request)
        os.kill(worker, signal.SIGKILL)
        check(client.receive(), request, SIGNED())


def pipe_ends(pid, flag):
    """Returns {pipe name: /proc path} of the pipes open with this access
    mode."""
    found = {}
    for entry in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        info = pathlib.Path(f"/proc/{pid}/fdinfo/{entry.name}").read_text()
        flags = int(re.search(r"flags:\s*(\d+)", info)[1], 8)
        link = os.readlink(entry)
        if link.startswith("pipe:") and flags & os.O_ACCMODE == flag:
            found[link] = entry
    return found


def write_as_worker(daemon, worker, payload):
    """Writes to the worker's pipe to the parent."""
    read_ends = pipe_ends(daemon.pid, os.O_RDONLY)
    path, = (path for link, path in pipe_ends(worker, os.O_WRONLY).items()
             if link in read_ends)
    pipe = os.open(path, os.O_WRONLY | os.O_NONBLOCK)
    try:
        os.write(pipe, payload)
    finally:
        os.close(pipe)


@needs.ptrace
@pytest.mark.parametrize("payload", [
    random.Random(1).randbytes(512), random.Random(2).randbytes(1 << 14),
    b"x", b"%s%n" * 128, bytes(512), b"\xff" * 512,
], ids=["random", "much", "short", "format", "zero", "ones"])
def test_worker_sending_invalid_messages_is_replaced(start, targets, payload):
    """The parent and the other worker are unaffected."""
    daemon = start(targets("one"), workers=2, **NO_DEADLINE)
    bad, good = daemon.workers()
    write_as_worker(daemon, bad, payload)
    wait_for(lambda: len(set(daemon.workers()) - {bad}) == 2,
             "no new worker")
    assert good in daemon.workers()
    daemon.wait_log(r"worker 0: killed after sending an invalid message")
    assert_responds(daemon.udp)


def sockets_of(pid):
    """Yields duplicates of a process's sockets (pidfd_open, pidfd_getfd)."""
    libc = ctypes.CDLL(None, use_errno=True)
    process = libc.syscall(434, pid, 0)
    for entry in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        # A descriptor may be closed concurrently.
        with contextlib.suppress(OSError, ValueError):
            if os.readlink(entry).startswith("socket:"):
                fd = libc.syscall(438, process, int(entry.name), 0)
                with socket.socket(fileno=fd) as one:
                    yield one
    os.close(process)


def connect_udp(sock):
    if sock.family == socket.AF_INET and sock.type == socket.SOCK_DGRAM:
        sock.connect(("127.0.0.1", 9))


def shut_tcp_down(sock):
    if sock.family == socket.AF_INET and sock.type == socket.SOCK_STREAM:
        sock.shutdown(socket.SHUT_RDWR)


@needs.ptrace
@pytest.mark.parametrize("damage", [connect_udp, shut_tcp_down])
def test_listeners_damaged_by_a_worker_are_restored(start, targets, damage):
    """The replacement worker can use the listeners."""
    server = "127.0.0.1", free_port()
    where = "{}:{}".format(*server)
    daemon = start(targets("one"), listen_udp=where, listen_tcp=where)
    for end in (lambda pid: os.kill(pid, signal.SIGKILL),
                lambda pid: daemon.process.send_signal(signal.SIGHUP)):
        bad, = daemon.workers()
        for sock in sockets_of(bad):
            damage(sock)
        end(bad)
        wait_for(lambda: bad not in (daemon.workers() or [bad]), "not replaced")
        assert_responds(server)
        assert_responds(server, Tcp)


without_sanitizers = pytest.mark.skipif(
    bool(re.search(b"__[at]san_init", pathlib.Path(BINARY).read_bytes())),
    reason="for a build without sanitizers")
DIRECT = {"libcrypto", "libconfig", "libbsd", "libc"}
# On Debian 13, libcrypto loads the two compression libraries.
ALL_LOADED = DIRECT | {"libmd", "libseccomp", "linux-vdso", "ld-linux-x86-64",
                       "ld-linux-aarch64", "libz", "libzstd"}


def libraries(command, pattern):
    done = subprocess.run([*command, BINARY], capture_output=True, text=True,
                          check=True, timeout=20)
    return {name.partition(".so")[0]
            for name in re.findall(pattern, done.stdout, re.MULTILINE)}


@without_sanitizers
def test_only_expected_libraries_are_linked():
    """Every direct or indirect dependency adds attack surface."""
    direct = libraries(["readelf", "-d"], r"NEEDED.*\[(.*?)\]")
    assert direct - {"libseccomp"} == DIRECT  # libseccomp is optional
    loaded = libraries(["ldd"], r"^\s*(\S+)")
    assert {pathlib.Path(name).name for name in loaded} <= ALL_LOADED


@without_sanitizers
def test_reloads_do_not_enlarge_the_parent(start, targets):
    """Freeing one large block changes how glibc lays out the heap, which every
    later worker inherits. That once cost each process over 1.5 MB."""
    def memory_kib():
        status = proc_status(daemon.pid)
        return int(status["RssAnon"][0]) + int(status["VmSwap"][0])
    daemon = start(targets("one"), control_socket=True)
    before_kib = memory_kib()
    for _ in range(8):
        daemon.ctl("reload")
    assert memory_kib() - before_kib < 768


@needs.root
def test_privileges_are_dropped(start, targets):
    """Checks the real, effective, saved and file-system IDs and the
    supplementary groups of every process."""
    daemon = start(targets("one"), user="nobody", workers=2,
                   popen=dict(extra_groups=[0, 1]))
    nobody = pwd.getpwnam("nobody")
    for pid in [daemon.pid, *daemon.workers()]:
        who = proc_status(pid)
        assert who["Uid"] == [str(nobody.pw_uid)] * 4
        assert who["Gid"] == [str(nobody.pw_gid)] * 4
        assert set(who["Groups"]) <= {str(nobody.pw_gid)}
        assert int(who["CapEff"][0], 16) == 0
    assert_responds(daemon.udp)
    worker = daemon.workers()[0]
    os.kill(worker, signal.SIGKILL)  # a restart must not need root
    wait_for(lambda: len(set(daemon.workers()) - {worker}) == 2, "no worker")
    assert_responds(daemon.udp)


def test_core_dumps_are_disabled(start, targets):
    daemon = start(targets("one"))
    for pid in [daemon.pid, *daemon.workers()]:
        limits = pathlib.Path(f"/proc/{pid}/limits").read_text()
        core = re.search(r"Max core file size\s+(\S+)\s+(\S+)", limits)
        assert core.groups() == ("0", "0")


# Secrets


def forms(secret):
    whole = base64.b64encode(secret).decode()
    return [whole, whole[:20], secret.hex(), secret.hex()[:32]]


def test_secrets_are_not_in_the_log(stack):
    """Uses the debug level, with valid and invalid messages."""
    one = stack.enter_context(FakeTarget("one"))
    daemon = stack.enter_context(Mux([one], options=("-vv",)))
    good = update()
    with daemon.udp_client() as client:
        check(client.exchange(good), good, SIGNED())
        client.exchange_now(sign(golden(), mac=lambda m: bytes(32)))
        client.exchange_now(sign(golden(), time=1700000000))
        one.reset(fake.custom_reply(mac=lambda m: bytes(32)))
        client.send(update())
        daemon.wait_log("response ignored .MAC verification failed")
    daemon.stop()
    text = "\n".join(daemon.log.lines)
    for secret in (wire.GOLDEN_KEY.secret, one.key.secret):
        for form in forms(secret):
            assert form not in text
    full_mac = wire.request_mac(good).hex()
    assert full_mac not in text.lower()
