# SPDX-License-Identifier: ISC
"""The Debian package's unit under a real systemd, without overrides, and an
installation from source."""
import re

import pytest

from harness import ROOT, mux, wire
from harness.guides import guide, systemd_host
from harness.host import needs
from harness.host.files import write_secret
from harness.host.namespace import free_port, sh
from harness.wait import wait_for
from harness.wire.client import Tcp, Udp
from harness.wire.expect import assert_responds
from harness.wire.updates import update

pytestmark = [pytest.mark.slow, needs.namespaces]


@pytest.fixture
def host():
    with systemd_host.boot() as booted:
        booted.install()
        yield booted


def listen(address):
    """Returns the settings to listen on port 53, which needs a capability."""
    text = f"[{address}]:53" if ":" in address else f"{address}:53"
    return dict(listen_udp=text, listen_tcp=text)


def assert_serves(address):
    for transport in Udp, Tcp:
        assert_responds((address, 53), transport)


def test_start_reload_upgrade_and_stop(host, targets):
    host.systemctl("start")
    assert host.show("ActiveState") == "inactive", "not configured yet"
    host.configure(targets("one"), **listen("127.0.0.1"))
    host.systemctl("enable")
    host.systemctl("start")
    pid = host.show("MainPID")
    host.systemctl("reload")
    assert host.show("MainPID") == pid
    assert_serves("127.0.0.1")
    host.run("sh", "/run/debian/ddns-mux.postinst", "configure", "0.0")
    assert host.show("MainPID") != pid
    assert_serves("127.0.0.1")
    host.systemctl("stop")
    assert host.show("Result") == "success"


@pytest.mark.parametrize("typo", [{"nonsense": 1},
                                  {"sync_zones": "a.org, b.org"}], ids=str)
def test_upgrade_with_a_typo_says_whether_the_daemon_runs(host, targets, typo):
    """1.2.0 has accepted the second."""
    def upgrade():
        host.configure(one, **typo)
        output = host.run(
            "sh", "/run/debian/ddns-mux.postinst", "configure", "0.0")
        host.configure(one, **listen("127.0.0.1"))
        return output
    one = targets("one")
    assert "was not started; start it" in upgrade()
    host.systemctl("start")
    assert "is still running; restart it" in upgrade()
    assert_serves("127.0.0.1")
    host.systemctl("restart")
    assert_serves("127.0.0.1")


def test_changed_credential_needs_a_restart(host, targets):
    def use_secret(key):
        write_secret(host.path("/etc/secret"), key.config()["key"])
    use_secret(wire.Key(wire.GOLDEN_KEY.name, bytes(range(1, 65))))
    host.override("ddns-mux.service",
                  "[Service]\nLoadCredential=secret:/etc/secret\n")
    # systemd mounts the credentials from another mount namespace.
    host.run("mount", "--make-shared", "/run")
    host.configure(targets("one"), **listen("127.0.0.1"), keys=[dict(
        name=wire.GOLDEN_KEY.name, algorithm=wire.GOLDEN_KEY.algorithm,
        key_file="/run/credentials/ddns-mux.service/secret")])
    host.systemctl("start")
    use_secret(wire.GOLDEN_KEY)
    host.systemctl("reload")
    host.wait_journal("notice", "no setting has changed")
    host.systemctl("restart")
    assert_serves("127.0.0.1")

    # The repair reads the credential, and only then finds that Kea is absent.
    manual = (ROOT / "doc/ddns-muxctl.8").read_text()
    host.override("ddns-mux-repair.service", re.search(
        r"\[Service]\nSetCredential.*\n.*\n", manual)[0])
    host.run("systemctl", "start", "ddns-mux-repair", check=False)
    wait_for(lambda: "start Kea" in host.run("journalctl", "-t", "ddns-muxctl"),
             "the repair has not read the configuration")


# The journal


def test_service_starts_once_a_typo_is_corrected(host, targets):
    one = targets("one")
    host.configure(one, nonsense=1)
    host.systemctl("start", check=False)
    wait_for(lambda: int(host.show("NRestarts")) > 6, "systemd has given up")
    host.configure(one, **listen("127.0.0.1"))
    host.systemctl("restart")
    assert_serves("127.0.0.1")


def test_outage_is_a_warning_in_the_journal(host, targets):
    one, = targets("one")
    host.configure([{**one.config(), "address": f"127.0.0.1:{free_port()}"}],
                   **listen("127.0.0.1"))
    host.systemctl("start")
    with Udp(("127.0.0.1", 53)) as client:
        client.send(update("h1"))
    host.wait_journal("warning", "target one")
    host.wait_journal("notice", "ready")
    lines = host.run("journalctl", "-q", "-t", "ddns-mux").splitlines()
    for line in lines:
        assert re.search(r" ddns-mux\[\d+\]: (parent|worker 0): ", line)


def test_journal_drops_no_audit_line(host, targets):
    """The journal's default burst is 10,000 lines, times up to 6 if the disk
    has much free space."""
    host.configure(targets("one"), audit_log=True, **listen("127.0.0.1"))
    host.systemctl("start")
    deletions = [wire.rr(b"\xc0\x0c", wire.TXT, wire.ANY, 0)] * 1000
    with Tcp(("127.0.0.1", 53)) as client:
        for updates in *[deletions] * 65, [wire.address(f"real.{wire.ZONE}")]:
            wait_for(lambda: client.exchange(wire.sign(wire.message(
                updates)))[3] == wire.NOERROR, "the log does not catch up")
    wait_for(lambda: "name=real." in host.run(
        "journalctl", "-q", "-t", "ddns-mux", "-n", "5"), "the line is lost")


def test_configuration_diagnostics_have_their_priority(host, targets):
    both = targets("one", "two")
    host.configure(both, require_confirmation="any")
    host.systemctl("start")
    host.wait_journal("warning", "sync_zones")
    host.configure(both, nonsense=1)
    host.systemctl("restart", check=False)
    assert re.search(rf"{systemd_host.CONF}:\d+: ",
                     host.wait_journal("err", "nonsense"))


# Listen addresses


@pytest.mark.parametrize("address", ["192.0.2.53", "2001:db8::53"])
def test_floating_address_is_served_while_assigned(host, stack, targets,
                                                   address):
    """As on a backup router, the address is absent when the daemon starts."""
    host.configure(targets("one"), workers=2, **listen(address))
    host.systemctl("start")
    host.wait_journal("warning", "not assigned to this host")
    stack.callback(sh, 'ip address flush dev lo to "$1"', address)
    for verb in "reload", "restart", "is-active":
        sh('ip address add "$1" dev lo', address)
        wait_for(lambda: not sh("ip address show tentative"), "tentative")
        assert_serves(address)
        # With this option, a worker could forge IPv6 source addresses.
        assert "freebind" not in sh("ss -lntu --inet-sockopt")
        sh('ip address flush dev lo to "$1"', address)
        host.systemctl(verb)
    assert host.show("NRestarts") == "0"


def test_restart_changes_to_and_from_the_wildcard_address(host, targets):
    """Both cannot be bound at once, so no old socket may outlive the daemon."""
    one = targets("one")
    for address in ["127.0.0.1", "0.0.0.0"] * 15:
        host.configure(one, workers=4, **listen(address))
        host.systemctl("restart")
        assert_serves("127.0.0.1")
    # systemd 257 closes stored sockets asynchronously; 252 hides the race.
    assert host.show("NFileDescriptorStore") == "0"


# Access by other users


def run_as(host, groups, *command, check=True):
    return host.run("setpriv", "--reuid=nobody", "--regid=nogroup",
                    f"--groups={groups}", *command, check=check)


def test_control_group_has_read_only_access(host, targets):
    host.configure(targets("one"), control_group="adm")
    host.systemctl("start")
    assert re.search("^state ", run_as(host, "adm", "ddns-muxctl", "status",
                                       check=False), re.M)
    assert "not permitted" in run_as(host, "adm", "ddns-muxctl", "reload",
                                     check=False)
    assert "Permission denied" in run_as(host, "staff", "ddns-muxctl", "status",
                                         check=False)
    # The daemon keeps neither the group nor the capability to switch to it.
    gid = host.run("id", "-g", "_ddns-mux").strip()
    status = host.run("cat", f"/proc/{host.show('MainPID')}/status")
    assert re.search(rf"^Gid:(\t{gid}){{4}}$", status, re.M)
    assert re.search(r"^CapPrm:\t0+$", status, re.M)


@pytest.mark.parametrize("document", ["MONITORING.md", "ddns-mux.conf.5"])
@pytest.mark.parametrize("setting", ["stats_file", "status_page"])
def test_documented_output_file_is_readable(host, targets, setting, document):
    """As in doc/MONITORING.md, the file is added while the daemon runs."""
    text = (ROOT / "doc" / document).read_text().replace(r"\(dq", '"')
    path = re.search(rf'{setting} = "(.+)";', text)[1]
    one = targets("one")
    host.configure(one)
    host.systemctl("start")
    host.run("install", "-d", "-o", "_ddns-mux", "/var/www/ddns-mux")
    host.configure(one, **{setting: path})
    host.systemctl("reload")
    wait_for(host.path(path).exists, f"{path} is not written")
    assert "ddns" in run_as(host, "www-data", "cat", path)


# Installation from source


def test_plain_installation_from_source_works(stack, targets):
    """doc/INSTALL.md 1: the default paths, with and without systemd."""
    def shell(script):
        return host.run("sh", "-ec", script)
    host = stack.enter_context(systemd_host.boot())
    host.install_from_source(re.sub(r" --\w+dir=\S+", "",
                                    guide.figure("INSTALL 1", "make install")))
    shell("ddns-muxctl init --zone example.org one=192.0.2.1; ddns-mux -n")
    host.path("/usr/local/etc/ddns-mux/ddns-mux.conf").write_text(re.sub(
        r'(user|control_socket|state_dir) = "";', "",
        mux.config_text(targets("one"), **listen("127.0.0.1"))))
    assert shell("ddns-mux -n").startswith("OK: ")

    def assert_works():
        assert_serves("127.0.0.1")
        shell("ddns-muxctl reload; ddns-muxctl disable one\n"
              "grep one /usr/local/var/lib/ddns-mux/disabled\n"
              "ddns-muxctl enable one")
    pid_file = "/usr/local/var/run/ddns-mux.pid"
    shell("ddns-mux")
    assert_works()
    assert shell(f"ps -o user:20= $(cat {pid_file})").strip() == "_ddns-mux"
    shell(f"kill $(cat {pid_file})")
    wait_for(lambda: not host.run("pgrep", "ddns-mux", check=False),
             "the daemon does not stop")

    # The unit does not depend on the directories of an earlier run.
    shell("rm -r /usr/local/var/*/ddns-mux; systemctl enable --now ddns-mux")
    assert_works()
    host.systemctl("reload")
    host.systemctl("stop")
    assert host.show("Result") == "success"
