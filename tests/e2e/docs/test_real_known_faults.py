# SPDX-License-Identifier: ISC
"""Checks what SERVERS says about the records that only BIND or only Knot
refuses, and follows its advice."""
import re
import subprocess

from harness.guides import guide
from harness.host.files import find_program, unconfined
from harness.host.namespace import free_port
from harness.real import FORWARD, HOST
from harness.real.kea import claim
from harness.real.keys import CLIENT_KEY, random_key, rights_of_init
from harness.real.rig import each_mode
from harness.real.server import reconfigure
from harness.real.zones import data

KEYS = [CLIENT_KEY.config(**rights_of_init()),
        random_key("ddns-muxctl.").config(types=["default", "NS"], sources=HOST,
                                          unconfirmed="servfail")]


def start(rig, kind, sync):
    """Returns a daemon, and the target of this kind beside a PowerDNS."""
    rig.add("pdns")
    server = rig.add(kind)
    if kind == "bind":
        forward_zone = guide.figure("SERVERS 2.1", "zone ").split("\n};")[0]
        checks = re.findall("check-.*;", forward_zone)
        reconfigure(server, "primary;", " ".join(["primary;", *checks]))
    settings = {"keys": KEYS, "listen_udp": f"{HOST}:{free_port()}",
                "state_dir": str(rig.directory)}
    if sync:
        return rig.quick_start(**settings)[0], server
    return rig.start(sync_zones=[], require_confirmation="all",
                     **settings)[0], server


def record(daemon, command, status=0):
    daemon.ctl("record", *command.replace("@", FORWARD).split(), status=status)


def assert_ns_records(rig, daemon, ttl, *hosts):
    daemon.wait()
    for server in rig.servers:
        assert {line for line in data(server)
                if re.match(rf"{FORWARD} \d+ NS ", line)} == {
                    f"{FORWARD} {ttl} NS {host}" for host in hosts}
    assert not daemon.ctl("compare", FORWARD)


@each_mode
def test_bind_needs_the_address_of_a_name_server(rig, sync):
    daemon, _ = start(rig, "bind", sync)
    record(daemon, "add @ NS ns2.@", status=1)
    record(daemon, "add ns2.@ A 192.0.2.2")
    record(daemon, "add @ NS ns2.@")
    assert_ns_records(rig, daemon, 3600, "ns.example.net.", f"ns2.{FORWARD}")

    record(daemon, "delete ns2.@ A", status=1)
    record(daemon, "delete @ NS ns2.@")
    record(daemon, "delete ns2.@ A")
    assert_ns_records(rig, daemon, 3600, "ns.example.net.")


@each_mode
def test_knot_changes_the_ttl_of_ns_records_only_with_a_new_one(rig, sync):
    daemon, knot = start(rig, "knot", sync)
    record(daemon, "add @ NS ns2.example.net")
    record(daemon, "add @ 7200 NS ns2.example.net", status=1)
    assert f"{FORWARD} 3600 NS ns2.example.net." in data(knot)
    record(daemon, "delete @ NS ns2.example.net")
    record(daemon, "add @ 7200 NS ns2.example.net")
    assert_ns_records(rig, daemon, 7200, "ns.example.net.", "ns2.example.net.")


def test_bind_needs_check_names_for_as_long_as_it_has_such_a_name(rig):
    """The setting allows any character, but lifts no limit of a key."""
    def loads_zones():
        return subprocess.run(
            [unconfined(find_program("named-checkconf"), bind.dir), "-z",
             bind.dir / "named.conf"], check=False).returncode == 0

    daemon, bind = start(rig, "bind", True)
    for name in "tv-", "a_b", r"a\032b\;":
        assert daemon.send(*claim(name, "one")) == "NOERROR"
    assert daemon.send("add _ldap._tcp 60 A 192.0.2.9") != "NOERROR"
    daemon.wait()
    assert data(bind) == data(rig.servers[0])
    bind.stop()
    bind.load("a_b A 192.0.2.9\n")
    assert loads_zones()
    del bind.ZONE
    bind.configure()
    assert not loads_zones()
