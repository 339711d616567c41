# SPDX-License-Identifier: ISC
"""Two real servers behind a ddns-mux with its default limits and timeouts. What
works against one server has to work through ddns-mux. The control is the same
input, sent straight to a third server of the same kind."""
import contextlib
import json
import os

import dns.message
import dns.rcode
import dns.tsig
import dns.update
import pytest

import mux
from daemon_util import wait_for
from namespace import free_port
from servers import FORWARD, HOST, random_key, without_metadata
from sync_rig import CLIENT_KEY

# Several limits are lower for each key once there is a second one.
CLIENT_KEYS = [CLIENT_KEY, random_key("other-client.")]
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


def records(server):
    return without_metadata(server.axfr())


def target(server, **settings):
    return {"address": f"{HOST}:{server.port}",
            "tsig": server.keys[0].config(), **settings}


class Site:
    """Two targets, the control, and ddns-mux once start() was called."""

    def __init__(self, stack, directory, kind):
        self.stack, self.daemon, self.port = stack, None, free_port()
        self.control, *self.targets = self.servers = [
            stack.enter_context(kind(directory / key.name, [key], [FORWARD]))
            for key in (CLIENT_KEY, random_key("one."), random_key("two."))]
        self.ports = (self.control.port, self.port)

    def start(self, sync=False, groups=None, keys=CLIENT_KEYS, **settings):
        if sync:
            settings["sync_zones"] = [FORWARD]
        self.daemon = self.stack.enter_context(mux.Mux(
            groups or [target(server) for server in self.targets], keys,
            listen_udp=f"{HOST}:{self.port}", listen_tcp=f"{HOST}:{self.port}",
            control_socket=True, **settings))
        self.daemon.ctl("wait")
        return self

    def assert_like_control(self):
        """Checks that the targets match the control and were never marked
        down."""
        for server in self.targets:
            assert records(server) == records(self.control)
        self.daemon.ctl("wait")
        wait_for(self.has_no_key_error, "the status shows an error of a key")
        self.daemon.ctl("status")
        assert not self.daemon.log.find(r"target .*\bdown\b")

    def has_no_key_error(self):
        """The update that clears an error may be reported 0.1 s later."""
        status = json.loads(self.daemon.ctl("status", "--json", status=None))
        return all(key["state"] == "OK" for key in status["keys"])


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
