# SPDX-License-Identifier: ISC
"""A scripted target of a synced zone gets what it has missed, also when updates
are delayed or lost."""
import collections
import os
import signal

import pytest

from harness.mux import ENDLESS_MS, LONG_DEADLINE
from harness.real.bookkeeping import stamp_owner
from harness.scripted import fake
from harness.scripted.forwarding import DOWN, UP, count
from harness.scripted.sync import (SYNCED, apply, assert_repaired, fqdn,
                                   refuse_updates, send_changes, zone_server)
from harness.wait import wait_for
from harness.wire import (A, ANY, IN, NOERROR, NONE, REFUSED, SERVFAIL, TXT,
                          YXDOMAIN, ZONE, address, kea_updates, message, rr,
                          sign)
from harness.wire.expect import SIGNED, check
from harness.wire.updates import update


@pytest.fixture(name="third")
def fixture_third(stack):
    return zone_server(stack, 3)


@pytest.mark.parametrize("transport", ["auto", "udp"])
@pytest.mark.valgrind
@pytest.mark.bsd_sandbox
def test_missed_updates_are_repaired(synced, pair, transport):
    daemon = synced([dict(s.config(), transport=transport) for s in pair])
    apply(daemon, address(fqdn("kept")), address(fqdn("gone")))
    pair[1].stop()
    send_changes(daemon)
    pair[1].start()
    assert_repaired(pair)
    daemon.ctl("wait")


@pytest.mark.valgrind
@pytest.mark.bsd_sandbox
def test_wiped_target_is_filled(synced, pair):
    daemon = synced(pair)
    send_changes(daemon)
    pair[1].stop()
    daemon.wait_log(DOWN.format("mem-2"))
    pair[1].wipe()
    pair[1].start()
    assert_repaired(pair)
    daemon.ctl("wait")


@pytest.mark.valgrind
def test_restored_target_is_repaired(synced, pair):
    """A deleted name does not return, and its removal is logged."""
    daemon = synced(pair)
    apply(daemon, address(fqdn("kept")), address(fqdn("gone")))
    backup = dict(pair[1].zones)
    send_changes(daemon)
    pair[1].stop()
    daemon.wait_log(DOWN.format("mem-2"))
    pair[1].zones = backup
    pair[1].start()
    assert_repaired(pair)
    daemon.wait_log(r"target mem-2: removed: gone\S+ 60 IN A 192\.0\.2\.1$")


def interrupt_repair(daemon, server, rdata):
    """Reloads during a repair, and stops the server during the next. Until
    server.default is reset, no record with this rdata is applied."""
    gate = fake.Gate()
    server.default = lambda r: (gate if any(
        record.rdata == rdata for record in r.msg.updates) else server.serve)(r)
    server.start()
    gate.wait(1)
    daemon.ctl("reload")
    gate.wait(2)
    server.stop()


@pytest.mark.valgrind
@pytest.mark.parametrize("repair", ["none", "interrupted"])
def test_update_fails_while_only_stale_targets_are_up(synced, pair, repair):
    """Updates of a name fail until the target with its current version is up,
    instead of being applied to stale data."""
    first, second = pair
    daemon = synced(pair, unconfirmed="servfail")
    apply(daemon, address(fqdn("both")))
    second.stop()
    apply(daemon, address(HOST, 7))
    daemon.wait_log(DOWN.format(second.label))
    daemon.ctl("reload")  # which discards the hint
    if repair == "interrupted":
        interrupt_repair(daemon, second, bytes([192, 0, 2, 7]))
    first.stop()
    second.start()
    with daemon.udp_client() as client:
        wait_for(lambda: client.exchange(update("both"))[3] & 15 == NOERROR,
                 "other names fail, too")
        request = sign(message(prereqs=[UNUSED], updates=[address(HOST, 8)]))
        check(client.exchange(request), request, SIGNED(SERVFAIL))
    second.default = second.serve
    first.start()
    daemon.ctl("wait")
    assert addresses(first) == addresses(second) == [7]


def assert_failure(daemon, label, reason):
    request = update(label)
    with daemon.tcp_client() as client:
        check(client.exchange(request), request, SIGNED(SERVFAIL))
    daemon.wait_log(f"{fqdn(label)}.*{reason}")


def test_zone_that_is_not_loaded_is_given_as_the_cause(synced, pair):
    daemon = synced(pair, require_confirmation="all")
    pair[1].default = fake.rcode(SERVFAIL)
    assert_failure(daemon, "new",
                   r" mem-2: update failed \(the zone is not loaded")


def test_outdated_copy_is_given_as_the_cause(synced, pair):
    """The second server has loaded the zone. It lacks one name, and the stamp
    of another is damaged."""
    daemon = synced(pair)
    pair[1].stop()
    apply(daemon, address(fqdn("missed")))
    pair[0].default = fake.rcode(SERVFAIL)
    daemon.ctl("reload")  # which discards the hint
    daemon.wait_log(DOWN.format("mem-2"))
    pair[1].start()
    daemon.wait_log(UP.format("mem-2"))
    assert_failure(daemon, "missed", "latest change of this name")
    pair[0].stop()
    daemon.wait_log(DOWN.format("mem-1"))
    owner = fqdn(stamp_owner(fqdn("new") + "."))
    pair[1].edit(f"{owner}. 1 CNAME damaged.invalid.")
    assert_failure(daemon, "new", "latest change of this name")


def test_outage_is_logged_at_its_start_and_end(synced, pair):
    """At the default level, an outage causes no log line per update."""
    daemon = synced(pair, options=(), workers=2)
    pair[1].stop()
    down = daemon.log.after(daemon.wait_log(DOWN.format("mem-2")))
    send_changes(daemon)
    pair[1].start()
    daemon.wait_log(UP.format("mem-2"), start=down)
    daemon.wait_log(f"zone {ZONE}.: target mem-2: in sync",
                    start=down)
    daemon.wait_log(r"target mem-2: \d+ missed updates delivered", start=down)
    assert_repaired(pair)
    assert count(daemon, DOWN, "mem-2") == 1
    assert len(daemon.log.lines) - down < 10, daemon.log.tail()


def test_updates_missed_while_disabled_are_repaired(synced, pair):
    daemon = synced(pair)
    apply(daemon, address(fqdn("kept")), address(fqdn("gone")))
    daemon.ctl("disable", pair[1].label)
    send_changes(daemon)
    assert "new0" not in "\n".join(pair[1].content())
    daemon.ctl("status", status=1)
    daemon.ctl("enable", pair[1].label)
    assert_repaired(pair)
    daemon.ctl("wait")


def test_interleaved_zones_are_repaired_in_batches(synced, pair):
    """Forward and reverse updates alternate, as they do with Kea. Like Knot,
    the server needs longer for an update of any size as its zone grows."""
    # The servers run in this process, which can stall on a loaded host.
    daemon = synced([dict(s.config(), timeout_ms=ENDLESS_MS) for s in pair])
    hosts = 150
    daemon.ctl("disable", pair[1].label)
    for i in range(hosts):
        for zone in ZONE, kea_updates.REVERSE:
            apply(daemon, rr(f"{i}.{zone}", A, ANY, 0), address(f"{i}.{zone}"),
                  zone=zone)
    daemon.ctl("reload")  # which discards the hints
    changes = collections.Counter()

    def serve(r):
        zone = r.msg.zone[0].owner
        changes[zone] += any(record.rtype == A for record in r.msg.updates)
        is_slow = r.msg.updates and changes[zone] > 1
        fake.after(0.06 if is_slow else 0, pair[1].serve)(r)
    pair[1].default = serve
    daemon.ctl("enable", pair[1].label)
    daemon.ctl("wait")
    assert pair[0].content() == pair[1].content()
    # Batches are small at first, and after the host has stalled.
    records = [len(r.msg.updates) for r in pair[1].received]
    assert sum(n for n in records if n >= 32) >= hosts, records


def test_updates_missed_before_a_crash_are_repaired(synced, pair):
    """The daemon crashes; repair needs no local state."""
    first = synced(pair)
    apply(first, address(fqdn("kept")), address(fqdn("gone")))
    pair[1].stop()
    send_changes(first)
    first.kill()
    pair[1].start()
    synced(pair)
    assert_repaired(pair)


def delay_update(server, last, times=2):
    """Makes the server close the connection instead of applying an update with
    192.0.2.last: twice by default, since ddns-mux retries on a new connection.
    Returns a function that applies the update late."""
    kept = []

    def end(r):
        if len(kept) == times or not has_address(r, last):
            server.serve(r)
            return
        kept.append(r)
        r.close()
    server.default = end
    return lambda: server.call(lambda: server.apply(kept[0]))


def has_address(r, last):
    return bytes([192, 0, 2, last]) in r.data


HOST = fqdn("late")
UNUSED = rr(HOST, ANY, NONE, 0)
NO_A, TOKEN = rr(HOST, A, ANY, 0), rr(HOST, TXT, IN, 60, b"\5token")


def addresses(server):
    """Returns the last octet of each of HOST's addresses."""
    return [int(line.rpartition(".")[2]) for line in server.content()
            if line.startswith(f"{HOST}. 60 IN A ")]


@pytest.mark.parametrize("late,acked,then", [
    (([UNUSED], [address(HOST, 5)]), ([], [rr(HOST, ANY, ANY, 0)]),
     ([UNUSED], [address(HOST, 6)])),
    (([], [NO_A, address(HOST, 5)]), ([], [NO_A, address(HOST, 6)]),
     ([], [TOKEN]))], ids=["rejects what follows", "another type follows"])
def test_delayed_update_cannot_undo_an_acknowledged_one(synced, pair, late,
                                                        acked, then):
    """An update from a closed connection arrives late at the only target that
    is up. The acknowledged change survives, whichever update follows."""
    first, second = pair
    daemon = synced(pair)
    arrive = delay_update(first, 5)
    with daemon.udp_client() as client:
        for prereqs, updates in late, acked, then:
            if updates is then[1]:
                second.stop()
                arrive()
            client.exchange(sign(message(prereqs=prereqs, updates=updates)))
            if second.is_running:
                daemon.ctl("wait")
    second.start()
    daemon.ctl("wait")
    assert first.content() == second.content()
    assert "192.0.2.5" not in "\n".join(first.content())


def test_delayed_update_cannot_make_a_lost_one_fail(synced, pair):
    """The old update fails its guard, so it cannot make the new one fail."""
    first, second = pair
    daemon = synced(pair)
    arrive = delay_update(first, 5)
    apply(daemon, address(HOST, 5))
    apply(daemon, rr(HOST, ANY, ANY, 0))
    daemon.ctl("wait")

    def overtaken(r):
        if has_address(r, 6):
            arrive()
        first.serve(r)
    first.default = overtaken
    delay_update(second, 6, times=9)
    request = sign(message(prereqs=[UNUSED], updates=[address(HOST, 6)]))
    with daemon.udp_client() as client:
        assert client.exchange(request)[3] & 15 == NOERROR
    second.default = second.serve
    wait_for(lambda: first.content() == second.content(), "not in sync")
    assert addresses(first) == [6]


@pytest.mark.valgrind
def test_update_is_kept_when_its_response_is_lost(synced, pair):
    """The retry finds the name in use. The next read shows that the first
    attempt is the cause, so the client is told that it succeeded."""
    first, second = pair
    daemon = synced(pair)
    delay_update(first, 5)
    apply(daemon, address(HOST, 5))
    apply(daemon, rr(HOST, ANY, ANY, 0))
    daemon.ctl("wait")
    second.stop()

    def lose(r):
        if not has_address(r, 6):
            first.serve(r)
            return
        first.default = first.serve
        first.apply(r)
        r.close()
    first.default = lose
    request = sign(message(prereqs=[UNUSED], updates=[address(HOST, 6)]))
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED(NOERROR))
    second.start()
    daemon.ctl("wait")
    assert first.content() == second.content()
    assert "192.0.2.6" in "\n".join(first.content())


def test_delayed_update_does_not_satisfy_a_prerequisite(synced, pair):
    first, second = pair
    daemon = synced(pair)
    arrive = delay_update(first, 5)
    apply(daemon, NO_A, address(HOST, 5))
    wait_for(lambda: first.content() == second.content(), "not in sync")
    apply(daemon, NO_A, address(HOST, 6))
    second.stop()
    arrive()
    with daemon.udp_client() as client:
        client.send(sign(message(prereqs=[rr(HOST, A, NONE, 0)],
                                 updates=[address(HOST, 7)])))
        daemon.wait_log("rcode=YXRRSET")
    second.start()
    daemon.ctl("wait")
    assert first.content() == second.content()
    assert "192.0.2.6" in "\n".join(first.content())


@pytest.mark.valgrind
def test_name_with_ten_types_is_repaired(synced, pair, third):
    """One of the source targets has begun to refuse updates."""
    daemon = synced([*pair, third])
    third.stop()
    apply(daemon, NO_A, address(HOST, 5))
    apply(daemon, *(rr(HOST, t, IN, 60, b"\5token")  # ten types in total
                    for t in (TXT, 44, 49, 52, 53, 61, 99)),
          rr(HOST, 13, IN, 60, b"\1a\1b"), rr(HOST, 108, IN, 60, b"EUI-48"))
    refuse_updates(pair[0], REFUSED)
    third.start()
    wait_for(lambda: third.content() == pair[1].content(), "not in sync")
    assert sum(line.startswith(HOST) for line in pair[1].content()) == 10


@pytest.mark.parametrize("settings", [LONG_DEADLINE, SYNCED],
                         ids=["plain", "synced"])
@pytest.mark.valgrind
def test_only_one_of_two_clients_gets_a_name(start, pair, settings):
    """Of two simultaneous claims, the same one wins on both targets."""
    daemon = start(pair, **settings)
    with daemon.udp_client() as client:
        for i in range(20):
            owner = fqdn(f"wanted{i}")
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


def test_delayed_update_at_the_repair_source_converges(synced, pair, third):
    """An old update reaches the only target that others can be repaired
    from."""
    first, second = pair
    daemon = synced([*pair, third])
    arrive = delay_update(first, 5)
    apply(daemon, NO_A, address(HOST, 5))
    wait_for(lambda: first.content() == second.content(), "not in sync")
    apply(daemon, NO_A, rr(HOST, TXT, ANY, 0), address(HOST, 6), *LONG)
    wait_for(lambda: first.content() == second.content() == third.content(),
             "not in sync")
    second.stop()
    apply(daemon, TOKEN)
    third.stop()
    arrive()
    second.start()
    wait_for(lambda: first.content() == second.content(), "not in sync")
    third.start()
    daemon.ctl("wait")
    assert first.content() == second.content() == third.content()
    assert addresses(first) == [6]


@pytest.mark.valgrind
def test_down_target_is_removed_from_the_zone(synced, pair, third):
    first, second = pair
    daemon = synced([*pair, third])
    apply(daemon, NO_A, address(HOST, 5))
    second.stop()
    apply(daemon, NO_A, address(HOST, 6))
    third.stop()
    apply(daemon, NO_A, address(HOST, 7))
    daemon.rewrite([first, dict(second.config(), zones=["example.net"]),
                    third], **SYNCED)
    daemon.ctl("reload")
    third.start()
    daemon.ctl("wait", third.label)
    assert addresses(first) == addresses(third) == [7]
    apply(daemon, NO_A, address(HOST, 8))


def test_target_returns_during_a_reload(synced, pair):
    """The reload also changes the order of the targets."""
    first, second = pair
    daemon = synced(pair)
    second.stop()
    apply(daemon, NO_A, address(HOST, 5))
    worker, = daemon.workers()
    os.kill(worker, signal.SIGSTOP)
    daemon.rewrite([second, first], **SYNCED)
    daemon.process.send_signal(signal.SIGHUP)
    wait_for(lambda: len(daemon.workers()) == 2, "no new worker")
    second.start()
    os.kill(worker, signal.SIGCONT)
    daemon.ctl("wait")
    assert addresses(first) == addresses(second) == [5]
