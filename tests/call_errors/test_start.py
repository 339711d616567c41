# SPDX-License-Identifier: ISC
"""Whichever call fails during start-up, ddns-mux either logs the cause and
exits with status 1, or serves normally. No process or PID file lock is left
behind."""
import fcntl
import os
import re
import signal

import pytest

from harness import mux, wire
from harness.host import needs
from harness.host.files import write_secret
from harness.scripted import fake
from injector import (ERRORS, PARENT, READER, REPORTS, WORKER, Call, calls_of,
                      each)
from start_rig import SYMPTOM, TIMEOUT_S, StartTrial, explained, serve

USER = "nobody" if needs.IS_ROOT else ""


@pytest.fixture(scope="module", name="target")
def fixture_target():
    with fake.FakeTarget("one") as one:
        yield one


def check_pidfile(path):
    if not path.exists():
        return
    with open(path, "rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)


def configuration(directory, target, **settings):
    return str(write_secret(
        directory / "ddns-mux.conf",
        mux.config_text([target.config()], user=USER,
                        sync_zones=["synced.test"], **settings)))


def check_clean_exit(run):
    """Asserts a clean exit, with no crash in the log."""
    run.check_gone()
    run.log.thread.join(TIMEOUT_S)
    text = "\n".join(run.log.lines)
    assert run.process.returncode == 0, run.process.returncode
    assert not re.search("|".join((*REPORTS, SYMPTOM, "was killed")), text)


def start(injector, file, call=None, pidfile=None):
    """Runs the daemon in the foreground; returns whether call was reached."""
    args = ["-d", "-f", file] + (["-p", str(pidfile)] if pidfile else [])
    with StartTrial(injector, args, call) as run:
        try:
            if run.is_ready():
                serve(run.log)
                run.process.send_signal(signal.SIGTERM)
                check_clean_exit(run)
            else:
                run.check_failed_start()
            if pidfile:
                check_pidfile(pidfile)
            return bool(run.control.has_failed)
        except BaseException as cause:
            raise explained(run, cause) from cause


def counted_calls(injector, args, process, functions=ERRORS):
    """All calls of a start in which nothing fails."""
    with StartTrial(injector, args) as run:
        assert run.is_ready(), run.log.tail()
        return calls_of(run.control, process, functions)


# In the parent, a failed write() only loses a log line.
NOT_LOG = [f for f in ERRORS if f != "write"]


@pytest.mark.parametrize("process, functions, workers", [
    (PARENT, NOT_LOG, 2), (READER, ERRORS, 1), (WORKER, ERRORS, 1)],
    ids=["parent", "reader", "worker"])
def test_foreground_start_serves_or_exits_1(injector, target, tmp_path, process,
                                            functions, workers):
    """Covers a parent of two workers, the file reader, and a single worker."""
    file = configuration(tmp_path, target, workers=workers)
    args = ["-d", "-f", file, "-p", str(tmp_path / "pid")]
    calls = counted_calls(injector, args, process, functions)

    def attempt(call):
        pidfile = tmp_path / f"{call.process}-{call.function}-{call.n}.pid"
        return start(injector, file, call, pidfile)
    each(attempt, calls)


# Functions used to daemonise; the other code is the same as in the foreground.
DETACHED = ["chdir", "dup2", "fcntl", "fork", "open", "pipe", "read",
            "setsid"]


def detach(injector, file, pidfile, call=None):
    with StartTrial(injector, ["-f", file, "-p", str(pidfile)], call) as run:
        try:
            status = run.process.wait(TIMEOUT_S)
            if status == 0:
                serve(run.log)
                pid = int(pidfile.read_text())
                assert pid == run.control.pid[2]
                os.kill(pid, signal.SIGTERM)
                run.check_gone()
            else:
                run.check_failed_start()
            check_pidfile(pidfile)
            return run.control if call is None else run.control.has_failed
        except BaseException as cause:
            raise explained(run, cause) from cause


@pytest.mark.parametrize("process", [0, 2, 3],
                         ids=["launcher", "parent", "worker"])
def test_background_start_serves_or_exits_1(injector, target, tmp_path,
                                            process):
    """Covers the launching process, the parent and a worker."""
    file = configuration(tmp_path, target)
    counted = detach(injector, file, tmp_path / "pid")
    calls = calls_of(counted, process, DETACHED)

    def attempt(call):
        pidfile = tmp_path / f"{call.process}-{call.function}-{call.n}.pid"
        return detach(injector, file, pidfile, call)
    each(attempt, calls)


def full_configuration(directory):
    """Writes a configuration that uses every kind of input file."""
    secret = wire.Key("a.example.", bytes(32)).config()["key"]
    write_secret(directory / "bare.key", secret)
    write_secret(directory / "clause.key", 'key "b.example." { algorithm '
                 f'hmac-sha256; secret "{secret}"; }};')
    write_secret(directory / "more.conf",
                 mux.settings_text({"unconfirmed": "servfail"}))
    one = dict(name="one", address="192.0.2.1:5300", zones=["c.", "b.", "c."],
               tsig=dict(name="t.", key=secret))
    two = dict(name="two", address="192.0.2.2", transport="tcp",
               tsig=dict(name="t.", key_file="bare.key"))
    keys = [dict(name="a.example.", key_file="bare.key",
                 sources=["192.0.2.0/24", "::1"], zones=["b.", "c."]),
            dict(name="b.example.", key_file="clause.key")]
    file = write_secret(directory / "full.conf", mux.config_text(
        [one, two], keys, listen_udp=["0.0.0.0:5300"], user="nobody",
        require_confirmation=1) + '@include "more.conf"\n')
    return str(file)


def test_check_prints_everything_or_exits_1(injector, tmp_path):
    """-nv prints the whole configuration, or exits with status 1."""
    file = full_configuration(tmp_path)

    def check_file(call=None):
        with StartTrial(injector, ["-nv", "-f", file], call) as run:
            try:
                run.out.thread.join(TIMEOUT_S)
                if run.process.wait(TIMEOUT_S) != 0:
                    run.check_failed_start()
                elif call is not None:
                    run.check_gone()
                    assert run.out.lines == whole, "\n".join(run.out.lines)
                return run.out.lines, run.control
            except BaseException as cause:
                raise explained(run, cause) from cause
    whole, counted = check_file()
    assert len(whole) > 30
    calls = calls_of(counted, 0)

    def attempt(call):
        return check_file(call)[1].has_failed
    each(attempt, calls)


# Only the parent's calls: the worker's start-up is covered above.
PARENT_CALLS = ["fcntl", "fork", "mmap", "pipe", "socketpair"]


def restart(injector, target, call, directory):
    """Kills the only worker, and checks that it is replaced although call
    fails."""
    file = configuration(directory, target)
    with StartTrial(injector, ["-d", "-f", file]) as run:
        try:
            assert run.is_ready()
            run.control.arm(call or Call(PARENT, "fork", 0, 0),
                            reset_counts=True)
            os.kill(run.control.pid[WORKER], signal.SIGKILL)
            serve(run.log)
            counts = calls_of(run.control, 0, PARENT_CALLS)
            run.process.send_signal(signal.SIGTERM)
            run.check_gone()
            assert run.process.returncode == 0
            return run.control.has_failed if call else counts
        except BaseException as cause:
            raise explained(run, cause) from cause


def test_worker_restart_survives_any_failure(injector, target, tmp_path):
    calls = restart(injector, target, None, tmp_path)

    def attempt(call):
        directory = tmp_path / f"{call.function}-{call.n}"
        directory.mkdir()
        return restart(injector, target, call, directory)
    each(attempt, calls)
