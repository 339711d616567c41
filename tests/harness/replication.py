# SPDX-License-Identifier: ISC
"""Name servers configured as a primary and its secondary. The primary sends
NOTIFY (RFC 1996) after each update, and the secondary forwards updates to the
primary (RFC 2136 6). In the templates, PEER is the other server's port."""
import contextlib

import servers
from servers import FORWARD, HOST, free_port


class PowerDNSPrimary(servers.PowerDNS):
    TEMPLATE = servers.PowerDNS.TEMPLATE + (
        "primary=yes\nonly-notify=\nalso-notify={host}:PEER\n")

    def add_zone(self, db, zone):
        super().add_zone(db, zone)
        db.execute("UPDATE domains SET type = 'MASTER'")
        # Without this, updates are noticed only every xfr-cycle-interval.
        db.execute("INSERT INTO domainmetadata (domain_id, kind, content)"
                   " SELECT id, 'NOTIFY-DNSUPDATE', '1' FROM domains")


class PowerDNSSecondary(servers.PowerDNS):
    TEMPLATE = servers.PowerDNS.TEMPLATE + "secondary=yes\n"
    peer_port = None

    def add_zone(self, db, zone):
        super().add_zone(db, zone)
        db.execute("UPDATE domains SET type = 'SLAVE', master = ?",
                   (f"{HOST}:{self.peer_port}",))


class BindPrimary(servers.Bind):
    TEMPLATE = servers.Bind.TEMPLATE.replace(
        "notify no;", "notify explicit; also-notify {{ {host} port PEER; }};")


class BindSecondary(servers.Bind):
    TEMPLATE = servers.Bind.TEMPLATE + (
        "primaries peer {{ {host} port PEER; }};\n")
    ZONE = servers.Bind.ZONE.replace(
        "primary;", "secondary; primaries {{ peer; }};").replace(
        "allow-update", "allow-update-forwarding")


class TunedBindPrimary(BindPrimary):
    TEMPLATE = BindPrimary.TEMPLATE.replace(
        "recursion", "notify-delay 0; notify-rate 1000; recursion")


class TunedBindSecondary(BindSecondary):
    TEMPLATE = BindSecondary.TEMPLATE.replace(
        "recursion", "serial-query-rate 1000; recursion")


def knot_template(role):
    """role is the zone setting that refers to the other server."""
    return servers.Knot.TEMPLATE.replace(
        "[update, transfer]", "[update, transfer, notify]", 1).replace(
        "template:\n  - id: default\n",
        "remote:\n  - id: peer\n    address: {host}@PEER\n    key: {allowed}\n"
        f"template:\n  - id: default\n    {role}: peer\n")


class KnotPrimary(servers.Knot):
    TEMPLATE = knot_template("notify")


class KnotSecondary(servers.Knot):
    TEMPLATE = knot_template("master")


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
