# SPDX-License-Identifier: ISC
"""ddns-muxctl wait, with real servers."""
import pytest

from harness import mux
from harness.real import FORWARD, REVERSE4
from harness.real.kea import claim
from harness.real.rig import QUICK_START
from harness.real.server import reconfigure
from harness.real.status import check_status, output
from harness.real.zones import STATIC
from harness.wait import eventually


@pytest.mark.parametrize("zones", [[FORWARD], []], ids=["synced", "plain"])
def test_wait_fails_if_a_restarted_target_refuses_updates(rig, zones):
    daemon, first, _ = rig.start("pdns", "pdns", sync_zones=zones)
    daemon.update(*claim("laptop", "one"))
    reconfigure(first, "dnsupdate=yes", "dnsupdate=no")
    eventually(lambda: "updates refused" in output(
        daemon, "wait", "--timeout", "1", first.name, status=1), True)
    reconfigure(first)
    daemon.wait()


def test_wait_tests_the_permissions_of_every_synced_zone(rig):
    daemon, _, server = rig.start("knot", "rndc-bind", **QUICK_START)
    server.rndc("freeze", REVERSE4)
    eventually(lambda: f"{server.name}: {REVERSE4}: updates refused" in output(
        daemon, "wait", "--timeout", "1", status=1), True)
    server.rndc("thaw", REVERSE4)
    daemon.wait()


def test_conflict_ends_wait_and_is_printed_once(rig):
    source = rig.add("pdns", STATIC + "printer A 192.0.2.9\n")
    rig.add("bind")
    rig.add("knot")
    daemon = rig.daemon(**QUICK_START, sync_edits_from=source.name)
    waited = daemon.ctl("wait", "--timeout", str(mux.ENDLESS_MS), status=1)
    # When the other zone is verified, the conflict is the first reason.
    eventually(lambda: "checking" in output(daemon, "status", status=1), False)
    for text in " ".join(waited.split()), check_status(daemon, "degraded"):
        assert text.count(f"printer.{FORWARD} is on") == 1
