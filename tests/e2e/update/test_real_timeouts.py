# SPDX-License-Identifier: ISC
"""Real servers that are slow, with the default timeouts."""
import signal
import time

import pytest

from client import Tcp, Udp
from daemon_util import wait_for
from forwarding_rig import add, frozen, rcode_of, records, send
from servers import HOST, PowerDNS


@pytest.mark.parametrize("client_of", [Udp, Tcp])
@pytest.mark.parametrize("confirm, slow",
                         [("all", 1), ("all", 2), ("available", 2)])
def test_synced_zone_returns_a_result_that_takes_a_second(site_of, confirm,
                                                          slow, client_of):
    site = site_of(PowerDNS).start(sync=True, require_confirmation=confirm)
    clients = [site.stack.enter_context(client_of((HOST, port)))
               for port in site.ports]
    with frozen(site.servers[:1 + slow]):
        for client in clients:
            client.send(add("host").to_wire())
        assert clients[1].receive(1) is None
    assert [rcode_of(client.receive()) for client in clients] == ["NOERROR"] * 2
    if confirm == "available":
        # After client_deadline_ms, the response awaits only one target.
        one, two = site.targets
        wait_for(lambda: records(one) == records(two),
                 "the other target does not get the update")
    site.assert_like_control()


def test_target_times_out_after_five_seconds(site_of):
    site = site_of(PowerDNS).start()
    with frozen(site.targets[:1]):
        started = time.monotonic()
        assert send(site.port, add("host")) == "SERVFAIL"
        assert 4.9 < time.monotonic() - started < 9


def test_slow_update_survives_a_reload(site_of):
    site = site_of(PowerDNS).start()
    with site.daemon.tcp_client() as client:
        with frozen(site.targets):
            assert client.exchange_now(add("host").to_wire()) is None
            site.daemon.process.send_signal(signal.SIGHUP)
            assert client.receive(2) is None
        assert rcode_of(client.receive()) == "NOERROR"
