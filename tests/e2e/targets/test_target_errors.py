# SPDX-License-Identifier: ISC
"""Errors from targets: how they are counted and logged."""
import re
import time

import pytest

from harness import wire
from harness.mux import ENDLESS_MS, SHORT_MS
from harness.scripted import fake
from harness.scripted.fake import Gate, both, custom_reply, ok
from harness.wire import FORMERR, NOERROR, NOTAUTH
from harness.wire.expect import FAILED, SIGNED, check
from harness.wire.updates import conditional_update, update


def counters(daemon, target):
    """Stops the daemon, and returns its counters for the target."""
    daemon.stop()
    line = daemon.log.find(f"statistics of target {target}: (.*)")[1]
    return {name: int(value)
            for name, value in re.findall(r"(\w+)=(\d+)", line)}


# Invalid responses, by test case and counter.
INVALID = {
    "malformed": {"short_response": [fake.octets(bytes(n))
                                     for n in (0, 1, 11)],
                  "unknown_id": [fake.octets(b"garbage" * 73)]},
    "mismatched": {"unknown_id": [lambda r: r.reply(ident=r.msg.ident ^ 1)],
                   "not_response": [custom_reply(qr=0)],
                   "wrong_opcode": [custom_reply(opcode=0)],
                   "wrong_zone": [
                       custom_reply(zone=[wire.question("other.test")])]},
    "unsigned": {"unsigned": [custom_reply(rcode=code, signed=False)
                              for code in range(1, 11)
                              if code not in (FORMERR, NOTAUTH)]},
    "bad-tsig": {"wrong_key": [custom_reply(key=fake.FOREIGN_KEY)],
                 "wrong_mac": [custom_reply(mac=lambda mac: wire.flip(mac, 5)),
                               custom_reply(prior=None),
                               custom_reply(prior=bytes(32)),
                               lambda r: r.reply(mac=lambda _: r.mac)],
                 "clock_skew": [custom_reply(time=int(time.time()) - 1000)]},
}
FINAL = {"clock_skew"}  # TSIG-verified, so it ends the request


@pytest.mark.parametrize("case", INVALID)
def test_invalid_responses_are_counted_by_reason(start, targets, case):
    """No invalid response is used as the target's result."""
    one, = targets("one")
    # The health check stays in flight, since a late response would be counted.
    one.own_default = fake.drop
    daemon = start([one.config(transport="udp", timeout_ms=ENDLESS_MS)],
                   unconfirmed="servfail")
    with daemon.udp_client() as client:
        for kind, behaviours in INVALID[case].items():
            for behaviour in behaviours:
                one.reset(behaviour if kind in FINAL else
                          both(behaviour, ok))
                request = conditional_update()
                check(client.exchange(request), request,
                      FAILED if kind in FINAL else SIGNED())
    counted = counters(daemon, "one")
    for kind, behaviours in INVALID[case].items():
        assert counted[kind] == len(behaviours), kind


@pytest.mark.parametrize("code", range(1, 11))
def test_log_names_the_likely_cause(start, targets, code):
    one, = targets("one", default=custom_reply(rcode=code, signed=False))
    daemon = start([one.config(timeout_ms=SHORT_MS)], unconfirmed="servfail")
    with daemon.udp_client() as client:
        request = conditional_update()
        check(client.exchange(request), request,
              SIGNED(code) if code in (FORMERR, NOTAUTH) else FAILED)
    name = daemon.wait_log(r"target one \S+: unsigned response: (\w+); see "
                           "the server's log")[1]
    assert getattr(wire, name, code) == code


def test_badtime_is_logged_with_both_clocks(start, targets):
    """The updates fail without retries, and one line is logged."""
    behind = 5000
    one, = targets("one", default=fake.clock_ahead(-behind))
    daemon = start([one], unconfirmed="servfail")
    with daemon.udp_client() as client:
        for _ in range(20):
            request = update("h1")
            check(client.exchange(request), request, FAILED)
    assert len(one.received) == 20
    theirs, ours = daemon.wait_log(
        r"target one \S+: target returned BADTIME .*: "
        r"remote time (\d+), local (\d+)").groups()
    late = int(ours) - int(theirs) - behind
    assert -wire.TICK <= late <= wire.LATE
    assert sum("clock skew" in line for line in daemon.log.lines) == 1


def test_each_zone_uses_one_connection(start, targets):
    """This holds for any number of updates and receiving workers. Other workers
    may open connections for health checks."""
    gate = Gate()
    one, = targets("one", default=gate)
    daemon = start([one.config(timeout_ms=ENDLESS_MS)], workers=4)
    clients = [daemon.udp_client() for _ in range(16)]
    for client in clients:
        client.send(conditional_update())
    held = gate.wait(16)
    assert len({id(r.conn) for r in held}) == 1
    one.default = ok
    gate.open()
    for client in clients:
        assert wire.parse(client.receive()).rcode == NOERROR
        client.sock.close()
