# SPDX-License-Identifier: ISC
"""Edits that a pass must keep as a conflict, and those that need no operator
(doc/design/SYNC.md 2, rule 6). The settings are those of the quick start."""
import json
import re
import resource

import pytest

from harness.real import FORWARD
from harness.real.bookkeeping import stamp_owner
from harness.real.kea import claim
from harness.real.kinds import KINDS
from harness.real.sync_cases import (assert_conflict, host_names,
                                     keep_records_of, load_zone)
from harness.real.zones import data, zone_at_start
from harness.wait import eventually

STRAY = "add stray 60 A 192.0.2.1"
MAIL = f"mail.{FORWARD} 3600 A 192.0.2.25"


@pytest.mark.parametrize("is_wanted", [False, True], ids=["undo", "keep"])
@pytest.mark.parametrize("kind,edit", [
    ("pdns", [STRAY]),
    ("pdns", ["delete mail A", "add mail 3600 A 192.0.2.2"]),
    ("bind", ["add mail 3600 A 192.0.2.2"]),
    ("knot", ["delete mail A", "add mail 60 A 192.0.2.25"]),
    ("bind", ["delete mail", "add mail 60 CNAME www"])],
    ids=["new", "changed", "second", "ttl", "alias"])
def test_edit_of_another_target_is_a_conflict(rig, start_init, kind, edit,
                                              is_wanted):
    daemon, source, other = start_init("pdns", kind)
    other.edit(*edit)
    with rig.unchanged():
        assert_conflict(daemon, other)
    if is_wanted:
        rig.control.edit(*edit)
    keep_records_of(rig, daemon, other if is_wanted else source)


def test_conflict_ends_when_the_source_gets_the_record(rig, start_init):
    daemon, source, other = start_init("pdns", "pdns")
    other.edit(STRAY)
    assert_conflict(daemon, other)
    rig.edit(source, STRAY)
    rig.wait_and_compare(daemon)
    assert not daemon.removed(other)


def test_edits_of_one_name_on_both_sides_are_kept(rig, start_init):
    daemon, source, other = start_init("pdns", "pdns")
    with daemon.without_transfers(source, other):
        source.edit("add stray 60 A 192.0.2.2")
        rig.edit(other, STRAY)
    with rig.unchanged():
        assert_conflict(daemon, other)
    keep_records_of(rig, daemon, other)


def test_name_from_an_outage_of_a_third_server_is_protected(rig, start_init):
    daemon, source, other, third = start_init("pdns", "pdns", "knot")
    with daemon.without(third):
        source.edit("add stray 60 A 192.0.2.2")
        daemon.verify()
        eventually(lambda: data(other), data(source))
        daemon.verify()
        rig.edit(other, "delete stray", STRAY)
        daemon.verify()
        daemon.wait_state(other, "conflict")
    daemon.wait_state(third, "conflict")
    keep_records_of(rig, daemon, other)


def test_many_stray_records_stop_no_edit_of_the_source(rig, start_init):
    daemon, source, other = start_init("pdns", "pdns")
    names = host_names(range(30))
    rig.edit(other, *(f"add {name} 60 A 192.0.2.1" for name in names))
    assert_conflict(daemon, other, len(names))
    rig.edit(source, "delete mail A")
    daemon.verify()
    eventually(lambda: data(other), data(rig.control))


@pytest.mark.parametrize("how", ["restored", "moved"])
def test_source_gets_the_right_beside_a_stray_record(rig, start_init, how):
    daemon, source, other, third = start_init("pdns", "pdns", "knot")
    rig.edit(other, STRAY)
    assert_conflict(daemon, other)
    if how == "restored":
        source.wipe()
    else:
        source = third
        daemon.reload(sync_edits_from=source.name)
    daemon.verify()
    eventually(lambda: any(line.endswith(' edits"') for line in source.axfr()),
               True)
    rig.edit(source, "delete mail A", "add printer 60 A 192.0.2.9")
    daemon.verify()
    eventually(lambda: data(other), data(rig.control))
    keep_records_of(rig, daemon, other)


def test_edit_at_the_name_of_a_lease_is_undone_and_reported(start_init):
    def problems():
        report = json.loads(daemon.ctl("--json", "status", status=None))
        return [(row["name"], row["cause"]) for row in report["problems"]]
    daemon, _, other = start_init("pdns", "pdns")
    daemon.update(*claim("pc", "one"))
    daemon.wait()
    other.edit("add pc 60 TXT room")
    daemon.wait()
    eventually(lambda: daemon.removed(other), {f'pc.{FORWARD} 60 TXT "room"'})
    eventually(problems, [(f"pc.{FORWARD}", "edit_undone")])


# While ddns-mux does not watch


@pytest.mark.parametrize("kind", KINDS)
def test_edit_is_kept_when_the_box_of_the_source_returns(rig, start_init, kind):
    daemon, source, other = start_init("pdns", kind)
    daemon.kill()
    with source.stopped():
        rig.edit(other, STRAY)
    daemon = rig.restart(daemon)
    assert_conflict(daemon, other)
    keep_records_of(rig, daemon, other)


# These names share their digest in a summary with the name stray.
NEIGHBOURS = [name for name in host_names(range(200))
              if stamp_owner(name)[0] == stamp_owner("stray")[0]]


@pytest.mark.parametrize("name", ["printer", NEIGHBOURS[0]])
def test_edits_on_both_sides_are_told_apart_after_a_kill(rig, start_init, name):
    daemon, source, other = start_init("pdns", "pdns")
    daemon.kill()
    other.edit(STRAY)
    rig.edit(source, "delete mail A", f"add {name} 60 A 192.0.2.9")
    daemon = rig.restart(daemon)
    daemon.wait_state(other, "conflict")
    rig.edit(source, STRAY)
    rig.wait_and_compare(daemon)
    assert daemon.removed(other) == {MAIL}


def test_many_stray_records_protect_those_that_get_no_pin(rig, start_init):
    """Leases get no pin, but with the other names they are a mass deletion."""
    daemon, _, other = start_init("pdns", "pdns")
    daemon.kill()
    for name in host_names(range(8)):
        other.edit(*claim(f"pc-{name}", name), f"add {name} 60 A 192.0.2.1")
    with rig.unchanged():
        assert_conflict(rig.restart(daemon), other, 16)


def test_open_conflict_does_not_keep_the_cache_outdated(rig, start_init):
    daemon, source, other = start_init("pdns", "pdns")
    rig.edit(other, STRAY)
    rig.edit(source, f"add {NEIGHBOURS[0]} 60 A 192.0.2.9")
    daemon.verify()
    eventually(lambda: data(source) - data(other), set())
    daemon.verify()
    daemon.stop()
    rig.edit(source, f"delete {NEIGHBOURS[0]}")
    daemon = rig.restart(daemon)
    eventually(lambda: data(other), data(rig.control))
    keep_records_of(rig, daemon, other)


def test_deletions_during_a_stop_need_no_operator(rig, start_init):
    daemon, source, other = start_init("pdns", "pdns")
    daemon.update(*claim("pc", "one"))
    daemon.wait()
    daemon.kill()
    rig.edit(source, "delete pc", "delete www AAAA")
    other.edit("delete mail")
    rig.wait_and_compare(rig.restart(daemon))


@pytest.mark.parametrize("how", ["reload", "restart", "purge"])
def test_edit_is_kept_when_sync_is_turned_on_again(rig, start_init, tmp_path,
                                                   how):
    """Nobody has run "unmark". Clients and both servers change the zone."""
    daemon, source, other = start_init("pdns", "pdns")
    settings = {name: daemon.settings.pop(name)
                for name in ("sync_zones", "sync_edits_from")}
    daemon.reload()
    daemon.update(*claim("pc", "one"))
    for server in rig.all_servers:
        server.edit(f"add {NEIGHBOURS[0]} 60 A 192.0.2.9")
    rig.edit(other, STRAY, *claim("laptop", "two"))
    if how == "reload":
        daemon.reload(**settings)
    else:
        daemon.stop()
        if how == "purge":
            (tmp_path / "summaries").unlink()
        daemon = rig.restart(daemon, **settings)
    assert_conflict(daemon, other, 2)
    keep_records_of(rig, daemon, other, is_whole_zone=True)


# The cache


def summary_of_zone(path):
    return re.search(rf"(?m)^{FORWARD}( \w+){{33,}}$", path.read_text())


@pytest.mark.parametrize("damage", [
    lambda text: "", lambda text: text[:100], lambda text: text[:-4],
    lambda text: text.replace("summaries1", "summaries2"),
    lambda text: text.replace(FORWARD, "\0"),
    lambda text: text.replace(" ", " x"),
    lambda text: text.replace(FORWARD, "x" * 9999)],
    ids=["empty", "cut", "no-end", "version", "name", "digest", "long"])
def test_damaged_cache_is_replaced(rig, start_init, tmp_path, damage):
    daemon, source, _ = start_init("pdns", "pdns")
    daemon.kill()
    path = tmp_path / "summaries"
    path.write_text(damage(path.read_text()))
    daemon = rig.restart(daemon)
    daemon.wait()
    rig.edit(source, "delete mail A")
    rig.wait_and_compare(daemon)
    assert daemon.log.find("summaries: not a valid cache")
    assert summary_of_zone(path)


def test_full_disk_keeps_the_previous_cache(rig, start_init, tmp_path):
    daemon, source, _ = start_init("pdns", "pdns")
    path = tmp_path / "summaries"
    before = path.read_text()
    _, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.prlimit(daemon.pid, resource.RLIMIT_FSIZE, (100, hard))
    rig.edit(source, "add mail 60 TXT new")
    daemon.update(*claim("pc", "one"))
    rig.wait_and_compare(daemon)
    daemon.wait_log("state_dir.*summaries")
    assert path.read_text() == before

    resource.prlimit(daemon.pid, resource.RLIMIT_FSIZE, (hard, hard))
    eventually(lambda: path.read_text() != before, True)
    daemon.kill()
    # Only the new file shows that this record is not a stray one.
    rig.edit(source, "delete mail TXT")
    rig.wait_and_compare(rig.restart(daemon))


# The format summaries1, for a zone that has only MAIL.
STORED = f"""\
summaries1
example.org.{" 1" * 13} 73f5900b{" 1" * 18} ee714e5d 3a3d09bf 1
2.0.192.in-addr.arpa.{" 1" * 32} ee714e5d d99b7ba5 1
end
"""


def test_stored_cache_opens(rig, tmp_path):
    """Without the digests, the deletion would be a conflict."""
    daemon, source, _ = rig.quick_start("pdns", "pdns", records=MAIL + "\n")
    daemon.stop()
    (tmp_path / "summaries").write_text(STORED)
    rig.edit(source, "delete mail A")
    rig.wait_and_compare(rig.restart(daemon, state_dir=str(tmp_path)))


# Zone files


@pytest.mark.parametrize("name", ["printer", "mail"], ids=["added", "changed"])
def test_edit_of_an_old_listing_is_kept(rig, start_init, name):
    daemon, source, other = start_init("pdns", "pdns")
    listing = source.axfr() - zone_at_start(FORWARD)
    other.wipe()  # its fill raises the floor, as a week's checkpoints would
    daemon.update(*claim("pc", "one"))
    rig.wait_and_compare(daemon)
    kept = [line for line in listing if not line.startswith(f"{name}.")]
    load_zone(source, "\n".join([*kept, f"{name} 60 A 192.0.2.9\n"]))
    rig.control.edit(f"delete {name}", f"add {name} 60 A 192.0.2.9")
    assert_conflict(daemon, source)
    keep_records_of(rig, daemon, source)
