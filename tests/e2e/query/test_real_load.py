# SPDX-License-Identifier: ISC
"""Many queries and transfers from real servers, with the default limits."""
from harness.real import HOST
from harness.real.knot import Knot
from harness.real.messages import query, rcode_of
from harness.real.powerdns import PowerDNS
from harness.real.server import frozen
from harness.wire.client import Tcp, Udp


def test_signed_udp_queries_are_not_rate_limited(rig):
    rig.add_pair(Knot)
    daemon = rig.default_daemon()
    messages = [query().to_wire() for _ in range(500)]
    for port in rig.ports(daemon):
        with Udp((HOST, port)) as client:
            for message in messages:
                assert client.exchange(message)[6:8] == b"\0\1"  # ANCOUNT


def test_queries_wait_for_busy_targets(rig):
    rig.add_pair(PowerDNS)
    daemon = rig.default_daemon()
    for port in rig.ports(daemon):
        with Tcp((HOST, port)) as client:
            with frozen(rig.all_servers):
                for _ in range(4):
                    client.send(query().to_wire())
                    assert client.receive(0.5) is None
            assert {rcode_of(client.receive()) for _ in range(4)} == {"NOERROR"}
    rig.assert_like_control(daemon)


def test_ten_concurrent_transfers_succeed(rig):
    rig.add_pair(Knot)
    daemon = rig.default_daemon()
    for port in rig.ports(daemon):
        clients = [rig.stack.enter_context(Tcp((HOST, port)))
                   for _ in range(10)]
        for client in clients:
            client.send(query(kind="AXFR").to_wire())
        for client in clients:
            assert rcode_of(client.receive()) == "NOERROR"
            client.close()
