# SPDX-License-Identifier: ISC
"""With the domains that "export kea" prints, no fault of up to 50 seconds loses
a new lease, and a zone that stays broken starves no other. The cases mostly
wait, so they run at the same time. "pytest -s" shows the figures of
doc/design/BENCHMARKS.md 4."""
import collections
import concurrent.futures
import contextlib
import sqlite3
import threading
import time

import pytest

from harness import mux
from harness.host.namespace import free_port
from harness.real import FORWARD, HOST
from harness.real.bind import RndcBind
from harness.real.kea import (ExportedKeaD2, KeaD2, dhcid, lease_records,
                              name_change)
from harness.real.keys import KEA_KEY, KEY, random_key
from harness.real.knot import Knot
from harness.real.link import Link
from harness.real.messages import send_update
from harness.real.powerdns import CachingPowerDNS
from harness.real.zones import data
from harness.wait import eventually, wait_for

BRANCH, REVERSE = "example.com.", "10.in-addr.arpa."
ZONES = [FORWARD, BRANCH, REVERSE]
RATE = 5  # leases per second
BURST = 20  # leases
MARGIN_S = 5  # of leases before and after an outage
DRAIN_S = 120  # limit for Kea to finish after the last lease
ATTEMPTS, TRANSACTIONS = 15, 32  # of Kea: for each update, and at a time
PROMPT_S = 10  # a lease that has not waited for others, on a busy host
SILENCE_S = 55  # until a broken zone gets SERVFAIL
CONFINED_S = SILENCE_S + 25  # a lease that has waited for that, on a busy host
KEA_TIMEOUT_MS = 4000  # as exported
SYNCED = {"require_confirmation": "available", "sync_zones": ZONES}
PLAIN = {"require_confirmation": "all"}
WORKERS = {"workers": 3}  # BRANCH then has a worker of its own
# The zones of each server.
ONE, BOTH = [ZONES], [ZONES, ZONES]
SEPARATE = [FORWARD, REVERSE], [BRANCH]
README = [FORWARD, REVERSE], [FORWARD, REVERSE]
BY_DIRECTION = [REVERSE], [FORWARD]
README_SYNCED = SYNCED | {"sync_zones": README[0], "sync_edits_from": "a"}

Loss = collections.namedtuple("Loss", "broken delay_s")


class OutageSite:
    """Kea, ddns-mux with the default timeouts, and name servers."""

    def __init__(self, stack, directory):
        self.stack, self.directory = stack, directory
        self.servers, self.links, self.zones = [], [], []
        self.daemon = self.kea = None
        self.sent, self.delays = {}, {}  # times by lease
        self.pending, self.log_offset = {}, 0  # leases by DHCID

    def add_servers(self, kind=CachingPowerDNS, zones=BOTH):
        """zones are those of each server."""
        self.zones = [zone for zone in ZONES
                      if any(zone in served for served in zones)]
        self.servers = [
            self.stack.enter_context(kind(self.directory / name, [KEY], served))
            for name, served in zip("ab", zones)]

    def add_links(self):
        """Only where needed, because the links of all cases share one CPU."""
        self.links = [self.stack.enter_context(Link(s)) for s in self.servers]

    def targets(self):
        return [server.as_target(server.dir.name, port=link.port,
                                 zones=server.zones) for server, link
                in zip(self.servers, self.links or self.servers)]

    def start_daemon(self, key=KEA_KEY, **settings):
        if not self.servers:
            self.add_servers()
        self.daemon = self.stack.enter_context(mux.Mux(
            self.targets(), [key], listen_udp=f"{HOST}:{free_port()}",
            control_socket=True, **settings or SYNCED))
        self.daemon.ctl("wait")

    def start_kea(self, key=KEA_KEY, **options):
        if not self.daemon:
            self.start_daemon()
        self.kea = self.stack.enter_context(
            ExportedKeaD2(self.directory / "d2", key, self.daemon, **options))

    def tick(self, until):
        """Waits until that time, and notes which leases Kea has finished."""
        threading.Event().wait(until - time.monotonic())
        text = self.kea.log(self.log_offset).rpartition("\n")[0]
        self.log_offset += len(text)
        for _, ident in self.kea.RESULT.findall(text):
            if one := self.pending.pop(ident, None):
                self.delays[one] = time.monotonic() - self.sent[one]

    def send_lease(self, zone=None):
        """By default, the leases alternate between the forward zones."""
        n = len(self.sent)
        forward = [name for name in self.zones if name != REVERSE]
        zone = zone or forward[n % len(forward)]
        one = f"c{n}", f"h{n}.{zone}", f"10.0.{n // 256}.{n % 256}"
        self.sent[one], self.pending[dhcid(*one[:2])] = time.monotonic(), one
        self.kea.send(name_change("add", *one))

    def send_leases(self, seconds):
        start = time.monotonic()
        for step in range(1, seconds * RATE + 1):
            self.send_lease()
            self.tick(start + step / RATE)

    def drain(self):
        deadline = time.monotonic() + DRAIN_S
        while self.pending:
            assert time.monotonic() < deadline, self.kea.report()
            self.tick(time.monotonic() + 1 / RATE)

    def run(self, fault, seconds):
        self.send_leases(MARGIN_S)
        with fault(self):
            self.send_leases(seconds)
        self.send_leases(MARGIN_S)
        self.drain()

    def count_wrong(self):
        """Returns the number of hosts that lack a record on some server."""
        self.daemon.ctl("wait")
        return len(self.find_wrong(self.zones))

    def find_wrong(self, zones):
        """Returns the leases whose records are not in these zones on all of
        their running servers."""
        found = set()
        for zone in zones:
            found |= set.intersection(*(
                data(server, zone) for server in self.servers
                if zone in server.zones and not server.has_exited()))
        return {one for one in self.sent if not lease_records(*one) <= found}


class DirectKea(KeaD2):
    """The control: it updates the first server of each zone by itself."""

    def __init__(self, site):
        super().__init__(site.directory / "d2", KEY, None, KEA_TIMEOUT_MS)
        self.zones = ZONES
        self.ports = {
            zone: link.port for server, link in reversed(
                list(zip(site.servers, site.links or site.servers)))
            for zone in server.zones}

    def domain(self, zone):
        return super().domain(zone) | {
            "dns-servers": [{"ip-address": HOST, "port": self.ports[zone]}]}


# Faults


@contextlib.contextmanager
def daemon_down(site):
    site.daemon.stop()
    yield
    site.daemon.__enter__()


@contextlib.contextmanager
def cut(links, fault):
    for link in links:
        link.cut(fault)
    yield
    for link in links:
        link.is_cut = False


def servers_refuse(site):
    return cut(site.links, "refused")


def servers_drop(site):
    return cut(site.links, "silent")


@contextlib.contextmanager
def locked(servers):
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.enter_context(contextlib.closing(sqlite3.connect(
                server.database, timeout=DRAIN_S))).execute("BEGIN IMMEDIATE")
        yield


def databases_locked(site):
    return locked(site.servers)


def database_locked(site):
    return locked(site.servers[1:])


def server_reboots(site):
    return site.servers[1].stopped()


@contextlib.contextmanager
def not_loaded(site, zone):
    """The first server is a BIND, whose file of this zone has a mistake."""
    def reconfigure(zones):
        bind.zones = zones
        bind.configure()
        bind.rndc("reconfig")
    bind = site.servers[0]
    zones, file = bind.zones, bind.dir / f"{zone}zone"
    site.drain()  # BIND refuses updates between the two configurations
    bind.rndc("sync", "-clean", zone)  # so that BIND has nothing to write
    reconfigure([other for other in zones if other != zone])
    records = file.read_text()
    file.write_text("mistake")
    reconfigure(zones)
    wait_for(lambda: "not loaded due to errors" in bind.log(), "it is loaded")
    yield
    file.write_text(records)
    bind.rndc("reload")


def forward_not_loaded(site):
    return not_loaded(site, FORWARD)


@contextlib.contextmanager
def reverse_not_loaded_during_reboot(site):
    with not_loaded(site, REVERSE), server_reboots(site):
        yield


@contextlib.contextmanager
def forward_returns_after_daemon(site):
    """Both are down for 20 seconds before the block begins."""
    with forward_not_loaded(site):
        with daemon_down(site):
            site.send_leases(20)
        yield


# Faults of the zone BRANCH. The control has no site.daemon.


def zone_not_loaded(site):
    site.stack.enter_context(not_loaded(site, BRANCH))


def zone_on_no_server(site):
    for server in site.servers:
        with server.stopped():
            server.pdnsutil("delete-zone", BRANCH)


def zone_added_during_outage(site):
    site.servers[1].stop()
    if site.daemon:
        site.daemon.rewrite(site.targets(), [KEA_KEY],
                            **site.daemon.settings | SYNCED)
        site.daemon.ctl("reload")


def zone_frozen(site):
    for server in site.servers:
        server.freeze_zone(BRANCH)


def inserts_fail(site):
    """PowerDNS then closes the connection, which the zones share."""
    for server in site.servers:
        server.sql("CREATE TRIGGER fail BEFORE INSERT ON records WHEN new.name "
                   f"GLOB '*.{BRANCH[:-1]}' "
                   "BEGIN SELECT RAISE(FAIL, 'bad'); END")


def server_stopped(site):
    site.servers[1].stop()


def server_drops(site):
    site.links[1].cut("silent")


def server_has_other_key(site):
    with site.servers[1].stopped():
        site.servers[1].keys = [random_key(KEY.name)]


def disk_full(site):
    site.servers[1].allow_full_disk()
    site.servers[1].set_disk_full(True)


# Cases. Each returns its figures.


def outage(site, fault, seconds, kind=CachingPowerDNS, zones=BOTH,
           settings=SYNCED, allowed=(0,), change=list):
    site.add_servers(kind, zones)
    if fault in (servers_refuse, servers_drop):
        site.add_links()
    site.start_daemon(**settings)
    site.start_kea(change=change)
    site.run(fault, seconds)
    wrong = site.count_wrong()
    figures = f"{wrong} of {len(site.sent)} hosts are wrong"
    assert wrong in allowed, figures
    return figures


def one_entry(site, fault):
    """The control: two rounds of Kea's transactions are lost."""
    return outage(site, fault, 30, allowed=range(50, 200),
                  change=lambda entries: entries[:1])


def two_daemons(site):
    """Kea's entries alternate between two daemons. The first never returns."""
    key = random_key("second.")
    site.start_daemon(key)
    second = site.daemon
    entry = {"ip-address": HOST, "port": second.udp[1], "key-name": key.name}
    site.start_daemon()
    site.start_kea(change=lambda entries: [entries[0], entry] * 3,
                   other_keys=[key])
    site.send_leases(MARGIN_S)
    site.daemon.stop()
    site.daemon = second
    site.send_leases(MARGIN_S)
    site.drain()
    assert site.count_wrong() == 0
    return f"a lease takes up to {max(site.delays.values()):.0f} s"


def staggered_return(site, seconds):
    """Two servers with different zones fail together. One returns after so many
    seconds, and the other after twice as many."""
    site.add_servers(zones=SEPARATE)
    site.add_links()
    site.start_daemon(**SYNCED | WORKERS)
    site.start_kea()
    with cut(site.links[1:], "refused"):
        with cut(site.links[:1], "silent"):
            site.send_leases(seconds)
        site.send_leases(seconds)
    site.drain()
    assert site.count_wrong() == 0
    return f"0 of {len(site.sent)} hosts are wrong"


def broken_zone(site, fault, kind, zones, settings, burst=40, seconds=5):
    """Sends a burst of leases to the broken zone, and then leases to both."""
    def measure(one, has_daemon):
        """Returns the hosts lost in the broken zone, and the delay in the
        healthy one, which must lose none."""
        one.add_servers(kind, zones)
        if fault == server_drops:
            one.add_links()
        if has_daemon:
            one.start_daemon(**settings)
            one.start_kea()
        else:
            one.kea = one.stack.enter_context(DirectKea(one))
        fault(one)
        if has_daemon:
            wait_for(lambda: send_update(
                one.daemon.tcp[1], KEA_KEY, ["add ready 60 TXT a"]) ==
                "NOERROR", "the healthy zone fails", DRAIN_S)
        for n in range(1, burst + 1):
            one.send_lease(BRANCH)
            if n % (2 * BURST) == 0:
                one.kea.wait_read()
        one.send_leases(seconds)
        one.drain()
        healthy = {host for host in one.sent if host[1].endswith(FORWARD)}
        results = one.kea.results()
        if not has_daemon:
            del one.servers[1:]  # Kea has not updated them
        # With "available", Kea's response can precede a slower server's write.
        eventually(lambda: healthy & one.find_wrong([FORWARD, REVERSE]), set())
        return Loss(sum(results[dhcid(*host[:2])] == ["ADD_FAILED"]
                        for host in set(one.sent) - healthy),
                    round(max(one.delays[host] for host in healthy), 1))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        ours, control = pool.map(
            measure, [site, OutageSite(site.stack, site.directory / "c")],
            [True, False])
    assert ours.delay_s < CONFINED_S, (ours, control)
    # doc/design/BENCHMARKS.md 5: a new zone needs all name servers.
    assert (ours.broken > control.broken) == (fault == zone_added_during_outage)
    return f"{ours}; Kea alone: {control}"


def wrong_key(site):
    """Kea exceeds rate_limit. That neither floods the log, nor locks out a
    client with the same address."""
    site.start_kea(random_key(KEA_KEY.name))
    start = site.daemon.mark()
    good = site.stack.enter_context(
        ExportedKeaD2(site.directory / "good", KEA_KEY, site.daemon))
    for _ in range(4):
        # Exceed the limit with each burst, since a busy host spaces them out.
        for _ in range(BURST):
            site.send_lease()
        for n in range(3):
            done = good.add("good", f"good.{FORWARD}", f"10.1.0.{n}")
            assert done.result == "ADD_SUCCEEDED"
        site.send_leases(1)
    site.drain()
    answered = site.kea.log().count("RESP_CORRUPT")
    lines = [line for line in site.daemon.log.lines[start:]
             if " update id=" not in line]
    attempts = site.kea.log().count("DHCP_DDNS_FORWARD_ADD_")
    assert 0 < answered < attempts == ATTEMPTS * len(site.sent)
    assert "BADSIG" in str(lines) and len(lines) < len(site.sent)
    return (f"{len(site.sent)} leases, {answered} responses, {len(lines)} log "
            f"lines, failure after up to {max(site.delays.values()):.0f} s")


def refused_name(site):
    """Kea does not retry after a refusal, or if the name is taken."""
    site.start_daemon(KEA_KEY.config() | {"names": [f"*.{FORWARD}"]})
    site.start_kea()
    send_update(site.daemon.tcp[1], KEA_KEY, ["add h0 60 TXT taken"])
    site.send_leases(1)
    site.drain()
    assert site.kea.log().count("_REJECTED") == len(site.sent)
    return f"failure after up to {max(site.delays.values()):.0f} s"


def failing_name(site, seconds):
    """The servers respond to one name with SERVFAIL. It delays no other."""
    site.add_servers()
    for server in site.servers:
        server.sql("CREATE TRIGGER fail BEFORE INSERT ON records WHEN new.name "
                   "= 'bad.example.org' BEGIN SELECT RAISE(FAIL, 'bad'); END")
    site.start_kea()
    for n in range(BURST):  # so that others share a write with that name
        site.send_lease()
        if n == BURST // 2:
            site.kea.send(
                name_change("add", "bad", f"bad.{FORWARD}", "10.1.0.1"))
    site.send_leases(seconds)
    site.drain()
    result = site.kea.results().get(dhcid("bad", f"bad.{FORWARD}"))
    assert result == ["ADD_FAILED"] or (result is None and seconds < 60)
    delay = max(site.delays.values())
    assert site.count_wrong() == 0 and delay < PROMPT_S
    return f"other names are delayed by up to {delay:.0f} s"


FAULTS = daemon_down, servers_refuse, servers_drop
ONE_ROUND, TWO_ROUNDS = range(TRANSACTIONS + 1), range(2 * TRANSACTIONS + 1)
QUICK = {
    "short": [
        *((outage, fault, 30) for fault in FAULTS),
        (one_entry, daemon_down), (two_daemons,), (staggered_return, 15),
        (wrong_key,), (refused_name,), (failing_name, 20),
        (outage, databases_locked, 30, CachingPowerDNS, BOTH, PLAIN),
        (outage, databases_locked, 30, CachingPowerDNS, BOTH,
         PLAIN | {"sync_zones": [FORWARD, BRANCH]})],
    "one forward zone": [(outage, *row) for row in (
        (forward_not_loaded, 30, RndcBind, README, PLAIN),
        (reverse_not_loaded_during_reboot, 20, RndcBind, README, README_SYNCED),
        (forward_returns_after_daemon, 15, RndcBind, README, PLAIN),
        (server_reboots, 20, CachingPowerDNS, BY_DIRECTION, PLAIN),
        (database_locked, 110, CachingPowerDNS, README, PLAIN, ONE_ROUND))],
    "zone faults": [(broken_zone, *row) for row in (
        (zone_not_loaded, RndcBind, ONE, PLAIN),
        (zone_not_loaded, RndcBind, ONE, SYNCED | WORKERS),
        (zone_on_no_server, CachingPowerDNS, BOTH, SYNCED, 600),
        (zone_added_during_outage, CachingPowerDNS, BOTH,
         SYNCED | WORKERS | {"sync_zones": [FORWARD, REVERSE]}),
        (inserts_fail, CachingPowerDNS, ONE, SYNCED),
        (zone_frozen, RndcBind, BOTH, SYNCED),
        (zone_frozen, Knot, BOTH, SYNCED))],
    "server faults": [(broken_zone, *row) for row in (
        (server_stopped, CachingPowerDNS, SEPARATE, PLAIN),
        (server_drops, CachingPowerDNS, SEPARATE, SYNCED | WORKERS),
        (server_has_other_key, RndcBind, SEPARATE, SYNCED),
        (disk_full, RndcBind, SEPARATE, PLAIN | WORKERS),
        (disk_full, CachingPowerDNS, SEPARATE, SYNCED))]}
SLOW = {
    "minute": [(outage, fault, 50) for fault in FAULTS],
    "minute of one zone": [(outage, *row) for row in (
        (forward_not_loaded, 50, RndcBind, README, PLAIN | WORKERS),
        (reverse_not_loaded_during_reboot, 50, RndcBind, README,
         README_SYNCED | WORKERS),
        (forward_not_loaded, 50, RndcBind, BOTH, PLAIN),
        (forward_returns_after_daemon, 30, RndcBind, ONE, SYNCED),
        (server_reboots, 50, Knot, SEPARATE, PLAIN | WORKERS),
        (server_reboots, 50, CachingPowerDNS, SEPARATE, SYNCED | WORKERS))],
    "variants": [*((one_entry, fault) for fault in FAULTS[1:]),
                 *((outage, fault, 30, CachingPowerDNS, BOTH, PLAIN)
                   for fault in FAULTS)],
    "limits": [(outage, daemon_down, 120, CachingPowerDNS, BOTH, SYNCED,
                TWO_ROUNDS),
               (outage, database_locked, 110, CachingPowerDNS, BOTH, PLAIN,
                ONE_ROUND),
               (staggered_return, 25), (failing_name, 70),
               (broken_zone, zone_not_loaded, RndcBind, ONE, PLAIN, 0, 120)]}


@pytest.mark.parametrize("cases", [
    *(pytest.param(QUICK[name], id=name) for name in QUICK),
    *(pytest.param(SLOW[name], id=name, marks=pytest.mark.slow)
      for name in SLOW)])
def test_kea_retries(tmp_path_factory, cases):
    def run(directory, case, *arguments):
        with contextlib.ExitStack() as stack:
            return case(OutageSite(stack, directory), *arguments)

    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        futures = [pool.submit(run, tmp_path_factory.mktemp("kea"), *case)
                   for case in cases]
    for case, future in zip(cases, futures):
        print(*(getattr(part, "__name__", part) for part in case
                if callable(part) or isinstance(part, int)), "-",
              future.exception() or future.result())
    for future in futures:
        future.result()
