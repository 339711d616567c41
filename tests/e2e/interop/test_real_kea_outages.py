# SPDX-License-Identifier: ISC
"""Kea retries during an outage, with the domains that "export kea" prints. The
cases mostly wait, so they run at the same time. "pytest -s" shows the figures
of doc/design/BENCHMARKS.md 9."""
import concurrent.futures
import contextlib
import threading
import time

import pytest

import mux
from interop.test_real_kea import KEA_KEY, lease
from relay import Link
from servers import (FORWARD, HOST, ExportedKeaD2, dhcid, free_port,
                     name_change, random_key, send_update)
from sync_rig import KEY, PowerDNS, data

BRANCH, REVERSE = "example.net.", "10.in-addr.arpa."
ZONES = [FORWARD, BRANCH, REVERSE]
RATE = 5  # leases per second
BURST = 20  # leases
MARGIN_S = 5  # of leases before and after an outage
DRAIN_S = 120  # limit for Kea to finish after the last lease
ATTEMPTS, TRANSACTIONS = 30, 32  # of Kea: for each update, and at a time
PROMPT_S = 10  # a lease that has not waited for others, on a busy host


class Site:
    """Kea, ddns-mux with the default timeouts, and two PowerDNS servers."""

    def __init__(self, stack, directory):
        self.stack, self.directory = stack, directory
        self.servers = [stack.enter_context(
            PowerDNS(directory / name, [KEY], ZONES)) for name in "ab"]
        self.links = []
        self.daemon = self.kea = None
        self.sent, self.delays = {}, {}  # times by lease
        self.pending, self.log_offset = {}, 0  # leases by DHCID

    def add_links(self):
        """Only where needed, because the links of all cases share one CPU."""
        self.links = [self.stack.enter_context(Link(s)) for s in self.servers]

    def start_daemon(self, key=KEA_KEY, zones=(ZONES, ZONES), **settings):
        """zones are those of each server."""
        self.daemon = self.stack.enter_context(mux.Mux(
            [server.as_target(server.dir.name, port=link.port, zones=served)
             for server, link, served
             in zip(self.servers, self.links or self.servers, zones)],
            [key], listen_udp=f"{HOST}:{free_port()}", control_socket=True,
            **settings or {"require_confirmation": "available",
                           "sync_zones": ZONES}))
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

    def send_lease(self):
        """The leases alternate between the two forward zones."""
        n = len(self.sent)
        one = f"c{n}", f"h{n}.{ZONES[n % 2]}", f"10.0.{n // 256}.{n % 256}"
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
        found = [set().union(*(data(server, zone) for zone in ZONES))
                 for server in self.servers]
        return sum(not lease(*one) <= found[0] & found[1] for one in self.sent)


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


# Cases. Each returns its figures.


def outage(site, fault, seconds, allowed=(0,), change=list, **settings):
    if fault != daemon_down:
        site.add_links()
    site.start_daemon(**settings)
    site.start_kea(change=change)
    site.run(fault, seconds)
    wrong = site.count_wrong()
    assert wrong in allowed
    return f"{wrong} of {len(site.sent)} hosts are wrong"


def outage_without_sync(site, fault):
    return outage(site, fault, 30, require_confirmation="all")


def one_entry(site, fault):
    """The control: more than half of the hosts are lost."""
    return outage(site, fault, 30, range(100, 200), lambda entries: entries[:1])


def two_daemons(site):
    """As in doc/HA.md 1.4. The first daemon never returns."""
    key = random_key("second.")
    site.start_daemon(key)
    second = site.daemon
    entry = {"ip-address": HOST, "port": second.udp[1], "key-name": key.name}
    site.start_daemon()
    site.start_kea(change=lambda entries: [entries[0], entry] * 5,
                   other_keys=[key])
    site.send_leases(MARGIN_S)
    site.daemon.stop()
    site.daemon = second
    site.send_leases(MARGIN_S)
    site.drain()
    assert site.count_wrong() == 0
    return f"a lease takes up to {max(site.delays.values()):.0f} s"


def branch_down(site, seconds, repeats):
    """One zone has its own server. Repeating the entry delays the other."""
    site.start_daemon(zones=([FORWARD, REVERSE], [BRANCH]))
    site.start_kea(change=lambda entries: entries * repeats)
    site.run(lambda _: site.servers[1].stopped(), seconds)
    delay = max(delay for (_, name, _), delay in site.delays.items()
                if name.endswith(FORWARD))
    assert (delay > PROMPT_S) == (repeats > 1)
    return f"the other zone is delayed by up to {delay:.0f} s"


def wrong_key(site):
    """Kea exceeds rate_limit. That neither floods the log, nor locks out a
    client with the same address."""
    site.start_kea(random_key(KEA_KEY.name))
    start = site.daemon.mark()
    good = site.stack.enter_context(
        ExportedKeaD2(site.directory / "good", KEA_KEY, site.daemon))
    for n in range(10):
        site.send_leases(1)
        done = good.add("good", f"good.{FORWARD}", f"10.1.0.{n}")
        assert done.result == "ADD_SUCCEEDED"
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
SHORT = [*((outage, fault, 30) for fault in FAULTS),
         (one_entry, daemon_down), (two_daemons,), (branch_down, 30, 1),
         (wrong_key,), (refused_name,), (failing_name, 20)]
SLOW = {
    "minute": [(outage, fault, 55) for fault in FAULTS],
    "variants": [*((one_entry, fault) for fault in FAULTS[1:]),
                 *((outage_without_sync, fault) for fault in FAULTS)],
    "limits": [(outage, daemon_down, 120, range(2 * TRANSACTIONS + 1)),
               (branch_down, 70, 10), (failing_name, 70)]}


@pytest.mark.parametrize("cases", [pytest.param(SHORT, id="short"), *(
    pytest.param(SLOW[name], id=name, marks=pytest.mark.slow)
    for name in SLOW)])
def test_kea_retries(tmp_path_factory, cases):
    def run(directory, case, *arguments):
        with contextlib.ExitStack() as stack:
            return case(Site(stack, directory), *arguments)

    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        futures = [pool.submit(run, tmp_path_factory.mktemp("kea"), *case)
                   for case in cases]
    for case, future in zip(cases, futures):
        print(*(getattr(part, "__name__", part) for part in case), "-",
              future.exception() or future.result())
    for future in futures:
        future.result()
