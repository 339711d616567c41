# SPDX-License-Identifier: ISC
"""A pass removes a record only on evidence that the source has deleted it
(doc/design/SYNC.md 2, rules 6 and 7). The settings are those of "init"."""
import contextlib
import re
import shlex

import pytest

from harness.host.namespace import free_port
from harness.real import FORWARD, HOST
from harness.real.kea import claim, release, renew
from harness.real.keys import CLIENT_KEY, random_key
from harness.real.kinds import KINDS
from harness.real.rig import QUICK_START
from harness.real.sync_cases import (assert_conflict, host_names,
                                     keep_records_of, wait_repaired)
from harness.real.zones import STATIC, data
from harness.wait import eventually

RECORD_KEY = random_key("ddns-muxctl.").config(sources=HOST)
HOSTS = host_names(range(20))
PRINTER = "add printer 60 A 192.0.2.9"
WRONG_MAIL = "delete mail A", "add mail 3600 A 192.0.2.66"
DAMAGE = *WRONG_MAIL, "delete www AAAA", "add junk 60 A 192.0.2.67"


def additions(names, address):
    return [f"add {name} 60 A {address}" for name in names]


def with_record_key():
    return {"keys": [CLIENT_KEY, RECORD_KEY],
            "listen_udp": f"{HOST}:{free_port()}"}


def record_replace(rig, daemon, name, address):
    daemon.ctl("record", "replace", f"{name}.{FORWARD}", "60", "A", address)
    rig.control.edit(f"delete {name} A", *additions([name], address))


def wait_conflicts(daemon, server, count):
    """Waits until the repairs are done, and only these conflicts are left."""
    def observe():
        daemon.ctl("wait", "--timeout", "55", status=None)
        status = daemon.status(server)
        return status["state"], status["conflicts"]
    eventually(observe, ("conflict", count))


# Edits of another server


def test_edits_while_the_source_is_down_are_conflicts(rig, start_init):
    """The zone is so large that 20 names are no mass deletion."""
    records = STATIC + "".join(f"h{n} 60 A 192.0.2.1\n" for n in range(300))
    daemon, source, other = start_init("pdns", "pdns", records=records,
                                       **with_record_key())
    strays = [f"stray-{name}" for name in HOSTS]
    # The hints arrive before the pass, so no copy matches in their groups.
    with daemon.without_transfers(source):
        with source.stopped():
            daemon.reload()
            for name in HOSTS:
                record_replace(rig, daemon, name, "192.0.2.2")
            rig.edit(other, *additions(strays, "192.0.2.3"))
        daemon.wait_log("20 missed updates delivered")
    wait_conflicts(daemon, source, len(strays))
    assert data(other) == data(rig.control)
    keep_records_of(rig, daemon, other, is_whole_zone=True)


def test_edit_after_an_update_in_the_outage_is_a_conflict(rig, start_init):
    """The source gets the update as a hint, and so seems changed too."""
    daemon, source, other = start_init("pdns", "pdns", **with_record_key())
    with daemon.without_transfers(source):
        with source.stopped():
            record_replace(rig, daemon, "printer", "192.0.2.9")
            rig.edit(other, "add printer 60 A 192.0.2.10")
        daemon.wait_log("1 missed update delivered")
    wait_conflicts(daemon, other, 1)
    keep_records_of(rig, daemon, other)


@pytest.mark.parametrize("cause", ["missing", "cut", "outdated", "both"])
def test_edit_during_a_stop_is_a_conflict(rig, start_init, tmp_path, cause):
    daemon, source, other = start_init("pdns", "pdns")
    path = tmp_path / "summaries"
    outdated = path.read_text()
    rig.edit(source, PRINTER)
    daemon.wait()
    daemon.stop()
    if cause == "missing":
        path.unlink()
    elif cause == "both":
        source.edit("add printer 60 A 192.0.2.11")
    else:
        path.write_text(outdated if cause == "outdated" else outdated[:30])
    rig.edit(other, "add printer 60 A 192.0.2.10")
    with rig.unchanged():
        daemon = rig.restart(daemon)
        assert_conflict(daemon, other)
    keep_records_of(rig, daemon, other)


def test_copy_without_the_record_is_no_evidence(rig, start_init):
    daemon, _, other, _ = start_init(*KINDS)
    daemon.stop()
    rig.edit(other, PRINTER)
    daemon = rig.restart(daemon)
    assert_conflict(daemon, other)
    keep_records_of(rig, daemon, other)


# A source that cannot be trusted


@pytest.mark.parametrize("how", ["restart", "reload", "reloads", "address"])
def test_edits_of_a_clone_are_conflicts(rig, start_init, how):
    daemon, source, other = start_init("pdns", "pdns")
    backup = source.backup()
    daemon.wait()
    clone = rig.add("pdns")
    clone.restore({clone.dir / path.name: content
                   for path, content in backup.items()})
    clone.edit(*DAMAGE)
    if how == "address":
        rig.servers.remove(source)
        clone.name = source.name
    with rig.unchanged():
        if how == "restart":
            daemon.stop()
            daemon = rig.restart(daemon, sync_edits_from=clone.name)
        elif how in ("reload", "address"):
            daemon.reload(sync_edits_from=clone.name)
        else:
            with clone.stopped():
                daemon.reload()
                daemon.reload(sync_edits_from=clone.name)
        wait_conflicts(daemon, other, 3)
    daemon.sync_from(other)
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("kind", KINDS)
def test_damage_of_a_restored_source_is_a_conflict(rig, start_init, kind):
    daemon, source, other = start_init(kind, "pdns")
    intact = source.backup()
    with daemon.without(source):
        source.edit(*DAMAGE)
        damaged = source.backup()
        source.restore(intact)
    for name in HOSTS[:5]:
        daemon.wait()
        daemon.update(*claim(name, name))
    daemon.wait()
    with source.stopped():
        daemon.wait_state(source, "unverified")
        source.restore(damaged)
    wait_conflicts(daemon, source, 3)
    assert data(other) == data(rig.control)

    daemon.stop()
    daemon = rig.restart(daemon)
    wait_conflicts(daemon, source, 3)
    daemon.sync_from(other)
    rig.wait_and_compare(daemon)


def test_loss_of_new_names_stops_the_rest_of_the_accident(rig, start_init,
                                                          tmp_path):
    """The source then matches the outdated summary in most groups."""
    daemon, source, other = start_init("pdns", "pdns")
    path = tmp_path / "summaries"
    outdated, names = path.read_text(), HOSTS[:12]
    for name in names:
        daemon.update(*additions([name], "192.0.2.1"))
    daemon.stop()
    path.write_text(outdated)
    source.edit(*(f"delete {name}" for name in names), *WRONG_MAIL)
    with rig.unchanged():
        wait_conflicts(rig.restart(daemon), other, len(names) + 1)


@pytest.mark.parametrize("is_other_down", [False, True], ids=["up", "down"])
@pytest.mark.parametrize("before, updates", [
    ([], [claim("printer", "guest")]),
    ([], [claim("printer", "guest"), release("printer", "guest")]),
    ([], [additions(["printer"], "192.0.2.10")]),
    ([claim("printer", "guest")], [renew("printer", "guest")])],
    ids=["lease", "ended", "added", "static"])
def test_update_replaces_no_edit_in_conflict(rig, before, updates,
                                             is_other_down):
    """There is no state_dir, so the start makes the edit a conflict."""
    daemon, source, other = rig.quick_start("pdns", "pdns")
    for lines in before:
        daemon.update(*lines)
    daemon.wait()
    daemon.stop()
    rig.edit(source, "delete printer", PRINTER)
    with other.stopped() if is_other_down else contextlib.nullcontext():
        daemon = rig.restart(daemon)
        daemon.verify()
        daemon.reload()
    wait_conflicts(daemon, source, 1)
    daemon.verify()
    with source.stopped():
        for lines in updates:
            assert daemon.send(*lines) == "NOERROR"
    wait_conflicts(daemon, source, 1)
    keep_records_of(rig, daemon, source)


def test_older_dump_on_the_source_needs_no_operator(rig, start_init):
    """A reload has discarded the baseline, and the dump has no right."""
    daemon, source, _ = start_init("bind", "pdns")
    text = daemon.ctl("dump", FORWARD)
    daemon.update("delete mail", "delete www A", "add www 60 A 192.0.2.1")
    daemon.wait()
    with source.stopped():
        daemon.reload()
        source.restore({source.dir / f"{FORWARD}zone": text.encode()})
    rig.converge(daemon)


# Edits of the source that need no operator

EDITS = *WRONG_MAIL, "delete www AAAA", PRINTER


@pytest.mark.parametrize("kind", KINDS)
def test_edit_during_a_stop_is_copied(rig, start_init, kind):
    daemon, source, _ = start_init(kind, "pdns")
    daemon.stop()
    rig.edit(source, *EDITS)
    rig.wait_and_compare(rig.restart(daemon))


def test_edit_before_a_reload_is_copied(rig, start_init):
    daemon, source, other = start_init("pdns", "pdns")
    with daemon.without_transfers(source, other):
        rig.edit(source, *EDITS)
        daemon.reload()
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("how", ["reload", "crash"])
def test_edit_during_an_outage_is_copied(rig, start_init, how):
    daemon, source, other = start_init("pdns", "pdns")
    with other.stopped():
        daemon.update(*claim("laptop", "one"))
        rig.edit(source, *EDITS)
        daemon.verify()
        if how == "reload":
            daemon.reload()
        else:
            daemon.kill()
            daemon = rig.restart(daemon)
        daemon.update(*claim("phone", "two"))
        rig.edit(source, "delete deep.below.empty")
        daemon.verify()
    rig.wait_and_compare(daemon)


def test_second_edit_in_an_outage_of_a_third_is_copied(rig, start_init):
    daemon, source, other, third = start_init("pdns", "pdns", "knot")
    with third.stopped():
        rig.edit(source, *WRONG_MAIL)
        daemon.verify()
        wait_repaired(rig, other)
        daemon.verify()
        with daemon.without_transfers(source, other):
            rig.edit(source, "delete mail A")
            daemon.reload()
        wait_repaired(rig, other)
    rig.wait_and_compare(daemon)


def test_edit_after_an_update_in_an_outage_is_copied(rig, start_init):
    daemon, source, other = start_init("pdns", "pdns", **with_record_key())
    with daemon.without_transfers(other):
        with other.stopped():
            record_replace(rig, daemon, "printer", "192.0.2.8")
            rig.edit(source, "delete printer", PRINTER)
        daemon.wait_log("1 missed update delivered")
    wait_repaired(rig, other)


# The advice of the status


def test_update_during_a_first_conflict_reaches_the_source(rig):
    """Kea replaces a PTR record without any prerequisite."""
    source = rig.add("pdns")
    rig.add("knot", "")
    daemon = rig.daemon(**QUICK_START, sync_edits_from=source.name)
    daemon.wait_state(source, "conflict")
    daemon.verify()
    daemon.update(*WRONG_MAIL)
    daemon.sync_from(source)
    rig.wait_and_compare(daemon)


def test_record_keeps_both_sides_of_a_first_start(rig):
    """doc/EVERYDAY.md 4. One name differs, and the source alone has another."""
    own = "nas A 192.0.2.8\n"
    source = rig.add("pdns", STATIC + own)
    rig.add("bind", STATIC.replace("192.0.2.25", "192.0.2.26"))
    daemon = rig.daemon(**QUICK_START, sync_edits_from=source.name,
                        **with_record_key())
    wait_conflicts(daemon, source, 2)
    for name, address in ("mail", "192.0.2.26"), ("nas", "192.0.2.8"):
        daemon.ctl("record", "add", f"{name}.{FORWARD}", "3600", "A", address)
        rig.control.edit(f"add {name} 3600 A {address}")
    rig.wait_and_compare(daemon)


@pytest.mark.parametrize("owners", [[0, 1], [0, 0, 2], [1, 1, 1, 2]], ids=str)
def test_advice_keeps_the_names_of_all_servers(rig, owners):
    """At a first start, the servers with these indexes have one more name."""
    def run_first_command():
        daemon.ctl("wait", "--timeout", "55", status=None)
        found = re.search(r'run "ddns-muxctl (sync [^"]*)"',
                          daemon.status(rig.servers[0])["reason"] or "")
        if found:
            daemon.ctl(*shlex.split(found[1]), "--yes")

    def own_records(index):
        return "".join(f"{name} A 192.0.2.9\n"
                       for name, owner in zip(HOSTS, owners) if owner == index)

    servers = range(max(owners) + 1)
    rig.control = rig.launch("bind", "control",
                             STATIC + "".join(map(own_records, servers)))
    for index in servers:
        rig.add("pdns", STATIC + own_records(index))
    daemon = rig.daemon(**QUICK_START, sync_edits_from=rig.servers[0].name)
    for _ in owners:
        run_first_command()
    rig.wait_and_compare(daemon)
