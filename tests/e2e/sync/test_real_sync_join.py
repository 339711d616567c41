# SPDX-License-Identifier: ISC
"""A second server is added to a ddns-mux that has had only one, while leases
arrive (doc/MAINTENANCE.md 1.2)."""
import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import mux
from servers import FORWARD, send_update
from sync_rig import (CLIENT_KEY, KINDS, STATIC, Daemon, claim, data,
                      eventually, release, renew)
from sync_rig import fixture_rig  # noqa: F401

LEASE_INTERVAL_S = 0.1
PLOTTER = "plotter 3600 A 192.0.2.8\n"
PROMOTION_TRANSFERS_MAX = 10  # five passes
each_kind = pytest.mark.parametrize("kind", KINDS)


def start_alone(rig, kind, **settings):
    daemon, first = rig.quick_start(kind, sync_zones=[FORWARD],
                                    **mux.NO_DEADLINE, **settings)
    for name in "moved", "ended":
        daemon.update(*claim(name, name))
    daemon.ctl("status")
    return daemon, first


def add_copy(rig, kind, daemon, first):
    """Adds a server like a promoted secondary, which then misses updates."""
    second = rig.add(kind, "".join(f"{line}\n" for line in first.axfr()))
    daemon.update(*claim("begun", "begun"))
    daemon.update(*renew("moved", "moved"))
    daemon.update(*release("ended", "ended"))
    return second


@contextlib.contextmanager
def traffic(daemon):
    """Leases begin, change and end during the block, and once after it. Every
    update must succeed. They use UDP, as a reload closes TCP connections."""
    stopping = threading.Event()

    def send():
        for number in itertools.count():
            is_last = stopping.wait(LEASE_INTERVAL_S)
            for change in (claim, renew, release)[:1 + number % 3]:
                lines = change(f"h{number}", "client")
                assert send_update(daemon.udp[1], CLIENT_KEY, lines,
                                   over_udp=True) == "NOERROR"
                daemon.rig.control.edit(*lines)
            if is_last:
                return
    with ThreadPoolExecutor(1) as pool:
        sender = pool.submit(send)
        try:
            yield
        finally:
            stopping.set()
        sender.result()


def assert_joins_quietly(rig, daemon):
    with traffic(daemon):
        daemon.reload()
        daemon.wait()
    rig.verify(daemon)
    daemon.ctl("status")
    assert not daemon.log.find("warning: .*zone")


def assert_only_plotter_differs(daemon, first, second):
    with traffic(daemon):
        daemon.reload()
        eventually(lambda: daemon.status(second)["conflicts"], 1)
    eventually(lambda: {line.split()[0] for line in data(first) ^ data(second)},
               {f"plotter.{FORWARD}"})


@each_kind
def test_empty_server_is_filled(rig, kind):
    daemon, _ = start_alone(rig, kind)
    rig.add(kind, "")
    assert_joins_quietly(rig, daemon)


@each_kind
@pytest.mark.parametrize("strategy", ["available", "all"])
def test_promoted_secondary_catches_up(rig, kind, strategy):
    daemon, first = start_alone(rig, kind, require_confirmation=strategy)
    add_copy(rig, kind, daemon, first)
    assert_joins_quietly(rig, daemon)


def add_without_zone(rig, kind):
    server = rig.add(kind, "")
    with server.stopped():
        server.zones = [zone for zone in server.zones if zone != FORWARD]
        server.wipe()
    return server


@each_kind
def test_broken_server_stops_no_update(rig, kind):
    """It is down at first, and then lacks the zone."""
    daemon, _ = start_alone(rig, kind)
    second = add_without_zone(rig, kind)
    with traffic(daemon):
        with second.stopped():
            daemon.reload()
            daemon.wait_log(f"target {second.name}: down")
            daemon.update(*renew("moved", "moved"))
            assert "degraded" in daemon.ctl("status", status=1)
        daemon.wait_log(
            f"target {second.name} .*(update refused|unsigned response)")
    assert "degraded" in daemon.ctl("status", status=1)


@each_kind
def test_own_record_is_the_only_conflict(rig, kind):
    daemon, first = start_alone(rig, kind)
    second = rig.add(kind, STATIC + PLOTTER)
    assert_only_plotter_differs(daemon, first, second)
    daemon.reload(require_confirmation="all")
    assert daemon.send("add plotter 60 TXT new") == "REFUSED"
    daemon.update(*renew("moved", "moved"))


@each_kind
def test_promoted_secondary_gets_a_missed_edit(rig, kind):
    daemon, first = start_alone(rig, kind)
    second = add_copy(rig, kind, daemon, first)
    rig.edit(first, f"add {PLOTTER.strip()}")
    daemon.reload()
    rig.verify(daemon)
    assert daemon.links[second].transfers <= PROMOTION_TRANSFERS_MAX
    assert not daemon.log.find("warning: .*zone")


@pytest.mark.parametrize("fault", ["refused", "silent", "no zone"])
def test_zone_that_was_never_synced_needs_all_servers(rig, fault):
    """Follows the advice of the message, and of doc/FAQ.md. A client then gets
    a name that the other server has."""
    message = "without bookkeeping records needs all name servers"
    first = rig.add("bind")
    second = (add_without_zone(rig, "bind") if fault == "no zone"
              else rig.add("bind", STATIC + PLOTTER))
    daemon = Daemon(rig, sync_edits_from=first.name)
    if fault != "no zone":
        daemon.links[second].cut(fault)
    rig.stack.enter_context(daemon)
    assert daemon.send(*claim("plotter", "pc")) == "SERVFAIL"
    daemon.wait_log(f"update failed .*{message}.*probe")
    daemon.wait_reason(first, message)
    daemon.command("probe", first.name, FORWARD)
    daemon.command("probe", second.name, FORWARD, status=1)
    daemon.ctl("disable", second.name)
    eventually(lambda: daemon.send("nxdomain pc"), "NOERROR")
    daemon.update(*claim("pc", "pc"))
    rig.servers.remove(second)
    daemon.reload()
    daemon.update(*claim("plotter", "pc"))
    rig.verify(daemon)
    if fault != "no zone":
        daemon.links[second].is_cut = False
        rig.servers.append(second)
        assert_only_plotter_differs(daemon, first, second)
