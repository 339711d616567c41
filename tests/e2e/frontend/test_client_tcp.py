# SPDX-License-Identifier: ISC
"""Client connections over TCP (RFC 7766)."""
import contextlib
import random
import struct
import types

import pytest

from harness import wire
from harness.host import needs
from harness.mux import ENDLESS_MS, NO_DEADLINE, Mux
from harness.scripted import cases, fake
from harness.scripted.fake import Gate, by_owner
from harness.wire import (BADKEY, BADSIG, BADTIME, FORMERR, NOTAUTH, SERVFAIL,
                          address, golden, message, sign)
from harness.wire.client import Closed, framed
from harness.wire.expect import BARE, SIGNED, TSIG_ERROR, check, check_all

pytestmark = [pytest.mark.bsd_sandbox, pytest.mark.protocol]
PER_SOURCE, TOTAL, IN_FLIGHT = 10, 100, 16
SLOW_ZONE = "slow.test"


@pytest.fixture(scope="module", name="env")
def fixture_env():
    """A daemon and two targets with different zones. The second target's key
    has a long name."""
    long_key = wire.Key("a-longer-name-of-a-key.example.", b"k" * 32)
    with contextlib.ExitStack() as stack:
        one, slow = (stack.enter_context(t) for t in (
            fake.FakeTarget("one", key=wire.Key("k.example.", b"k" * 32)),
            fake.FakeTarget("slow", key=long_key)))
        daemon = stack.enter_context(Mux(
            [one.config(zones=[wire.ZONE, "long.test"]),
             slow.config(zones=[SLOW_ZONE])],
            [wire.GOLDEN_KEY, cases.ZONE_KEY]))
        yield types.SimpleNamespace(mux=daemon, one=one, slow=slow)


@pytest.fixture(autouse=True)
def fixture_reset_targets(env):
    """Resets the targets' behaviour before each test."""
    env.one.reset()
    env.slow.reset()


@pytest.fixture(name="client")
def fixture_client(env):
    with env.mux.tcp_client() as client:
        yield client


def update(owner="h1", **more):
    return sign(golden(updates=[address(f"{owner}.{wire.ZONE}")], **more))


@pytest.mark.parametrize("count", [3, 40, 1000])
@pytest.mark.valgrind
def test_pipelined_requests_get_their_own_responses(client, count):
    """Each response verifies only with the MAC of its own request."""
    idents = random.sample(range(0x10000), count)
    requests = {i: update(f"h{i}-{count}", ident=i) for i in idents}
    responses = client.pipeline(list(requests.values()))
    seen = {}
    for response in responses:
        seen[struct.unpack_from(">H", response)[0]] = response
    assert seen.keys() == requests.keys()
    for ident, request in requests.items():
        check(seen[ident], request, SIGNED())


def test_duplicate_ids_in_flight_both_get_responses(env, client):
    gate = Gate()
    env.one.reset(gate)
    requests = [update(owner, ident=7) for owner in ("a", "b")]
    client.send_all(requests)
    gate.wait(2)
    gate.open()
    macs = set()
    for response in (client.receive(), client.receive()):
        msg = wire.parse(response)
        fits = [r for r in requests if wire.expected_mac(
            response, wire.GOLDEN_KEY, wire.request_mac(r)) == msg.tsig.mac]
        assert len(fits) == 1
        check(response, fits[0], SIGNED())
        macs.add(fits[0])
    assert len(macs) == 2


@pytest.mark.parametrize("step", [7, 50])
@pytest.mark.valgrind
def test_fragmented_request_is_reassembled(client, step):
    """The number of fragments is below the limit tested in test_floods.py."""
    request = update()
    data = framed(request)
    for at in range(0, len(data), step):
        client.raw(data[at:at + step])
    check(client.receive(), request, SIGNED())


@pytest.mark.valgrind
def test_split_length_prefix_is_reassembled(client):
    first, second = update("a"), update("b")
    size = struct.pack(">H", len(second))
    client.raw(struct.pack(">H", len(first)) + first + size[:1])
    check(client.receive(), first, SIGNED())
    client.raw(size[1:] + second)
    check(client.receive(), second, SIGNED())


@pytest.mark.parametrize("size", [0, 1, 2, 11])
def test_short_message_closes_the_connection(client, size):
    client.raw(struct.pack(">H", size) + update()[:size])
    assert client.is_closed()


@pytest.mark.valgrind
def test_malformed_request_keeps_the_connection(client):
    loop = sign(message(zone=[b"\xc0\x0c\0\6\0\1"]))
    check(client.exchange(loop), loop, BARE(FORMERR, zone=False))
    request = update()
    check(client.exchange(request), request, SIGNED())


def test_response_is_skipped(client):
    client.send(update("a", flags=0xa800))
    request = update("b")
    check(client.exchange(request), request, SIGNED())


@pytest.mark.valgrind
def test_half_closed_client_gets_its_response(env, client):
    gate = Gate()
    env.one.reset(gate)
    request = update()
    client.send(request)
    client.half_close()
    gate.wait()
    gate.open(fake.after(0.3, fake.ok))
    check(client.receive(), request, SIGNED())
    assert client.is_closed()


@pytest.mark.parametrize("end", ["close", "reset"])
@pytest.mark.valgrind
def test_client_disconnect_affects_no_other_client(env, client, end):
    gate = Gate()
    env.one.reset(gate)
    client.send(update())
    gate.wait()
    worker = env.mux.workers()
    getattr(client, end)()
    with env.mux.tcp_client() as other:  # may get the old descriptor
        request = sign(message(flags=0x1000))
        check(other.exchange(request), request, SIGNED(4, zone=False))
        gate.open()
        env.one.reset()
        request = update("next")
        check(other.exchange(request), request, SIGNED())
        assert other.receive(0) is None
    assert env.mux.workers() == worker


def opened(env, stack, count, source):
    """Yields count connections, opening each on demand."""
    for _ in range(count):
        yield stack.enter_context(env.mux.tcp_client(source=source))


def alive(clients):
    """Returns the connections that still respond. Sends on each before the next
    is opened, and reads only afterwards, so that none is idle for long."""
    sent, responsive = [], []
    for client in clients:
        with contextlib.suppress(Closed):
            request = update()
            client.send(request)
            sent.append((client, request))
    for client, request in sent:
        with contextlib.suppress(Closed):
            check(client.receive(), request, SIGNED())
            responsive.append(client)
    return responsive


@pytest.mark.one_worker
def test_connections_per_source_are_limited(start, targets, stack):
    """A source may use all free entries, but evicts nobody while it has
    too many unauthenticated connections."""
    daemon = start(targets("one"), max_tcp_clients=2 * PER_SOURCE)

    def connect(source="127.0.0.8"):
        return stack.enter_context(daemon.tcp_client(source=source))
    clients = [connect("127.0.0.9")]
    clients += [connect() for _ in range(2 * PER_SOURCE - 1)]
    assert connect().is_closed()
    assert alive(clients) == clients
    assert alive([connect()])


@pytest.mark.one_worker
def test_connections_queue_while_all_are_busy(start, targets, stack):
    one, = targets("one")
    daemon, gate = start([one], max_tcp_clients=2), Gate()
    one.reset(gate)
    sent = []
    for i in range(3):
        client = stack.enter_context(daemon.tcp_client())
        sent.append((client, update(f"h{i}")))
        client.send(sent[-1][1])
        gate.wait(min(i + 1, 2))
    with daemon.udp_client() as other:
        other.pending()  # the worker has seen the third connection
    one.reset()
    gate.open()
    for client, request in sent:
        check(client.receive(), request, SIGNED())


@pytest.mark.one_worker
def test_total_connections_are_limited(env):
    with contextlib.ExitStack() as stack:
        clients = alive(
            client for last in range(10, 10 + TOTAL // PER_SOURCE)
            for client in opened(env, stack, PER_SOURCE, f"127.0.0.{last}"))
        assert len(clients) == TOTAL
        clients += opened(env, stack, 1, "127.0.0.60")
        assert len(alive(clients)) == TOTAL
        with env.mux.udp_client() as client:
            request = update()
            check(client.exchange(request), request, SIGNED())


def test_inflight_updates_per_connection_are_limited(start, targets):
    """A connection at its limit does not delay an update over UDP."""
    one, = targets("one")
    gate = Gate()
    daemon = start([one], **NO_DEADLINE)
    one.reset(gate)
    requests = [update(f"h{i}", ident=i) for i in range(IN_FLIGHT + 4)]
    with daemon.tcp_client() as client, daemon.udp_client() as other:
        client.send_all(requests)
        gate.wait(IN_FLIGHT)
        other.send(update("probe"))
        held = gate.wait(IN_FLIGHT + 1)
        assert [r.owner for r in held].count("probe") == 1
        assert len(held) == IN_FLIGHT + 1
        one.reset()
        gate.open()
        check_all(client, requests)


def test_largest_message_is_forwarded(env, client):
    """65535 bytes fit if the target's key name is no longer than the
    client's."""
    request = sign(wire.padded(65535, cases.ZONE_KEY), cases.ZONE_KEY)
    check(client.exchange(request), request, SIGNED(), cases.ZONE_KEY)
    copy, = env.one.wait()
    cases.same_update(copy, request)


def test_update_too_large_to_sign_gets_servfail(env, client):
    request = sign(wire.padded(65535, cases.ZONE_KEY, zone=SLOW_ZONE),
                   cases.ZONE_KEY)
    check(client.exchange(request), request, SIGNED(SERVFAIL), cases.ZONE_KEY)
    assert not env.slow.received


def test_tcp_update_is_forwarded_over_tcp(env, client):
    client.exchange(update())
    assert [r.transport for r in env.one.wait()] == ["tcp"]


TSIG_ERRORS = cases.table(
    ("unknown-key", lambda: sign(golden(), cases.OTHER_KEY), TSIG_ERROR(BADKEY),
     cases.OTHER_KEY),
    ("tampered", lambda: sign(golden(), mac=lambda m: bytes(32)),
     TSIG_ERROR(BADSIG)),
    ("badtime", lambda: sign(golden(), time=1700000000),
     SIGNED(NOTAUTH, BADTIME)),
)


@pytest.mark.parametrize("case", TSIG_ERRORS, ids=cases.idents(TSIG_ERRORS))
def test_tsig_error_keeps_the_connection(env, client, case):
    request = case.make()
    check(client.exchange(request), request, case.want, case.key)
    request = update()
    check(client.exchange(request), request, SIGNED())
    assert len(env.one.received) == 1


def test_keepalive_is_ignored(client):
    request = sign(golden(additional=[
        wire.opt(options=struct.pack(">HH", 11, 0))]))
    check(client.exchange(request), request, SIGNED(opt=True))


def test_long_zone_name_is_echoed(client):
    """The size limit for responses applies only to UDP."""
    request = message(zone=cases.LONG_ZONE)
    check(client.exchange(request), request, BARE(wire.REFUSED))


def test_responses_may_be_out_of_order(env, client):
    """A pending update does not delay the next one for the same zone."""
    gate = Gate()
    env.one.reset(by_owner({"held": gate}))
    held, quick = update("held"), update("quick")
    client.send(held)
    gate.wait()
    check(client.exchange(quick), quick, SIGNED())
    gate.open()
    check(client.receive(), held, SIGNED())


@needs.ipv6
@pytest.mark.one_worker
def test_unauthenticated_clients_cannot_hold_slots(start, targets, stack):
    """A source that no key allows is disconnected at once. A connection that
    has sent no signed request is evicted in favour of a new one."""
    key = wire.GOLDEN_KEY.config(sources=["127.0.0.0/28", "::1"])
    daemon = start(targets("one"), [key], max_tcp_clients=4,
                   listen_tcp=["127.0.0.1:0", "[::1]:0"])
    outsider = stack.enter_context(daemon.tcp_client(source="127.0.0.99"))
    assert outsider.is_closed()
    daemon.wait_log(r'warning: client 127.0.0.99\S*/tcp: .*"sources"')
    known = stack.enter_context(daemon.tcp_client())
    request = sign(golden())
    check(known.exchange(request), request, SIGNED())
    known.raw(b"\0")  # an incomplete request: the connection is not idle
    for last in range(2, 9):
        other = daemon.tcp_client(source=f"127.0.0.{last}")
        stack.enter_context(other).raw(b"\0")
    with daemon.tcp_client(source="127.0.0.15") as client:
        request = sign(golden())
        check(client.exchange(request), request, SIGNED())
    request = sign(golden())
    known.raw(struct.pack(">H", len(request))[1:] + request)
    check(known.receive(), request, SIGNED())


@pytest.mark.one_worker
def test_servfail_is_sent_instead_of_a_drop(start, targets):
    """A replay, a full worker, and a zone without an enabled target."""
    one, = targets("one")
    daemon = start([one], max_inflight_updates=2, control_socket=True)
    gate, held = Gate(), update("held")
    one.reset(gate)
    with daemon.udp_client() as other, daemon.tcp_client() as client:
        def assert_servfail(request):
            check(client.exchange(request), request, SIGNED(SERVFAIL))
        other.send(held)
        gate.wait()
        assert_servfail(held)
        other.send(update("second"))
        gate.wait(2)
        assert_servfail(update())
        one.reset()
        gate.open()
        assert other.receive() and other.receive()
        daemon.ctl("disable", "one")
        assert_servfail(update())


@pytest.mark.parametrize("workers", [1, 4])
def test_shutdown_fails_pending_updates_with_servfail(start, targets, workers):
    one, = targets("one")
    daemon = start([one.config(timeout_ms=ENDLESS_MS)], workers=workers)
    gate = Gate()
    one.reset(gate)
    with daemon.tcp_client() as client:
        request = update()
        client.send(request)
        gate.wait()
        daemon.stop()
        check(client.receive(), request, SIGNED(SERVFAIL))
