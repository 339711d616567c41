# SPDX-License-Identifier: ISC
"""A real server is added to a synced zone, and no record that was made by hand
is lost (doc/design/SYNC.md 2, rule 8)."""
import concurrent.futures
import contextlib
import itertools
import random
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import mux
from harness.host.process import memory_kb
from harness.mux import muxctl
from harness.real import FORWARD
from harness.real.bookkeeping import DAY_S, marker, stamp
from harness.real.kea import claim, leases, release, renew
from harness.real.keys import CLIENT_KEY
from harness.real.kinds import KINDS
from harness.real.messages import lookup, send_update, values
from harness.real.rig import QUICK_START, Daemon
from harness.real.sync_cases import INTERNAL, cold_start
from harness.real.zones import STATIC, data
from harness.wait import TIMEOUT_S, eventually

LEASE_INTERVAL_S = 0.1
each_kind = pytest.mark.parametrize("kind", KINDS)
PLOTTER = "plotter 3600 A 192.0.2.8\n"
PROMOTION_TRANSFERS_MAX = 10  # five passes
PRODUCTION = "@ MX 10 h0\n" + "".join(f"h{n} A 192.0.2.{n}\n" for n in range(8))


@pytest.mark.native
@pytest.mark.slow
def test_300000_leases_with_stamps_fill_an_empty_server(rig):
    """doc/design/SYNC.md 9 names this size. Its audit lines exceed what a
    worker may log at once."""
    count = 300_000
    daemon, source, empty = rig.start("knot", "bind", records="",
                                      audit_log=True)
    worker, = daemon.workers()
    kept = "".join(line + "\n" for line in source.axfr() if " TXT " in line)
    with daemon.without(source, empty), source.stopped(), empty.stopped():
        source.wipe()
        source.load(kept + leases(count) +
                    "".join(stamp(f"h{n}", 60) for n in range(count)))
        empty.wipe()
    daemon.wait_log("audit id=", 4 * TIMEOUT_S)
    muxctl("-s", daemon.socket, "wait", "--timeout", "900", timeout=None)
    assert memory_kb(worker, "VmHWM") < (256 + 64) << 10
    daemon.stop()
    assert sum(": audit id=" in line for line in daemon.log.lines) == 2 * count


# A second server, while leases arrive (doc/MAINTENANCE.md 1.4)


def start_alone(rig, kind, **settings):
    daemon, first = rig.quick_start(kind, sync_zones=[FORWARD],
                                    **mux.NO_DEADLINE, **settings)
    for name in "moved", "ended":
        daemon.update(*claim(name, name))
    daemon.ctl("status")
    return daemon, first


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
    rig.wait_and_compare(daemon)
    daemon.ctl("status")
    assert not daemon.log.find("warning: .*zone")


@each_kind
def test_empty_server_is_filled(rig, kind):
    daemon, _ = start_alone(rig, kind)
    rig.add(kind, "")
    assert_joins_quietly(rig, daemon)


def add_copy(rig, kind, daemon, first):
    """Adds a server like a promoted secondary, which then misses updates."""
    second = rig.add(kind, "".join(f"{line}\n" for line in first.axfr()))
    daemon.update(*claim("begun", "begun"))
    daemon.update(*renew("moved", "moved"))
    daemon.update(*release("ended", "ended"))
    return second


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


def assert_only_plotter_differs(daemon, first, second):
    with traffic(daemon):
        daemon.reload()
        eventually(lambda: daemon.status(second)["conflicts"], 1)
    eventually(lambda: {line.split()[0] for line in data(first) ^ data(second)},
               {f"plotter.{FORWARD}"})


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
    rig.wait_and_compare(daemon)
    assert daemon.links[second].transfers <= PROMOTION_TRANSFERS_MAX
    assert not daemon.log.find("warning: .*zone")


@each_kind
@pytest.mark.parametrize("second", ["new", "promoted", "reinstalled"])
def test_edit_without_a_version_survives_a_restore(rig, kind, second):
    """The edit never differs between two current copies. The mux is restarted,
    so that only the zones can show the restore."""
    daemon, first = start_alone(rig, kind)
    edit = f"add {PLOTTER.strip()}", "delete www AAAA"
    if second == "reinstalled":
        other = rig.add(kind, "")
        daemon.reload()
        daemon.wait()
        with daemon.without(other):
            backup = first.backup()
            other.wipe()
            rig.edit(first, *edit)
    else:
        backup = first.backup()
        rig.edit(first, *edit)
        daemon.wait()
        if second == "promoted":
            add_copy(rig, kind, daemon, first)
        else:
            rig.add(kind, "")
        with daemon.without(first):
            daemon.reload()
            daemon.verify()
    daemon.wait()
    daemon.stop()
    first.restore(backup)
    daemon, *_ = rig.quick_start(sync_zones=[FORWARD])
    rig.wait_and_compare(daemon)
    rig.edit(first, "delete www")
    rig.wait_and_compare(daemon)


def test_edit_of_a_recent_lease_is_a_conflict_after_a_restore(rig):
    """The backup has the lease's stamp, so the floor cannot decide."""
    daemon, first = start_alone(rig, "bind")
    backup = first.backup()
    rig.edit(first, "delete moved DHCID")
    second = rig.add("bind", "")
    daemon.reload()
    daemon.wait()
    first.restore(backup)
    daemon.wait_state(second, "conflict")
    daemon.sync_from(second)
    rig.wait_and_compare(daemon)


def test_record_that_is_added_to_a_page_from_before_a_join_is_kept(rig):
    daemon, first = start_alone(rig, "api-pdns")
    plotter = {(f"plotter.{FORWARD}", "A"): (3600, {"192.0.2.8"})}
    page = first.read()
    rig.add("pdns", "")
    daemon.reload()
    daemon.wait()
    first.save({**page, **plotter})
    daemon.verify()
    daemon.wait_state(first, "conflict")
    daemon.sync_from(first, ("--yes", "--name", f"plotter.{FORWARD}"))
    rig.control.edit(f"add {PLOTTER.strip()}")
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("fault", ["refused", "silent", "no zone"])
def test_zone_that_was_never_synced_needs_all_servers(rig, fault):
    """Follows the advice of the message, and of the manual. A client then gets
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
    daemon.ctl("probe", first.name, FORWARD)
    daemon.ctl("probe", second.name, FORWARD, status=1)
    daemon.ctl("disable", second.name)
    eventually(lambda: daemon.send("nxdomain pc"), "NOERROR")
    daemon.update(*claim("pc", "pc"))
    rig.servers.remove(second)
    daemon.reload()
    daemon.update(*claim("plotter", "pc"))
    rig.wait_and_compare(daemon)
    if fault != "no zone":
        daemon.links[second].is_cut = False
        rig.servers.append(second)
        assert_only_plotter_differs(daemon, first, second)


def test_zone_that_was_never_synced_needs_all_enabled_servers(rig):
    up, down = rig.add("pdns"), rig.add("bind")
    daemon = cold_start(rig, {down: "refused"})
    daemon.wait_reason(up, "needs all name servers")
    assert daemon.send(*claim("laptop", "one")) == "SERVFAIL"
    daemon.ctl("disable", down.name)
    eventually(lambda: daemon.send("yxdomain www"), "NOERROR")
    daemon.update(*claim("laptop", "one"))
    daemon.verify()
    assert "ddns-mux1" not in str(up.axfr()), "a marker without all servers"
    daemon.links[down].is_cut = False
    daemon.ctl("enable", down.name)
    rig.wait_and_compare(daemon)


# A server that brings records of its own


def resolve_as_advised(rig, daemon, source, production):
    daemon.wait_state(production, "conflict")
    daemon.verify()
    assert data(production) == data(rig.control)
    reason = daemon.status(production)["reason"]
    expected = [source.name, production.name]
    # The command that keeps the reason's example of a name comes first.
    example = re.search(rf"(\S+\.)?{FORWARD}", reason)[0]
    if not any(line.startswith(f"{example} ") for line in data(source)):
        expected.reverse()
    assert re.findall(r"ddns-muxctl sync \S+ --from ([\w-]+)",
                      reason) == expected
    daemon.sync_from(production)
    rig.wait_and_compare(daemon)
    rig.edit(source, "delete h7")
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("kind", KINDS)
def test_server_that_joins_an_empty_edit_source_keeps_its_records(rig, kind):
    rig.control = rig.launch("bind", "control", PRODUCTION)
    daemon, rehearsal = rig.quick_start("pdns", records="")
    production = rig.add(kind, PRODUCTION)
    daemon.reload()
    resolve_as_advised(rig, daemon, rehearsal, production)


def test_server_that_joins_while_the_source_is_down_keeps_its_records(rig):
    """The daemon that finds the source again has not seen the server join."""
    rig.control = rig.launch("bind", "control", PRODUCTION)
    daemon, source, _ = rig.quick_start("pdns", "bind", records="")
    production = rig.add("pdns", PRODUCTION)
    with daemon.without_hints(source):
        daemon.reload()
        daemon.wait_reason(production, "ddns-muxctl sync")
        daemon.verify()
    eventually(lambda: daemon.status(source)["state"], "conflict")
    resolve_as_advised(rig, daemon, source, production)


@pytest.mark.parametrize("is_lost", [False, True])
def test_advice_for_a_conflict_while_the_source_is_down(rig, is_lost):
    rig.control = rig.launch("bind", "control", PRODUCTION)
    daemon, source, other = rig.quick_start("pdns", "bind", records="")
    daemon.links[source].cut("refused")
    daemon.ctl("disable", source.name)
    production = rig.add("pdns", PRODUCTION)
    daemon.reload()
    daemon.wait_reason(production, "ddns-muxctl sync")
    assert (f"{source.name}, zone {FORWARD}: this server must be running to "
            "resolve the conflict"
            ) in " ".join(daemon.ctl("status", status=None).split())
    if is_lost:
        rig.servers.remove(source)
        daemon.reload(sync_edits_from=other.name)
    else:
        daemon.links[source].is_cut = False
        daemon.ctl("enable", source.name)
    daemon.wait_state(production, "conflict")
    assert "must be running" not in daemon.ctl("status", status=None)
    daemon.sync_from(production)
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("has_stamp", [False, True])
def test_server_that_joins_while_the_only_holder_is_down_keeps_its_records(
        rig, has_stamp):
    """The holder has a lease of a name that is static on the new server."""
    rig.control = rig.launch("bind", "control", PRODUCTION)
    daemon, source, holder = rig.quick_start("pdns", "bind", records="")
    if has_stamp:
        assert daemon.send("delete h2") == "NOERROR"
        daemon.wait()
    with daemon.without(source):
        assert daemon.send(*claim("h2", "guest")) == "NOERROR"
        daemon.stop()
    production = rig.add("pdns", PRODUCTION)
    daemon = cold_start(rig, {holder: "refused"})
    daemon.wait_reason(production, "ddns-muxctl sync")
    daemon.verify()
    daemon.verify()
    daemon.links[holder].is_cut = False
    daemon.wait_state(holder, "conflict")
    resolve_as_advised(rig, daemon, source, production)


def test_static_name_does_not_get_the_owner_of_a_lease(rig):
    """With the DHCID, the client could replace or delete the static records."""
    rig.control = rig.launch("bind", "control", PRODUCTION)
    daemon, rehearsal = rig.quick_start("pdns", records="")
    assert daemon.send(*claim("h2", "guest")) == "NOERROR"
    production = rig.add("bind", PRODUCTION)
    daemon.reload()
    resolve_as_advised(rig, daemon, rehearsal, production)
    daemon.update(*release("h2", "guest"), rcode="NXRRSET")


def test_server_that_is_removed_and_added_again_keeps_its_records(rig):
    """Meanwhile the source is alone, and sees no conflict."""
    rig.control = rig.launch("bind", "control", PRODUCTION)
    daemon, rehearsal = rig.quick_start("pdns", records="")
    production = rig.add("bind", PRODUCTION)
    daemon.reload()
    daemon.wait_state(production, "conflict")
    daemon.update(*claim("laptop", "one"))
    rig.servers.remove(production)
    daemon.reload()
    daemon.wait()
    daemon.stop()
    rig.servers.append(production)
    daemon = cold_start(rig, {})
    daemon.ctl("wait", status=1)
    resolve_as_advised(rig, daemon, rehearsal, production)


@pytest.mark.parametrize("has_source", [True, False])
def test_conflict_of_the_first_sync_survives_a_removal(rig, has_source):
    """No server has joined: both were targets when sync was turned on."""
    rig.control = rig.launch("bind", "control", PRODUCTION)
    source, production = rig.add("pdns", ""), rig.add("bind", PRODUCTION)
    daemon = cold_start(rig, {}) if has_source else rig.daemon(**QUICK_START)
    daemon.wait_state(production, "conflict")
    rig.servers.remove(production)
    daemon.reload(sync_edits_from=source.name)
    daemon.wait()
    daemon.stop()
    rig.servers.append(production)
    daemon = cold_start(rig, {})
    daemon.ctl("wait", status=1)
    resolve_as_advised(rig, daemon, source, production)


def test_new_target_keeps_the_records_that_it_brought(rig):
    daemon, old, _ = rig.start("pdns", "bind")
    new = rig.add("knot", INTERNAL + "mail A 10.0.0.25\n")
    brought = data(new)
    daemon.reload()
    daemon.wait_state(new, "conflict")
    daemon.request_pass()
    assert brought <= data(new)
    assert data(old) == data(rig.control)


# Filling an empty server


def test_empty_server_needs_no_operator_while_clients_come_and_go(rig):
    daemon, source = rig.quick_start("pdns", records=leases(40))
    empty = rig.add("bind", "")
    daemon.target_groups()
    hosts = iter(range(6))

    def replace_a_client(zone):
        if zone == FORWARD and (n := next(hosts, None)) is not None:
            daemon.update(*release(f"h{n}", f"h{n}"))
            daemon.update(*claim(f"new{n}", f"new{n}"))
    daemon.links[empty].on_transfer = replace_a_client
    rig.edit(source, "add printer 600 A 192.0.2.9")
    daemon.reload()
    while f"new5.{FORWARD} 600 A 192.0.2.100" not in data(rig.control):
        daemon.wait()
    rig.wait_and_compare(daemon)
    assert not daemon.log.find("conflict: ")


@pytest.mark.core
def test_filled_target_takes_updates_while_another_is_disabled(rig):
    daemon, _, wiped, disabled = rig.start("knot", "knot", "knot",
                                           require_confirmation="all")
    daemon.ctl("disable", disabled.name)
    wiped.wipe()
    daemon.ctl("wait", "--timeout", "55", wiped.name)
    daemon.update(*claim("laptop", "one"), "delete www")
    daemon.ctl("enable", disabled.name)
    rig.converge(daemon)


@pytest.mark.core
def test_fill_in_many_batches_passes_the_integrity_checks_of_bind(rig):
    """BIND refuses an MX before its address, and drops a DS before its NS."""
    records = "".join(
        f"d{n} MX 10 m{n}\nm{n} A 192.0.2.1\n"
        f"z{n} NS ns.z{n}\nz{n} DS 1 13 2 {'ab' * 32}\nns.z{n} A 192.0.2.2\n"
        for n in range(30))
    daemon, _, bind = rig.start("knot", "bind", records=records)
    bind.wipe()
    rig.wait_and_compare(daemon)


def test_name_deleted_during_a_refill_by_two_muxes_stays_deleted(
        rig, start_servers):
    """One mux writes the old leases after the other has found them missing,
    and before that one writes its newer stamps."""
    first, _, empty = start_servers("pdns", "pdns", records=leases(3))
    second, *_ = start_servers()

    def hold_repair(daemon):
        """Reconnects the daemon. Returns when it sends its first repair, which
        is relayed once the returned event is set."""
        is_held, is_released = threading.Event(), threading.Event()

        def hold():
            if any(line.startswith("_ddns-mux.") for line in empty.axfr()):
                is_held.set()
                is_released.wait(TIMEOUT_S)
        daemon.links[empty].on_update = hold
        daemon.links[empty].is_cut = False
        assert is_held.wait(TIMEOUT_S)
        return is_released
    for daemon in first, second:
        daemon.links[empty].cut()
        daemon.reload(sync_zones=[FORWARD])
    empty.wipe()
    old_leases = hold_repair(first)
    second.update(*release("h0", "h0"))
    second.update(*renew("h1", "h1"))
    new_stamps = hold_repair(second)
    first.links[empty].transfer_gate.clear()
    old_leases.set()
    eventually(lambda: f"h0.{FORWARD} 600 A 192.0.2.100" in data(empty), True)
    new_stamps.set()
    rig.converge(second)
    first.links[empty].transfer_gate.set()
    rig.wait_and_compare(first)


@pytest.mark.slow
def test_two_muxes_refill_3000_leases_while_clients_move_and_leave(
        rig, start_servers):
    first, _, empty = start_servers("pdns", "pdns", records=leases(3000))
    second, *_ = start_servers()

    def move_or_leave(n):
        change = release if n % 2 else renew
        (first, second)[n // 2 % 2].update(*change(f"h{n}", f"h{n}"))
    empty.wipe()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(move_or_leave, random.sample(range(3000), 1000)))
    rig.converge(first, second)


@pytest.mark.parametrize("confirmation", ["all", "available"])
def test_new_server_that_refuses_one_rrset_takes_all_updates(rig, start_servers,
                                                             confirmation):
    """BIND refuses an address for a name with an underscore."""
    records = STATIC + "my_printer A 192.0.2.9\n"
    rig.control = rig.launch("pdns", "control", records)
    daemon, pdns = start_servers("pdns", records=records,
                                 require_confirmation=confirmation)
    bind = rig.add("bind", "")
    daemon.reload()
    daemon.wait_reason(bind, f"my_printer.{FORWARD} A refused")
    daemon.verify()
    daemon.ctl("status", status=1)
    if confirmation == "available":
        pdns.stop()
    daemon.update(*claim("pc", "one"))
    daemon.update(*claim("www", "non-owner"), rcode="YXDOMAIN")
    daemon.update("delete www AAAA")
    assert data(rig.control) ^ data(bind) == {
        f"my_printer.{FORWARD} 3600 A 192.0.2.9"}


def test_sync_from_fills_bind_although_an_mx_precedes_its_address(rig):
    records = "".join(f"a{n} MX 10 z{n}\nz{n} A 192.0.2.1\n" for n in range(9))
    full, _ = rig.add("pdns", records), rig.add("bind", "")
    daemon = rig.daemon(**QUICK_START)
    daemon.sync_from(full)
    rig.wait_and_compare(daemon)


def test_target_whose_fill_never_ended_does_not_empty_its_source(rig):
    """The source is lost during the fill, and is added again from a backup."""
    backup = STATIC + marker(3 * DAY_S, 4 * DAY_S)
    rig.control = rig.launch("bind", "control", STATIC)
    rig.add("knot", marker(None, 4 * DAY_S))
    daemon, unfilled = rig.start()

    def is_lineage_final():
        text, = values(lookup(unfilled.port, "_ddns-mux", "TXT"))
        _, lineage, _, purged, _ = text.split()
        return int(lineage, 16) != 1 and int(purged, 16) != 0
    eventually(is_lineage_final, True)
    source = rig.add("bind", backup)
    with rig.unchanged():
        daemon.reload()
        eventually(lambda: daemon.status(source)["state"] in
                   ("failed", "in sync"), True)
    daemon.wait_problem(source, "unrelated")
    daemon.sync_from(source)
    rig.wait_and_compare(daemon)
