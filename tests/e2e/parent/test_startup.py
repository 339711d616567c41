# SPDX-License-Identifier: ISC
"""Start-up: options, errors and daemonisation."""
import fcntl
import os
import pathlib
import re
import signal
import subprocess

import pytest

from harness import mux
from harness.host import needs
from harness.host.process import children, is_running
from harness.mux import run
from harness.mux.detached import Detached
from harness.wait import wait_for
from harness.wire.client import Tcp
from harness.wire.expect import assert_responds


# Options and configuration


def test_version_number_is_printed():
    done = run("-V")
    assert done.returncode == 0
    assert re.search(r"\d+\.\d+", done.stdout + done.stderr)


def test_output_write_error_is_a_failure(conf_file):
    """A truncated configuration must not pass for a complete one."""
    for args in (["-V"], ["-nv", "-f", conf_file()]):
        with open("/dev/full", "w", encoding="ascii") as full:
            done = subprocess.run([mux.BINARY, *args], stdout=full,
                                  stderr=subprocess.PIPE, check=False)
        assert done.returncode == 1 and b"output" in done.stderr


@pytest.mark.parametrize("args", [["-x"], ["-f"], ["-p"], ["a", "b"],
                                  ["-f", "a", "b"]], ids=" ".join)
def test_invalid_arguments_print_usage(args):
    done = run(*args)
    assert done.returncode == 1
    assert "usage: ddns-mux" in done.stderr


@pytest.mark.parametrize("program", [mux.BINARY, mux.CTL],
                         ids=["ddns-mux", "ddns-muxctl"])
def test_long_help_and_version_options_work(program):
    for option, text in (("--help", "usage: ddns-mux"),
                         ("--version", "ddns-mux")):
        done = subprocess.run([program, option], capture_output=True,
                              text=True, check=True)
        assert done.stdout.startswith(text)


def test_help_describes_each_option():
    text = run("--help").stdout
    usage, _, details = text.partition("\n\n")
    words = set()
    for word in re.findall(r"[\w-]+", usage):
        is_short = re.fullmatch(r"-\w+", word)
        words |= {f"-{c}" for c in word[1:]} if is_short else {word}
    words -= {"usage", "ddns-mux", "file", "pidfile"}
    assert words <= set(re.findall(r"(?m)^  ([\w-]+).*  \w", details))


def test_operand_is_the_configuration_file(conf_file):
    assert run("-n", conf_file()).returncode == 0
    assert run("-n", conf_file() + ".nowhere").returncode == 1


def test_address_in_use_is_an_error(conf_file, start, targets):
    daemon = start(targets("one"))
    in_use = f"127.0.0.1:{daemon.udp[1]}"
    done = run("-d", "-f", conf_file(listen_udp=in_use, listen_tcp=[]))
    assert done.returncode == 1 and in_use in done.stderr
    assert_responds(daemon.udp)


def test_state_dir_in_use_is_an_error(conf_file, start, targets, tmp_path):
    """Two daemons would corrupt each other's state."""
    directory = str(tmp_path / "state")
    first = start(targets("first"), state_dir=directory, control_socket=True)
    first.ctl("disable", "first")
    done = run("-f", conf_file(state_dir=directory),
               "-p", str(tmp_path / "pid"))
    assert done.returncode == 1
    assert f"state_dir {directory}: in use by another ddns-mux" in done.stderr
    assert (tmp_path / "state" / "disabled").read_text() == "first\n"


def test_closed_standard_descriptors_are_not_reused(conf_file, tmp_path):
    """No file is opened as descriptor 0 or 1."""
    done = subprocess.run(["sh", "-c",
                           f"{mux.BINARY} -n -f {conf_file()} <&- >&-"],
                          capture_output=True, text=True, check=False)
    assert "cannot be read" not in done.stderr
    # Only printing the summary may fail.
    assert "output" in done.stderr or done.returncode == 0


def test_relative_pid_file_is_resolved_before_chdir(conf_file, tmp_path):
    done = subprocess.run([mux.BINARY, "-f", conf_file(), "-p", "run.pid"],
                          cwd=tmp_path, capture_output=True, check=False)
    assert done.returncode == 0
    pid = int((tmp_path / "run.pid").read_text())
    os.kill(pid, signal.SIGTERM)
    wait_for(lambda: not (tmp_path / "run.pid").exists(), "PID file remains")


@needs.root
def test_unknown_user_is_an_error(conf_file):
    done = run("-d", "-f", conf_file(user="no-such-user"))
    assert done.returncode == 1 and "no-such-user" in done.stderr


# Daemonisation


@pytest.fixture(name="detached")
def fixture_detached(stack, tmp_path, targets):
    return stack.enter_context(Detached(tmp_path, *targets("one")))


def test_exit_0_means_ready(detached):
    """The first request after start-up gets a response."""
    assert_responds(detached.server)
    assert_responds(detached.server, Tcp)


def test_pid_file_contains_the_pid(detached):
    assert detached.pid_file.read_text() == f"{detached.pid}\n"
    assert is_running(detached.pid)
    status = pathlib.Path(f"/proc/{detached.pid}/status").read_text()
    assert "ddns-mux" in status.splitlines()[0]


@needs.ptrace
def test_daemon_detaches_from_its_session(detached):
    """Checks the session, the working directory and the standard
    descriptors."""
    assert os.getsid(detached.pid) != os.getsid(0)
    assert os.readlink(f"/proc/{detached.pid}/cwd") == "/"
    for number in range(3):
        where = os.readlink(f"/proc/{detached.pid}/fd/{number}")
        assert where == "/dev/null", f"descriptor {number} is {where}"


def test_second_instance_is_refused(detached):
    second = detached.start()
    assert second.returncode == 1
    assert str(detached.pid_file) in second.stderr
    assert detached.pid_file.read_text() == f"{detached.pid}\n"
    assert_responds(detached.server)


def refused_pid_file(tmp_path, target, make):
    """Checks that start-up fails after make() has created the PID file path."""
    victim = tmp_path / "victim"
    victim.write_text("precious\n")
    daemon = Detached(tmp_path, target)
    make(daemon.pid_file, victim)
    done = daemon.start()
    assert done.returncode == 1 and str(daemon.pid_file) in done.stderr
    assert victim.read_text() == "precious\n"


@pytest.mark.parametrize("make", [
    lambda path, victim: path.symlink_to(victim),
    lambda path, victim: path.symlink_to(victim.with_name("nowhere")),
    lambda path, victim: path.hardlink_to(victim),
    lambda path, _: path.mkdir(), lambda path, _: os.mkfifo(path),
], ids=["symlink", "dangling", "hard-link", "directory", "fifo"])
def test_pid_file_must_be_a_regular_file(tmp_path, targets, make):
    refused_pid_file(tmp_path, *targets("one"), make)
    assert not (tmp_path / "nowhere").exists()


def test_read_lock_on_pid_file_does_not_block_startup(tmp_path, targets):
    """A user with read access must not be able to prevent start-up."""
    target, = targets("one")
    daemon = Detached(tmp_path, target)
    daemon.pid_file.write_text("1\n")
    with open(daemon.pid_file, encoding="ascii") as reader:
        fcntl.flock(reader, fcntl.LOCK_EX | fcntl.LOCK_NB)
        with daemon:
            assert_responds(daemon.server)


def test_background_start_reports_configuration_errors(tmp_path, targets):
    broken = Detached(tmp_path, *targets("one"), colour="red")
    done = broken.start()
    assert done.returncode == 1
    assert f"{broken.file}:" in done.stderr
    assert not broken.pid_file.exists() or not broken.pid_file.read_text()


@pytest.mark.bsd_sandbox
def test_daemon_can_be_stopped_through_its_pid_file(tmp_path, targets):
    with Detached(tmp_path, *targets("one")) as daemon:
        workers = children(daemon.pid)
        assert len(workers) == 2
        os.kill(daemon.pid, signal.SIGTERM)
        wait_for(lambda: not any(map(is_running, [daemon.pid, *workers])),
                 "did not stop")
        assert not daemon.pid_file.exists() or (
            daemon.start().returncode == 0)
        if daemon.pid_file.exists():  # restarted despite a stale PID file
            daemon.pid = int(daemon.pid_file.read_text())
