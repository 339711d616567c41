# SPDX-License-Identifier: ISC
"""Reload: a new generation of workers replaces the old one."""
import contextlib
import ctypes
import os
import re
import signal
import subprocess
import threading
import time

import pytest

from harness import mux, wire
from harness.host import needs
from harness.host.files import find_program, write_secret
from harness.host.namespace import free_port
from harness.host.process import children, descriptors, is_running
from harness.mux import NO_DEADLINE
from harness.scripted import fake
from harness.scripted.fake import Gate
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import Key, address, golden, sign
from harness.wire.client import Closed, Tcp, Udp
from harness.wire.expect import SIGNED, assert_responds, check
from harness.wire.updates import update

OTHER_KEY = Key("other.example.", b"o" * 32)
PTRACE_SEIZE = 0x4206
# Duration of the reload storm; tests/check.sh can select a longer one.
STORM_S = float(os.environ.get("DDNS_MUX_STORM_S", "4"))


def reload(daemon, targets, keys=(wire.GOLDEN_KEY,), **settings):
    """Reloads with a new configuration and waits until it is active. Returns
    the log position before the reload."""
    mark = daemon.mark()
    daemon.rewrite(targets, keys, **settings)
    daemon.process.send_signal(signal.SIGHUP)
    daemon.wait_log("notice: ready", start=mark)
    return mark


def reload_fails(daemon, text, reason):
    """Checks that a reload of text fails for this reason and changes
    nothing."""
    mark, workers = daemon.mark(), daemon.workers()
    daemon.file.write_text(text)
    daemon.process.send_signal(signal.SIGHUP)
    daemon.wait_log(reason, start=mark)
    daemon.wait_log("reload failed: keeping the previous configuration",
                    start=mark)
    assert set(workers) <= set(daemon.workers())
    assert_responds(daemon.udp)


def wait_exited(daemon, workers):
    wait_for(lambda: not any(map(is_running, workers)),
             "old workers remain")


# Applying and logging changes


@pytest.mark.bsd_sandbox
def test_target_is_added(start, targets):
    one, two = targets("one", "two")
    daemon = start([one], workers=2)
    old = daemon.workers()
    mark = reload(daemon, [one, two], workers=2)
    daemon.wait_log("reload: target two: added", start=mark)
    wait_exited(daemon, old)
    assert len(daemon.workers()) == 2
    assert_responds(daemon.udp)
    assert len(two.received) == 1


def test_targets_are_removed_and_changed(start, targets):
    one, two = targets("one", "two")
    daemon = start([one, two], workers=1)
    mark = reload(daemon, [one.config(timeout_ms=1234)])
    daemon.wait_log("reload: target two: removed", start=mark)
    daemon.wait_log("reload: target one: timeout_ms: 5000 -> 1234",
                    start=mark)
    assert_responds(daemon.udp)
    assert not two.received


@pytest.mark.bsd_sandbox
def test_files_in_other_directories_are_read(start, targets, tmp_path):
    """The sandbox lets a reload read files that the start did not."""
    one, = targets("one")
    daemon = start([one])
    key = OTHER_KEY.config()
    key["key_file"] = str(write_secret(tmp_path / "key", key.pop("key")))
    included = write_secret(tmp_path / "included",
                            mux.config_text([one], [key]))
    # libconfig 1.5 prepends the directory even to an absolute path.
    name = os.path.relpath(included, daemon.directory)
    daemon.file.write_text(f'@include "{name}"\n')
    mark = daemon.mark()
    daemon.process.send_signal(signal.SIGHUP)
    daemon.wait_log("reload: key other.example.: added", start=mark)


def test_keys_are_replaced(start, targets):
    """A new key is valid only after the reload, and a removed one only
    before."""
    one, = targets("one")
    daemon = start([one])
    by_other = sign(golden(), key=OTHER_KEY)
    with daemon.udp_client() as client:
        assert wire.parse(client.exchange(by_other)).rcode == wire.NOTAUTH
    mark = reload(daemon, [one], [OTHER_KEY])
    daemon.wait_log("reload: key key.example.: removed", start=mark)
    daemon.wait_log("reload: key other.example.: added", start=mark)
    with daemon.udp_client() as client:
        by_other = sign(golden(), key=OTHER_KEY)
        check(client.exchange(by_other), by_other, SIGNED(), key=OTHER_KEY)
        assert wire.parse(client.exchange(update("h1"))).rcode == wire.NOTAUTH


def test_changed_secret_is_not_logged(start, targets):
    one, = targets("one")
    daemon = start([one])
    key = Key(wire.GOLDEN_KEY.name, b"n" * 32)
    mark = reload(daemon, [one], [key])
    daemon.wait_log("reload: key key.example.: secret changed", start=mark)
    text = "\n".join(daemon.log.lines)
    assert "bm5ubm5u" not in text and "nnnn" not in text


def test_changed_settings_are_logged(start, targets):
    one, = targets("one")
    daemon = start([one])
    mark = reload(daemon, [one], unconfirmed="servfail", replay_cache_size=2048)
    daemon.wait_log(
        'reload: unconfirmed: "silent" -> "servfail"$', start=mark)
    daemon.wait_log(r"reload: replay_cache_size: 65536 -> 2048 "
                    r"\(requires a restart\)", start=mark)


@pytest.mark.parametrize("before, after", [(1, 3), (3, 1), (4, 2), (2, 5)])
@pytest.mark.bsd_sandbox
def test_number_of_workers_changes(start, targets, before, after):
    one, = targets("one")
    daemon = start([one], workers=before)
    old = daemon.workers()
    reload(daemon, [one], workers=after)
    wait_exited(daemon, old)
    wait_for(lambda: len(daemon.workers()) == after, "old workers remain")
    for _ in range(40):
        assert_responds(daemon.udp)
    assert_responds(daemon.tcp, Tcp)


@pytest.mark.bsd_sandbox
def test_listeners_change(start, targets):
    one, = targets("one")
    daemon = start([one], listen_udp="127.0.0.1:0")
    first = daemon.udp
    old = daemon.workers()
    added = f"127.0.0.1:{free_port()}"
    mark = reload(daemon, [one], listen_udp=["127.0.0.1:0", added])
    wait_exited(daemon, old)
    _, second = daemon.listeners("udp")
    assert_responds(first)
    assert_responds(second)
    assert not daemon.log.find("listening on tcp", mark), "socket rebound"
    old = daemon.workers()
    reload(daemon, [one], listen_udp=added)
    wait_exited(daemon, old)
    assert_responds(second)
    wait_for(lambda: is_refused(first), "old listener still open")


def is_refused(server):
    with Udp(server) as client:
        client.send(update("h1"))
        try:
            return client.receive(0.1) and False
        except ConnectionRefusedError:
            return True


@contextlib.contextmanager
def unreaped(pid):
    """Hides the exit of a process from its parent, by tracing it."""
    assert ctypes.CDLL(None).ptrace(PTRACE_SEIZE, pid, None, None) == 0
    yield
    os.waitpid(pid, 0)


@needs.ptrace
def test_quick_reloads_close_a_listener_once(start, targets, stack, tmp_path):
    """The second reload removes a listener that both earlier generations have,
    and is requested before the first has exited."""
    one, = targets("one")
    daemon = start([one], control_socket=True)
    strace = stack.enter_context(subprocess.Popen(
        [find_program("strace"), "-e", "close", "-o", tmp_path / "trace",
         "-p", str(daemon.pid)], stderr=subprocess.PIPE, text=True))
    stack.callback(strace.terminate)
    assert "attached" in strace.stderr.readline()
    with unreaped(*daemon.workers()):
        reload(daemon, [one], control_socket=True)
        mark = daemon.mark()
        daemon.rewrite([one], control_socket=True, listen_udp="127.0.0.2:0")
        daemon.process.send_signal(signal.SIGHUP)
        # The first response may precede the handling of the signal.
        for _ in range(2):
            daemon.ctl("ping")
        if daemon.log.find("reload: listen_udp", mark):  # it has not waited
            daemon.wait_log("notice: ready", start=mark)
    daemon.wait_log("notice: ready", start=mark)
    assert_responds(daemon.listeners("udp")[-1])
    daemon.stop()
    strace.wait(TIMEOUT_S)
    assert not re.findall(r"close\(\d+\).*EBADF",
                          (tmp_path / "trace").read_text())


# Rejected configurations


def test_invalid_file_changes_nothing(start, targets):
    one, = targets("one")
    daemon = start([one])
    text = mux.config_text([one])
    reload_fails(daemon, text.replace("workers", "wrokers"),
                 r"ddns-mux.conf:3: unknown setting")
    reload_fails(daemon, text + "workers = [", r"ddns-mux.conf:\d+: ")
    reload_fails(daemon, "", "missing")


def test_missing_file_changes_nothing(start, targets):
    one, = targets("one")
    daemon = start([one])
    mark = daemon.mark()
    daemon.file.unlink()
    daemon.process.send_signal(signal.SIGHUP)
    daemon.wait_log("ddns-mux.conf: No such file", start=mark)
    daemon.wait_log("reload failed", start=mark)
    assert_responds(daemon.udp)


@pytest.mark.parametrize("name", [".", "..", "", "/", "fifo"])
def test_include_of_a_special_file_is_rejected(start, targets, name):
    """libconfig would exit on a directory, and block on a FIFO."""
    one, = targets("one")
    daemon = start([one])
    os.mkfifo(daemon.directory / "fifo")
    reload_fails(daemon, mux.config_text([one]) + f'@include "{name}"\n',
                 "ddns-mux.conf: cannot be read")
    done = mux.run("-n", "-f", str(daemon.file))
    assert done.returncode == 1 and "cannot be read" in done.stderr


def test_link_to_the_directory_is_followed_again(stack, targets):
    """Kubernetes replaces such a link, and deletes the old directory."""
    one, two = targets("one", "two")
    daemon = mux.Mux([one], control_socket=True)
    old, new, link = (daemon.directory / name for name in ("1", "2", "data"))
    old.mkdir()
    link.symlink_to(old)
    daemon.file = daemon.file.rename(link / "ddns-mux.conf")
    stack.enter_context(daemon)
    old.rename(new)
    link.unlink()
    link.symlink_to(new)
    daemon.rewrite([one, two], control_socket=True)
    assert "target two" in daemon.ctl("reload")


def test_address_in_use_is_rejected(start, targets):
    one, = targets("one")
    daemon, other = start([one]), start([one])
    host, port = other.udp
    reload_fails(daemon, mux.config_text([one], listen_udp=[
        "127.0.0.1:0", "127.0.0.2:0", f"{host}:{port}"]),
        f"cannot listen on udp {host}:{port}: Address already in use")


def test_change_to_a_wildcard_address_suggests_a_restart(start, targets):
    one, = targets("one")
    port = free_port()
    daemon = start([one], listen_udp=f"127.0.0.1:{port}")
    wildcard = {"listen_udp": f"0.0.0.0:{port}"}
    reload_fails(daemon, mux.config_text([one], **wildcard),
                 "restart to change to or from a wildcard")
    daemon.stop()
    start([one], **wildcard)


def test_failed_reload_suggests_a_remedy(start, targets):
    one, = targets("one")
    daemon, other = start([one], control_socket=True), start([one])
    daemon.rewrite([one], control_socket=True,
                   listen_udp="{}:{}".format(*other.udp))
    text = daemon.ctl("reload", status=1)
    assert "cannot start workers" in text and "restart the service" in text


@needs.namespaces
def test_privileged_port_requires_a_restart(start, targets):
    one, = targets("one")
    daemon = start([one], user="nobody")
    os.chmod(daemon.directory, 0o755)
    os.chown(daemon.file, 65534, 65534)
    reload_fails(daemon, mux.config_text([one], user="nobody", listen_udp=[
        "127.0.0.1:0", "127.0.0.1:53"]),
        "cannot listen on udp 127.0.0.1:53: Permission denied; "
        "a privileged port requires starting as root")


# Updates in flight


@pytest.mark.bsd_sandbox
def test_inflight_update_is_completed(start, targets):
    """The old generation completes UDP and TCP updates with its own targets,
    while the new one waits."""
    one, two = targets("one", "two")
    gate = Gate()
    one.reset(gate)
    daemon = start([one])
    old = daemon.workers()
    with daemon.udp_client() as udp, daemon.tcp_client() as tcp:
        by_udp, by_tcp = update("a"), update("b")
        udp.send(by_udp)
        tcp.send(by_tcp)
        gate.wait(2)
        daemon.rewrite([two])
        daemon.process.send_signal(signal.SIGHUP)
        daemon.wait_log("reload: target two: added")
        gate.open()
        check(udp.receive(), by_udp, SIGNED())
        check(tcp.receive(), by_tcp, SIGNED())
        assert tcp.is_closed(), "old connection still open"
        assert_responds(daemon.udp)
    assert len(two.received) == 1
    wait_exited(daemon, old)


def test_confirmed_update_gets_its_response_before_the_exit(start, targets):
    """The worker cannot wait for the second target until the deadline."""
    fast, = targets("fast")
    silent, = targets("silent", default=fake.drop)
    daemon = start([fast, silent.config(timeout_ms=mux.ENDLESS_MS)],
                   require_confirmation="available", **NO_DEADLINE)
    with daemon.udp_client() as udp, daemon.tcp_client() as tcp:
        by_udp, by_tcp = update("a"), update("b")
        udp.send(by_udp)
        tcp.send(by_tcp)
        fast.wait(2)
        daemon.process.send_signal(signal.SIGHUP)
        check(tcp.receive(), by_tcp, SIGNED())
        check(udp.receive(), by_udp, SIGNED())


def test_reload_with_a_dead_target_does_not_wait(start, targets):
    one, = targets("one", default=fake.drop)
    two, = targets("two")
    daemon = start([one])
    for name in ("a", "b"):
        with daemon.udp_client() as client:
            client.send(update(name))
            one.wait()
        reload(daemon, [one])
    reload(daemon, [two])
    assert_responds(daemon.udp)


def test_shutdown_stops_every_generation(start, targets):
    one, = targets("one", default=fake.drop)
    daemon = start([one])
    with daemon.udp_client() as client:
        client.send(update("h1"))
        one.wait()
    daemon.process.send_signal(signal.SIGHUP)
    workers = wait_for(lambda: len(daemon.workers()) == 2
                       and daemon.workers(), "old worker is not waiting")
    daemon.stop()
    wait_exited(daemon, workers)


@pytest.mark.native
def test_shutdown_during_a_reload_is_quick(start, targets):
    """Large limits make the new workers slow to start, and the last to exit."""
    daemon = start(targets("one"), max_inflight_updates=30000,
                   max_tcp_clients=4000)
    mark = daemon.mark()
    daemon.process.send_signal(signal.SIGHUP)
    daemon.wait_log("no setting has changed", start=mark)
    started = time.monotonic()
    daemon.stop()
    assert time.monotonic() - started < 5


def test_counters_survive_a_reload(start, targets):
    one, two = targets("one", "two")
    daemon = start([one])
    assert_responds(daemon.udp)
    old = daemon.workers()
    reload(daemon, [two, one])
    wait_exited(daemon, old)
    assert_responds(daemon.udp)
    daemon.stop()
    line = daemon.log.find("statistics: .*").string
    assert "accepted=2 " in line
    assert daemon.log.find(r"statistics of target one: .* applied=2\b")
    assert daemon.log.find(r"statistics of target two: .* applied=1\b")


# Reloads under load


class LoadClient(threading.Thread):
    """Sends updates sequentially, and requires NOERROR for each."""

    def __init__(self, server, send_one):
        super().__init__(daemon=True)
        self.server, self.send_one = server, send_one
        self.stopping = threading.Event()
        self.count, self.problem = 0, None

    def run(self):
        try:
            while not self.stopping.is_set():
                self.send_one(self)
                self.count += 1
        except BaseException as cause:
            self.problem = cause

    def end(self):
        self.stopping.set()
        self.join(2 * TIMEOUT_S)
        assert not self.is_alive(), "thread did not exit"
        assert self.problem is None, repr(self.problem)


def exchange_udp(sender):
    request = sign(golden(updates=[address("u." + wire.ZONE)]))
    with Udp(sender.server) as client:
        check(client.exchange(request), request, SIGNED())


def exchange_tcp(sender):
    """Sends one update. Retries if the server closes the connection before
    accepting the request (RFC 7766 6.2.4)."""
    request = sign(golden(updates=[address("t." + wire.ZONE)]))
    for _ in range(20):
        try:
            with Tcp(sender.server) as client:
                check(client.exchange(request), request, SIGNED())
                return
        except Closed:
            continue
    raise AssertionError("connection closed repeatedly")


@pytest.mark.core(every=2)
@needs.ptrace
@pytest.mark.parametrize("period_s", [
    pytest.param(0.01, id="brief"),
    pytest.param(0.05, id="under-load", marks=pytest.mark.storm)])
def test_reload_storm_loses_no_update(start, targets, period_s):
    """Repeats SIGHUP under load, varying targets, keys and workers, or with an
    invalid file. Every request gets a response, and no descriptor or zombie is
    leaked."""
    one, two = targets("one", "two")
    variants = [dict(targets=[one], workers=2),
                dict(targets=[one, two], workers=1),
                dict(targets=[two], keys=[wire.GOLDEN_KEY, OTHER_KEY],
                     workers=3),
                dict(targets=[one], nonsense=1)]
    daemon = start([one], workers=2, **NO_DEADLINE)
    before = len(descriptors(daemon.pid))
    senders = [LoadClient(daemon.udp, exchange_udp),
               LoadClient(daemon.udp, exchange_udp),
               LoadClient(daemon.tcp, exchange_tcp)]
    for sender in senders:
        sender.start()

    def count_reloads():
        return sum("notice: ready" in line for line in daemon.log.lines)

    def is_enough():
        return (count_reloads() > 3 and daemon.log.find("unknown setting")
                and all(sender.count > 10 or sender.problem
                        for sender in senders))
    until, n = time.monotonic() + STORM_S, 0
    while time.monotonic() < until or not is_enough():
        assert time.monotonic() < until + 2 * TIMEOUT_S, "no progress"
        if n % 2:
            daemon.rewrite(**variants[n // 2 % 4], **NO_DEADLINE)
        daemon.process.send_signal(signal.SIGHUP)
        time.sleep(period_s)
        n += 1
    for sender in senders:
        sender.end()
    daemon.rewrite([one], workers=2)
    daemon.process.send_signal(signal.SIGHUP)
    wait_for(lambda: len(children(daemon.pid)) == 2
             and len(descriptors(daemon.pid)) == before,
             "leaked workers, zombies or descriptors")
    assert before < 40
    updates = sum(sender.count for sender in senders)
    print(f"{count_reloads()} reloads, {updates} updates")
    assert not [line for line in daemon.log.lines
                if "killed" in line or "exited with" in line]
