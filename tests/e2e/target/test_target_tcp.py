# SPDX-License-Identifier: ISC
"""ddns-mux as the client of its targets, by TCP: section 10 of the
conformance matrix. Failures must show at once, so no timeout ends before a
test gives up."""
import contextlib
import os
import random
import signal
import socket
import struct
import time
import types

import pytest

import fake
import cases
import wire
from expect import SIGNED, check
from fake import (FakeTarget, Gate, both, drop, hang_up, octet_by_octet, odd,
                  ok, stream)
from mux import Mux
from target_util import (ENDLESS_MS, FAILED, careful, full_backlog, update,
                         wait_up)
from wire import NOTAUTH, REFUSED, message, rr, sign

@pytest.fixture(name="world")
def fixture_world(stack):
    """A mux for each test: connections are state."""
    one = stack.enter_context(FakeTarget("one"))
    daemon = stack.enter_context(Mux(
        [one.config(transport="tcp", timeout_ms=ENDLESS_MS)],
        unconfirmed="servfail"))
    client = stack.enter_context(daemon.udp_client())
    one.wait_until(lambda: one.own)  # the first poll; the next is far away
    return types.SimpleNamespace(mux=daemon, one=one, client=client)


def ask(world, want, *script, default=ok, request=None):
    """The answer; the next requests get the script."""
    world.one.reset(default)
    world.one.say(*script)
    request = request or update()
    check(world.client.ask(request), request, want)
    return list(world.one.received)


def framed(data):
    return struct.pack(">H", len(data)) + data


def part(octets):
    """So many octets of the framed answer, then the end."""
    return lambda r: (r.raw(framed(r.build())[:octets]), r.close())


def reset(r):
    """The connection ends with RST."""
    r.conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                           struct.pack("ii", 1, 0))
    r.close()


def conns(received):
    return {id(r.conn) for r in received}


# An unsigned answer is not acceptable; by TCP it fails the target at once.

UNACCEPTABLE = {
    "O10": odd(signed=False),
    **{f"O11-bare-{code}": odd(rcode=code, signed=False)
       for code in (REFUSED, 1, 4)},
    **{f"O11-error-{error}": odd(rcode=NOTAUTH, error=error,
                                 mac=lambda m: b"")
       for error in (wire.BADSIG, wire.BADKEY)},
    "O16": lambda r: r.reply(
        NOTAUTH, error=wire.BADTIME, time=r.msg.tsig.time,
        other=(int(time.time()) + 5000).to_bytes(6, "big")),
    "O18": odd(rcode=NOTAUTH, error=wire.BADTRUNC),
    "ST5-signed": odd(tc=1),
    "ST5-unsigned": odd(tc=1, signed=False),
    "O27-fault_T12-close-after-accept": hang_up,
    "O27-reset": reset,
    "O27-fault_T12-close-after-length": part(2),
    "O27-fault_T12-close-after-half": part(60),
    "O27-fault_T12-close-before-the-last": part(-1),
    **{f"O30-fault_T14-length-{n}": stream(framed(bytes(n))) for n in (0, 1, 11)},
    "O30-junk": lambda r: r.send(
        r.build(signed=False)[:12] + random.Random(1).randbytes(300)),
}


@pytest.mark.parametrize("row", UNACCEPTABLE)
def test_fails_at_once_and_serves_on(world, row):
    ask(world, FAILED, default=UNACCEPTABLE[row], request=careful())
    ask(world, SIGNED())


def test_o11_unsigned_notauth_is_a_refusal(world):
    """Knot's response for a zone that it does not serve."""
    ask(world, SIGNED(NOTAUTH), odd(rcode=NOTAUTH, signed=False))
    ask(world, SIGNED())


def test_o30_pending_ones_fail_with_the_connection(world):
    ask(world, SIGNED())
    gate = Gate()
    world.one.reset(gate)
    count = 5
    requests = {i: careful(i) for i in range(count)}
    for request in requests.values():
        world.client.send(request)
    held = gate.wait(count)
    assert len(conns(held)) == 1
    held[0].target.post(lambda: held[0].raw(framed(b"\0")))
    for _ in requests:
        answer = world.client.receive()
        check(answer, requests[answer[1]], FAILED)


@pytest.mark.parametrize("silence", [
    pytest.param(drop, id="fault_T11"),
    pytest.param(stream(struct.pack(">H", 65535) + b"few"), id="fault_T14")])
def test_accepts_and_never_answers(start, targets, silence):
    """Or with less than it promises: it is waited for no longer than for any
    other answer; the next update has another connection."""
    one, = targets("one")
    daemon = start([one.config(transport="tcp", timeout_ms=1500)],
                   unconfirmed="servfail")
    with daemon.udp_client() as client:
        for behaviour, want in ((silence, FAILED), (ok, SIGNED())):
            one.reset(behaviour)
            wait_up(client)
            request = careful()
            check(client.ask(request), request, want)
    assert one.accepted >= 2


def test_fault_t13_total_deadline_counts_not_idle_time(start, targets):
    """An octet now and then does not prolong the wait (T13): all of them take
    longer than this test."""
    def drip(r):
        for i, octet in enumerate(framed(r.build())):
            fake.after(0.4 * i, stream(bytes([octet])))(r)
    one, = targets("one", default=drip)
    daemon = start([one.config(transport="tcp", timeout_ms=900)],
                   unconfirmed="servfail")
    with daemon.udp_client() as client:
        request = careful()
        check(client.ask(request), request, FAILED)


def test_o27_connect_refused(start, stack):
    target = stack.enter_context(FakeTarget("one", tcp=False))
    daemon = start([target.config(transport="tcp", timeout_ms=ENDLESS_MS)],
                   unconfirmed="servfail", client_deadline_ms=1000)
    with daemon.udp_client() as client:
        request = careful()
        check(client.ask(request), request, FAILED)


def test_t11_connection_is_never_made(start, stack):
    """That is the target's silence, and no "busy" of ours."""
    one = full_backlog(stack, "one")
    daemon = start([one.config(transport="tcp", timeout_ms=200)],
                   unconfirmed="servfail", client_deadline_ms=1000)
    with daemon.udp_client() as client:
        request = update()
        check(client.ask(request), request, FAILED)
        assert "one=timeout/" in daemon.wait_update(client)


@pytest.mark.parametrize("signed", [True, False])
def test_o21_o22_tcp_refused_after_a_tc(start, stack, signed):
    target = stack.enter_context(
        FakeTarget("one", default=odd(tc=1, signed=signed), tcp=False))
    daemon = start([target.config(transport="udp")], unconfirmed="servfail")
    with daemon.udp_client() as client:
        request = careful()
        check(client.ask(request), request, FAILED)
    assert [r.transport for r in target.received] == ["udp"]


def test_o27_fault_t15_closed_when_idle(world):
    """The target ends the idle connection; the next update uses a new one."""
    received = [ask(world, SIGNED(), both(ok, hang_up))[0] for _ in range(3)]
    assert len(conns(received)) == 3


def test_o27_fault_t15_reused_connection_ends_under_a_request(world):
    """It was idle when the request went out: once more on a new one."""
    ask(world, SIGNED())
    first, second = ask(world, SIGNED(), hang_up)
    assert first.conn is not second.conn
    assert second.body == first.body


def test_o27_fault_t15_all_that_met_the_end_go_again(world):
    """Not only the first of those that went out behind each other."""
    ask(world, SIGNED())
    gate = Gate()
    world.one.reset(gate)
    requests = {i: careful(i) for i in range(3)}
    for request in requests.values():
        world.client.send(request)
    held = gate.wait(3)
    assert len(conns(held)) == 1
    held[0].target.post(held[0].close)
    for again in gate.wait(6)[3:]:
        again.target.post(lambda r=again: ok(r))
    for _ in requests:
        answer = world.client.receive()
        check(answer, requests[answer[1]], SIGNED())


def test_o27_fault_t15_no_third_attempt(world):
    ask(world, SIGNED())
    received = ask(world, FAILED, default=hang_up)
    assert len(received) == 2


def test_o27_closed_between_without_a_word(world):
    """The connection ends while nothing is in flight."""
    ask(world, SIGNED())
    conn = world.one.received[0].conn
    world.one.post(lambda: world.one.drop_connection(conn))
    world.one.wait_until(lambda: not conn.is_open)
    ask(world, SIGNED())


def test_o28_o29_connections_are_few_and_ids_unique(world):
    """Updates for ever on one connection, many at a time."""
    world.one.reset()
    with world.mux.tcp_client() as client:
        client.exchange([update(ident=i) for i in range(500)])
    assert world.one.accepted <= 2
    gate = Gate()
    world.one.reset(gate)
    requests = {i: update(ident=0x800 + i) for i in range(50)}
    for request in requests.values():
        world.client.send(request)
    held = gate.wait(50)
    for conn in conns(held):
        idents = [r.msg.ident for r in held if id(r.conn) == conn]
        assert len(set(idents)) == len(idents)
    gate.open(reverse=True)
    for _ in requests:
        answer = world.client.receive()
        check(answer, requests[answer[1]], SIGNED())


def test_octet_by_octet(world):
    ask(world, SIGNED(), octet_by_octet)


def test_fault_t14_two_answers_in_one_segment(world):
    gate = Gate()
    world.one.reset(gate)
    requests = {i: update(ident=i) for i in range(2)}
    for request in requests.values():
        world.client.send(request)
    a, b = gate.wait(2)
    world.one.post(lambda: a.raw(framed(a.build()) + framed(b.build())))
    for _ in requests:
        answer = world.client.receive()
        check(answer, requests[answer[1]], SIGNED())


def test_fault_t14_answer_to_an_unknown_id_is_skipped(world):
    ask(world, SIGNED(), both(
        lambda r: r.reply(ident=r.msg.ident ^ 1), ok))


def test_o25_two_answers(world):
    ask(world, SIGNED(), both(ok, fake.rcode(REFUSED)))
    ask(world, SIGNED())
    assert world.client.pending() == []


def test_o31_largest_answer(world):
    def huge(r):
        size = 65535 - len(r.build(additional=[rr("", 65280)]))
        r.reply(additional=[rr("", 65280, rdata=bytes(size))])
    ask(world, SIGNED(), huge)


def test_o19_every_rcode(world):
    for code in range(16):
        want = SIGNED(code) if code <= 10 else FAILED
        ask(world, want, fake.rcode(code), request=careful())
    assert world.one.accepted == 1


def test_body_is_verbatim(world):
    request = sign(message(
        updates=[rr(b"\3aBc\xc0\x0c", 65280, rdata=b"\xc0\x0c")]))
    copy, = ask(world, SIGNED(), request=request)
    cases.same_update(copy, request)


def test_client_by_tcp_target_by_tcp(start, targets):
    """S16 with two workers: each has its own few connections."""
    one, = targets("one")
    daemon = start([one], workers=2)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(daemon.tcp_client())
                   for _ in range(8)]
        for client in clients * 5:
            request = update()
            check(client.ask(request), request, SIGNED())
    assert {r.transport for r in one.received} == {"tcp"}
    assert one.accepted <= 4


def test_more_than_the_buffer_holds(world):
    """What is in hand goes out in one turn, though it does not fit at once:
    no answer has to come before the rest."""
    gate = Gate()
    world.one.reset(gate)
    worker, = world.mux.workers()
    requests = {i: sign(wire.golden(ident=i, updates=[
        rr(f"h{i}.{wire.ZONE}", 65280, rdata=bytes(40000))]))
        for i in range(8)}
    os.kill(worker, signal.SIGSTOP)
    for request in requests.values():
        world.client.send(request)
    os.kill(worker, signal.SIGCONT)
    gate.wait(len(requests))
    gate.open()
    for _ in requests:
        answer = world.client.receive()
        check(answer, requests[answer[1]], SIGNED())
