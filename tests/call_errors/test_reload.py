# SPDX-License-Identifier: ISC
"""Whichever call fails during a reload or a control command, the parent keeps
serving, reports the failure, leaks no descriptor or child, and succeeds the
next time."""
import errno
import json
import os
import re
import signal
import subprocess
import time

import pytest

from harness import mux
from harness.guides import guide
from harness.host.files import write_secret
from harness.host.process import children
from harness.mux import muxctl
from harness.scripted import fake
from harness.wait import wait_for
from injector import ERRORS, PARENT, REPORTS, Call
from start_rig import SYMPTOM, StartTrial, explained, serve

# The processes that a reload creates, in fork order.
NEW_READER, NEW_WORKER = 3, 4
RELOAD_CALLS = ["memory", "foreign", "bind", "fcntl", "fork", "getrlimit",
                "getsockname", "mmap", "pipe", "setsockopt", "socket",
                "socketpair", "waitpid"]
READER_CALLS = ["memory", "foreign", "fdopen", "fstat", "open", "realpath",
                "write"]
# A sample is enough: the parent handles all worker failures alike.
WORKER_CALLS = ["fcntl", "getsockname", "pthread_create", "setrlimit", "socket"]
CONTROL_CALLS = ["memory", "accept", "fcntl", "recv", "send", "write"]
NOTHING = Call(PARENT, "fork", 2**31, 0)
TIMEOUT_S = 30
N_MAX, LEAP = 400, 19
REFUSED = "reload failed: keeping the previous configuration"
READY = "notice: ready"
CTL_ERRORS = "out of memory|no response|try again|Broken pipe|Connection reset"


@pytest.fixture(scope="module", name="targets")
def fixture_targets():
    with fake.FakeTarget("one") as one, fake.FakeTarget("two") as two:
        yield one, two


def replace(run, text):
    """Replaces the configuration file atomically."""
    new = write_secret(run.directory / "new.conf", text)
    return str(new.rename(run.directory / "ddns-mux.conf"))


def write(run, ntargets):
    """Writes a configuration with ntargets (1 or 2) targets and listeners."""
    listen = ["127.0.0.1:0", "127.0.0.2:0"][:ntargets]
    return replace(run, mux.config_text(
        run.targets[:ntargets], listen_udp=listen,
        control_socket=str(run.directory / "control.sock")))


def exchange(run, *words):
    """Runs ddns-muxctl, which must not hang."""
    return muxctl("-s", run.directory / "control.sock", *words, status=None,
                  timeout=TIMEOUT_S)


def count_targets(run):
    done = exchange(run, "status", "--json")
    assert done.returncode in (0, 1), done
    return len(json.loads(done.stdout)["targets"])


def descriptors(run):
    return len(os.listdir(f"/proc/{run.process.pid}/fd"))


def arm(run, call):
    run.control.nprocesses = NEW_READER
    run.control.arm(call, reset_counts=True)


def settle(run):
    """Waits for draining workers, which would disturb the next reload."""
    run.control.arm(NOTHING)
    wait_for(lambda: len(children(run.process.pid)) == 1,
             "an old worker or a zombie remains", TIMEOUT_S)


def sighup(run, call):
    """Reloads with SIGHUP; returns the lines logged."""
    start = len(run.log.lines)
    arm(run, call)
    run.process.send_signal(signal.SIGHUP)
    run.log.wait(READY + "|" + REFUSED, TIMEOUT_S, start)
    serve(run.log)
    settle(run)
    lines = run.log.lines[start:]
    assert len(re.findall(READY + "|" + REFUSED, "\n".join(lines))) == 1, lines
    return lines


def count_updates(run):
    done = exchange(run, "status", "--json")
    assert done.returncode in (0, 1), done
    return json.loads(done.stdout)["accepted"]


def is_reloaded(run, lines, wanted):
    """Returns whether the reload succeeded. Asserts that the status agrees with
    the log and that the update counter is preserved."""
    reloaded = READY in "\n".join(lines)
    if reloaded and wanted != run.ntargets:
        assert "no setting has changed" not in "\n".join(lines)
    run.ntargets = wanted if reloaded else run.ntargets
    assert count_targets(run) == run.ntargets, lines
    before, run.updates = run.updates, count_updates(run)
    assert run.updates >= before, lines
    return reloaded


def check_recovers(run):
    """Asserts that two normal reloads succeed and no descriptor has leaked."""
    for ntargets in (2, 1):
        write(run, ntargets)
        assert is_reloaded(run, sighup(run, NOTHING), ntargets)
    wait_for(lambda: descriptors(run) == run.base, "descriptor leak")
    run.process.send_signal(signal.SIGTERM)
    run.check_gone()
    run.log.thread.join(TIMEOUT_S)
    assert run.process.returncode == 0, run.process.returncode
    assert not re.search("|".join(REPORTS), "\n".join(run.log.lines))


@pytest.fixture(name="daemon")
def fixture_daemon(injector, targets, tmp_path):
    run = StartTrial(injector, ["-d", "-f", str(tmp_path / "ddns-mux.conf")],
                     NOTHING)
    run.directory, run.targets, run.ntargets = tmp_path, targets, 1
    run.updates = 0
    write(run, 1)
    with run:
        try:
            assert run.is_ready(), run.log.tail()
            serve(run.log)
            run.base = descriptors(run)
            yield run
            check_recovers(run)
        except BaseException as cause:
            raise explained(run, cause) from cause


def fail_each(run, call, attempt):
    """Fails call n = 1, 2, ... until one is not reached; returns the number of
    failures. The many identical allocations in conf_diff.c are only sampled."""
    tried, is_leaping, may_leap = 0, False, True
    while call.n < N_MAX:
        try:
            attempt(call)
        except BaseException as cause:
            raise explained(run, f"{call}: {cause}") from cause
        failed = run.control.has_failed
        tried += failed
        if may_leap and failed and "conf_diff.c" in run.where():
            is_leaping = True
            call.n += LEAP
        elif is_leaping:  # too far
            is_leaping = may_leap = False
            call.n -= LEAP - 1
        elif failed:
            call.n += 1
        else:
            return tried
    raise AssertionError(f"too many calls: {call}")


def n_tried(run, process, functions, attempt):
    return sum(fail_each(run, Call(process, function, 1, ERRORS[function][0]),
                         attempt) for function in functions)


# Reloads


def check_reason(lines, call):
    """Asserts that the log gives the system error behind a failed reload."""
    reasons = [line for line in lines if "error: " in line
               and not re.search(REFUSED + "|" + SYMPTOM, line)]
    wanted = ("memory" if call.function in ("memory", "foreign")
              else os.strerror(call.error))
    assert wanted.lower() in guide.explained("\n".join(reasons)).lower(), lines


@pytest.mark.parametrize("process, functions, minimum", [
    (PARENT, RELOAD_CALLS, 60),
    (NEW_READER, READER_CALLS, 20),
    (NEW_WORKER, WORKER_CALLS, 5)], ids=["parent", "reader", "worker"])
def test_sighup_reloads_or_logs_the_failure(daemon, process, functions,
                                            minimum):
    """Alternates between a larger and a smaller configuration."""
    def attempt(call):
        wanted = 3 - daemon.ntargets
        write(daemon, wanted)
        lines = sighup(daemon, call)
        reloaded = is_reloaded(daemon, lines, wanted)
        if not reloaded and process != NEW_WORKER:
            check_reason(lines, call)
        assert reloaded or daemon.control.has_failed
    assert n_tried(daemon, process, functions, attempt) >= minimum


def test_invalid_file_is_never_loaded(daemon):
    def attempt(call):
        replace(daemon, "listen_udp = [1];\n")
        assert not is_reloaded(daemon, sighup(daemon, call), 0)
    assert n_tried(daemon, PARENT, ["fork", "pipe", "waitpid"], attempt) > 2
    assert n_tried(daemon, NEW_READER, ["memory", "foreign"], attempt) > 10


def test_poll_failure_does_not_hang_on_a_fifo(daemon):
    """The parent does not wait for a child that is blocked on a FIFO."""
    os.mkfifo(daemon.directory / "fifo")
    replace(daemon, '@include "fifo"\n')

    def is_met(n):
        sighup(daemon, Call(PARENT, "poll", n, errno.ENOMEM))
        return "reader.c" in daemon.where()
    assert any(is_met(n) for n in range(1, 5)), "the poll is not found"


# Control commands


def test_reload_command_reports_the_true_result(daemon):
    """The response may be lost, but is never wrong."""
    def attempt(call):
        wanted = 3 - daemon.ntargets
        write(daemon, wanted)
        start = len(daemon.log.lines)
        arm(daemon, call)
        done = exchange(daemon, "reload")
        lost = done.returncode == 3
        assert not lost or re.search(CTL_ERRORS, done.stderr), done
        assert not lost or daemon.control.has_failed
        serve(daemon.log)
        settle(daemon)
        lines = daemon.log.lines[start:]
        reloaded = is_reloaded(daemon, lines, wanted)
        assert lost or reloaded == (done.returncode == 0), done
        assert lost or reloaded or REFUSED in done.stdout, done
    functions = ["fork", "accept", "recv", "send"]
    assert n_tried(daemon, PARENT, functions, attempt) > 5


@pytest.mark.parametrize("words", [
    ["status"], ["stats", "--prometheus"], ["disable", "one"]],
    ids=" ".join)
def test_control_response_is_correct_or_an_error(daemon, words):
    """The response is normal, missing, or an out-of-memory error."""
    usual = exchange(daemon, *words)

    def attempt(call):
        arm(daemon, call)
        done = exchange(daemon, *words)
        failed = daemon.control.has_failed
        daemon.control.arm(NOTHING)
        assert (done.returncode == usual.returncode
                or failed and done.returncode == 3
                and re.search(CTL_ERRORS, done.stderr)), done
        assert exchange(daemon, "enable", "one").returncode == 0
        serve(daemon.log)
    assert n_tried(daemon, PARENT, CONTROL_CALLS, attempt) > 2


@pytest.mark.parametrize("error", [errno.EMFILE, errno.ENFILE, errno.ENOMEM,
                                   errno.ENOBUFS], ids=errno.errorcode.get)
def test_control_accept_backs_off(daemon, error):
    """accept() is retried at most ten times a second, until it succeeds."""
    daemon.control.is_persistent = 1
    started = time.monotonic()
    arm(daemon, Call(PARENT, "accept", 1, error))
    with subprocess.Popen(
            [mux.CTL, "-s", str(daemon.directory / "control.sock"), "status"],
            stdout=subprocess.DEVNULL) as waiting:
        try:
            wait_for(lambda: daemon.control.has_failed, "accept() not called")
            for _ in range(20):
                serve(daemon.log)
            tries = daemon.control.counts(PARENT)["accept"]
            assert 1 <= tries <= 2 + (time.monotonic() - started) * 10
        finally:
            daemon.control.is_persistent = 0
            daemon.control.arm(NOTHING)
        assert waiting.wait(TIMEOUT_S) == 0
