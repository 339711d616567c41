# SPDX-License-Identifier: ISC
"""Targets that are away, or take no updates: what that costs clients, and
what a target gets when it is back. Rows T of the fault matrix."""
import base64
import os
import re
import signal
import socket
import time

import pytest

import fake
import kinds
import wire
from answers import SIGNED, check
from daemon_help import update, wait_for
from fake import FakeTarget, drop, odd, ok, rcode
from memserver import MemServer, make_key
from shim import fixture_library, fixture_shim  # noqa: F401
from target_help import full_backlog
from test_targets import bad_mac, bad_time, no_mac
from wire import (A, ANY, IN, NOERROR, NONE, NOTAUTH, REFUSED, SERVFAIL, TXT,
                  YXDOMAIN, address, message, rr, sign)

AWAY = r"target {}: away: (.*); what it misses is kept for it$"
AGAIN = r"target {}: answers again after \d+ s$"
EQUAL = r"target {}: has all that it missed$"
REFUSES = r"target {}: takes no updates of zone (\S+);"
TAKES = r"target {}: takes updates of zone (\S+) again$"


def count(daemon, pattern, label):
    return sum(bool(re.search(pattern.format(label), line))
               for line in daemon.log.lines)


def send(daemon, client, kind="add", code=NOERROR):
    """One update, answered so: its line, once all targets are done."""
    start = daemon.mark()
    request = kinds.fresh(kind)
    check(client.ask(request), request, SIGNED(code))
    return daemon.wait_update(client, start=start)


def unsigned(code, error=None):
    if error is None:
        return odd(rcode=code, signed=False)
    return odd(rcode=code, error=error, mac=no_mac)


def always(target, behaviour):
    """To what ddns-mux asks for itself, too."""
    target.reset(behaviour)
    target.own_default = behaviour


# Away: it is given nothing, and nobody waits for it


SILENCE = {
    "fault_T02-silence": (drop, "no answer in time"),
    "fault_T12-closed": (fake.hang_up, "no answer in time"),
    "fault_T13-slow": (fake.stream(b"\0"), "no answer in time"),
}


@pytest.mark.parametrize("need", ["all", "any", 2])
@pytest.mark.parametrize("row", SILENCE)
def test_away(start, targets, row, need):
    """It is said why, and once. The first update may have waited for it;
    from then on there is no copy for it, and no wait."""
    behaviour, why = SILENCE[row]
    one, two, three = targets("one", "two", "three")
    daemon = start([one, two.config(timeout_ms=1000), three],
                   require_confirmation=need)
    always(two, behaviour)
    with daemon.udp_client() as client:
        send(daemon, client)
        assert why in daemon.wait_log(AWAY.format("two"))[1]
        two.reset(behaviour)
        for kind in kinds.SHAPES:
            assert "two=not-asked" in send(daemon, client, kind)
    assert two.received == []
    assert count(daemon, AWAY, "two") == 1
    assert count(daemon, AWAY, "one") == count(daemon, AWAY, "three") == 0


@pytest.mark.parametrize("way,why", [
    ("auto", "TCP connection failed|refused or unreachable"),
    ("tcp", "TCP connection failed"),
    ("udp", "no answer in time|refused or unreachable")])
def test_fault_t01_refused_port(start, targets, stack, way, why):
    one, = targets("one")
    two = stack.enter_context(fake.closed("two"))
    daemon = start([one, two.config(transport=way)])
    with daemon.udp_client() as client:
        send(daemon, client)
        assert re.search(why, daemon.wait_log(AWAY.format("two"))[1])
        assert "two=not-asked" in send(daemon, client)


def test_fault_t11_tcp_connection_is_never_made(start, targets, stack):
    one, = targets("one")
    two = full_backlog(stack, "two")
    daemon = start([one, two], client_deadline_ms=2000)
    with daemon.udp_client() as client:
        send(daemon, client)
        assert "no answer in time" in daemon.wait_log(AWAY.format("two"))[1]
        assert "two=not-asked" in send(daemon, client)


@pytest.mark.parametrize("deadline_ms", [400, 60000])
def test_fault_t11_udp_where_a_firewall_drops_tcp(start, stack, deadline_ms):
    one = stack.enter_context(full_backlog(stack, "one"))
    daemon = start([one], client_deadline_ms=deadline_ms)
    with daemon.udp_client() as client:
        client.send(sign(message(updates=[address()])))
        daemon.wait_log(AGAIN.format("one"))
        request = kinds.fresh("add")
        wait_for(lambda: client.ask(request, 1) is not None, "no answer")


def test_tcp_after_all(start, targets, shim):
    """A target that took no connections at first gets its updates by TCP as
    soon as it does."""
    one, = targets("one", tcp=False)
    daemon = start([one], popen=shim.popen)
    with daemon.udp_client() as client:
        # The first one may have no answer: a connection was tried for it.
        assert any(client.ask(sign(message(updates=[address()])), 1)
                   for _ in range(10))
        assert one.received[-1].transport == "udp"
        one.open_tcp()
        for _ in range(5):
            shim.mono_s += 31
            send(daemon, client)
        assert one.received[-1].transport == "tcp"


def test_probes_of_who_is_away(start, targets):
    """An update that RFC 2136 lets change nothing, ever more seldom, of a
    zone that the target has to do with. Updates go nowhere before it is
    answered."""
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=300)])
    always(two, drop)

    def probes():
        return [r for r in two.own if r.msg.opcode]
    with daemon.udp_client() as client:
        send(daemon, client, "reverse-remove")
        two.wait_until(lambda: len(probes()) >= 4)
        first, second, third = probes()[:3]
        always(two, ok)
        daemon.wait_log(AGAIN.format("two"))
        assert "two=NOERROR" in send(daemon, client)
    zone = wire.name(kinds.REVERSE)
    for probe in (first, second, third):
        assert probe.data[12:probe.msg.zone[0].end - 4] == zone
        record, = probe.msg.prereqs
        assert (record.rtype, record.rclass, record.ttl, record.rdata) == (
            ANY, ANY, 0, b"")
    assert third.at - first.at > 1.2  # 0.5 and 1 s, as seen from here


def test_fault_t04_flapping(start, targets):
    """Probes succeed, updates do not: each client is answered, and each
    change is logged once."""
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=1000)])
    two.reset(fake.after(0, lambda r: None))  # own messages are answered
    with daemon.udp_client() as client:
        for cycle in range(1, 4):
            assert "one=NOERROR" in send(daemon, client)
            wait_for(lambda n=cycle: count(daemon, AGAIN, "two") == n,
                     "it does not come back")
            assert count(daemon, AWAY, "two") == cycle


@pytest.mark.parametrize("way", ["auto", "tcp", "udp"])
def test_server_starts_again(start, targets, way):
    """On its old port; it is asked before it gets anything."""
    one, = targets("one")
    two = FakeTarget("two")
    daemon = start([one, two.config(transport=way)])
    with daemon.udp_client() as client:
        with two:
            assert "two=NOERROR" in send(daemon, client)
        send(daemon, client)
        daemon.wait_log(AWAY.format("two"))
        with FakeTarget("two", port=two.port) as again:
            daemon.wait_log(AGAIN.format("two"))
            assert again.received == []
            assert "two=NOERROR" in send(daemon, client)


def test_only_the_slow_one_is_left(start, targets):
    """It has the name, too: an update that got lost with the quick one keeps
    no later one from it."""
    slow, = targets("slow", default=fake.after(0.3, ok))
    slow.own_default = fake.after(0.3, fake.willing)
    quick = FakeTarget("quick")
    daemon = start([slow, quick])
    with daemon.udp_client() as client:
        with quick:
            wait_for(lambda: "slow=not-asked" in send(daemon, client),
                     "it is not slow")
        wait_for(lambda: client.ask(update("lost"), 1) is not None,
                 "the name is blocked")


# There, and refusing: that is said of the zone


REFUSALS = {
    "fault_T07-unsigned": unsigned(REFUSED),
    "fault_T08-wrong-mac": odd(mac=bad_mac),
    "fault_T08-wrong-key": odd(key=fake.FOREIGN_KEY),
    "fault_T09-badtime": bad_time,
    "fault_T18-refused": rcode(REFUSED),
    "fault_T26-wrong-secret": unsigned(NOTAUTH, wire.BADSIG),
}


@pytest.mark.parametrize("row", REFUSALS)
def test_takes_no_updates(start, targets, row):
    """The others serve the client. The zone is tried again from time to
    time, and what the target has missed is written then."""
    one, two = targets("one", "two")
    daemon = start([one, two])
    always(two, REFUSALS[row])
    with daemon.udp_client() as client:
        assert "one=NOERROR" in send(daemon, client)
        found = daemon.wait_log(REFUSES.format("two"))
        assert found[1] == kinds.FORWARD + "."
        two.reset(REFUSALS[row])
        assert "two=not-asked" in send(daemon, client)
        assert two.received == []
        always(two, ok)
        daemon.wait_log(TAKES.format("two"))
        assert "two=NOERROR" in send(daemon, client)
        two.wait_until(lambda: any(r.msg.updates for r in two.own))
    assert count(daemon, REFUSES, "two") == count(daemon, TAKES, "two") == 1
    assert count(daemon, AWAY, "two") == 0


@pytest.mark.parametrize("need", ["all", "any"])
@pytest.mark.parametrize("other", [rcode(REFUSED), drop])
def test_who_is_there_refuses(start, targets, need, other):
    """The client hears that at once, each time, and from the first update on
    as soon as the other one is known to be away."""
    one, two = targets("one", "two")
    daemon = start([one, two], require_confirmation=need,
                   client_deadline_ms=2000)
    always(one, rcode(REFUSED))
    always(two, other)
    with daemon.udp_client() as client:
        for limit_s in (1, 0.2, 0.2):
            request = kinds.fresh("add")
            client.send(request)
            check(client.receive(limit_s), request, SIGNED(REFUSED))


def test_fault_t07_a_zone_that_is_not_served(start, targets):
    """Knot does not sign that; the other zone must not suffer."""
    def knot(r):
        (unsigned(NOTAUTH) if b"\7in-addr" in r.data else ok)(r)
    one, two = targets("one", "two")
    daemon = start([one, two])
    always(two, knot)
    with daemon.udp_client() as client:
        assert "two=NOERROR" in send(daemon, client)
        assert "two=unsigned" in send(daemon, client, "reverse-replace")
        daemon.wait_log(REFUSES.format("two"))
        assert "two=not-asked" in send(daemon, client, "reverse-replace")
        assert "two=NOERROR" in send(daemon, client)


def test_updates_of_a_name_keep_their_order(start, targets):
    """What waits for the name goes first when the name is free."""
    one, = targets("one", default=fake.after(0.002, ok))
    daemon = start([one], client_deadline_ms=5000)
    with daemon.tcp_client() as client:
        for i in range(100):
            client.send(sign(message(updates=[address(name("one"), i)])))
            time.sleep(0.0005)  # so that answers come in between
        one.wait(100)
    came = [r.data[r.msg.updates[0].end - 1] for r in one.received]
    assert came == [*range(100)]


def test_frozen_zone(start, targets):
    """Knot says nothing at all of it. The target is still there for the other
    zone, and clients of the frozen one wait for it no longer than it takes
    to notice."""
    def knot(r):
        (drop if b"\7in-addr" in r.data else ok)(r)
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=1000)])
    always(two, knot)
    with daemon.udp_client() as client:
        def is_noticed():
            return ("two=not-asked" in send(daemon, client, "reverse-replace")
                    and "two=NOERROR" in send(daemon, client))
        wait_for(lambda: all(is_noticed() for _ in range(5)), "not noticed")
        two.own_default = two.default = ok
        daemon.wait_log(TAKES.format("two"))


def test_frozen_zone_of_a_quiet_site(start, targets):
    """No answer for the other zone comes while a copy for the frozen one is
    under way. Healing must not make the whole target go away again."""
    def knot(r):
        (drop if b"\7in-addr" in r.data else ok)(r)
    one, two = targets("one", "two")
    daemon = start([one, two.config(timeout_ms=1000)])
    always(two, knot)
    with daemon.udp_client() as client:
        wait_for(lambda: "two=NOERROR" in send(daemon, client), "not there")
        wait_for(lambda: "two=not-asked" in send(
            daemon, client, "reverse-replace"), "not away")
        send(daemon, client)
        daemon.wait_log(REFUSES.format("two"))
        wait_for(lambda: "two=NOERROR" in send(daemon, client), "not back")


def test_sn1_nothing_but_a_zone_that_is_not_served(start, targets):
    """From the first message on. Such updates neither end the others' service
    nor take their places, however many there are."""
    def knot(r):
        (unsigned(NOTAUTH) if b"\7in-addr" in r.data else ok)(r)
    one, = targets("one")
    always(one, knot)
    daemon = start([one], updates_in_hand=16, client_deadline_ms=1000)
    with daemon.udp_client() as dhcp, daemon.udp_client() as client:
        for _ in range(8):
            dhcp.send(kinds.fresh("reverse-replace"))
        daemon.wait_log(REFUSES.format("one"))
        for _ in range(20):
            dhcp.send(kinds.fresh("reverse-replace"))
            assert "one=NOERROR" in send(daemon, client)
    assert count(daemon, AWAY, "one") == 0


def test_sn3_one_key_leaves_places(start, targets):
    """A target is silent to all that one key's clients send."""
    other = wire.Key("other.example.", b"o" * 32)
    one, = targets("one")
    always(one, lambda r: None if b"\4slow" in r.data else r.reply(aa=1))
    daemon = start([one], [wire.GOLDEN_KEY, other], updates_in_hand=8)
    with daemon.udp_client() as flooder, daemon.udp_client() as client:
        for i in range(20):
            flooder.send(sign(message(
                updates=[address(f"n{i}.slow.{wire.ZONE}")]), other))
        one.wait(4)
        request = sign(message(updates=[address(name("quick"))]))
        check(client.ask(request), request, SIGNED())
    assert sum(b"\4slow" in r.data for r in one.received) == 4
    daemon.wait_log("warning: client .*half of them for this key")


def test_servfail_is_no_verdict(start, targets):
    """Neither of the update nor of the zone."""
    one, two = targets("one", "two")
    daemon = start([one, two])
    two.say(rcode(SERVFAIL))
    with daemon.udp_client() as client:
        assert "one=NOERROR" in send(daemon, client)
        two.wait_until(lambda: any(r.msg.updates for r in two.own))
        assert "two=NOERROR" in send(daemon, client)
    assert count(daemon, REFUSES, "two") == count(daemon, AWAY, "two") == 0


# What it gets when it is back: all that the other one holds


class Server:
    """A name server in memory that can go away, and keeps what it holds."""

    def __init__(self, number):
        self.label = f"mem-{number}"
        self.key = wire.Key(f"{self.label}.example.", bytes([number]) * 32)
        self.address = "127.0.0.1", fake.free_port()
        self.zones = self.server = None
        self.start()

    def start(self):
        secret = base64.b64encode(self.key.secret).decode()
        self.server = MemServer(
            self.address, [kinds.FORWARD, kinds.REVERSE], out=None,
            key=make_key(f"{self.key.name}:{self.key.algorithm}:{secret}"))
        self.address = self.server.address
        self.zones = self.server.zones = self.zones or self.server.zones
        self.server.__enter__()

    def stop(self):
        if self.server:
            self.server.__exit__(None, None, None)
        self.server = None

    def config(self):
        return dict(name=self.label, tsig=self.key.config(),
                    address="{}:{}".format(*self.address))

    def content(self):
        return [line for line in self.server.content() if " SOA " not in line]


@pytest.fixture(name="pair")
def fixture_pair(stack):
    servers = [Server(1), Server(2)]
    for server in servers:
        stack.callback(server.stop)
    return servers


@pytest.fixture(name="third")
def fixture_third(stack):
    server = Server(3)
    stack.callback(server.stop)
    return server


def tell(daemon, *updates, zone=kinds.FORWARD):
    request = sign(message(updates=updates, zone=zone))
    with daemon.udp_client() as client:
        check(client.ask(request), request, SIGNED())


def name(label):
    return f"{label}.{kinds.FORWARD}"


def miss(daemon):
    """Updates that one target does not get."""
    tell(daemon, rr(name("kept"), A, ANY, 0), address(name("kept"), 2))
    tell(daemon, rr(name("gone"), ANY, ANY, 0))
    for i in range(50):
        tell(daemon, address(name(f"new{i}")))


def assert_equal(pair):
    """Once it has all again."""
    first, second = pair
    wait_for(lambda: first.content() == second.content(), "they differ")
    text = "\n".join(second.content())
    assert f"{name('kept')}. 60 IN A 192.0.2.2" in text
    assert "new49" in text and "gone" not in text


def test_what_was_missed(start, pair):
    daemon = start(pair)
    tell(daemon, address(name("kept")), address(name("gone")))
    pair[1].stop()
    miss(daemon)
    pair[1].start()
    daemon.wait_log(EQUAL.format(pair[1].label))
    assert_equal(pair)


def test_who_has_it_goes_away(start, pair):
    """Before the other one is back: that gets it from what is written down,
    and serves the next client."""
    first, second = pair
    daemon = start(pair)
    tell(daemon, address(name("both")))
    second.stop()
    tell(daemon, rr(name("new"), A, ANY, 0), address(name("new"), 7))
    first.stop()
    second.start()
    wait_for(lambda: f"{name('new')}. 60 IN A 192.0.2.7" in second.content(),
             "it does not get it")
    tell(daemon, address(name("new"), 8))


def test_log_of_an_outage(start, pair):
    """At the default level: a line when it begins, one when it is over, and
    none of a worker."""
    daemon = start(pair, options=(), workers=2)
    pair[1].stop()
    daemon.wait_log(rf"target {pair[1].label}: down.*; what it misses is kept")
    miss(daemon)
    pair[1].start()
    daemon.wait_log(rf"target {pair[1].label}: up and equal again after \d+ s")
    assert_equal(pair)
    assert count(daemon, "target {}: down", pair[1].label) == count(
        daemon, "target {}: up and equal again", pair[1].label)
    assert not any(": worker" in line for line in daemon.log.lines)


def test_what_was_missed_while_disabled(start, pair):
    daemon = start(pair, control_socket=True)
    tell(daemon, address(name("kept")), address(name("gone")))
    daemon.ctl("disable", pair[1].label)
    miss(daemon)
    assert "new0" not in "\n".join(pair[1].content())
    assert re.search(rf"(?m)^{name('new0')}\.  missing at {pair[1].label} "
                     r"for \d seconds?; tried once it takes updates$",
                     daemon.ctl("doubts"))
    assert daemon.ctl("doubts", pair[0].label) == ""
    daemon.ctl("enable", pair[1].label)
    assert_equal(pair)
    daemon.ctl("wait")
    healed = f'target_healed_total{{target="{pair[1].label}"}} '
    wait_for(lambda: healed + "52\n" in daemon.ctl("--prometheus", "stats"),
             "so many are counted")


def test_zones_in_turn_are_healed_in_bunches(start, pair):
    """As Kea's updates come: a host's name, then that of its address."""
    daemon, hosts = start(pair, control_socket=True), 150
    daemon.ctl("disable", pair[1].label)
    for i in range(hosts):
        for zone in kinds.FORWARD, kinds.REVERSE:
            tell(daemon, rr(f"{i}.{zone}", A, ANY, 0), address(f"{i}.{zone}"),
                 zone=zone)
    answer, records = pair[1].server.answer, []

    def count_records(data, transport):
        records.append(int.from_bytes(data[8:10], "big"))
        return answer(data, transport)
    pair[1].server.answer = count_records
    daemon.ctl("enable", pair[1].label)
    daemon.ctl("wait")
    assert pair[0].content() == pair[1].content()
    # The first messages are short; so are those after a pause of the machine.
    assert sum(n for n in records if n >= 32) >= hosts, records


def test_fault_r06_what_was_missed_before_a_crash(start, pair, tmp_path):
    """Of the daemon: its records are in state_dir."""
    first = start(pair, state_dir=str(tmp_path))
    tell(first, address(name("kept")), address(name("gone")))
    pair[1].stop()
    miss(first)
    first.kill()
    pair[1].start()
    start(pair, state_dir=str(tmp_path))
    assert_equal(pair)


def cut(server, last, times=1):
    """The connection ends that brings an update with 192.0.2.last, which is
    kept."""
    answer, kept = server.server.answer, []

    def end(data, transport):
        if len(kept) == times or bytes([192, 0, 2, last]) not in data:
            return answer(data, transport)
        kept.append(data)
        return None
    server.server.answer = end
    return lambda: answer(kept[0], "tcp")


HOST = name("late")
UNUSED = rr(HOST, ANY, NONE, 0)
CAA = 257
NO_A, TOKEN = rr(HOST, A, ANY, 0), rr(HOST, TXT, IN, 60, b"\5token")


@pytest.mark.parametrize("late,told,then", [
    (([UNUSED], [address(HOST, 5)]), ([], [rr(HOST, ANY, ANY, 0)]),
     ([UNUSED], [address(HOST, 6)])),
    (([], [NO_A, address(HOST, 5)]), ([], [NO_A, address(HOST, 6)]),
     ([], [TOKEN]))], ids=["rejects what follows", "another type follows"])
def test_old_update_comes_late(start, pair, late, told, then):
    """From a connection that is gone, to the only target that is up. What a
    client was told holds, whatever the next one wants."""
    first, second = pair
    daemon = start(pair)
    arrive = cut(first, 5)
    with daemon.udp_client() as client:
        for prereqs, updates in late, told, then:
            if updates is then[1]:
                second.stop()
                arrive()
            client.ask(sign(message(prereqs=prereqs, updates=updates)))
            wait_for(lambda: second.server is None or
                     first.content() == second.content(), "they differ")
    second.start()
    daemon.wait_log(EQUAL.format(second.label))
    wait_for(lambda: first.content() == second.content(), "they differ")
    assert "192.0.2.5" not in "\n".join(first.content())


def test_old_update_comes_late_beside_a_lost_one(start, pair):
    """The other target may have carried out what the first one rejects: the
    client hears of the rejection, so the name stays as it was."""
    first, second = pair
    daemon = start(pair)
    arrive = cut(first, 5)
    tell(daemon, address(HOST, 5))
    tell(daemon, rr(HOST, ANY, ANY, 0))
    wait_for(lambda: first.content() == second.content(), "they differ")
    answers = first.server.answer, second.server.answer

    def overtaken(data, transport):
        if bytes([192, 0, 2, 6]) in data:
            arrive()
        return answers[0](data, transport)
    first.server.answer = overtaken
    cut(second, 6, times=9)
    request = sign(message(prereqs=[UNUSED], updates=[address(HOST, 6)]))
    with daemon.udp_client() as client:
        assert client.ask(request)[3] & 15 == YXDOMAIN
    second.server.answer = answers[1]
    wait_for(lambda: first.content() == second.content(), "they differ")
    assert "192.0.2." not in "\n".join(first.content())


def test_old_update_comes_late_while_it_is_looked_for(start, pair):
    """And the other target goes away: what it held is known."""
    first, second = pair
    daemon = start(pair)
    arrive = cut(first, 5)
    tell(daemon, NO_A, address(HOST, 5))
    answer = first.server.answer

    def looked_for(data, transport):
        is_look = data[8:10] == b"\0\0" and bytes([192, 0, 2, 6]) in data
        if is_look and second.server:
            second.stop()
            arrive()
        return answer(data, transport)
    first.server.answer = looked_for
    tell(daemon, NO_A, address(HOST, 6))
    wait_for(lambda: second.server is None and
             "192.0.2.6" in "\n".join(first.content()), "it is not put right")


def test_answer_is_lost_after_an_old_update(start, pair):
    """Its second copy finds what the first one did, which is right, whatever
    was lost before."""
    first, second = pair
    daemon = start(pair)
    cut(first, 5)
    tell(daemon, address(HOST, 5))
    tell(daemon, rr(HOST, ANY, ANY, 0))
    wait_for(lambda: first.content() == second.content(), "they differ")
    second.stop()
    answer, lost = first.server.answer, []

    def lose(data, transport):
        reply = answer(data, transport)
        if bytes([192, 0, 2, 6]) not in data or lost:
            return reply
        lost.append(reply)
        return None
    first.server.answer = lose
    request = sign(message(prereqs=[UNUSED], updates=[address(HOST, 6)]))
    with daemon.udp_client() as client:
        # The second copy is ours, or the client's.
        told = wait_for(lambda: client.ask(request, 1), "no answer")
    assert told[3] & 15 == YXDOMAIN
    second.start()
    daemon.wait_log(EQUAL.format(second.label))
    wait_for(lambda: first.content() == second.content(), "they differ")
    assert "192.0.2.6" in "\n".join(first.content())


def test_old_update_comes_late_before_a_lost_one(start, pair):
    """Which can't have changed anything, by what clients were told."""
    first, second = pair
    daemon = start(pair)
    arrive = cut(first, 5)
    tell(daemon, NO_A, address(HOST, 5))
    wait_for(lambda: first.content() == second.content(), "they differ")
    tell(daemon, NO_A, address(HOST, 6))
    second.stop()
    arrive()
    cut(first, 7, times=9)
    with daemon.udp_client() as client:
        client.send(sign(message(prereqs=[rr(HOST, A, NONE, 0)],
                                 updates=[address(HOST, 7)])))
        daemon.wait_log("answer=none")
    second.start()
    daemon.wait_log(EQUAL.format(second.label))
    wait_for(lambda: first.content() == second.content(), "they differ")
    assert "192.0.2.6" in "\n".join(first.content())


def refuse_once_asked(server):
    """It takes no more updates once it was asked about CAA, the last type."""
    def query(request, reply, query=server.server._query):
        if request.question[0].rdtype == CAA:
            server.server._try_update = lambda *_: REFUSED
        return query(request, reply)
    server.server._query = query


def test_refuses_what_it_was_asked_about(start, pair, third):
    """One target is asked, type by type, what a name holds, but does not
    confirm it: what had been known of the name before is not the truth."""
    daemon = start([dict(s.config(), transport="udp") for s in (*pair, third)])
    third.stop()
    tell(daemon, NO_A, address(HOST, 5))
    tell(daemon, *(rr(HOST, t, IN, 60, b"\5token")  # HINFO to OPENPGPKEY
                   for t in (TXT, 44, 49, 52, 53, 61, 99)),
         rr(HOST, 13, IN, 60, b"\1a\1b"), rr(HOST, 108, IN, 60, b"EUI-48"))
    refuse_once_asked(pair[0])
    third.start()
    wait_for(lambda: third.content() == pair[1].content(), "they differ")
    daemon.wait_log(REFUSES.format(pair[0].label))
    assert sum(line.startswith(HOST) for line in pair[1].content()) == 10


def test_two_clients_want_one_name(start, pair):
    """In the same instant: one has it, on both."""
    daemon = start(pair)
    with daemon.udp_client() as client:
        for i in range(20):
            owner = name(f"wanted{i}")
            requests = [sign(message(
                prereqs=[rr(owner, ANY, NONE, 0)],
                updates=[address(owner, last)])) for last in (1, 2)]
            for request in requests:
                client.send(request)
            codes = sorted(client.receive()[3] & 15 for _ in requests)
            assert codes == [NOERROR, YXDOMAIN]
    assert pair[0].content() == pair[1].content()


LONG = [rr(HOST, TXT, IN, 60, bytes([200]) + bytes([i]) * 200)
        for i in b"ab"]


def test_late_update_at_the_only_source(start, pair, third):
    """What the name holds is too long to be written down. The target that
    others are healed from has carried out an old update; who held the same
    as that is away meanwhile, and must not stay different."""
    first, second = pair
    daemon = start([*pair, third])
    arrive = cut(first, 5)
    tell(daemon, NO_A, address(HOST, 5))
    wait_for(lambda: first.content() == second.content(), "they differ")
    tell(daemon, NO_A, rr(HOST, TXT, ANY, 0), address(HOST, 6), *LONG)
    wait_for(lambda: first.content() == second.content() == third.content(),
             "they differ")
    second.stop()
    tell(daemon, TOKEN)
    third.stop()
    arrive()
    second.start()
    wait_for(lambda: first.content() == second.content(), "they differ")
    third.start()
    daemon.wait_log(EQUAL.format(third.label))
    wait_for(lambda: first.content() == second.content() == third.content(),
             "they differ for ever")


@pytest.mark.parametrize("is_taken", [True, False])
def test_who_was_right_serves_the_zone_no_more(start, pair, third, is_taken):
    """An operator's decision for a target does not outlive its zone there,
    whether the worker knew of it before the reload or not."""
    first, second = pair
    daemon = start([*pair, third], control_socket=True)
    tell(daemon, NO_A, address(HOST, 5))
    second.stop()
    tell(daemon, NO_A, address(HOST, 6))
    third.stop()
    tell(daemon, NO_A, address(HOST, 7))
    daemon.ctl("heal", HOST, "--from", second.label)
    # Until the worker takes the decision, the name has a second line.
    wait_for(lambda: not is_taken or daemon.ctl("doubts").count(HOST) == 1,
             "the decision is not taken")
    daemon.rewrite([first, dict(second.config(), zones=["example.net"]),
                    third], control_socket=True)
    daemon.ctl("reload")
    assert "does not serve" in daemon.ctl(
        "heal", HOST, "--from", second.label, status=None)
    third.start()
    wait_for(lambda: first.content() == third.content(), "they differ")
    tell(daemon, NO_A, address(HOST, 8))


def test_heal_during_a_reload(start, pair):
    """Records have the numbers of the former configuration's targets until the
    last of its workers has ended."""
    first, second = pair
    daemon = start(pair, control_socket=True)
    second.stop()
    tell(daemon, NO_A, address(HOST, 5))
    worker, = daemon.workers()
    os.kill(worker, signal.SIGSTOP)
    daemon.process.send_signal(signal.SIGHUP)

    def is_refused():
        said = daemon.ctl("heal", HOST, "--from", first.label, status=None)
        return "being replaced" in said
    wait_for(is_refused, "it is taken")
    os.kill(worker, signal.SIGCONT)
    wait_for(lambda: not is_refused(), "it is not taken")
    second.start()
    wait_for(lambda: first.content() == second.content(), "they differ")


REQUEST_OCTETS, NAME_MAX = 512, 64


def copy_name(daemon, source, to):
    """As "ddns-muxctl copy" does it for HOST's addresses."""
    def padded(text, size):
        return text.encode().ljust(size, b"\0")
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(str(daemon.socket))
        control.sendall(padded("heal-list", REQUEST_OCTETS))
        owner = wire.name(HOST)
        control.sendall((padded(source.label, NAME_MAX) +
                         padded(to.label, NAME_MAX) + bytes([5]) + owner +
                         b"\1\0\1").ljust(REQUEST_OCTETS, b"\0"))
        control.sendall(bytes(REQUEST_OCTETS))
        assert b"names to be healed: 1" in control.makefile("rb").read()


def test_update_before_a_copy(start, pair, third):
    """A target gets what an operator says, also if an update comes first."""
    servers = [*pair, third]
    for last, server in enumerate(servers, 1):
        tell(start([server]), address(HOST, last))
    daemon = start(servers, control_socket=True)
    daemon.ctl("disable", pair[1].label)
    copy_name(daemon, third, pair[1])
    wait_for(lambda: "once it takes" in daemon.ctl("doubts"),
             "the worker does not know of it")
    tell(daemon, TOKEN)
    daemon.ctl("enable", pair[1].label)
    wait_for(lambda: "token" in "\n".join(pair[1].content()), "it lacks it")
    assert pair[1].content() == third.content()
