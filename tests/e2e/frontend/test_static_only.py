# SPDX-License-Identifier: ISC
"""The search for the leases that an update of a static_only key has met."""
import re

import pytest

from harness import wire
from harness.mux.stats import wait_for_counters
from harness.scripted import fake
from harness.wire import GOLDEN_KEY, ZONE, address, message, sign
from harness.wire.expect import SIGNED, check

pytestmark = pytest.mark.protocol
DHCID, YXRRSET = 49, 7
SEARCHES_MAX = 16


def is_search(r):
    return [guard.rtype for guard in r.msg.prereqs] == [DHCID]


def with_leases(r):
    """Has a lease at each name that begins with "l"."""
    r.reply(YXRRSET * (r.msg.prereqs[0].owner[1:2] == b"l"))


def start_rejecting(start, targets, search, **settings):
    one, = targets("one", default=fake.rcode(YXRRSET))
    one.own_default = lambda r: (search if is_search(r) else fake.healthy)(r)
    return one, start([one.config(**settings)],
                      [GOLDEN_KEY.config(static_only=True)])


def send_rejected(daemon, *labels):
    request = sign(message([address(f"{label}.{ZONE}") for label in labels]))
    with daemon.tcp_client() as client:
        check(client.exchange(request), request, SIGNED(YXRRSET))


def test_updates_wait_for_their_search_in_turn(start, targets):
    gate = fake.Gate()
    one, daemon = start_rejecting(start, targets, gate, timeout_ms=60000)
    for number in range(3):
        send_rejected(daemon, "free", f"l{number}", f"l{number}", "other")
    assert len(gate.wait()) == 1
    one.own_default = lambda r: (
        with_leases if is_search(r) else fake.healthy)(r)
    gate.open(with_leases)
    daemon.wait_log("name=l2.*a DHCP client holds")
    assert re.findall(r"name=(\w+).*update not applied",
                      "\n".join(daemon.log.lines)) == ["l0", "l1", "l2"]
    one.wait_until(lambda: sum(map(is_search, one.own)) == 9)


@pytest.mark.parametrize("search, tested", [
    (fake.drop, 1), (fake.rcode(wire.REFUSED), 1), (with_leases, 3)],
    ids=["silent", "refusing", "lease has ended"])
def test_failure_is_reported_although_no_lease_is_found(start, targets, search,
                                                        tested):
    one, daemon = start_rejecting(start, targets, search, timeout_ms=2000)
    send_rejected(daemon, "a", "b", "c")
    daemon.wait_log("its prerequisites are not met")
    wait_for_counters(daemon, lambda found: found["prerequisite_failed"] == 1)
    assert len({r.msg.prereqs[0].owner for r in one.own
                if is_search(r)}) == tested


def test_waiting_searches_do_not_use_up_the_slots(start, targets):
    _, daemon = start_rejecting(start, targets, fake.Gate(), timeout_ms=60000)
    for number in range(SEARCHES_MAX + 5):
        send_rejected(daemon, f"l{number}")
    wait_for_counters(daemon, lambda found: found["prerequisite_failed"] == 5)


def test_failure_is_reported_although_the_daemon_stops(start, targets):
    _, daemon = start_rejecting(start, targets, fake.after(0.02, with_leases))
    send_rejected(daemon, *(f"n{number}" for number in range(1000)))
    daemon.stop()
    assert daemon.log.find("its prerequisites are not met")
