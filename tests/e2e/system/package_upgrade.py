# SPDX-License-Identifier: ISC
"""The upgrade of the Debian package from 0.3.0, with a synced zone under load.

tests/package.sh builds both packages, and runs this file as root, with their
paths in OLD_DEB and NEW_DEB, and the new package's daemon in DDNS_MUX."""
import concurrent.futures
import itertools
import json
import os
import shutil

import dns.exception
import dns.query
import dns.rcode
import pytest

import mux
import systemd_host
from daemon_util import wait_for
from servers import FORWARD, HOST, make_update
from sync_rig import CLIENT_KEY, KINDS, claim, fixture_rig, release, renew

assert fixture_rig

PORT = 53
CLIENTS = 4
UPDATES_PER_PHASE = 60
RETRY_S = 0.5  # Kea's dns-server-timeout


class Load:
    """Clients that take, renew and release leases as Kea does, over UDP. The
    control gets each update once it has been acknowledged."""

    numbers = itertools.count()  # no name is used twice

    def __init__(self, control, ports):
        self.control, self.acknowledged, self.is_running = control, [], True
        self.pool = concurrent.futures.ThreadPoolExecutor(CLIENTS)
        self.clients = [self.pool.submit(self.run_client, ports[n % len(ports)])
                        for n in range(CLIENTS)]

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.is_running = False
        self.pool.shutdown()
        for client in self.clients:
            client.result()

    def run_client(self, port):
        while self.is_running:
            n = next(self.numbers)
            name = f"pc{n}"
            self.update(port, claim(name, name), "YXDOMAIN")
            self.update(port, renew(name, name), "NOERROR")
            if n % 3 == 0:
                self.update(port, release(name, name), "NXRRSET")

    def update(self, port, lines, rcode_if_repeated):
        """Retries until there is a response. An attempt without one may have
        been applied."""
        expected = {"NOERROR"}

        def attempt():
            try:
                return dns.query.udp(make_update(CLIENT_KEY, lines), HOST,
                                     RETRY_S, port)
            except dns.exception.Timeout:
                expected.add(rcode_if_repeated)
                return None
        response = wait_for(attempt, f"no response to {lines}")
        assert dns.rcode.to_text(response.rcode()) in expected, lines
        self.control.edit(*lines)
        self.acknowledged.append(lines)

    def proceed(self):
        """Waits until more updates have been acknowledged."""
        goal = len(self.acknowledged) + UPDATES_PER_PHASE
        wait_for(lambda: len(self.acknowledged) >= goal or
                 any(client.done() for client in self.clients),
                 "updates are not acknowledged")


class Service:
    """The package of 0.3.0 in a container, serving the rig's targets."""

    def __init__(self, rig, has_systemd=True):
        targets = [rig.add(kind) for kind in KINDS]
        self.host = rig.stack.enter_context(systemd_host.boot())
        self.run = self.host.run
        # Without /sbin/init or a runlevel, invoke-rc.d needs a policy.
        self.run("ln", "-s", "/bin/true", "/usr/sbin/policy-rc.d")
        if not has_systemd:
            self.run("rm", "-r", "/run/systemd/system")
        self.run("rm", "-f", "/var/lib/man-db/auto-update")  # saves time
        self.run("dpkg", "--purge", "ddns-mux")  # the host may have it
        self.install("OLD_DEB")
        self.host.configure(
            [server.as_target(server.name) for server in targets],
            keys=[CLIENT_KEY], listen_udp=f"{HOST}:{PORT}",
            require_confirmation="available", sync_zones=[FORWARD])
        self.run("invoke-rc.d", "ddns-mux", "start")
        assert self.version() == "0.3.0"
        self.wait()

    def install(self, variable):
        shutil.copy(os.environ[variable], self.host.path("/run/ddns-mux.deb"))
        return self.run("dpkg", "--install", "--force-confold",
                        "/run/ddns-mux.deb")

    def upgrade(self):
        output = self.install("NEW_DEB")
        assert "warning" not in output and "not started" not in output, output
        assert self.version() == mux.run("-V").stdout.split()[1] != "0.3.0"

    def status(self):
        return json.loads(
            self.run("ddns-muxctl", "status", "--json", check=False))

    def version(self):
        """That of the running daemon."""
        return self.status()["version"]

    def wait(self):
        self.run("ddns-muxctl", "wait", "--timeout", "55")


@pytest.mark.parametrize("init", ["systemd", "script"])
def test_no_acknowledged_update_is_lost(rig, init):
    """One target is down, so the new daemon must deliver what the old one has
    acknowledged."""
    service = Service(rig, init == "systemd")
    with Load(rig.control, [PORT]) as load:
        load.proceed()
        with rig.servers[0].stopped():
            load.proceed()
            service.upgrade()
            load.proceed()
        load.proceed()
    rig.converge(service)


def test_disabled_target_stays_disabled(rig):
    service = Service(rig)
    service.run("ddns-muxctl", "disable", rig.servers[0].name)
    service.upgrade()
    assert service.status()["targets"][0]["state"] == "disabled"


def test_pair_is_upgraded_one_at_a_time(rig):
    """Both versions write to the zone, and repair a target."""
    service = Service(rig)
    upgraded = rig.daemon()
    upgraded.wait()
    with Load(rig.control, [PORT, upgraded.udp[1]]) as load:
        load.proceed()
        with rig.servers[0].stopped():
            load.proceed()
        load.proceed()
    rig.converge(service, upgraded)
    with Load(rig.control, [PORT, upgraded.udp[1]]) as load:
        service.upgrade()
        load.proceed()
    rig.converge(service, upgraded)
