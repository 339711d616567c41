# SPDX-License-Identifier: ISC
"""The choice between TCP and UDP towards a target."""
import pytest

from harness import wire
from harness.host import needs
from harness.mux import ENDLESS_MS
from harness.scripted import cases
from harness.scripted.fake import full_backlog
from harness.scripted.forwarding import send_logged
from harness.wait import wait_for
from harness.wire import NOERROR, address, kea_updates, message, sign
from harness.wire.expect import SIGNED, assert_responds, check
from harness.wire.updates import update

UDP_SIZE = 1232
SIZES = [UDP_SIZE, UDP_SIZE + 1]


def test_signed_size_selects_the_transport(start, targets):
    """The size includes the TSIG of the individual target."""
    small, = targets("small")
    big, = targets("big", key=wire.Key("a-long-name.for.a.key", b"k" * 64,
                                       "hmac-sha512"))
    daemon = start([small.config(transport="udp"),
                    big.config(transport="udp")])
    with daemon.udp_client() as client:
        for target in (small, big):
            for size in SIZES:
                request = sign(wire.padded(size, target.key))
                check(client.exchange(request), request, SIGNED())
    for target in (small, big):
        forwarded = cases.forwarded_to(target)
        assert set(SIZES) <= {len(r.data) for r in forwarded}
        for copy in forwarded:
            assert (copy.transport == "udp") == (len(copy.data) <= UDP_SIZE)


@pytest.mark.parametrize("transport", ["auto", "tcp"])
def test_tcp_is_used_unless_udp_is_configured(start, targets, transport):
    one, = targets("one")
    daemon = start([one.config(transport=transport)])
    assert_responds(daemon.udp)
    assert [r.transport for r in one.received] == ["tcp"]


def test_udp_is_used_if_tcp_is_refused(start, targets):
    """A probe detects this, so no update is sent over both transports."""
    one, = targets("one", tcp=False)
    daemon = start([one], unconfirmed="servfail")
    with daemon.udp_client() as client:
        # Updates fail until the probe has completed.
        wait_for(lambda: client.exchange(update())[3] & 15 == NOERROR,
                 "updates still fail")
        for _ in range(3):
            request = update()
            check(client.exchange(request), request, SIGNED())
    assert [r.transport for r in one.received] == ["udp"] * 4


@pytest.mark.parametrize("deadline_ms", [400, ENDLESS_MS])
def test_udp_is_used_if_a_firewall_drops_tcp(start, stack, deadline_ms):
    one = stack.enter_context(full_backlog(stack, "one"))
    daemon = start([one], client_deadline_ms=deadline_ms)
    with daemon.udp_client() as client:
        client.send(sign(message(updates=[address()])))
        request = kea_updates.fresh("add")
        wait_for(lambda: client.exchange(request, 1) is not None, "no response")


def test_tcp_is_used_once_it_becomes_available(start, targets, shim):
    one, = targets("one", tcp=False)
    daemon = start([one], popen=shim.popen)
    with daemon.udp_client() as client:
        # The first update may fail, because TCP is tried for it.
        assert any(client.exchange(sign(message(updates=[address()])), 1)
                   for _ in range(10))
        assert one.received[-1].transport == "udp"
        one.open_tcp()
        for _ in range(5):
            shim.mono_s += 31
            send_logged(daemon, client)
        assert one.received[-1].transport == "tcp"


@needs.ipv6
@pytest.mark.parametrize("transport", ["udp", "tcp"])
def test_targets_of_both_address_families_confirm(start, targets, transport):
    servers = targets("four") + targets("six", host="::1")
    daemon = start([server.config(transport=transport) for server in servers],
                   require_confirmation="all")
    assert_responds(daemon.udp)
    for server in servers:
        assert {(r.transport, r.peer[0]) for r in server.received} == {
            (transport, server.host)}
