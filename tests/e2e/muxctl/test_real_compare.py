# SPDX-License-Identifier: ISC
"""ddns-muxctl compare with PowerDNS, BIND and Knot. Each server signs the zone
with its own DNSSEC keys."""
import contextlib
import functools
import itertools

import dns.message
import dns.query
import pytest

from harness import mux
from harness.host.files import write_secret
from harness.mux import muxctl
from harness.real import FORWARD, HOST
from harness.real.keys import random_key
from harness.real.kinds import SIGNERS
from harness.real.messages import lookup, values
from harness.real.nsupdate import Updater
from harness.real.server import START_TIMEOUT
from harness.wait import wait_for

KEY = random_key("compare.")
NSUPDATE = Updater("nsupdate", "tcp")


def is_signed(server):
    query = dns.message.make_query(FORWARD, "SOA", want_dnssec=True)
    response = dns.query.tcp(query, HOST, port=server.port, timeout=5)
    return len(response.answer) == 2


@pytest.fixture(name="servers")
def fixture_servers(tmp_path):
    with contextlib.ExitStack() as exit_stack:
        found = {name: exit_stack.enter_context(server(
            tmp_path / name, [KEY], zones=[FORWARD]))
            for name, server in SIGNERS.items()}
        for server in found.values():
            wait_for(lambda s=server: is_signed(s),
                     f"{server} has not signed the zone", START_TIMEOUT)
        yield found


def as_targets(servers, **settings):
    return [server.as_target(name, zones=FORWARD, **settings)
            for name, server in servers.items()]


@pytest.fixture(name="compare")
def fixture_compare(servers, tmp_path):
    """Runs ddns-muxctl compare with a configuration that names the zone. The
    timeout is short, because compare waits for it to confirm a difference."""
    file = write_secret(tmp_path / "ddns-mux.conf", mux.config_text(
        as_targets(servers, timeout_ms=500)))
    return functools.partial(muxctl, "-f", file, "compare")


@pytest.fixture(name="update")
def fixture_update(servers, tmp_path):
    def send(name, *lines):
        """Sends an update directly to the named server."""
        assert NSUPDATE.send(servers[name].port, KEY, lines,
                             tmp_path) == "NOERROR"
    return send


def test_dry_run_output_resolves_all_differences(compare, update):
    """compare lists differences of many types, and applying the output of "sync
    --dry-run" removes them all."""
    for name in SIGNERS:
        update(name, "update add same.example.org 300 A 192.0.2.1",
               "update add alias.example.org 300 CNAME same.example.org")
    assert compare().stdout == ""
    update("pdns", 'update add new.example.org 300 TXT "a;b" "\\\\"c"',
           "update add new.example.org 300 A 192.0.2.2",
           "update add new.example.org 300 AAAA 2001:db8::1",
           "update add new.example.org 300 DHCID "
           "AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=",
           "update add _x._tcp.example.org 300 SRV 1 2 443 New.example.org",
           "update add new.example.org 300 MX 10 new.example.org",
           "update add new.example.org 300 SSHFP 1 1 "
           "0123456789abcdef0123456789abcdef01234567",
           "update add a\\\\;b.example.org 300 TXT x")
    update("knot", "update add old.example.org 300 A 192.0.2.3",
           "update delete same.example.org",
           "update add same.example.org 600 A 192.0.2.1")
    update("bind", "update add old.example.org 300 A 192.0.2.3")
    found = compare(status=1).stdout
    assert found.startswith("; example.org.: on pdns, not on bind knot\n")
    assert found.endswith("""\
; example.org.: on pdns bind, not on knot
same.example.org. 300 IN A 192.0.2.1
; example.org.: on knot, not on pdns bind
same.example.org. 600 IN A 192.0.2.1
; example.org.: on bind knot, not on pdns
old.example.org. 300 IN A 192.0.2.3
""")
    found = muxctl("-f", compare.args[1], "sync", FORWARD, "--from", "pdns",
                   "--dry-run", status=1).stdout
    for block in found.split("; example.org.: at ")[1:]:
        names, *lines = block.splitlines()
        for name in names.split():
            update(name, *lines)
    assert compare().stdout == ""


def test_signed_zones_are_synced(servers, tmp_path):
    """Signed Knot drops a CNAME that is added together with a deletion."""
    file = write_secret(tmp_path / "sync.conf", mux.config_text(
        as_targets(servers), sync_zones=[FORWARD]))
    servers["pdns"].edit("add c1 60 CNAME new", "add c2 60 CNAME new")
    for name in ("bind", "knot"):
        servers[name].edit("add c1 60 CNAME old", "add c2 60 TXT old")
    muxctl("-f", file, "sync", FORWARD, "--from", "pdns", "--yes")
    for server, host in itertools.product(servers.values(), ("c1", "c2")):
        assert values(lookup(server.port, host, "CNAME")) == [f"new.{FORWARD}"]


@pytest.mark.parametrize("name", SIGNERS)
def test_refused_transfer_is_explained(servers, tmp_path, name):
    """The message gives the same remedy for every server."""
    targets = as_targets(servers)
    other = random_key("other.")
    for target in targets:
        if target["name"] == name:
            target["tsig"] = other.config()
    file = write_secret(tmp_path / "ddns-mux.conf",
                        mux.config_text(targets))
    [line] = muxctl("-f", file, "compare", status=2).stderr.splitlines()
    assert line.startswith(
        f"ddns-muxctl: example.org.: {name}: AXFR refused (NOTAUTH); check")
