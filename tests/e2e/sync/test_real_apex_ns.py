# SPDX-License-Identifier: ISC
"""The NS records of the zone itself are not copied, but a change on the edit
source is a conflict (doc/design/SYNC.md 6)."""
import threading

import pytest

from harness.mux import ENDLESS_MS
from harness.real import FORWARD
from harness.real.keys import CLIENT_KEY
from harness.wait import TIMEOUT_S

ADD = f"add {FORWARD} 3600 NS new.example.net."
DELETE = f"delete {FORWARD} NS new.example.net."


@pytest.fixture
def site_with_own_ns(rig, tmp_path):
    """The second server has always had one more NS record."""
    rig.add("pdns")
    rig.add("bind").edit(f"add {FORWARD} 3600 NS own.example.net.")
    return rig.quick_start(state_dir=str(tmp_path))


def assert_conflict(daemon, server):
    assert "conflict" in daemon.ctl("wait", "--timeout", "55", status=1)
    daemon.wait_problem(server, "the zone's NS records have changed on pdns-1")


def test_change_is_a_conflict_until_it_is_reverted_or_repeated(
        rig, site_with_own_ns):
    daemon, source, other = site_with_own_ns
    for edit, server, remedy in ((ADD, source, DELETE), (ADD, other, ADD),
                                 (DELETE, other, DELETE)):
        source.edit(edit)
        with rig.unchanged():
            assert_conflict(daemon, other)
        assert "new.example.net." in daemon.ctl("compare", FORWARD, status=1)
        server.edit(remedy)
        daemon.wait()


def test_conflict_outlasts_a_reload_and_a_restart(rig, site_with_own_ns):
    daemon, source, other = site_with_own_ns
    daemon.stop()
    source.edit(ADD)
    daemon = rig.restart(daemon)
    assert_conflict(daemon, other)
    daemon.reload()
    assert_conflict(daemon, other)
    daemon.kill()
    assert_conflict(rig.restart(daemon), other)


def test_intended_difference_is_accepted_as_the_manual_says(
        rig, site_with_own_ns, tmp_path):
    daemon, source, other = site_with_own_ns
    source.edit(ADD)
    assert_conflict(daemon, other)
    daemon.stop()
    (tmp_path / "summaries").unlink()
    rig.restart(daemon).wait()


def test_updates_reach_a_slow_server_in_spite_of_a_pass(rig):
    """The first write is held, so the second update needs a hint."""
    daemon, _, slow = rig.quick_start(
        "pdns", "knot", keys=[CLIENT_KEY.config(types=["default", "NS"])],
        timeout_ms=ENDLESS_MS)
    link, is_released = daemon.links[slow], threading.Event()

    def hold():
        link.on_write = None
        is_released.wait(TIMEOUT_S)

    link.on_write = hold
    daemon.update(ADD)
    daemon.update(f"add {FORWARD} 3600 NS other.example.net.")
    daemon.verify()
    is_released.set()
    daemon.wait_log(f"update .* {slow.name}=not-sent")
    rig.wait_and_compare(daemon)


def test_update_that_arrives_between_two_transfers_is_no_conflict(rig):
    daemon, _, slow = rig.quick_start(
        "pdns", "bind", keys=[CLIENT_KEY.config(types=["default", "NS"])],
        timeout_ms=ENDLESS_MS, sync_zones=[FORWARD])
    link, is_released = daemon.links[slow], threading.Event()
    link.on_write = lambda: is_released.wait(TIMEOUT_S)
    second = link.transfers + 2

    def release(_):
        if link.transfers == second:
            is_released.set()
            daemon.wait_log(f"update .* {slow.name}=NOERROR")

    link.on_transfer = release
    daemon.update(ADD)
    daemon.verify()
    rig.wait_and_compare(daemon)
    assert not daemon.log.find("conflict")
