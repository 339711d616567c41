# SPDX-License-Identifier: ISC
"""Checks what EVERYDAY 3.2, HOW-IT-WORKS 2.1 and SERVERS 2.2 say about
replacing and editing the file of a zone."""
import contextlib
import os
import re
import signal

import pytest

from harness.guides.adopting_steps import (BindSigning, InlineBindSigning,
                                           KnotSigning, PowerDnsSigning, owners)
from harness.guides.guide_site import (EMPTY_ZONE, compare, connect_kea,
                                       follows, holds, new_host,
                                       set_up_fan_out)
from harness.guides.lived_in import NS1, NS2, PRIMARY, ROLE_RECORDS, records_at
from harness.wait import eventually, wait_for

BIND_FILE = "/var/lib/bind/example.org.zone"
KNOT_FILE = "/var/lib/knot/example.org.zone"
LOAD = {"pdns": "pdnsutil load-zone example.org new && pdns_control purge",
        "bind": f"cp new {BIND_FILE} && rndc thaw example.org",
        "knot": "knotc -b zone-freeze example.org && "
                f"knotc -b zone-flush example.org && cp new {KNOT_FILE} && "
                "knotc -b zone-reload example.org && "
                "knotc -b zone-thaw example.org"}
LABELS = ("laptop", "added", "changed", "removed")
OLD, NEW = "198.51.100.1", "198.51.100.2"
SERIAL_STEP = 1000  # more than the updates during a test


def serial(host):
    return int(holds(host, "example.org", "SOA")[2])


def freeze_bind(host):
    """Returns when named has written the zone file, as SERVERS 2.2 advises."""
    def is_written():
        status = host.run("rndc zonestatus example.org")
        number = re.search(r"(?m)^serial: (\d+)", status)[1]
        return re.search(rf"\s{number} *; serial", host.run(f"cat {BIND_FILE}"))
    host.run("rndc freeze example.org")
    wait_for(is_written, "named has not written the zone file")


def deploy(host, program, **wanted):
    """Returns when the server has loaded a file with these addresses."""
    number = serial(host) + SERIAL_STEP
    host.write("/root/new", "".join([
        EMPTY_ZONE.replace(" 1 ", f" {number} "), ROLE_RECORDS[PRIMARY],
        *(f"{label} 3600 A {data}\n" for label, data in wanted.items())]))
    if program == "bind":
        freeze_bind(host)
    host.run(LOAD[program])
    eventually(lambda: serial(host) >= number, True)


def addresses(site, server):
    return {(label, data) for owner, rtype, data in records_at(site, server)
            if rtype == "A" and (label := owner.split(".")[0]) in LABELS}


def assert_addresses(site, **expected):
    compare(site)
    assert addresses(site, NS1) == addresses(site, NS2) == set(expected.items())


@contextlib.contextmanager
def at_once(site):
    """Pauses ddns-mux, so that it cannot refill one server from the other."""
    group = site.kea.running["ddns-mux"].pid
    os.killpg(group, signal.SIGSTOP)
    try:
        yield
    finally:
        os.killpg(group, signal.SIGCONT)


@pytest.mark.parametrize("kind", [PowerDnsSigning, BindSigning, KnotSigning])
@follows()
def test_zone_file_is_deployed_in_turn_and_at_once(empty_site, kind):
    site, content = empty_site, {"added": NEW, "changed": NEW}
    kind(site).adopt()
    site.undone = []  # this zone is not signed
    ns1, ns2 = map(site.host, ("ns1", "ns2"))
    for label in "changed", "removed":
        site.update_directly(ns1, f"add {label}.example.org 3600 A {OLD}")
    with site.serving_dhcp() as client:
        site.mark()
        client.lease("laptop")
        site.wait_log("DHCP_DDNS_ADD_SUCCEEDED")
        assert_addresses(site, laptop=client.address, changed=OLD, removed=OLD)

        deploy(ns1, kind.program, **content)
        assert "a conflict needs" in site.kea.shell(
            "ddns-muxctl wait --timeout 50").stdout
        deploy(ns2, kind.program, **content)
        assert_addresses(site, laptop=client.address, removed=OLD, **content)
        site.update_directly(ns1, "delete removed.example.org")
        assert_addresses(site, laptop=client.address, **content)

        with at_once(site):
            for host in ns1, ns2:
                deploy(host, kind.program, **content)
        assert_addresses(site, **content)
        site.check_status("OK")
        site.kea.run("ddns-muxctl leases --repair --yes")
        assert_addresses(site, laptop=client.address, **content)
        client.release()
        site.wait_log("DHCP_DDNS_REMOVE_SUCCEEDED")


@follows(fan_out="all")
def test_repair_restores_the_leases_of_a_zone_without_sync(empty_site):
    site = empty_site
    set_up_fan_out(site)
    connect_kea(site)
    servers = [site.host("pdns-1"), site.host("pdns-2")]

    def found():
        return [holds(host, "laptop.example.org") for host in servers]
    expected = [[new_host(site, "laptop").address]] * len(servers)
    eventually(found, expected)
    for host in servers:
        deploy(host, "pdns")
        site.kea.run("ddns-muxctl wait --timeout 60")
    assert found() == [[], []]
    site.check_status("OK")
    site.kea.run("ddns-muxctl leases --repair --yes")
    eventually(found, expected)


@follows()
def test_edit_under_inline_signing_needs_a_higher_serial(empty_site):
    site, steps = empty_site, InlineBindSigning(empty_site)
    steps.adopt()
    steps.sign_both()

    def edit(name, step):
        compare(site)
        freeze_bind(site.host("ns1"))
        site.edit(BIND_FILE, lambda old: re.sub(
            r"\d+(?= *; serial)", lambda match: str(int(match[0]) + step), old)
            + f"{name} 3600 A {NEW}\n", "ns1")
        site.host("ns1").run("rndc thaw example.org")
        steps.check()  # its lease reaches ns1 only after the file was loaded
        compare(site)
        return [name in owners(site, server) for server in (NS1, NS2)]
    assert edit("raised.example.org.", 1) == [True, True]
    assert edit("same.example.org.", 0) == [False, False]
