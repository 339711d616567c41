# SPDX-License-Identifier: ISC
"""No client key can change or read the names of another on real servers, with
the default settings."""
import dns.rcode
import pytest

from harness.real import FOREIGN, FORWARD
from harness.real.keys import ACME_KEY, ACME_NAMES, KEA_KEY, random_key
from harness.real.messages import lookup, send_update


@pytest.mark.parametrize("kind", ["lmdb", "knot"])
def test_zero_octet_is_refused(launch, start, kind):
    """These servers take it for a label boundary. On LMDB the names would be
    the apex, the marker and a stamp."""
    server = launch(kind)
    other = random_key("other.")
    daemon = start([server.as_target(kind)],
                   [ACME_KEY.config(names=ACME_NAMES), other])
    port, before = daemon.tcp[1], server.axfr()
    for key, name in [(ACME_KEY, r"_acme-challenge.\000"),
                      (other, r"\000._ddns-mux"), (other, r"_ddns-mux\000x")]:
        for line in f"add {name} 60 TXT forged", f"yxdomain {name}":
            assert send_update(port, key, [line]) == "REFUSED"
        assert lookup(port, name, "TXT", key).rcode() == dns.rcode.REFUSED
    assert send_update(port, other, [], rf"\000.{FORWARD}") == "REFUSED"
    assert server.axfr() == before
    daemon.wait_log("REFUSED .name contains a zero octet")


@pytest.mark.parametrize("kind", [
    "lmdb", *(pytest.param(kind, marks=pytest.mark.slow)
              for kind in ("pdns", "bind", "knot"))])
def test_no_other_octet_reaches_another_name(launch, start, kind):
    server = launch(kind)
    server.edit(*(f"add {name} 60 TXT kept" for name in
                  ("@", "a", "b", "a.b", "b.a", "_acme-challenge.a.b")))
    daemon = start([server.as_target(kind)],
                   [ACME_KEY.config(names=ACME_NAMES)])
    port, before = daemon.tcp[1], server.axfr()
    names = [rf"_acme-challenge.a\{octet:03}b" for octet in range(1, 256)]
    assert send_update(port, ACME_KEY, (
        f"add {name} 60 TXT new" for name in names)) == "NOERROR"
    added = server.axfr() - before
    assert len(added) == len(names) - 26  # upper case equals lower case
    assert all(line.startswith("_acme-challenge.a") for line in added)
    assert send_update(port, ACME_KEY, (
        f"delete {name} TXT" for name in names)) == "NOERROR"
    assert server.axfr() == before


def test_pattern_creates_no_wildcard_for_other_names(launch, start):
    server = launch("knot")
    daemon = start([server.as_target("knot")],
                   [ACME_KEY.config(names=[*ACME_NAMES, f"*.dyn.{FORWARD}"])])
    found = [send_update(daemon.tcp[1], ACME_KEY, [f"add {name} 60 TXT a"])
             for name in ("_acme-challenge.*", "_acme-challenge.a.*", "*.dyn")]
    assert lookup(server.port, "absent", "A").rcode() == dns.rcode.NXDOMAIN
    assert found == ["REFUSED", "REFUSED", "NOERROR"]


@pytest.mark.parametrize("kind", [
    "pdns", *(pytest.param(kind, marks=pytest.mark.slow)
              for kind in ("bind", "knot"))])
def test_response_has_no_records_of_another_zone(launch, start, kind):
    server = launch(kind)
    server.edit("add secret 60 A 192.0.2.7", zone=FOREIGN)
    server.edit("add own 60 A 192.0.2.8", "add local 60 CNAME own",
                f"add alias 60 CNAME secret.{FOREIGN}",
                f"add dangling 60 CNAME absent.{FOREIGN}",
                f"add mx 60 MX 1 secret.{FOREIGN}",
                f"add child 60 NS secret.{FOREIGN}")
    port = start([server.as_target(kind)],
                 [KEA_KEY.config(zones=[FORWARD])]).tcp[1]
    for name, rtype, key in [
            ("alias", "A", KEA_KEY), ("dangling", "A", KEA_KEY),
            ("mx", "MX", KEA_KEY),
            ("a.child", "A", KEA_KEY), ("alias", "SOA", None)]:
        response = lookup(port, name, rtype, key)
        found = response.answer + response.authority + response.additional
        assert found and response.rcode() == dns.rcode.NOERROR
        assert all(str(rrset.name).endswith(FORWARD) for rrset in found), name
    assert len(lookup(port, "local", "A", KEA_KEY).answer) == 2
