# SPDX-License-Identifier: ISC
"""A loss of many names on the source is held for the operator, and not copied
(doc/design/SYNC.md 2, rule 7)."""
import functools
import re

import pytest

from harness import mux
from harness.real import FORWARD
from harness.real.kea import claim, leases, release
from harness.real.kinds import restrict_types
from harness.real.server import reconfigure
from harness.real.sync_cases import (KEA_REFUSED, LEASES, MANY_LEASES, NO_RIGHT,
                                     assert_edits_are_replicated, delete_leases,
                                     host_names, load_zone, register,
                                     status_text)
from harness.real.zones import STATIC, data
from harness.wait import eventually


def delete_all_addresses(server):
    server.sql("DELETE FROM records WHERE type = 'A'")


def load_truncated_zone(server):
    """The file ends after the records of ddns-mux and some of the leases."""
    lines = sorted(server.axfr(), key=lambda rr: ("_ddns-mux" not in rr, rr))
    load_zone(server, "\n".join(lines[:30]) + "\n")


@pytest.mark.parametrize("lose,reason", [
    (functools.partial(load_zone, records=STATIC.replace(
        "192.0.2.25", "192.0.2.24") + "retired A 192.0.2.1\n"), "is different"),
    (delete_all_addresses, NO_RIGHT), (load_truncated_zone, NO_RIGHT)],
    ids=["old-zone-file", "all-addresses", "truncated-load"])
def test_loss_on_the_source_is_held_for_the_operator(rig, lose, reason):
    """It stays held when new leases have made it a small part of the zone."""
    daemon, source, healthy = rig.quick_start("pdns", "pdns",
                                              records=STATIC + LEASES)
    daemon.update(*claim("pc", "one"))
    daemon.wait()
    lose(source)
    daemon.ctl("verify")
    daemon.wait_reason(source, reason)
    # A further pass can show the source as "being refilled" for a moment.
    eventually(lambda: reason in " ".join(
        daemon.ctl("status", status=1).split()), True)

    for first in range(0, 900, 300):
        daemon.update(*(f"add new{first + n} 60 A 192.0.2.1"
                        for n in range(300)))
    daemon.reload()
    daemon.verify()
    assert reason in daemon.status(source)["reason"]
    assert data(healthy) == data(rig.control)
    daemon.sync_from(healthy)
    assert_edits_are_replicated(rig, daemon, source)


def test_loss_is_held_while_the_source_refuses_its_new_marker(rig):
    """The deletions that are left would pass for an ordinary edit."""
    daemon, source, healthy = rig.quick_start("knot", "knot",
                                              records=leases(20))
    restrict_types(source, "A", stamps=False)
    source.edit(*(f"delete h{n} A" for n in range(20)))
    daemon.ctl("verify")
    daemon.wait_state(healthy, "conflict")
    source.edit(*(f"add h{n} 600 A 192.0.2.100" for n in range(15)))
    reconfigure(source)
    daemon.ctl("verify")
    eventually(lambda: " edits" in str(source.axfr()), False)
    daemon.verify()
    assert data(healthy) == data(rig.control)


def test_limit_is_a_tenth_of_a_signed_zone(rig):
    """PowerDNS interleaves the names when it transfers a signed zone."""
    daemon, source, healthy = rig.quick_start("signed-pdns", "signed-pdns",
                                              records=leases(1000))
    delete_leases(daemon, source, 102)
    assert data(healthy) == data(rig.control)


def test_loss_of_leases_with_their_stamps_counts_as_deletions(rig):
    """The static records alone are less than a tenth of the zone."""
    daemon, source, healthy = rig.quick_start("pdns", "pdns")
    daemon.update(*(f"add new{n} 60 A 192.0.2.1" for n in range(300)))
    daemon.wait()
    load_zone(source, "".join(f"{line}\n" for line in source.axfr()
                              if line.startswith("_ddns-mux.")))
    daemon.ctl("verify")
    daemon.wait_reason(source, f"--from {healthy.name}")
    assert data(healthy) == data(rig.control)


@pytest.mark.parametrize("fault, ended", [
    ("down", 20), ("reloaded", 20), ("restored", 20),
    pytest.param("down", 140, marks=pytest.mark.slow),
    pytest.param("restored", 140, marks=pytest.mark.slow)])
def test_leases_that_end_during_an_outage_are_no_mass_deletion(rig, fault,
                                                               ended):
    daemon, source, other = rig.quick_start("pdns", "pdns", records=MANY_LEASES)

    def end_leases():
        for name in host_names(range(ended)):
            daemon.update(*release(name, name))
    if fault == "restored":
        backup = other.backup()
        daemon.wait()
        end_leases()
        daemon.wait()
    with other.stopped():
        if fault == "restored":
            other.restore(backup)
        else:
            end_leases()
        if fault == "reloaded":
            daemon.reload()  # which discards the hints
        rig.edit(source, "delete www AAAA")
    rig.converge(daemon)
    rig.edit(source, "add printer 60 A 192.0.2.9")
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("observer", ["other-mux", "reloaded"])
def test_mass_deletion_is_reported_for_the_whole_zone(rig, observer):
    daemon, source, other = rig.quick_start("pdns", "pdns", records=MANY_LEASES)
    second, *_ = rig.quick_start()
    with second.without_transfers(source, other):
        delete_leases(daemon, source, 30)
    if observer == "reloaded":
        daemon.reload()
    reporter = daemon if observer == "reloaded" else second
    reporter.verify()
    text = status_text(reporter)
    assert "30 names are on pdns-2 but not on pdns-1" in text
    assert set(re.findall(r'"(ddns-muxctl sync [^"]*)"', text)) == {
        f"ddns-muxctl sync {FORWARD} --from {server.name}"
        for server in rig.servers}


def test_new_clients_are_registered_during_a_mass_deletion(rig):
    """More clients return than Kea has requests in flight. There is no
    deadline, because PowerDNS is slow to apply a burst."""
    daemon, source, other = rig.quick_start("pdns", "pdns", records=MANY_LEASES,
                                            **mux.NO_DEADLINE)
    delete_leases(daemon, source, 50)
    returning, new = host_names(range(35)), host_names(range(150, 155))
    results, log = register(rig, daemon, returning + new)
    assert results == {**dict.fromkeys(returning, "ADD_FAILED"),
                       **dict.fromkeys(new, "ADD_SUCCEEDED")}
    assert len(re.findall(KEA_REFUSED, log)) == len(returning)
    assert f"--from {other.name}" in status_text(daemon)
    daemon.wait_state(source, "conflict")

    for name in new:
        rig.control.edit(*claim(name, name))
    daemon.sync_from(other)
    rig.wait_and_compare(daemon)
