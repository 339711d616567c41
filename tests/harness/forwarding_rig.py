# SPDX-License-Identifier: ISC
"""Messages for the tests that compare ddns-mux with a control."""
import contextlib
import os

import dns.message
import dns.rcode
import dns.tsig
import dns.update
import pytest

from servers import FORWARD, HOST
from sync_rig import CLIENT_KEY

# For updates that cost PowerDNS a second or two of CPU time, which can take far
# longer than the default timeout on a loaded host.
SLOW_MS = 60000

each_mode = pytest.mark.parametrize("sync", [False, True],
                                    ids=["plain", "sync"])


def signed(message, key=CLIENT_KEY):
    message.use_tsig(dns.tsig.Key(key.name, key.secret, key.algorithm))
    return message


def add(*hosts, zone=FORWARD, key=CLIENT_KEY):
    message = signed(dns.update.Update(zone), key)
    for host in hosts:
        message.add(host, 300, "A", "192.0.2.1")
    return message


def query(name=FORWARD, kind="SOA", key=CLIENT_KEY):
    return signed(dns.message.make_query(name, kind), key)


def response_to(port, message, by="tcp"):
    return getattr(dns.query, by)(message, HOST, SLOW_MS / 1000, port)


def send(port, message, by="tcp"):
    return dns.rcode.to_text(response_to(port, message, by).rcode())


def rcode_of(response):
    return dns.rcode.to_text(response[3] & 15)


def hosts(count, prefix="h"):
    return [f"{prefix}{i}" for i in range(count)]


@contextlib.contextmanager
def frozen(servers):
    for server in servers:
        server.freeze()
    try:
        for server in servers:
            os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
        yield
    finally:
        for server in servers:
            server.thaw()
