# SPDX-License-Identifier: ISC
"""What a container cannot show: Debian's own kernel, AppArmor, the packaged
services, and a reboot. tests/platform/stock-debian.sh runs these tests."""
import os
import pathlib
import re
import shlex

import pytest

from harness.guides import guide
from harness.guides.guide_site import (ADDRESSES, D2, D2_CONF, DHCP4,
                                       DHCP4_CONF, MUX_CONF, SECRET_FILE_OPTION,
                                       connect_kea, follow_readme, new_host,
                                       packaged_dhcp)
from harness.guides.server_steps import add_server, install_powerdns
from harness.guides.site_check import answers, lease_answers
from harness.guides.stock_host import INSTRUCTION_CLOCK, StockSite
from harness.host import needs
from harness.wait import eventually, wait_for

SOURCE = "/usr/src/ddns-mux"
POWERDNS = "pdns-1", "pdns-2"
ALL_SERVERS = *POWERDNS, "bind", "knot"
SUITE_LIMIT_S = 3 * 3600
# The sandbox, and Kea's programs under their profiles. STOCK_TESTS replaces
# these arguments of pytest.
HOST_TESTS = os.environ.get("STOCK_TESTS", """-k 'not signed'
    docs/test_real_guides.py::test_quick_start_works
    muxctl/test_real_leases.py::test_outage_in_both_families
    system/test_sandbox.py parent/test_privileges.py""")


@pytest.fixture(name="stock")
def fixture_stock(stack, request):
    assert not needs.is_missing(needs.namespaces), "a skip must not pass"
    return StockSite(stack, pathlib.Path(os.environ["STOCK_DIRECTORY"]),
                     request.node.name)


@pytest.fixture(name="host")
def fixture_host(stock):
    """A single host, on which to run the programs of the source tree."""
    stock.qemu_options = INSTRUCTION_CLOCK
    stock.kea.directory, stock.kea.limit_s = SOURCE, SUITE_LIMIT_S
    return stock.kea


# The guides


def wait_for_name(site, client, servers):
    """Waits until these servers have the records of the client's lease."""
    expected = lease_answers(client)
    for server in map(site.host, servers):
        eventually(lambda s=server: (s.name, answers(s, expected)),
                   (server.name, expected))


def check_new_lease(site, name, servers):
    wait_for_name(site, new_host(site, name), servers)


def set_up_as_in_readme(site):
    """Kea serves DHCP, but nobody has enabled it since the demo."""
    install = guide.figure("README 0", "dpkg-buildpackage").splitlines()[-1]
    dhcp = packaged_dhcp(site)
    site.kea.run(f"! systemctl is-enabled {D2} {DHCP4}")
    site.kea.write(DHCP4_CONF, dhcp)
    site.kea.restart(DHCP4)
    site.kea.run(f"cd {SOURCE} && {install}")
    follow_readme(site)
    connect_kea(site, dhcp)
    check_new_lease(site, "laptop", POWERDNS)
    _, *queries = guide.section("QUICKSTART 5")[0].commands
    for query in queries:
        site.command(query, "QUICKSTART 5")
    site.follow("QUICKSTART 6")
    for step in 2, 3:  # which README has only in part
        site.follow(f"QUICKSTART {step}")


def reload_daemons(site):
    """Runs the other commands that test Kea's files. ddns-mux gets a host name,
    which it must look up with systemd-resolved."""
    site.follow("CLIENTS 1.1")
    site.follow("LEASES 1")
    for section in "ADOPTING 1.1", "ADOPTING 4", "ADOPTING 6.1":
        for block in guide.section(section):
            for command in block.commands:
                if re.search("/etc/kea/|genkey", command.script):
                    site.command(command, section)
    if site.kea_version >= (2, 6):
        # AppArmor lets Kea read the file with the secret of ADOPTING 1.1.
        site.kea.run(f"cp -p {D2_CONF} /etc/kea/ddns.new && "
                     f"ddns-muxctl export kea {SECRET_FILE_OPTION} | "
                     "sed s/ddns.secret/dhcp.secret/ >/etc/kea/ddns.new && "
                     "runuser -u _kea -- kea-dhcp-ddns -t /etc/kea/ddns.new")
    site.edit(MUX_CONF, lambda old: old.replace(ADDRESSES["bind"], "bind"))
    site.kea.run("systemctl reload ddns-mux")


def reboot_all(site):
    for host in site.hosts.values():
        host.reboot()
        site.kea.run("ddns-muxctl wait --timeout 300")  # MAINTENANCE 1.1
    site.kea.run("systemctl is-active ddns-mux-repair.timer")
    for service in D2, DHCP4:
        site.kea.wait_until_ready(service)


def check_repair(site):
    site.kea.stop(D2)
    client = new_host(site, "lost")
    site.kea.restart(D2)
    site.kea.run("ddns-muxctl wait --timeout 300")
    site.kea.run("systemctl start ddns-mux-repair")
    wait_for_name(site, client, ALL_SERVERS)


def test_guides_work_through_a_reboot(stock):
    for name in POWERDNS:
        install_powerdns(stock, name)
    set_up_as_in_readme(stock)
    add_server(stock, "bind", "bind")
    add_server(stock, "knot", "knot", "bind")
    reload_daemons(stock)
    check_new_lease(stock, "reloaded", ALL_SERVERS)
    reboot_all(stock)
    check_new_lease(stock, "rebooted", ALL_SERVERS)
    check_repair(stock)
    wait_for(lambda: stock.kea.shell("ddns-muxctl status").returncode == 0,
             "the state is not OK", stock.kea.limit_s)
    stock.follow("MAINTENANCE 5.2")
    stock.follow("MAINTENANCE 5.3")
    check_new_lease(stock, "direct", POWERDNS)


# README's first commands


def test_sandbox_holds_and_denials_are_noticed(host):
    """The unit test of the sandbox provokes seccomp on purpose."""
    host.expected_denials = ['type=1326 .*comm="test_sandbox"',
                             'apparmor="DENIED" .*name="/etc/fstab"']
    host.run("build-gcc/tests/unit/lib/os/test_sandbox")
    host.run("! runuser -u _kea -- kea-dhcp4 -t /etc/fstab")
    for pattern in host.expected_denials:
        wait_for(lambda p=pattern: re.search(p, "\n".join(host.denials())),
                 f"the kernel has not logged {pattern}")


def test_cases_that_depend_on_the_host_pass(host):
    output = host.run(
        f"umask 022; cd tests/e2e; DDNS_MUX={SOURCE}/build-gcc/ddns-mux "
        "python3 -I -m pytest -v --assert=plain --tb=short "
        + shlex.join(shlex.split(HOST_TESTS)))
    print(output)
    assert not re.search("SKIPPED.*no permission", output)


def test_demo_works_for_root_and_for_a_user_of_sudo(host):
    demo = "DEMO_BUILD=build-gcc sh tests/demo.sh"
    host.run(f"cp -a {SOURCE} ~alice && chown -R alice: ~alice")
    host.run(demo)
    host.run(f"su - alice -c 'cd ddns-mux && {demo}'")
