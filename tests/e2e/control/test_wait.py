# SPDX-License-Identifier: ISC
"""ddns-muxctl wait, with scripted targets."""
import subprocess

import pytest

from harness import mux
from harness.host.namespace import free_port
from harness.mux.control_client import ctl_json, refused_waits, zone_status
from harness.scripted import fake
from harness.scripted.sync import SYNCED, add_address
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import GOLDEN_KEY, ZONE


def test_wait_finds_a_conflict_and_status_explains_it(synced, pair):
    daemon = synced(pair)
    zones = zone_status(daemon, 0).values()
    assert [zone["state"] for zone in zones] == ["in sync"] * 2
    add_address(pair[0].address[1], pair[0].key, "x" * 50)
    daemon.ctl("wait", "--timeout", "1", status=1)
    wait_for(lambda: zone_status(daemon)["mem-2"]["state"] == "conflict",
             "conflict")
    zone = zone_status(daemon, 1)["mem-2"]
    assert zone["conflicts"] == 1 and '"ddns-muxctl sync' in zone["reason"]
    _, wrapped = daemon.ctl("-v", status=1).split("\n", 1)
    assert zone["reason"] in " ".join(wrapped.replace("\\\n", "").split())
    assert max(map(len, wrapped.splitlines())) <= 80
    assert f'zone_state{{target="mem-2",zone="{zone["zone"]}"}} 2\n' \
        in daemon.ctl("stats", "--prometheus")
    assert f"zone {zone['zone']} on mem-2\n" in daemon.ctl("stats")


@pytest.mark.parametrize("zones, is_told", [
    ([ZONE], False), ([ZONE, "example.net"], True)], ids=["synced", "mixed"])
def test_wait_says_which_zones_it_does_not_compare(synced, pair, zones,
                                                   is_told):
    daemon = synced(pair, keys=[GOLDEN_KEY.config(zones=zones)])
    assert ('run "ddns-muxctl compare"' in daemon.ctl("wait")) == is_told
    assert ctl_json(daemon, "wait")["ok"]


@pytest.mark.parametrize("zone", [f"lab.{ZONE}", "example.net"])
def test_wait_names_compare_for_a_zone_of_the_targets(synced, pair, zone):
    zones = [*SYNCED["sync_zones"], zone]
    daemon = synced([server.config() | {"zones": zones} for server in pair],
                    keys=[GOLDEN_KEY.config(zones=[ZONE])])
    assert 'run "ddns-muxctl compare"' in daemon.ctl("wait")


def test_wait_does_not_advise_comparing_one_target(start, targets):
    assert start(targets("one"), control_socket=True).ctl("wait") == ""


def test_wait_blocks_until_targets_are_in_sync(start, targets):
    """Responses received before the wait command do not satisfy it."""
    one, = targets("one")
    port = free_port()
    daemon = start([one, dict(fake.closed("two").config(),
                              address=f"127.0.0.1:{port}")],
                   control_socket=True)
    daemon.ctl("wait", "one")
    assert "timeout" in daemon.ctl("wait", "--timeout", "1", status=1)
    with subprocess.Popen([mux.CTL, "-s", str(daemon.socket), "wait"]) as ctl:
        with pytest.raises(subprocess.TimeoutExpired):
            ctl.wait(1)
        with fake.FakeTarget("two", port=port):
            assert ctl.wait(TIMEOUT_S) == 0
    one.own_default = fake.drop
    daemon.ctl("wait", "--timeout", "1", "one", status=1)
    assert "no such target" in daemon.ctl("wait", "three", status=3)


def test_wait_commands_cannot_block_a_reload(start, targets, stack):
    daemon = start(targets("one"), control_socket=True)
    assert refused_waits(daemon, stack, 2) \
        == {"too many concurrent wait commands\n"}
    daemon.ctl("reload")


def test_wait_prints_json(synced, pair):
    daemon = synced(pair)
    assert ctl_json(daemon, "wait")["ok"] is True
    daemon.ctl("disable", "mem-2")
    found = ctl_json(daemon, "wait", "--timeout", "1", status=1)
    assert found["ok"] is False and found["targets"][1]["state"] == "disabled"
