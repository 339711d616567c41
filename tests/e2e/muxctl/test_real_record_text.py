# SPDX-License-Identifier: ISC
"""The text that ddns-muxctl record reads and prints, on real servers. The
control gets what the text means as an ordinary update."""
import json
import re
import subprocess

import pytest

from harness.host.namespace import free_port
from harness.host.syslog import syslog_of
from harness.real import FORWARD, HOST
from harness.real.keys import CLIENT_KEY, random_key
from harness.real.kinds import KINDS
from harness.real.zones import data

X = f"x.{FORWARD}"
DKIM = "v=DKIM1; k=rsa; p=" + "k" * 392
SPLIT_DKIM = f'60 TXT "{DKIM[:255]}" "{DKIM[255:]}"'
SCRIPT = "A \"pickrandom({'192.0.2.1'})\""


def start(rig, *kinds, types=("default",), **settings):
    key = random_key("ddns-muxctl.").config(types=list(types), sources=HOST)
    return rig.quick_start(*kinds, keys=[CLIENT_KEY.config(), key],
                           listen_udp=f"{HOST}:{free_port()}", **settings)


@pytest.mark.parametrize("words, meant", [
    ([f"{X} 60 CAA 0 issue ca.example.net ; ours"],
     '60 CAA 0 issue "ca.example.net"'),
    ([f'{X} 60 TXT a "b c" \r\n'], '60 TXT "a" "b c"'),
    ([f"{X} 60 LOC 52 22 23 N 4 53 E 2m"], "60 LOC 52 22 23 N 4 53 0 E 2m"),
    ([X, "60", "TXT", DKIM], SPLIT_DKIM),
    ([f'{X} 60 TXT "{DKIM}"'], SPLIT_DKIM),
    ([X, "3600s", "A", "192.0.2.1"], "3600 A 192.0.2.1")],
    ids=["comment", "quotes", "LOC", "bare-DKIM", "quoted-DKIM", "TTL"])
def test_text_is_added_and_deleted_as_meant(rig, words, meant):
    daemon, *servers = start(rig, *KINDS)
    for verb, update in ("add", f"add x {meant}"), ("delete", "delete x"):
        daemon.ctl("record", verb, *words)
        rig.control.edit(update)
        for server in servers:
            assert data(server) == data(rig.control), server.name


@pytest.mark.parametrize("words, advice", [
    ([X, "CNAME", "s1._domainkey"], f"as s1._domainkey.{FORWARD}"),
    ([f"{X} TXT v=spf1 mx -all"], "in quotes"),
    ([f"{X} TXT v=DMARC1; p=reject"], "in quotes"),
    ([X, "LUA", "A", "f()"], '"types"'),
    ([X, "LUA", "A", "f() " * 70], "split it")],
    ids=["no-TLD", "SPF", "DMARC", "LUA", "long-LUA"])
def test_refusal_says_what_to_do(rig, words, advice):
    daemon, _ = start(rig, "knot")
    with rig.unchanged(data):
        assert advice in daemon.ctl("record", "add", *words, status=3)


@pytest.mark.parametrize("rtype, rdata", [
    ("ALIAS", "cdn.example.net."), ("LUA", SCRIPT)], ids=["ALIAS", "LUA"])
def test_line_of_a_powerdns_type_is_added_again(rig, tmp_path, rtype, rdata):
    daemon, server = start(rig, "pdns", types=["default", rtype])
    daemon.ctl("record", "add", f"{X} 60 {rtype} {rdata}")
    before = data(server)
    line = f"{X} 60 IN {rtype} {rdata}"
    printed = line.replace("'", r"\039")
    assert line in daemon.ctl("dump", FORWARD).splitlines()
    log = syslog_of(lambda: daemon.ctl("record", "delete", line), tmp_path)
    assert [entry.split("removed: ")[1] for entry in log] == [printed]
    assert data(server) != before
    assert printed in daemon.ctl("record", "add", printed)
    assert data(server) == before


def test_programs_get_powerdns_types_in_the_generic_format(rig):
    daemon, source, _ = rig.start("pdns", "bind", sync_zones=[])
    source.add_record("x", "ALIAS", "cdn.example.net")
    source.add_record("y", "LUA", SCRIPT)
    assert "ALIAS cdn.example.net." in daemon.ctl("compare", FORWARD, status=1)
    listed = json.dumps(json.loads(
        daemon.ctl("compare", "--json", FORWARD, status=1)))
    assert r'"type": "TYPE65401", "data": "\\# 17 ' in listed
    plan = daemon.ctl("sync", FORWARD, "--from", source.name, "--dry-run",
                      status=None)
    assert plan.count("update add") == 2
    subprocess.run(["nsupdate"], input=plan, text=True, check=True)


def test_log_has_the_name_as_lookup_spells_it(rig, tmp_path):
    name = rf"a\039b.{FORWARD}"
    daemon, _ = start(rig, "knot", records=f"{name} TXT a\n")
    log = syslog_of(lambda: daemon.ctl("record", "delete", name), tmp_path)
    advice = daemon.ctl("lookup", name, status=None)
    assert re.search('"(removed: .*?)"', advice)[1] in log[0]
