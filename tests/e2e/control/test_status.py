# SPDX-License-Identifier: ISC
"""ddns-muxctl status, with scripted targets."""
import base64
import json
import re

import pytest

from harness import wire
from harness.mux.control_client import ctl_json, zone_status
from harness.real.messages import send_update
from harness.scripted import fake
from harness.scripted.sync import add_address, fqdn, zone_server
from harness.wait import wait_for
from harness.wire import ZONE
from harness.wire.expect import assert_responds
from harness.wire.kea_updates import REVERSE


@pytest.mark.bsd_sandbox
def test_status_reports_a_healthy_daemon(controlled):
    daemon, *_ = controlled(workers=2)
    assert_responds(daemon.udp)

    def is_counted():
        return json.loads(daemon.ctl("status", "--json"))["accepted"] == 1
    wait_for(is_counted, "the update is not counted")
    text = daemon.ctl()
    assert text.startswith("ddns-mux is OK\n") and "\nstate      OK\n" in text
    assert "workers    2 of 2, 0 restarts" in text
    assert re.search(r"(?m)^one \(127\S+\) +up for \d+ seconds?$", text)
    found = json.loads(daemon.ctl("--json", "status"))
    assert found["state"] == "OK" and found["accepted"] == 1
    assert [t["state"] for t in found["targets"]] == ["up", "up"]


def test_status_shows_health_without_traffic(start, targets):
    """The health of each target is known from start-up."""
    one, two = targets("one", "two")
    daemon = start([one, two, fake.closed("three")], control_socket=True,
                   require_confirmation="available")
    found = json.loads(daemon.ctl("status", "--json", status=1))
    assert [t["state"] for t in found["targets"]] == ["up", "up", "down"]
    assert found["p50_s"] is None
    assert re.search(r"(?s)\nreason +three: unreach.*\nthree .* down for \d+ s",
                     daemon.ctl("status", status=1))


def test_plain_zones_are_not_reported_in_sync(controlled):
    daemon, *_ = controlled()
    assert zone_status(daemon) == {}
    assert not re.search("equal|sync", daemon.ctl())


def test_status_counts_the_updates_that_a_down_target_misses(synced, pair):
    daemon = synced(pair)
    pair[1].stop()
    for name in "abc":
        add_address(daemon.tcp[1], wire.GOLDEN_KEY, name)
    row = rf"mem-2 .* down .*\n(  .*\n)*  {ZONE}\.? +3 updates"
    wait_for(lambda: re.search(row, daemon.ctl(status=None)), "not counted")
    daemon.ctl("reload")
    assert [z["missed_updates"] for z in zone_status(daemon).values()] == [0, 3]
    pair[1].start()
    daemon.ctl("wait")
    assert zone_status(daemon)["mem-2"]["missed_updates"] == 0
    daemon.wait_log("mem-2: 3 names repaired")


@pytest.mark.parametrize("synced, confirmation, outlook", [
    ([ZONE, REVERSE], "available", "and the server will catch up"),
    ([ZONE], "available", "but the server will catch up only in synced zones"),
    ([], "available", "but the server will not catch up by itself"),
    ([ZONE, REVERSE], "all", None), ([], "all", None)],
    ids=["sync", "mixed", "plain", "sync-all", "plain-all"])
def test_first_line_says_what_an_outage_means(start, pair, synced, confirmation,
                                              outlook):
    def outlooks(state):
        daemon.ctl("verify")
        # A pass can fail, and give the first reason, before mem-2 is down.
        outage = rf"ddns-mux is {state}: (.*)(\n.*)*\nmem-2 \S+ +down "
        text = wait_for(lambda: re.match(outage, daemon.ctl(status=None)),
                        state)
        found = re.findall("Updates continue, (.*)", text[1])
        assert ("catch up" in " ".join(text.string.split())) == bool(found)
        return found
    daemon = start(pair, [wire.GOLDEN_KEY.config(zones=[ZONE, REVERSE])],
                   control_socket=True, require_confirmation=confirmation,
                   **{"sync_zones": synced} if synced else {})
    daemon.ctl("wait")
    pair[1].stop()
    if outlook:
        assert outlooks("degraded: mem-2") == [outlook]
        pair[0].stop()
    assert outlooks("down") == []


def test_outage_hides_no_conflict_among_many_zones(start, stack):
    zones = [ZONE, *(f"z{n}.test" for n in range(8))]
    servers = [zone_server(stack, number, zones=zones) for number in (1, 2)]
    servers[1].edit(f"{fqdn('pc')}. 60 A 192.0.2.1")
    daemon = start(servers, control_socket=True, sync_zones=zones,
                   require_confirmation="available")
    wait_for(lambda: daemon.ctl(status=1).count("8 zones") == 2, "no pass")
    servers[1].stop()
    daemon.ctl("verify")
    # The state can be "failing" until a pass has read the new marker of mem-1.
    rows = (r"ddns-mux is degraded(.*\n)+mem-2 .* down .*\n"
            rf"  {ZONE}\. +\w+ +1 .*\n  8 zones +unverified ")
    wait_for(lambda: re.match(rows, daemon.ctl(status=None)), rows)
    text = " ".join(daemon.ctl(status=1).split())
    assert "must be running to resolve the conflict" in text


def test_json_overrides_the_verbose_option(controlled):
    daemon, *_ = controlled()
    daemon.ctl("wait")
    assert ctl_json(daemon, "status", "-v")["state"] == "OK"


def test_status_fits_80_columns(start):
    """With the longest names, an IPv6 address, and many zones. The first line,
    which Nagios mails, is not wrapped."""
    long_zone = ".".join(["z" * 59] * 3) + "."
    names = [long_zone, *(f"z{n}.test." for n in range(20))]
    target = dict(fake.closed("t").config(), name="t" * 63, address="[::1]:1")
    daemon = start([target], control_socket=True, sync_zones=names)
    short, full = daemon.ctl(status=2), daemon.ctl("-v", status=2)
    for text in short, full, daemon.ctl("wait", "--timeout", "0", status=1):
        assert max(map(len, text.splitlines()[1:])) <= 80, text
    assert re.search(r"\n  21 zones +unverified +0  never\n", short)
    assert all(name in "".join(full.split()) for name in names)
    assert "t" * 63 + " ([::1]:1)" in full


def test_missed_update_shows_and_survives_a_reload(synced, pair):
    daemon = synced(pair)
    pair[1].stop()
    add_address(daemon.tcp[1], wire.GOLDEN_KEY, "a")
    assert zone_status(daemon, 1)["mem-2"]["state"] != "in sync"
    pair[1].start()
    daemon.ctl("wait")
    pair[1].stop()
    verified_s = zone_status(daemon)["mem-2"]["verified_at"]
    daemon.rewrite(pair[::-1], **daemon.settings)
    daemon.ctl("reload")
    assert zone_status(daemon)["mem-2"]["verified_at"] >= verified_s > 0
    assert re.search(r'zone_repaired_total{target="mem-2".*} 1\n',
                     daemon.ctl("stats", "--prometheus"))
    daemon.rewrite([pair[0], {**pair[1].config(), "address": "127.0.0.1:1"}],
                   **daemon.settings)
    daemon.ctl("reload")
    assert zone_status(daemon)["mem-2"]["verified_at"] == 0


def test_each_idle_shard_detects_an_outage(start):
    daemon = start([fake.closed("one")], control_socket=True, workers=3,
                   sync_zones=[f"z{n}.test" for n in range(20)])
    for worker in range(3):
        daemon.wait_log(f"worker {worker}: info: target one .*TCP connection")


def test_client_error_leaves_targets_up(synced, pair):
    daemon = synced(pair)
    assert send_update(daemon.tcp[1], wire.GOLDEN_KEY, ["delete a"],
                       "typo.test") == "NOTAUTH"
    daemon.ctl("wait")
    assert not daemon.log.find("refusing")


def test_output_contains_no_secret(controlled):
    daemon, one, two = controlled()
    assert_responds(daemon.udp)
    output = daemon.ctl("status") + daemon.ctl("stats")
    output += daemon.ctl("status", "--json")
    output += daemon.ctl("stats", "--prometheus")
    daemon.rewrite([one, two], [wire.Key(wire.GOLDEN_KEY.name, b"n" * 32)],
                   control_socket=True)
    output += daemon.ctl("reload")
    assert "secret changed" in output
    for secret in (wire.GOLDEN_KEY.secret, one.key.secret, b"n" * 32):
        assert base64.b64encode(secret).decode()[:20] not in output
        assert secret.hex()[:32] not in output
