# SPDX-License-Identifier: ISC
"""Deploys zone files as in EVERYDAY 3.3. The tests use nsdiff if the variable
NSDIFF has its path, and otherwise harness/guides/zone_differ.py."""
import os
import pathlib
import re
import subprocess

import pytest

from harness import ROOT
from harness.guides import zone_differ
from harness.guides.guide_site import (EMPTY_ZONE, GUIDE_ZONES, Leases, compare,
                                       follows, holds, install_examples,
                                       new_host, quick_start)
from harness.real import FORWARD
from harness.real.kea import dhcid_text
from harness.real.keys import random_key
from harness.real.nsupdate import Updater
from harness.real.zones import data
from harness.wait import wait_for

SECTION = "EVERYDAY 3.3"
DOMAIN, REVERSE = GUIDE_ZONES
NSDIFF = pathlib.Path(os.environ.get("NSDIFF", zone_differ.__file__))
SCRIPT = "/usr/local/bin/deploy-zone"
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
    install_examples(empty_site, "deploy-zone.sh")
    empty_site.kea.write("/usr/local/bin/nsdiff", NSDIFF.read_text())
    empty_site.kea.run("chmod +x /usr/local/bin/nsdiff")
    return empty_site


def as_first_key(old, entry):
    return old.replace("incoming_tsig = (\n", f"incoming_tsig = (\n{entry}")


def deploy(site, zone, text, limit=""):
    site.kea.write("/root/file", text)
    return site.kea.shell(f"{SCRIPT} {zone} /root/file {limit}")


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
    for label, change in (("host201", "replace {} 3600 A 192.0.2.201"),
                          ("alias", "delete {}")):
        name = f"{label}.example.org."
        wait_for(lambda name=name: re.search(
            f"{name}(?! at 192)[^:]*: update not applied .a DHCP client holds",
            " ".join(site.kea.run("ddns-muxctl status -v").split())),
            "not in the status")
        site.kea.run(f"ddns-muxctl record {change.format(name)}")
    assert deploy(site, DOMAIN, text, 0).returncode == 0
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
                       (text.replace("Host200", "a.example.net."), 100),
                       (text + f"pc 60 {dhcid_text('pc')}\n", 100),
                       (hosts_file([200]), "many"), (hosts_file([200]), "''")):
        assert deploy(site, DOMAIN, bad, limit).returncode != 0
    assert site.kea.shell(f"{SCRIPT} {DOMAIN} absent 100").returncode != 0
    done = deploy(site, "example.com", EMPTY_ZONE, 100)
    assert done.returncode != 0 and "transfer has failed" in done.stdout
    site.edit(SCRIPT, lambda old: old.replace("port=5320", "port=5321"))
    site.kea.write("/root/relay.py", CUTTING_RELAY)
    site.kea.run("/usr/bin/python3 -I relay.py >relay.log 2>&1 &")
    wait_for(lambda: site.kea.run("ss -Hlt sport 5321"), "no relay")
    for _ in "cut off", "refused":
        done = deploy(site, DOMAIN, hosts_file([200]), 100)
        assert done.returncode != 0 and "transfer has failed" in done.stdout
    assert zone_of(site) == before


@follows()
def test_key_without_static_only_is_refused(site):
    site.follow(SECTION, as_first_key)
    assert site.lease(name="laptop.example.org.") == "ADD_SUCCEEDED"
    site.edit("/etc/ddns-mux/ddns-mux.conf",
              lambda old: old.replace("static_only = true;", ""))
    site.kea.run("ddns-muxctl reload")
    before = zone_of(site)
    done = deploy(site, DOMAIN, hosts_file([200]), 100)
    assert done.returncode != 0 and "static_only = true" in done.stdout
    assert zone_of(site) == before


@follows()
def test_file_as_people_save_it_gives_the_same_plan(site):
    site.follow(SECTION, as_first_key)
    text = hosts_file([200]) + "alias 60 CNAME host200\n"
    assert deploy(site, DOMAIN, text, 1).returncode == 0
    for zone, variant in (
            (DOMAIN, "\ufeff" + text), (DOMAIN, text.replace("\n", "\r\n")),
            (DOMAIN, text.rstrip()), (DOMAIN.upper(), text.upper()),
            (DOMAIN, "$ORIGIN Example.Org.\n" + text)):
        assert not plan_of(deploy(site, zone, variant, 0))
    site.kea.write("/root/main", "$INCLUDE file\n")
    assert not plan_of(site.kea.shell(f"cd / && {SCRIPT} {DOMAIN} root/main"))


def start_deploying(rig, directory, kind):
    """Returns a server, and a function that deploys the lines of a file."""
    key = random_key("deploy.")
    daemon, server = rig.start(kind, keys=[key.config(static_only=True)],
                               sync_zones=[])
    (directory / "nsdiff").write_text(NSDIFF.read_text())
    (directory / "nsdiff").chmod(0o755)
    script = (ROOT / "conf/deploy-zone.sh").read_text().replace(
        "/etc/ddns-mux/deploy.key",
        str(Updater("nsupdate").key_file(key, directory))).replace(
            "port=5320", f"port={daemon.tcp[1]}\nPATH={directory}:$PATH")

    def run(lines):
        (directory / "file").write_text(
            "\n".join(["@ 60 SOA ns1 root 1 1 1 1 1", *lines, ""]))
        return subprocess.run(
            ["sh", "-c", script, "deploy-zone", FORWARD, directory / "file",
             "3"], capture_output=True, text=True, check=False)
    return server, run


@pytest.mark.parametrize("kind", ["pdns", "bind", "signed-knot"])
def test_each_server_ends_with_the_records_of_the_file(rig, tmp_path, kind):
    server, run = start_deploying(rig, tmp_path, kind)
    static = data(server)
    https = "60 HTTPS 1 a.example.net.", "60 HTTPS 2 b.example.net."
    for records in (
            ["60 A 192.0.2.1", "60 A 192.0.2.2"],
            ["60 A 192.0.2.1", "60 A 192.0.2.3", '60 TXT "Token"'],
            ["60 CNAME a.example.net."], ["60 CNAME b.example.net."],
            ["90 CNAME b.example.net."], ['60 TXT "Token"'], ['60 TXT "TOKEN"'],
            https, https[1:], ['60 NAPTR 1 1 "S" "SIP" "" A.example.net.'], []):
        lines = [*static, *(f"x.{FORWARD} {record}" for record in records)]
        done = run(lines)
        assert done.returncode == 0, done.stderr
        assert sorted(data(server)) == sorted(
            line.replace(" A.example", " a.example") for line in lines)


def test_host_name_with_an_underscore_is_deployed(rig, tmp_path):
    server, run = start_deploying(rig, tmp_path, "pdns")
    lines = [*data(server), f"a_b.{FORWARD} 60 A 192.0.2.1"]
    assert run(lines).returncode == 0
    assert sorted(data(server)) == sorted(lines)


def test_warning_about_the_file_is_shown(rig, tmp_path):
    server, run = start_deploying(rig, tmp_path, "bind")
    done = run([*data(server), "x 60 A 192.0.2.1", "x 90 A 192.0.2.2"])
    assert re.fullmatch(r"warning: line \d+: TTL set to prior TTL \(60\)\n",
                        done.stderr)


def test_change_that_a_server_ignores_is_reported(rig, tmp_path):
    """BIND drops a DS record at a name that has no NS records."""
    server, run = start_deploying(rig, tmp_path, "bind")
    done = run([*data(server), f"x.{FORWARD} 60 DS 1 13 2 {'AB' * 32}"])
    assert done.returncode != 0
    if "DS not at delegation point" in done.stderr:
        pytest.skip("this BIND rejects the DS record when it reads the file")
    assert "lacks these changes: update add x." in done.stderr
