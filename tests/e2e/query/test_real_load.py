# SPDX-License-Identifier: ISC
"""Many queries and transfers from real servers, with the default limits."""
from client import Tcp, Udp
from forwarding_rig import frozen, query, rcode_of
from servers import HOST, Knot, PowerDNS


def test_signed_udp_queries_are_not_rate_limited(site_of):
    site = site_of(Knot).start()
    messages = [query().to_wire() for _ in range(500)]
    for port in site.ports:
        with Udp((HOST, port)) as client:
            for message in messages:
                assert client.exchange(message)[6:8] == b"\0\1"  # ANCOUNT


def test_queries_wait_for_busy_targets(site_of):
    site = site_of(PowerDNS).start()
    for port in site.ports:
        with Tcp((HOST, port)) as client:
            with frozen(site.servers):
                for _ in range(4):
                    client.send(query().to_wire())
                    assert client.receive(0.5) is None
            assert {rcode_of(client.receive()) for _ in range(4)} == {"NOERROR"}
    site.assert_like_control()


def test_ten_concurrent_transfers_succeed(site_of):
    site = site_of(Knot).start()
    for port in site.ports:
        clients = [site.stack.enter_context(Tcp((HOST, port)))
                   for _ in range(10)]
        for client in clients:
            client.send(query(kind="AXFR").to_wire())
        for client in clients:
            assert rcode_of(client.receive()) == "NOERROR"
            client.close()
