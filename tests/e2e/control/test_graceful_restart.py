# SPDX-License-Identifier: ISC
"""Graceful restart: a new daemon inherits the listeners through the control
socket, and no request is lost."""
import array
import os
import pathlib
import shutil
import signal
import socket
import subprocess

import pytest

import fake
import mux
from client import TIMEOUT_S, Tcp, Udp
from daemon_util import (assert_responds, is_running, needs_root, update,
                         wait_for)
from expect import SIGNED, check
from parent.test_reload import (LoadClient, exchange_tcp, exchange_udp,
                                descriptors)

NOBODY = 2


class NewDaemon(mux.Mux):
    """A daemon that replaces a running one and uses its configuration file."""

    def __init__(self, previous, targets, **kwargs):
        super().__init__(targets, options=(
            "-t", "-v", "-p", str(previous.directory / "pid")), **kwargs)
        shutil.rmtree(self.directory)
        self.directory, self.file = previous.directory, previous.file


@pytest.fixture
def launch(stack):
    """Starts a daemon with a PID file and a control socket."""
    def enter(targets, **settings):
        created = mux.Mux(targets, control_socket=True, **settings)
        created.options = ("-v", "-p", str(created.directory / "pid"))
        return stack.enter_context(created)
    return enter


def same_ports(daemon, **more):
    """Returns settings with the daemon's bound ports and a control socket."""
    return dict(control_socket=True, listen_udp="%s:%d" % daemon.udp,
                listen_tcp="%s:%d" % daemon.tcp, **more)


def read_pid(daemon):
    return int((daemon.directory / "pid").read_text())


def assert_alive(daemon):
    """Checks the daemon's PID file and control socket."""
    assert read_pid(daemon) == daemon.pid
    daemon.ctl("status")


def restart(stack, daemon, targets, **kwargs):
    """Starts a new daemon, and returns it once the old one has exited."""
    new = stack.enter_context(NewDaemon(daemon, targets, **kwargs))
    assert daemon.process.wait(mux.STOP_LIMIT) == 0
    daemon.log.end()
    return new


def failed_restart(daemon, *, status=1, **kwargs):
    """Checks that a restart fails and the old daemon keeps serving. Returns the
    new daemon's standard error."""
    done = mux.run("-d", "-t", "-f", str(daemon.file), "-p",
                   str(daemon.directory / "pid"), **kwargs)
    assert done.returncode == status, done
    assert_alive(daemon)
    assert_responds(daemon.udp)
    return done.stderr


# Listeners inherited from the running daemon


@pytest.mark.parametrize("before, after", [(1, 1), (3, 3), (1, 3), (3, 1)])
def test_new_daemon_replaces_the_old_one(stack, launch, targets, before, after):
    one, = targets("one")
    daemon = launch([one], workers=before)
    old = daemon.workers()
    daemon.rewrite([one], **same_ports(daemon, workers=after))
    new = restart(stack, daemon, [one])
    assert not any(map(is_running, old))
    assert daemon.log.find("graceful restart: replaced by the new daemon")
    assert new.log.find("listeners inherited: 2")
    assert not new.listeners("udp") and not new.listeners("tcp")
    assert_alive(new)
    assert len(new.workers()) == after
    # Every socket is read, even if the number of workers has changed.
    for _ in range(20):
        assert_responds(daemon.udp)
    assert_responds(daemon.tcp, Tcp)
    new.stop()
    assert not new.socket.exists() and not (new.directory / "pid").exists()


@needs_root
def test_nothing_is_lost_under_load(stack, launch, targets):
    """Every update gets a response without a retransmission."""
    one, = targets("one")
    daemon = launch([one], workers=2)
    udp, tcp = daemon.udp, daemon.tcp
    daemon.rewrite([one], **same_ports(daemon, workers=2))
    senders = [LoadClient(udp, exchange_udp), LoadClient(udp, exchange_udp),
               LoadClient(tcp, exchange_tcp)]
    for sender in senders:
        sender.start()
    for n in range(5):
        before = sum(sender.count for sender in senders)
        daemon = restart(stack, daemon, [one])
        wait_for(lambda: sum(sender.count for sender in senders) > before + 20,
                 "no updates")
        if n == 0:
            left = descriptors(daemon.pid)
    for sender in senders:
        sender.end()
    assert_alive(daemon)
    wait_for(lambda: descriptors(daemon.pid) == left, "descriptor leak")
    assert not daemon.log.find("error|killed")


def test_old_daemon_completes_inflight_updates(stack, launch, targets):
    """The new daemon serves while the old one still has an update in flight."""
    gate = fake.Gate()
    one, = targets("one", default=gate)
    daemon = launch([one])
    udp = daemon.udp
    request = update("before")
    with Udp(udp) as early:
        early.send(request)
        gate.wait()
        one.reset()
        daemon.rewrite([one], **same_ports(daemon))
        new = stack.enter_context(NewDaemon(daemon, [one]))
        assert_responds(udp)
        assert is_running(daemon.pid)
        gate.open()
        check(early.receive(), request, SIGNED())
    assert daemon.process.wait(TIMEOUT_S) == 0
    assert_alive(new)


def test_listeners_can_change(stack, launch, targets):
    """Common listeners are inherited; the others are bound or closed."""
    one, = targets("one")
    daemon = launch([one], listen_udp=["127.0.0.1:0", "127.0.0.2:0"])
    kept, gone = daemon.listeners("udp")
    daemon.rewrite([one], control_socket=True,
                   listen_udp=["%s:%d" % kept, "127.0.0.3:0"])
    new = restart(stack, daemon, [one])
    assert_responds(kept)
    assert_responds(new.udp)
    with socket.socket(type=socket.SOCK_DGRAM) as free:
        free.bind(gone)


def test_failed_restart_changes_nothing(stack, launch, targets):
    """A port in use and an invalid file each make the restart fail. A later
    attempt succeeds."""
    one, = targets("one")
    daemon = launch([one])
    address = same_ports(daemon)
    with socket.socket(type=socket.SOCK_DGRAM) as taken:
        taken.bind(("127.0.0.1", 0))
        other = "%s:%d" % taken.getsockname()
        daemon.rewrite([one], **{**address, "listen_udp": [
            address["listen_udp"], other]})
        assert f"cannot listen on udp {other}" in failed_restart(daemon)
    daemon.wait_log("the new daemon failed to start")
    daemon.rewrite([one], **address, nonsense=1)
    assert f"{daemon.file}:" in failed_restart(daemon)
    daemon.rewrite([one], **address)
    assert_alive(restart(stack, daemon, [one]))


def test_restart_needs_a_running_daemon(launch, targets, tmp_path):
    one, = targets("one")
    daemon = launch([one])
    daemon.rewrite([one], control_socket=str(tmp_path / "other.sock"))
    assert "other.sock" in failed_restart(daemon, status=NOBODY)
    daemon.rewrite([one], control_socket="")
    assert "control_socket" in failed_restart(daemon, status=NOBODY)


@needs_root
def test_sockets_from_an_untrusted_user_are_rejected(targets, tmp_path):
    """The user who supplies the sockets could read the clients' updates."""
    script = ("import socket, sys, time\ns = socket.socket(socket.AF_UNIX)\n"
              "s.bind(sys.argv[1])\ns.listen()\nprint(flush=True)\n"
              "c = s.accept()[0]\nprint(len(c.recv(512)), flush=True)")
    directory = tmp_path / "of-nobody"
    directory.mkdir()
    shutil.chown(directory, "nobody")
    for above in list(directory.parents)[:-2]:
        above.chmod(0o755)
    path = directory / "control.sock"
    conf = mux.write_secret(tmp_path / "conf", mux.config_text(
        targets("one"), control_socket=str(path)))
    with subprocess.Popen(["/usr/bin/python3", "-c", script, str(path)],
                          user="nobody", stdout=subprocess.PIPE) as outsider:
        outsider.stdout.readline()
        done = mux.run("-d", "-t", "-f", str(conf))
        assert done.returncode == NOBODY
        assert "peer is neither root nor the current user" in done.stderr
        assert outsider.stdout.read() == b"0\n", "command was sent"


def request_handover(daemon):
    sock = socket.socket(socket.AF_UNIX)
    sock.settimeout(TIMEOUT_S)
    sock.connect(str(daemon.socket))
    sock.sendall(b"hand-over".ljust(512, b"\0"))
    return sock


def receive_all(sock):
    """Returns the bytes and the descriptors of a handover."""
    received, found = b"", []
    while not received.endswith(b"A"):
        octet, control, *_ = sock.recvmsg(1, socket.CMSG_SPACE(64 * 4))
        if not octet:
            break
        received += octet
        for *_, data in control:
            fds = array.array("i")
            fds.frombytes(data)
            found += fds
    return received, found


def test_concurrent_restart_is_rejected(stack, launch, targets):
    one, = targets("one")
    daemon = launch([one], workers=2)
    daemon.rewrite([one], **same_ports(daemon))
    with request_handover(daemon) as sock:
        received, found = receive_all(sock)
        assert received == b"LLCA" and len(found) == 4
        for descriptor in found:
            os.close(descriptor)
        error = failed_restart(daemon, status=NOBODY)
        assert "graceful restart already in progress" in error
    daemon.wait_log("the new daemon failed to start")
    assert_alive(restart(stack, daemon, [one]))


@needs_root
def test_unprivileged_users_get_no_sockets(launch, targets):
    """This includes the members of control_group."""
    one, = targets("one")
    daemon = launch([one], control_group="daemon")
    os.chmod(daemon.directory, 0o755)
    user = 1
    script = ("import socket, sys\ns = socket.socket(socket.AF_UNIX)\n"
              "s.connect(sys.argv[1])\n"
              "s.sendall(b'hand-over'.ljust(512, b'\\0'))\n"
              "print(s.recvmsg(100, 4096)[:2])")
    done = subprocess.run(
        ["/usr/bin/python3", "-c", script, str(daemon.socket)], user=user,
        group=user, extra_groups=[], capture_output=True, text=True,
        timeout=TIMEOUT_S, check=True)
    assert done.stdout.strip() == "(b'3\\nnot permitted\\n', [])"


@needs_root
def test_new_daemon_drops_privileges_and_keeps_its_files(stack, launch,
                                                         targets):
    """As in production, root starts the daemon and owns the directory."""
    one, = targets("one")
    daemon = launch([one], user="nobody")
    os.chmod(daemon.directory, 0o755)
    shutil.chown(daemon.file, "nobody")
    daemon.rewrite([one], **same_ports(daemon, user="nobody"))
    shutil.chown(daemon.file, "nobody")
    new = restart(stack, daemon, [one])
    text = pathlib.Path(f"/proc/{new.pid}/status").read_text()
    assert "Uid:\t65534\t65534" in text
    assert_alive(new)
    again = restart(stack, new, [one])
    assert_alive(again)


# The old daemon stops during the restart


def begin_restart(daemon, group):
    """Starts a new daemon, and returns it as soon as it has the listeners."""
    daemon.rewrite(group, **same_ports(daemon))
    new = NewDaemon(daemon, group)
    new.process = subprocess.Popen(
        [mux.BINARY, "-d", *new.options, "-f", str(new.file)],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE, start_new_session=True)
    new.log = mux.Log(new.process.stderr)
    new.log.wait("listeners inherited")
    return new


def test_restart_survives_shutdown_of_the_old_daemon(launch, targets):
    """The new daemon keeps the control socket."""
    group = targets("one")
    daemon = launch(group)
    new = begin_restart(daemon, group)
    new.process.send_signal(signal.SIGSTOP)
    daemon.process.send_signal(signal.SIGTERM)
    daemon.process.wait(TIMEOUT_S)
    new.process.send_signal(signal.SIGCONT)
    new.log.wait("notice: ready")
    done = subprocess.run([mux.CTL, "-s", str(new.socket), "status"],
                          capture_output=True, text=True, check=False)
    new.process.terminate()
    new.process.wait(TIMEOUT_S)
    assert "state      OK" in done.stdout, done


def test_disabled_target_stays_disabled(launch, stack, targets, tmp_path):
    one, two = both = targets("one", "two")
    daemon = launch(both, state_dir=str(tmp_path))
    daemon.ctl("disable", "two")
    daemon.rewrite(both, **same_ports(daemon, state_dir=str(tmp_path)))
    new = restart(stack, daemon, both)
    assert_responds(daemon.udp)
    assert one.received and not two.received
    assert "disabled" in new.ctl("status", status=1)
