# SPDX-License-Identifier: ISC
"""What a client without a key can read from real servers."""
import dns.message
import dns.query
import dns.rcode
import pytest

from harness.real import FOREIGN, FORWARD, HOST
from harness.real.keys import ACME_KEY, KEA_KEY
from harness.real.messages import lookup
from harness.real.server import reconfigure
from harness.wait import TIMEOUT_S

ACME_HOST, KEA_HOST = "127.0.0.8", HOST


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
