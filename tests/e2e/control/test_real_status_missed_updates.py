# SPDX-License-Identifier: ISC
"""The status of updates that a real server has missed outside sync_zones."""
import re

import pytest

from harness.mux.missed import missed, wait_missed
from harness.real import FORWARD, REVERSE4
from harness.real.kea import claim
from harness.real.status import output, report


def test_update_missed_outside_sync_zones_is_shown(rig):
    """A lease changes two zones, and the advice repairs both."""
    daemon, first, second = rig.start("pdns", "knot", sync_zones=[])
    with daemon.without(second):
        daemon.update(*claim("laptop", "one"))
        daemon.update(f"add 1 60 PTR laptop.{FORWARD}", zone=REVERSE4)
    daemon.wait()
    wait_missed(daemon, [0, 2])
    shown = output(daemon, "status", status=1)
    assert f"{second.name}: missed 2 updates, last in {REVERSE4}" in shown
    assert f"{first.name}: missed" not in shown
    advice = re.search('run "ddns-muxctl (.*?)" for each zone outside '
                       "sync_zones", shown)[1]
    for zone, left in (REVERSE4, 1), (FORWARD, 0):
        command = advice.replace("ZONE", zone).replace("CORRECT_SERVER",
                                                       first.name)
        daemon.ctl(*command.split(), "--yes")
        rig.wait_and_compare(daemon, zone=zone)
        assert missed(daemon) == [0, left]
        shown = output(daemon, "status", status=left)
        assert (f"missed 1 update, last in {FORWARD}" in shown) == bool(left)


@pytest.mark.parametrize("event", ["reload", "stop", "kill"])
def test_lease_missed_by_a_disabled_server_is_remembered(rig, tmp_path, event):
    settings = dict(sync_zones=[], state_dir=str(tmp_path))
    daemon, first, second = rig.start("pdns", "knot", **settings)
    daemon.ctl("disable", second.name)
    daemon.update(*claim("laptop", "one"))
    wait_missed(daemon, [0, 1])
    daemon.ctl("enable", second.name)
    getattr(daemon, event)()
    if event != "reload":
        daemon = rig.daemon(**settings)
    daemon.wait()
    assert report(daemon)["state"] == "degraded"
    assert f"{second.name}: missed 1 update, last in {FORWARD}" in output(
        daemon, "status", status=1)
    daemon.sync_from(first)
    assert report(daemon)["state"] == "OK"
    rig.wait_and_compare(daemon)


def test_updates_missed_by_both_servers_are_copied_by_name(rig):
    """Follows "outside sync_zones" in DIAGNOSTICS of ddns-mux(8)."""
    daemon, first, second = rig.start("pdns", "knot", sync_zones=[])
    for absent, host in (second, "laptop"), (first, "phone"):
        with daemon.without(absent):
            daemon.update(*claim(host, "one"))
        daemon.wait()
    for source, host in (first, "laptop"), (second, "phone"):
        assert host in daemon.ctl("compare", FORWARD, status=1)
        daemon.sync_from(source, ("--name", f"{host}.{FORWARD}", "--yes"))
    rig.wait_and_compare(daemon)
    assert missed(daemon) == [1, 1]
    daemon.ctl("compare", FORWARD)
    assert missed(daemon) == [0, 0]
