# SPDX-License-Identifier: ISC
"""What ddns-muxctl reload reports. For its effects, see
../parent/test_reload.py."""
import pytest

from harness.mux import muxctl
from harness.wire.expect import assert_responds


@pytest.mark.bsd_sandbox
def test_reload_reports_its_result(controlled):
    daemon, one, two = controlled()
    daemon.rewrite([one], control_socket=True)
    assert daemon.ctl("reload") == "reload: target two: removed\n"
    assert daemon.ctl("reload") == "reload: no setting has changed\n"
    assert "succeeded" in daemon.ctl("status", status=None)
    daemon.file.write_text("workers = 3;\nfoo = 1;\n")
    text = daemon.ctl("reload", status=1)
    assert f"{daemon.file}:2: unknown setting" in text
    assert text.endswith("reload failed: keeping the previous configuration\n")
    assert "FAILED" in daemon.ctl("status", status=1)
    assert_responds(daemon.udp)


@pytest.mark.bsd_sandbox
def test_toml_is_recognised(controlled):
    """By a reload, which is sandboxed, and by ddns-muxctl itself."""
    daemon, *_ = controlled()
    daemon.file.write_text('[[targets]]\naddress = "192.0.2.1:53"\n')
    message = f"{daemon.file}:1: this file is TOML"
    assert message in daemon.ctl("reload", status=1)
    done = muxctl("-f", daemon.file, "compare", status=None)
    assert done.returncode != 0 and message in done.stderr
