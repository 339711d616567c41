# SPDX-License-Identifier: ISC
"""The control socket: its path, who may use it, and faulty peers."""
import contextlib
import json
import os
import pathlib
import pwd
import signal
import socket
import stat
import tempfile

import pytest

from harness import mux
from harness.host import needs
from harness.host.files import write_secret
from harness.mux import muxctl, run
from harness.mux.control_client import (REQUEST_SIZE, connect, ctl_json,
                                        encode_command, read_response,
                                        refused_waits)
from harness.wait import TIMEOUT_S
from harness.wire.expect import assert_responds

NOBODY = 65534


def test_file_names_the_control_socket(controlled):
    daemon, *_ = controlled()
    muxctl("-f", daemon.file, "wait")


def test_missing_daemon_is_reported(tmp_path):
    done = muxctl("-s", tmp_path / "none", "status", status=3)
    assert "no ddns-mux is running with this control_socket" in done.stderr


@needs.root
@pytest.mark.bsd_sandbox
def test_control_group_has_read_only_access(controlled):
    daemon, *_ = controlled(user="nobody", control_group="daemon")
    found = daemon.socket.stat()
    assert stat.S_IMODE(found.st_mode) == 0o660
    assert found.st_uid == pwd.getpwnam("nobody").pw_uid
    assert found.st_gid == 1
    os.chmod(daemon.directory, 0o755)
    daemon.ctl("log-level", "info")
    daemon.ctl("log-level", "info", user=NOBODY, group=NOBODY,
               extra_groups=[])
    # Members of control_group have read-only access.
    member = dict(user=4242, group=1, extra_groups=[])
    daemon.ctl("status", **member)
    for words in (["reload"], ["disable", "one"], ["log-level", "debug"]):
        assert daemon.ctl(*words, status=3, **member) == "not permitted\n"
    assert "Permission denied" in daemon.ctl(
        "status", status=3, user=4242, group=4242, extra_groups=[])


@needs.root
def test_socket_directory_is_created(start, targets, stack):
    """/run is empty after each boot."""
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    os.chmod(directory, 0o755)
    path = pathlib.Path(directory) / "ddns-mux" / "control.sock"
    daemon = start(targets("one"), control_socket=str(path), user="nobody")
    assert path.parent.stat().st_uid == NOBODY
    daemon.stop()
    assert not path.exists(), "directory not cleaned up"


@needs.root
def test_socket_does_not_inherit_a_group(start, targets, stack):
    """The directory remains from a run with another control_group. Its
    set-group-ID bit makes Linux behave as the BSDs always do."""
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    os.chown(directory, NOBODY, 4242)
    os.chmod(directory, 0o2755)
    path = pathlib.Path(directory) / "control.sock"
    start(targets("one"), control_socket=str(path), user="nobody",
          control_group="daemon")
    assert path.stat().st_gid == 1


def test_stale_socket_is_replaced(start, targets, tmp_path):
    path = tmp_path / "control.sock"
    with socket.socket(socket.AF_UNIX) as left:
        left.bind(str(path))
    start(targets("one"), control_socket=str(path))


def test_socket_path_in_use_is_not_replaced(controlled, tmp_path):
    """Neither another daemon's socket nor a regular file is removed."""
    daemon, one, _ = controlled()
    other = write_secret(tmp_path / "other.conf", mux.config_text(
        [one], control_socket=str(daemon.socket)))
    done = run("-d", "-f", str(other))
    assert done.returncode == 1
    assert f"{daemon.socket}: cannot listen: Address already in use" \
        in done.stderr
    daemon.ctl("status")
    file = tmp_path / "file"
    file.write_text("precious")
    write_secret(other, mux.config_text([one], control_socket=str(file)))
    assert run("-d", "-f", str(other)).returncode == 1
    assert file.read_text() == "precious"


@needs.root
def test_read_only_users_cannot_lock_out_admins(controlled, stack):
    """Read-only users get at most four control connections."""
    daemon, *_ = controlled(user="nobody", control_group="daemon")
    daemon.directory.chmod(0o755)
    assert refused_waits(daemon, stack, 4, user=4242, group=1,
                         extra_groups=[]) \
        == {"too many read-only control connections\n"}
    daemon.ctl("log-level", "info")


def test_fragmented_command_is_reassembled(controlled):
    daemon, *_ = controlled()
    daemon.ctl("wait")
    with connect(daemon) as peer:
        for octet in encode_command("status"):
            peer.send(bytes([octet]))
        assert read_response(peer).startswith(b"0\nddns-mux")


@pytest.mark.parametrize("junk", [
    b"\xff" * REQUEST_SIZE, b"status " * 100, b" " * 511 + b"\0",
    encode_command("status\n"), encode_command("disable " + "x" * 400),
    bytes(512), encode_command("status --json --json"),
    encode_command("a b c d e f")],
    ids=["binary", "unterminated", "spaces", "newline", "long-argument",
         "empty", "repeated-option", "too-many-arguments"])
def test_malformed_command_is_harmless(controlled, junk):
    daemon, *_ = controlled()
    with connect(daemon) as peer:
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            peer.sendall(junk)
            peer.sendall(b"x" * 100000)
        assert read_response(peer)[:2] in (b"3\n", b"1\n", b"0\n", b"")
    daemon.ctl("wait")


def test_control_connections_are_limited(controlled):
    """Excess connections wait for a free slot and do not block updates."""
    daemon, *_ = controlled()
    daemon.ctl("wait")
    peers = [connect(daemon) for _ in range(14)]
    assert_responds(daemon.udp)
    for peer in peers[:8]:
        peer.close()
    with peers[8], peers[9]:
        peers[9].sendall(encode_command("status"))
        assert read_response(peers[9]).startswith(b"0\n")
    for peer in peers:
        peer.close()
    daemon.ctl("status")


@pytest.mark.bsd_sandbox
def test_burst_of_connections_is_queued(controlled, stack):
    """If the backlog is full, connect() fails on FreeBSD, as it does on Linux
    for a socket that does not block."""
    daemon, *_ = controlled()
    peers = [stack.enter_context(socket.socket(socket.AF_UNIX))
             for _ in range(64)]
    daemon.process.send_signal(signal.SIGSTOP)
    try:
        for peer in peers:
            peer.settimeout(TIMEOUT_S)  # sets O_NONBLOCK
            peer.connect(str(daemon.socket))
            peer.sendall(encode_command("stats"))
    finally:
        daemon.process.send_signal(signal.SIGCONT)
    for peer in peers:
        assert read_response(peer).startswith(b"0\n")


def test_abandoned_command_is_not_executed(controlled):
    """The client disconnects before the daemon reads the command."""
    daemon, *_ = controlled()
    daemon.process.send_signal(signal.SIGSTOP)
    with connect(daemon) as peer:
        peer.sendall(encode_command("disable one"))
    daemon.process.send_signal(signal.SIGCONT)
    found = json.loads(daemon.ctl("status", "--json"))
    assert [t["state"] for t in found["targets"]] == ["up", "up"]


def test_idle_connection_is_closed(controlled):
    daemon, *_ = controlled()
    with connect(daemon) as peer:
        assert read_response(peer) == b""


@pytest.mark.full
def test_unresponsive_daemon_is_reported(start, targets):
    daemon = start(targets("one"), control_socket=True)
    os.kill(daemon.pid, signal.SIGSTOP)
    try:
        assert "no response" in ctl_json(daemon, "status", status=3)["error"]
    finally:
        os.kill(daemon.pid, signal.SIGCONT)
