# SPDX-License-Identifier: ISC
"""Targets and muxes, and their faults. Each fault is a context manager: it
begins on entry and is repaired on exit."""
import asyncio
import collections
import contextlib
import ctypes
import mmap
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import sqlite3
import subprocess
import time

import checker
import updates
from clients import FORWARD_TTL, make_update
from harness import mux, wait, wire
from harness.host import shim
from harness.real import FORWARD, HOST, ZONES, server
from harness.real.bind import Bind
from harness.real.keys import key_text, random_key
from harness.real.knot import Knot
from harness.real.link import Relay, is_update
from harness.real.powerdns import PowerDNS
from harness.wait import wait_for
from history import History, Loss, Start, Write
from plan import (EDITS, MAX_SKEW_S, MAX_STEPS, PRINTERS, REFUSED_NAME, SECONDS,
                  WRONG_STEPS)
from updates import add, delete

MUX_PORT, SERVER_PORT, PROXY_PORT = 5320, 5400, 5500
# Only a failing schedule waits this long, however busy the machine is.
TIMEOUT_S = int(os.environ.get("FAULTS_TIMEOUT_S", 120))
server.START_TIMEOUT = mux.START_LIMIT = TIMEOUT_S
wait.POLL_S = 0.05
TARGET_TIMEOUT_S, DEADLINE_S = 2, 0.4
# SYNC_KEEP_MS, as in run.sh. The muxes' clocks advance in steps that each
# make a checkpoint due, and stay within the TSIG fudge of the servers' clock.
KEEP_S = 40
STEP_S = KEEP_S + MAX_SKEW_S
# A soak has the product's SYNC_KEEP_MS, so the servers' clock advances too.
SOAK_STEP_S = 86400 + MAX_SKEW_S
# Two things make resident memory grow for hours without a leak. The pages of a
# worker's pools are first used at each new peak of load, and glibc's cache of
# freed blocks fragments the heap until it is full. A soak therefore has glibc
# write to all memory that it hands out, and turns that cache off.
SOAK_ENVIRONMENT = dict(
    GLIBC_TUNABLES="glibc.malloc.perturb=165:glibc.malloc.tcache_count=0")
# Small pools, because all of their memory is then resident.
SOAK_SETTINGS = dict(max_inflight_updates=128, replay_cache_size=16384)
# Clients update the first two of these names.
EDITED_HOSTS = "h1", "h11", "static", "manual"
CLIENT_KEY = random_key("client.example.")
MUX_KEY = random_key("mux.example.")
OTHER_KEY = random_key("other.example.")
OTHER_SECRET = random_key(MUX_KEY.name)


def prepare(directory):
    """The work that all schedules share."""
    Clock.library = shim.build(pathlib.Path(directory))


async def until(condition):
    async with asyncio.timeout(TIMEOUT_S):
        while not condition():
            await asyncio.sleep(0.02)


class Clock:
    """The wall clock of the programs that get its environment."""

    library = None  # shim.c

    def __init__(self, path):
        with open(path, "w+b") as file:
            file.truncate(ctypes.sizeof(shim.Control))
            self.shim = shim.Control.from_buffer(mmap.mmap(file.fileno(), 0))
        self.environment = dict(os.environ, LD_PRELOAD=str(self.library),
                                SHIM_CONTROL=os.path.abspath(path))
        self.offsets = []  # (since, seconds)

    def now(self):
        return int(time.time()) + self.shim.wall_s

    def set(self, offset_s):
        self.offsets.append((time.time(), offset_s))
        self.shim.wall_s = offset_s


class SmallPowerDNS(PowerDNS):
    TEMPLATE = PowerDNS.TEMPLATE + """\
zone-cache-refresh-interval=0
domain-metadata-cache-ttl=0
gsqlite3-pragma-synchronous=0
distributor-threads=1
signing-threads=1
max-tcp-connections=100
max-cache-entries=1024
max-packet-cache-entries=1024
"""

    def configure(self):
        """Stores the current keys and zones in the database."""
        super().configure()
        with contextlib.closing(sqlite3.connect(self.database)) as db, db:
            db.execute("DELETE FROM tsigkeys")
            db.executemany("INSERT INTO tsigkeys (name, algorithm, secret)"
                           " VALUES (:name, :algorithm, :secret)",
                           map(key_text, self.keys + self.known_keys))
            db.execute("UPDATE domainmetadata SET content = :name",
                       key_text(self.keys[0]))
            for row, zone in enumerate(ZONES, 1):
                name = zone[:-1] if zone in self.zones else f"{zone}invalid"
                db.execute("UPDATE domains SET name = ? WHERE id = ?",
                           (name, row))
                db.execute("UPDATE records SET disabled = ?"
                           " WHERE domain_id = ?",
                           (zone not in self.zones, row))


SERVER_CLASSES = {"PowerDNS": SmallPowerDNS, "Knot": Knot,
                  "Bind": Bind}


class Proxy(Relay):
    """Adds each UPDATE that reaches the server to the history, with the
    server's response. It has two more kinds of fault:

    slow     each message is delayed, in each direction
    distant  the same, but by too little for a timeout"""

    def __init__(self, world, mux_number, target):
        super().__init__(asyncio.get_running_loop(),
                         (HOST, PROXY_PORT + 10 * mux_number + target.number),
                         target.server.port, world.rng)
        self.history, self.mux = world.history, mux_number
        self.target, self.is_server_up = target.number, False
        self.slow_s = world.rng.uniform(0.03, 0.6)
        self.in_flight = set()  # writes that await the server's response

    def one_way_s(self):
        if self.faults["slow"]:
            return self.slow_s
        return self.slow_s / 10 if self.faults["distant"] else 0

    def record(self, request, sent):
        if not is_update(request):
            self.history.note_query(self.mux, self.target, request, sent)
            return None
        write = Write(self.mux, self.target, request, sent, time.time())
        self.history.events.append(write)
        self.in_flight.add(write)
        return write

    def finish(self, write, response=None):
        if write in self.in_flight:
            self.in_flight.remove(write)
            write.end = time.time()
            write.rcode = response[3] & 15 if response else None


class Target:
    """A name server, and a proxy for each mux."""

    def __init__(self, world, number, kind):
        self.name, self.number = f"{kind.lower()}-{number + 1}", number
        self.history, self.clock = world.history, world.clock
        self.server = SERVER_CLASSES[kind](os.path.abspath(self.name),
                                           [MUX_KEY])
        self.server.port = SERVER_PORT + number
        if world.plan.soak_s:
            self.server.environment = lambda: self.clock.environment
        self.proxies = [Proxy(world, i, self)
                        for i in range(len(world.plan.skews_s))]
        self.is_configured = number != world.plan.new_target
        self.files = None  # the last backup
        self.is_frozen = False

    def in_flight(self):
        return [write for p in self.proxies for write in p.in_flight]

    def is_idle(self):
        """True if the server is running, and no write is in flight."""
        return (self.proxies[0].is_server_up and not self.is_frozen and
                not self.in_flight())

    def connect(self, is_up):
        for proxy in self.proxies:
            proxy.is_server_up = is_up
            proxy.change(refused=-1 if is_up else 1)

    async def boot(self):
        """Starts the server, which the muxes cannot reach yet."""
        await asyncio.to_thread(self.server.start)
        self.history.events.append(Start(self.number, await self.contents()))

    async def start(self):
        await self.boot()
        self.connect(True)

    async def kill(self):
        self.server.process.kill()
        await asyncio.to_thread(self.server.process.wait)

    async def stop(self):
        self.connect(False)
        await until(lambda: not self.in_flight())
        await self.kill()

    async def restart(self, **settings):
        await self.stop()
        vars(self.server).update(settings)
        await self.start()

    async def backup(self):
        """A snapshot of the running server's files, between two writes."""
        await until(lambda: not self.in_flight())
        self.files = {path: path.read_bytes()
                      for path in self.server.data_files()}

    def send(self, records):
        """Updates the server directly. Blocks the proxies meanwhile."""
        data = make_update((), records).signed(MUX_KEY, self.clock.now())
        now = time.time()
        with socket.create_connection((HOST, self.server.port),
                                      TIMEOUT_S) as sock:
            sock.sendall(len(data).to_bytes(2, "big") + data)
            stream = sock.makefile("rb")
            rcode = stream.read(int.from_bytes(stream.read(2), "big"))[3] & 15
        return Write(None, self.number, data, now, now, time.time(), rcode)

    async def edit(self, records, may_spread=True):
        await until(self.is_idle)
        has_right = checker.has_right(self._transfer(), FORWARD)
        write = self.send(records)
        write.has_right = has_right and may_spread
        if write.rcode == wire.NOERROR:  # BIND refuses REFUSED_NAME
            self.history.events.append(write)

    def delete_metadata(self, zones, with_stamps=True):
        """Deletes markers, like a tool that removes unknown records."""
        names = [name for name in self._transfer() if updates.is_internal(name)
                 and (with_stamps or name.startswith("_"))]
        for zone in zones:
            if records := [delete(name) for name in names
                           if updates.zone_of(name) == zone]:
                self.history.events.append(self.send(records))
        self.history.losses.append(
            Loss(self.number, time.time(), keeps_records=True))

    async def contents(self):
        """{name: {record: TTL}}, without SOA and NS."""
        return await asyncio.to_thread(
            wait_for, self._transfer,
            f"no transfer from {self.name}", TIMEOUT_S)

    def _transfer(self):
        found = {".": {}}  # true even if the zones are empty
        with socket.create_connection((HOST, self.server.port),
                                      TIMEOUT_S) as sock:
            stream = sock.makefile("rb")
            for zone in self.server.zones:
                query = wire.message(zone=[wire.question(zone, wire.AXFR)],
                                     flags=0)
                sock.sendall(len(query).to_bytes(2, "big") + query)
                soas = 0
                while soas < 2:
                    data = stream.read(int.from_bytes(stream.read(2), "big"))
                    if not data or data[3] & 15:
                        return None  # not loaded yet
                    for r in updates.parse(data).prerequisites:  # the answer
                        soas += r.rtype == wire.SOA
                        if r.owner != zone:
                            found.setdefault(r.owner, {})[
                                r.rtype, r.rdata] = r.ttl
        return found


class MuxHost:
    """A mux, with its own clock and state directory, across restarts."""

    def __init__(self, world, number, skew_s):
        self.world, self.number = world, number
        self.address = HOST, MUX_PORT + number
        self.proxies = [target.proxies[number] for target in world.targets]
        self.path = os.path.abspath(f"mux-{number + 1}")
        strategy = world.plan.strategy
        self.settings = dict(
            listen_udp="%s:%d" % self.address,
            listen_tcp="%s:%d" % self.address,
            require_confirmation=(
                int(strategy) if strategy.isdigit() else strategy),
            sync_zones=list(ZONES), workers=world.plan.workers,
            client_deadline_ms=int(DEADLINE_S * 1000),
            control_socket=f"{self.path}.sock", state_dir=self.path)
        if (source := world.plan.edit_source) is not None:
            self.settings["sync_edits_from"] = world.targets[source].name
        self.clock = Clock(f"{self.path}.shim")
        if world.plan.soak_s:
            self.settings.update(SOAK_SETTINGS)
            self.clock.environment.update(SOAK_ENVIRONMENT)
        self.skew_s, self.wrong_step = skew_s, 0
        self.set_clock()
        self.instances, self.starting = [], asyncio.Lock()
        self.kills = []  # times

    def set_clock(self):
        step = max(self.world.step, self.wrong_step)
        if self.world.plan.soak_s:
            self.clock.set(self.world.clock.shim.wall_s)
        else:
            self.clock.set(self.skew_s + STEP_S * (step - MAX_STEPS // 2))

    def groups(self):
        return [target.server.as_target(
            target.name, MUX_KEY, proxy.address[1],
            timeout_ms=TARGET_TIMEOUT_S * 1000,
            transport=self.world.plan.transport)
            for target, proxy in zip(self.world.targets, self.proxies)
            if target.is_configured]

    async def start(self):
        async with self.starting:
            os.makedirs(self.path, 0o700, exist_ok=True)
            instance = mux.Mux(self.groups(), [CLIENT_KEY], **self.settings,
                               popen=dict(env=self.clock.environment))
            await asyncio.to_thread(instance.__enter__)
            self.instances.append(instance)

    async def reload(self):
        async with self.starting:
            self.now.rewrite(self.groups(), [CLIENT_KEY], **self.settings)
            self.now.process.send_signal(signal.SIGHUP)

    async def ctl(self, *words):
        return await asyncio.to_thread(
            subprocess.run, [mux.CTL, "-s", f"{self.path}.sock", *words],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    @property
    def now(self):
        return self.instances[-1]

    def log(self):
        return [line for instance in self.instances
                for line in instance.log.lines]

    def crashes(self):
        if self.now.process.poll() is not None:
            yield "ddns-mux has exited"
        for line in self.log():
            if re.search(r"was killed by signal (?!9$)|exited with status",
                         line):
                yield line


# Faults of a target


@contextlib.asynccontextmanager
async def killed(world, target):
    target.connect(False)
    writes = target.in_flight()
    await target.kill()
    yield
    await target.start()
    for write in writes:
        target.proxies[write.mux].finish(write)


@contextlib.asynccontextmanager
async def stopped(world, target):
    """On resuming, the server applies queued updates even if the connection was
    closed meanwhile."""
    target.server.freeze()
    target.is_frozen = True
    yield
    for proxy in target.proxies:
        if world.rng.random() < 0.5:
            proxy.reset_connections()
    target.server.thaw()
    target.is_frozen = False


@contextlib.asynccontextmanager
async def impaired(proxies, kind):
    for proxy in proxies:
        proxy.change(**{kind: 1})
    yield
    for proxy in proxies:
        proxy.change(**{kind: -1})


def slow(world, target):
    return impaired(target.proxies, "slow")


def refused(world, target):
    return impaired(target.proxies, "refused")


def silent(world, target):
    return impaired(target.proxies, "silent")


def bad_network(world, target):
    return impaired(target.proxies, "bad")


@contextlib.asynccontextmanager
async def misconfigured(target, **settings):
    correct = {name: getattr(target.server, name) for name in settings}
    await target.restart(**settings)
    yield
    await target.restart(**correct)


def wrong_key(world, target):
    return misconfigured(target, keys=[OTHER_SECRET])


def updates_off(world, target):
    return misconfigured(target, keys=[OTHER_KEY], known_keys=[MUX_KEY])


def no_zone(world, target):
    return misconfigured(target, zones=world.rng.sample(ZONES, 2))


async def replace_disk(target, files):
    await target.stop()
    target.server.restore(files)
    target.history.losses.append(Loss(target.number, time.time()))


@contextlib.asynccontextmanager
async def disk_replaced(target, files):
    await replace_disk(target, files)
    yield
    await target.start()


def restored(world, target):
    return disk_replaced(target, target.files)


def wiped(world, target):
    return disk_replaced(target, {})


@contextlib.asynccontextmanager
async def slow_refill(world, target):
    """Each mux has its own delay, so their refills overlap in varying ways."""
    await replace_disk(target, {})
    async with impaired(target.proxies, "distant"):
        await target.start()
        yield


@contextlib.asynccontextmanager
async def marker_lost(world, target):
    await until(target.is_idle)
    target.delete_metadata(world.rng.choice([ZONES, [FORWARD]]),
                           with_stamps=world.rng.random() < 0.7)
    yield


@contextlib.asynccontextmanager
async def old_zone_file(world, target):
    """The records of the backup are deployed without marker and stamps."""
    await replace_disk(target, target.files)
    yield
    await target.boot()
    target.delete_metadata(ZONES)
    target.connect(True)


@contextlib.asynccontextmanager
async def new(world, target):
    yield
    target.is_configured = True
    await asyncio.gather(*(daemon.reload() for daemon in world.daemons))


@contextlib.asynccontextmanager
async def edited(world, target):
    rng = world.rng
    name = rng.choice([
        *(f"{host}.{FORWARD}" for host in EDITED_HOSTS),
        *[REFUSED_NAME] * world.plan.has_refusal])
    record = rng.choice([
        add(name, wire.TXT, b"\11by hand %d" % rng.randrange(10), 60),
        add(name, wire.A, bytes([192, 0, 2, rng.randrange(50, 60)]),
            FORWARD_TTL)])
    change = delete(name, record.rtype), record
    await target.edit(rng.choice([change, change[:1], change[1:]]))
    yield


@contextlib.asynccontextmanager
async def mass_deletion(world, target):
    await target.edit([delete(r.owner, r.rtype) for r in PRINTERS],
                      may_spread=False)
    yield


# Faults of a mux


@contextlib.asynccontextmanager
async def worker_killed(world, daemon):
    with contextlib.suppress(IndexError, ProcessLookupError):
        os.kill(world.rng.choice(daemon.now.workers()), signal.SIGKILL)
    daemon.kills.append(time.time())
    yield


@contextlib.asynccontextmanager
async def mux_killed(world, daemon):
    daemon.kills.append(time.time())
    os.killpg(daemon.now.pid, signal.SIGKILL)
    daemon.now.kill()
    # We inherit the workers, which hold the ports until their last thread ends.
    with contextlib.suppress(ChildProcessError):
        while True:
            await asyncio.to_thread(os.waitpid, -daemon.now.pid, 0)
    yield
    await daemon.start()


@contextlib.asynccontextmanager
async def mux_lost(world, daemon):
    async with mux_killed(world, daemon):
        shutil.rmtree(daemon.path)
        yield


@contextlib.asynccontextmanager
async def reload(world, daemon):
    await daemon.reload()
    yield


@contextlib.asynccontextmanager
async def restart(world, daemon):
    await asyncio.to_thread(daemon.now.stop)
    await daemon.start()
    yield


@contextlib.asynccontextmanager
async def disable(world, daemon):
    target = world.targets[0]
    await daemon.ctl("disable", target.name)
    yield
    done = await daemon.ctl("enable", target.name)
    assert done.returncode == 0, done


@contextlib.asynccontextmanager
async def clock_ahead(world, daemon):
    """By up to ten times SYNC_KEEP_MS, which is more than the TSIG fudge."""
    daemon.wrong_step = world.rng.choice([world.step + 1, WRONG_STEPS])
    world.highest_step = max(world.highest_step, daemon.wrong_step)
    daemon.set_clock()
    if world.rng.random() < 0.5:
        await daemon.ctl("verify")  # writes a checkpoint by this clock
    yield
    daemon.wrong_step = 0
    daemon.set_clock()


# Faults of the site


@contextlib.asynccontextmanager
async def all_markers_lost(world, _):
    async with contextlib.AsyncExitStack() as locks:
        for target in world.targets:
            await locks.enter_async_context(world.locks[target])
        await until(lambda: all(map(Target.is_idle, world.targets)))
        for target in world.targets:
            target.delete_metadata(ZONES)
    yield


@contextlib.asynccontextmanager
async def partition(world, _):
    """Each mux keeps every other target."""
    side = world.rng.randrange(2)
    cut = [p for p in world.proxies if (p.mux + p.target) % 2 == side]
    async with impaired(cut, world.rng.choice(["silent", "refused"])):
        yield


class World:
    def __init__(self, plan):
        self.plan, self.rng = plan, random.Random(f"faults {plan.seed}")
        self.history, self.happened = History(), []
        self.locks = collections.defaultdict(asyncio.Lock)
        self.step = self.highest_step = 0  # of correct clocks; of any clock
        self.clock = Clock("servers.shim")
        self.targets = [Target(self, *t) for t in enumerate(plan.servers)]
        self.daemons = [MuxHost(self, *d) for d in enumerate(plan.skews_s)]
        self.proxies = [p for target in self.targets for p in target.proxies]

    async def start(self):
        await asyncio.gather(*(target.start() for target in self.targets))
        for target in self.targets:
            if target.is_configured:
                assert target.send(self.plan.static).rcode == wire.NOERROR
                self.history.events.append(
                    Start(target.number, await target.contents()))
        await asyncio.gather(*(daemon.start() for daemon in self.daemons))

    async def inject(self, fault, clients):
        """A fault that lasts to the end lasts until the clients are done."""
        subject = {"target": self.targets, "mux": self.daemons,
                   "site": [self]}[fault.scope][fault.subject]
        is_edit = fault.kind in EDITS
        await asyncio.sleep(fault.begin)
        async with self.locks[fault if is_edit else subject]:
            begin, context = time.time(), fault.kind.replace(" ", "_")
            async with globals()[context](self, subject):
                await asyncio.sleep(fault.end - fault.begin)
                if fault.end == SECONDS:
                    await asyncio.wait(clients)
            self.happened.append(fault._replace(begin=begin, end=time.time()))

    def set_step(self, step):
        """Moves the clocks. Each whole step makes a checkpoint due."""
        self.step = step
        if self.plan.soak_s:
            self.clock.set(int(step * SOAK_STEP_S))
        for daemon in self.daemons:
            daemon.set_clock()

    def step_clocks(self):
        self.set_step(self.step + 1)

    def forget(self):
        """Discards the history and the logs."""
        self.history.clear()
        self.happened.clear()
        for daemon in self.daemons:
            del daemon.instances[:-1]
            daemon.now.log.lines.clear()

    async def contents(self):
        """Returns each target's contents as of the last recorded event."""
        async with asyncio.timeout(TIMEOUT_S):
            while True:
                await until(lambda: not any(p.in_flight or p.delayed
                                            for p in self.proxies))
                count = len(self.history.events)
                found = await asyncio.gather(
                    *(target.contents() for target in self.targets))
                if count == len(self.history.events):
                    return found
                await asyncio.sleep(0.2)
