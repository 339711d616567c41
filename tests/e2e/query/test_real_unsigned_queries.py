# SPDX-License-Identifier: ISC
"""What a client without a key can read from real servers."""
import re
import subprocess

import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import pytest

from harness.host import needs
from harness.host.files import find_program
from harness.host.namespace import free_port, local_addresses
from harness.real import FOREIGN, FORWARD, HOST
from harness.real.bind import Bind
from harness.real.keys import ACME_KEY, KEA_KEY, KEY
from harness.real.messages import absolute, lookup, query, values
from harness.real.nsupdate import Updater
from harness.real.server import reconfigure
from harness.real.zones import STATIC
from harness.wait import TIMEOUT_S

ACME_HOST, KEA_HOST = "127.0.0.8", HOST
# The daemon's host has the addresses OWN and OWN6.
OWN, ROUTER, STRANGER = "198.51.100.1", "198.51.100.2", "198.51.100.3"
OWN6, STRANGER6 = "2001:db8:1::1", "2001:db8:1::3"
MAIL = ["192.0.2.25"]  # in STATIC
each_transport = pytest.mark.parametrize("by", ["udp", "tcp"])


def unsigned_rcode(daemon, source, name, rtype):
    response = dns.query.udp(dns.message.make_query(name, rtype), HOST,
                             TIMEOUT_S, daemon.udp[1], source)
    return dns.rcode.to_text(response.rcode())


@pytest.mark.parametrize("setting", ["clients", "any"])
def test_unsigned_query_does_not_borrow_the_targets_key(launch, start, setting):
    bind = launch("bind")
    bind.answers = lambda: bind.log().count("running\n") == 2
    reconfigure(bind, "allow-query {{ any; }}", "allow-query {{ key mux; }}")
    for has_sources in False, True:
        keys = [key.config(zones=[zone], **{"sources": [host]} if has_sources
                           else {}) for key, zone, host in
                [(ACME_KEY, FOREIGN, ACME_HOST), (KEA_KEY, FORWARD, KEA_HOST)]]
        daemon = start([bind.as_target("bind")], keys,
                       allow_unsigned_queries=setting)
        for rtype in "SOA", "NS", "A":
            assert unsigned_rcode(daemon, ACME_HOST, FORWARD,
                                  rtype) == "REFUSED"
        assert lookup(daemon.tcp[1], "@", "NS", KEA_KEY).answer

    # With "sources", an ACME client can still find its zone.
    assert [unsigned_rcode(daemon, ACME_HOST, name, rtype) for name, rtype in [
        (f"_acme-challenge.{FOREIGN}", "SOA"), (FOREIGN, "SOA"),
        (FOREIGN, "NS")]
    ] == ["NXDOMAIN", "NOERROR", "REFUSED"]


def test_unsigned_query_is_limited_to_the_zones_of_its_source(launch, start):
    """The server answers anyone at the address of ddns-mux."""
    daemon = start([launch("bind").as_target("bind")], [
        ACME_KEY.config(zones=[FOREIGN]),
        KEA_KEY.config(zones=[FORWARD], sources=[KEA_HOST])])
    assert unsigned_rcode(daemon, ACME_HOST, FORWARD, "SOA") == "REFUSED"
    daemon.wait_log("REFUSED .unsigned query not allowed.*zones.*sources")
    for source, zone in (ACME_HOST, FOREIGN), (KEA_HOST, FORWARD):
        for rtype in "SOA", "NS":
            assert unsigned_rcode(daemon, source, zone, rtype) == "NOERROR"


# Other hosts


class PrivateBind(Bind):
    """Answers only the address from which ddns-mux sends."""

    TEMPLATE = Bind.TEMPLATE.replace("query {{ any; }}", "query {{ {host}; }}")


@pytest.fixture(scope="module", name="bind")
def fixture_bind(tmp_path_factory):
    server = PrivateBind(tmp_path_factory.mktemp("bind"), [KEY])
    server.load(STATIC)
    with local_addresses(OWN, ROUTER, STRANGER), server:
        yield server


@pytest.fixture(name="serve")
def fixture_serve(bind, start):
    """Starts ddns-mux before BIND, with one port for UDP and TCP. By default,
    its key has no "sources"."""
    def enter(listen=(OWN,), keys=(KEA_KEY,), **settings):
        port = free_port()
        listeners = [f"{host}:{port}" for host in listen]
        return start([bind.as_target("bind")], keys, listen_udp=listeners,
                     listen_tcp=listeners, **settings)
    return enter


def ask(server, source, name, rtype="A", by="udp", key=None):
    """Sends a query for a name relative to the zone to (host, port)."""
    message = (query(absolute(name), rtype, key) if key
               else dns.message.make_query(absolute(name), rtype))
    return getattr(dns.query, by)(message, server[0], TIMEOUT_S, server[1],
                                  source)


def summary(response):
    """The RCODE, and then the types of all records."""
    return " ".join([dns.rcode.to_text(response.rcode()), *(
        dns.rdatatype.to_text(rrset.rdtype)
        for section in response.sections[1:] for rrset in section)])


@each_transport
@pytest.mark.parametrize("listen", [OWN, "0.0.0.0"])
def test_stranger_may_ask_only_for_soa(bind, serve, listen, by):
    assert summary(ask((HOST, bind.port), STRANGER, "mail", by=by)) == "REFUSED"
    server = OWN, serve([listen]).udp[1]
    for name, rtype in ("mail", "A"), ("@", "NS"), ("@", "ANY"), ("no", "TXT"):
        assert summary(ask(server, STRANGER, name, rtype, by)) == "REFUSED"
    assert values(ask(server, STRANGER, "@", "SOA", by)) == values(
        lookup(bind.port, "@", "SOA"))


@each_transport
def test_stranger_gets_no_other_record_with_the_soa(serve, by):
    """BIND adds aliases, name servers and their addresses."""
    server = serve().udp
    assert "CNAME" in summary(ask(server, OWN, "intranet", "SOA", by))
    expected = {"intranet": "NOERROR", "a.cdn": "NOERROR", "a.old": "NOERROR",
                "a.branch": "NOERROR", "@": "NOERROR SOA",
                "mail": "NOERROR SOA", "absent": "NXDOMAIN SOA"}
    assert {name: summary(ask(server, STRANGER, name, "SOA", by))
            for name in expected} == expected


@pytest.mark.parametrize("options", [[], ["-v"]], ids=["udp", "tcp"])
@pytest.mark.parametrize("name", ["new.host", "intranet", "a.cdn"])
def test_nsupdate_on_another_host_finds_the_zone(serve, tmp_path, name,
                                                 options):
    """Without a line "zone", it sends an unsigned SOA query for the name."""
    daemon = serve()
    done = subprocess.run(
        [find_program("nsupdate"), *options, "-k",
         Updater("nsupdate").key_file(KEA_KEY, tmp_path)],
        input=f"local {STRANGER}\nserver {OWN} {daemon.udp[1]}\n"
              f"update delete {name}.{FORWARD} TXT\nsend\n",
        capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 0, done
    daemon.wait_log(f"update id=.* client={STRANGER}:.* zone={FORWARD} ")


@each_transport
@pytest.mark.parametrize("listen, source, to", [
    ([OWN], HOST, OWN), ([OWN], ACME_HOST, OWN), ([OWN], OWN, OWN),
    ([OWN, HOST], OWN, HOST), (["0.0.0.0"], OWN, OWN)])
def test_own_host_may_query(serve, listen, source, to, by):
    server = to, serve(listen).udp[1]
    assert values(ask(server, source, "mail", by=by)) == MAIL


@needs.ipv6
@each_transport
def test_own_host_is_told_from_a_stranger_with_ipv6(serve, stack, by):
    stack.enter_context(local_addresses(OWN6, STRANGER6))
    server = OWN6, serve(["[::]"]).udp[1]
    assert [values(ask(server, source, "mail", by=by))
            for source in (OWN6, STRANGER6, "::1")] == [MAIL, [], MAIL]


@each_transport
def test_other_host_may_query_with_a_key_or_with_the_setting_any(serve, by):
    server = serve().udp
    assert values(ask(server, STRANGER, "mail", by=by, key=KEA_KEY)) == MAIL
    server = serve(allow_unsigned_queries="any").udp
    assert values(ask(server, STRANGER, "mail", by=by)) == MAIL
    assert "CNAME" in summary(ask(server, STRANGER, "intranet", "SOA", by))


def test_router_may_query_after_the_step_that_the_log_names(serve):
    """The second key still has no "sources"."""
    daemon = serve(keys=[KEA_KEY, ACME_KEY], options=(), control_socket=True)
    assert summary(ask(daemon.udp, ROUTER, "mail")) == "REFUSED"
    setting = daemon.wait_log(
        re.escape(ROUTER) + ".*unsigned query from another host.*"
        'list all hosts that use its key in "(.*)"')[1]
    daemon.rewrite(daemon.targets,
                   [KEA_KEY.config(**{setting: [ROUTER]}), ACME_KEY],
                   **daemon.settings)
    daemon.ctl("reload")
    assert values(ask(daemon.udp, ROUTER, "mail")) == MAIL
    assert summary(ask(daemon.udp, STRANGER, "mail")) == "REFUSED"
