# SPDX-License-Identifier: ISC
"""Runs ddns-mux with a generated configuration and captures its log."""
import contextlib
import functools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time

from harness import LIVE, ROOT, wire
from harness.host import needs
from harness.host.files import write_secret
from harness.host.process import Log, children, is_running
from harness.wait import TIMEOUT_S
from harness.wire.client import Tcp, Udp

BINARY = os.environ.get("DDNS_MUX", str(ROOT / "build" / "ddns-mux"))
CTL = str(pathlib.Path(BINARY).parent / "ddns-muxctl")
WORKERS = int(os.environ.get("DDNS_MUX_WORKERS", "1"))  # unless a test says
START_LIMIT = STOP_LIMIT = 2 * TIMEOUT_S
# For a command that fills its memory, which is slow under ThreadSanitizer.
FLOOD_LIMIT_S = 8 * TIMEOUT_S
CTL_POLL_S = 0.05
COMMANDS_WITHOUT_SOCKET = {"compare", "dump", "export", "leases", "lookup",
                           "probe", "record", "sync", "unmark"}

# Tests use the default limits of ddns-mux, unless they need one of these.
# A timeout longer than any test waits, for a test that holds a request at the
# target, or that must know that a result did not come from a timeout.
ENDLESS_MS = 60000
# A timeout that saves time in a test that waits for it to expire.
SHORT_MS = 1000
# For a test whose updates wait inside ddns-mux, for example behind others or
# for a worker, and must not expire however busy the host is.
NO_DEADLINE = dict(client_deadline_ms=ENDLESS_MS)
# The same, for a test that also waits for the deadline to pass.
LONG_DEADLINE = dict(client_deadline_ms=8000)
# For a test that needs many unsigned UDP responses, such as Client.pending()'s.
NO_RATE_LIMIT = dict(rate_limit=1000000)


# Configuration text


def literal(value):
    """A Python value in libconfig's notation."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, str):
        return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'
    if isinstance(value, dict):
        return "{ " + settings_text(value, " ") + " }"
    inner = ", ".join(literal(item) for item in value)
    is_list = any(isinstance(item, (dict, list, tuple)) for item in value)
    return f"( {inner} )" if is_list else f"[ {inner} ]"


def settings_text(settings, end="\n"):
    return end.join(f"{k} = {literal(v)};" for k, v in settings.items())


def config_text(targets, keys=(wire.GOLDEN_KEY,), **settings):
    """Returns the text of a configuration. targets and keys are dicts, or
    objects with a config() method."""
    def group(item):
        return item if isinstance(item, dict) else item.config()
    base = dict(listen_udp="127.0.0.1:0", listen_tcp="127.0.0.1:0",
                workers=WORKERS, user="", control_socket="", state_dir="")
    base.update(settings)
    base["incoming_tsig"] = [group(k) for k in keys]
    base["targets"] = [group(t) for t in targets]
    return settings_text(base) + "\n"


# Processes


def run(*args, timeout=START_LIMIT):
    """Runs ddns-mux to completion."""
    return subprocess.run([BINARY, *args], capture_output=True, text=True,
                          timeout=timeout, check=False)


def is_built():
    """Tests can be collected before there is a ddns-mux to run."""
    return os.path.exists(BINARY)


@functools.cache
def has_sanitizer():
    """True if ddns-mux is built with AddressSanitizer or ThreadSanitizer."""
    return is_built() and bool(
        re.search(b"__[at]san_init", pathlib.Path(BINARY).read_bytes()))


@functools.cache
def has_thread_sanitizer():
    return is_built() and b"__tsan_init" in pathlib.Path(BINARY).read_bytes()


def has_own_allocator():
    """True if a sanitizer is linked statically, as clang does by default."""
    return has_sanitizer() and not re.search(
        rb"lib[at]san\.so", subprocess.check_output(["ldd", BINARY]))


def muxctl(*words, status=0, **options):
    """Runs ddns-muxctl, and returns the CompletedProcess. Asserts the exit
    status, unless that is None. options are those of subprocess.run()."""
    defaults = dict(stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                    stderr=subprocess.PIPE, text=True, timeout=START_LIMIT)
    done = subprocess.run([CTL, *words], check=False, **defaults | options)
    assert status in (None, done.returncode), done
    return done


class Mux:
    """A running ddns-mux in the foreground."""

    label = "ddns-mux"

    def __init__(self, targets, keys=(wire.GOLDEN_KEY,), *, options=("-v",),
                 popen=None, binary=None, **settings):
        """popen: further arguments of subprocess.Popen."""
        self.targets, self.settings, self.options = targets, settings, options
        self.popen, self.binary = popen or {}, binary or BINARY
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ddns-mux-e2e."))
        owner = settings.get("user")
        if owner and os.geteuid() == 0:
            needs.require(needs.root)
            shutil.chown(self.directory, owner)  # for the control socket
        self._name_socket(settings)
        self.file = write_secret(self.directory / "ddns-mux.conf",
                                 config_text(targets, keys, **settings))
        self.process = self.log = None
        self.before = []  # wrapper command
        self.may_violate_sandbox = False

    def _name_socket(self, settings):
        if settings.get("control_socket") is True:
            settings["control_socket"] = str(self.socket)

    def __enter__(self):
        self.process = subprocess.Popen(
            [*self.before, self.binary, "-d", *self.options, "-f",
             str(self.file)],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE, start_new_session=True, **self.popen)
        self.log = Log(self.process.stderr)
        LIVE.add(self)
        try:
            self.log.wait(r"notice: ready", START_LIMIT)
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *exc):
        try:
            if self.process.poll() is None:
                self.stop()
        finally:
            LIVE.discard(self)
            shutil.rmtree(self.directory, ignore_errors=True)

    def rewrite(self, targets, keys=(wire.GOLDEN_KEY,), **settings):
        """Replaces the configuration file atomically."""
        self._name_socket(settings)
        new = write_secret(self.directory / "new.conf",
                           config_text(targets, keys, **settings))
        shutil.copymode(self.file, new)
        new.rename(self.file)

    @property
    def pid(self):
        return self.process.pid

    def workers(self):
        return list(filter(is_running, children(self.pid)))

    @property
    def socket(self):
        """Path of the control socket, with control_socket=True."""
        return self.directory / "control.sock"

    def ctl_command(self, *words, user=None):
        """Returns the command line of ddns-muxctl. Another user runs a copy,
        because the build directory may be out of that user's reach."""
        built = pathlib.Path(self.binary).with_name("ddns-muxctl")
        program = built if user is None else self.directory / "ddns-muxctl"
        if user is not None and not program.exists():
            # A child that inherited the file open for writing would cause
            # ETXTBSY, so this process does not write it.
            subprocess.run(["install", "-m", "755", built, program], check=True)
        if COMMANDS_WITHOUT_SOCKET & set(words):
            return [program, "-f", self.file, *words]
        return [program, "-s", self.socket, *words]

    def ctl(self, *words, status=0, is_settled=True, **kwargs):
        """Runs ddns-muxctl and returns its output. status=None accepts any exit
        status. Unless is_settled is False, a status that is still "checking"
        is read again."""
        deadline = time.monotonic() + START_LIMIT
        command = self.ctl_command(*words, user=kwargs.get("user"))
        # Some commands work through all zones, so allow a second for each.
        limit_s = START_LIMIT + len(self.settings.get("sync_zones", ()))
        options = dict(stdin=subprocess.DEVNULL, capture_output=True, text=True,
                       timeout=limit_s) | kwargs
        while True:
            done = subprocess.run(command, check=False, **options)
            # As a reason, after a colon, the word lasts as long as an outage.
            is_checking = ("wait" not in words and
                           re.search("(?<!: )checking", done.stdout))
            if not (is_settled and is_checking) or time.monotonic() > deadline:
                break
            time.sleep(CTL_POLL_S)
        assert status in (None, done.returncode), f"{done}\n{self.log.tail()}"
        return done.stdout + done.stderr

    def listeners(self, transport):
        """[(host, port), ...] in the order of the log."""
        found = []
        for line in self.log.lines:
            match = re.search(rf"listening on {transport} (\S+):(\d+)$", line)
            if match:
                found.append((match[1].strip("[]"), int(match[2])))
        return found

    @property
    def udp(self):
        return self.listeners("udp")[0]

    @property
    def tcp(self):
        return self.listeners("tcp")[0]

    def udp_client(self, **kwargs):
        return Udp(self.udp, **kwargs)

    def tcp_client(self, **kwargs):
        return Tcp(self.tcp, **kwargs)

    def mark(self):
        """Returns the current end of the log, for wait_log(start=...). Earlier
        events may still be logged after it; use log.after() if their lines
        could match."""
        return len(self.log.lines)

    def wait_log(self, pattern, timeout=TIMEOUT_S, start=0):
        return self.log.wait(pattern, timeout, start)

    def wait_update(self, client, timeout=TIMEOUT_S, start=0):
        """Waits for the log line of a completed update from client."""
        line = rf"update id=.* client=\S*:{client.port}/\w+ (.*)$"
        return self.wait_log(line, timeout, start)[1]

    def stop(self, signo=signal.SIGTERM):
        """Stops the daemon. Asserts that it exits with status 0, and that the
        sandbox has killed no worker."""
        self.process.send_signal(signo)
        try:
            status = self.process.wait(STOP_LIMIT)
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError("ddns-mux does not stop") from None
        self.log.end()
        assert status == 0, f"exit status {status}\n" + self.log.tail()
        killed = self.log.find(rf"killed by signal {signal.SIGSYS:d}\b")
        assert self.may_violate_sandbox or not killed, self.log.tail()

    def kill(self):
        """Sends SIGKILL to the daemon and its workers."""
        for pid in [*self.workers(), self.pid]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.process.wait(TIMEOUT_S)

    def report(self):
        return self.log.tail(30) if self.log else ""


AVAILABLE = dict(require_confirmation="available")
