# SPDX-License-Identifier: ISC
"""When passes run. Their cost follows the change, and no zone, target or client
holds up the repair of the others."""
import os
import threading
import time

import pytest

from harness.host import needs
from harness.real import CHILD, FORWARD, REVERSE4
from harness.real.bookkeeping import SERIAL_POLL_S
from harness.real.kea import claim
from harness.real.kinds import KINDS
from harness.real.rig import Daemon
from harness.real.sync_cases import wait_repaired
from harness.real.zones import serial
from harness.wait import eventually

ZONES = [FORWARD, CHILD, REVERSE4]
SLOW_TRANSFER_S = 3  # a transfer is overdue after one second


# Only changed zones are transferred


def transfers(daemon):
    return sum(link.transfers for link in daemon.links.values())


@pytest.mark.parametrize("event", ["outage", "reload"])
def test_unchanged_zones_are_not_transferred(rig, event):
    daemon, _, second = rig.start("pdns", "bind", sync_zones=ZONES)
    before = transfers(daemon)
    if event == "reload":
        daemon.reload()
    else:
        with daemon.without(second):
            daemon.wait_log(f"target {second.name}: down")
    eventually(lambda: daemon.ctl("status", status=None).count(" in sync "), 6)
    assert transfers(daemon) == before


def test_zone_that_changed_during_an_outage_is_transferred(rig):
    daemon, _, second = rig.start("pdns", "bind")
    with daemon.without(second):
        daemon.wait_log(f"target {second.name}: down")
        second.edit("add by-hand 60 A 192.0.2.1")
    seen = set()
    eventually(lambda: seen.add(daemon.status(second)["state"]) or
               "conflict" in seen, True)
    assert "in sync" not in seen


def test_no_pass_runs_while_serials_are_unchanged(rig):
    daemon, *_ = rig.start(*KINDS)
    daemon.update(*claim("laptop", "one"))
    daemon.wait()

    def load(server):
        link = daemon.links[server]
        return link.transfers, link.updates, serial(server)
    with rig.unchanged(load):
        time.sleep(2 * SERIAL_POLL_S + 1)  # there is no event to wait for
    daemon.ctl("status")


def test_lost_connection_withdraws_in_sync(rig):
    """A server can be restarted with other data before a probe fails."""
    daemon, server, _ = rig.start("pdns", "bind")
    link = daemon.links[server]
    link.transfer_gate.clear()
    link.disconnect()
    daemon.wait_state(server, "unverified")
    link.transfer_gate.set()
    daemon.wait_state(server, "in sync")


# Slow transfers


def test_stalled_transfers_do_not_delay_other_zones(rig):
    _, second = rig.add("pdns"), rig.add("bind")
    daemon = Daemon(rig, sync_zones=ZONES)
    never = threading.Event()
    daemon.links[second].on_transfer = lambda zone: (
        zone == FORWARD or never.wait())
    rig.stack.enter_context(daemon)
    rig.stack.callback(never.set)
    # A slow transfer is reported only for a zone that has no result yet. Check
    # that before the outage, which can make both stalled transfers fail.
    daemon.wait_log(f"target {second.name}: its transfer is slow")
    daemon.wait_log(f"zone {FORWARD}: target {second.name}: in sync")
    daemon.request_pass()
    with daemon.without_hints(second):
        daemon.update(*claim("laptop", "one"))
    wait_repaired(rig, second)
    assert not daemon.log.find("not in sync: timeout")
    never.set()
    rig.wait_and_compare(daemon)


def test_slow_zone_is_compared_when_the_requests_end(rig):
    """Each request of verify() makes the slow zone yield to the others."""
    daemon, first, second = rig.start("pdns", "bind", sync_zones=ZONES)

    def delay(zone):
        if zone == FORWARD:
            time.sleep(SLOW_TRANSFER_S)
    for link in daemon.links.values():
        link.on_transfer = delay
    first.edit("add printer 60 A 192.0.2.9")
    daemon.reload()
    daemon.verify()
    assert daemon.status(second)["state"] == "conflict"
    daemon.wait_log("its transfer is slow")


@pytest.mark.parametrize("event", ["fill", "first start"])
def test_slow_server_is_not_described_as_down(rig, event):
    slow, other = rig.add("pdns"), rig.add("bind")
    backup = other.backup()
    daemon = Daemon(rig, sync_zones=ZONES)
    if event == "fill":
        rig.stack.enter_context(daemon).wait()
    with daemon.without_transfers(slow):
        if event == "fill":
            other.restore(backup)
        else:
            rig.stack.enter_context(daemon)
            # The last zone's transfer yields only to a request that the first
            # zone has not served. Otherwise it lasts until PowerDNS closes it.
            eventually(lambda: daemon.links[slow].transfers > 0, True)
        daemon.request_pass()
        daemon.wait_reason(other, f"waiting to be compared with {slow.name}")
        daemon.update(*claim("laptop", "one"))
    rig.converge(daemon)
    assert not daemon.log.find("start them|ddns-muxctl disable")


def test_wait_does_not_take_an_abandoned_transfer_for_a_conflict(rig):
    """The conflict is resolved, but no pass has been able to see that."""
    daemon, first, second = rig.start("pdns", "bind", sync_zones=ZONES)
    rig.edit(first, "add printer 60 A 192.0.2.9")
    daemon.ctl("wait", status=1)
    daemon.ctl("disable", second.name)
    daemon.sync_from(first)
    with daemon.without_transfers(second):
        daemon.ctl("enable", second.name)
        assert "timeout: " in daemon.ctl("wait", "--timeout", "5", status=1)
    rig.wait_and_compare(daemon)


def test_edit_is_copied_while_the_transfers_of_two_zones_stall(rig):
    """No command asks for the pass. A stalled transfer would fail only when
    BIND closes the idle connection, after 30 seconds."""
    daemon, source, other = rig.quick_start("pdns", "bind", sync_zones=ZONES)
    stalled, never = set(), threading.Event()
    rig.stack.callback(never.set)
    daemon.links[other].on_transfer = lambda zone: (
        zone == FORWARD or stalled.add(zone) or never.wait())
    for zone in CHILD, REVERSE4:
        source.edit('add 1 60 TXT "new"', zone=zone)
    eventually(lambda: bool(stalled), True)
    rig.edit(source, "add printer 60 A 192.0.2.9")
    wait_repaired(rig, other)
    daemon.wait_log("edit by hand: printer")
    assert not daemon.log.find("not in sync")


def test_stalled_transfer_does_not_delay_other_targets(rig):
    daemon, _, second, third = rig.start(*KINDS)
    with daemon.without_transfers(third):
        daemon.request_pass()
        with daemon.without_hints(second):
            daemon.update(*claim("laptop", "one"))
        wait_repaired(rig, second)
    rig.wait_and_compare(daemon)


# The load limit


TRANSFER_S = 0.2  # so that the limit is a pass per 20 s
ATTACK_S = 4


def repeat(action):
    end = time.monotonic() + ATTACK_S
    while time.monotonic() < end:
        action()


def test_failing_updates_do_not_exceed_the_load_limit(rig):
    daemon, *servers = rig.start("pdns", "pdns")
    for server in servers:
        server.sql("CREATE TRIGGER fail BEFORE INSERT ON records "
                   "BEGIN SELECT RAISE(ABORT, 'fail'); END")
    for link in daemon.links.values():
        link.on_transfer = lambda zone: time.sleep(TRANSFER_S)
    before = transfers(daemon)

    def provoke():
        assert daemon.send("add x 60 A 192.0.2.1") == "SERVFAIL"
    repeat(provoke)
    assert transfers(daemon) - before <= 2 * 4  # the burst


@needs.root
def test_read_only_waits_do_not_exceed_the_load_limit(rig):
    daemon, *_ = rig.start("pdns", "pdns", control_group="daemon")
    os.chmod(daemon.directory, 0o755)
    for link in daemon.links.values():
        link.on_transfer = lambda zone: time.sleep(TRANSFER_S)
    before = transfers(daemon)
    member = {"user": 4242, "group": 1, "extra_groups": []}
    daemon.ctl("wait", **member)
    repeat(lambda: daemon.ctl("wait", "--timeout", "1", status=None, **member))
    assert transfers(daemon) - before <= 2 * 2
    daemon.wait()
