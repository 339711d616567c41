# SPDX-License-Identifier: ISC
"""ddns-muxctl disable and enable."""
import json
import re

import pytest

from harness.scripted import fake
from harness.wait import wait_for
from harness.wire.expect import assert_responds
from harness.wire.updates import update


def test_disabled_target_is_skipped_until_enabled(controlled):
    """A disabled target gets no updates and is not required to confirm them. It
    stays disabled across a reload."""
    daemon, one, two = controlled()
    two.reset(fake.drop)
    assert daemon.ctl("disable", "TWO") == (
        "disabled: this target gets no updates\n"
        "missed updates are not repaired, except in synced zones\n"
        "a restart will undo this; set state_dir\n")
    daemon.wait_log("target two: disabled")
    assert_responds(daemon.udp)
    daemon.ctl("reload")
    assert_responds(daemon.udp)
    assert not two.received

    def states():
        found = json.loads(daemon.ctl("status", "--json", status=None))
        return [found["state"], *(t["state"] for t in found["targets"])]
    wait_for(lambda: states() == ["degraded", "up", "disabled"],
             "wrong target states")
    shown = " ".join(daemon.ctl("status", status=1).split())
    advice = re.search('two: disabled; .* "ddns-muxctl (enable .*?)"', shown)[1]
    two.reset()
    daemon.ctl(*advice.split())

    def is_forwarded():
        assert_responds(daemon.udp)
        return two.received
    wait_for(is_forwarded, "target receives nothing")
    daemon.ctl("wait")
    assert states() == ["degraded", "up", "up"]  # it has missed updates


def test_status_is_down_with_all_targets_disabled(controlled):
    daemon, *_ = controlled()
    daemon.ctl("disable", "one")
    daemon.ctl("disable", "two")
    assert "state      down" in daemon.ctl("status", status=2)
    with daemon.udp_client() as client:
        assert client.exchange_now(update("h1")) is None
    daemon.wait_log("every target of this zone was disabled")


def test_removing_a_target_clears_its_disabled_state(controlled, tmp_path):
    daemon, one, two = controlled(state_dir=str(tmp_path))
    daemon.ctl("disable", "two")
    daemon.rewrite([one], **daemon.settings)
    daemon.ctl("reload")
    assert (tmp_path / "disabled").read_text() == ""
    daemon.rewrite([one, two], **daemon.settings)
    daemon.ctl("reload")
    assert_responds(daemon.udp)
    assert two.received


def target_states(daemon):
    found = json.loads(daemon.ctl("--json", status=None))
    return [t["state"] for t in found["targets"]]


@pytest.mark.bsd_sandbox
def test_disabled_target_stays_disabled_after_a_restart(start, targets,
                                                        tmp_path):
    one, two = targets("one", "two")
    settings = dict(control_socket=True, state_dir=str(tmp_path))
    daemon = start([one, two], **settings)
    assert "restart" not in daemon.ctl("disable", "two")
    daemon.kill()
    daemon = start([two, one], **settings)
    assert_responds(daemon.udp)
    assert one.received and not two.received
    assert target_states(daemon) == ["disabled", "up"]
    daemon.ctl("enable", "two")
    daemon.stop()
    assert target_states(start([one, two], **settings)) == ["up", "up"]


def test_damaged_list_of_disabled_targets_is_reported(controlled, tmp_path):
    file = tmp_path / "disabled"
    file.write_bytes(b"two\n\0\xff" + b"x" * 10000)
    daemon, *_ = controlled(state_dir=str(tmp_path))
    daemon.wait_log(f"{file}:2: not the name of a target")
    assert target_states(daemon) == ["up", "disabled"]
    assert file.read_text() == "two\n"


def test_disable_says_when_it_is_not_saved(controlled, tmp_path):
    daemon, *_ = controlled()
    assert "set state_dir" in daemon.ctl("disable", "two")
    (tmp_path / "disabled").mkdir()
    daemon, *_ = controlled(state_dir=str(tmp_path))
    daemon.wait_log("disabled: Is a directory; all targets are enabled")
    assert "cannot be written" in daemon.ctl("disable", "two", status=1)
    assert target_states(daemon) == ["up", "disabled"]
