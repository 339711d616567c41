# SPDX-License-Identifier: ISC
"""A failed UDP update gets no response, unless its zone has failed for six
seconds while another zone of the key works."""
import time

import pytest

import fake
import wire
from authority import ZoneServer
from client import TIMEOUT_S
from daemon_util import wait_for, wait_for_counters
from expect import SIGNED, check
from wire import ANY, GOLDEN_KEY, NONE, SERVFAIL, address, message, rr, sign

pytestmark = pytest.mark.protocol
HEALTHY, BROKEN = wire.ZONE, "other.test"  # of different workers, with three
SILENCE_S = 6
RETRY_S = 1


@pytest.fixture(name="servers")
def fixture_servers(stack):
    return [stack.enter_context(ZoneServer(zone, [zone]))
            for zone in (HEALTHY, BROKEN)]


@pytest.fixture(name="start_site")
def fixture_start_site(start, servers):
    def start_site(keys=(GOLDEN_KEY,), settings=None, **target_settings):
        daemon = start([server.config(zones=[server.label], **target_settings)
                        for server in servers], keys, control_socket=True,
                       **settings or {})
        daemon.ctl("wait")
        return daemon
    return start_site


def attempt(daemon, label="host", prereqs=()):
    """Like Kea, sends a new message from a new port. Returns the RCODE, or None
    after a timeout."""
    request = sign(message([address(f"{label}.{BROKEN}")], prereqs,
                           zone=BROKEN))
    with daemon.udp_client() as client:
        response = client.exchange(request, RETRY_S)
    if response is None:
        return None
    rcode = wire.parse(response).rcode
    check(response, request, SIGNED(rcode))
    return rcode


def retry(daemon, seconds):
    """Returns the first RCODE within this time, or None."""
    deadline = time.monotonic() + seconds
    while (rcode := attempt(daemon)) is None and time.monotonic() < deadline:
        pass
    return rcode


def drop_all(server):
    server.default = server.own_default = fake.drop


def fail_writes(server, behaviour):
    """The server still passes its checks, and can reject a prerequisite."""
    server.default = lambda r: (
        server.serve if r.is_own or r.msg.prereqs else behaviour)(r)


FAULTS = {
    "stopped": lambda _, server: server.stop(),
    "drops packets": lambda _, server: drop_all(server),
    "disabled": lambda daemon, _: daemon.ctl("disable", BROKEN),
    "writes fail": lambda _, server: fail_writes(server, fake.rcode(SERVFAIL)),
    "writes hang": lambda _, server: fail_writes(server, fake.drop)}


@pytest.mark.parametrize("fault", FAULTS)
def test_zone_that_fails_alone_gets_servfail(start_site, servers, fault):
    daemon = start_site()
    FAULTS[fault](daemon, servers[1])
    started = time.monotonic()
    assert retry(daemon, SILENCE_S + TIMEOUT_S) == SERVFAIL
    assert time.monotonic() - started >= SILENCE_S
    daemon.wait_log(f"zone={BROKEN}.* keeps failing while others work")


@pytest.mark.asan
def test_only_an_applied_update_restores_the_silence(start_site, servers):
    daemon, server = start_site(), servers[1]
    fail_writes(server, fake.rcode(SERVFAIL))
    assert retry(daemon, TIMEOUT_S) == SERVFAIL
    daemon.wait_log("update id=.* rcode=SERVFAIL")
    wait_for(lambda: attempt(daemon, "a", [rr(BROKEN, ANY, NONE, 0)]) ==
             wire.YXDOMAIN, "no failed prerequisite")
    assert retry(daemon, SILENCE_S - 2 * RETRY_S) == SERVFAIL
    server.default = server.serve
    assert retry(daemon, TIMEOUT_S) == wire.NOERROR
    fail_writes(server, fake.rcode(SERVFAIL))
    assert attempt(daemon) is None


def test_zone_of_another_key_does_not_end_the_silence(start_site, servers):
    daemon = start_site([GOLDEN_KEY.config(zones=[BROKEN]), fake.FOREIGN_KEY])
    servers[1].stop()
    assert retry(daemon, 2 * SILENCE_S) is None


def test_outage_is_total_before_the_last_server_times_out(start_site, servers):
    """A longer timeout widens the gap between the two detections."""
    daemon = start_site(timeout_ms=10000)
    drop_all(servers[0])
    servers[1].stop()
    assert retry(daemon, 3 * SILENCE_S) is None


@pytest.mark.parametrize("fault", ["writes fail", "writes hang"])
def test_fault_of_the_storage_is_a_total_outage(start, stack, fault):
    server = stack.enter_context(ZoneServer("both", [HEALTHY, BROKEN]))
    daemon = start([server.config(zones=[HEALTHY, BROKEN])],
                   control_socket=True)
    daemon.ctl("wait")
    FAULTS[fault](daemon, server)
    assert retry(daemon, TIMEOUT_S) is None


def test_stalled_audit_log_is_a_total_outage(start_site, servers):
    daemon = start_site(settings={"audit_log": True})
    fail_writes(servers[1], fake.ok)
    with daemon.log.grown, daemon.tcp_client() as client:  # stops the reader
        for count in 1000, 30, 1:
            records = [address(f"host.{BROKEN}")] * count
            while wire.parse(client.exchange(
                    sign(message(records, zone=BROKEN)))).rcode != SERVFAIL:
                pass
        deadline = time.monotonic() + 2 * SILENCE_S
        while time.monotonic() < deadline:
            assert attempt(daemon) != SERVFAIL
    wait_for_counters(daemon, lambda found: (
        found["audit_backlog"] > found["no_response"] > SILENCE_S))
