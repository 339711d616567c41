# SPDX-License-Identifier: ISC
"""How long the daemon remembers an update that a target has missed outside
sync_zones, and the file in which it does so."""
import pytest

from harness.mux import SHORT_MS
from harness.mux.missed import missed, wait_missed
from harness.real.messages import send_update
from harness.scripted.sync import SYNCED, apply, fqdn, zone_server
from harness.wire import GOLDEN_KEY, ZONE, Key, address
from harness.wire.kea_updates import REVERSE

PC = f"{fqdn('pc')}. 60 A 192.0.2.1"  # the record that miss() adds
RECORD_KEY = Key("ddns-muxctl.", b"R" * 32)
# Later versions must still be able to read this format.
MISSED1 = """\
missed1
mem-1 2.0.192.in-addr.arpa. 1
mem-2 example.test. 3
mem-2 a\\032b.test. 4294967296
"""


@pytest.fixture(name="file")
def fixture_file(tmp_path):
    return tmp_path / "missed"


@pytest.fixture(name="plain")
def fixture_plain(start, tmp_path):
    """Like start, with a state_dir. A comparison that finds a difference waits
    for timeout_ms, so that is lowered."""
    def enter(servers, keys=(GOLDEN_KEY,)):
        daemon = start([server.config(timeout_ms=SHORT_MS)
                        for server in servers], keys,
                       control_socket=True, state_dir=str(tmp_path))
        daemon.ctl("wait")
        return daemon
    return enter


def keys_of_init(*zones):
    """As after "init --no-sync", only the client's key lists the zones."""
    return [GOLDEN_KEY.config(zones=list(zones)), RECORD_KEY]


def miss(daemon, zones=(ZONE,)):
    """Lets mem-2 miss one update of each zone."""
    expected = missed(daemon)
    expected[1] += len(zones)
    daemon.ctl("disable", "mem-2")
    for zone in zones:
        apply(daemon, address(f"pc.{zone}"), zone=zone)
    wait_missed(daemon, expected)
    daemon.ctl("enable", "mem-2")
    daemon.ctl("wait")


@pytest.mark.bsd_sandbox
def test_miss_lasts_until_compare_finds_the_zone_equal(plain, pair, file):
    daemon = plain(pair)
    miss(daemon)
    daemon.kill()
    daemon = plain(pair)
    daemon.ctl("compare", ZONE, status=1)
    daemon.ctl("compare", REVERSE)
    assert "mem-2: missed 1 update" in daemon.ctl("status", status=1)
    pair[1].edit(PC)
    daemon.ctl("compare", ZONE.upper())
    daemon.ctl("status")
    daemon.kill()
    assert missed(plain(pair)) == [0, 0]
    assert file.read_text() == "missed1\n"


@pytest.mark.parametrize("is_equal", [False, True], ids=["differs", "equal"])
@pytest.mark.parametrize("command", [
    f"compare {ZONE} mem-1 mem-3", f"compare {ZONE} mem-2 mem-3",
    f"sync {ZONE} --from mem-1 --dry-run",
    f"sync {ZONE} --from mem-1 --dry-run --json",
    f"sync {ZONE} --from mem-1 --yes --name {fqdn('pc')}"])
def test_miss_outlasts_a_partial_check_or_a_dry_run(plain, pair, stack, command,
                                                    is_equal):
    daemon = plain([*pair, zone_server(stack, 3)])
    miss(daemon)
    if is_equal:
        pair[1].edit(PC)
    finds_difference = "mem-2" in command or "--dry-run" in command
    daemon.ctl(*command.split(), status=int(finds_difference and not is_equal))
    assert missed(daemon) == [0, 1, 0]


def test_miss_outlasts_a_failed_comparison(plain, pair, stack):
    daemon = plain([*pair, zone_server(stack, 3)])
    miss(daemon)
    pair[1].stop()
    daemon.ctl("compare", ZONE, status=2)
    daemon.ctl("sync", ZONE, "--from", "mem-1", "--yes", status=2)
    assert missed(daemon) == [0, 1, 0]


@pytest.mark.parametrize("zones", [None, [REVERSE]], ids=["target", "zone"])
def test_miss_ends_when_the_target_no_longer_gets_the_zone(plain, pair, zones):
    daemon = plain(pair)
    miss(daemon)
    daemon.ctl("reload")
    assert missed(daemon) == [0, 1]
    if zones:
        changed = [pair[0].config(zones=[ZONE]), pair[1].config(zones=zones)]
    else:
        changed = pair[:1]
    daemon.rewrite(changed, **daemon.settings)
    daemon.ctl("reload")
    daemon.ctl("status")
    daemon.kill()
    assert missed(plain(pair)) == [0, 0]


@pytest.mark.parametrize("event", ["reload", "restart"])
def test_miss_ends_when_its_zone_leaves_the_file(plain, pair, file, event):
    daemon = plain(pair, keys_of_init(ZONE, REVERSE))
    miss(daemon, [ZONE, REVERSE])
    if event == "reload":
        daemon.rewrite(pair, keys_of_init(ZONE), **daemon.settings)
        daemon.ctl("reload")
    else:
        daemon.stop()
        daemon = plain(pair, keys_of_init(ZONE))
    assert missed(daemon) == [0, 1]
    assert file.read_text() == f"missed1\nmem-2 {ZONE}. 1\n"
    daemon.ctl("sync", ZONE, "--from", "mem-1", "--yes")
    daemon.ctl("status")


def test_miss_ends_with_its_zone_although_a_parent_remains(plain, pair):
    daemon = plain(pair, keys_of_init(ZONE, "in-addr.arpa", REVERSE))
    miss(daemon, [REVERSE])
    daemon.rewrite(pair, keys_of_init(ZONE, "in-addr.arpa"), **daemon.settings)
    daemon.ctl("reload")
    assert missed(daemon) == [0, 0]


def test_miss_in_a_zone_that_was_never_listed_is_shown(plain, pair):
    daemon = plain(pair, keys_of_init(REVERSE))
    daemon.ctl("disable", "mem-2")
    assert send_update(daemon.tcp[1], RECORD_KEY, [f"add {PC}"],
                       ZONE) == "NOERROR"
    wait_missed(daemon, [0, 1])
    daemon.ctl("reload")
    assert missed(daemon) == [0, 1]


def test_miss_ends_when_its_zone_is_synced(plain, pair):
    daemon = plain(pair)
    miss(daemon, [ZONE, REVERSE])
    daemon.rewrite(pair, **{**daemon.settings, **SYNCED, "sync_zones": [ZONE]})
    daemon.ctl("reload")
    assert missed(daemon) == [0, 1]


def test_last_target_can_be_declared_correct(plain, pair):
    """The printed advice also works if there is nothing to compare with."""
    daemon = plain(pair)
    miss(daemon)
    daemon.rewrite(pair[1:], **daemon.settings)
    daemon.ctl("reload")
    assert missed(daemon) == [1]
    daemon.ctl("sync", ZONE, "--from", "mem-2", "--yes")
    assert missed(daemon) == [0]


def test_count_is_complete_after_a_stop(plain, pair):
    """Only a new entry is written at once, and the worker may not even have
    reported the last update."""
    daemon = plain(pair)
    miss(daemon)
    daemon.ctl("disable", "mem-2")
    for label in "ab":
        apply(daemon, address(fqdn(label)))
    daemon.ctl("enable", "mem-2")
    daemon.stop()
    assert missed(plain(pair[::-1])) == [3, 0]


def test_stored_format_missed1_is_read_and_written(plain, pair, file):
    file.write_text(MISSED1)
    daemon = plain(pair)
    assert missed(daemon) == [1, 3 + 2**32]
    miss(daemon)
    daemon.stop()
    assert file.read_text() == MISSED1.replace(". 3", ". 4")
    assert not daemon.log.find("cannot read")


@pytest.mark.parametrize("text, kept", [
    ("", 0), ("missed2\nmem-2 a. 1\n", 0), ("missed1\nmem-2 a. 1", 0),
    *((f"missed1\nmem-2 a. 1\n{line}\nmem-2 b. 2\n", 3) for line in (
        "", "mem-2", "mem-2 c.", "mem-2 c..d 1", "mem-2 c. 0", "mem-2 c. 1x",
        "mem-2 c. -3", "mem-2 c. " + "9" * 20, "\0\xff" + "x" * 10000))],
    ids=lambda value: repr(value)[:50])
def test_damaged_file_is_reported(plain, pair, file, text, kept):
    file.write_text(text, encoding="latin-1")
    daemon = plain(pair)
    assert missed(daemon) == [0, kept]
    daemon.wait_log(f'warning: {file}: cannot read .*"ddns-muxctl compare"')
    miss(daemon)
    assert f"\nmem-2 {ZONE}. 1\n" in file.read_text()


def test_unwritable_file_is_reported_and_tried_again(plain, pair, file):
    file.mkdir()
    daemon = plain(pair)
    miss(daemon)
    daemon.wait_log(f'warning: state_dir "{file}": Is a directory')
    daemon.ctl("reload")
    assert missed(daemon) == [0, 1]
    file.rmdir()
    daemon.stop()
    assert missed(plain(pair)) == [0, 1]
