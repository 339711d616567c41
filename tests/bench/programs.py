# SPDX-License-Identifier: ISC
"""The sink, the load generator and the programs under test."""
import contextlib
import hashlib
import json
import os
import subprocess
from typing import Callable, NamedTuple

from harness import mux
from harness.real import HOST
from harness.real.dnsdist import Dnsdist
from harness.real.server import Server
from harness.wire import Key
from real import tasks

# The program under test gets one CPU, and all other processes the others.
CPUS = sorted(os.sched_getaffinity(0))
TEST_CPUS, LOAD_CPUS = CPUS[:1], CPUS[1:] or CPUS


def derived_key(name):
    """Derives the secret in the same way as signer.c."""
    return Key(name, hashlib.sha256(name.encode()).digest())


CLIENT_KEY = derived_key("client.")  # as in load.c


def pin(pids, cpus):
    for task in tasks(pids):
        os.sched_setaffinity(int(task.name), cpus)


class Sink(Server):
    """Simulated targets, one for each key."""

    def __init__(self, directory, build, keys):
        super().__init__(directory)
        self.program, self.target_keys = build / "tests/bench/sink", keys
        self.bits = [self.dir / f"target{i}" for i in range(len(keys))]

    def command(self):
        return [self.program, *(f"{key.name},{bits}" for key, bits
                                in zip(self.target_keys, self.bits))]

    def answers(self):
        return self.log().endswith("\n")

    def addresses(self):
        ports = self.log().splitlines()[0].split()
        return [f"{HOST}:{port}" for port in ports]

    def counts(self):
        self.stop()
        return json.loads(self.log().partition("\n")[2])


class Program(NamedTuple):
    """A running program under test."""

    pids: list
    port: int
    log: list  # lines
    stop: Callable


@contextlib.contextmanager
def ddns_mux(sink, binary):
    targets = [{"name": f"t{i}", "address": address,
                "tsig": sink.target_keys[i].config()}
               for i, address in enumerate(sink.addresses())]
    with mux.Mux(targets, [CLIENT_KEY.config()], options=(),
                 binary=binary) as daemon:
        yield Program([daemon.pid, *daemon.workers()], daemon.udp[1],
                      daemon.log.lines, daemon.stop)


@contextlib.contextmanager
def dnsdist(directory, first, *others):
    """Proxies to the first address and duplicates requests to the others. It
    neither verifies nor signs, so all targets need the client's key."""
    rules = [f'newServer({{address="{first}"}}):setUp()',
             *(f'addAction(AllRule(), TeeAction("{to}"))' for to in others)]
    with Dnsdist(directory, "\n".join(rules)) as server:
        yield Program([server.process.pid], server.port, [], server.stop)


def load(build, where, port, *words):
    """Runs the load generator on a CPU set and returns its JSON result."""
    command = [build / "tests/bench/load", "-a", f"127.0.0.1:{port}", *words]
    done = subprocess.run(
        [str(word) for word in command], capture_output=True, text=True,
        check=False,
        preexec_fn=lambda: os.sched_setaffinity(0, where))
    if done.returncode != 0:
        raise RuntimeError(f"load: {done.stderr}")
    return json.loads(done.stdout)
