# SPDX-License-Identifier: ISC
"""The status after the outages and faults of real servers: see
harness/mux/status_check.py."""
import datetime
import re
import time

import pytest

from harness import mux
from harness.guides.guide import explained
from harness.real import FORWARD
from harness.real.bookkeeping import stamps
from harness.real.kea import claim, renew
from harness.real.keys import CLIENT_KEY, random_key
from harness.real.kinds import KINDS
from harness.real.knot import with_dnsproxy
from harness.real.rig import QUICK_START, Daemon
from harness.real.server import reconfigure
from harness.real.status import (STATUS_ZONES, TARGET_TIMEOUT_S, check_status,
                                 report, wait_down)
from harness.real.zones import data, serial
from harness.wait import eventually, wait_for


def logged_at(match):
    return datetime.datetime.fromisoformat(match.string.partition("Z ")[0])


def test_target_that_drops_packets_is_down_after_the_timeout(rig, stack):
    earlier, _, silent = rig.start("pdns", "pdns", **QUICK_START)
    earlier.stop()
    daemon = Daemon(rig, **QUICK_START)
    daemon.links[silent].cut("silent")
    stack.enter_context(daemon)
    found = report(daemon, 1, is_settled=False)
    assert found["targets"][1]["state"] == "checking"
    down = daemon.wait_log("target pdns-2: down: timeout")
    elapsed = logged_at(down) - logged_at(daemon.wait_log("notice: ready"))
    # The host may be busy.
    assert elapsed.total_seconds() < TARGET_TIMEOUT_S + 1.5
    found = report(daemon, 1)
    assert found["targets"][1]["state"] == "down"
    daemon.links[silent].is_cut = False
    rig.wait_and_compare(daemon)


@pytest.mark.core
def test_first_line_names_the_server_that_is_down(rig):
    """After a restart, the other server has nothing to be compared with."""
    earlier, _, second = rig.quick_start("pdns", "pdns")
    earlier.stop()
    with second.stopped():
        daemon = rig.daemon(**QUICK_START)
        daemon.wait_log("target pdns-2: down")
        daemon.verify()
        assert "checking" not in daemon.ctl(status=1)
        assert daemon.ctl(status=1).startswith("ddns-mux is degraded: pdns-2: ")


@pytest.mark.parametrize("fault", ["refused", "silent", "disabled"])
def test_outage_at_a_large_site_is_explained_at_once(rig, tmp_path, fault):
    more = [f"{n}.10.in-addr.arpa." for n in range(50)]
    zones, page = STATUS_ZONES + more, tmp_path / "index.html"
    rig.zones += tuple(more)
    daemon, _, server = rig.quick_start(
        "knot", "knot", sync_zones=zones, keys=[CLIENT_KEY.config(zones=zones)],
        **mux.NO_DEADLINE)
    if fault == "disabled":
        daemon.ctl("disable", server.name)
    else:
        daemon.links[server].cut(fault)
        daemon.ctl("verify")
        wait_down(daemon, server)
    for zone in zones:
        daemon.update("add pc 60 TXT a", zone=zone)
    row = r"\nknot-2 .*\n  52 zones +52 updates behind +0 .*\n\n"
    text = wait_for(lambda: re.search(row, daemon.ctl(status=1)),
                    "the zones are not in one row").string
    assert re.match("ddns-mux is degraded: knot-2: .*[.] Updates continue, "
                    "and the server will catch up\n", text)
    assert len(text.splitlines()) < 24
    assert daemon.ctl("-v", status=1).count("1 update behind") == 52
    assert sum(zone["missed_updates"] for zone in report(daemon)["zones"]) == 52
    daemon.reload(status_page=str(page))
    wait_for(lambda: page.exists() and "will catch up" in page.read_text(),
             "the page does not explain the outage")
    assert re.findall(r"\d+ updates? behind", page.read_text()) == [
        "52 updates behind"]
    daemon.links[server].is_cut = False
    daemon.ctl("enable", server.name)
    for zone in zones:
        rig.converge(zone=zone)


def test_start_in_an_outage_gives_one_reason(rig):
    """Without a state_dir, the source loses its right in all 52 zones."""
    more = [f"{n}.10.in-addr.arpa." for n in range(50)]
    rig.zones += tuple(more)
    daemon, _, server = rig.quick_start("knot", "knot",
                                        sync_zones=STATUS_ZONES + more)
    daemon.stop()
    server.stop()
    daemon = rig.restart(daemon)
    daemon.verify()
    wait_down(daemon, server)
    text = daemon.ctl(status=1)
    assert re.findall(r"(?m)^reason +(\S+)", text) == [f"{server.name}:"]
    assert "its edits are not being copied" in text
    assert len(text.splitlines()) < 24


def test_servers_that_fail_every_update_are_critical(rig):
    """Another server responds to the queries for stamps that do not exist."""
    for server in rig.add("knot"), rig.add("knot"):
        with server.stopped():
            with_dnsproxy(server, rig.stack)
    daemon = rig.daemon(**QUICK_START)
    eventually(lambda: report(daemon)["state"], "down")
    assert "ddns-muxctl probe" in report(daemon, 2)["targets"][0]["reason"]
    assert daemon.send(*claim("laptop", "one")) == "SERVFAIL"
    for server in rig.servers:
        reconfigure(server)
    daemon.wait()
    daemon.update(*claim("phone", "two"))
    eventually(lambda: report(daemon)["state"], "OK")


@pytest.mark.parametrize("kind", KINDS)
def test_wrong_target_secret_has_one_cause(rig, stack, kind):
    rig.start("bind", kind, **QUICK_START)[0].stop()
    daemon = Daemon(rig, **QUICK_START)
    targets = daemon.target_groups()
    targets[1]["tsig"] = random_key("mux.").config()
    daemon.rewrite(targets, daemon.keys, **daemon.settings)
    stack.enter_context(daemon)
    daemon.wait_log(f"target {kind}-2: refusing")
    daemon.request_pass()
    found = report(daemon, 1)
    reasons = [row["reason"] for row in found["targets"] + found["zones"]
               if row["reason"]]
    cause = "our key is rejected" if kind == "pdns" else "wrong secret"
    assert len(reasons) == 1 and cause in reasons[0]
    assert not daemon.log.find("no SOA record")


def deny_queries(server):
    reconfigure(server, "allow-query {{", "allow-query {{ !key mux;")


def remove_zone(server):
    with server.stopped():
        server.zones = [zone for zone in server.zones if zone != FORWARD]


@pytest.mark.parametrize("fault, advice", [
    (deny_queries, "allows our queries"), (remove_zone, "the zone exists")],
    ids=["queries-denied", "zone-missing"])
def test_advice_for_a_missing_soa_record_fits_its_cause(rig, fault, advice):
    daemon, healthy, server = rig.quick_start("bind", "bind")
    fault(server)
    daemon.wait_problem(server, "no SOA record")
    daemon.wait_reason(server, advice)
    daemon.update(*claim("laptop", "one"))
    server.zones = healthy.zones
    reconfigure(server)
    rig.wait_and_compare(daemon)


def test_wrong_secret_over_udp_is_not_an_outage(rig, stack):
    """An unsigned datagram does not end its request, but it is a response."""
    rig.add("bind")
    daemon = Daemon(rig, timeout_ms=2000)  # the check has to time out twice
    target, = daemon.target_groups()
    target.update(tsig=random_key("mux.").config(), transport="udp")
    daemon.rewrite([target], daemon.keys, **daemon.settings)
    stack.enter_context(daemon)
    daemon.wait_log("target bind-1: refusing: wrong secret")
    assert not daemon.log.find("target bind-1: down")


@pytest.mark.parametrize("fault", ["refused", "silent"])
def test_outage_that_has_ended_is_only_a_recent_problem(rig, fault):
    daemon, *servers = rig.quick_start("pdns", "pdns")
    with daemon.without(*servers, fault=fault):
        eventually(lambda: report(daemon)["state"], "down")
        for name in "laptop", "phone":
            assert daemon.send(*claim(name, name)) == "SERVFAIL"
        check_status(daemon, "down")
    text = check_status(daemon, "OK")
    assert "recent problems" in text and "ddns-muxctl" not in text


def test_advice_ends_with_the_outage(rig):
    daemon, _, server = rig.quick_start("knot", "knot",
                                        require_confirmation="all")
    with daemon.without(server, fault="refused"):
        advice = re.search('"ddns-muxctl (disable.*?)"',
                           check_status(daemon, "down"))
        daemon.ctl(*advice[1].split())
        check_status(daemon, "degraded")
        daemon.ctl("enable", server.name)
        check_status(daemon, "down")
        assert daemon.send(*claim("laptop", "one")) == "SERVFAIL"
    for text in (check_status(daemon, "OK"),
                 daemon.ctl("lookup", "laptop", status=1)):
        assert "a name server was down" in text and "disable" not in text


def test_reload_that_changes_nothing_changes_no_status(rig):
    daemon, *_ = rig.quick_start("pdns", "pdns")
    daemon.reload()
    assert "edit by hand only there" in check_status(daemon, "OK")


def test_names_that_a_server_rejects_are_not_critical(rig):
    daemon, *servers = rig.quick_start("bind", "bind")
    for server in servers:
        reconfigure(server, "primary;", "primary; check-names fail;")
    daemon.wait()
    for name in "tv-", "radio-":
        assert daemon.send(*claim(name, name)) == "REFUSED"
    eventually(lambda: report(daemon)["keys"][0]["failed"], 2)
    check_status(daemon, "OK")


def add_with_disk(rig, kind):
    """Adds a server that survives set_disk_full()."""
    server = rig.add(kind)
    server.allow_full_disk()
    return server


@pytest.mark.parametrize("kind, workers", list(zip(KINDS, [1, 2, 3])))
def test_servers_that_cannot_write_are_critical(rig, kind, workers):
    servers = [add_with_disk(rig, kind) for _ in range(2)]
    daemon, *_ = rig.quick_start(workers=workers, **mux.NO_DEADLINE)
    with rig.unchanged(lambda server: data(server) | stamps(server)):
        for server in servers:
            server.set_disk_full(True)
        assert daemon.send(*claim("laptop", "a")) == "SERVFAIL"
        eventually(lambda: "log and free disk space" in " ".join(
            daemon.ctl("status", status=None).split()), True)
        check_status(daemon, "down")
        daemon.reload()
        check_status(daemon, "down")
        for server in servers:
            server.set_disk_full(False)
        eventually(lambda: report(daemon)["state"], "OK")
        daemon.wait()
    check_status(daemon, "OK")


def test_server_that_could_not_write_still_gets_updates(rig):
    full, freed = (add_with_disk(rig, kind) for kind in ("pdns", "knot"))
    daemon, *_ = rig.quick_start(**mux.NO_DEADLINE)
    full.set_disk_full(True)
    freed.set_disk_full(True)
    assert daemon.send(*claim("laptop", "a")) == "SERVFAIL"
    check_status(daemon, "down")
    freed.set_disk_full(False)
    daemon.update(*claim("laptop", "a"))
    check_status(daemon, "degraded")


def test_disks_that_fill_one_after_the_other_are_critical(rig):
    early, late = (add_with_disk(rig, "bind") for _ in range(2))
    daemon, *_ = rig.quick_start(**mux.NO_DEADLINE)
    early.set_disk_full(True)
    daemon.update(*claim("laptop", "a"))
    daemon.wait_reason(early, "SERVFAIL")
    late.set_disk_full(True)
    assert daemon.send(*renew("laptop", "a")) == "SERVFAIL"
    eventually(lambda: report(daemon)["state"], "failing")


def test_failed_write_test_is_repeated_after_a_pause(rig):
    """Each repetition has two updates: the permission check, and the write."""
    pause_s, pauses = 1, 3
    server = add_with_disk(rig, "pdns")
    daemon, _ = rig.quick_start(workers=1, **mux.NO_DEADLINE)
    server.set_disk_full(True)
    assert daemon.send(*claim("laptop", "a")) == "SERVFAIL"
    eventually(lambda: report(daemon)["state"], "down")
    link = daemon.links[server]
    start_s = time.monotonic()
    goal = link.updates + 2 * len(STATUS_ZONES) * (pauses + 1)
    eventually(lambda: link.updates >= goal, True)
    assert time.monotonic() - start_s >= pauses * pause_s


def test_record_that_no_server_can_store_is_not_critical(rig):
    daemon, *servers = rig.quick_start("bind", "bind", **mux.NO_DEADLINE)
    for server in servers:
        reconfigure(server, "primary;", "primary; max-records 50;")
    daemon.wait()
    mark, before = daemon.mark(), serial(servers[0])
    for name in "tv", "radio":
        assert daemon.send(*(f"add {name} 60 A 192.0.2.{n}"
                             for n in range(50))) == "SERVFAIL"
    eventually(lambda: serial(servers[0]) > before, True)  # the write test
    daemon.wait()
    check_status(daemon, "OK")
    assert not daemon.log.find("refusing", mark)


@pytest.mark.parametrize("zone", STATUS_ZONES, ids=["synced", "plain"])
def test_failure_says_that_the_servers_are_slow(rig, zone):
    daemon, *_ = rig.start("knot", "knot", timeout_ms=500)
    for link in daemon.links.values():
        link.delay_s = 0.7
    assert daemon.send("add a 60 TXT a", zone=zone) == "SERVFAIL"
    assert "timeout_ms" in explained(daemon.wait_log(
        rf"name=a\.{zone}: .*update .*")[0])
    wait_down(daemon, *rig.servers)
    assert daemon.send("add b 60 TXT b", zone=zone) == "SERVFAIL"
    assert "timeout_ms" in explained(daemon.wait_log(
        rf"name=b\.{zone}: .*update .*")[0])
    daemon.timeout = {"timeout_ms": 10000}
    daemon.reload()
    assert daemon.send("add b 60 TXT b", zone=zone) == "NOERROR"
