# SPDX-License-Identifier: ISC
"""Retransmissions and replays of a signed request."""
import os
import signal
import struct
import time

import pytest

from harness import wire
from harness.mux import NO_DEADLINE, SHORT_MS
from harness.scripted.fake import Gate, drop, ok
from harness.scripted.forwarding import wait_up
from harness.wait import wait_for
from harness.wire import NOTAUTH, golden, parse, sign
from harness.wire.expect import SIGNED, TSIG_ERROR, check
from harness.wire.updates import update

pytestmark = pytest.mark.protocol
# Enough requests that several workers are likely to receive one.
SOURCES = 24


@pytest.fixture(scope="module", params=["udp", "tcp"], name="transport")
def fixture_transport(request):
    return request.param


def client_of(daemon, transport, **kwargs):
    return getattr(daemon, transport + "_client")(**kwargs)


def test_retransmission_in_flight_is_not_forwarded(start, targets, transport):
    one, = targets("one")
    gate = Gate()
    one.reset(gate)
    daemon = start([one])
    request = update("h1")
    with client_of(daemon, transport) as client:
        client.send(request)
        gate.wait(1)
        client.send(request)
        client.send(request)
        assert client.pending() == [], "premature result"
        gate.open()
        check(client.receive(), request, SIGNED())
        assert client.pending() == []
    assert len(one.received) == 1


def test_retransmission_gets_the_cached_response(start, targets, transport):
    one, = targets("one")
    daemon = start([one])
    request = update("h1")
    with client_of(daemon, transport) as client:
        first = client.exchange(request)
        check(first, request, SIGNED())
        started = time.time()
        wait_for(lambda: int(time.time()) > int(started) + 1, "clock stuck")
        assert client.exchange(request) == first, "messages differ"
        assert client.exchange(request) == first
    assert len(one.received) == 1


def test_every_retransmission_finds_its_response(start, targets):
    """Only the worker that has received an update caches its response."""
    one, = targets("one")
    daemon = start([one], workers=4, **NO_DEADLINE)
    with daemon.udp_client() as client:
        for number in range(60):
            request = update(f"h{number}")
            first = client.exchange(request)
            assert client.exchange(request) == first
    assert len(one.received) == 60


@pytest.mark.parametrize("workers", [1, 4])
def test_replay_from_another_source_is_not_forwarded(start, targets, workers):
    """The replay is detected by whichever worker receives it."""
    one, = targets("one")
    daemon = start([one], workers=workers)
    request = update("h1")
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
    for i in range(SOURCES):
        with daemon.udp_client(source=f"127.0.0.{i + 2}") as other:
            assert other.exchange_now(request) is None
        with daemon.tcp_client() as other:
            check(other.exchange_now(request), request, SIGNED(wire.SERVFAIL))
    assert len(one.received) == 1
    daemon.wait_log("warning: client .*possible replay")


def test_replay_cache_survives_a_worker_crash(start, targets):
    one, = targets("one")
    daemon = start([one], workers=1)
    request = update("h1")
    old = daemon.workers()
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
        os.kill(old[0], signal.SIGKILL)
        wait_for(lambda: daemon.workers() not in ([], old), "no new worker")
    with daemon.udp_client() as other:
        fresh = update("h2")
        check(other.exchange(fresh), fresh, SIGNED())
        assert other.exchange_now(request) is None
    assert len(one.received) == 2


def test_replay_after_the_window_gets_badtime(start, targets):
    one, = targets("one")
    daemon = start([one])
    request = sign(golden(), time=int(time.time()), fudge=1)
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
        signed = time.time()
        wait_for(lambda: time.time() > signed + 3, "clock stuck")
        response = client.exchange(request)
    assert response[3] & 15 == NOTAUTH
    assert len(one.received) == 1


def test_replay_with_a_truncated_mac_is_detected(start, targets):
    """If a key allows truncation, an eavesdropper can shorten the MAC to get a
    different but equivalent message."""
    one, = targets("one")
    secret = bytes(range(64))
    daemon = start([one], [wire.Key("cut.", secret, "hmac-sha256-128")])
    full = sign(golden(), wire.Key("cut.", secret))
    with daemon.udp_client() as client:
        assert parse(client.exchange(full)).rcode == 0
    tsig = parse(full).additional[-1]
    at = tsig.rdata.index(struct.pack(">H", 32), 21)
    with daemon.udp_client(source="127.0.0.9") as attacker:
        for size in range(31, 15, -1):
            rdata = (tsig.rdata[:at] + struct.pack(">H", size) +
                     tsig.rdata[at + 2:at + 2 + size] + tsig.rdata[at + 34:])
            attacker.send(full[:tsig.start] +
                          wire.rr("cut.", wire.TSIG, wire.ANY, 0, rdata))
        assert attacker.pending() == []
    assert len(one.received) == 1


def test_reused_id_is_not_a_replay(start, targets, transport):
    one, = targets("one")
    daemon = start([one])
    with client_of(daemon, transport) as client:
        for owner in ("h1", "h2"):
            request = sign(golden(
                ident=0x1234,
                updates=[wire.address(f"{owner}.{wire.ZONE}")]))
            check(client.exchange(request), request, SIGNED())
    assert len(one.received) == 2


def test_retransmission_after_no_response_is_forwarded(start, targets):
    """The original sender may retransmit, as nsupdate does."""
    one, = targets("one")
    one.reset(drop)
    daemon = start([one.config(timeout_ms=SHORT_MS)])
    request = update("h1")
    with daemon.udp_client() as client:
        client.send(request)
        daemon.wait_update(client)
        one.reset(ok)
        with daemon.tcp_client() as other:
            wait_up(other)
        with daemon.udp_client() as other:
            assert other.exchange_now(request) is None
        check(client.exchange(request), request, SIGNED())


def test_replay_to_another_instance_needs_the_same_key(start, targets):
    one, = targets("one")
    own = wire.Key(wire.GOLDEN_KEY.name, b"2" * 32)
    daemons = start([one]), start([one]), start([one], [own])
    request = update("h1")
    for daemon, expected in zip(daemons, (SIGNED(), SIGNED(), TSIG_ERROR(16))):
        with daemon.udp_client() as client:
            check(client.exchange(request), request, expected)
    assert len(one.received) == 2


def test_update_is_accepted_once_after_a_restart(start, targets):
    """So a client whose clock is behind loses nothing."""
    one, = targets("one")
    request = sign(golden(), time=int(time.time()) - 60)
    for count in 1, 2:
        daemon = start([one])
        with daemon.udp_client() as client, daemon.udp_client() as other:
            assert parse(client.exchange(request)).rcode == 0
            assert other.exchange_now(request) is None
        daemon.stop()
        assert len(one.received) == count


def test_forged_request_is_not_cached(start, targets):
    """A forgery with the same MAC must not block the genuine request."""
    one, = targets("one")
    daemon = start([one])
    request = update("h1")
    with daemon.udp_client() as other:
        forged = wire.flip(request, 40)
        check(other.exchange(forged), forged, TSIG_ERROR(16))
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
