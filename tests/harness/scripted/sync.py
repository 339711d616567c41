# SPDX-License-Identifier: ISC
"""Synced zones on scripted targets, for the fixtures "pair" and "synced"."""
from harness.mux import AVAILABLE, LONG_DEADLINE
from harness.scripted.authority import ZoneServer
from harness.scripted.fake import rcode
from harness.wait import wait_for
from harness.wire import A, ANY, ZONE, address, kea_updates, message, rr, sign
from harness.wire.client import Tcp
from harness.wire.expect import SIGNED, check

# An update of a synced zone first waits for reads from the servers, which run
# in this process and can stall on a busy host.
SYNCED = dict(AVAILABLE, sync_zones=[ZONE, kea_updates.REVERSE],
              control_socket=True, **LONG_DEADLINE)


def zone_server(stack, number, zones=(ZONE, kea_updates.REVERSE)):
    return stack.enter_context(ZoneServer(f"mem-{number}", zones))


def refuse_updates(server, code):
    """Queries are still served."""
    server.default = lambda r: (rcode(code) if r.msg.opcode
                                else server.serve)(r)


def apply(daemon, *updates, zone=ZONE):
    request = sign(message(updates=updates, zone=zone))
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())


def fqdn(label):
    return f"{label}.{ZONE}"


def send_changes(daemon):
    """Sends the updates whose result assert_repaired() expects."""
    apply(daemon, rr(fqdn("kept"), A, ANY, 0), address(fqdn("kept"), 2))
    apply(daemon, rr(fqdn("gone"), ANY, ANY, 0))
    for i in range(50):
        apply(daemon, address(fqdn(f"new{i}")))


def assert_repaired(pair):
    """Waits until both servers have the result of send_changes()."""
    first, second = pair
    wait_for(lambda: first.content() == second.content(), "not in sync")
    text = "\n".join(second.content())
    assert f"{fqdn('kept')}. 60 IN A 192.0.2.2" in text
    assert "new49" in text and "gone" not in text


def add_address(port, key, label):
    request = sign(message(updates=[address(f"{label}.{ZONE}")]), key)
    with Tcp(("127.0.0.1", port)) as client:
        check(client.exchange(request), request, SIGNED(), key)
