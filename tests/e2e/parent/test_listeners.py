# SPDX-License-Identifier: ISC
"""The addresses on which the daemon listens."""
import re

import pytest

from harness.host import needs
from harness.wait import wait_for
from harness.wire import address, message, sign
from harness.wire.client import Tcp
from harness.wire.expect import SIGNED, assert_responds, check


@needs.ipv6
def test_every_listener_responds(start, targets):
    addresses = ["127.0.0.1:0", "127.0.0.3:0", "[::1]:0"]
    daemon = start(targets("one"), listen_udp=addresses,
                   listen_tcp=addresses)
    udp, tcp = daemon.listeners("udp"), daemon.listeners("tcp")
    assert [host for host, _ in udp] == ["127.0.0.1", "127.0.0.3", "::1"]
    assert len(tcp) == 3
    for server in udp:
        assert_responds(server)
    for server in tcp:
        assert_responds(server, Tcp)


@pytest.mark.parametrize("host", ["127.0.0.1", "127.0.0.2", "127.3.2.1"])
@pytest.mark.bsd_sandbox
def test_wildcard_responds_from_the_destination_address(start, targets, host):
    """A connected client would discard a response from another address."""
    daemon = start(targets("one"), listen_udp="0.0.0.0:0",
                   listen_tcp="0.0.0.0:0")
    assert_responds((host, daemon.udp[1]))
    assert_responds((host, daemon.tcp[1]), Tcp)


@needs.ipv6
@pytest.mark.bsd_sandbox
def test_ipv6_wildcard_listener_responds(start, targets):
    daemon = start(targets("one"), listen_udp="[::]:0", listen_tcp=[])
    assert_responds(("::1", daemon.udp[1]))


def logging_roles(daemon):
    found = (re.search(r"ddns-mux: (\S.*?): info: update", line)
             for line in daemon.log.lines)
    return {match[1] for match in found if match}


@pytest.mark.bsd_sandbox
def test_two_workers_share_the_load(start, targets):
    """Zones are sharded across the workers."""
    daemon = start(targets("one"), workers=2)
    assert len(daemon.workers()) == 2
    daemon.wait_log("ready, 2 workers")
    for i in range(16):
        request = sign(message(zone=f"z{i}.test",
                               updates=[address(f"h.z{i}.test")]))
        with daemon.udp_client() as client:
            check(client.exchange(request), request, SIGNED())
    wait_for(lambda: len(logging_roles(daemon)) == 2, "a worker is idle")
