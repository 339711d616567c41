# SPDX-License-Identifier: ISC
"""Targets without a key, such as Windows DNS: neither requests nor responses
have a TSIG."""
import signal

import pytest

from harness import wire
from harness.mux import SHORT_MS, muxctl
from harness.real import FORWARD, HOST
from harness.real.bind import Bind
from harness.real.keys import random_key
from harness.real.nsupdate import Updater
from harness.scripted.fake import (NO_KEY, closed, custom_reply, disconnect,
                                   rcode)
from harness.wait import wait_for
from harness.wire import (GOLDEN_KEY, NXDOMAIN, SERVFAIL, TXT, YXDOMAIN,
                          message, question, sign)
from harness.wire.expect import SIGNED, check
from harness.wire.oracle import transferred_names
from harness.wire.updates import conditional_update, update

KEY = random_key("client.")


def test_update_is_forwarded_unsigned(start, targets):
    """Body and RCODE pass unchanged, and start-up logs one warning."""
    one, = targets("one", key=NO_KEY)
    one.reset(rcode(YXDOMAIN))
    daemon = start([one])
    with daemon.udp_client() as client:
        request = conditional_update()
        check(client.exchange(request), request, SIGNED(YXDOMAIN))
        copy, = one.wait()
        assert copy.transport == "tcp"
        assert copy.body == request[4:10] + request[
            12:wire.parse(request).additional_start]
    assert sum("one is unsigned" in line for line in daemon.log.lines) == 1


@pytest.mark.parametrize("behaviour", [
    custom_reply(ident=1), custom_reply(opcode=0), custom_reply(qr=0),
    custom_reply(tc=1), custom_reply(zone=[]),
    custom_reply(zone=[question("other.test")]), disconnect],
    ids=["other-id", "other-opcode", "question", "truncated", "no-zone",
         "other-zone", "disconnects"])
def test_mismatched_response_is_ignored(start, targets, behaviour):
    """The response must match the request's ID, opcode and zone section."""
    one, = targets("one", key=NO_KEY)
    one.reset(behaviour)
    daemon = start([one.config(timeout_ms=SHORT_MS)], unconfirmed="servfail")
    with daemon.udp_client() as client:
        request = update()
        check(client.exchange(request), request, SIGNED(SERVFAIL))


def test_reload_removes_the_key(start):
    one = closed("one")
    daemon = start([one])
    group = one.config(unsigned=True)
    del group["tsig"]
    mark = daemon.mark()
    daemon.rewrite([group])
    daemon.process.send_signal(signal.SIGHUP)
    daemon.wait_log("reload: target one: unsigned: false -> true")
    daemon.wait_log("notice: ready", start=mark)


def test_query_response_is_signed_for_the_client(start, targets):
    one, = targets("one", key=NO_KEY)
    one.own_default = rcode(NXDOMAIN)
    daemon = start([one])
    with daemon.tcp_client() as client:
        request = sign(message(zone=[question(f"h1.{wire.ZONE}", TXT)],
                               flags=0), GOLDEN_KEY)
        check(client.exchange(request), request, SIGNED(NXDOMAIN))


class OpenBind(Bind):
    """BIND with updates authorised by source address."""

    ZONE = Bind.ZONE.replace("{keys}", HOST + ";")

    def as_target(self, name, **settings):
        group = super().as_target(name, KEY, **settings)
        del group["tsig"]
        return {**group, "unsigned": True}


def test_bind_works_without_a_key(start, stack, tmp_path):
    """Covers updates, repair, probe, compare and proxied transfers, alongside a
    target with a key."""
    signed = stack.enter_context(Bind(
        tmp_path / "signed", [random_key("mux.")], zones=[FORWARD]))
    unsigned = stack.enter_context(OpenBind(
        tmp_path / "unsigned", [], zones=[FORWARD]))
    daemon = start([signed.as_target("signed"), unsigned.as_target("unsigned")],
                   [KEY], require_confirmation="any", control_socket=True,
                   sync_zones=[FORWARD])
    daemon.ctl("wait")

    def add(host):
        assert Updater("nsupdate").send(daemon.udp[1], KEY, [
            f"update add {host}.{FORWARD} 300 A 192.0.2.1"], tmp_path) == (
                "NOERROR")

    def has(host):
        return f"{host}.{FORWARD} 300 A 192.0.2.1" in unsigned.axfr()
    assert "OK: updates are accepted" in daemon.ctl(
        "probe", "unsigned", FORWARD)
    add("one")
    wait_for(lambda: has("one"), "the update is missing", 20)
    unsigned.stop()
    add("two")
    unsigned.start()
    wait_for(lambda: has("two"), "not repaired", 60)
    done = muxctl("-f", daemon.file, "compare", FORWARD)
    assert done.stdout + done.stderr == "", "output would trigger cron mail"
    signed.stop()
    assert {"one", "two"} <= transferred_names(daemon, key=KEY, origin=FORWARD)
