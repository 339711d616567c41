# SPDX-License-Identifier: ISC
"""No client key can use up what the keys share. A scripted target holds the
requests of a greedy key, and responds to those of the others."""
import pytest

from harness import wire
from harness.mux import ENDLESS_MS, NO_DEADLINE
from harness.mux.stats import wait_for_counters
from harness.scripted.fake import Gate, after, by_owner, ok
from harness.wait import wait_for
from harness.wire import (GOLDEN_KEY, REFUSED, ZONE, address, message, question,
                          rr, sign)
from harness.wire.client import Closed
from harness.wire.expect import SIGNED, check

GREEDY, SECOND = (wire.Key(name, bytes(32)) for name in ("greedy.", "second."))


def update(key, label, count=1):
    return sign(message([address(f"{label}.n{n}.{ZONE}")
                         for n in range(count)]), key)


def assert_served(daemon):
    with daemon.udp_client() as client:
        request = update(GOLDEN_KEY, "modest")
        check(client.exchange(request), request, SIGNED())


@pytest.fixture(name="gate")
def fixture_gate():
    return Gate()


@pytest.fixture(name="start_held")
def fixture_start_held(start, targets, gate):
    """Starts ddns-mux with these settings of GREEDY and SECOND."""
    def start_held(key_settings=(), **settings):
        one, = targets("one", default=by_owner({"modest": ok}, gate))
        keys = [key.config(**dict(key_settings)) for key in (GREEDY, SECOND)]
        return start([one.config(timeout_ms=ENDLESS_MS)], [GOLDEN_KEY, *keys],
                     **NO_DEADLINE, **settings)
    return start_held


@pytest.mark.parametrize("settings, limit", [
    ({"zones": [ZONE]}, 256), ({"types": ["A"]}, 256),
    ({"names": ["*." + ZONE]}, 256), ({"max_records": 3}, 3),
    ({"names": ["*." + ZONE], "max_records": 300}, 300)])
def test_update_has_at_most_max_records(start, targets, settings, limit):
    daemon = start(targets("one"), [GOLDEN_KEY.config(**settings), SECOND])
    prerequisite = rr(f"h.{ZONE}", wire.ANY, wire.NONE, 0)
    with daemon.tcp_client() as client:
        for count, want in (limit, SIGNED()), (limit + 1, SIGNED(REFUSED)):
            request = sign(message([address()], [prerequisite] * (count - 1)))
            check(client.exchange(request), request, want)
    daemon.wait_log('too many records .* raise "max_records"')


@pytest.mark.parametrize("default", [
    {"names": "*."}, {"zones": "."}, {"types": "default"}])
def test_explicit_default_does_not_limit_records(start, targets, default):
    daemon = start(targets("one"), [GOLDEN_KEY.config(**default), SECOND])
    request = sign(message([address()] * 257))
    with daemon.tcp_client() as client:
        check(client.exchange(request), request, SIGNED())


def wait_until_named(daemon, text):
    """Waits until both the log and the status contain the text."""
    daemon.wait_log(f"warning: .*{text}")
    wait_for(lambda: text in " ".join(
        daemon.ctl("status", status=None).split()), "not in the status")


def test_limits_that_turn_clients_away_are_named(start, targets, gate):
    """After its timeout, Kea repeats an update with a new ID. It can lose the
    lease only after the second retry."""
    daemon = start(targets("one", default=gate), rate_limit=1,
                   control_socket=True)
    with daemon.udp_client() as client:
        client.send_all(update(GOLDEN_KEY, label)
                        for label in ("awaited", "repeated"))
        gate.wait(2)
        client.send_all(update(GOLDEN_KEY, label)
                        for label in ("repeated", "repeated", "awaited"))
        client.send(sign(message([address(f"awaited.n0.{ZONE}", 2)])))
        daemon.wait_log("name=awaited.*timed out in the queue")
        gate.open()
        assert client.receive() and client.receive()
        for _ in range(5):
            client.send(wire.golden())  # unsigned
    daemon.wait_log("warning: .*name=repeated.*dns-server-timeout")
    daemon.wait_log("warning: .*rate_limit exceeded")
    for text in ("1 time since the start: response sent after",
                 "rate_limit exceeded"):
        wait_for(lambda text=text: text in " ".join(
            daemon.ctl("status", status=None).split()), "not in the status")


def test_timeout_of_a_target_is_named(start, targets, gate):
    one, = targets("one", default=gate)
    daemon = start([one.config(timeout_ms=1000)], control_socket=True)
    with daemon.tcp_client() as client:
        assert client.exchange(update(GOLDEN_KEY, "slow"))
    wait_until_named(daemon, "no response in time")


def test_target_that_is_too_slow_for_a_burst_is_named(start, targets):
    """No request times out, but the queue outlasts the limit of an update."""
    one, = targets("one", default=after(0.3, ok))
    daemon = start([one.config(timeout_ms=1000)],
                   [GREEDY.config(max_records=1), SECOND])
    with daemon.udp_client() as client:
        client.send_all(update(GREEDY, f"g{n}") for n in range(20))
        daemon.wait_log(": one: update failed .* raise timeout_ms")


def test_ban_on_unsigned_queries_is_named(start, targets):
    daemon = start(targets("one"), allow_unsigned_queries="none",
                   control_socket=True)
    with daemon.udp_client() as client:
        assert client.exchange(message(zone=[question(ZONE)], flags=0))
    wait_until_named(daemon, "allow_unsigned_queries")


def test_limit_of_the_worker_that_owns_the_zone_is_named(start, targets, gate,
                                                         stack):
    """Either worker may receive an update."""
    one, = targets("one", default=gate)
    daemon = start([one.config(timeout_ms=ENDLESS_MS)], **NO_DEADLINE,
                   workers=2, max_inflight_updates=16, control_socket=True)
    for n in range(32):
        client = stack.enter_context(daemon.tcp_client())
        client.send(update(GOLDEN_KEY, f"h{n}"))
        gate.wait(min(n + 1, 16))
    dropped = wait_for_counters(
        daemon, lambda c: c["inflight_limit"] + c["relay_failed"] == 16)
    if dropped["relay_failed"] > 0:
        wait_until_named(daemon, "check the load on this host")
    gate.open()


@pytest.mark.parametrize("static_only", [False, True])
def test_key_has_at_most_max_records_at_a_target(start_held, gate, static_only):
    daemon = start_held({"max_records": 10, "static_only": static_only})
    with daemon.udp_client() as client:
        client.send_all(update(GREEDY, f"g{n}", 2) for n in range(100))
        for _ in range(100 // 5):
            gate.wait(5)
            assert_served(daemon)  # sent behind whatever has been submitted
            assert len(gate.held) == 5
            gate.open()
        assert all(client.receive()[3] == 0 for _ in range(100))


def test_two_keys_leave_update_slots(start_held):
    daemon = start_held(max_inflight_updates=32)
    with daemon.udp_client() as client:
        for key in GREEDY, SECOND:
            client.send_all(update(key, f"g{n}") for n in range(32))
            assert client.pending() == []
    assert_served(daemon)


def test_key_leaves_room_in_the_table_of_names(start_held):
    """The table has 53248 entries."""
    daemon = start_held({"max_records": 256})
    with daemon.udp_client() as client:
        for n in range(53248 // 256):
            client.send(update(GREEDY, f"g{n}", 256))
            assert client.exchange(sign(message(flags=0x1000), GREEDY))
    assert_served(daemon)


def test_key_leaves_query_slots(start, targets, gate):
    def query(key):
        return sign(message(zone=[question(f"h.{ZONE}")], flags=0), key)
    one, = targets("one")
    one.own_default = lambda r: (ok if r.is_poll else gate)(r)
    daemon = start([one.config(timeout_ms=ENDLESS_MS)], [GOLDEN_KEY, GREEDY])
    with daemon.udp_client() as greedy, daemon.udp_client() as modest:
        for _ in range(1024 // 64):
            greedy.send_all(query(GREEDY) for _ in range(64))
            assert greedy.exchange(sign(message(flags=0x1000), GREEDY))
        modest.send(query(GOLDEN_KEY))
        modest.pending()
        one.own_default = ok
        one.call(gate.open)
        assert modest.receive()


def test_key_cannot_keep_all_connections_busy(start_held, gate, stack):
    daemon = start_held(max_tcp_clients=4)
    clients = [stack.enter_context(daemon.tcp_client()) for _ in range(4)]
    for n, client in enumerate(clients):
        client.send(update(GREEDY, f"first{n}"))
    gate.wait(4)
    modest = stack.enter_context(daemon.tcp_client())
    modest.send(request := update(GOLDEN_KEY, "modest"))
    assert_served(daemon)  # the worker has now seen the waiting connection
    for n, client in enumerate(clients):
        client.send(update(GREEDY, f"second{n}"))
    gate.wait(8)
    daemon.wait_log("connection closed .too many TCP connections")
    gate.open()
    for client in clients:
        assert client.receive() and client.receive()
        with pytest.raises(Closed):
            client.receive()
    check(modest.receive(), request, SIGNED())


def test_dead_target_delays_no_client_among_several_keys(start, targets, gate):
    """A key has only half of the slots, so fewer may wait for that target."""
    one, dead = targets("one", "dead")
    dead.default = gate
    daemon = start([one, dead.config(timeout_ms=ENDLESS_MS)],
                   [GOLDEN_KEY, GREEDY], require_confirmation="any",
                   max_inflight_updates=32, **NO_DEADLINE)
    with daemon.udp_client() as client:
        client.send_all(update(GOLDEN_KEY, f"h{n}") for n in range(16))
        assert all(client.receive() for _ in range(16))
        daemon.wait_log("dead=(timeout|overloaded)")
    assert_served(daemon)
