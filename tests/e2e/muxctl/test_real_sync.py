# SPDX-License-Identifier: ISC
"""ddns-muxctl sync with PowerDNS, BIND and Knot. Each test has its own zone."""
import concurrent.futures
import contextlib
import json
import os
import pty
import re
import subprocess

import pytest

from harness import mux
from harness.host.files import write_secret
from harness.host.syslog import syslog_of
from harness.mux import muxctl
from harness.real.bind import Bind
from harness.real.bookkeeping import stamp_owner, version
from harness.real.keys import random_key
from harness.real.knot import Knot
from harness.real.messages import send_update
from harness.real.powerdns import PowerDNS
from harness.real.zones import data
from harness.wait import TIMEOUT_S, wait_for

KEY = random_key("mux.")
CLIENT_KEY = random_key("client.")
CLASS_BY_NAME = {"pdns": PowerDNS, "pdns2": PowerDNS, "bind": Bind,
                 "knot": Knot}
MIXED = ("pdns", "bind", "knot")
# Without stamps, a difference is confirmed after this time.
SHORT_TIMEOUT = {"timeout_ms": 3000}
VERIFIED = "; verified: no differences\n"
TOO_MANY_FOR_BIND = [f"add p 60 A 192.0.2.{n}" for n in range(101)]


def set_marker(text):
    return "delete _ddns-mux TXT", f'add _ddns-mux 1 TXT "{text}"'


@contextlib.contextmanager
def at_prompt(command, answer="y", status=0):
    """The block runs between the comparison and the first write."""
    ours, terminal = pty.openpty()
    with subprocess.Popen(
            command, stdin=terminal, stderr=terminal,
            stdout=subprocess.DEVNULL) as process, open(
                ours, "r+b", buffering=0) as screen:
        os.close(terminal)
        shown = bytearray()
        while b"[y/N]" not in shown:
            shown += screen.read(4096)
        yield shown
        screen.write(f"{answer}\n".encode() * 3)
        with contextlib.suppress(OSError):
            while more := screen.read(4096):
                shown += more
        assert process.wait(TIMEOUT_S) == status, shown


class SharedZone:
    """One zone on some servers, and a daemon."""

    def __init__(self, start, servers, zone, is_synced):
        self.servers, self.zone = servers, zone
        self.daemon = start(
            [server.as_target(name, **({} if is_synced else SHORT_TIMEOUT))
             for name, server in servers.items()], [CLIENT_KEY],
            control_socket=True, **mux.NO_DEADLINE,
            **({"sync_zones": [zone]} if is_synced else {}))
        self.daemon.ctl("wait")

    def edit(self, name, *lines):
        self.servers[name].edit(*lines, zone=self.zone)

    def update(self, *lines):
        return send_update(self.daemon.tcp[1], CLIENT_KEY, lines, self.zone)

    def data(self, name):
        return data(self.servers[name], self.zone)

    def everything(self):
        return [server.axfr(self.zone) for server in self.servers.values()]

    def wait_for_conflict(self):
        self.daemon.ctl("wait", status=1)

    def stamp_owner(self, host):
        return stamp_owner(f"{host}.{self.zone}")

    def status(self):
        return json.loads(self.daemon.ctl("--json", status=None))

    def expect(self, reason):
        self.daemon.ctl("verify")
        wait_for(lambda: any(reason in (zone["reason"] or "") for zone in
                             self.status()["zones"]), f"no reason {reason}")

    def sync(self, source, *words, **kwargs):
        return muxctl("-f", self.daemon.file, "sync", self.zone, "--from",
                      source, *words, **kwargs)

    def resolve(self, source):
        """Syncs from source. Checks that all servers then have its data, and
        that the daemon reports them in sync."""
        wanted = self.data(source)
        output = self.sync(source, "--yes").stdout
        assert output.endswith(VERIFIED)
        assert all(self.data(name) == wanted for name in self.servers)
        self.daemon.ctl("wait")
        assert all(self.data(name) == wanted for name in self.servers)
        return output

    def at_prompt(self, source, answer="y", status=0):
        return at_prompt([mux.CTL, "-f", self.daemon.file, "sync", self.zone,
                          "--from", source], answer, status)


@pytest.fixture(scope="module", name="farm")
def fixture_farm(tmp_path_factory):
    directory = tmp_path_factory.mktemp("resolve")
    zones = [f"z{number}.example." for number in range(50)]
    with contextlib.ExitStack() as exit_stack:
        yield {name: exit_stack.enter_context(kind(directory / name, [KEY],
                                                   zones))
               for name, kind in CLASS_BY_NAME.items()}, iter(zones)


@pytest.fixture(name="make_site")
def fixture_make_site(farm, start):
    servers, zones = farm
    return lambda names=MIXED, is_synced=True: SharedZone(
        start, {name: servers[name] for name in names}, next(zones), is_synced)


@pytest.mark.parametrize("source, is_synced", [
    *((name, True) for name in MIXED), ("pdns", False)])
def test_manual_edits_are_resolved(make_site, source, is_synced):
    site = make_site(is_synced=is_synced)
    site.edit("pdns", "add a 60 A 192.0.2.1", "add b 60 CNAME a",
              "add ttl 60 TXT x", "add *.w 60 MX 10 a")
    site.edit("bind", "add a 60 A 192.0.2.2", "add b 60 TXT x",
              "add ttl 70 TXT x", "add sub 60 NS ns.sub",
              "add ns.sub 60 A 192.0.2.3")
    site.edit("knot", "add b 70 CNAME a", "add ttl 80 TXT x", "add @ 60 TXT x")
    if is_synced:
        site.wait_for_conflict()
    before = site.everything()
    lost = set().union(*map(site.data, MIXED)) - site.data(source)
    plan = site.sync(source, "--dry-run", status=1).stdout
    assert site.everything() == before
    output = site.resolve(source)
    assert output == plan + VERIFIED
    for line in lost:
        assert f"update delete {line}\n" in plan.replace(" IN ", " ")
    assert ("_ddns-mux" in str(site.everything())) == is_synced
    assert muxctl("-f", site.daemon.file, "compare", site.zone).stdout == ""


def audited(site, directory, *words):
    """Runs sync from pdns, and returns what it sends to syslog."""
    return syslog_of(lambda: site.sync("pdns", *words, status=None), directory)


def test_changes_are_audited(make_site, tmp_path):
    site = make_site(("pdns", "bind"))
    site.daemon.stop()
    site.edit("bind", "add a 60 A 192.0.2.9")
    assert not audited(site, tmp_path, "--yes"), "audit_log is not set"
    with open(site.daemon.file, "a") as file:
        file.write("audit_log = true;\n")
    site.edit("pdns", "add a 60 A 192.0.2.1")
    site.edit("bind", "add a 60 A 192.0.2.2", *set_marker("x"))
    assert not audited(site, tmp_path, "--dry-run")
    # Priority 29 is daemon.notice.
    lines = [re.fullmatch(
        r"<29>.* ddns-mux\[\d+\]: audit id=sync\.\w{16} record=(\d+) "
        rf"client=ddns-muxctl user=\S+ zone={site.zone} op=(\S+) "
        rf"name=(\S+)\.{site.zone} type=\S+ ttl=\d+ target.bind=NOERROR"
        r'(?: data="[\\"]*([\w.-]+).*")?', line).groups()
        for line in audited(site, tmp_path, "--yes")]
    assert lines == [("1", "delete", "a", "192.0.2.2"),
                     ("2", "add", "a", "192.0.2.1"),
                     ("3", "delete-rrset", "_ddns-mux", None),
                     ("4", "add", "_ddns-mux", "ddns-mux1")]


def test_difference_in_a_ttl_alone_is_resolved(make_site):
    """Knot 3.5 applies the change only because the stamp changes too."""
    site = make_site(("bind", "knot"))
    site.edit("bind", "add a 60 A 192.0.2.1")
    site.edit("knot", "add a 70 A 192.0.2.1")
    site.resolve("bind")


def test_one_name_is_synced_without_a_daemon(make_site):
    site = make_site()
    site.daemon.stop()
    site.edit("bind", "add a 60 A 192.0.2.1", "add b 60 A 192.0.2.2")
    done = site.sync("pdns", "--name", f"A.{site.zone}", "--yes")
    assert re.findall(r".*192\.0\.2\.1", done.stdout) == [
        f"update delete a.{site.zone} 60 IN A 192.0.2.1"]
    assert f"b.{site.zone}" not in done.stdout and done.stderr == ""
    assert site.data("bind") - site.data("pdns") == {
        f"b.{site.zone} 60 A 192.0.2.2"}


def test_lua_and_alias_are_copied_unexpanded(make_site):
    site = make_site(("pdns", "pdns2", "bind"))
    one, two = site.servers["pdns"], site.servers["pdns2"]
    one.add_record("lua", "LUA", "A \"pickrandom({'192.0.2.1','192.0.2.2'})\"",
                   site.zone)
    one.add_record("alias", "ALIAS", f"a.{site.zone}", site.zone)
    two.add_record("old", "ALIAS", "example.net", site.zone)
    site.resolve("pdns")
    rows = [[(name, kind, content.rstrip(".")) for name, kind, content, _ in
             server.rows() if kind in ("LUA", "ALIAS")]
            for server in (one, two)]
    assert rows[0] == rows[1] and len(rows[0]) == 2


def test_more_private_types_than_a_stamp_lists(make_site):
    site = make_site(("bind", "knot"))
    site.edit("bind", *(rf"add p 60 TYPE{65280 + n} \# 2 c00c"
                        for n in range(12)))
    site.resolve("bind")


def test_refused_rrset_is_named_and_the_rest_written(make_site):
    site = make_site(("pdns", "bind"))
    site.edit("pdns", "add p 60 TXT x", *TOO_MANY_FOR_BIND)
    done = site.sync("pdns", "--yes", status=2)
    assert f"bind: p.{site.zone} A refused" in done.stderr
    assert f'p.{site.zone} 60 TXT "x"' in site.data("bind")


@pytest.mark.parametrize("source", MIXED)
def test_invalid_stamps_and_junk_are_removed(make_site, source):
    site = make_site()
    for name, stamp in zip(MIXED, (f"CNAME {version(0)}-1.example.net.",
                                   "TXT junk", "CNAME junk.")):
        site.edit(name, f"add a 60 TXT {name}", "add x.y._ddns-mux 1 TXT junk",
                  "add x.y._ddns-mux 1 TXT junk2", "add _ddns-mux 1 PTR junk.",
                  f"add {site.stamp_owner('a')} 1 {stamp}")
    site.expect("malformed")
    assert "invalid: x.y._ddns-mux" in site.resolve(source)
    assert "junk" not in str(site.everything())
    assert site.update("add a 60 A 192.0.2.1") == "NOERROR"


@pytest.mark.parametrize("reason, where, source", [
    ("malformed", ["bind"], "pdns"), ("malformed", ["bind"], "bind"),
    ("malformed", MIXED, "knot"),
    ("unrelated", ["bind"], "pdns"), ("unrelated", ["bind"], "bind")])
def test_wrong_marker_is_replaced(make_site, reason, where, source):
    site = make_site()
    assert site.update("add ours 60 A 192.0.2.1") == "NOERROR"
    marker = f"ddns-mux1 {7:016x} {version(4000)} {version(8000)} {0:016x}"
    for name in where:
        site.edit(name, *set_marker(marker if reason == "unrelated" else "x"),
                  "delete ours", f"add theirs 60 TXT {name}",
                  f"add {site.stamp_owner('theirs')} 1 CNAME "
                  f"{version(1)}-10.invalid.")
    site.expect(reason)
    assert "without --name" in site.sync(
        source, "--name", f"ours.{site.zone}", "--yes", status=3).stderr
    site.resolve(source)
    assert site.update("add theirs 60 A 192.0.2.1") == "NOERROR"


def test_incomplete_copy_gets_no_marker(make_site):
    """With a marker, it would seem to have deleted what it has refused."""
    site = make_site(("pdns", "bind"))
    site.daemon.stop()
    site.edit("pdns", *TOO_MANY_FOR_BIND)
    site.edit("bind", *set_marker("x"))
    done = site.sync("pdns", "--yes", status=2)
    assert f"bind: p.{site.zone} A refused" in done.stderr
    assert f'_ddns-mux.{site.zone} 1 TXT "x"' in site.servers["bind"].axfr(
        site.zone)


def test_daemon_verifies_at_once(make_site):
    """pdnsutil leaves the serial, so nothing else would start a pass."""
    site = make_site(("pdns", "pdns2"))
    for name in site.servers:
        site.servers[name].add_record("a", "A", "192.0.2.1", site.zone)
        if name == "pdns":
            site.expect("is on pdns but not on pdns2")
    assert site.sync("pdns").stdout == VERIFIED
    wait_for(lambda: site.status()["state"] == "OK", "not in sync")


def test_nothing_is_written_without_confirmation(make_site):
    site = make_site()
    site.edit("bind", "add a 60 A 192.0.2.1")
    site.wait_for_conflict()
    before = site.everything()
    assert "--yes" in site.sync("pdns", status=1).stderr
    for answer in ("n", ""):
        with site.at_prompt("pdns", answer, status=1):
            pass
    assert site.everything() == before


def test_source_of_an_unsynced_zone_shows_no_progress(make_site):
    """It needs no stamps, so there is nothing to write to it."""
    site = make_site(("pdns", "bind"), is_synced=False)
    site.edit("bind", "add a 60 TXT manual")
    with site.at_prompt("pdns") as shown:
        pass
    assert b"bind: 1 of 1 names" in shown and b"pdns:" not in shown


def test_update_after_the_comparison_survives(make_site):
    site = make_site()
    site.edit("bind", "add a 60 TXT manual", "add b 60 TXT manual")
    site.wait_for_conflict()
    with site.at_prompt("pdns") as shown:
        assert site.update("delete a TXT", "add a 60 TXT new") == "NOERROR"
    assert b"pdns: 1 of 2 names\r" in shown
    site.daemon.ctl("wait")
    for name in MIXED:
        assert {line for line in site.data(name) if "TXT" in line} == {
            f'a.{site.zone} 60 TXT "new"'}


@pytest.mark.parametrize("holder, status", [("pdns", 0), ("bind", 1)])
def test_update_that_one_target_got_meanwhile_survives(make_site, holder,
                                                       status):
    site = make_site(("pdns", "bind"))
    site.daemon.stop()
    site.edit("bind", "add a 60 TXT manual")
    with site.at_prompt("pdns", status=status):
        site.edit(holder, "delete a TXT", "add a 60 TXT new",
                  f"add {site.stamp_owner('a')} 1 CNAME "
                  f"{version(-1)}-10.invalid.")
    assert f'a.{site.zone} 60 TXT "new"' in site.data("bind")


def test_name_whose_guard_fails_on_the_source_is_not_deleted(make_site):
    """The source gets the record while the operator reads the plan. Its version
    is below that of the plan, so a deletion on the other server would win."""
    site = make_site(("pdns", "bind"))
    site.daemon.stop()
    site.edit("bind", "add p 60 A 192.0.2.1")
    with site.at_prompt("pdns"):
        site.edit("pdns", "add p 60 A 192.0.2.1",
                  f"add {site.stamp_owner('p')} 1 CNAME "
                  f"{version(60)}-1.invalid.")
    for name in site.servers:
        assert f"p.{site.zone} 60 A 192.0.2.1" in site.data(name)


def test_no_update_is_lost_under_load(make_site):
    site = make_site(("pdns", "bind"))
    site.edit("bind", *(f"add h{n} 60 TXT manual" for n in range(50)))
    acknowledged, count = set(), 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        done = pool.submit(site.sync, "pdns", "--yes", status=None)
        while not done.done() and count < 4000:
            count += 1
            line = f"h{count % 50}.{site.zone} 60 AAAA 2001:db8::{count}"
            if site.update(f"add {line}") == "NOERROR":
                acknowledged.add(line)
        assert done.result().returncode in (0, 1)
    site.resolve("pdns")
    assert acknowledged and acknowledged <= site.data("bind")


def test_sync_without_a_zone_copies_all_synced_zones(farm, tmp_path):
    """A zone that fails does not keep the others from being copied."""
    servers, zones = farm
    source, other = servers["bind"], servers["knot"]
    *synced, unsynced = names = [next(zones) for _ in range(3)]
    for zone in names:
        source.edit("add a 60 TXT x", zone=zone)

    def sync(status, **settings):
        file = write_secret(tmp_path / "conf", mux.config_text(
            [source.as_target("source", zones="example."),
             other.as_target("other")], **settings))
        return muxctl("-f", file, "sync", "--from", "source", "--yes",
                      status=status)
    assert "name a zone" in sync(3).stderr
    done = sync(2, sync_zones=["a.example.", *synced])
    assert done.stdout.endswith("have failed or still differ: 1 of 3\n")
    for zone in synced:
        assert f"; zone {zone}\n" in done.stdout
        assert data(other, zone) == data(source, zone)
    assert data(other, unsynced) != data(source, unsynced)
    done = sync(0, sync_zones=["not-on-the-source.test.", *synced])
    assert done.stdout.count(VERIFIED) == len(synced)


def two_zones(farm, directory, kind):
    """Returns a configuration file, its two servers and its two zones. Only
    ns1 has the name "own" in the first zone."""
    servers, zones = farm
    ns1, ns2 = servers[kind], servers["pdns2"]
    names = [next(zones), next(zones)]
    for server in ns1, ns2:
        server.edit("add both 60 TXT x", zone=names[0])
    ns1.edit("add own 60 TXT x", zone=names[0])
    return write_secret(directory / "conf", mux.config_text(
        [ns1.as_target("ns1"), ns2.as_target("ns2")],
        sync_zones=names)), ns1, ns2, names


@pytest.mark.parametrize("kind, nkept, nlost, text", [
    ("pdns", 0, 1, "empty the zone"), ("bind", 0, 20, "empty the zone"),
    ("bind", 1, 5, "delete records of many names"),
    ("knot", 20, 11, "delete records of many names")])
def test_wrong_source_changes_no_zone(farm, tmp_path, kind, nkept, nlost, text):
    """The first zone alone would not show the mistake."""
    file, ns1, ns2, zones = two_zones(farm, tmp_path, kind)
    lines = [f"add h{n} 60 TXT x" for n in range(nkept + nlost)]
    ns1.edit(*lines, zone=zones[1])
    ns2.edit(*lines[:nkept], zone=zones[1])

    def everything():
        return [server.axfr(zone) for server in (ns1, ns2) for zone in zones]
    before = everything()
    error = muxctl("-f", file, "sync", "--from", "ns2", "--yes",
                   status=3).stderr
    assert everything() == before
    assert f"{zones[1]}: copying from ns2 would {text}" in error

    advice, = re.findall('"ddns-muxctl (.*)"', error)
    question = muxctl("-f", file, *advice.split(), status=1).stdout
    assert f"; names that ns1 will lose: {nlost}\n" in question
    muxctl("-f", file, *advice.split(), "--yes")
    muxctl("-f", file, "sync", "--from", "ns2", "--yes")
    assert all(data(ns1, zone) == data(ns2, zone) for zone in zones)


def test_restored_source_undoes_no_update_unless_the_zone_is_named(rig):
    """Too few names differ for the limits on deletions."""
    daemon, _, restored = rig.start("knot", "bind")
    backup = restored.backup()
    daemon.update("add pc 60 A 192.0.2.100")
    daemon.wait()
    daemon.stop()
    restored.restore(backup)
    with rig.unchanged():
        error = muxctl("-f", daemon.file, "sync", "--from", restored.name,
                       "--yes", status=3).stderr
    assert "would undo updates that it has missed" in error
    advice, = re.findall('"ddns-muxctl (.*)"', error)
    muxctl("-f", daemon.file, *advice.split(), "--yes")
    assert data(rig.servers[0]) == data(restored)


def test_zone_that_is_emptied_after_the_check_is_not_copied(farm, tmp_path):
    file, ns1, ns2, zones = two_zones(farm, tmp_path, "pdns")
    for server in ns1, ns2:
        server.edit("add www 60 TXT x", zone=zones[1])
    before = data(ns1, zones[1])
    with at_prompt([mux.CTL, "-f", file, "sync", "--from", "ns2"], status=3):
        ns2.edit("delete www", zone=zones[1])
    assert data(ns1, zones[1]) == before
