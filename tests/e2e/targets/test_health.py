# SPDX-License-Identifier: ISC
"""Targets that are down or refuse updates, and the effect on clients."""
import socket
import struct
import time

import pytest

from harness import wire
from harness.host import needs
from harness.mux import AVAILABLE, ENDLESS_MS, NO_DEADLINE, SHORT_MS
from harness.scripted import fake
from harness.scripted.bad_responses import bad_mac
from harness.scripted.fake import (FakeTarget, always, custom_reply, drop,
                                   full_backlog, healthy, ok, rcode, unsigned)
from harness.scripted.forwarding import DOWN, UP, count, send_logged
from harness.scripted.sync import fqdn
from harness.wait import wait_for
from harness.wire import (NOTAUTH, REFUSED, SERVFAIL, address, kea_updates,
                          message, sign)
from harness.wire.expect import SIGNED, check
from harness.wire.updates import update


def wait_forwarded(daemon, client, label):
    """Sends updates until the target applies one."""
    wait_for(lambda: f"{label}=NOERROR" in send_logged(daemon, client),
             f"{label} gets no updates")


@needs.raw_sockets
def test_forged_icmp_error_only_triggers_a_probe(start, targets):
    """An off-path attacker can cause only a retransmission."""
    def forge(r):
        # Wait for both the poll and the probe. A send() that is still to come
        # would consume the error, and ddns-mux would just repeat that call.
        if len(r.target.own) < 2:
            return
        r.target.own_default = healthy
        udp = struct.pack(">4H", r.peer[1], r.target.port, 8, 0)
        ip = struct.pack(">BBHHHBBH4s4s", 0x45, 0, 28, 0, 0, 64, 17, 0,
                         *[bytes([127, 0, 0, 1])] * 2)
        total = 0x0303 + sum(struct.unpack(">14H", ip + udp))
        total = (total & 0xffff) + (total >> 16)
        total = (total & 0xffff) + (total >> 16)
        with socket.socket(socket.AF_INET, socket.SOCK_RAW,
                           socket.IPPROTO_ICMP) as raw:
            raw.sendto(struct.pack(">BBHI", 3, 3, 0xffff - total, 0)
                       + ip + udp, ("127.0.0.1", 0))
    one, = targets("one")
    one.own_default = forge
    daemon = start([one.config(transport="udp", zones=[wire.ZONE])],
                   control_socket=True)
    daemon.wait_log("target one .*target unreachable")
    daemon.ctl("wait")
    assert not any("one: down" in line for line in daemon.log.lines)


# A target that is down gets no updates, and no client waits for it


UNRESPONSIVE = {
    "silence": drop,
    "closed": fake.disconnect,
    "slow": fake.stream(b"\xff"),  # never a whole message
}


@pytest.mark.core(every=4)
@pytest.mark.parametrize("need", ["available", "any", 2])
@pytest.mark.parametrize("case", UNRESPONSIVE)
def test_down_target_is_logged_once_and_skipped(start, targets, case, need):
    """Only the first update may wait for the target; later ones skip it."""
    behaviour = UNRESPONSIVE[case]
    one, two, three = targets("one", "two", "three")
    daemon = start([one, two.config(timeout_ms=SHORT_MS), three],
                   require_confirmation=need, control_socket=True)
    daemon.ctl("wait")  # so that the update, not the first poll, fails first
    always(two, behaviour)
    with daemon.udp_client() as client:
        send_logged(daemon, client)
        daemon.wait_log(DOWN.format("two"))
        two.reset(behaviour)
        for kind in kea_updates.SHAPES:
            assert "two=not-sent" in send_logged(daemon, client, kind)
    assert two.received == []
    assert count(daemon, DOWN, "two") == 1
    assert count(daemon, DOWN, "one") == count(daemon, DOWN, "three") == 0


@pytest.mark.parametrize("transport", ["auto", "tcp", "udp"])
def test_refused_connection_marks_the_target_down(start, targets, stack,
                                                  transport):
    one, = targets("one")
    two = stack.enter_context(fake.closed("two"))
    daemon = start([one, two.config(transport=transport, timeout_ms=SHORT_MS)],
                   **AVAILABLE)
    with daemon.udp_client() as client:
        send_logged(daemon, client)
        assert "unreachable" in daemon.wait_log(DOWN.format("two"))[1]
        assert "two=not-sent" in send_logged(daemon, client)


def test_connect_timeout_marks_the_target_down(start, targets, stack):
    one, = targets("one")
    two = full_backlog(stack, "two")
    daemon = start([one, two.config(timeout_ms=SHORT_MS)], **AVAILABLE)
    with daemon.udp_client() as client:
        send_logged(daemon, client)
        daemon.wait_log(DOWN.format("two"))
        assert "two=not-sent" in send_logged(daemon, client)


def test_down_target_is_probed(start, targets):
    """Probes are rate-limited SOA queries for one of the target's zones."""
    one, two = targets("one", "two")
    daemon = start([one, two], **AVAILABLE)
    with daemon.udp_client() as client:
        send_logged(daemon, client, "reverse-remove")
        always(two, fake.disconnect)
        send_logged(daemon, client, "reverse-remove")
        daemon.wait_log(DOWN.format("two"))
        two.reset(fake.disconnect)
        two.wait_until(lambda: len(two.own) >= 8)
        probes = two.own[:8]
        always(two, ok)
        wait_forwarded(daemon, client, "two")
    for probe in probes:
        assert probe.msg.opcode == 0
        assert probe.data[12:probe.msg.zone[0].end] == wire.question(
            kea_updates.REVERSE)
    assert probes[-1].at - probes[0].at > 0.5


def test_flapping_target_is_retried(start, targets):
    """Probes succeed, updates time out: each client gets a response, and the
    target is tried again each time."""
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=SHORT_MS)], **AVAILABLE)
    two.reset(fake.after(0, lambda r: None))  # probes still succeed
    with daemon.udp_client() as client:
        for _ in range(3):
            wait_for(lambda: "two=timeout" in send_logged(daemon, client),
                     "no retry")


@pytest.mark.parametrize("transport", ["auto", "tcp", "udp"])
def test_restarted_target_is_probed_before_use(start, targets, transport):
    """The target restarts on the same port."""
    one, = targets("one")
    two = FakeTarget("two")
    daemon = start([one, two.config(transport=transport, timeout_ms=SHORT_MS)],
                   **AVAILABLE)
    with daemon.udp_client() as client:
        with two:
            assert "two=NOERROR" in send_logged(daemon, client)
        send_logged(daemon, client)
        daemon.wait_log(DOWN.format("two"))
        with FakeTarget("two", port=two.port) as again:
            daemon.wait_log(UP.format("two"))
            assert again.received == []
            assert "two=NOERROR" in send_logged(daemon, client)


def test_slow_target_is_used_if_no_other_is_up(start, targets):
    slow, = targets("slow", default=fake.after(0.6, ok))  # past the deadline
    slow.own_default = fake.after(0.6, fake.healthy)
    quick = FakeTarget("quick")
    daemon = start([slow, quick], **AVAILABLE)
    with daemon.udp_client() as client:
        with quick:
            assert "slow=NOERROR" in send_logged(daemon, client)
        for request in update("lost"), update("lost"):
            check(client.exchange(request), request, SIGNED())


# A target that refuses updates is not down


REFUSALS = {
    "unsigned": unsigned(REFUSED),
    "wrong-mac": custom_reply(mac=bad_mac),
    "wrong-key": custom_reply(key=fake.FOREIGN_KEY),
    "badtime": fake.bad_time,
    "refused": rcode(REFUSED),
    "wrong-secret": unsigned(NOTAUTH, wire.BADSIG),
}


@pytest.mark.parametrize("case", REFUSALS)
def test_rejecting_target_still_receives_updates(start, targets, case):
    """The other target serves the client. Each update is forwarded anyway, so
    the first one after the fault is applied."""
    one, two = targets("one", "two")
    daemon = start([one, two], control_socket=True, **AVAILABLE)
    daemon.ctl("wait")  # for the first poll, which knows no zone yet
    with daemon.udp_client() as client:
        # From here on, health checks use the zone of this update.
        two.wait_until(lambda: two.own)
        send_logged(daemon, client)
        always(two, REFUSALS[case])
        for _ in range(3):
            assert "not applied by every target" in send_logged(daemon, client)
        daemon.wait_log("warning: target two: refusing: ")
        assert len(two.received) == 3
        always(two, ok)
        assert "two=NOERROR" in send_logged(daemon, client)
    daemon.wait_log(UP.format("two"))
    assert count(daemon, DOWN, "two") == 0


@pytest.mark.parametrize("need", ["available", "any"])
def test_refusal_by_the_only_live_target_is_returned(start, targets, stack,
                                                     need):
    one, = targets("one")
    always(one, rcode(REFUSED))
    daemon = start([one, stack.enter_context(fake.closed("two"))],
                   require_confirmation=need)
    daemon.wait_log(DOWN.format("two"))
    with daemon.udp_client() as client:
        for _ in range(3):
            send_logged(daemon, client, code=REFUSED)


def test_unserved_zone_does_not_affect_other_zones(start, targets):
    """Knot returns an unsigned NOTAUTH for a zone that it does not serve."""
    def knot(r):
        (unsigned(NOTAUTH) if b"\7in-addr" in r.data else ok)(r)
    one, two = targets("one", "two")
    daemon = start([one, two], **AVAILABLE)
    always(two, knot)
    with daemon.udp_client() as client:
        assert "two=NOERROR" in send_logged(daemon, client)
        assert "two=NOTAUTH" in send_logged(daemon, client, "reverse-replace")
        assert "two=NOERROR" in send_logged(daemon, client)


def test_revoked_key_is_not_taken_for_a_removed_zone(start, targets):
    """Knot 3.4 returns an unsigned NOTAUTH to an update in both cases. A query
    gets NOTAUTH only for the key, and only in a zone that it serves."""
    def knot(r):
        is_root = r.msg.zone[0].owner == b"\0"
        unsigned(REFUSED if is_root else NOTAUTH)(r)
    one, = targets("one")
    daemon = start([one], control_socket=True)
    daemon.ctl("wait")
    with daemon.udp_client() as client:
        send_logged(daemon, client)
        always(one, knot)
        send_logged(daemon, client, code=NOTAUTH)
    daemon.wait_log("target one: refusing: .*unknown key")


def test_updates_of_a_name_keep_their_order(start, targets):
    """When a name is unlocked, queued updates go before new ones."""
    one, = targets("one", default=fake.after(0.002, ok))
    daemon = start([one])
    with daemon.tcp_client() as client:
        for i in range(100):
            client.send(sign(message(updates=[address(fqdn("one"), i)])))
            time.sleep(0.0005)  # interleaves requests and responses
        one.wait(100)
    order = [r.data[r.msg.updates[0].end - 1] for r in one.received]
    assert order == [*range(100)]


def test_frozen_zone_does_not_delay_clients(start, targets):
    """Knot does not respond to updates of a frozen zone. Their clients do not
    wait for the timeout, and the target still gets the other zone's updates."""
    gate = fake.Gate()
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=ENDLESS_MS)], **AVAILABLE)
    two.reset(lambda r: (gate if b"\7in-addr" in r.data else ok)(r))
    with daemon.udp_client() as client:
        for _ in range(5):
            request = kea_updates.fresh("reverse-replace")
            check(client.exchange(request), request, SIGNED())
            assert "two=NOERROR" in send_logged(daemon, client)
    gate.open()


def test_frozen_zone_does_not_keep_the_target_down(start, targets):
    """Nothing at all arrives until the timeout. Probes of the frozen zone must
    not keep the target down."""
    def knot(r):
        (drop if b"\7in-addr" in r.data and r.msg.opcode else ok)(r)
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=SHORT_MS)], **AVAILABLE)
    always(two, knot)
    with daemon.udp_client() as client:
        assert "two=timeout" in send_logged(daemon, client, "reverse-replace")
        wait_forwarded(daemon, client, "two")


def test_updates_of_an_unserved_zone_cannot_exhaust_slots(start, targets):
    """Such updates fail at once, starting with the first, so that other zones
    are still served."""
    def knot(r):
        (unsigned(NOTAUTH) if b"\7in-addr" in r.data else ok)(r)
    one, = targets("one")
    always(one, knot)
    daemon = start([one], max_inflight_updates=16, **NO_DEADLINE)
    with daemon.udp_client() as dhcp, daemon.udp_client() as client:
        for _ in range(8):
            dhcp.send(kea_updates.fresh("reverse-replace"))
        assert [dhcp.receive()[3] & 15 for _ in range(8)] == [NOTAUTH] * 8
        for _ in range(20):
            dhcp.send(kea_updates.fresh("reverse-replace"))
            assert "one=NOERROR" in send_logged(daemon, client)
    assert count(daemon, DOWN, "one") == 0


def test_one_key_cannot_exhaust_slots(start, targets):
    """The target responds to none of the updates signed with one key."""
    other = wire.Key("other.example.", b"o" * 32)
    one, = targets("one")
    always(one, lambda r: None if b"\4slow" in r.data else r.reply(aa=1))
    daemon = start([one], [wire.GOLDEN_KEY, other], max_inflight_updates=8)
    with daemon.udp_client() as flooder, daemon.udp_client() as client:
        for i in range(20):
            flooder.send(sign(message(
                updates=[address(f"n{i}.slow.{wire.ZONE}")]), other))
        one.wait(4)
        request = sign(message(updates=[address(fqdn("quick"))]))
        check(client.exchange(request), request, SIGNED())
    assert sum(b"\4slow" in r.data for r in one.received) == 4
    daemon.wait_log("warning: client .*too many in flight")


def test_poll_that_times_out_behind_updates_is_ignored(start, targets):
    """PowerDNS handles the requests of a connection one at a time."""
    one, = targets("one")
    daemon = start([one], control_socket=True)
    daemon.ctl("wait")
    polls = []

    def drop_first(request):
        polls.append(request)
        (drop if len(polls) == 1 else ok)(request)
    one.own_default = drop_first
    one.reset(fake.after(1, ok))
    wait_for(lambda: polls, "no poll")
    with daemon.udp_client() as client:
        send_logged(daemon, client)
    wait_for(lambda: len(polls) > 2, "no further polls")
    assert count(daemon, DOWN, "one") == 0


def test_servfail_is_not_a_definitive_result(start, targets):
    """SERVFAIL neither decides the update nor marks the target down."""
    one, two = targets("one", "two")
    daemon = start([one, two], **AVAILABLE)
    two.set_script(rcode(SERVFAIL))
    with daemon.udp_client() as client:
        assert "one=NOERROR" in send_logged(daemon, client)
        assert "two=NOERROR" in send_logged(daemon, client)
    assert count(daemon, DOWN, "two") == 0
