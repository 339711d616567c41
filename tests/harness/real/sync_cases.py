# SPDX-License-Identifier: ISC
"""Zone contents and steps that the tests of several rules of sync share."""
import json
import re
import shlex

from harness.real import FORWARD
from harness.real.bookkeeping import DAY_S, HOUR_S, stamps
from harness.real.kea import KeaD2, claim, dhcid, leases, name_change, release
from harness.real.keys import CLIENT_KEY
from harness.real.rig import QUICK_START, Daemon
from harness.real.zones import STATIC, data, zone_file
from harness.wait import eventually

SIGNED_KINDS = ("signed-pdns", "signed-bind", "signed-knot")
LONG_STRING = f' "{"x" * 255}"'

# Records before an outage, and the updates during it.
BEFORE = STATIC + f"""\
large TXT {LONG_STRING * 8}
alias CNAME www
to-address CNAME www
to-alias A 192.0.2.9
to-alias TXT "goes"
ttl A 192.0.2.9
alias-ttl CNAME www
long AAAA 2001:0db8:0000:0000:0000:0000:0000:0001
place LOC 52 22 23 N 4 53 32 E 2m
closed NS ns.closed
ns.closed A 192.0.2.55
"""
CHANGES = [
    claim("laptop", "one"),
    claim("host.apps", "two"),
    ["add host.cdn 60 A 192.0.2.3"],
    ["add alias 3600 CNAME mail"],
    ["add alias-ttl 60 CNAME www"],
    ["delete to-address CNAME"], ["add to-address 60 A 192.0.2.4"],
    ["delete to-alias A", "delete to-alias TXT"], ["add to-alias 60 CNAME www"],
    ["delete ttl A", "add ttl 60 A 192.0.2.9"],
    ["delete long AAAA", "add long 60 AAAA 2001:db8::2"],
    ["delete place LOC", "delete large"],
    ["delete www A 192.0.2.81"],
    ["delete deep.below.empty"],
    ["delete *.apps TXT", "add *.new 60 A 192.0.2.5"],
    ['add @ 3600 TXT "second"'],
    ["add MiXed 60 CNAME Mail", r'add odd\.\032name 60 TXT "\000\"\255" ""'],
    ["delete ns.branch A", "add ns.branch 60 A 192.0.2.56"],
    ["add branch 3600 NS ns.example.net."],
    ["add opened 60 NS ns.opened", "add ns.opened 60 A 192.0.2.57"],
    ["delete closed NS", "delete ns.closed"],
    ["add relay 60 A 192.0.2.26"], ["add @ 3600 MX 20 relay"],
]

MANY_LEASES = STATIC + leases(150)

# Records that only one view of the zone has.
INTERNAL = 'wiki A 10.0.0.1\nwiki TXT "internal"\n'

# Updates that change no record of STATIC, with their RCODEs.
NO_CHANGE = {
    "check": (["yxrrset www A"], "NOERROR"),
    "foreign-release": (["nxrrset www A", "nxrrset www AAAA",
                         *release("www", "non-owner")], "YXRRSET"),
    "foreign-claim": (claim("www", "non-owner"), "YXDOMAIN"),
    "absent-value": (["delete www A 192.0.2.99"], "NOERROR"),
    "present-value": (["add www 3600 A 192.0.2.80"], "NOERROR"),
}

NO_RIGHT = "by hand are not copied"

LEASES = leases(50)

KEA_REFUSED = r"with an RCODE: 5\b"  # in Kea's log


def host_names(numbers):
    return [f"h{n}" for n in numbers]


def delete_leases(daemon, source, count):
    """Returns when the daemon holds the deletion as a conflict."""
    source.edit(*(f"delete {name}" for name in host_names(range(count))))
    daemon.ctl("verify")
    daemon.wait_state(source, "conflict")


def assert_conflict(daemon, server, count=1):
    """The server keeps its records, and "wait" says that it needs a choice."""
    assert "conflict" in daemon.ctl("wait", "--timeout", "55", status=1)
    assert daemon.status(server)["conflicts"] == count
    assert not daemon.removed(server)
    assert "degraded" in daemon.ctl("status", status=1)


def keep_records_of(rig, daemon, server, is_whole_zone=False):
    """Runs the command that the status prints for that."""
    command = re.search(
        f'records of {server.name}, run "ddns-muxctl ([^"]*)"',
        daemon.status(server)["reason"])[1]
    assert ("--name" not in command) == is_whole_zone
    daemon.ctl(*shlex.split(command), "--yes")
    rig.wait_and_compare(daemon)


def status_text(daemon):
    return " ".join(daemon.ctl("status", status=None).split())


def cold_start(rig, faults):
    """Starts a daemon that has faults on the links to these servers."""
    daemon = Daemon(rig, **QUICK_START, sync_edits_from=rig.servers[0].name)
    for server, fault in faults.items():
        daemon.links[server].cut(fault)
    return rig.stack.enter_context(daemon)


def wait_until_updates_fail(daemon, outdated):
    """The stopped server counts as up until a probe has failed."""
    eventually(lambda: FORWARD in str(json.loads(
        daemon.ctl("status", "--json", status=None))["blocked"]), True)
    daemon.ctl("status", status=2)
    daemon.wait_reason(outdated, "updates fail")


def share_clock(shim, *servers):
    """Restarts the servers with the clock of the shim."""
    for server in servers:
        with server.stopped():
            server.environment = lambda: shim.popen["env"]


def start_with_clock(rig, start_servers, clock, records=STATIC):
    """Starts two PowerDNS servers and a daemon, all with this clock."""
    rig.control = rig.launch("pdns", "control", records)
    share_clock(clock, rig.control, rig.add("pdns", records),
                rig.add("pdns", records))
    return start_servers(popen=clock.popen)


def pass_days_until_stamps_are_purged(rig, daemon, clock):
    def remaining_stamps():
        daemon.wait()  # a pass purges for a limited time
        return {(server.name, stamp) for server in rig.servers
                for stamp in stamps(server)}
    for _ in range(4):
        clock.wall_s += DAY_S + HOUR_S
        daemon.wait()
    eventually(remaining_stamps, set())


def wait_repaired(rig, server):
    eventually(lambda: data(server), data(rig.control))


def load_zone(server, records):
    path = server.dir / "deployed.zone"
    path.write_text(zone_file(FORWARD) + records)
    server.pdnsutil("load-zone", FORWARD, path)


def assert_edits_are_replicated(rig, daemon, source):
    rig.wait_and_compare(daemon)
    rig.edit(source, "add printer 60 A 192.0.2.9", "delete h0")
    rig.wait_and_compare(daemon)


def register(rig, daemon, names):
    """Kea asks for each name, for the client of that name. Returns its results
    by name, and its log."""
    kea = rig.stack.enter_context(
        KeaD2(rig.directory / "kea", CLIENT_KEY, daemon.udp[1]))
    for name in names:
        kea.send({**name_change("add", name, f"{name}.{FORWARD}", "192.0.2.100",
                                ttl=600), "dhcid": dhcid(name, FORWARD)})
    eventually(lambda: len(kea.results()), len(names))
    results = kea.results()
    return {name: results[dhcid(name, FORWARD)][0] for name in names}, kea.log()
