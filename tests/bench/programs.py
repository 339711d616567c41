# SPDX-License-Identifier: ISC
"""Wrappers for the sink, the load generator and the programs under test."""
import base64
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import time

TIMEOUT_S = 20.0
SETTINGS = dict(listen_udp="127.0.0.1:0", listen_tcp="127.0.0.1:0",
                workers=1, user="", control_socket="", state_dir="")


def cpus():
    """Returns the CPU sets for the program under test and for all other
    processes, or (None, None) if pinning is not possible."""
    try:
        usable = sorted(os.sched_getaffinity(0))
    except AttributeError:
        return None, None
    if len(usable) < 2:
        return None, None
    return {usable[0]}, set(usable[1:])


TEST_CPUS, LOAD_CPUS = cpus()
CPUS = TEST_CPUS | LOAD_CPUS if TEST_CPUS else None
LIVE = set() # programs that have been started


def secret(key):
    """Derives a key's secret in the same way as signer.c."""
    return base64.b64encode(hashlib.sha256(key.encode()).digest()).decode()


def client_key(i):
    return f"k{i:05d}."


def wait_for(what, ready):
    end = time.monotonic() + TIMEOUT_S
    while not (found := ready()):
        if time.monotonic() > end:
            raise RuntimeError(f"{what} did not start")
        time.sleep(0.002)
    return found


class Program:
    """A child process whose output goes to files in a directory."""
    name = ""

    def __init__(self, directory, command, where):
        self.directory = directory
        self.out = directory / f"{self.name}.out"
        self.log = directory / f"{self.name}.log"
        with open(self.out, "wb") as out, open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [str(word) for word in command], stdin=subprocess.DEVNULL,
                stdout=out, stderr=log)
        LIVE.add(self)
        if where:
            self.pin(where)

    def tasks(self):
        for pid in self.pids():
            for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
                yield pid, int(task.name)

    def pin(self, where):
        for _, task in self.tasks():
            os.sched_setaffinity(task, where)

    def check(self):
        if (status := self.process.poll()) is not None:
            raise RuntimeError(f"{self.name} exited with status {status}: "
                               f"{self.out.read_text()}"
                               f"{self.log.read_text()}")

    def first_line(self):
        def ready():
            self.check()
            text = self.out.read_text()
            return text if text.endswith("\n") else ""
        return wait_for(self.name, ready).split()

    def log_match(self, pattern):
        def ready():
            self.check()
            return re.search(pattern, self.log.read_text())
        return wait_for(self.name, ready)

    def pids(self):
        return [self.process.pid]

    def workers(self):
        """Returns the PIDs whose memory and descriptors are reported."""
        return self.pids()

    def cpu_s(self):
        """Returns the total CPU time of all threads."""
        total = 0
        for pid in self.pids():
            for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
                total += int((task / "schedstat").read_text().split()[0])
        return total / 1e9

    def rss_mb(self):
        found = 0
        for pid in self.workers():
            status = pathlib.Path(f"/proc/{pid}/status").read_text()
            found = max(found, int(re.search(r"VmRSS:\s+(\d+)", status)[1]))
        return found / 1024

    def descriptors(self):
        return max(len(os.listdir(f"/proc/{pid}/fd"))
                   for pid in self.workers())

    def stop(self):
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
        try:
            self.process.wait(TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            # A process in uninterruptible sleep may never exit.
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(TIMEOUT_S)
        LIVE.discard(self)


class Sink(Program):
    """Simulated targets, each a dict of a key name and sink.c options."""
    name = "sink"

    def __init__(self, directory, build, targets):
        words = []
        self.bits = [directory / f"target{i}" for i in range(len(targets))]
        for bits, target in zip(self.bits, targets):
            options = "".join(f",{k}={v}" for k, v in target.items()
                              if k not in ("key", "dead"))
            words.append(f"{target['key']},bits={bits}{options}")
        super().__init__(directory, [build / "tests/bench/sink", *words],
                         LOAD_CPUS)
        self.ports = [int(word) for word in self.first_line()]
        self.keys = [target["key"] for target in targets]
        for i, target in enumerate(targets):
            if target.get("dead"):
                self.ports[i] = free_port()

    def counts(self):
        self.stop()
        return json.loads(self.out.read_text().split("\n", 1)[1])


def free_port():
    """Returns a port that is currently free for both UDP and TCP."""
    while True:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp, \
             socket.socket(socket.AF_INET, socket.SOCK_STREAM) as tcp:
            udp.bind(("127.0.0.1", 0))
            with contextlib.suppress(OSError):
                tcp.bind(udp.getsockname())
                return udp.getsockname()[1]


def is_bound(port):
    """Checks /proc, because a trial bind would race with the server."""
    return f":{port:04X} " in pathlib.Path("/proc/net/udp").read_text()


def literal(value):
    """Formats a value in libconfig syntax."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int):
        return str(value)
    return json.dumps(value)


def config_text(sink, settings, keys, zones):
    lines = [f"{k} = {literal(v)};"
             for k, v in {**SETTINGS, **settings.get("all", {})}.items()]
    more = "".join(f" {k} = {literal(v)};"
                   for k, v in settings.get("target", {}).items())
    listed = ""
    if zones > 1:
        names = ", ".join(f'"z{i:04d}.bench"' for i in range(zones))
        listed = f" zones = [ {names} ];"
    clients = [f'{{ name = "{client_key(i)}"; '
               f'key = "{secret(client_key(i))}";{listed} }}'
               for i in range(keys)]
    targets = [f'{{ name = "t{i}"; address = "127.0.0.1:{port}"; tsig = '
               f'{{ name = "{key}"; key = "{secret(key)}"; }};{more}{listed} }}'
               for i, (key, port) in enumerate(zip(sink.keys, sink.ports))]
    lines.append("incoming_tsig = ( %s );" % ",\n".join(clients))
    lines.append("targets = ( %s );" % ",\n".join(targets))
    return "\n".join(lines) + "\n"


class Mux(Program):
    name = "ddns-mux"

    def __init__(self, directory, build, sink, *, binary=None, settings=None,
                 keys=1, zones=1, yields=False):
        file = directory / "ddns-mux.conf"
        file.touch(0o600)
        binary = binary or build / "ddns-mux"
        file.write_text(config_text(sink, settings or {}, keys, zones))
        self.workers_wanted = (settings or {}).get("all", {}).get("workers", 1)
        super().__init__(directory, [binary, "-d", "-f", file], None)
        self.log_match(r"notice: ready")
        self.port = int(self.log_match(
            r"listening on udp 127\.0\.0\.1:(\d+)")[1])
        self.tcp_port = int(self.log_match(
            r"listening on tcp 127\.0\.0\.1:(\d+)")[1])
        if yields:
            self.set_idle_priority()
        elif TEST_CPUS and self.workers_wanted == 1:
            self.pin(TEST_CPUS)

    def set_idle_priority(self):
        """Pins each worker to one CPU, at idle priority."""
        workers, where = self.workers(), sorted(CPUS)
        for pid, task in self.tasks():
            if pid in workers:
                cpu = where[workers.index(pid) % len(where)]
                os.sched_setaffinity(task, {cpu})
                os.sched_setscheduler(task, os.SCHED_IDLE, os.sched_param(0))

    def workers(self):
        pid = self.process.pid
        text = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text()
        return [int(word) for word in text.split()]

    def pids(self):
        return [self.process.pid, *self.workers()]


class Spinner(Program):
    """A busy loop at idle priority on a CPU without a worker, so that the
    scheduler spreads other processes evenly over the CPUs."""
    name = "spinner"

    def __init__(self, directory, cpu):
        super().__init__(directory, [sys.executable, "-c", "while True: pass"],
                         {cpu})
        os.sched_setscheduler(self.process.pid, os.SCHED_IDLE,
                              os.sched_param(0))


class Dnsdist(Program):
    """Proxies to the first target and duplicates requests to the others. It
    neither verifies nor signs, so all targets need the client's key."""
    name = "dnsdist"

    def __init__(self, directory, build, sink, **_):
        self.port = free_port()
        lines = [f'setLocal("127.0.0.1:{self.port}")',
                 'setSecurityPollSuffix("")',
                 f'newServer({{address="127.0.0.1:{sink.ports[0]}"}}):setUp()']
        lines += [f'addAction(AllRule(), TeeAction("127.0.0.1:{port}"))'
                  for port in sink.ports[1:]]
        file = directory / "dnsdist.conf"
        file.write_text("\n".join(lines) + "\n")
        super().__init__(directory, [shutil.which("dnsdist"), "--supervised",
                                     "--disable-syslog", "-C", file], None)
        # dnsdist buffers its output, so wait for the port instead.
        wait_for(self.name, lambda: is_bound(self.port))
        if TEST_CPUS:
            self.pin(TEST_CPUS)


def load(build, where, port, *words):
    """Runs the load generator on a CPU set and returns its JSON result."""
    command = [build / "tests/bench/load", "-a", f"127.0.0.1:{port}", *words]
    done = subprocess.run(
        [str(word) for word in command], capture_output=True, text=True,
        check=False,
        preexec_fn=where and (lambda: os.sched_setaffinity(0, where)))
    if done.returncode != 0:
        raise RuntimeError(f"load: {done.stderr}")
    return json.loads(done.stdout)
