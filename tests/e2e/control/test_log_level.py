# SPDX-License-Identifier: ISC
"""The command and the setting that change the log level."""
import pytest

from harness.wait import wait_for
from harness.wire.expect import assert_responds


def test_log_level_can_be_changed(controlled):
    daemon, *_ = controlled(options=())
    mark = daemon.mark()
    assert_responds(daemon.udp)
    daemon.ctl("log-level", "info")

    def is_logged():
        assert_responds(daemon.udp)
        return daemon.log.find("update id=", mark)
    wait_for(is_logged, "update not logged")
    assert "invalid log level" in daemon.ctl("log-level", "loud", status=3)


@pytest.mark.parametrize("options, first, command, second, is_logged", [
    ((), "info", None, None, True),
    ((), "notice", None, "info", True),
    ((), "info", None, "warning", False),
    (("-v",), "error", None, None, True),
    (("-v",), "info", None, "error", True),
    (("-v",), "info", "notice", "info", False),
    ((), "notice", "info", "notice", True),
    ((), "notice", "info", "warning", False)])
def test_log_level_setting(start, targets, options, first, command, second,
                           is_logged):
    """-v only raises log_level. The command overrides both, until a reload
    changes the setting."""
    one = targets("one")
    daemon = start(one, options=options, control_socket=True, log_level=first)
    if command:
        daemon.ctl("log-level", command)
    if second:
        daemon.rewrite(one, control_socket=True, log_level=second)
        daemon.ctl("reload")
    assert_responds(daemon.udp)
    daemon.stop()
    assert bool(daemon.log.find("update id=")) == is_logged
