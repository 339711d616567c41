# SPDX-License-Identifier: ISC
"""doc/TROUBLESHOOTING.md: what D2 and ddns-mux log when something is wrong."""
import base64
import glob
import re
import secrets

import guide
from guide_site import (D2, D2_CONF, MUX_CONF, bypass, check_output, follows,
                        holds, one_site, without_edit_source)
from guide_site import fixture_base, fixture_site  # noqa: F401

pytestmark = one_site


def find(section, word):
    """Returns the section's only block that contains the word."""
    found, = (b for b in guide.section(f"TROUBLESHOOTING {section}")
              if word in b.text)
    return found


def wrong_secret(name):
    """Returns an edit that gives the named key a random secret."""
    secret = base64.b64encode(secrets.token_bytes(32)).decode()
    return lambda old: old.replace(f'key_file = "{name}.key"',
                                   f'key = "{secret}"')


def key_setting(text):
    """Returns an edit that adds a setting to the client's key."""
    return lambda old: old.replace('"kea-ddns-key.key";',
                                   f'"kea-ddns-key.key"; {text};')


@follows("TROUBLESHOOTING 0", "TROUBLESHOOTING 1")
def test_log_shows_a_stopped_daemon(site):
    site.follow("TROUBLESHOOTING 0")
    site.kea.stop("ddns-mux")
    site.mark()
    assert site.lease() == "ADD_FAILED"
    site.follow("TROUBLESHOOTING 1")
    logged = site.kea.log(D2).find(r"(DHCP_DDNS_FORWARD_ADD_\w+) .* port:5320",
                                   site.marks[D2])
    assert logged[1] in guide.path("TROUBLESHOOTING").read_text()
    site.kea.start("ddns-mux")


def other_name(old):
    return old.replace("kea-ddns-key.", "other-key.")


CORRUPT = [
    (MUX_CONF, wrong_secret("kea-ddns-key"), "BADSIG"),
    (D2_CONF, other_name, "BADKEY"),
    (D2_CONF, lambda old: old.replace("SHA256", "SHA512"), "BADKEY"),
    (MUX_CONF, lambda old: old.replace('"127.0.0.1"', '"192.0.2.0/24"'),
     "source"),
]


@follows("TROUBLESHOOTING 2")
def test_log_shows_a_corrupt_response(site):
    for path, change, word in CORRUPT:
        site.restore()
        site.change(path, change)
        assert site.lease() == "ADD_FAILED"
        site.do(find(2, "RESP_CORRUPT"))
        site.do(find(2, word))


def target_setting(old, text):
    """Adds a setting to each target."""
    return re.sub(r'name = "pdns-\d";', rf"\g<0> {text};", old)


REJECTED = [
    (lambda old: old.replace('zones = [ "example.org."',
                             'zones = [ "example.net"'),
     5, "zone not allowed"),
    (lambda old: target_setting(re.sub("sync_.*", "", old),
                                'zones = "example.net"'),
     9, "no target"),
]


@follows("TROUBLESHOOTING 3")
def test_log_shows_a_rejected_update(site):
    for change, code, word in REJECTED:
        site.restore()
        site.change(MUX_CONF, change)
        assert site.lease() == "ADD_FAILED"
        site.wait_log(f"... with an RCODE: {code}")
        site.do(find(3, "REJECTED"))
        site.do(find(3, word))
    site.restore()
    library, = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
    site.kea.restart(D2, LD_PRELOAD=library, FAKETIME="-1000s",
                     FAKETIME_DONT_FAKE_MONOTONIC="1")
    site.mark()
    assert site.lease() == "ADD_FAILED"
    site.wait_log("... with an RCODE: 9")
    site.do(find(3, "BADTIME"))
    site.kea.restart(D2)


@follows("TROUBLESHOOTING 4")
def test_log_shows_an_unmatched_domain(site):
    site.mark()
    assert site.lease(name="host.example.net.") == "NO_FWD_MATCH_ERROR"
    site.follow("TROUBLESHOOTING 4")


@follows("TROUBLESHOOTING 5")
def test_log_shows_too_few_targets(site):
    first, second = site.host("pdns-1"), site.host("pdns-2")
    one = dict(name="watch.example.org.", address="192.0.2.84")
    site.mark()
    second.stop("pdns")
    assert site.lease(**one) == "ADD_SUCCEEDED"
    first.stop("pdns")
    assert site.lease() == "ADD_FAILED"
    site.do(find(5, "NO_MORE_SERVERS"))
    site.do(find(5, "pdns-1: down"))

    site.kea.run("ddns-muxctl reload")  # which discards the hint
    second.start("pdns")
    site.wait_log("target pdns-2: up again")
    assert site.lease(client="thief", **one) == "ADD_FAILED"
    site.do(find(5, "current version"))
    assert site.lease() == "ADD_SUCCEEDED"

    site.change(MUX_CONF, lambda old: old.replace('"available"', '"all"'))
    assert site.lease() == "ADD_FAILED"
    site.do(find(5, "not forwarded"))


@follows("TROUBLESHOOTING 6")
def test_log_shows_a_down_target(site):
    one = dict(name="tablet.example.org.", address="192.0.2.81")
    site.mark()
    site.host("pdns-2").stop("pdns")
    assert site.lease(**one) == "ADD_SUCCEEDED"
    site.do(find(6, ": down"))
    site.do(find(6, "status"))
    site.host("pdns-2").start("pdns")
    site.do(find(6, "delivered"))
    site.do(find(6, "in sync"))
    assert holds(site.host("pdns-2"), one["name"]) == ["192.0.2.81"]


@follows("TROUBLESHOOTING 7")
def test_log_shows_an_unknown_key(site):
    site.change(MUX_CONF, wrong_secret("ddns-mux-pdns-2"))
    site.change(MUX_CONF, lambda old: target_setting(  # shortens the probe
        old, "timeout_ms = 1000"))
    site.marks = {}  # the first error is logged at start-up
    assert site.lease() == "ADD_SUCCEEDED"
    site.follow("TROUBLESHOOTING 7")


@follows("TROUBLESHOOTING 8")
def test_log_shows_a_refusing_target(site):
    allow = "pdnsutil set-meta example.org TSIG-ALLOW-DNSUPDATE other-key"
    site.host("pdns-2").run(allow)
    site.mark()
    assert site.lease() == "ADD_SUCCEEDED"
    site.follow("TROUBLESHOOTING 8")
    site.host("pdns-2").run(allow + " ddns-mux-pdns-2")
    site.wait_log("zone example.org.: target pdns-2: in sync")


@follows("TROUBLESHOOTING 9")
def test_log_shows_a_manual_edit(site):
    site.change(MUX_CONF, without_edit_source)
    site.kea.run("ddns-muxctl wait --timeout 50")
    bypass(site, 2, "desk", "192.0.2.9")
    site.kea.run("ddns-muxctl verify")
    site.do(find(9, "conflict"))
    site.do(find(9, "--from"))
    assert holds(site.host("pdns-1"), "desk.example.org") == ["192.0.2.9"]


@follows("TROUBLESHOOTING 10")
def test_log_shows_a_name_conflict(site):
    one = dict(name="phone.example.org.", address="192.0.2.82")
    assert site.lease(**one) == "ADD_SUCCEEDED"
    site.mark()
    assert site.lease(client="thief", **one) == "ADD_FAILED"
    site.follow("TROUBLESHOOTING 10")


@follows("TROUBLESHOOTING 11")
def test_log_shows_a_startup_failure(site):
    site.kea.run("chmod 644 /etc/ddns-mux/kea-ddns-key.key")
    commands, log = map(site.take, guide.section("TROUBLESHOOTING 11"))
    first, *others = commands.commands
    done = site.kea.shell(first.script)
    check_output(first, done.stdout)
    assert done.returncode == 1
    for command in others:
        site.command(command, "TROUBLESHOOTING 11")
    result = site.kea.shell("ddns-mux -d")
    assert result.returncode == 1
    assert re.search(guide.pattern(log.text.strip()), result.stdout)


LONG = ".".join(["x" * 60] * 3) + "." + "y" * 57 + ".example.org."


def long_messages(old):
    """Configures D2 for the longest MAC and for IPv6 reverse names."""
    return old.replace("SHA256", "SHA512").replace(
        "2.0.192.in-addr.arpa.", "8.b.d.0.1.0.0.2.ip6.arpa.")


@follows("TROUBLESHOOTING 12")
def test_log_shows_an_overlong_name(site):
    key = "/etc/ddns-mux/kea-ddns-key.key"
    site.kea.run(f"sed -i s/hmac-sha256/hmac-sha512/ {key}")
    site.change(MUX_CONF, key_setting('algorithm = "hmac-sha512"'))
    site.change(D2_CONF, long_messages)
    assert site.lease(name=LONG, address="2001:db8::1") == "ADD_FAILED"
    site.follow("TROUBLESHOOTING 12")
    site.kea.run(f"sed -i s/hmac-sha512/hmac-sha256/ {key}")
