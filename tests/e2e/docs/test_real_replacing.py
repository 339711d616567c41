# SPDX-License-Identifier: ISC
"""Adds, replaces and restores name servers (doc/MAINTENANCE.md 1.3), while a
real Unbound resolves the static names."""
import contextlib
import itertools
import re
import threading

import pytest

from harness.guides import guide
from harness.guides.adopting_steps import (BIND_CONF, BindSigning,
                                           InlineBindSigning, KnotSigning,
                                           PowerDnsSigning, merged)
from harness.guides.guide_site import (ADDRESSES, GUIDE_ZONES, MUX_CONF,
                                       compare, follows, set_up, with_settings)
from harness.guides.hosts import LIMIT
from harness.guides.server_steps import (ServerSteps, add_server,
                                         install_powerdns, one_more_target)
from harness.guides.site_check import (VALID, VALID_DENIAL, answer, answers,
                                       verdicts)
from harness.wait import eventually, wait_for

STATIC = {f"static-{number}.example.org. A": [f"198.51.100.{number}"]
          for number in range(20)} | {
    "_ldap._tcp.example.org. SRV": ["0 0 389 static-0.example.org."],
    "240.2.0.192.in-addr.arpa. PTR": ["static-0.example.org."]}
DATABASE = "/var/lib/powerdns/pdns.sqlite3"
QUERY_INTERVAL_S = 0.01
# Unbound caches neither records nor the failure of a server, so that any query
# can reach the new one. With TCP, it notices a closed port at once.
UNBOUND_CONF = """server:
    interface: 127.0.0.1
    use-syslog: no
    module-config: iterator
    cache-max-ttl: 0
    infra-host-ttl: 0
    tcp-upstream: yes
"""


class Resolver:
    """An Unbound on kea, set up as in the FAQ, and a client that keeps asking
    it for the static names. denied has the queries that got no records."""

    def __init__(self, site, *servers):
        self.host, self.servers = site.kea, servers
        self.denied, self.resolved = set(), set()
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.send_queries)

    def __enter__(self):
        text = UNBOUND_CONF + re.search("`(local-zone: .*)`",
                                        guide.path("FAQ").read_text())[1]
        for zone in GUIDE_ZONES:
            text += f"\nstub-zone:\nname: {zone}\n" + "".join(
                f"stub-addr: {ADDRESSES[name]}\n" for name in self.servers)
        self.host.write("/etc/unbound/unbound.conf", text)
        self.host.start("unbound")
        with self.host.as_origin():
            self.thread.start()
        return self

    def __exit__(self, *unused):
        self.stopping.set()
        self.thread.join()
        self.host.stop("unbound")

    def send_queries(self):
        for query in itertools.cycle(STATIC):
            if self.stopping.wait(QUERY_INTERVAL_S):
                return
            data = answer("127.0.0.1", query)
            if data == STATIC[query]:
                self.resolved.add(query)
            elif data == []:
                self.denied.add(query)

    def check(self):
        """Each name is resolved once more, and none has ever been denied."""
        self.resolved.clear()
        wait_for(lambda: self.denied or len(self.resolved) == len(STATIC),
                 "a name is not resolved", LIMIT)
        assert not self.denied


def add_static_names(site, source):
    for zone in GUIDE_ZONES:
        site.update_directly(site.host(source), "\n".join([f"zone {zone}", *(
            f"add {query.replace(' ', ' 3600 ')} {data}"
            for query, (data,) in STATIC.items() if zone in query)]))
    compare(site)


def reinstall(site, name, program):
    """Puts a new host at a server's address."""
    site.discard(name)
    return site.host(name, "pdns-3" if program == "pdns" else program)


class Replacement:
    """Applies the recipe to ns2, with dumps from ns1."""

    def __init__(self, signing, is_signed):
        self.site, self.signing = signing.site, signing
        self.program, self.is_signed = signing.program, is_signed
        self.steps = ServerSteps("ns2", self.program)
        self.expected, self.resolver, self.lease = dict(STATIC), None, None

    def do(self, *blocks):
        """Checks the resolver, if there is one, after each command."""
        for block in blocks:
            for part in [block._replace(commands=[command])
                         for command in block.commands] or [block]:
                self.site.do(part, merged)
                if self.resolver:
                    self.resolver.check()

    def change_leases(self):
        """Ends the previous lease, and adds another."""
        if self.lease:
            assert self.site.lease("remove", **self.lease) == "REMOVE_SUCCEEDED"
            self.expected[self.lease["name"] + " A"] = []
        self.lease = {"name": f"pc-{self.site.number}.example.org.",
                      "address": "192.0.2.90"}
        assert self.site.lease(**self.lease) == "ADD_SUCCEEDED"
        self.expected[self.lease["name"] + " A"] = [self.lease["address"]]

    def sign(self):
        if self.program == "pdns":
            self.site.host("ns2").write("/etc/powerdns/pdns.d/dnssec.conf",
                                        "gsqlite3-dnssec=yes\n")
        self.do(*self.signing.copy, *self.signing.turn_on)

    @contextlib.contextmanager
    def watching(self):
        """Runs the resolver, and ends with step 5."""
        with Resolver(self.site, "ns1", "ns2") as self.resolver:
            yield
            if self.is_signed:
                assert verdicts(self.site, ADDRESSES["ns2"], *(
                    f"{label}.example.org" for label in ("static-0", "absent")
                )) == [VALID, VALID_DENIAL]
            self.do(self.steps.reload)
        for host in map(self.site.host, ("ns1", "ns2")):
            assert answers(host, self.expected) == self.expected

    def replace(self, *first_blocks):
        load = self.steps.load
        reinstall(self.site, "ns2", self.program)
        with self.watching():
            self.do(*first_blocks, *self.steps.set_up)
            if self.is_signed and self.program != "pdns":
                self.sign()
            self.do(*self.steps.dump("ns1"))
            self.change_leases()
            for command in load.commands:
                self.do(load._replace(commands=[command]))
                if self.is_signed and "load-zone" in command.script:
                    self.sign()

    def restore(self):
        """Loads the last dumps again, which lack an edit of ns2."""
        self.site.update_directly(self.site.host("ns2"),
                                  "add late.example.org 60 TXT edit")
        self.expected["late.example.org. TXT"] = ['"edit"']
        self.change_leases()
        compare(self.site)
        with self.watching():
            self.do(self.steps.load)

    def dump_edit_source(self, *receivers):
        """Dumps ns2, and copies the files to each of these hosts."""
        compare(self.site)
        for name in receivers:
            for block in ServerSteps(name, self.program).dump("ns2"):
                self.site.do(block)

    def load_damaged_dump(self):
        """ns2 gets its own dump, which lacks three names."""
        site = self.site
        self.dump_edit_source("ns2")
        site.edit("/root/example.org.dump", lambda old: re.sub(
            r"(?m)^static-[123]\.\S+\s+\d+\s+IN\s+A\s.*", "", old), "ns2")
        site.do(self.steps.load)
        assert "conflict" in site.kea.shell(
            "ddns-muxctl wait --timeout 50").stdout
        assert answers(site.host("ns1"), STATIC) == STATIC
        site.kea.run("ddns-muxctl sync example.org --from ns1 --yes")

    def roll_back(self):
        """Both servers get a dump of ns2, as in MAINTENANCE 2.1. The dump has
        changed the marker, whose signature must be renewed."""
        site, servers = self.site, ("ns1", "ns2")
        self.dump_edit_source(*servers)
        site.update_directly(site.host("ns2"), "delete late.example.org")
        compare(site)
        site.kea.stop("ddns-mux")
        site.host("ns1").directory = "/root"  # the signing may have left it
        for name in servers:
            site.do(ServerSteps(name, self.program).load)
        site.kea.start("ddns-mux")
        compare(site)
        for name in servers:
            assert answers(site.host(name), self.expected) == self.expected
            assert not self.is_signed or verdicts(
                site, ADDRESSES[name], "_ddns-mux.example.org TXT") == [VALID]


@pytest.mark.parametrize("is_signed", [False, True], ids=["unsigned", "signed"])
@pytest.mark.parametrize("kind", [PowerDnsSigning, BindSigning, KnotSigning])
@follows("MAINTENANCE 2.3", servers=("ns2", "ns1"))
def test_no_name_is_denied(empty_site, kind, is_signed):
    """ns2 is added, becomes the edit source, and is replaced and restored.
    Then its own dumps are loaded, for which the resolver is not needed."""
    site, signing = empty_site, kind(empty_site)
    without_ns2 = signing.adopt()
    add_static_names(site, "ns1")
    if is_signed:
        signing.sign_both()
    else:
        site.undone.clear()
    site.kea.write(MUX_CONF, without_ns2)
    site.do(guide.renamed(*guide.section("MAINTENANCE 1.5"),
                          **{"pdns-3": "ns2"}))
    server = Replacement(signing, is_signed)
    server.change_leases()
    server.replace(server.steps.key, server.steps.entry)
    for block in guide.section("MAINTENANCE 1.6"):
        site.do(guide.renamed(block, **{"pdns-2": "ns2"}), with_settings)
    server.replace()
    server.restore()
    server.load_damaged_dump()
    server.roll_back()


@pytest.mark.parametrize("kind", [PowerDnsSigning, BindSigning, KnotSigning])
@follows(servers=("ns1", "ns2"))
def test_new_server_of_a_signed_zone_needs_no_dump(empty_site, kind):
    site, signing = empty_site, kind(empty_site)
    without_ns2 = signing.adopt()
    add_static_names(site, "ns1")
    signing.sign_both()
    site.kea.write(MUX_CONF, without_ns2)
    site.do(guide.renamed(*guide.section("MAINTENANCE 1.5"),
                          **{"pdns-3": "ns2"}))
    server = Replacement(signing, is_signed=True)
    steps = server.steps
    reinstall(site, "ns2", signing.program)
    server.do(steps.key, steps.entry, *steps.set_up)
    create, *others = steps.create.commands
    if signing.program != "pdns":
        server.sign()
    server.do(steps.create._replace(commands=[create]))
    if signing.program == "pdns":
        server.sign()
    server.do(steps.create._replace(commands=others), steps.reload)
    eventually(lambda: verdicts(site, ADDRESSES["ns2"], "static-0.example.org",
                                "absent.example.org"), [VALID, VALID_DENIAL])


@follows()
def test_bind_is_restored_without_inline_signing(empty_site):
    """With inline signing, BIND fails all updates of a signed dump."""
    site, signing = empty_site, InlineBindSigning(empty_site)
    signing.adopt()
    signing.sign_both()
    compare(site)
    site.host("ns1").directory = "/root"  # the signing has left it
    steps = ServerSteps("ns1", "bind")
    signing.do(*steps.dump("ns2"))
    site.edit(BIND_CONF, lambda old: old.replace("signing yes", "signing no"),
              "ns1")
    signing.do(steps.load, steps.reload)
    signing.check()


@follows()
def test_empty_server_denies_names_until_it_is_filled(empty_site):
    """The control, which shows that the resolver does notice empty zones."""
    site = set_up(empty_site)
    add_static_names(site, "pdns-1")
    server = reinstall(site, "pdns-2", "pdns")
    with Resolver(site, "pdns-1", "pdns-2") as resolver:
        resolver.check()
        install_powerdns(site, "pdns-2")
        wait_for(lambda: resolver.denied, "no name is denied", LIMIT)
    site.do(guide.renamed(guide.section("QUICKSTART 2")[0],
                          **{"pdns-1": "pdns-2"}))
    site.wait_log("target pdns-2: new or empty")
    eventually(lambda: answers(server, STATIC), STATIC)


@pytest.mark.parametrize("has_dumps", [False, True], ids=["empty", "dumps"])
@follows("MAINTENANCE 1.5", servers=("pdns-1", "pdns-2", "bind", "knot"))
def test_server_of_each_program_is_added(empty_site, has_dumps):
    """Each server gets the dumps of the previous one."""
    site, working = set_up(empty_site), "pdns-1"
    add_static_names(site, working)
    for name, program in ("knot", "knot"), ("bind", "bind"), ("pdns-3", "pdns"):
        without_pdns_3 = site.kea.run(f"cat {MUX_CONF}")
        add_server(site, name, program, has_dumps and working)
        assert answers(site.host(name), STATIC) == STATIC
        working = name
    assert bool(site.find_log("new or empty")) != has_dumps
    site.do(ServerSteps("pdns-3").publish)
    compare(site)
    for zone in GUIDE_ZONES:
        assert "pdns-3" in site.kea.run(
            f"ddns-muxctl record delete {zone} NS pdns-3.example.net")
    site.kea.write(MUX_CONF, without_pdns_3)
    site.follow("MAINTENANCE 1.5")


@follows("MAINTENANCE 1.2", "MAINTENANCE 1.3", "SERVERS 1.1",
         servers=("pdns-1", "pdns-2", "pdns-3"))
def test_repair_works_at_each_step_of_adding_a_server(empty_site):
    """The timer reads the file, which has the server before the daemon does."""
    site, steps = set_up(empty_site), ServerSteps("pdns-3")
    site.host("pdns-3")
    with site.serving_dhcp():
        for block in (steps.key, steps.entry, *steps.set_up, steps.create,
                      steps.reload, steps.publish):
            site.do(block, one_more_target)
            site.kea.run("ddns-muxctl leases --repair --yes")
    site.follow("MAINTENANCE 1.2")
    site.undone.clear()  # the other tests here load dumps, and run BIND


@pytest.mark.parametrize("name, working", [("pdns-2", "pdns-1"),
                                           ("pdns-1", "pdns-2")])
def test_incomplete_dump_loses_nothing(empty_site, name, working):
    """The dump has the marker, but lacks a name that has no stamp. On the edit
    source, that must not count as a deletion."""
    site, steps = empty_site, ServerSteps(name)
    for server in map(site.host, (name, working)):
        server.run("(pdnsutil list-zone example.org && "
                   "echo old.example.org. 60 TXT kept) >zone && "
                   "pdnsutil load-zone example.org zone")
    set_up(site)
    for block in steps.dump(working):
        site.do(block)
    site.edit("/root/example.org.dump",
              lambda old: re.sub("(?m)^old.*", "", old), name)
    site.do(steps.load)
    output = site.kea.shell("ddns-muxctl wait --timeout 50").stdout
    assert ("conflict" in output) == (name == "pdns-1")
    if output:
        site.kea.run(f"ddns-muxctl sync example.org --from {working} --yes")
    compare(site)
    expected = {"old.example.org. TXT": ['"kept"']}
    assert answers(site.host(name), expected) == expected


@follows()
def test_stopped_knot_gets_its_own_dump_a_day_later(empty_site):
    """Knot is the edit source. Its journal has a later change of the marker,
    as from the daily checkpoint, and its zone file has been damaged."""
    site, steps = empty_site, ServerSteps("ns1", "knot")
    KnotSigning(site).adopt()
    site.undone.clear()  # the steps of signing
    add_static_names(site, "ns1")
    for block in steps.dump("ns1"):
        site.do(block)
    for source in "ns2", "ns1":
        site.edit(MUX_CONF, lambda old, source=source: with_settings(
            old, f'sync_edits_from = "{source}";'))
        site.kea.run("ddns-muxctl reload")
        compare(site)
    site.host("ns1").stop("knot")
    site.edit("/var/lib/knot/example.org.zone",
              lambda old: re.sub(r"(?m)^static-1\..*", "", old), "ns1")
    for command in steps.load.commands:
        site.do(steps.load._replace(commands=[command]))
        # A slow operator gives the daemon time to copy whatever Knot serves.
        site.kea.shell("ddns-muxctl wait --timeout 3")
    site.do(steps.reload)
    for host in map(site.host, ("ns1", "ns2")):
        assert answers(host, STATIC) == STATIC
    marker, = answers(site.host("ns1"), ["_ddns-mux.example.org. TXT"]).values()
    assert len(marker) == 1


def test_edit_in_a_dump_survives_an_older_backup(empty_site):
    """The edit never differs between two copies, and so gets no version. The
    database's backup has the right to edit."""
    site, steps = set_up(empty_site), ServerSteps("pdns-2")
    source = site.host("pdns-1")
    stop, *load = steps.load.commands
    site.command(stop, steps.load.section)
    source.run(f"sqlite3 {DATABASE} '.backup /root/backup'")
    site.update_directly(source, "add late.example.org 60 TXT edit")
    for block in (*steps.dump("pdns-1"), steps.load._replace(commands=load),
                  steps.reload):
        site.do(block)
    site.kea.stop("ddns-mux")
    source.stop("pdns")
    source.run(f"sqlite3 {DATABASE} '.restore /root/backup'")
    source.start("pdns")
    site.kea.start("ddns-mux")
    compare(site)
    expected = {"late.example.org. TXT": ['"edit"']}
    assert answers(source, expected) == expected
