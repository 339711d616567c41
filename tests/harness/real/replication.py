# SPDX-License-Identifier: ISC
"""Name servers configured as a primary and its secondary. The primary sends
NOTIFY (RFC 1996) after each update, and the secondary forwards updates to the
primary (RFC 2136 6). In the templates, PEER is the other server's port."""
import contextlib

from harness.host.namespace import free_port
from harness.real import FORWARD
from harness.real.bind import (BindPrimary, BindSecondary, TunedBindPrimary,
                               TunedBindSecondary)
from harness.real.knot import KnotPrimary, KnotSecondary
from harness.real.powerdns import PowerDNSPrimary, PowerDNSSecondary

PAIRS = {
    "pdns": {"secondary": (PowerDNSPrimary, PowerDNSSecondary)},
    "knot": {"secondary": (KnotPrimary, KnotSecondary)},
    "bind": {"secondary": (BindPrimary, BindSecondary),
             "tuned": (TunedBindPrimary, TunedBindSecondary)},
}


@contextlib.contextmanager
def replicating_pair(classes, directory, key):
    """Starts an entry of PAIRS, and yields [primary, secondary]."""
    pair = [make(f"{directory}{i}", [key], [FORWARD])
            for i, make in enumerate(classes)]
    for server, peer in zip(pair, reversed(pair)):
        peer.port = server.peer_port = free_port()
        server.TEMPLATE = server.TEMPLATE.replace("PEER", str(peer.port))
    with pair[0], pair[1]:
        yield pair
