# SPDX-License-Identifier: ISC
"""Start-up: options, configuration, listeners and daemonisation."""
import base64
import fcntl
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

import pytest

import mux
import needs
import wire
from client import Tcp
from daemon_util import Detached, assert_responds, wait_for
from expect import SIGNED, check
from mux import children, is_running, run
from wire import address, message, sign


# Options and configuration


@pytest.fixture(name="file")
def fixture_file(tmp_path):
    """A function that writes a configuration file and returns its path."""
    def write(targets=None, **settings):
        group = dict(name="one", address="127.0.0.1:9",
                     tsig=wire.Key("t.example.", b"t" * 32).config())
        text = mux.config_text(targets or [group], **settings)
        return str(mux.write_secret(tmp_path / "ddns-mux.conf", text))
    return write


def test_version_number_is_printed():
    done = run("-V")
    assert done.returncode == 0
    assert re.search(r"\d+\.\d+", done.stdout + done.stderr)


def test_output_write_error_is_a_failure(file):
    """A truncated configuration must not pass for a complete one."""
    for args in (["-V"], ["-nv", "-f", file()]):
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


def test_check_summarises_the_configuration(file):
    done = run("-n", "-f", file())
    assert (done.returncode, done.stderr) == (0, "")
    assert re.fullmatch(r"OK: 1 target, 1 client key, listening on "
                        r"127\.0\.0\.1:\d+/udp, \S+/tcp\n", done.stdout)


@needs.root
def test_check_reads_as_the_service_user(file, stack):
    """A reload reads the files as that user, too."""
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    os.chmod(directory, 0o755)
    done = run("-n", "-f", shutil.copy(file(user="nobody"), directory))
    assert done.returncode == 1 and not done.stdout
    assert "user nobody cannot read the configuration" in done.stderr


@needs.namespaces
@pytest.mark.parametrize("owner", ["root", "daemon"])
def test_check_takes_a_file_in_a_private_directory_as_a_copy(tmp_path, owner):
    """As for the parameter "validate" of Ansible."""
    if "configuration: /etc/" not in run("-h").stdout:
        pytest.skip("not configured with --sysconfdir=/etc")
    etc, private = tmp_path / "etc", tmp_path / "private"
    installed = etc / "ddns-mux"
    for directory, mode in (etc, 0o755), (installed, 0o755), (private, 0o700):
        directory.mkdir()
        directory.chmod(mode)
    shutil.chown(private, owner)
    for name in "passwd", "group":
        shutil.copy(f"/etc/{name}", etc)
    tsig = wire.Key("t.example.", b"t" * 32).config()
    key = mux.write_secret(installed / "t.key", tsig.pop("key"))
    included = mux.write_secret(installed / "more.conf", "rate_limit = 9;\n")
    for path in key, included:
        shutil.chown(path, "nobody")
    text = '@include "more.conf"\n' + mux.config_text(
        [dict(address="127.0.0.1:9", tsig={**tsig, "key_file": "t.key"})],
        user="nobody")
    copy = mux.write_secret(private / "source", text)

    def validate(path=copy):
        return subprocess.run(
            ["unshare", "--mount", "sh", "-ec",
             'mount --bind "$0" /etc; exec "$@"', etc, mux.BINARY, "-n", "-f",
             path], capture_output=True, text=True, timeout=mux.START_LIMIT,
            check=False)
    done = validate()
    assert done.returncode == 0 and done.stdout.startswith("OK: "), done
    assert "checked as a copy" in done.stderr

    copy.write_text('colour = "red";\n' + text)
    done = validate()
    assert done.returncode == 1 and f"{copy}:1: " in done.stderr

    # An include next to the copy must not select the user for the check.
    (private / "user.conf").write_text('user = "nobody";\n')
    (installed / "user.conf").write_text('user = "no-such-user";\n')
    (installed / "user.conf").chmod(0o644)
    copy.write_text(
        text.replace("more.conf", "user.conf").replace('user = "nobody";', ""))
    done = validate()
    assert done.returncode == 1 and 'change "user"' in done.stderr

    # The user must still be able to read the files that the copy names.
    copy.write_text(text)
    shutil.chown(key, "root")
    done = validate()
    assert done.returncode == 1
    assert re.search('key_file "t.key".*Permission denied', done.stderr)

    # The installed file is never a copy.
    mux.write_secret(installed / "ddns-mux.conf", text)
    installed.chmod(0o700)
    done = validate("/etc/ddns-mux/ddns-mux.conf")
    assert done.returncode == 1
    assert "user nobody cannot read the configuration" in done.stderr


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


def test_operand_is_the_configuration_file(file):
    assert run("-n", file()).returncode == 0
    assert run("-n", file() + ".nowhere").returncode == 1


def test_printed_configuration_is_valid_and_masks_secrets(file, tmp_path):
    printed = run("-nv", "-f", file())
    assert printed.returncode == 0
    for secret in (wire.GOLDEN_KEY.secret, b"t" * 32):
        assert base64.b64encode(secret).decode() not in printed.stdout
    again = mux.write_secret(tmp_path / "again.conf", printed.stdout)
    second = run("-nv", "-f", str(again))
    assert second.returncode == 0
    assert second.stdout == printed.stdout


def test_errors_name_file_and_line(file):
    """All errors are reported in one run, and nothing is started."""
    path = file(client_deadline_ms="soon", colour="red")
    lines = pathlib.Path(path).read_text().splitlines()
    done = run("-d", "-f", path)
    assert done.returncode == 1
    for word in ("client_deadline_ms", "colour"):
        number = 1 + next(i for i, l in enumerate(lines)
                          if l.startswith(word))
        assert f"{path}:{number}: " in done.stderr
    assert "listening" not in done.stderr


def test_missing_configuration_is_an_error(tmp_path):
    done = run("-d", "-f", str(tmp_path / "none.conf"))
    assert done.returncode == 1 and "none.conf" in done.stderr


def test_world_readable_secret_file_is_an_error(file):
    path = file()
    os.chmod(path, 0o644)
    done = run("-n", "-f", path)
    assert done.returncode == 1 and f"{path}:" in done.stderr


def test_address_in_use_is_an_error(file, start, targets):
    daemon = start(targets("one"))
    in_use = f"127.0.0.1:{daemon.udp[1]}"
    done = run("-d", "-f", file(listen_udp=in_use, listen_tcp=[]))
    assert done.returncode == 1 and in_use in done.stderr
    assert_responds(daemon.udp)


def test_state_dir_in_use_is_an_error(file, start, targets, tmp_path):
    """Two daemons would corrupt each other's state."""
    directory = str(tmp_path / "state")
    first = start(targets("first"), state_dir=directory, control_socket=True)
    first.ctl("disable", "first")
    done = run("-f", file(state_dir=directory), "-p", str(tmp_path / "pid"))
    assert done.returncode == 1
    assert f"state_dir {directory}: in use by another ddns-mux" in done.stderr
    assert (tmp_path / "state" / "disabled").read_text() == "first\n"


def test_closed_standard_descriptors_are_not_reused(file, tmp_path):
    """No file is opened as descriptor 0 or 1."""
    done = subprocess.run(["sh", "-c", f"{mux.BINARY} -n -f {file()} <&- >&-"],
                          capture_output=True, text=True, check=False)
    assert "cannot be read" not in done.stderr
    # Only printing the summary may fail.
    assert "output" in done.stderr or done.returncode == 0


def test_relative_pid_file_is_resolved_before_chdir(file, tmp_path):
    done = subprocess.run([mux.BINARY, "-f", file(), "-p", "run.pid"],
                          cwd=tmp_path, capture_output=True, check=False)
    assert done.returncode == 0
    pid = int((tmp_path / "run.pid").read_text())
    os.kill(pid, signal.SIGTERM)
    wait_for(lambda: not (tmp_path / "run.pid").exists(), "PID file remains")


@needs.root
def test_unknown_user_is_an_error(file):
    done = run("-d", "-f", file(user="no-such-user"))
    assert done.returncode == 1 and "no-such-user" in done.stderr


# Listeners


@needs.ipv6
def test_every_listener_responds(start, targets):
    addresses = ["127.0.0.1:0", "127.0.0.3:0", "[::1]:0"]
    daemon = start(targets("one"), listen_udp=addresses,
                   listen_tcp=addresses)
    udp, tcp = daemon.listeners("udp"), daemon.listeners("tcp")
    assert [host for host, _ in udp] == ["127.0.0.1", "127.0.0.3", "::1"]
    assert len(tcp) == 3
    for server in udp:
        assert_responds(server)
    for server in tcp:
        assert_responds(server, Tcp)


@pytest.mark.parametrize("host", ["127.0.0.1", "127.0.0.2", "127.3.2.1"])
@pytest.mark.bsd_sandbox
def test_wildcard_responds_from_the_destination_address(start, targets, host):
    """A connected client would discard a response from another address."""
    daemon = start(targets("one"), listen_udp="0.0.0.0:0",
                   listen_tcp="0.0.0.0:0")
    assert_responds((host, daemon.udp[1]))
    assert_responds((host, daemon.tcp[1]), Tcp)


@needs.ipv6
@pytest.mark.bsd_sandbox
def test_ipv6_wildcard_listener_responds(start, targets):
    daemon = start(targets("one"), listen_udp="[::]:0", listen_tcp=[])
    assert_responds(("::1", daemon.udp[1]))


@pytest.mark.bsd_sandbox
def test_two_workers_share_the_load(start, targets):
    """Zones are sharded across the workers."""
    daemon = start(targets("one"), workers=2)
    assert len(daemon.workers()) == 2
    daemon.wait_log("ready, 2 workers")
    for i in range(16):
        request = sign(message(zone=f"z{i}.test",
                               updates=[address(f"h.z{i}.test")]))
        with daemon.udp_client() as client:
            check(client.exchange(request), request, SIGNED())
    wait_for(lambda: len(logging_roles(daemon)) == 2, "a worker is idle")


def logging_roles(daemon):
    found = (re.search(r"ddns-mux: (\S.*?): info: update", line)
             for line in daemon.log.lines)
    return {match[1] for match in found if match}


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
