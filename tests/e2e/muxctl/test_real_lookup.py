# SPDX-License-Identifier: ISC
"""Why a host has no name: the log, the recent problems and "lookup"."""
import json
import subprocess
import time

import mux
from servers import FORWARD, REVERSE4, KeaD2, name_change, random_key
from sync_rig import (CLIENT_KEY, STATIC, claim, dhcid, eventually, fixture_rig,
                      renew, restrict_types)

assert fixture_rig


def look_up(daemon, operand, status, *options):
    done = subprocess.run([mux.CTL, "-f", daemon.file, *options, "lookup",
                           operand], capture_output=True, text=True,
                          timeout=mux.START_LIMIT, check=False)
    assert done.returncode == status, done
    return done.stdout


def verdict(daemon, operand, status=1):
    return json.loads(look_up(daemon, operand, status, "--json"))["verdict"]


def problems(daemon):
    return json.loads(daemon.ctl("--json", "status", status=None))["problems"]


def test_names_that_kea_did_not_get(rig):
    daemon, _, other = rig.quick_start("pdns", "pdns")
    kea = rig.stack.enter_context(
        KeaD2(rig.directory / "kea", CLIENT_KEY, daemon.udp[1]))
    duid = {"dhcid": "000201" + "AB" * 32}
    for count, (client, name, address, more) in enumerate([
            ("a", "laptop", "192.0.2.100", {}),
            ("a", "laptop", "192.0.2.101", {}),  # moves: YXDOMAIN, then success
            ("b", "laptop", "192.0.2.102", {}),
            ("c", "www", "192.0.2.103", {}),
            ("a", "laptop", "2001:db8::a", duid)], 1):
        kea.send({**name_change("add", client, f"{name}.{FORWARD}", address),
                  **more})
        eventually(lambda: len(kea.RESULT.findall(kea.log())), count)
    daemon.wait_log(rf"warning: .* key=client\. address=192.0.2.103 "
                    rf"name=www\.{FORWARD}: not registered \(a static record")
    eventually(lambda: [(p["name"], p["count"]) for p in problems(daemon)],
               [(f"{name}.{FORWARD}", 1)
                for name in ("laptop", "www", "laptop")])
    assert sum("name=" in line and "warning: " in line
               for line in daemon.log.lines) == 3
    assert "recent problems" in daemon.ctl("status")

    text = look_up(daemon, "192.0.2.101", 0)
    assert f"PTR laptop.{FORWARD}" in text and "last change" in text
    assert "\nproblem " in text and "ddns-muxctl lookup" not in text
    assert text.endswith(f"\nlaptop.{FORWARD} is registered.\n")
    assert verdict(daemon, f"www.{FORWARD}") == "taken_by_static_record"
    assert verdict(daemon, "192.0.2.103") == "taken_by_static_record"
    for address in "192.0.2.102", "2001:db8::a":
        assert verdict(daemon, address) == "taken_by_client"
    assert "DHCPv4 and DHCPv6" in look_up(daemon, f"laptop.{FORWARD}", 1)
    assert verdict(daemon, f"MAIL.{FORWARD}", 0) == "registered"
    for unknown in (f"none.{FORWARD}", f"x.apps.{FORWARD}", "192.0.2.200"):
        assert verdict(daemon, unknown) == "unknown"
    assert verdict(daemon, "host.invalid") == "no_zone"
    look_up(daemon, "a..b", 2)

    daemon.stop()
    other.edit("add mail 600 A 192.0.2.26")
    assert "DIFFER" in look_up(daemon, f"mail.{FORWARD}", 1)
    assert "does not respond" in look_up(daemon, f"www.{FORWARD}", 0)
    daemon.links[other].cut("silent")
    assert "not every name server" in look_up(daemon, f"www.{FORWARD}", 1)


def test_rejections_are_explained(rig):
    restrict_types(rig.add("bind"), "A", "DHCID")
    limited = random_key("limited.")
    keys = (CLIENT_KEY, {**limited.config(), "names": [f"a.{FORWARD}"]})
    daemon, server = rig.start(keys=keys)
    assert daemon.send("add h 600 AAAA 2001:db8::1") == "REFUSED"
    assert daemon.send("add b 600 A 192.0.2.1", key=limited) == "REFUSED"
    eventually(lambda: len(problems(daemon)), 2)
    assert f"rejected: {server.name} returned REFUSED" in look_up(
        daemon, f"h.{FORWARD}", 1)
    assert verdict(daemon, f"b.{FORWARD}") == "no_key"

    daemon.update(*claim("b", "b", "192.0.2.1"))
    assert verdict(daemon, f"b.{FORWARD}", 0) == "registered"
    daemon.update(*renew("b", "c"), rcode="NXRRSET")
    eventually(lambda: len(problems(daemon)), 3)
    daemon.reload()
    assert "DHCPv6" not in look_up(daemon, f"b.{FORWARD}", 1)

    # Later changes supersede a problem. Its time is in whole seconds.
    eventually(lambda: time.time() > problems(daemon)[0]["at"] + 1, True)
    daemon.update("delete b A", "delete b DHCID", "add h 60 A 192.0.2.2")
    daemon.update("delete h A")
    assert "it was taken at the time" in look_up(daemon, f"b.{FORWARD}", 1)
    assert verdict(daemon, f"h.{FORWARD}") == "unknown"


def test_unusual_records(rig):
    """Knot returns the names in RDATA in lower case."""
    daemon, *_ = rig.quick_start("pdns", "bind", "knot", records=STATIC + (
        f"same.cdn CNAME www\nleftover {dhcid('a')}\n"))
    daemon.update(f"add 25 600 CNAME 25.0/25.{REVERSE4}",  # RFC 2317
                  f"add 25.0/25 600 PTR Mail.{FORWARD}", zone=REVERSE4)
    daemon.wait()
    assert verdict(daemon, "192.0.2.25", 0) == "registered"
    for name in "intranet", "same.cdn", "*.cdn":
        assert verdict(daemon, f"{name}.{FORWARD}", 0) == "registered"
    for name in "other.cdn", "leftover":
        assert verdict(daemon, f"{name}.{FORWARD}") == "unknown"


def test_only_an_undone_edit_is_a_problem(rig):
    daemon, source, other = rig.quick_start("pdns", "pdns")
    source.edit("add kept 600 A 192.0.2.9")
    other.edit("add <undone> 600 A 192.0.2.9")
    daemon.wait()
    daemon.wait_log(rf"warning: .*<undone>\.{FORWARD}: {other.name}: "
                    "direct edit undone")
    eventually(lambda: [(p["name"], p["cause"]) for p in problems(daemon)],
               [(f"<undone>.{FORWARD}", "edit_undone")])
