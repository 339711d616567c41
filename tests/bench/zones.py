# SPDX-License-Identifier: ISC
"""Name servers preloaded with a large zone, and a minimal AXFR client."""
import socket
import struct
import time

import dns.message
import dns.tsig

from harness.real import FORWARD, HOST
from harness.real.kinds import BASE_CLASSES


def host_label(number):
    return f"host-{number:07}"


def loaded(kind, directory, key, names, zones=(FORWARD,)):
    """Returns a server, not yet started, with that many hosts."""
    server = BASE_CLASSES[kind](directory, [key], zones)
    server.load("".join(
        f"{host_label(i)} A 10.{i >> 16}.{i >> 8 & 255}.{i & 255}\n"
        for i in range(names)))
    server.names = names
    return server


def transfer(port, key, names):
    """Returns the duration of an AXFR in seconds. Only counts the records, so
    that the client is not the bottleneck."""
    query = dns.message.make_query(FORWARD, "AXFR")
    query.use_tsig(dns.tsig.Key(key.name, key.secret))
    wire, left = query.to_wire(), names + 3  # NS, and SOA at both ends
    start_s = time.perf_counter()
    with socket.create_connection((HOST, port), 60) as sock:
        sock.sendall(struct.pack(">H", len(wire)) + wire)
        with sock.makefile("rb", 1 << 20) as stream:
            while left > 0:
                message = stream.read(*struct.unpack(">H", stream.read(2)))
                assert message[3] & 15 == 0, "refused"
                left -= struct.unpack_from(">H", message, 6)[0]
    assert left == 0
    return time.perf_counter() - start_s
