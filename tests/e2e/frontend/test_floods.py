# SPDX-License-Identifier: ISC
"""Hostile and faulty clients. Their traffic is counted, uses bounded time and
memory, and does not deny service to others. Speed is not measured here. The
environment variable FLOOD=N multiplies the traffic by N."""
import contextlib
import os
import select
import socket
import struct
import threading
import time

import pytest

from harness import wire
from harness.host import needs
from harness.host.process import memory_kb
from harness.mux import NO_DEADLINE, SHORT_MS, has_sanitizer
from harness.mux.stats import wait_for_counters
from harness.scripted import cases
from harness.scripted.authority import ZoneServer
from harness.scripted.fake import healthy
from harness.wait import TIMEOUT_S, remaining, wait_for
from harness.wire import (ANY, BADSIG, NOERROR, address, golden, message, rr,
                          sign)
from harness.wire.client import Closed, framed
from harness.wire.expect import SIGNED, TSIG_ERROR, check
from harness.wire.updates import update

TIMES = int(os.environ.get("FLOOD", "1"))
BURST = 100  # datagrams that fit any listener's buffer
FLOODER, INNOCENT = "127.0.0.66", "127.0.0.1"
# Tolerated growth of resident memory: preallocated pages are touched gradually,
# and libraries allocate their own.
SLACK_KB = 2048
RETRY_S = 0.5  # client retry interval
# Each received message increments exactly one of these counters.
OUTCOMES = ("accepted short_message not_request invalid_source "
            "inflight_limit crypto_error bad_opcode "
            "malformed tc_bit_set bad_edns source_denied no_tsig bad_key "
            "bad_sig bad_time bad_trunc unknown_zone zone_denied "
            "name_denied type_denied type_unchecked outside_replay_window "
            "soa_prerequisite retransmission duplicate replay_detected "
            "out_of_zone queries not_served query_failed query_limit "
            "bad_qtype").split()


def resident_kb(daemon):
    return sum(map(memory_kb, daemon.workers()))


@contextlib.contextmanager
def flat_memory(daemon, more_kb=0):
    """Checks that the block grows resident memory by at most more_kb +
    SLACK_KB. A sanitizer needs more, but should see hostile traffic."""
    before = resident_kb(daemon)
    yield
    after = resident_kb(daemon)
    print(f"resident: {before} kB, {after} kB")
    assert has_sanitizer() or after <= before + more_kb + SLACK_KB


def send_with_retry(client, make=lambda: update("h1"), key=wire.GOLDEN_KEY):
    """Sends newly signed requests until one gets a response, and checks it.
    Returns the number of attempts."""
    for attempt in range(1, int(TIMEOUT_S / RETRY_S)):
        request = make()
        client.send(request)
        response = client.receive_id(*struct.unpack(">H", request[:2]), RETRY_S)
        if response is not None:
            check(response, request, SIGNED(), key)
            return attempt
    raise AssertionError("a signed client is not served")


def is_balanced(found):
    """Returns whether each received message was counted under one outcome."""
    received = found["received_udp"] + found["received_tcp"]
    return received == sum(found[name] for name in OUTCOMES)


def junk():
    """Returns (counter, invalid message) pairs."""
    unknown = wire.Key("unknown.example.", b"u" * 32)
    zone = wire.long_name(225, "x.test")
    by_pointer = sign(message(zone=zone, additional=[wire.opt(4096)]),
                      wire.Key(zone, b"k" * 32), owner=b"\xc0\x0c",
                      algorithm=b"\xc0\x0c", mac=lambda m: b"")
    return [("short_message", b""), ("short_message", bytes(11)),
            ("not_request", golden(flags=0xa800)),
            ("no_tsig", golden()),
            ("no_tsig", golden(additional=[wire.opt(65535)])),
            ("bad_opcode", golden(flags=0x1000)),
            ("malformed", golden()[:-1]),
            ("malformed", golden(counts=[65535] * 4)),
            ("malformed", b"\x28" * 500),
            ("bad_key", sign(golden(), unknown)),
            ("bad_key", by_pointer),
            ("bad_sig", sign(golden(), mac=lambda m: bytes(32)))]


class Reflected:
    """Counts the responses to a flood, and checks that none amplifies."""

    def __init__(self, client):
        self.client, self.sent, self.responses = client, {}, 0

    def send(self, data):
        """Sends data, with a unique ID if it has a complete header."""
        ident = struct.pack(">H", len(self.sent) & 0xffff)
        if len(data) >= 12:
            data = ident + data[2:]
        self.sent[data[:2]] = len(data)
        self.client.send(data)

    def collect(self):
        while (response := self.client.receive(0)) is not None:
            self.responses += 1
            assert len(response) <= self.sent[response[:2]], "amplification"


def test_garbage_flood_is_rate_limited(start, targets):
    """Error responses are short and few, and signed clients are served."""
    daemon = start(targets("one"))
    kinds_of_junk = junk()
    with daemon.udp_client(source=FLOODER) as flooder, \
            daemon.udp_client(source=INNOCENT) as client:
        send_with_retry(client)
        reflected, started = Reflected(flooder), time.monotonic()
        with flat_memory(daemon):
            for _ in range(40 * TIMES):
                for i in range(BURST):
                    reflected.send(kinds_of_junk[i % len(kinds_of_junk)][1])
                send_with_retry(client)
                reflected.collect()
        seconds = int(time.monotonic() - started) + 2
    assert 0 < reflected.responses <= 100 * seconds
    found = wait_for_counters(daemon, lambda c: c["accepted"] > 40
                              and is_balanced(c))
    assert all(found[name] for name, _ in kinds_of_junk)
    assert found["rate_limited"] > 0
    daemon.wait_log(rf"warning: client {FLOODER}:\d+/udp.*rate_limit exceeded")
    assert_few_lines(daemon, seconds)


def assert_few_lines(daemon, seconds):
    """Checks the log rate limit: one line per cause every ten seconds."""
    lines = [line for line in daemon.log.lines
             if f"client {FLOODER}" in line and "warning" in line]
    assert len(lines) <= len(OUTCOMES) * (1 + seconds // 10)


def test_bad_mac_flood_does_not_lock_out_its_source(start, targets):
    """Every request is verified, and only responses are rate-limited. Otherwise
    an attacker could lock a client out by spoofing its address."""
    one, = targets("one")
    daemon = start([one])
    with daemon.udp_client(source=FLOODER) as flooder, \
            daemon.udp_client(source=FLOODER) as victim, \
            daemon.udp_client(source=INNOCENT) as client:
        first = sign(golden(), mac=lambda m: bytes(32))
        check(flooder.exchange(first), first, TSIG_ERROR(BADSIG))
        reflected, started = Reflected(flooder), time.monotonic()
        with flat_memory(daemon):
            for _ in range(30 * TIMES):
                for _ in range(BURST):
                    reflected.send(first)
                send_with_retry(victim)
                send_with_retry(client)
                reflected.collect()
        seconds = int(time.monotonic() - started) + 2
    assert reflected.responses <= 100 * seconds
    found = wait_for_counters(daemon, lambda c: c["accepted"] >= 60
                              and is_balanced(c))
    assert found["bad_sig"] > BURST
    assert found["responses"] - found["accepted"] < found["bad_sig"]
    assert found["rate_limited"] > 0
    assert_few_lines(daemon, seconds)


# TCP


def drip(client, payload):
    """Sends single bytes until the peer closes; returns the number sent."""
    for count, octet in enumerate(payload):
        try:
            client.raw(bytes([octet]))
            if client.is_closed(0.001):
                return count
        except Closed:
            return count
    return len(payload)


def assert_served(daemon):
    for connect in (daemon.udp_client, daemon.tcp_client):
        with connect(source="127.0.0.99") as client:
            send_with_retry(client)


def test_excessive_fragmentation_closes_the_connection(start, targets):
    """Many small fragments close the connection before the timeout. Few small
    ones, or many large ones, are accepted."""
    daemon = start(targets("one"))
    with daemon.tcp_client() as client:
        assert drip(client, b"\xff\xff" + bytes(20000)) < 20000
    wait_for_counters(daemon, lambda c: c["tcp_read_limit"] == 1)
    daemon.wait_log("warning: client .*too many small segments")
    with daemon.tcp_client() as client:
        request = update("h1")
        data = framed(request)
        for at in range(0, 40):
            client.raw(data[at:at + 1])
        client.raw(data[40:])
        check(client.receive(), request, SIGNED())
        large = sign(golden(updates=[rr("h1." + wire.ZONE, 65280,
                                        rdata=bytes(60000))]))
        data = framed(large)
        for at in range(0, len(data), 600):
            assert client.receive(0.002) is None  # forces separate reads
            client.raw(data[at:at + 600])
        check(client.receive(), large, SIGNED())


def flood_of_connections(daemon, stack, sources, each, first=b""):
    for last in range(sources):
        for _ in range(each):
            with contextlib.suppress(OSError, Closed):
                client = stack.enter_context(daemon.tcp_client(
                    source=f"127.0.1.{last + 1}"))
                client.raw(first)


@needs.root
def test_connection_flood_evicts_idle_connections(start, targets):
    daemon = start(targets("one"), max_tcp_clients=20,
                   max_tcp_clients_per_source=5)
    with contextlib.ExitStack() as stack, flat_memory(daemon, 20 * 100):
        for _ in range(TIMES):
            flood_of_connections(daemon, stack, 10, 30)
            assert_served(daemon)
            for pid in daemon.workers():
                assert len(os.listdir(f"/proc/{pid}/fd")) < 20 + 40
        wait_for_counters(daemon, lambda c: c["tcp_evicted"] > 0
                          and c["tcp_limit"] >= 9 * 25)
    daemon.wait_log("warning: client .*connection evicted")
    daemon.wait_log("warning: client .*too many TCP connections")


def test_busy_connections_do_not_block_signed_clients(start, targets):
    """Incomplete requests occupy all slots for 5 s, but can be evicted."""
    daemon = start(targets("one"), max_tcp_clients=20,
                   max_tcp_clients_per_source=5)
    with contextlib.ExitStack() as stack:
        flood_of_connections(daemon, stack, 10, 5, b"\0\x80half a message")
        with daemon.udp_client() as client:
            send_with_retry(client)
        with daemon.tcp_client(source="127.0.0.99") as client:
            send_with_retry(client)
        wait_for_counters(daemon, lambda c: c["tcp_read_timeout"] >= 19)


def write_until_closed(client, payload, on_stall, limit=2 * TIMEOUT_S):
    """Writes repeatedly, without reading, until the peer closes. Calls on_stall
    whenever it is blocked."""
    deadline, out = time.monotonic() + limit, b""
    client.sock.settimeout(0.2)
    while remaining(deadline):
        out = out or payload
        try:
            out = out[client.sock.send(out):]
        except TimeoutError:
            on_stall()
        except ConnectionError:
            return
    raise AssertionError("never closed")


def test_unread_responses_are_bounded(start, targets):
    """Unsent responses are limited in size and in age."""
    daemon = start(targets("one"))
    big = message(zone=cases.LONG_ZONE)  # unsigned: REFUSED, zone echoed
    data = framed(big) * 200
    with flat_memory(daemon, 100):
        for _ in range(TIMES):
            with daemon.tcp_client(receive_buffer=2048) as client:
                write_until_closed(client, data,
                                   lambda: assert_served(daemon))
        assert_served(daemon)
    wait_for_counters(daemon, lambda c: c["tcp_write_timeout"] == TIMES)
    daemon.wait_log("warning: client .*write timeout")


def test_deep_pipeline_uses_constant_memory(start, targets):
    """All 10,000 requests on one connection get a response."""
    daemon = start(targets("one"))
    query = message(flags=0x1000)
    data = framed(query) * 10000
    for _ in range(TIMES):
        with daemon.tcp_client() as client, flat_memory(daemon, 100):
            exchange(client, data, 10000)
            assert_served(daemon)
    wait_for_counters(daemon, lambda c: c["bad_opcode"] == 10000 * TIMES)


def test_pipelined_connections_are_served_fairly(start, targets):
    """A busy connection does not starve other clients."""
    daemon = start(targets("one"))
    query = message(flags=0x1000)
    data = framed(query) * 1000
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(daemon.tcp_client(
            source=f"127.0.1.{i + 1}")) for i in range(8)]
        readers = [threading.Thread(target=exchange, args=(c, data, 1000),
                                    daemon=True) for c in clients]
        for reader in readers:
            reader.start()
        assert_served(daemon)
        for reader in readers:
            reader.join(2 * TIMEOUT_S)
            assert not reader.is_alive()
    wait_for_counters(daemon, lambda c: c["bad_opcode"] == 8 * 1000)


def exchange(client, data, count):
    sender = threading.Thread(target=client.sock.sendall, args=(data,),
                              daemon=True)
    sender.start()
    while count:
        assert client.receive() is not None
        count -= 1


# Updates


def of_records(count):
    """Returns an update with count minimal records: apex owner, no RDATA."""
    return sign(message(updates=[rr(b"\xc0\x0c", 65280, ANY, 0)] * count))


@pytest.mark.parametrize("transport", ["udp", "tcp"])
def test_record_count_is_limited_only_by_message_size(start, targets,
                                                      transport):
    """Only the size of a message limits the number of its records."""
    daemon = start(targets("one"))
    with getattr(daemon, transport + "_client")() as client:
        request = of_records(5000)
        check(client.exchange(request), request, SIGNED(NOERROR))


@pytest.fixture(name="servers")
def fixture_servers(stack):
    return [stack.enter_context(ZoneServer(label, [wire.ZONE]))
            for label in ("one", "two")]


def common_records(servers):
    """Waits until the servers agree; returns their addresses."""
    one, two = servers
    wait_for(lambda: one.content() == two.content(), "not in sync")
    return [line for line in one.content() if " IN A " in line]


def test_retry_storm_is_absorbed(start, servers):
    """As after an outage, clients send all updates at once and retry those
    without a response. The excess is dropped, but eventually every target has
    every name."""
    daemon = start(servers, max_inflight_updates=32, workers=2,
                   replay_cache_size=1024)
    names = {f"h{i}.{wire.ZONE}." for i in range(150 * TIMES)}
    with flat_memory(daemon, 2 * 33 * 6):
        rounds = storm(daemon, set(names))
    assert rounds > 1, "limits not enforced"
    assert {line.split()[0] for line in common_records(servers)} == names
    found = wait_for_counters(daemon, lambda c: (
        is_balanced(c) and c["responses"] >= len(names) and
        c["accepted"] + c["retransmission"] ==
        c["responses"] + c["no_response"]))
    assert found["inflight_limit"] + found["no_response"] > 0


def storm(daemon, names):
    """Retries updates until all names are added; returns the number of
    rounds."""
    sent, rounds, deadline = {}, 0, time.monotonic() + 4 * TIMEOUT_S * TIMES
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(daemon.udp_client(
            source=f"127.0.0.{i + 1}")) for i in range(8)]
        while names:
            assert remaining(deadline), f"{len(names)} pending"
            rounds += 1
            for i, name in enumerate(sorted(names)):
                client = clients[i % len(clients)]
                request = sign(golden(updates=[address(name)]))
                sent[client, request[:2]] = name, request
                client.send(request)
            for name in confirmed_names(clients, sent):
                names.discard(name)
    return rounds


def confirmed_names(clients, sent, quiet=0.5):
    """Reads responses until a quiet period; returns the confirmed names."""
    done, by_socket = set(), {client.sock: client for client in clients}
    while ready := select.select(list(by_socket), [], [], quiet)[0]:
        for client in map(by_socket.get, ready):
            response = client.receive()
            name, request = sent[client, response[:2]]
            check(response, request, SIGNED())
            done.add(name)
    return done


def change(number):
    """Returns an update that adds (even number) or deletes (odd) one name."""
    host = f"h1.{wire.ZONE}"
    if number % 2:
        return sign(golden(updates=[rr(host, ANY, ANY, 0)]))
    return sign(golden(updates=[address(host, number % 250)]))


def test_concurrent_updates_of_a_name_are_serialised(start, servers):
    """Both targets apply all updates in the same order."""
    daemon = start(servers, workers=4, **NO_DEADLINE)

    def hammer(source, failures):
        try:
            for number in range(40 * TIMES):
                with daemon.udp_client(source=source) as client:
                    request = change(number)
                    check(client.exchange(request), request, SIGNED())
        except AssertionError as cause:
            failures.append(cause)
    failures = []
    threads = [threading.Thread(target=hammer, args=(source, failures))
               for source in ("127.0.0.1", "127.0.0.2")]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not failures, failures[0]
    assert all(len(server.received) >= 80 * TIMES for server in servers)
    common_records(servers)


def test_forwarding_loop_terminates(start, targets, stack):
    """Two daemons are each other's target. The looped update queues behind the
    original, which has the same name, and times out."""
    back = wire.Key("back.example.", b"b" * 32)
    relay, = targets("relay")
    connect = dict(timeout_ms=SHORT_MS, transport="udp")
    deadline = dict(client_deadline_ms=2 * SHORT_MS)  # after the timeout
    first = start([relay.config(**connect)], [wire.GOLDEN_KEY, back],
                  **deadline)
    second = start([dict(name="first", tsig=back.config(), **connect,
                         address="{}:{}".format(*first.udp))],
                   [relay.key], **deadline)
    out = stack.enter_context(socket.socket(socket.AF_INET,
                                            socket.SOCK_DGRAM))
    # Respond to UPDATE probes only; a query would loop, too.
    relay.own_default = lambda r: r.msg.opcode and healthy(r)
    relay.reset(lambda r: out.sendto(r.data, second.udp))
    with first.udp_client() as client:
        client.send(update("h1"))
        wait_for_counters(first, lambda c: c["no_response"] >= 2)
        assert len(relay.received) <= 2
        relay.own_default = healthy
        relay.reset()
        send_with_retry(client)
