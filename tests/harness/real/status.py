# SPDX-License-Identifier: ISC
"""Reads and checks the status of a rig's Daemon."""
import json
import re

from harness.mux import status_check
from harness.real import FORWARD, REVERSE4
from harness.real.keys import CLIENT_KEY
from harness.real.rig import Daemon
from harness.wait import eventually

TARGET_TIMEOUT_S = 5  # the default timeout_ms

STATUS_ZONES = [FORWARD, REVERSE4]
EXIT_STATUS = {"OK": 0, "degraded": 1, "failing": 2, "down": 2}


def report(daemon, status=None, **options):
    return json.loads(daemon.ctl("status", "--json", status=status, **options))


def output(daemon, *command, status):
    """The output without line breaks."""
    return " ".join(daemon.ctl(*command, status=status).split())


def check_status(daemon, state, zones_by_key=None):
    """Also compares the other forms of the status. Returns its text without the
    first line, which repeats a reason."""
    zones_by_key = zones_by_key or {CLIENT_KEY: STATUS_ZONES}
    keys = {key.name: key for key in zones_by_key}
    forms = {}

    def read():
        before = report(daemon)
        forms["text"] = daemon.ctl("status", status=None)
        forms["metrics"] = daemon.ctl("stats", "--prometheus")
        is_steady = f"\nstate      {before['state']}\n" in forms["text"]
        return before if is_steady else read()

    found = status_check.verify_state(
        read, lambda key, zone: daemon.send(
            *status_check.change(), zone=zone, key=keys[key]) == "NOERROR",
        [(key.name, zone) for key, zones in zones_by_key.items()
         for zone in zones], state)
    assert f"\nddns_mux_down {state == 'down':d}\n" in forms["metrics"]
    assert set(re.findall(r'key_failing{key="(.*?)".*} 1', forms["metrics"])
               ) == {row["key"] for row in found["blocked"]}
    assert (f"{state}\nreason " in forms["text"]) == (state != "OK")
    first_line, details = forms["text"].split("\n", 1)
    text = " ".join(details.split())
    summary, _, reason = first_line.partition(": ")
    assert summary == f"ddns-mux is {state}"
    assert bool(reason) == (state != "OK")
    assert "ddns-muxctl status" not in text
    if state != "OK":
        daemon.ctl("status", status=EXIT_STATUS[state])
    return text


def wait_down(daemon, *servers):
    eventually(lambda: [row["target"] for row in report(daemon)["targets"]
                        if row["state"] == "down"],
               [server.name for server in servers])


def start_with_zones(rig, zones_by_server, **settings):
    daemon = Daemon(rig, **settings)
    daemon.rewrite([{**group, "zones": zones} for group, zones in
                    zip(daemon.target_groups(), zones_by_server)],
                   daemon.keys, **daemon.settings)
    return rig.stack.enter_context(daemon)
