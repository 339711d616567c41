# SPDX-License-Identifier: ISC
"""Deploys zone files as in EVERYDAY 3.3. The tests use nsdiff if the variable
NSDIFF has its path, and otherwise harness/guides/zone_differ.py."""
import os
import pathlib
import re

import pytest

from harness.guides import zone_differ
from harness.guides.guide_site import (EMPTY_ZONE, GUIDE_ZONES, Leases, compare,
                                       follows, holds, new_host, quick_start)
from harness.wait import wait_for

SECTION = "EVERYDAY 3.3"
DOMAIN, REVERSE = GUIDE_ZONES
SCRIPT = "/root/deploy-zone"
# Sends the start of a transfer, and closes the connection.
CUTTING_RELAY = """
import socket
listener = socket.create_server(("127.0.0.1", 5321))
client, _ = listener.accept()
server = socket.create_connection(("127.0.0.1", 5320)).makefile("rwb", 0)
server.write(client.recv(1000))
length = server.read(2)
left = int.from_bytes(length, "big")
client.sendall(length)
while left:
    data = server.read(left)
    client.sendall(data)
    left -= len(data)
"""


@pytest.fixture(name="site")
def fixture_site(empty_site):
    quick_start(empty_site)
    program = pathlib.Path(os.environ.get("NSDIFF", zone_differ.__file__))
    empty_site.kea.write("/usr/local/bin/nsdiff", program.read_text())
    empty_site.kea.run("chmod +x /usr/local/bin/nsdiff")
    return empty_site


def as_first_key(old, entry):
    return old.replace("incoming_tsig = (\n", f"incoming_tsig = (\n{entry}")


def deploy(site, zone, text, limit=""):
    site.kea.write("/root/file", text)
    return site.kea.shell(f"sh {SCRIPT} {zone} /root/file {limit}")


def plan_of(done):
    """Returns the sorted (verb, first label) of the lines of a plan."""
    assert done.returncode == 0, done.stdout
    return sorted(re.findall(r"(?m)^update (\w+) ([^.]+)", done.stdout.lower()))


def zone_of(site, zone=DOMAIN):
    compare(site)
    return {tuple(line.lower().split()) for line in site.kea.run(
        f"ddns-muxctl dump {zone}").splitlines()
        if not re.search(r"^;|\sSOA\s", line)}


def hosts_file(numbers):
    return EMPTY_ZONE + "".join(f"Host{n} 3600 A 192.0.2.{n}\n"
                                for n in numbers)


@follows(SECTION)
def test_file_is_deployed_while_clients_come_and_go(site):
    site.follow(SECTION, as_first_key)
    assert holds(site.host("pdns-2"), "scanner.example.org") == ["192.0.2.27"]
    laptop = new_host(site, "laptop")
    wait_for(lambda: holds(site.host("pdns-2"), "laptop.example.org"), "lease")
    pointers = EMPTY_ZONE + "".join(f"{n} 3600 PTR host{n}.example.org.\n"
                                    for n in range(200, 250))
    first = hosts_file(range(200, 250)) + (
        'laptop 60 TXT "no IN SOA; \\"here\\""\n@ 60 MX 1 host200\n'
        "@ 3600 NS other.example.net.\n")
    second = first.replace("Host201 3600 A 192.0.2.201\n", "").replace(
        "3600 A 192.0.2.202", "60 CNAME host203")
    before = zone_of(site)
    assert len(plan_of(deploy(site, DOMAIN, first))) == 53
    assert zone_of(site) == before
    with Leases(site) as leases:
        for zone, text in (DOMAIN, first), (f"{REVERSE}.", pointers):
            assert plan_of(deploy(site, zone, text, 1))
            assert not plan_of(deploy(site, zone, text, 0))
        assert plan_of(deploy(site, DOMAIN, second, 2)) == [
            ("add", "host202"), ("delete", "host201"), ("delete", "host202")]
    assert not plan_of(deploy(site, DOMAIN, second))
    owners = {line[0] for line in zone_of(site) if line[3] == "a"}
    assert owners == {
        *(leases.lease(n)[0] for n in range(leases.sent)),
        *(f"host{n}.example.org." for n in (200, *range(203, 250))),
        "laptop.example.org."}
    assert holds(site.host("pdns-1"), "laptop.example.org") == [laptop.address]


@follows()
def test_held_name_is_explained_and_made_static(site):
    site.follow(SECTION, as_first_key)
    for label in "host201", "alias":
        assert site.lease(name=f"{label}.example.org.") == "ADD_SUCCEEDED"
    text = hosts_file(range(200, 203)) + "alias 3600 CNAME host200\n"
    done = deploy(site, DOMAIN, text, 1)
    assert done.returncode != 0 and "update failed: YXRRSET" in done.stdout
    assert plan_of(deploy(site, DOMAIN, text)) == [("add", "alias"),
                                                   ("add", "host201")]
    for label, change in (("host201", "replace {} A 192.0.2.201"),
                          ("alias", "delete {}")):
        name = f"{label}.example.org."
        wait_for(lambda name=name: re.search(
            f"{name}[^:]*: update not applied .a DHCP client holds",
            " ".join(site.kea.run("ddns-muxctl").split())), "not in the status")
        site.kea.run(f"ddns-muxctl record {change.format(name)}")
    assert deploy(site, DOMAIN, text, 2).returncode == 0
    assert not plan_of(deploy(site, DOMAIN, text))


@follows()
def test_faults_delete_nothing_and_are_reported(site):
    site.follow(SECTION, as_first_key)
    # The transfer needs more than one message.
    text = hosts_file(range(200, 250)) + "".join(
        f"t{n} 60 TXT {'x' * 250} {'y' * 250}\n" for n in range(140))
    assert deploy(site, DOMAIN, text, 1).returncode == 0
    before = zone_of(site)
    for bad, limit in ((text[:text.index("Host210")], 10), ("", 100),
                       (hosts_file([200]) + "a 60 A 192.0.2\n", 100),
                       (hosts_file([200]), "many")):
        assert deploy(site, DOMAIN, bad, limit).returncode != 0
    assert site.kea.shell(f"sh {SCRIPT} {DOMAIN} absent 100").returncode != 0
    assert deploy(site, "example.net", EMPTY_ZONE, 100).returncode != 0
    site.edit(SCRIPT, lambda old: old.replace("-p 5320", "-p 5321"))
    site.kea.write("/root/relay.py", CUTTING_RELAY)
    site.kea.run("/usr/bin/python3 -I relay.py >relay.log 2>&1 &")
    wait_for(lambda: site.kea.run("ss -Hlt sport 5321"), "no relay")
    for _ in "cut off", "refused":
        done = deploy(site, DOMAIN, hosts_file([200]), 100)
        assert done.returncode != 0 and "transfer has failed" in done.stdout
    assert zone_of(site) == before
