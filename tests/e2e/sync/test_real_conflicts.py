# SPDX-License-Identifier: ISC
"""A difference between real servers that versions cannot resolve is reported
and left unchanged (doc/design/SYNC.md 2, rules 1 and 6)."""
import os
import pty
import re
import subprocess

import pytest

from harness import mux
from harness.real import FORWARD
from harness.real.kea import claim
from harness.real.keys import random_key
from harness.real.kinds import KINDS
from harness.real.rig import QUICK_START
from harness.real.sync_cases import (INTERNAL, KEA_REFUSED, NO_CHANGE,
                                     pass_days_until_stamps_are_purged,
                                     register, share_clock)
from harness.real.zones import STATIC, data
from harness.wait import eventually


# Differences without a version


def test_views_synced_by_mistake_exchange_no_record(rig):
    rig.add("bind")
    internal = rig.add("bind", STATIC + INTERNAL)
    with rig.unchanged():
        daemon = rig.daemon()
        assert daemon.send(*claim("wiki", "guest")) != "NOERROR"
        daemon.wait_state(internal, "conflict")
        assert daemon.send(*claim("wiki", "guest")) == "REFUSED"
        daemon.wait_log("wiki.*ddns-muxctl sync")
        daemon.request_pass()


def test_manual_edits_are_reported_and_left_alone(rig):
    daemon, pdns, bind, knot = rig.start(*KINDS)
    daemon.update(*claim("laptop", "one"))
    pdns.add_record("added", "A", "192.0.2.1")
    bind.edit("delete www AAAA")
    knot.edit("add laptop 600 A 192.0.2.2")
    with rig.unchanged():
        eventually(lambda: daemon.status(pdns)["conflicts"], 3)
        daemon.ctl("status", status=1)
        assert daemon.send(*claim("added", "two")) == "REFUSED"
    # Other names are still updated and repaired.
    expected = data(bind) | {f"other.{FORWARD} 60 A 192.0.2.3"}
    with daemon.without(bind):
        daemon.update("add other 60 A 192.0.2.3")
    eventually(lambda: data(bind), expected)


def test_different_ttl_does_not_block_updates(rig):
    daemon, _, edited = rig.start("pdns", "bind")
    edited.edit("add mail 60 A 192.0.2.25")
    daemon.request_pass()
    daemon.wait_state(edited, "conflict")
    daemon.update("yxrrset mail A", "delete mail A", "add mail 5 A 192.0.2.26")
    rig.wait_and_compare(daemon)


def test_update_with_different_effects_is_a_conflict(rig):
    """BIND ignores a DS without NS, and Knot stores it."""
    daemon, bind, knot = rig.start("bind", "knot")
    daemon.update(f"add orphan 60 DS 1 13 2 {'ab' * 32}")
    assert data(bind) != data(knot)
    with rig.unchanged():
        daemon.request_pass()
        daemon.wait_state(knot, "conflict")


def test_key_causes_no_change_beyond_its_names_and_types(rig):
    acme = random_key("acme.")
    daemon, _, edited = rig.start("pdns", "bind", keys=[
        acme.config(names=["www." + FORWARD], types=["TXT"])])
    with daemon.without_hints(edited):
        edited.edit("add www 3600 AAAA 2001:db8::1", "add www 60 MX 1 mail",
                    "add mail 3600 A 192.0.2.26")
        expected = data(edited) | {f'www.{FORWARD} 300 TXT "token"'}
        daemon.update("yxrrset www AAAA 2001:db8::80",
                      'add www 300 TXT "token"', key=acme)
        daemon.send("yxrrset mail A 192.0.2.25", 'add www 300 TXT "token"',
                    key=acme)
    daemon.wait_state(edited, "conflict")
    eventually(lambda: data(edited), expected)


def test_default_key_cannot_write_what_sync_does_not_compare(rig):
    """The first three crash Knot 3.2; the last would never be repaired."""
    daemon, _ = rig.start("signed-knot")
    for record in ("SOA ns hostmaster 5 1 1 1 1", "NSEC www A",
                   "NSEC3 1 0 0 - 00000000 A", f"CDS 1 13 2 {'ab' * 32}"):
        assert daemon.send(f"add host 60 {record}") == "REFUSED"
    rig.wait_and_compare(daemon)


def test_zone_that_is_empty_on_one_target_from_the_start_is_a_conflict(rig):
    full, empty = rig.add("pdns"), rig.add("knot", "")
    daemon = rig.daemon()
    # Prerequisites protect a name even before the first comparison.
    for case in "check", "foreign-release", "foreign-claim":
        daemon.send(*NO_CHANGE[case][0])
    daemon.wait_state(empty, "conflict")
    for case in "check", "foreign-release", "foreign-claim":
        assert daemon.send(*NO_CHANGE[case][0]) != "NOERROR"
    daemon.request_pass()
    assert data(full) == data(rig.control)
    daemon.sync_from(full)
    rig.wait_and_compare(daemon)


# While a conflict lasts


@pytest.mark.parametrize("edited", [0, pytest.param(1, marks=pytest.mark.slow)],
                         ids=["first", "second"])
def test_client_whose_lease_one_server_lacks_is_refused(rig, edited):
    daemon, *servers = rig.start("pdns", "pdns", **QUICK_START)
    daemon.update(*claim("laptop", "laptop"))
    daemon.wait()
    servers[edited].edit("delete laptop")
    with rig.unchanged():
        results, log = register(rig, daemon, ["laptop"])
    assert results == {"laptop": "ADD_FAILED"}
    assert re.search(KEA_REFUSED, log)


def test_name_deleted_on_the_source_is_free_before_the_next_pass(rig):
    daemon, first, source = rig.start("pdns", "pdns", **QUICK_START,
                                      sync_edits_from="pdns-2")
    daemon.update(*claim("laptop", "previous", "192.0.2.7"))
    daemon.wait()
    with daemon.without_transfers(first, source):
        rig.edit(source, "delete laptop")
        results, _ = register(rig, daemon, ["laptop"])
    assert results == {"laptop": "ADD_SUCCEEDED"}
    rig.control.edit(*claim("laptop", "laptop"))
    rig.converge(daemon)


def test_conflict_remains_when_the_other_server_stops(rig):
    daemon, one, two = rig.start("pdns", "pdns", **QUICK_START)
    two.add_record("db", "A", "192.0.2.5")
    daemon.ctl("verify")
    daemon.wait_state(two, "conflict")
    with one.stopped():
        daemon.update(*claim("pc", "one"))
        daemon.verify()
        assert daemon.status(two)["state"] == "conflict"
        daemon.ctl("wait", "--timeout", "1", two.name, status=1)
    daemon.sync_from(one)
    rig.wait_and_compare(daemon)


def test_conflict_survives_a_removal_for_days(rig, clock):
    """The server that returns is below the floor, as if it were restored."""
    one = rig.add("pdns")
    two = rig.add("pdns", STATIC + "plotter A 192.0.2.9\n")
    share_clock(clock, one, two)
    daemon = rig.daemon(**QUICK_START, sync_edits_from=one.name,
                        popen=clock.popen)
    daemon.ctl("wait", status=1)
    rig.servers.remove(two)
    daemon.reload()
    pass_days_until_stamps_are_purged(rig, daemon, clock)
    rig.servers.append(two)
    with rig.unchanged():
        daemon.reload()
        daemon.ctl("wait", status=1)
        daemon.wait_state(two, "conflict")
        daemon.verify()


@pytest.mark.parametrize("name", ["printer", "*.print", r"o\039neil\032\$\;"],
                         ids=["plain", "wildcard", "shell-characters"])
def test_command_in_a_conflict_resolves_only_that_name(rig, tmp_path, name):
    daemon, one, two = rig.start("knot", "knot", **QUICK_START)
    rig.edit(two, f"add {name} 60 TXT kept")
    daemon.verify()
    _, wrapped = daemon.ctl("status", status=1).split("\n", 1)
    command = re.search(f'"(ddns-muxctl sync \\S+ --from {two.name} [^"]*)"',
                        wrapped)[1]
    one.edit("add scanner 60 A 192.0.2.8")

    wrapper = tmp_path / "ddns-muxctl"
    wrapper.write_text(f'#!/bin/sh\nexec {mux.CTL} -f {daemon.file} "$@"\n')
    wrapper.chmod(0o755)
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal) as stdin:
        keys.write(b"y\n")
        subprocess.run(command, shell=True, stdin=stdin, check=True,
                       env={**os.environ, "PATH": str(tmp_path)},
                       timeout=mux.START_LIMIT)
    assert data(two) == data(rig.control)
    assert data(one) ^ data(two) == {f"scanner.{FORWARD} 60 A 192.0.2.8"}
