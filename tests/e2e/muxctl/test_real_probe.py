# SPDX-License-Identifier: ISC
"""ddns-muxctl probe against BIND, Knot and PowerDNS, which respond differently
to the same fault."""
import contextlib
import glob
import json
import os
import re
import signal
import sqlite3
import subprocess
from functools import partial

import pytest

from harness.guides.guide import explained
from harness.host.files import find_program
from harness.real import FORWARD, HOST, REVERSE4
from harness.real.bind import InlineBind
from harness.real.bookkeeping import marker
from harness.real.kea import claim
from harness.real.keys import random_key
from harness.real.kinds import BASE_CLASSES, RIG_CLASSES, restrict_types
from harness.real.knot import Knot, with_dnsproxy
from harness.real.link import Link
from harness.real.messages import lookup
from harness.real.powerdns import PowerDNS
from harness.real.resolver import Dnsmasq, Unbound
from harness.real.server import reconfigure
from harness.real.status import report
from harness.real.yadifa import Yadifa
from harness.real.zones import without_metadata, zone_file
from harness.wait import TIMEOUT_S, wait_for

CLIENT_KEY = random_key("client.")
LIBRARY = "/usr/lib/*/faketime/libfaketime.so.1"

OK = "OK: updates are accepted"
KEY = "unknown key or address; "
SECRET = "wrong secret; "
ANY_OF_THREE = "our key is rejected; "
NOT_SERVED = r"zone not served.*\. To add it, .*create.*ddns-muxctl export"
EXPORT = ".*For the settings that it needs, run .ddns-muxctl export"
REFUSED = "updates refused; "
CLOCK = r"clock skew of (\d+) s: the server's clock is {} ours"
COLUMNS = ["bind", "knot", "pdns"]
# Fault: expected diagnosis for each of these servers.
DIAGNOSES = {
    "nothing": (OK,) * 3,
    "by-tcp": (OK,) * 3,
    "name": (KEY, KEY, ANY_OF_THREE),
    "secret": (SECRET, SECRET, ANY_OF_THREE),
    "algorithm": (KEY, KEY, ANY_OF_THREE),
    "clock-ahead": (CLOCK.format("behind"),) * 2 + (ANY_OF_THREE,),
    "clock-behind": (CLOCK.format("ahead of"),) * 2 + (ANY_OF_THREE,),
    "zone": (NOT_SERVED,) * 3,
    "no-zone-below": (NOT_SERVED,) * 3,
    # Knot treats a key that is in none of the zone's ACLs as unknown.
    "policy": (REFUSED + EXPORT, KEY + ".*zone's acl" + EXPORT,
               REFUSED + EXPORT),
}


def clock(fault):
    """Returns Popen arguments that skew a program's clock."""
    offset = {"clock-ahead": "+1000s", "clock-behind": "-1000s"}.get(fault)
    if offset is None:
        return {}
    library, = glob.glob(LIBRARY)  # in the set "e2e" of install-deps.sh
    return {"env": {**os.environ, "LD_PRELOAD": library, "FAKETIME": offset,
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1"}}


def stamps(server):
    return [line for line in server.axfr() if "._ddns-mux." in line]


def kill_probe_at_transfer(daemon, server, directory):
    """Only the transfer makes the main thread of ddns-muxctl connect. Without
    -f, strace follows no other thread."""
    done = subprocess.run(
        [find_program("strace"), "-o", directory / "strace", "-e",
         "inject=connect:signal=KILL",
         *daemon.ctl_command("probe", server.dir.name)],
        timeout=60, check=False)
    assert done.returncode == -signal.SIGKILL


def run_probe(group, start, kind, fault, status):
    target = group.target(
        kind, key=group.key(kind, fault), timeout_ms=1500,
        transport="tcp" if fault == "by-tcp" else "auto")
    daemon = start([target], [CLIENT_KEY], control_socket=True)
    zone = {"zone": "example.net", "no-zone-below": "sub." + FORWARD}
    return daemon.ctl("probe", kind, zone.get(fault, FORWARD), status=status,
                      **clock(fault))


@pytest.mark.parametrize("kind", BASE_CLASSES)
@pytest.mark.parametrize("fault", DIAGNOSES)
def test_probe_diagnoses_the_server(group, start, kind, fault):
    expected = DIAGNOSES[fault][COLUMNS.index(kind)]
    before = group.servers[kind].axfr()
    output = run_probe(group, start, kind, fault, 0 if expected == OK else 1)
    found = re.match(expected, output)
    assert found, output
    if "clock skew of" in output and found.groups():
        assert 995 <= int(found[1]) <= 1005
    assert group.servers[kind].axfr() == before


@pytest.mark.parametrize("kind", BASE_CLASSES)
def test_probe_distinguishes_timeout_from_unreachable(group, start, kind):
    server = group.servers[kind]
    server.freeze()
    assert "timeout; " in run_probe(group, start, kind, "nothing", 1)
    server.thaw()
    server.stop()
    for fault in ("nothing", "by-tcp"):
        assert "unreachable; " in run_probe(group, start, kind, fault, 1)
    server.start()
    assert OK in run_probe(group, start, kind, "nothing", 0)


@pytest.mark.parametrize("kind", BASE_CLASSES)
@pytest.mark.parametrize("fault", ["nothing", "name", "secret"])
def test_status_shows_a_wrong_key_without_clients(group, start, kind, fault):
    """Knot checks a key only for a zone that it serves."""
    zones = {"zones": FORWARD} if kind == "knot" else {}
    daemon = start([group.target(kind, key=group.key(kind, fault), **zones)],
                   [CLIENT_KEY], control_socket=True)
    [target] = json.loads(daemon.ctl("--json", status=None))["targets"]
    assert target["state"] == ("up" if fault == "nothing" else "refusing")
    assert fault == "nothing" or DIAGNOSES[fault][
        COLUMNS.index(kind)] in target["reason"]


@pytest.mark.parametrize("kind, part, old, new, expected", [
    ("bind", "TEMPLATE", "transfer {{ {host}", "transfer {{ none",
     "AXFR refused"),
    ("bind", "ZONE", "allow-update {{ {keys} }}",
     "update-policy {{ grant mux zonesub A; }}", "TXT and CNAME"),
    ("knot", "TEMPLATE", "action: [update, transfer]", "action: update",
     "AXFR refused"),
    ("knot", "TEMPLATE", "action: [update, transfer]",
     "action: [update, transfer]\n    update-type: [A, TXT]",
     "TXT and CNAME"),
    ("pdns", "TEMPLATE", "daemon=no", "disable-axfr=yes", "AXFR refused")],
    ids=["bind-axfr", "bind-stamps", "knot-axfr", "knot-stamps", "pdns-axfr"])
def test_revoked_permission_is_named(stack, start, tmp_path, kind, part, old,
                                     new, expected):
    server = stack.enter_context(
        BASE_CLASSES[kind](tmp_path, [random_key("mux.")], [FORWARD]))
    daemon = start([server.as_target(kind)], [CLIENT_KEY], control_socket=True,
                   sync_zones=[FORWARD])
    daemon.ctl("wait")
    assert OK in daemon.ctl("probe", kind)
    with server.stopped():
        setattr(server, part, getattr(server, part).replace(old, new))
    assert expected in explained(daemon.ctl("probe", status=1))


def test_advice_finds_a_frozen_zone(rig):
    daemon, bind = rig.quick_start("rndc-bind")
    bind.rndc("freeze", FORWARD)
    assert "the server's log" in daemon.ctl("probe", status=1)
    assert "zone is frozen" in bind.log()
    bind.rndc("thaw", FORWARD)
    wait_for(lambda: REFUSED not in daemon.ctl("probe", status=None),
             "the zone is still frozen", 60)


def test_probe_accepts_inline_signing(stack, start, tmp_path):
    server = stack.enter_context(
        InlineBind(tmp_path, [random_key("mux.")], [FORWARD]))
    daemon = start([server.as_target("ns")], [CLIENT_KEY], control_socket=True,
                   sync_zones=[FORWARD])
    daemon.ctl("wait")
    results = [daemon.ctl("probe", "ns", FORWARD, status=None)
               for _ in range(40)]
    assert results.count(f"{OK}\n") == 40, set(results)


def with_lua_policy(server, stack, condition):
    script = server.dir / "policy.lua"
    script.write_text("function updatepolicy(r)\n"
                      f"  return {condition}\nend\n")
    server.TEMPLATE += f"lua-dnsupdate-policy-script={script}\n"


def without_required_key(server, stack):
    server.configure()
    with contextlib.closing(sqlite3.connect(server.database)) as db, db:
        db.execute("DELETE FROM domainmetadata"
                   " WHERE kind = 'TSIG-ALLOW-DNSUPDATE'")


def with_other_network(server, stack):
    server.TEMPLATE = server.TEMPLATE.replace(
        "dnsupdate-from=127.0.0.0/8", "dnsupdate-from=192.0.2.0/24")


DHCP_TYPES = " or ".join(f"r:getQType() == pdns.{name}"
                         for name in ("A", "AAAA", "PTR", "TXT", "DHCID"))
# Server, change of its configuration, exit status, and the line's text followed
# by its explanation in the manual.
SETTINGS = {
    "lua-types": (PowerDNS, partial(with_lua_policy, condition=DHCP_TYPES), 1,
                  ".* all names and types.* lua-dnsupdate-policy-script .*"),
    "lua-key": (PowerDNS, partial(
        with_lua_policy, condition='r:getTsigName():equal("mux.")'), 0, OK),
    "dnsproxy": (Knot, with_dnsproxy, 1,
                 ".*do not forward.* catch-nxdomain in mod-dnsproxy."),
    "unsigned": (PowerDNS, without_required_key, 0,
                 f"{OK}; warning: .*unsigned.*{HOST}.*TSIG-ALLOW-DNSUPDATE.*"),
    "address": (PowerDNS, with_other_network, 1,
                f"{REFUSED}.*address is {HOST}.* allow-dnsupdate-from .*"),
    "yadifa": (Yadifa, lambda server, stack: None, 1,
               ".*true prerequisite.*cannot be synced.*YADIFA.*"),
}


@pytest.mark.parametrize("case", [
    pytest.param(case, marks=pytest.mark.skipif(
        case == "yadifa" and not os.path.exists("/usr/sbin/yadifad"),
        reason="this Debian release has no YADIFA"))
    for case in SETTINGS])
def test_probe_names_the_setting(stack, start, tmp_path, case):
    """The result is the same before and after a daemon has used the zone."""
    kind, change, status, expected = SETTINGS[case]
    if kind is Yadifa and b"yadifad 3." in subprocess.run(
            [find_program("yadifad"), "-V"], stdout=subprocess.PIPE,
            check=False).stdout:
        expected = "invalid response to an update: .*"
    server = kind(tmp_path / "ns", [random_key("mux.")], [FORWARD])
    change(server, stack)
    stack.enter_context(server)
    daemon = start([server.as_target("ns")], [CLIENT_KEY], control_socket=True)
    daemon.rewrite([server.as_target("ns")], [CLIENT_KEY],
                   control_socket=True, sync_zones=[FORWARD])
    for command in ["reload"], ["ping"]:
        output = explained(daemon.ctl("probe", status=status))
        # The prerequisite of a stamp crashes YADIFA 3.0.10 (doc/SERVERS.md).
        if kind is Yadifa and re.search("close the connection|: unreachable",
                                        output):
            assert server.process.wait(TIMEOUT_S) == -signal.SIGSEGV
            return
        assert re.fullmatch(f"ns {FORWARD}: {expected}", output)
        assert not stamps(server)
        daemon.ctl(*command)


@pytest.mark.parametrize("case", ["lua-types", "lua-key"])
def test_new_marker_does_not_change_the_result(stack, start, tmp_path, case):
    """A daemon can write the marker before any of the updates of probe."""
    kind, change, status, expected = SETTINGS[case]
    server = kind(tmp_path / "ns", [random_key("mux.")], [FORWARD])
    change(server, stack)
    link = stack.enter_context(Link(stack.enter_context(server)))
    daemon = start([server.as_target("ns")], [CLIENT_KEY], control_socket=True)
    daemon.rewrite([server.as_target("ns", port=link.port)], [CLIENT_KEY],
                   control_socket=True, sync_zones=[FORWARD])

    def write_marker(number):
        if link.updates == number:
            server.edit("delete _ddns-mux TXT",
                        "add " + marker(0, 0, lineage=number).strip())
    daemon.ctl("probe", status=status)
    for number in range(1, link.updates + 1):
        link.updates, link.on_update = 0, partial(write_marker, number)
        assert re.fullmatch(f"ns {FORWARD}: {expected}",
                            explained(daemon.ctl("probe", status=status)))


@pytest.mark.parametrize("is_marked", [False, True])
def test_probe_is_harmless_even_if_killed(stack, start, tmp_path, is_marked):
    """A killed probe leaves a stamp on one server. Passes remove it, also if
    the zone has no marker yet, and change nothing else."""
    servers = [stack.enter_context(
        kind(tmp_path / name, [random_key("mux.")], [FORWARD]))
        for name, kind in BASE_CLASSES.items()]
    for server in servers:
        server.edit("add static 60 A 192.0.2.1", "add * 60 CNAME static")
    before = servers[0].axfr()
    targets = [s.as_target(s.dir.name) for s in servers]
    synced = {"control_socket": True, "sync_zones": [FORWARD],
              "sync_edits_from": "pdns"}
    daemon = start(targets, [CLIENT_KEY], control_socket=True)
    daemon.rewrite(targets, [CLIENT_KEY], **synced)
    if is_marked:
        daemon.ctl("reload")
        daemon.ctl("wait")
    for server in servers:
        kill_probe_at_transfer(daemon, server, tmp_path)
        assert is_marked or len(stamps(server)) == 1
    if not is_marked:
        daemon.ctl("reload")

    def is_clean():
        assert daemon.ctl("probe").count(f": {OK}\n") == len(servers)
        daemon.ctl("wait")
        return not any(map(stamps, servers))
    wait_for(is_clean, "stamps remain", 60)
    assert all(without_metadata(s.axfr()) == before for s in servers)
    assert not re.search("conflict:|removed:|failed|warning: zone",
                         "\n".join(daemon.log.lines))


@pytest.mark.parametrize("is_cached", [False, True])
def test_probe_names_a_shared_database(stack, start, tmp_path, is_cached):
    """A write through one PowerDNS does not clear the other's cache."""
    keys = [random_key("mux.")]
    one, two = (RIG_CLASSES["pdns"](tmp_path / name, keys, [FORWARD])
                for name in ("one", "two"))
    two.TEMPLATE = two.TEMPLATE.replace("{dir}/pdns.sqlite3", str(one.database))
    targets = [stack.enter_context(s).as_target(s.dir.name) for s in (one, two)]
    if is_cached:
        lookup(two.port, "_ddns-mux", "TXT")
        one.edit("add " + marker(0, 0).strip())
    synced = {"control_socket": True, "sync_zones": [FORWARD]}
    daemon = start(targets[:1], [CLIENT_KEY], control_socket=True)
    daemon.rewrite(targets, [CLIENT_KEY], **synced)
    for words, other in ([], "one"), (["two"], "one"), (["one"], "two"):
        assert f"shares its database with {other}, " in daemon.ctl(
            "probe", *words, status=1)
    assert not stamps(one)
    daemon.rewrite(targets[:1], [CLIENT_KEY], **synced)
    daemon.ctl("probe")


def test_probe_names_a_secondary_that_forwards_updates(stack, start, tmp_path):
    """It forwards the test for a shared database, too."""
    keys = [random_key("mux.")]
    one, two = (BASE_CLASSES["bind"](tmp_path / name, keys, [FORWARD])
                for name in ("one", "two"))
    targets = [stack.enter_context(one).as_target("one")]
    two.ZONE = two.ZONE.replace("update", "update-forwarding").replace(
        "primary;", "secondary; masterfile-format text; "
        "primaries {{ %s port %d; }};" % (HOST, one.port))
    targets.append(stack.enter_context(two).as_target("two"))
    daemon = start(targets[:1], [CLIENT_KEY], control_socket=True)
    daemon.rewrite(targets, [CLIENT_KEY], control_socket=True,
                   sync_zones=[FORWARD])
    assert "two, or is its primary" in daemon.ctl("probe", "one", status=1)


def test_purge_does_not_hide_a_shared_database(stack, start, tmp_path):
    """A daemon can purge the test record before any check of the peer."""
    server = stack.enter_context(
        PowerDNS(tmp_path, [random_key("mux.")], [FORWARD]))
    link = stack.enter_context(Link(server))
    targets = [server.as_target("one"), server.as_target("two", port=link.port)]
    daemon = start(targets[:1], [CLIENT_KEY], control_socket=True)
    daemon.rewrite(targets, [CLIENT_KEY], control_socket=True,
                   sync_zones=[FORWARD])

    def purge(number):
        for line in stamps(server) if link.updates == number else ():
            server.edit("delete " + line.split()[0])
    for number in range(1, 5):
        link.updates, link.on_update = 0, partial(purge, number)
        assert "shares its database" in daemon.ctl("probe", "one", status=1)


def test_probe_names_tcp_if_a_firewall_drops_only_that(rig):
    daemon, _, server = rig.quick_start("knot", "knot")
    with daemon.without(server, fault="silent TCP"):
        assert "timeout over TCP" in daemon.ctl("probe", server.name, FORWARD,
                                                status=1)


def test_firewall_is_named_for_as_long_as_it_drops_packets(rig):
    """After the first timeout, each attempt to connect fails."""
    daemon, _, server = rig.quick_start("pdns", "pdns")
    with daemon.without(server, fault="silent"):
        daemon.update(*claim("laptop", "one"))
        wait_for(lambda: re.fullmatch("unreachable; .* firewall", str(
            report(daemon)["targets"][1]["reason"])), "no firewall is named",
            60)


@pytest.mark.parametrize("kind", [Dnsmasq, Unbound])
def test_port_of_a_resolver_is_suspected(stack, start, tmp_path, kind):
    advice = "check the port, which may be a resolver's"
    server = stack.enter_context(
        PowerDNS(tmp_path / "ns", [random_key("mux.")], [FORWARD]))
    resolver = stack.enter_context(kind(tmp_path / "resolver", server))
    synced = {"control_socket": True, "sync_zones": [FORWARD]}
    daemon = start([server.as_target("ns", port=resolver.port)], [CLIENT_KEY],
                   **synced)
    assert advice in daemon.ctl("probe", status=1)
    assert advice in report(daemon)["targets"][0]["reason"]
    assert "target=address[:port]" in daemon.ctl("help", "init")
    daemon.rewrite([server.as_target("ns")], [CLIENT_KEY], **synced)
    daemon.ctl("probe")


def test_full_disk_of_powerdns_is_suspected(rig):
    rig.add("pdns")
    rig.add("pdns").allow_full_disk()
    daemon, _, server = rig.quick_start()
    server.set_disk_full(True)
    daemon.update(*claim("laptop", "one"))
    daemon.wait_reason(server, "disk space")
    assert "disk space" in daemon.ctl("probe", server.name, FORWARD, status=1)
    server.set_disk_full(False)
    rig.converge(daemon)


def test_failed_load_zone_is_told_from_a_delegation(rig):
    """pdnsutil creates the zone before it reads the file."""
    daemon, server = rig.quick_start("pdns")
    file = server.dir / "dump"
    file.write_text(zone_file(FORWARD) + "bad A nonsense\n")
    with server.stopped():
        server.pdnsutil("delete-zone", FORWARD)
        with pytest.raises(AssertionError):
            server.pdnsutil("load-zone", FORWARD, file)
        server.zones = server.zones[1:]  # or its start would wait for that one
    assert "check that the zone is loaded" in daemon.ctl(
        "probe", server.name, FORWARD, status=1)
    with server.stopped():
        file.write_text(zone_file(FORWARD) + "_ddns-mux NS ns.example.net.\n")
        server.pdnsutil("load-zone", FORWARD, file)
    assert "do not delegate" in daemon.ctl("probe", server.name, FORWARD,
                                           status=1)


def test_address_that_the_acl_of_knot_lacks_is_named(rig):
    daemon, server = rig.quick_start("knot")

    def allow(address):
        action = "action: [update, transfer]"
        reconfigure(server, action, f"{action}\n    address: {address}")
    allow("192.0.2.99")
    allow(re.search(r"from our address in the zone's acl \(our address is "
                    r"(\S+)\)", daemon.ctl("probe", status=1))[1])
    daemon.ctl("probe")


@pytest.mark.parametrize("names", [("pdns-1", "pdns-2"), ("pdns-2", "pdns-1")])
def test_probe_warns_of_a_partly_signed_zone(empty_site, names):
    site = empty_site
    signed, unsigned = map(site.host, names)
    for host in signed, unsigned:
        host.write("/etc/powerdns/pdns.d/dnssec.conf", "gsqlite3-dnssec=yes\n")
    signed.run("pdnsutil secure-zone example.org")
    site.follow("QUICKSTART 1")
    site.follow("QUICKSTART 2")
    assert re.findall(r"(\S+): OK.*signed on (\S+), but not on (\S+);",
                      site.kea.run("ddns-muxctl probe")) == [
                          ("example.org.", *names)]
    unsigned.write("/root/key", signed.run(
        "pdnsutil export-zone-key example.org 1 2>/dev/null"))
    unsigned.run("pdnsutil import-zone-key example.org key active ksk")
    unsigned.restart("pdns")
    assert "signed on" not in site.kea.run("ddns-muxctl probe")


KEA = {"types": ["A", "AAAA", "PTR", "DHCID", "ANY"]}
DHCP_ONLY = "grant mux subdomain dhcp.{zone} A DHCID;"


@pytest.mark.parametrize("grant, settings, status, expected", [
    ("grant other zonesub ANY;", KEA, 1, "updates of .* DHCID are refused"),
    ("grant other zonesub ANY;", {}, 0, "OK: the key .*; warning: updates of"),
    ("grant mux zonesub A PTR;", KEA, 1, "updates of .* DHCID are refused"),
    ("grant mux zonesub A DHCID;", KEA, 0, OK + "$"),
    ("grant mux zonesub AAAA DHCID;", KEA, 0, OK + "$"),
    ("grant mux zonesub AAAA DHCID;", {"types": ["A", "DHCID"]}, 1, ".* A are"),
    ("grant mux zonesub DHCID;", KEA, 1, "updates of .* A are refused"),
    ("grant mux zonesub TXT DHCID;", {}, 0, "OK: .*warning: .* A are refused"),
    ("grant other zonesub ANY;", {**KEA, "names": "*.org"}, 1, "updates of"),
    (DHCP_ONLY, {**KEA, "names": [f"*.dhcp.{FORWARD}", f"*.wifi.{FORWARD}"]},
     1, "updates of .*wifi"),
    (DHCP_ONLY, KEA, 1, 'updates of .* narrow the client key\'s "names"'),
    (DHCP_ONLY, {**KEA, "names": f"*.dhcp.{FORWARD}"}, 0, OK + "$"),
    ("grant mux name _acme-challenge.{zone} TXT;",
     {"names": "_acme-challenge.*", "types": "TXT"}, 0, OK + "$"),
    ("grant mux zonesub ANY;", {"names": f"www.{FORWARD}", "types": "A"},
     0, OK + "$")])
def test_probe_tests_the_grants_of_bind_without_sync(rig, grant, settings,
                                                     status, expected):
    server = rig.add("bind")
    reconfigure(server, "allow-update {{ {keys} }}",
                "update-policy {{ " + grant + " }}")
    daemon = rig.daemon(sync_zones=[], keys=[CLIENT_KEY.config(**settings)])
    with rig.unchanged(lambda one: one.axfr()):
        assert re.match(expected, daemon.ctl("probe", server.name, FORWARD,
                                             status=status))


def test_probe_takes_the_same_key_for_keas_as_leases_does(rig):
    """The key for certificates is sorted first, and is no key for leases."""
    server = rig.add("bind")
    reconfigure(server, "allow-update {{ {keys} }}",
                "update-policy {{ grant mux zonesub TXT; }}")
    daemon = rig.daemon(sync_zones=[], keys=[
        random_key("a.").config(types="TXT"), CLIENT_KEY.config()])
    assert "DHCID are refused" in daemon.ctl("probe", server.name, FORWARD)


@pytest.mark.parametrize("synced", [[], [REVERSE4]], ids=["plain", "synced"])
def test_probe_warns_if_narrowed_names_leave_out_the_reverse_zone(rig, synced):
    server = rig.add("knot")
    names = [f"*.dhcp.{FORWARD}"]

    def key():
        return CLIENT_KEY.config(**KEA, zones=[FORWARD, REVERSE4], names=names)
    daemon = rig.daemon(sync_zones=synced, keys=[key()])
    assert daemon.ctl("probe", server.name, FORWARD) == OK + "\n"
    names += re.findall('warning: .* add "(.*)" to its "names"',
                        daemon.ctl("probe", server.name, REVERSE4))
    daemon.keys = [key()]
    daemon.reload()
    assert daemon.ctl("probe", server.name, REVERSE4) == OK + "\n"
    daemon.update(f"add 7 60 PTR pc.dhcp.{FORWARD}", zone=REVERSE4,
                  key=CLIENT_KEY)


@pytest.mark.parametrize("kind", ["bind", "knot"])
def test_probe_tests_the_type_ptr_without_sync(rig, kind):
    server = rig.add(kind)
    restrict_types(server, "A", "DHCID")
    daemon = rig.daemon(sync_zones=[], keys=[CLIENT_KEY.config(**KEA)])
    daemon.ctl("probe", server.name, FORWARD)
    assert "PTR are refused" in daemon.ctl("probe", server.name, REVERSE4,
                                           status=1)


@pytest.mark.parametrize("kind", BASE_CLASSES)
def test_probe_changes_no_reverse_zone_without_sync(rig, kind):
    server = rig.add(kind)
    daemon = rig.daemon(sync_zones=[], keys=[CLIENT_KEY.config(**KEA)])
    with rig.unchanged(lambda one: one.axfr(REVERSE4)):
        assert daemon.ctl("probe", server.name, REVERSE4) == OK + "\n"


def test_probe_keeps_nsec3_of_powerdns(rig):
    server = rig.add("signed-pdns")
    with server.stopped():
        server.pdnsutil("set-nsec3", FORWARD, "1 0 0 -")
    daemon = rig.daemon(sync_zones=[], keys=[
        CLIENT_KEY.config(names=FORWARD, types="NSEC3PARAM")])
    assert lookup(server.port, FORWARD, "NSEC3PARAM").answer
    daemon.ctl("probe", server.name, FORWARD)
    with server.stopped():  # which empties its cache
        pass
    assert lookup(server.port, FORWARD, "NSEC3PARAM").answer
