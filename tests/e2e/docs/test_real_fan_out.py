# SPDX-License-Identifier: ISC
"""A plain fan-out: README's example without root, and the quick start without
sync under systemd."""
import base64
import os
import re
import shlex
import signal
import subprocess

import pytest

from harness import ROOT, mux
from harness.guides import guide
from harness.guides.guide_site import (ADDRESSES, DHCP4_CONF, EXISTING_DHCP,
                                       MUX_CONF, SSH, GuideSite, follows, holds,
                                       merged_into_kea)
from harness.guides.hosts import LIMIT
from harness.guides.site_check import answers, check_site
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

CONFIGURATION = guide.figure("README 0", "incoming_tsig")
KEA_KEY = "kea"
SERVERS = "pdns-1", "pdns-2"  # also the names of their keys in README
README_LINES_MAX = 120


# README, word for word


class Example:
    """README's example on the hosts of the guides, up to its update."""

    def __init__(self, site, stack):
        self.site = site
        site.kea.run("mount -t tmpfs -o mode=755 none /usr/local/sbin && "
                     f"install {mux.BINARY} {mux.CTL} /usr/local/sbin && "
                     "mount -t tmpfs -o mode=755 none /home && "
                     "{ userdel alice; useradd --create-home alice; }")
        # This line restores the first terminal.
        self.resume = self.run_in_new_terminal(
            guide.figure("README 0", "genkey") +
            'echo "PATH=$PATH; umask $(umask); cd $PWD"')
        self.add_settings(CONFIGURATION)
        *exports, start = guide.figure("README 0", "ddns-mux -d").splitlines()
        for name, line in zip(SERVERS, exports, strict=True):
            export, address, remote = SSH.fullmatch(line).groups()
            assert address == ADDRESSES[name]
            site.ssh(self.run(export), name, remote)
        self.daemon = stack.enter_context(subprocess.Popen(
            site.kea.enter(*self.login(f"{self.resume}exec {start}")),
            stderr=subprocess.PIPE))
        self.log = Log(self.daemon.stderr)
        stack.callback(self.stop)
        self.log.wait("notice: ready", LIMIT)
        self.run_in_new_terminal(guide.figure("README 0", "nsupdate"))

    @staticmethod
    def login(script):
        """Returns a command that runs the script as alice, with Debian's PATH
        for an ordinary user, and a generous umask."""
        return ["setpriv", "--reuid=alice", "--regid=alice", "--init-groups",
                "--reset-env", "sh", "-ec",
                f"PATH=/usr/bin:/bin; umask 002; cd\n{script}"]

    def run_in_new_terminal(self, script):
        return self.site.kea.run(shlex.join(self.login(script)))

    def run(self, script):
        return self.run_in_new_terminal(self.resume + script)

    def add_settings(self, text):
        self.run(f"cat >>mux.conf <<'END'\n{text}END")

    def turn_on_sync(self):
        self.add_settings(guide.figure("README 0", "sync_zones"))
        self.run("ddns-muxctl -f mux.conf reload\n"
                 "ddns-muxctl -f mux.conf wait --timeout 60")

    def stop(self):
        self.daemon.send_signal(signal.SIGINT)
        self.log.thread.join(LIMIT)


def assert_servers_have(site, query, *data):
    for server in map(site.host, SERVERS):
        eventually(lambda s=server: answers(s, [query]), {query: list(data)})


@pytest.mark.core
def test_readme_works_for_an_ordinary_user(empty_site, stack):
    site, example = empty_site, Example(empty_site, stack)
    example.log.wait(guide.pattern(guide.figure("README 0", "rcode=").strip()),
                     LIMIT)
    assert_servers_have(site, "test.example.org TXT", '"hello"')
    assert_servers_have(site, "_ddns-mux.example.org TXT")
    assert not example.log.find("warning|error|cannot")
    compare = re.search('"(ddns-muxctl .* compare)"',
                        guide.path("README").read_text())[1]
    assert example.run(compare) == ""

    example.turn_on_sync()
    site.host("pdns-2").stop("pdns")
    example.run_in_new_terminal(
        guide.figure("README 0", "nsupdate").replace("test.", "missed."))
    site.host("pdns-2").start("pdns")
    assert_servers_have(site, "missed.example.org TXT", '"hello"')
    site.host("pdns-1").run("pdnsutil add-record example.org pc A 192.0.2.4 && "
                            "pdnsutil increase-serial example.org")
    assert_servers_have(site, "pc.example.org A", "192.0.2.4")


@follows("INSTALL 6.1", fan_out="all")
def test_example_becomes_a_service_for_kea(empty_site, stack):
    site, example = empty_site, Example(empty_site, stack)
    example.stop()
    example.run("sed -i /state_dir/d mux.conf")
    site.kea.write(MUX_CONF, "# an earlier configuration")
    site.follow("INSTALL 6.1")
    site.kea.run(f"grep earlier {MUX_CONF}~")
    site.kea.write(DHCP4_CONF, EXISTING_DHCP)
    site.follow("QUICKSTART 4", merged_into_kea)
    obtain_lease(site)
    site.follow("QUICKSTART 6")


@pytest.mark.parametrize("has_tried_sync", [
    False, pytest.param(True, marks=pytest.mark.core)])
@follows("INSTALL 6.2")
def test_removed_example_leaves_nothing_for_the_quick_start(
        empty_site, stack, has_tried_sync):
    """With the example's bookkeeping records, sync would take a record that
    only pdns-2 has for an edit to undo."""
    site, example = empty_site, Example(empty_site, stack)
    if has_tried_sync:
        example.turn_on_sync()
    example.stop()
    site.kea.run("cp ~alice/mux/pdns-?.key .")
    site.follow("INSTALL 6.2")
    assert_servers_have(site, "test.example.org TXT")
    for name in SERVERS:
        assert "XFR size" not in site.kea.shell(
            f"dig -k {name}.key @{ADDRESSES[name]} example.org AXFR").stdout

    site.host("pdns-2").run("pdnsutil add-record example.org pc A 192.0.2.4")
    site.follow("QUICKSTART 1")
    site.follow("QUICKSTART 2")
    with pytest.raises(AssertionError, match="conflict"):
        site.follow("QUICKSTART 3")
    site.kea.run("ddns-muxctl sync example.org --from pdns-2 --yes")
    assert_servers_have(site, "pc.example.org A", "192.0.2.4")
    site.kea.write(DHCP4_CONF, EXISTING_DHCP)
    site.follow("QUICKSTART 4", merged_into_kea)


@pytest.mark.core
def test_readme_is_short():
    assert guide.path("README").read_text().count("\n") <= README_LINES_MAX


# README's configuration, on a host without namespaces


class Trial:
    """README's example with two PowerDNS servers, run by an ordinary user."""

    def __init__(self, stack, tmp_path, edit):
        self.user = dict(user="nobody") if needs.IS_ROOT else {}
        self.daemon = daemon = mux.Mux([], popen=self.user, **self.user)
        # The build directory may be out of that user's reach.
        subprocess.run(["install", mux.BINARY, mux.CTL, daemon.directory],
                       check=True)
        daemon.binary = daemon.directory / "ddns-mux"
        for name in KEA_KEY, *SERVERS:
            self.shell(f"ddns-muxctl genkey --write {name}")
        self.port = free_port()
        self.servers = [
            stack.enter_context(PowerDNS(tmp_path / name, [self.key(name)]))
            for name in SERVERS]
        text = re.sub("state_dir = .*\n", "", CONFIGURATION)
        text += mux.settings_text(dict(
            listen_tcp=f"{HOST}:{self.port}",
            state_dir=str(daemon.directory),
            control_socket=str(daemon.directory / "control.sock")))
        for old, new in (("127.0.0.1:5320", f"{HOST}:{self.port}"),
                         ("192.0.2.1", f"{HOST}:{self.servers[0].port}"),
                         ("192.0.2.2", f"{HOST}:{self.servers[1].port}"),
                         ("example.org", FORWARD)):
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
        return send_update(self.port, self.key(KEA_KEY), [f"add {record}"])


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
    trial = Trial(stack, tmp_path,
                  lambda text: re.sub("zones = .*?;", "", text))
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
    client, *checks = guide.section("QUICKSTART 5")[0].commands
    try:
        site.command(client, "QUICKSTART 5")
        wait_for(lambda: all(
            holds(site.host(name), "100.2.0.192.in-addr.arpa", "PTR")
            for name in ("pdns-1", "pdns-2")), "the lease is not in DNS", LIMIT)
        for check in checks:
            site.command(check, "QUICKSTART 5")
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


def turn_off_sync(site):
    """Deletes the settings that step 1 names. Returns the configuration."""
    note = re.search(r"(?s)For a plain fan-out, now delete (.*?)\.\n",
                     guide.path("QUICKSTART").read_text())[1]
    settings = "|".join(re.findall(r"`(\w+)`", note))
    site.edit(MUX_CONF, lambda old: re.sub(f"({settings}) = .*?;", "", old))
    return site.kea.run(f"cat {MUX_CONF}")


def check_differences_are_found(site):
    """Only "compare" finds them, as step 3 says."""
    site.update_directly(site.host("pdns-2"), "add odd.example.org 60 TXT a")
    site.kea.run("ddns-muxctl wait --timeout 60")
    done = site.kea.shell("ddns-muxctl compare")
    assert done.returncode == 1 and "odd.example.org." in done.stdout
    site.update_directly(site.host("pdns-2"), "delete odd.example.org")


def change_control_socket(kea, configuration):
    kea.write(MUX_CONF, configuration + 'control_socket = "/run/ddns-mux/s";')
    kea.restart("ddns-mux")
    kea.run("ddns-muxctl ping && service ddns-mux reload")
    kea.write(MUX_CONF, "typo")
    assert kea.shell("ddns-muxctl reload").stdout.endswith("syntax error\n")
    kea.write(MUX_CONF, configuration + 'control_socket = "";')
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
    kea.write(DHCP4_CONF, EXISTING_DHCP)
    if origin == "source":
        kea.systemd.install_from_source(
            guide.figure("INSTALL 1", "make install"))
        kea.run("test -f /usr/local/share/doc/ddns-mux/QUICKSTART.md")
        # With this file, demo.sh and check.sh would refuse to build.
        kea.run("test ! -e /usr/src/ddns-mux/config.status")
    else:
        kea.systemd.install()
    site.follow("QUICKSTART 1")
    configuration = turn_off_sync(site)
    run_in_foreground(kea)
    for step in 2, 3, 4:
        site.follow(f"QUICKSTART {step}", merged_into_kea)
    obtain_lease(site)
    check_site(site, fan_out="all")
    site.follow("QUICKSTART 6")
    kea.run("systemctl start ddns-mux-repair")
    run_every_command(kea)
    site.host("pdns-2").stop("pdns")
    assert "A 192.0.2.100" in kea.shell("ddns-muxctl lookup laptop").stdout
    change_control_socket(kea, configuration)


@follows(fan_out="any")
def test_plain_fan_out_with_any_continues_in_an_outage(empty_site):
    site = empty_site
    site.follow("QUICKSTART 1")
    site.kea.write(MUX_CONF,
                   turn_off_sync(site) + 'require_confirmation = "any";')
    site.kea.write(DHCP4_CONF, EXISTING_DHCP)
    for step in 2, 3, 4:
        site.follow(f"QUICKSTART {step}", merged_into_kea)
    check_differences_are_found(site)
