# SPDX-License-Identifier: ISC
"""An update that a real server rejects affects no other, and no health."""
import dns.rdata
import pytest

from harness.real import FORWARD, HOST
from harness.real.bind import Bind
from harness.real.keys import CLIENT_KEYS
from harness.real.knot import Knot
from harness.real.messages import add, query, rcode_of, send
from harness.real.powerdns import PowerDNS
from harness.real.rig import each_mode, target
from harness.wait import wait_for
from harness.wire.client import Tcp, Udp


@pytest.mark.parametrize("kind", [Bind, Knot])
def test_update_of_a_removed_zone_leaves_targets_up(rig, kind):
    rig.add_pair(kind)
    old = "old.example."

    def serve(*zones):
        for server in rig.all_servers:
            with server.stopped():
                server.zones = zones
    serve(FORWARD, old)
    daemon = rig.default_daemon()
    assert send(daemon.tcp[1], add("host", zone=old)) == "NOERROR"
    serve(FORWARD)
    for port in rig.ports(daemon):
        with Tcp((HOST, port)) as client:
            wait_for(lambda: rcode_of(client.exchange(
                add("host", zone=old).to_wire())) == "NOTAUTH", "no NOTAUTH")
    daemon.ctl("wait")
    daemon.ctl("status")


def malformed_update():
    """A CSYNC record without RDATA, a type that ddns-mux does not parse."""
    message = add()
    message.add("csync", 300, dns.rdata.GenericRdata(1, 62, b""))
    return message


@pytest.mark.parametrize("transport", ["auto", "udp"])
@pytest.mark.parametrize("kind", [Bind, Knot])
def test_malformed_record_gets_formerr(rig, kind, transport):
    """These servers do not sign that response."""
    rig.add_pair(kind)
    daemon = rig.default_daemon(
        groups=[target(s, transport=transport) for s in rig.servers],
        keys=[key.config(types=["default", "CSYNC"])
              for key in CLIENT_KEYS])
    for port in rig.ports(daemon):
        with Udp((HOST, port)) as client:
            response = client.exchange(malformed_update().to_wire())
            assert response and rcode_of(response) == "FORMERR"
        assert send(port, add("host")) == "NOERROR"  # ends "failing"
    daemon.wait_log("returned FORMERR")
    rig.assert_like_control(daemon)


def invalid_updates():
    for record in (("mail", 300, "MX", "10 nowhere"),
                   ("bad_name", 300, "A", "192.0.2.1"),
                   ("host", 300, "CNAME", "elsewhere"),
                   ("private", 300, "TYPE65280", r"\# 1 00"),
                   ("host.example.com.", 300, "A", "192.0.2.1")):
        message = add()
        message.add(*record)
        yield message
    message = add()
    for i in range(101):  # one more than BIND allows
        message.add("many", 300, "A", f"192.0.2.{i}")
    yield message
    yield add("host", zone=f"sub.{FORWARD}")


@each_mode
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_rejected_update_does_not_affect_the_next(rig, kind, sync):
    rig.add_pair(kind)
    daemon = rig.default_daemon(sync)
    for i, message in enumerate(invalid_updates()):
        results = []
        for port in rig.ports(daemon):
            assert send(port, add("host", f"h{i}")) == "NOERROR"
            with Tcp((HOST, port)) as client:
                results.append(rcode_of(client.exchange(message.to_wire())))
        assert results[0] == results[1], message
    rig.assert_like_control(daemon)


@pytest.mark.parametrize("transport", ["auto", "udp"])
@pytest.mark.parametrize("kind", [PowerDNS, Bind, Knot])
def test_requests_for_unknown_zones_change_no_health(rig, kind, transport):
    rig.add_pair(kind)
    daemon = rig.default_daemon(
        groups=[target(s, transport=transport) for s in rig.servers])
    for port in rig.ports(daemon):
        with Udp((HOST, port)) as client:
            for message, want in ((query("example.com."), "REFUSED"),
                                  (add("h", zone="example.com."), "NOTAUTH")):
                assert rcode_of(client.exchange(message.to_wire(), 4)) == want
        assert send(port, add("host"), "udp") == "NOERROR"
    rig.assert_like_control(daemon)
