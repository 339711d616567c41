# SPDX-License-Identifier: ISC
"""Name servers preloaded with a large zone, and a minimal AXFR client."""
import socket
import struct
import time

import dns.message
import dns.tsigkeyring

from real import servers


def hosts(count):
    """Yields (name, address) for count hosts."""
    return ((f"host-{i:07}", f"10.{i >> 16}.{i >> 8 & 255}.{i & 255}")
            for i in range(count))


class FromFile:
    """Mixin that adds the given number of names to the zone file."""

    def __init__(self, *args, names, **kwargs):
        super().__init__(*args, **kwargs)
        self.names = names

    def write_zone_files(self):
        super().write_zone_files()
        with open(self.dir / f"{servers.FORWARD}zone", "a") as out:
            out.writelines(f"{name} A {address}\n"
                           for name, address in hosts(self.names))


class Bind(FromFile, servers.Bind):
    pass


class Knot(FromFile, servers.Knot):
    pass


class PowerDNS(servers.PowerDNS):
    def __init__(self, *args, names, **kwargs):
        super().__init__(*args, **kwargs)
        self.names = names

    def add_zone(self, db, zone):
        super().add_zone(db, zone)
        if zone != servers.FORWARD:
            return
        db.executemany(
            "INSERT INTO records (domain_id, name, type, content, ttl, auth)"
            " VALUES (1, ?, 'A', ?, 3600, 1)",
            ((f"{name}.{zone.rstrip('.')}", address)
             for name, address in hosts(self.names)))
        db.execute("INSERT INTO domainmetadata (domain_id, kind, content)"
                   " VALUES (1, 'TSIG-ALLOW-AXFR', ?)",
                   (servers.key_text(self.keys[0])["name"],))


KINDS = {"bind": Bind, "knot": Knot, "pdns": PowerDNS}


def transfer(port, key, names):
    """Returns the duration of an AXFR in seconds. Only counts the records, so
    that the client is not the bottleneck."""
    text = servers.key_text(key)
    query = dns.message.make_query(servers.FORWARD, "AXFR")
    query.use_tsig(dns.tsigkeyring.from_text(
        {text["name"]: (text["algorithm"], text["secret"])}))
    wire, left = query.to_wire(), names + 3  # NS, and SOA at both ends
    start_s = time.perf_counter()
    with socket.create_connection((servers.HOST, port), 60) as sock:
        sock.sendall(struct.pack(">H", len(wire)) + wire)
        with sock.makefile("rb", 1 << 20) as stream:
            while left > 0:
                message = stream.read(*struct.unpack(">H", stream.read(2)))
                assert message[3] & 15 == 0, "refused"
                left -= struct.unpack_from(">H", message, 6)[0]
    assert left == 0
    return time.perf_counter() - start_s
