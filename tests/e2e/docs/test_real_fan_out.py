# SPDX-License-Identifier: ISC
"""README's example as a plain fan-out, under systemd and without root."""
import base64
import os
import re
import subprocess

import pytest

from harness import ROOT, mux
from harness.guides import guide
from harness.guides.guide_site import (ADDRESSES, EXISTING_DHCP, MUX_CONF,
                                       GuideSite, follows, holds,
                                       merged_into_kea)
from harness.guides.hosts import LIMIT
from harness.guides.site_check import check_site
from harness.guides.systemd_host import BootedHost
from harness.host import needs
from harness.host.namespace import free_port
from harness.host.process import Log
from harness.real import FORWARD, HOST
from harness.real.messages import send_update
from harness.real.powerdns import PowerDNS
from harness.real.zones import transfer, zone_at_start
from harness.wait import eventually, wait_for
from harness.wire import Key

WITH_SYNC = guide.figure("README 0", "incoming_tsig")
CONFIGURATION = re.sub(r".*# sync\n", "", WITH_SYNC)
KEA_KEY = "kea-ddns-key"
SERVER_KEYS = "ddns-mux-pdns-1", "ddns-mux-pdns-2"


# Without root


class Trial:
    """README's example with two PowerDNS servers, run by an ordinary user."""

    def __init__(self, stack, tmp_path, edit):
        self.user = dict(user="nobody") if needs.IS_ROOT else {}
        self.daemon = daemon = mux.Mux([], popen=self.user, **self.user)
        # The build directory may be out of that user's reach.
        subprocess.run(["install", mux.BINARY, mux.CTL, daemon.directory],
                       check=True)
        daemon.binary = daemon.directory / "ddns-mux"
        for name in KEA_KEY, *SERVER_KEYS:
            self.shell(f"ddns-muxctl genkey --write {name}")
        self.port = free_port()
        self.servers = [
            stack.enter_context(PowerDNS(tmp_path / name, [self.key(name)]))
            for name in SERVER_KEYS]
        text = CONFIGURATION + mux.settings_text(dict(
            state_dir=str(daemon.directory),
            control_socket=str(daemon.directory / "control.sock")))
        for old, new in (("127.0.0.1:5320", f"{HOST}:{self.port}"),
                         ("192.0.2.1", f"{HOST}:{self.servers[0].port}"),
                         ("192.0.2.2", f"{HOST}:{self.servers[1].port}"),
                         ("example.org.", FORWARD)):
            assert old in text
            text = text.replace(old, new)
        daemon.file.write_text(edit(text))
        daemon.file.chmod(0o640)
        os.chown(daemon.file, daemon.directory.stat().st_uid, -1)
        stack.enter_context(daemon)

    def shell(self, script, status=0):
        script = re.sub(r"ddns-mux\w* ", r"./\g<0>-f ddns-mux.conf ", script)
        done = subprocess.run(
            ["sh", "-ec", script], cwd=self.daemon.directory,
            capture_output=True, text=True, check=False, **self.user)
        assert done.returncode == status, done
        return done.stdout + done.stderr

    def key(self, name):
        text = (self.daemon.directory / f"{name}.key").read_text()
        secret = re.search('secret "(.*)"', text)[1]
        return Key(f"{name}.", base64.b64decode(secret))

    def add(self, record):
        """Adds a record if its name is free, as leases_only demands."""
        return send_update(self.port, self.key(KEA_KEY),
                           [f"nxdomain {record.split()[0]}", f"add {record}"])


@pytest.mark.core
@pytest.mark.parametrize("setting, rcode_in_outage", [
    ("", "SERVFAIL"), ('require_confirmation = "any";', "NOERROR")],
    ids=["all", "any"])
def test_example_works_without_root(stack, tmp_path, setting, rcode_in_outage):
    trial = Trial(stack, tmp_path, lambda text: text + setting)
    record = f"laptop.{FORWARD} 60 A 192.0.2.100"
    assert trial.add(record) == "NOERROR"
    eventually(lambda: [transfer(server.port, FORWARD)
                        for server in trial.servers],
               2 * [zone_at_start(FORWARD) | {record}])
    trial.shell("ddns-mux -n; ddns-muxctl reload; ddns-muxctl lookup laptop")
    trial.servers[1].stop()
    assert trial.add(f"phone.{FORWARD} 60 A 192.0.2.101") == rcode_in_outage


@pytest.mark.core
def test_names_and_zones_are_optional(stack, tmp_path):
    trial = Trial(stack, tmp_path, lambda text: re.sub(
        r'name = \S+ (?=address)|zones = .*?;', "", text))
    assert "use --zone" in trial.shell("ddns-muxctl probe", 1)
    assert trial.shell(f"ddns-muxctl probe --zone {FORWARD}").count(": OK") == 2
    assert trial.shell(f"ddns-muxctl probe --zone other --zone {FORWARD}",
                       1).count("\n") == 4
    assert f"({HOST}" not in trial.daemon.ctl("status")

    trial.servers[1].stop()
    address = f"{HOST}:{trial.servers[1].port}"
    trial.add(f"laptop.{FORWARD} 60 A 192.0.2.100")
    trial.daemon.wait_log(f"info: target {address}: ")
    assert not trial.daemon.log.find(f"{address} {address}")
    assert "give the full name" in trial.shell("ddns-muxctl lookup three", 2)
    assert "no records" in trial.shell(f"ddns-muxctl lookup three.{FORWARD}", 1)
    assert f"may be on {address}" in trial.shell("ddns-muxctl lookup a.b", 2)


@pytest.mark.core
def test_init_names_a_missing_directory(stack, tmp_path):
    trial = Trial(stack, tmp_path, str)
    init = "ddns-muxctl -f new/conf init --zone example.org one=192.0.2.1"
    assert "is missing; create it with mode 755" in trial.shell(init, 3)
    trial.shell(f"mkdir -m 755 new; {init}")


@pytest.mark.core
def test_readme_shows_the_file_that_init_writes(stack, tmp_path):
    def words(text):
        return re.sub("#.*", "", text).split()
    trial = Trial(stack, tmp_path, str)
    init, = guide.section("README 1")[0].commands
    trial.shell("mkdir new; " + init.script.replace("init", "-f new/conf init"))
    assert words(trial.shell("cat new/conf")) == words(WITH_SYNC)


# As a service

# A target is given by its name or by its address.
COMMANDS = (
    "status", "stats", "ping", "verify", "log-level info", "lookup laptop",
    "probe 192.0.2.1", "compare", "compare 192.0.2.1 pdns-2",
    "sync example.org --from 192.0.2.1 --yes", "export powerdns 192.0.2.1",
    "export bind pdns-1", "export knot pdns-2", "genkey other", "help",
    "disable 192.0.2.2", "enable pdns-2", "wait --timeout 30 192.0.2.2",
    "reload")


def run_in_foreground(kea):
    """Root leaves no file behind that the service could not use."""
    kea.run("ddns-mux -n")
    with subprocess.Popen(kea.enter("ddns-mux", "-d", "-p", "/run/trial.pid"),
                          stderr=subprocess.PIPE) as process:
        log = Log(process.stderr)
        try:
            log.wait("notice: ready", LIMIT)
            kea.run("kill -HUP $(cat /run/trial.pid)")
            log.wait("reload: no setting has changed", LIMIT)
        finally:
            kea.shell("kill $(cat /run/trial.pid)")
            log.thread.join(LIMIT)


def obtain_lease(site):
    client, *checks = guide.section("README 5")[0].commands
    try:
        site.command(client, "README 5")
        wait_for(lambda: all(
            holds(site.host(name), "100.2.0.192.in-addr.arpa", "PTR")
            for name in ("pdns-1", "pdns-2")), "the lease is not in DNS", LIMIT)
        for check in checks:
            site.command(check, "README 5")
    finally:
        site.host("laptop").run("dhcpcd -4 --exit eth0")


def run_every_command(kea):
    """Except init and leases, which the test has already run."""
    listed = re.findall(r'(?m)^    {"([a-z-]+)",', (
        ROOT / "src/muxctl/muxctl.c").read_text())
    assert set(listed) - {c.split()[0] for c in COMMANDS} == {
        "init", "leases", "unmark"}
    for command in COMMANDS:
        kea.run(f"ddns-muxctl {command}")
    kea.run("service ddns-mux reload && service ddns-mux stop")
    assert "no ddns-mux is running" in kea.shell("ddns-muxctl").stdout
    kea.run("ddns-muxctl unmark example.org --yes")


def change_control_socket(kea):
    kea.write(MUX_CONF, CONFIGURATION + 'control_socket = "/run/ddns-mux/s";')
    kea.restart("ddns-mux")
    kea.run("ddns-muxctl ping && service ddns-mux reload")
    kea.write(MUX_CONF, "typo")
    assert kea.shell("ddns-muxctl reload").stdout.endswith("syntax error\n")
    kea.write(MUX_CONF, CONFIGURATION + 'control_socket = "";')
    kea.restart("ddns-mux")
    assert "control_socket is turned off" in kea.shell("ddns-muxctl").stdout
    assert "see the log" in kea.shell("ddns-muxctl lookup three").stdout


@needs.namespaces
@needs.cgroups
@pytest.mark.parametrize("origin", [
    "source", pytest.param("package", marks=pytest.mark.slow)])
def test_example_works_as_a_service(stack, origin):
    site = GuideSite(stack)
    kea = site.hosts["kea"] = stack.enter_context(
        BootedHost(site.network, "kea", ADDRESSES["kea"]))
    kea.boot(stack)
    kea.write("/etc/kea/kea-dhcp4.conf", EXISTING_DHCP)
    if origin == "source":
        kea.systemd.install_from_source(
            guide.figure("README 0", "make install"))
        kea.run("test -f /usr/local/share/doc/ddns-mux/INSTALL.md")
        # With this file, demo.sh and check.sh would refuse to build.
        kea.run("test ! -e /usr/src/ddns-mux/config.status")
    else:
        kea.systemd.install()
    site.follow("README 1")
    kea.write(MUX_CONF, CONFIGURATION)
    run_in_foreground(kea)
    for step in 2, 3, 4:
        site.follow(f"README {step}", merged_into_kea)
    obtain_lease(site)
    check_site(site, fan_out="all")
    site.follow("README 6")
    kea.run("systemctl start ddns-mux-repair")
    run_every_command(kea)
    site.host("pdns-2").stop("pdns")
    assert "A 192.0.2.100" in kea.shell("ddns-muxctl lookup laptop").stdout
    change_control_socket(kea)


@follows(fan_out="any")
def test_plain_fan_out_with_any_continues_in_an_outage(empty_site):
    site = empty_site
    site.follow("README 1")
    site.kea.write(MUX_CONF, CONFIGURATION + 'require_confirmation = "any";')
    site.kea.write("/etc/kea/kea-dhcp4.conf", EXISTING_DHCP)
    for step in 2, 3, 4:
        site.follow(f"README {step}", merged_into_kea)
