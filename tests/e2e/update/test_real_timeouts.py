# SPDX-License-Identifier: ISC
"""Real servers that are slow, with the default timeouts."""
import signal
import time

import pytest

from harness.real import HOST
from harness.real.messages import add, rcode_of, send
from harness.real.powerdns import PowerDNS
from harness.real.server import frozen
from harness.real.zones import data
from harness.wait import wait_for
from harness.wire.client import Tcp, Udp


@pytest.mark.parametrize("client_of", [Udp, Tcp])
@pytest.mark.parametrize("confirm, slow",
                         [("all", 1), ("all", 2), ("available", 2)])
def test_synced_zone_returns_a_result_that_takes_a_second(rig, confirm, slow,
                                                          client_of):
    rig.add_pair(PowerDNS)
    daemon = rig.default_daemon(sync=True, require_confirmation=confirm)
    clients = [rig.stack.enter_context(client_of((HOST, port)))
               for port in rig.ports(daemon)]
    with frozen(rig.all_servers[:1 + slow]):
        for client in clients:
            client.send(add("host").to_wire())
        assert clients[1].receive(1) is None
    assert [rcode_of(client.receive()) for client in clients] == ["NOERROR"] * 2
    if confirm == "available":
        # After client_deadline_ms, the response awaits only one target.
        one, two = rig.servers
        wait_for(lambda: data(one) == data(two),
                 "the other target does not get the update")
    rig.assert_like_control(daemon)


def test_target_times_out_after_five_seconds(rig):
    rig.add_pair(PowerDNS)
    daemon = rig.default_daemon()
    with frozen(rig.servers[:1]):
        started = time.monotonic()
        assert send(daemon.tcp[1], add("host")) == "SERVFAIL"
        assert 4.9 < time.monotonic() - started < 9


def test_slow_update_survives_a_reload(rig):
    rig.add_pair(PowerDNS)
    daemon = rig.default_daemon()
    with daemon.tcp_client() as client:
        with frozen(rig.servers):
            assert client.exchange_now(add("host").to_wire()) is None
            daemon.process.send_signal(signal.SIGHUP)
            assert client.receive(2) is None
        assert rcode_of(client.receive()) == "NOERROR"
