# SPDX-License-Identifier: ISC
"""A failed UDP update gets no response, unless its zone has failed for 55
seconds, during which another forward zone of the key has worked. The tests move
the daemon's clock; interop/test_real_kea_outages.py waits in real time."""
import contextlib
import time

import pytest

from harness import wire
from harness.host.process import STOPPED, is_idle, suspended, thread_states
from harness.mux import control_client
from harness.mux.stats import wait_for_counters
from harness.scripted import fake
from harness.scripted.authority import ZoneServer, name_text
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import (ANY, GOLDEN_KEY, NOERROR, NONE, SERVFAIL, ZONE,
                          address, message, rr, sign)
from harness.wire.expect import SIGNED, check
from harness.wire.kea_updates import REVERSE

pytestmark = pytest.mark.protocol
BRANCH = "other.test"  # with three workers, another one than FORWARD's has it
REVERSE6 = "8.b.d.0.1.0.0.2.ip6.arpa"
SITES = {"quick-start": [ZONE, REVERSE], "branch": [ZONE, BRANCH, REVERSE]}
SILENCE_S, SHORT_FAULT_S, LONG_FAULT_S = 55, 50, 110
KEA_TIMEOUT_S = 4  # as exported
STEP_S = 2  # of the clock; well below the timeout of a healthy server


class FastSite:
    """Scripted servers, and a daemon whose clock advances when it is idle."""

    def __init__(self, daemon, servers, shim):
        self.daemon, self.servers, self.shim = daemon, servers, shim

    def now_s(self):
        return time.monotonic() + self.shim.mono_s

    def wait_idle(self):
        pids = [self.daemon.pid, *self.daemon.workers()]
        wait_for(lambda: all(map(is_idle, pids)), "the daemon stays busy")
        for server in self.servers:
            if server.is_running:
                server.call(lambda: None)

    def step(self):
        self.shim.mono_s += STEP_S
        # A step ends no poll(), but this command wakes each process.
        if STOPPED not in thread_states(self.daemon.pid):
            with control_client.connect(self.daemon) as peer:
                peer.sendall(control_client.encode_command("log-level info"))
                control_client.read_response(peer)
        self.wait_idle()

    def attempt(self, *zones, prereqs=()):
        """Like Kea, sends a new message from a new port, once for each zone.
        Returns the first RCODE, or None after Kea's timeout."""
        with contextlib.ExitStack() as stack:
            requests = {
                stack.enter_context(self.daemon.udp_client()):
                sign(message([address(f"host.{zone}")], prereqs, zone=zone))
                for zone in zones}
            for client, request in requests.items():
                client.send(request)
            self.wait_idle()
            for _ in range(KEA_TIMEOUT_S // STEP_S):
                self.step()
                for client, request in requests.items():
                    if response := client.receive(0):
                        rcode = wire.parse(response).rcode
                        check(response, request, SIGNED(rcode))
                        return rcode
        return None

    def retry(self, seconds, *zones):
        """Returns the first RCODE of the attempts that begin within this time,
        or None."""
        deadline_s, rcode = self.now_s() + seconds, None
        while rcode is None and self.now_s() < deadline_s:
            rcode = self.attempt(*zones)
        return rcode

    def register(self, seconds):
        """Like retry(), for a lease: first its name, and then its address."""
        deadline_s = self.now_s() + seconds
        rcode = self.retry(seconds, ZONE)
        if rcode != NOERROR:
            return rcode
        return self.retry(deadline_s - self.now_s(), REVERSE)

    def repair(self):
        for server in self.servers:
            server.default = server.own_default = server.serve
            if not server.is_running:
                server.start()
            server.disconnect()  # which ends the requests that it has dropped


@pytest.fixture(name="start_site")
def fixture_start_site(start, stack, shim):
    def start_site(*zones, **settings):
        """zones are those of each server."""
        servers = [stack.enter_context(ZoneServer(label, served))
                   for label, served in zip("ab", zones)]
        daemon = start([server.config(zones=served)
                        for server, served in zip(servers, zones)],
                       control_socket=True, popen=shim.popen, **settings)
        daemon.ctl("wait")
        site = FastSite(daemon, servers, shim)
        stack.callback(site.repair)  # so that the daemon can stop at once
        return site
    return start_site


def with_sync(zones):
    return {"require_confirmation": "available", "sync_zones": zones,
            "sync_edits_from": "a"}


# Faults of a server. Those that can do so hit only the given zones.


def fail(server, zones, behaviour, is_affected=lambda r: True):
    def respond(r):
        origin = server.zone_of(name_text(r.msg.zone[0].owner)).origin
        is_hit = origin.rstrip(".") in zones and is_affected(r)
        (behaviour if is_hit else server.serve)(r)
    server.default = respond


def is_write(r):
    """The checks of a plain zone write nothing, and so still pass."""
    return bool(r.msg.opcode and r.msg.updates)


def not_loaded(server, *zones):
    fail(server, zones, fake.rcode(SERVFAIL))


def writes_fail(server, *zones):
    fail(server, zones, fake.rcode(SERVFAIL), is_write)


def writes_hang(server, *zones):
    fail(server, zones, fake.drop, is_write)


def stopped(server, *_):
    server.stop()


def drops_packets(server, *_):
    server.default = server.own_default = fake.drop


FAULTS = not_loaded, writes_fail, writes_hang, stopped, drops_packets


@pytest.mark.core(every=7)
@pytest.mark.parametrize("zone, faults", [
    pytest.param(zone, faults, id="-".join(
        [zone, *(fault.__name__ for fault in faults)])) for zone, *faults in [
        (ZONE, not_loaded, not_loaded), (ZONE, writes_fail, writes_hang),
        (ZONE, not_loaded, drops_packets), (REVERSE, not_loaded, stopped),
        (REVERSE, writes_hang, writes_fail)]])
@pytest.mark.parametrize("restarts", [False, True], ids=["runs", "restarts"])
@pytest.mark.parametrize("is_synced", [False, True], ids=["plain", "synced"])
@pytest.mark.parametrize("zones", SITES.values(), ids=SITES)
def test_short_fault_loses_no_lease(start_site, zones, is_synced, restarts,
                                    zone, faults):
    site = start_site(zones, zones, **with_sync(zones) if is_synced else {})
    end_s = site.now_s() + SHORT_FAULT_S
    for server, fault in zip(site.servers, faults):
        fault(server, zone)
    if restarts:
        assert site.register(2 * KEA_TIMEOUT_S) is None
        site.daemon.kill()
        site.daemon.__enter__()
    assert site.register(end_s - site.now_s()) is None
    site.repair()
    assert site.register(TIMEOUT_S) == NOERROR


def assert_silence_ends(site, zone):
    started_s = site.now_s()
    assert site.retry(SILENCE_S + TIMEOUT_S, zone) == SERVFAIL
    assert site.now_s() - started_s >= SILENCE_S
    site.daemon.wait_log(f"zone={zone}.* keeps failing while others work")


@pytest.mark.core(every=3)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("zone", [BRANCH, REVERSE])
def test_zone_that_fails_alone_gets_servfail(start_site, zone, fault):
    site = start_site([ZONE], [zone])
    fault(site.servers[1], zone)
    assert_silence_ends(site, zone)


def test_zone_of_a_disabled_server_gets_servfail(start_site):
    site = start_site([ZONE], [BRANCH])
    site.daemon.ctl("disable", "b")
    assert_silence_ends(site, BRANCH)


def test_key_without_a_forward_zone_counts_reverse_zones(start_site):
    site = start_site([ZONE, REVERSE], [REVERSE6],
                      keys=[GOLDEN_KEY.config(zones=[REVERSE, REVERSE6])])
    site.servers[1].stop()
    assert_silence_ends(site, REVERSE6)


def test_report_may_have_more_zones_than_it_lists(start_site):
    site = start_site([f"zone{n}.test" for n in range(10)], [BRANCH])
    site.servers[1].stop()
    assert_silence_ends(site, BRANCH)


@pytest.mark.core(every=3)
@pytest.mark.parametrize("fault", FAULTS)
def test_only_forward_zone_stays_silent(start_site, fault):
    site = start_site([REVERSE], [ZONE])
    fault(site.servers[1], ZONE)
    assert site.retry(LONG_FAULT_S, ZONE) is None


@pytest.mark.core(every=3)
@pytest.mark.parametrize("fault", FAULTS)
def test_fault_of_all_forward_zones_stays_silent(start_site, fault):
    site = start_site(SITES["branch"])
    fault(site.servers[0], ZONE, BRANCH)
    assert site.retry(LONG_FAULT_S, ZONE, BRANCH) is None


def test_outage_of_the_other_zone_pauses_the_count(start_site):
    site = start_site([ZONE], [BRANCH])
    site.servers[1].stop()
    assert site.retry(SILENCE_S * 2 / 3, BRANCH) is None
    site.daemon.ctl("disable", "a")
    assert site.retry(SILENCE_S, BRANCH) is None
    site.daemon.ctl("enable", "a")
    assert site.retry(SHORT_FAULT_S, BRANCH) == SERVFAIL


def test_zone_that_another_has_starved_still_gets_servfail(start_site):
    site = start_site([ZONE], [BRANCH, REVERSE])
    site.servers[1].stop()
    assert_silence_ends(site, BRANCH)
    assert site.retry(SHORT_FAULT_S, REVERSE) is None
    assert site.attempt(BRANCH) == SERVFAIL


def test_only_an_applied_update_restores_the_silence(start_site):
    site = start_site([ZONE], [BRANCH])
    server = site.servers[1]
    fail(server, [BRANCH], fake.rcode(SERVFAIL),
         lambda r: is_write(r) and not r.msg.prereqs)
    assert_silence_ends(site, BRANCH)
    site.daemon.wait_log("update id=.* rcode=SERVFAIL")
    apex_is_unused = rr(BRANCH, ANY, NONE, 0)
    assert site.attempt(BRANCH, prereqs=[apex_is_unused]) == wire.YXDOMAIN
    assert site.retry(SHORT_FAULT_S, BRANCH) == SERVFAIL
    server.default = server.serve
    assert site.retry(TIMEOUT_S, BRANCH) == NOERROR
    writes_fail(server, BRANCH)
    assert site.retry(SHORT_FAULT_S, BRANCH) is None


def test_zone_of_another_key_does_not_end_the_silence(start_site):
    site = start_site([ZONE], [BRANCH], keys=[
        GOLDEN_KEY.config(zones=[BRANCH]), fake.FOREIGN_KEY])
    site.servers[1].stop()
    assert site.retry(LONG_FAULT_S, BRANCH) is None


def test_no_silence_ends_without_the_reports_of_the_parent(start_site):
    site = start_site([ZONE], [BRANCH])
    site.servers[1].stop()
    assert site.retry(2 * KEA_TIMEOUT_S, BRANCH) is None
    with suspended(site.daemon.pid):
        site.servers[0].stop()
        assert site.retry(LONG_FAULT_S, BRANCH) is None


def test_stalled_audit_log_is_a_total_outage(start_site):
    site = start_site([ZONE], [BRANCH], audit_log=True)
    daemon = site.daemon
    fail(site.servers[1], [BRANCH], fake.ok, is_write)
    with daemon.log.grown, daemon.tcp_client() as client:  # stops the reader
        for count in 1000, 30, 1:
            records = [address(f"host.{BRANCH}")] * count
            while wire.parse(client.exchange(
                    sign(message(records, zone=BRANCH)))).rcode != SERVFAIL:
                pass
        deadline_s = site.now_s() + LONG_FAULT_S
        while site.now_s() < deadline_s:
            assert site.attempt(BRANCH) != SERVFAIL
    wait_for_counters(daemon, lambda found: (
        found["audit_backlog"] > found["no_response"] >
        SILENCE_S / KEA_TIMEOUT_S))
