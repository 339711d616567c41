# SPDX-License-Identifier: ISC
"""The quick start under a real systemd, from the package to its removal: it
heals by itself, and raises an alert if it cannot."""
import re

import pytest

from harness import ROOT
from harness.guides import guide
from harness.guides.guide_site import (D2, GUIDE_ZONES, MUX_CONF, follows,
                                       holds, new_host, packaged_dhcp,
                                       quick_start, with_settings)
from harness.guides.hosts import LIMIT
from harness.guides.site_check import answers, check_site, lease_answers
from harness.host import needs
from harness.wait import eventually, wait_for

pytestmark = [needs.namespaces, needs.cgroups]

SERVERS = "pdns-1", "pdns-2"
TIMER, REPAIR = "ddns-mux-repair.timer", "ddns-mux-repair.service"
INSTALL = "dpkg -i /usr/src/ddns-mux_*.deb"
LEASE_S, TIMER_S = 30, 20
GIVE_UP_LIMIT_S = 240  # a lease expires, and Kea retries its removal


def follow_readme(site):
    """The leases are short, and the timer also elapses every few seconds."""
    quick_start(site, re.sub(r'("valid-lifetime":) \d+', rf"\1 {LEASE_S}",
                             packaged_dhcp(site)))
    site.follow("QUICKSTART 6")
    assert " *:00/15:00 " in site.kea.systemd.show("TimersCalendar", TIMER)
    site.kea.systemd.override(
        TIMER, f"[Timer]\nOnCalendar=*:*:0/{TIMER_S}\nAccuracySec=1s\n")


def wait_for_records(site, running, gone=()):
    expected = {}
    for client in *running, *gone:
        for query, data in lease_answers(client).items():
            expected[query] = data if client in running else []
    for server in map(site.host, SERVERS):
        wait_for(lambda s=server: answers(s, expected) == expected,
                 f"{server.name} lacks {expected}", TIMER_S + LIMIT)


def wait_for_line(site, unit, pattern, limit_s=LIMIT):
    wait_for(lambda: re.search(pattern, site.kea.run(f"journalctl -u {unit}")),
             f"{unit} has not logged {pattern}", limit_s)


def timer_after_installation(site):
    """Installs the package, which is an upgrade after the first time."""
    site.kea.run(INSTALL)
    return [site.kea.systemd.show(name, TIMER)
            for name in ("UnitFileState", "ActiveState")]


def check_outage_is_healed(site):
    desk, laptop = new_host(site, "desk"), new_host(site, "laptop")
    wait_for_records(site, [desk, laptop])
    site.kea.stop("ddns-mux")
    phone = new_host(site, "phone")
    laptop.stop("dhcpcd")
    for result in "ADD_FAILED", "REMOVE_FAILED":
        wait_for_line(site, D2, result, GIVE_UP_LIMIT_S)
    wait_for_line(site, REPAIR, "ddns-mux is not running")
    wait_for_records(site, [desk, laptop], gone=[phone])

    site.kea.run("service ddns-mux start")
    wait_for_records(site, [desk, phone], gone=[laptop])
    for change in (rf"deleting laptop\S+ \d+ IN A {laptop.address}",
                   r"deleting \S+ \d+ IN PTR laptop",
                   rf"sending phone\S+ {phone.address}"):
        wait_for_line(site, REPAIR, f"leases: {change}")
    eventually(lambda: site.kea.systemd.show("ActiveState", REPAIR), "inactive")
    return desk


def check_record_is_got_back(site):
    site.follow("EVERYDAY 3")
    wait_for(lambda: "removed: plotter" in site.kea.run("journalctl"),
             "the removal is not logged", LIMIT)
    site.follow("EVERYDAY 3.1")
    for server in map(site.host, SERVERS):
        assert "192.0.2.25" in holds(server, "plotter.example.org")


def write_metrics(site):
    """Follows MONITORING 2 until the node exporter has the file."""
    _, setting, commands, *_ = guide.section("MONITORING 2")
    site.kea.run("install -d /var/lib/prometheus/node-exporter")
    site.do(setting, with_settings)
    site.do(commands._replace(commands=commands.commands[:2]))


def check_removal(site, old_host):
    write_metrics(site)
    site.follow("MONITORING 4", with_settings)
    for server in map(site.host, SERVERS):
        # The zones have this key in TSIG-ALLOW-AXFR, so it will sign NOTIFY.
        server.run("pdnsutil import-tsig-key other-key hmac-sha256 c2VjcmV0")
    site.follow("MAINTENANCE 5.2")
    assert site.kea.shell(f"systemctl start {REPAIR}").returncode != 0
    site.kea.run(f"rm -r /etc/systemd/system/{TIMER}.d")  # the test's own
    site.follow("MAINTENANCE 5.3")
    assert not site.kea.run(
        "find /etc /lib/systemd /var/www /var/lib/prometheus -name '*ddns-mux*'"
        "; systemctl list-units --quiet 'ddns-mux*'")

    wait_for_records(site, [old_host, new_host(site, "direct")])
    for server in map(site.host, SERVERS):
        assert "ddns-mux" not in server.run("pdnsutil list-tsig-keys")
        for zone in GUIDE_ZONES:
            assert "_ddns-mux" not in server.run(f"pdnsutil list-zone {zone}")


@follows("EVERYDAY 3.1", "MAINTENANCE 5.2", "MAINTENANCE 5.3",
         checks_itself=True)
def test_site_heals_by_itself_until_it_is_removed(booted):
    site = booted
    site.kea.systemd.install_from_source(
        "DEB_BUILD_OPTIONS='nocheck noopt' dpkg-buildpackage -us -uc -b")
    for _ in "installation", "upgrade":
        assert timer_after_installation(site) == ["disabled", "inactive"]
    follow_readme(site)
    assert timer_after_installation(site) == ["enabled", "active"]
    desk = check_outage_is_healed(site)
    check_record_is_got_back(site)
    check_site(site)
    check_removal(site, desk)


def test_service_never_forces_and_tolerates_only_status_4(booted):
    """A script takes the place of ddns-muxctl."""
    kea = booted.kea
    kea.systemd.install()

    def succeeds(status):
        kea.write("/usr/sbin/ddns-muxctl",
                  f'#!/bin/sh\n[ "$*" = "leases --repair --yes" ] && '
                  f"exit {status}\n")
        return kea.shell(f"systemctl start {REPAIR}").returncode == 0
    assert [status for status in range(5) if succeeds(status)] == [0, 4]


def start_prometheus(site):
    """The alert waits for a few runs of the repair, instead of an hour."""
    kea = site.kea
    write_metrics(site)
    kea.write("/etc/prometheus/ddns-mux.rules.yml", (
        ROOT / "conf/monitoring/ddns-mux.rules.yml").read_text().replace(
            "for: 1h", f"for: {2 * TIMER_S}s"))
    kea.write("/etc/prometheus/prometheus.yml",
              "global: { evaluation_interval: 1s }\n" +
              guide.figure("MONITORING 2", "rule_files").replace("15s", "2s"))
    # The container has no D-Bus.
    kea.run("systemd-run prometheus-node-exporter --collector.systemd.private"
            " && systemd-run prometheus")


@pytest.mark.large_package
@pytest.mark.parametrize("limit_s, alert", [
    (0, "DdnsMuxRepairFailing"), (3 * TIMER_S, "DdnsMuxRepairOverdue")])
def test_alert_fires_while_kea_dhcp_ddns_is_stopped(booted, limit_s, alert):
    """Without a limit, two failed repairs make the state "degraded"."""
    def is_firing():
        return alert in kea.shell(
            "promtool query instant http://127.0.0.1:9090 "
            "'ALERTS{alertstate=\"firing\"}'").stdout
    site, kea = booted, booted.kea
    kea.systemd.install()
    follow_readme(site)
    site.edit(MUX_CONF, lambda old: with_settings(
        old, f"leases_overdue_s = {limit_s};"))
    start_prometheus(site)
    kea.stop(D2)
    phone = new_host(site, "phone")
    wait_for(is_firing, "the alert does not fire", GIVE_UP_LIMIT_S)
    wait_for_line(site, REPAIR, "see the log of kea-dhcp-ddns")
    wait_for(lambda: kea.shell("ddns-muxctl status").returncode == 1,
             "the state is not degraded", GIVE_UP_LIMIT_S)
    kea.restart(D2)
    wait_for_records(site, [phone])
    wait_for(lambda: not is_firing(), "the alert does not end", LIMIT)
