# SPDX-License-Identifier: ISC
"""After the quick start, the status tells when hosts stop getting their names
(doc/MONITORING.md 1), and stays OK after harmless events."""
import contextlib
import functools
import json
import re

import pytest

from harness.guides import guide
from harness.guides.guide_site import (D2, D2_CONF, DHCP4, DHCP4_CONF, DHCP6,
                                       HOOKS, MUX_CONF, add_dhcp6, add_zone,
                                       compare, export_kea, form_pair, holds,
                                       new_host, packaged_dhcp, quick_start,
                                       run_cron_job, with_settings)
from harness.guides.hosts import LIMIT
from harness.host import needs
from harness.real.dhcp_site import next_second
from harness.wait import eventually, wait_for

pytestmark = needs.namespaces

OVERDUE_S = 15  # instead of 2400; the tests start each repair themselves
FAILS = "ddns-mux is degraded: the repair from Kea's leases fails: "
PAGE = "/var/www/ddns-mux/index.html"
POLICY = "/etc/powerdns/pdns.d/policy.conf"
REPAIR_UNIT = "ddns-mux-repair.service"
# The tests start that service far more often than the timer does.
NO_START_LIMIT = "[Unit]\nStartLimitIntervalSec=0\n"
USUAL_SOCKET = "/run/kea/kea4-ctrl-socket"
SUFFIX = '"ddns-qualifying-suffix": "example.org.",'


# Faults. Each lasts for a block, and yields what the reason must contain.


@contextlib.contextmanager
def changed(site, path, change, service):
    old = site.kea.run(f"cat {path}")
    site.edit(path, change)
    next_second(3)  # so that all leases count as older than Kea's start
    site.kea.restart(service)
    yield
    site.kea.write(path, old)
    site.kea.restart(service)


def changed_dhcp(site, pattern, replacement):
    return changed(site, DHCP4_CONF,
                   lambda old: re.sub(pattern, replacement, old), DHCP4)


@contextlib.contextmanager
def d2_is_stopped(site):
    site.kea.stop(D2)
    yield "kea-dhcp-ddns is running"
    site.kea.restart(D2)


@contextlib.contextmanager
def d2_has_the_packaged_file(site):
    with changed(site, D2_CONF, lambda old: site.packaged_d2, D2):
        yield "kea-dhcp-ddns.conf has example.org."


@contextlib.contextmanager
def zone_is_not_exported(site):
    add_zone(site, "example.com")
    with changed_dhcp(site, '"example.org."', '"example.com."'):
        yield "kea-dhcp-ddns.conf has example.com."
        export_kea(site)


@contextlib.contextmanager
def subnet_has_no_reverse_zone(site):
    """The new subnet stays, so this must be the last fault."""
    site.edit(DHCP4_CONF, lambda old: old.replace("192.0.2.", "198.51.100.")
              .replace('"subnet": ', '"interface": "eth0", "subnet": '))
    site.kea.restart(DHCP4)
    yield "no reverse zone; .* 100.51.198.in-addr.arpa. .doc/EVERYDAY.md 5"
    add_zone(site, "100.51.198.in-addr.arpa")
    export_kea(site)


@contextlib.contextmanager
def suffix_is_lost(site):
    """A few names without a domain could be the fault of their clients."""
    with changed_dhcp(site, SUFFIX, ""):
        for number in range(4):
            new_host(site, f"bare-{number}")
        yield 'no domain.*"ddns-qualifying-suffix"'


@contextlib.contextmanager
def policy_drops_a_host(site):
    """Kea is not at fault, and the updates succeed."""
    def install_policy(server, rule=""):
        server.write("/run/policy.lua", (
            f"function updatepolicy(input)\n{rule}return not "
            "input:getQName():toString():find('^after%-policy') end"))
        server.restart("pdns")
    servers = [site.host(name) for name in ("pdns-1", "pdns-2")]
    for server in servers:
        server.write(POLICY, "lua-dnsupdate-policy-script=/run/policy.lua\n")
        install_policy(server)
    compare(site)
    yield 'run "ddns-muxctl lookup after-policy.example.org."'
    assert re.search("Lua policy .* doc/ADOPTING.md 3.1", guide.explained(
        site.kea.shell("ddns-muxctl lookup after-policy.example.org.").stdout))
    for server in servers:
        install_policy(server, guide.figure("ADOPTING 3.1", "getTsigName")
                       .replace("ns1", server.name))
    compare(site)
    site.kea.run("ddns-muxctl leases --repair --yes")
    for server in servers:  # the rule would forbid the zones of later faults
        server.run(f"rm {POLICY}")
        server.restart("pdns")
    compare(site)


def kea_setting(pattern, replacement, reason):
    @contextlib.contextmanager
    def fault(site):
        with changed_dhcp(site, pattern, replacement):
            yield reason
    return fault


FAULTS = {
    "stopped": d2_is_stopped,
    "replaced": d2_has_the_packaged_file,
    "updates": kea_setting('"dhcp-ddns": .*', "", '"enable-updates"'),
    "hook": kea_setting(HOOKS, "", 'lease_cmds.*"hooks-libraries"'),
    "socket": kea_setting(r'"control-socket": *\{[^}]*\},', "",
                          "start Kea with a socket"),
    "suffix": kea_setting(SUFFIX, SUFFIX.replace("org", "net"),
                          'example.net.; .* "ddns-qualifying-suffix"'),
    "no-suffix": suffix_is_lost,
    "policy": policy_drops_a_host,
    "export": zone_is_not_exported,
    "reverse": subnet_has_no_reverse_zone,
}


def set_up_site(site):
    """The site has more hosts than each fault affects."""
    site.packaged_d2 = site.kea.run(f"cat {D2_CONF}")
    quick_start(site, packaged_dhcp(site))
    site.follow("QUICKSTART 6")
    site.follow("MONITORING 4", with_settings)
    site.edit(MUX_CONF, lambda old: old.replace("= 2400;", f"= {OVERDUE_S};"))
    site.kea.run("ddns-muxctl reload")
    for name in "desk", "printer":
        wait_for_name(site, new_host(site, name))


def wait_for_name(site, client):
    eventually(lambda: holds(site.host("pdns-2"), f"-x {client.address}", ""),
               [f"{client.name}.example.org."])
    compare(site)


def wait_for_alarm(site, start, job=lambda: None):
    """Runs the job until the status begins with start. Returns that line."""
    def read():
        job()
        done = site.kea.shell("ddns-muxctl status")
        return done.returncode == 1 and done.stdout.startswith(start) and done
    line = wait_for(read, f"the status lacks {start}", 2 * LIMIT
                    ).stdout.splitlines()[0]
    print(line)
    assert "\nddns_mux_leases_overdue 1\n" in site.kea.run(
        "ddns-muxctl stats --prometheus")
    return line


def assert_one_repair_suffices(site, job):
    job()
    found = json.loads(site.kea.shell("ddns-muxctl --json").stdout)
    assert found["leases_repair"]["ok"] and found["state"] == "OK", found
    return found["leases_repair"]["result"]


def check_faults(site, job, names):
    for name in names:
        with FAULTS[name](site) as reason:
            client = new_host(site, f"after-{name}")
            assert re.search(reason, wait_for_alarm(site, FAILS, job))
            wait_for(lambda: "leases fails" in site.kea.run(f"cat {PAGE}"),
                     "the page lacks the reason", LIMIT)
        assert_one_repair_suffices(site, job)
        # A lease from the time of the fault may have a wrong name, or none.
        client.lease(client.name)
        wait_for_name(site, client)
        client.stop("dhcpcd")
    assert re.search("ddns-mux-repair.timer or the cron job", wait_for_alarm(
        site, "ddns-mux is degraded: no repair"))
    assert_one_repair_suffices(site, job)


def cron_job(site, socket=""):
    """The job of LEASES 3, which returns its log. It may name Kea's socket."""
    block, _ = guide.section("LEASES 3")
    return functools.partial(run_cron_job, site, guide.renamed(
        block, **{"--yes": f"--yes {socket}"}))


def set_up_with_systemd(site):
    """Returns a job that starts the service of the repair."""
    site.kea.systemd.install()
    set_up_site(site)
    site.kea.run("systemctl stop ddns-mux-repair.timer")
    site.kea.systemd.override(REPAIR_UNIT, NO_START_LIMIT)
    return functools.partial(site.kea.shell, f"systemctl start {REPAIR_UNIT}")


@pytest.mark.parametrize("names", [list(FAULTS)[:5], list(FAULTS)[5:]],
                         ids="+".join)
def test_faults_are_reported_with_cron(empty_site, names):
    set_up_site(empty_site)
    check_faults(empty_site, cron_job(empty_site), names)


@needs.cgroups
@pytest.mark.parametrize("names", [
    ["socket"], pytest.param(list(FAULTS), marks=pytest.mark.slow)],
    ids=["one", "all"])
def test_faults_are_reported_with_systemd(booted, names):
    check_faults(booted, set_up_with_systemd(booted), names)


@needs.ipv6
def test_repair_without_arguments_notices_a_lost_server(empty_site):
    """No record is stale or missing, so only the diagnosis fails the repair.
    Both actions that it names end the alarm."""
    site, job = empty_site, cron_job(empty_site)
    set_up_site(site)
    add_dhcp6(site)
    assert site.lease(address="2001:db8::100") == "ADD_SUCCEEDED"
    compare(site)
    assert_one_repair_suffices(site, job)

    site.kea.stop(DHCP6)
    reason = wait_for_alarm(site, FAILS, job).removeprefix(FAILS)
    assert reason.startswith("kea-dhcp6 was not compared; check that it runs")
    assert reason in job()
    assert "give the repair only the other socket" in reason
    assert_one_repair_suffices(site, cron_job(site, USUAL_SOCKET))
    wait_for_alarm(site, FAILS, job)
    site.kea.start(DHCP6)
    assert_one_repair_suffices(site, job)


@needs.cgroups
def test_timer_gets_another_socket_as_the_alarm_says(booted):
    """The operator has given the path only to the command in step 6."""
    site, job = booted, set_up_with_systemd(booted)
    _, override = guide.section("LEASES 3")
    socket = override.text.split()[-1]
    site.edit(DHCP4_CONF, lambda old: re.sub(
        r'"[\w/]*kea4-ctrl-socket"', f'"{socket}"', old))
    site.kea.restart(DHCP4)
    site.kea.run(f"ddns-muxctl leases {socket}")
    assert re.search(r"give the timer its path \(doc/LEASES.md 3\)",
                     wait_for_alarm(site, FAILS, job))
    site.kea.systemd.override(REPAIR_UNIT, NO_START_LIMIT + override.text)
    assert_one_repair_suffices(site, job)


@pytest.mark.slow
def test_only_the_primary_of_a_pair_reports_faults(empty_site):
    """The faults that are left out would also stop the pair's leases."""
    def job():
        wait_for(lambda: "HA" not in site.kea.shell(
            "ddns-muxctl leases").stdout, "the pair has not formed", LIMIT)
        cron_job(site)()
    site = empty_site
    set_up_site(site)
    form_pair(site)
    check_faults(site, job, [name for name in FAULTS
                             if name not in ("hook", "reverse")])
    standby = site.host("kea-2")
    standby.run("ddns-muxctl wait --timeout 50 && ddns-muxctl status")
    standby.stop(DHCP4)
    assert "HA" in wait_for_alarm(site, FAILS, cron_job(site))


def test_harmless_events_raise_no_alarm(empty_site):
    """After Kea's restart, the only new leases are those without a name."""
    site, job = empty_site, cron_job(empty_site)
    set_up_site(site)
    site.host("pdns-1").run("pdnsutil add-record example.org " + (
        "www" if "pdnsutil 4." in site.host("pdns-1").run("pdnsutil --version")
        else "www.example.org") + " A 192.0.2.80")
    compare(site)
    next_second(3)
    site.kea.restart(DHCP4)
    for name in "desk", "www", "pc.example.net", "tv.example.net":
        new_host(site, name)
    site.kea.run("ddns-muxctl reload")
    compare(site)
    assert assert_one_repair_suffices(site, job) == (
        "0 repaired, 0 unleased, 2 taken, 2 skipped")
