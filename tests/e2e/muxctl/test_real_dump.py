# SPDX-License-Identifier: ISC
"""ddns-muxctl dump."""
import re

import pytest

from harness.mux import muxctl
from harness.real import FORWARD, REVERSE4
from harness.real.kea import claim
from harness.real.keys import KEY
from harness.real.kinds import KINDS, RIG_CLASSES
from harness.real.messages import lookup
from harness.real.sync_cases import LEASES, delete_leases
from harness.real.zones import DNSSEC_TYPES, EVERY_TYPE, STATIC, data, serial

RECORDS = STATIC + "".join(f"{name} 120 {rtype} {rdata}\n"
                           for name, rtype, rdata in EVERY_TYPE)
ODD = r"bob\039s\032laser\043\064\034\059\046._ipp._tcp." + FORWARD
# PowerDNS loads these only in their usual format, and Knot needs the escapes.
KNOWN_TYPES = [
    f"PTR {ODD}", f"CNAME {ODD}", f"LP 1 {ODD}", f"KX 1 {ODD}",
    f"IPSECKEY 10 3 2 {ODD} AQID", f"HTTPS 0 {ODD}", "CERT 1 2 8 AAAA",
    "CERT 3 0 0 AAAA", "CSYNC 1 3 A TYPE11 TYPE19", "APL 1:192.0.2.0/24",
    "SVCB 1 . mandatory=alpn,key7 alpn=h2 key7=/dohpath{?dns}",
    'SVCB 2 . key8="" key99="a b"', 'SPF "v=spf1 -all"', "L32 1 192.0.2.1",
    "LOC 52 22 23 N 4 53 0 E 2m", "EUI48 00-00-5e-00-53-01"]
# PowerDNS or Knot loads these only in the generic format.
OTHER_TYPES = [
    r"NULL \# 2 abcd", "WKS 192.0.2.1 6 25", 'X25 "12345"', 'ISDN "12345"',
    "RT 1 www", f"PX 1 {ODD} {ODD}", "NSAP 0x47000580", "GPOS 1 2 3",
    "EID abcd", "ATMA 39246f00", f"HIP 2 abcd AAAA {ODD}",
    f"TALINK {ODD} {ODD}", "TYPE261 \\# 2 0161"]
MARKER = f"_ddns-mux.{FORWARD} "


def dump(daemon, *words, status=0):
    return muxctl("-f", daemon.file, "dump", *words, status=status)


def load(rig, kind, text):
    """Returns a running server that has loaded the text as its zone file."""
    server = RIG_CLASSES[kind](rig.directory / f"new-{kind}", [KEY], [FORWARD])
    server.load("")
    path = server.dir / f"{FORWARD}zone"
    path.write_text(text)
    if kind == "pdns":
        server.pdnsutil("load-zone", FORWARD, path)
    return rig.stack.enter_context(server)


@pytest.mark.core(every=3)
@pytest.mark.parametrize("kind", KINDS)
def test_each_server_loads_a_dump_of_each(rig, kind):
    daemon, source = rig.quick_start(kind, records=RECORDS)
    daemon.update(*claim("laptop", "a"))
    text = dump(daemon, FORWARD).stdout
    # The marker has a nonce in place of the right to edit.
    expected = {re.sub('0 edits"$', '1"', line) if line.startswith(MARKER)
                else line for line in source.axfr()}
    assert expected != source.axfr()
    for other in KINDS:
        server = load(rig, other, text)
        assert server.axfr() == expected, other
        assert serial(server) == serial(source)


@pytest.mark.parametrize("records", [KNOWN_TYPES, OTHER_TYPES],
                         ids=["known", "other"])
def test_each_server_loads_unusual_records(rig, records):
    lines = "".join(f"t{n} {record}\n" for n, record in enumerate(records))
    daemon, source = rig.start("bind", records=f"{ODD} TXT a\n{lines}")
    text = dump(daemon, FORWARD).stdout
    for kind in KINDS:
        assert data(load(rig, kind, text)) == data(source), kind


def test_comma_in_an_alpn_is_loaded(rig):
    daemon, source = rig.start("bind", records='s SVCB 1 . alpn="a\\\\,b"\n')
    text = dump(daemon, FORWARD).stdout
    assert data(load(rig, "knot", text)) == data(source)


def test_long_script_still_works(rig):
    """PowerDNS would put spaces between the strings of the transfer."""
    script = f"tostring(string.len('{'a' * 600}'))"
    daemon, source = rig.start("pdns")
    source.add_record("long", "LUA", f'TXT "{script}"')
    text = dump(daemon, FORWARD).stdout
    server = load(rig, "pdns", text)
    with server.stopped():
        server.pdnsutil("set-meta", FORWARD, "ENABLE-LUA-RECORDS", "1")
    assert lookup(server.port, "long", "TXT").answer[0][0].strings == (b"600",)


def test_types_of_powerdns_are_loaded_again(rig):
    records = ('@ ALIAS cdn.example.net.\n'
               'time LUA TXT "os.date(\'%c\')"\n')
    daemon, source = rig.start("pdns", records=STATIC)
    path = source.dir / "own"
    path.write_text(dump(daemon, FORWARD).stdout + f"$ORIGIN {FORWARD}\n" +
                    records)
    source.pdnsutil("load-zone", FORWARD, path)
    server = load(rig, "pdns", dump(daemon, FORWARD).stdout)
    assert server.axfr() == source.axfr()
    assert {"ALIAS", "LUA"} <= {row[1] for row in server.rows()}


@pytest.mark.parametrize("kind", KINDS)
def test_only_stored_signatures_are_dumped(rig, kind):
    def dnssec_records(server):
        return {line for line in server.axfr()
                if line.split()[2] in DNSSEC_TYPES}
    daemon, source = rig.start(f"signed-{kind}")
    text = dump(daemon, FORWARD).stdout
    types = [line.split()[3] for line in text.splitlines()]
    assert types.count("SOA") == 1 and dnssec_records(source)
    assert ({"RRSIG", "DNSKEY"} <= set(types) if kind != "pdns"
            else not DNSSEC_TYPES & set(types))
    assert data(load(rig, kind, text)) == data(source)


def test_dump_comes_from_a_server_that_is_in_sync(rig):
    daemon, source, other = rig.quick_start("knot", "bind")
    daemon.ctl("disable", source.name)
    daemon.update("add new 60 A 192.0.2.9")
    assert f"new.{FORWARD}" in dump(daemon, FORWARD).stdout
    assert REVERSE4 in dump(daemon, "192.0.2.0/24").stdout
    named = dump(daemon, FORWARD, source.name)
    assert "SOA" in named.stdout and "not known to be in sync" in named.stderr
    daemon.stop()
    unnamed = dump(daemon, FORWARD, status=3)
    assert not unnamed.stdout and "name one" in unnamed.stderr
    assert f"new.{FORWARD}" in dump(daemon, FORWARD, other.name).stdout


def test_conflict_stops_no_backup(rig):
    """The source has lost many names, so its copy must not become the dump."""
    daemon, source, other = rig.quick_start("pdns", "knot", records=LEASES)
    delete_leases(daemon, source, 20)
    daemon.ctl("wait", status=1)
    done = dump(daemon, FORWARD)
    assert f"{other.name}: warning" in done.stderr and "conflict" in done.stderr
    assert data(load(rig, "bind", done.stdout)) == data(rig.control)
    assert "conflict" in dump(daemon, FORWARD, source.name).stderr
    with other.stopped():
        assert not dump(daemon, FORWARD, status=3).stdout


def test_renamed_target_needs_a_reload(rig):
    daemon, _ = rig.start("knot")
    groups = [{**group, "name": "renamed"} for group in daemon.target_groups()]
    daemon.rewrite(groups, daemon.keys, **daemon.settings)
    assert "ddns-muxctl reload" in dump(daemon, FORWARD, status=3).stderr
    daemon.reload()
    daemon.wait()
    assert "SOA" in dump(daemon, FORWARD).stdout


def test_copy_that_has_just_been_emptied_is_passed_over(rig):
    """The daemon has not noticed that yet, because the serial is the same."""
    daemon, source, _ = rig.quick_start("pdns", "knot")
    source.sql("DELETE FROM records WHERE type NOT IN ('SOA', 'NS')")
    assert f"mail.{FORWARD}" in dump(daemon, FORWARD).stdout
    assert not dump(daemon, FORWARD, source.name, status=3).stdout


def test_empty_caa_value_is_loaded(rig):
    daemon, _ = rig.start("knot", records='@ CAA 0 issue ""\n')
    server = load(rig, "pdns", dump(daemon, FORWARD).stdout)
    assert [row[2] for row in server.rows() if row[1] == "CAA"] == [
        '0 issue ""']


def test_server_that_missed_an_update_is_passed_over(rig):
    daemon, first, _ = rig.start("knot", "bind", sync_zones=[])
    with daemon.without(first):
        daemon.update("add new 60 A 192.0.2.9")
    daemon.wait()
    assert f"new.{FORWARD}" in dump(daemon, FORWARD).stdout


def test_failed_transfer_prints_no_record(rig):
    """PowerDNS breaks off the transfer at a record that it cannot parse."""
    many = "".join(f"host{n} A 192.0.2.1\n" for n in range(500))
    daemon, server = rig.start("pdns", records=many + "zz A 192.0.2.2\n")
    server.sql("UPDATE records SET content = 'x' WHERE name LIKE 'zz.%'")
    for words in [FORWARD], [FORWARD, server.name], ["example.net"]:
        done = dump(daemon, *words, status=3)
        assert not done.stdout and server.name in done.stderr


def test_full_disk_is_an_error(rig):
    daemon, _ = rig.start("knot")
    with open("/dev/full", "w") as full:
        done = muxctl("-f", daemon.file, "dump", FORWARD, stdout=full, status=3)
    assert "No space left" in done.stderr
