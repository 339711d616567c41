# SPDX-License-Identifier: ISC
"""The status of updates that a real server has missed outside sync_zones."""
import re

from harness.real import FORWARD, REVERSE4
from harness.real.kea import claim
from harness.real.status import output, report
from harness.wait import eventually


def test_update_missed_outside_sync_zones_is_shown(rig):
    """A lease changes two zones, and the advice repairs both."""
    daemon, first, second = rig.start("pdns", "knot", sync_zones=[])
    with daemon.without(second):
        daemon.update(*claim("laptop", "one"))
        daemon.update(f"add 1 60 PTR laptop.{FORWARD}", zone=REVERSE4)
    daemon.wait()
    eventually(lambda: [target["missed_updates"]
                        for target in report(daemon)["targets"]], [0, 2])
    shown = output(daemon, "status", status=1)
    assert f"{second.name}: missed 2 updates, last in {REVERSE4}" in shown
    assert f"{first.name}: missed" not in shown
    advice = re.search('run "ddns-muxctl (.*?)" for each zone outside '
                       "sync_zones, then reload", shown)[1]
    for zone in FORWARD, REVERSE4:
        command = advice.replace("ZONE", zone).replace("CORRECT_SERVER",
                                                       first.name)
        daemon.ctl(*command.split(), "--yes")
        rig.wait_and_compare(daemon, zone=zone)
    daemon.reload()
    daemon.wait()
    daemon.ctl("status")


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
