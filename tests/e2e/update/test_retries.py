# SPDX-License-Identifier: ISC
"""After its timeout, Kea repeats an update from a new port and with a new ID.
Such a retry is coalesced with its original, while that one is undecided."""
import pytest

from harness import mux, wire
from harness.mux import audit_lines
from harness.mux.stats import wait_for_counters
from harness.scripted import fake
from harness.wire import GOLDEN_KEY, ZONE, address, message, sign
from harness.wire.expect import SIGNED, check

pytestmark = pytest.mark.protocol
OTHER_KEY = wire.Key("other.", secret=bytes(range(100, 132)))


class HeldUpdates:
    """A daemon whose target holds all updates, and the requests sent to it."""

    def __init__(self, stack, start, targets, **settings):
        self.stack, self.gate, self.sent = stack, fake.Gate(), []
        self.target, = targets("one", default=self.gate)
        self.daemon = start(
            [self.target.config(timeout_ms=mux.ENDLESS_MS)],
            [GOLDEN_KEY, OTHER_KEY], control_socket=True, audit_log=True,
            **settings)

    def send(self, labels=("a", "b"), key=GOLDEN_KEY, client=None):
        """Returns when the daemon has read the update."""
        client = self.stack.enter_context(client or self.daemon.udp_client())
        request = sign(message([address(f"{label}.{ZONE}") for label in labels],
                               ident=len(self.sent) + 1), key)
        client.send(request)
        self.sent.append((client, request, key))
        wait_for_counters(self.daemon, lambda found: (
            found["received_udp"] + found["received_tcp"] == len(self.sent)))

    def respond(self, rcode):
        """Lets the target respond to its next update."""
        self.gate.wait()
        self.gate.open(fake.rcode(rcode))

    def expect(self, *rcodes):
        for (client, request, key), rcode in zip(self.sent, rcodes,
                                                 strict=True):
            check(client.receive(), request, SIGNED(rcode), key)


@pytest.fixture(name="site")
def fixture_site(stack, start, targets):
    return lambda **settings: HeldUpdates(stack, start, targets, **settings)


@pytest.mark.core(every=3)
@pytest.mark.parametrize("workers", [1, 3])
@pytest.mark.parametrize("rcode", [wire.NOERROR, wire.REFUSED])
def test_retries_cause_one_write(site, workers, rcode):
    site = site(workers=workers)
    for _ in range(5):
        site.send()
    site.respond(rcode)
    site.expect(*[rcode] * 5)
    wait_for_counters(site.daemon, lambda found: (
        found["accepted"], found["retransmission"]) == (1, 4))
    site.daemon.stop()
    assert not site.gate.held
    assert [line["record"] for line in
            audit_lines.entries(site.daemon.log.lines)] == ["1", "2"]


@pytest.mark.parametrize("workers", [1, 3])
def test_retry_of_a_failed_update_is_forwarded_after_its_deadline(site,
                                                                  workers):
    site = site(workers=workers, unconfirmed="servfail")
    for _ in range(3):
        site.send()
    site.send(["a"])
    site.daemon.wait_log("timed out in the queue")
    site.respond(wire.SERVFAIL)
    site.respond(wire.NOERROR)
    site.expect(wire.SERVFAIL, wire.NOERROR, wire.NOERROR, wire.SERVFAIL)
    site.daemon.stop()
    assert [line["rcode"] for line in audit_lines.entries(site.daemon.log.lines)
            if line["record"] == "2"] == ["SERVFAIL", "NOERROR"]


@pytest.mark.parametrize("workers", [1, 3])
@pytest.mark.parametrize("sender", ["other host", "other key", "TCP"])
def test_same_update_of_another_sender_gets_its_own_result(site, workers,
                                                           sender):
    site = site(workers=workers, **mux.NO_DEADLINE)
    site.send()
    if sender == "other host":
        site.send(client=site.daemon.udp_client(source="127.0.0.9"))
    elif sender == "other key":
        site.send(key=OTHER_KEY)
    else:
        site.send(client=site.daemon.tcp_client())
    site.respond(wire.NOERROR)
    site.respond(wire.REFUSED)
    site.expect(wire.NOERROR, wire.REFUSED)


@pytest.mark.parametrize("label", ["a", "b"])
def test_update_of_any_name_in_between_prevents_coalescing(site, label):
    site = site(**mux.NO_DEADLINE)
    site.send()
    site.send([label])
    site.send()
    rcodes = wire.NOERROR, wire.NOERROR, wire.REFUSED
    for rcode in rcodes:
        site.respond(rcode)
    site.expect(*rcodes)
