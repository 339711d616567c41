# SPDX-License-Identifier: ISC
"""ddns-muxctl stats. For the values of the counters, see ../stats."""
from harness import wire
from harness.mux.control_client import ctl_json
from harness.scripted.sync import add_address
from harness.wait import wait_for
from harness.wire.expect import assert_responds


def test_stats_prints_counters(controlled):
    daemon, *_ = controlled()
    assert_responds(daemon.udp)

    def accepted():
        text = daemon.ctl("stats", "--prometheus")
        return 'ddns_mux_accepted_total{type="update"} 1\n' in text
    wait_for(accepted, "the update is not counted")
    lines = [line.split() for line in daemon.ctl("stats").splitlines()]
    assert ["accepted", "1"] in lines


def test_stats_and_wait_print_json(synced, pair):
    daemon = synced(pair)
    add_address(daemon.tcp[1], wire.GOLDEN_KEY, "a")
    wait_for(lambda: ctl_json(daemon, "stats")["rcodes"] == {"NOERROR": 1},
             "the update is not counted")
    found = ctl_json(daemon, "stats")
    assert found["accepted"] == found["update_duration_seconds"]["count"] == 1
    assert [t["name"] for t in found["targets"]] == ["mem-1", "mem-2"]
    assert found["keys"] and found["zones"][1]["target"] == "mem-2"
    assert ctl_json(daemon, "wait")["ok"] is True
    daemon.ctl("disable", "mem-2")
    found = ctl_json(daemon, "wait", "--timeout", "1", status=1)
    assert found["ok"] is False and found["targets"][1]["state"] == "disabled"
