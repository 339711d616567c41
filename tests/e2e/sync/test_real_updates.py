# SPDX-License-Identifier: ISC
"""Updates of a synced zone on real servers (doc/design/SYNC.md 2, rule 3)."""
import socket

import dns.query
import pytest

from harness.real import CHILD, FORWARD
from harness.real.bookkeeping import stamp
from harness.real.kea import (KeaD2, claim, dhcid_text, name_change, release,
                              renew)
from harness.real.keys import CLIENT_KEY
from harness.real.kinds import KINDS
from harness.real.messages import make_update
from harness.real.server import DnsServer
from harness.real.sync_cases import (INTERNAL, NO_CHANGE, SIGNED_KINDS,
                                     cold_start)
from harness.real.zones import STATIC, serial
from harness.wait import TIMEOUT_S, eventually

KEA_TIMEOUT_MS = 4000  # as exported


# RCODEs and stamps


@pytest.mark.core(every=2)
@pytest.mark.parametrize("kinds", [SIGNED_KINDS, ("inline-bind",) * 2],
                         ids=["signed", "inline-signed"])
def test_rapid_updates_of_one_name_get_the_right_rcodes(rig, kinds):
    """Each update reads its predecessor's stamp, despite caches and signers."""
    daemon, *_ = rig.start(*kinds, require_confirmation="all")
    updates = [claim("desk", "one"), renew("desk", "one"),
               release("desk", "one")] * 10
    with socket.create_connection(daemon.tcp, TIMEOUT_S) as tcp:
        for lines in updates:
            dns.query.send_tcp(tcp, make_update(CLIENT_KEY, lines))
        with tcp.makefile("rb") as stream:
            rcodes = [stream.read(int.from_bytes(stream.read(2), "big"))[3] & 15
                      for _ in updates]
    assert rcodes == [0] * len(updates)
    rig.wait_and_compare(daemon)


@pytest.mark.core
def test_lag_of_inline_signing_is_no_missed_update(rig):
    daemon, *_ = rig.start("bind", "inline-bind")
    for server in rig.servers:
        daemon.wait_log(f"{server.name}: in sync")
    before = len(daemon.log.lines)
    for name in (f"h{n}" for n in range(40)):
        for step in claim, release:
            assert daemon.send(*step(name, name)) == "NOERROR"
    assert not any("in sync" in line for line in daemon.log.lines[before:])
    rig.wait_and_compare(daemon)


@pytest.mark.core
def test_lag_of_inline_signing_fails_no_update_in_an_outage(rig):
    daemon, _, other = rig.start("inline-bind", "bind")
    with daemon.without(other):
        for name in (f"h{n}" for n in range(40)):
            for step in claim, release:
                assert daemon.send(*step(name, name)) == "NOERROR"
    rig.wait_and_compare(daemon)


def test_guard_that_fails_on_one_server_is_no_warning(rig):
    """Another write reaches that server between our read and our write."""
    daemon, _, other = rig.start("knot", "knot")
    link = daemon.links[other]

    def overtake():
        link.on_update = None
        other.edit("add " + stamp("laptop", 60).strip())
    link.on_update = overtake
    daemon.update("add laptop 60 A 192.0.2.100")
    daemon.wait_log("RCODE mismatch")
    assert not daemon.log.find("warning: .*RCODE mismatch")
    rig.wait_and_compare(daemon)


# Messages that change nothing


@pytest.mark.parametrize("case", NO_CHANGE)
def test_empty_target_causes_no_deletion(rig, case):
    """The message arrives before the new target can be filled."""
    daemon, *_ = rig.start("pdns", "bind")
    empty = rig.add("pdns", "")
    daemon.target_groups()
    daemon.links[empty].transfer_gate.clear()
    daemon.reload()
    lines, rcode = NO_CHANGE[case]
    daemon.update(*lines, rcode=rcode)
    daemon.links[empty].transfer_gate.set()
    rig.wait_and_compare(daemon)


def test_prerequisites_alone_write_nothing(rig):
    daemon, *_ = rig.start(*KINDS)
    with rig.unchanged(DnsServer.axfr), rig.unchanged(serial):
        daemon.update("yxrrset mail A 192.0.2.25")
        daemon.update(*release("www", "non-owner"), rcode="NXRRSET")
        daemon.update(*claim("www", "non-owner"), rcode="YXDOMAIN")
        daemon.wait()


# Targets that are stale, distant or down


def test_distant_targets_get_the_update(rig):
    daemon, *_ = rig.start("pdns", "knot", client_deadline_ms=400)
    for link in daemon.links.values():
        link.delay_s = 0.28
    daemon.update(*claim("laptop", "one"))
    for link in daemon.links.values():
        link.delay_s = 0
    rig.wait_and_compare(daemon)


def test_clients_that_ask_before_the_only_server_starts_are_registered(
        rig, tmp_path):
    """The other server is switched off, which takes timeout_ms to notice."""
    daemon, local, other = rig.quick_start("pdns", "pdns")
    daemon.stop()
    daemon = cold_start(rig, {local: "refused", other: "silent"})
    kea = rig.stack.enter_context(
        KeaD2(tmp_path, CLIENT_KEY, daemon.udp[1], KEA_TIMEOUT_MS))
    for n in range(6):
        kea.send(name_change("add", f"pc{n}", f"pc{n}.{FORWARD}",
                             f"192.0.2.{100 + n}"))
    eventually(lambda: "accepted" in daemon.ctl("stats"), True)
    daemon.links[local].is_cut = False
    eventually(lambda: len(kea.results()), 6)
    assert list(kea.results().values()) == [["ADD_SUCCEEDED"]] * 6
    assert not daemon.log.find("timed out twice")


# Sizes


def test_300_names_with_two_records_fit_one_update(rig):
    """From the second time on, the prerequisites carry the old stamps."""
    daemon, *targets = rig.start(*KINDS, require_confirmation="all")
    names = [f"workstation-{n}" for n in range(300)]
    links = daemon.links.values()
    # A pass would send repairs to a target that is still applying the update.
    with daemon.without_transfers(*targets):
        for iteration in "12":
            before = [link.updates for link in links]
            daemon.update(*(line for name in names for line in (
                f"add {name} 60 A 192.0.2.{iteration}",
                f"add {name} 60 {dhcid_text(name)}")))
            assert [link.updates - 1 for link in links] == before
    rig.wait_and_compare(daemon)


def test_update_too_large_for_its_stamps_is_refused_whole(rig):
    daemon, *_ = rig.start("bind", "knot")
    assert daemon.send(*(f"add h{n} 60 A 192.0.2.1"
                         for n in range(1000))) == "REFUSED"
    daemon.wait_log("too large for a synced zone")
    rig.wait_and_compare(daemon)


def test_name_with_more_types_than_a_stamp_lists_is_repaired(rig):
    daemon, _, stale = rig.start("bind", "knot")
    with daemon.without_hints(stale):
        for n in range(12):
            daemon.update(rf"add www 60 TYPE{65280 + n} \# 1 00")
    rig.converge(daemon)


# Zones that are not synced


def test_plain_forwarding_moves_no_record_between_views(rig):
    external = rig.add("bind")
    internal = rig.add("bind", STATIC + INTERNAL)
    before = internal.axfr()
    daemon, *_ = rig.start(sync_zones=[])
    assert daemon.send(*claim("wiki", "guest")) == "YXDOMAIN"
    rig.control.edit(*claim("wiki", "guest"))
    daemon.wait()
    assert external.axfr() == rig.control.axfr()
    assert internal.axfr() == before
    daemon.wait_log("warning: .*YXDOMAIN")
    for link in daemon.links.values():
        # The client's update, and the check that "wait" requested
        assert (link.updates, link.transfers) == (2, 0)


def test_child_of_a_synced_zone_is_not_synced(rig):
    daemon, holder, stale = rig.start("pdns", "knot")
    before = stale.axfr(CHILD)
    with daemon.without(stale):
        daemon.update(*claim("laptop", "one"), zone=CHILD)
    rig.wait_and_compare(daemon)
    assert holder.axfr(CHILD) == rig.control.axfr(CHILD)
    assert stale.axfr(CHILD) == before
