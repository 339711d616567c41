# SPDX-License-Identifier: ISC
"""The format and the contents of log lines."""
import base64
import contextlib
import os
import re
import signal
import socket
import subprocess

from harness import mux, wire
from harness.host.files import write_secret
from harness.mux import Mux
from harness.scripted import fake
from harness.scripted.fake import FakeTarget
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import golden, sign
from harness.wire.expect import SIGNED, assert_responds, check
from harness.wire.updates import update


def test_update_ids_are_unique_across_reloads(start, targets):
    daemon = start(targets("one"), workers=1)
    for _ in range(2):
        assert_responds(daemon.udp)
        mark = daemon.mark()
        daemon.process.send_signal(signal.SIGHUP)
        daemon.wait_log("notice: ready", start=mark)

    def ids():
        return re.findall(r"update id=(\S+)", "\n".join(daemon.log.lines))
    wait_for(lambda: ids() == ["1.0.1", "2.0.1"], "unexpected update IDs")


def test_log_lines_of_an_update_share_its_id(start, targets):
    """A target's error line includes the ID of the update."""
    one, = targets("one", default=fake.rcode(wire.REFUSED))
    daemon = start([one], workers=1)
    with daemon.udp_client() as client:
        client.exchange(update("h1"))
    line = daemon.wait_log(r"update id=(\S+) client=")
    error = daemon.wait_log(r"target one .*RCODE REFUSED.*"
                            r"\(update id=(\S+) zone=")
    assert error[1] == line[1] == "1.0.1"


def test_log_lines_have_timestamps(start, targets):
    daemon = start(targets("one"))
    assert re.match(r"\d{4}-\d\d-\d\dT", daemon.log.lines[0])


def test_configuration_errors_wait_for_a_busy_journal(targets, tmp_path):
    """The socket holds only a few lines, so the others are queued."""
    unknown = {f"unknown{i}": 1 for i in range(15)}
    file = write_secret(tmp_path / "c",
                        mux.config_text(targets("one"), **unknown))
    journal, stream = socket.socketpair()
    with journal, stream:
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1)
        st = os.fstat(stream.fileno())
        process = subprocess.Popen(
            [mux.BINARY, "-d", "-f", str(file)], stderr=stream,
            env=dict(os.environ, JOURNAL_STREAM=f"{st.st_dev}:{st.st_ino}"))
        stream.close()
        journal.settimeout(TIMEOUT_S)
        journal.recv(1, socket.MSG_PEEK)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(0.05)  # a stall is assumed after a second
        with journal.makefile() as lines:
            text = lines.read()
    assert process.wait(TIMEOUT_S) == 1
    assert all(name in text for name in unknown), text


def test_journal_lines_begin_with_the_priority(targets, tmp_path):
    """JOURNAL_STREAM names the device and the inode of standard error."""
    one, = targets("one")
    file = write_secret(tmp_path / "c", mux.config_text([one]))
    log = tmp_path / "log"
    with open(log, "wb") as out:
        st = os.fstat(out.fileno())
        process = subprocess.Popen(
            [mux.BINARY, "-d", "-f", str(file)], stderr=out,
            env=dict(os.environ, JOURNAL_STREAM=f"{st.st_dev}:{st.st_ino}"))
        wait_for(lambda: "ready" in log.read_text(), "not ready")
        process.terminate()
        assert process.wait(TIMEOUT_S) == 0
    assert log.read_text().startswith("<5>parent: notice: ")


def forms(secret):
    whole = base64.b64encode(secret).decode()
    return [whole, whole[:20], secret.hex(), secret.hex()[:32]]


def test_secrets_are_not_in_the_log(stack):
    """Uses the debug level, with valid and invalid messages."""
    one = stack.enter_context(FakeTarget("one"))
    daemon = stack.enter_context(Mux([one], options=("-vv",)))
    good = update("h1")
    with daemon.udp_client() as client:
        check(client.exchange(good), good, SIGNED())
        client.exchange_now(sign(golden(), mac=lambda m: bytes(32)))
        client.exchange_now(sign(golden(), time=1700000000))
        one.reset(fake.custom_reply(mac=lambda m: bytes(32)))
        client.send(update("h1"))
        daemon.wait_log("response ignored .MAC verification failed")
    daemon.stop()
    text = "\n".join(daemon.log.lines)
    for secret in (wire.GOLDEN_KEY.secret, one.key.secret):
        for form in forms(secret):
            assert form not in text
    full_mac = wire.request_mac(good).hex()
    assert full_mac not in text.lower()
