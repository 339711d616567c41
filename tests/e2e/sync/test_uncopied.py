# SPDX-License-Identifier: ISC
"""A slow target gets an update of records that sync does not copy, although a
pass runs meanwhile. test_real_apex_ns.py has the NS records of the zone."""
import dns.rdatatype
import pytest

from harness.mux import ENDLESS_MS
from harness.scripted import fake
from harness.scripted.sync import apply, fqdn
from harness.wait import wait_for
from harness.wire import ANY, AXFR, GOLDEN_KEY, IN, REFUSED, ZONE, address, rr

CDS = dns.rdatatype.CDS
KEYS = [GOLDEN_KEY.config(types=["default", "CDS", "ANY"])]
# The test holds a write, and the client gets its response meanwhile.
SETTINGS = {"keys": KEYS, "sync_zones": [ZONE], "client_deadline_ms": 1000}


def cds(tag):
    return rr(ZONE, CDS, IN, 60, bytes([0, tag, 13, 2]) + bytes(32))


@pytest.fixture(name="start_mux")
def fixture_start_mux(synced, pair):
    """Starts a daemon whose requests do not time out."""
    return lambda: synced(fake.no_timeout(pair), **SETTINGS)


def on_next_write(server, behaviour):
    def run(r):
        if r.msg.opcode and r.msg.updates:
            server.default = server.serve
            behaviour(r)
        else:
            server.serve(r)
    server.default = run


def run_pass(daemon, server):
    """Returns when a new pass has ended. It and the current one each transfer
    the zone at most twice."""
    def count_transfers():
        return sum(r.msg.zone[0].rtype == AXFR for r in list(server.received))

    def has_ended():
        daemon.ctl("verify")
        return count_transfers() > limit
    limit = count_transfers() + 4
    wait_for(has_ended, "no pass has ended")


def assert_equal_copies(daemon, pair, count):
    daemon.ctl("wait")
    assert pair[1].content() == pair[0].content()
    assert sum(" CDS " in line for line in pair[1].content()) == count


@pytest.mark.parametrize("updates, count", [
    ([cds(2)], 2), ([cds(2), address(fqdn("host"))], 2),
    ([rr(ZONE, ANY, ANY, 0)], 0)], ids=["alone", "mixed", "whole name"])
@pytest.mark.parametrize("nmuxes", [1, 2], ids=["one mux", "two muxes"])
def test_pass_does_not_overtake_the_write(start_mux, pair, nmuxes, updates,
                                          count):
    daemons = [start_mux() for _ in range(nmuxes)]
    slow, gate = pair[1], fake.Gate()
    apply(daemons[0], cds(1))
    daemons[0].ctl("wait")
    on_next_write(slow, gate)
    apply(daemons[0], *updates)
    gate.wait()
    run_pass(daemons[-1], slow)
    gate.open(slow.serve)
    daemons[0].wait_log(r"update id=\S+\.2 ")
    assert_equal_copies(daemons[0], pair, count)


def test_pass_does_not_overtake_the_hint(start_mux, pair):
    """The response to the first update is late, so the second is not sent."""
    daemon, slow, gate = start_mux(), pair[1], fake.Gate()
    on_next_write(slow, fake.both(slow.apply, gate))
    apply(daemon, cds(1))
    gate.wait()
    apply(daemon, cds(2))
    run_pass(daemon, slow)
    gate.open()
    daemon.wait_log(f"update .* {slow.label}=not-sent")
    assert_equal_copies(daemon, pair, 2)


def test_refused_update_delays_no_repair(start_mux, pair):
    """A repetition reaches the target only once that has the stamp."""
    daemon = start_mux()
    on_next_write(pair[1], fake.rcode(REFUSED))
    apply(daemon, cds(1))
    daemon.ctl("wait", "--timeout", str(ENDLESS_MS // 2000))
    apply(daemon, cds(1))
    assert_equal_copies(daemon, pair, 1)


def test_other_write_in_flight_delays_no_repair(start_mux, pair):
    daemon, slow, gate = start_mux(), pair[1], fake.Gate()
    apply(daemon, cds(1))
    daemon.ctl("wait")
    on_next_write(slow, gate)
    apply(daemon, address(ZONE))
    gate.wait()
    run_pass(daemon, slow)
    assert_equal_copies(daemon, pair, 1)
    gate.open(slow.serve)
