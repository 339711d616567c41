# SPDX-License-Identifier: ISC
"""Whichever call fails during a graceful restart, exactly one daemon keeps
serving: the previous one or the new one."""
import signal

import pytest

import fake
import mux
from control import PARENT, calls_of, each
from daemon_util import assert_responds
from test_start import NOT_LOG, Run, check_clean_exit, explained

# Time allowed for the previous daemon to exit.
EXIT_TIMEOUT_S = 20.0


@pytest.fixture(scope="module", name="target")
def fixture_target():
    with fake.FakeTarget("one") as one:
        yield one


def previous_daemon(target):
    """Returns the daemon that is to be replaced."""
    daemon = mux.Mux([target], workers=2, control_socket=True)
    daemon.options = ("-p", str(daemon.directory / "pid"))
    return daemon


def restart(shim, target, call=None):
    """Runs a graceful restart. Returns whether call was reached or, without a
    call, the list of all calls."""
    with previous_daemon(target) as old:
        old.rewrite([target], workers=2, control_socket=True,
                    listen_udp="%s:%d" % old.udp,
                    listen_tcp="%s:%d" % old.tcp)
        args = ["-d", "-t", "-f", str(old.file), "-p",
                str(old.directory / "pid")]
        with Run(shim, args, call) as run:
            try:
                if run.is_ready():
                    assert old.process.wait(EXIT_TIMEOUT_S) == 0
                    assert_responds(old.udp)
                    calls = calls_of(run.control, PARENT, NOT_LOG)
                    run.process.send_signal(signal.SIGTERM)
                    check_clean_exit(run)
                    if call is None:
                        return calls
                else:
                    check_failed_start(run, old)
                return bool(run.control.has_failed)
            except BaseException as cause:
                raise explained(run, cause) from cause


def check_failed_start(run, old):
    """Asserts that the new daemon exited and the previous one still serves."""
    run.check_gone()
    assert run.process.returncode in (1, 2) or run.is_excused(), \
        run.process.returncode
    assert_responds(old.udp)
    assert int((old.directory / "pid").read_text()) == old.pid
    old.ctl("status")


def test_one_daemon_serves_after_any_failure(shim, target):
    calls = restart(shim, target)
    each(lambda call: restart(shim, target, call), calls)
