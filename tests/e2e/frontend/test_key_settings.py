# SPDX-License-Identifier: ISC
"""Per-key settings: ACLs, confirmation policy and MAC truncation."""
import dataclasses

import pytest

import wire
from expect import SIGNED, check
from fake import drop
from wire import ANY, REFUSED, SERVFAIL, ZONE, address, golden, rr, sign

pytestmark = pytest.mark.protocol
LUA, NS, TXT = 65402, 2, 16
CERTBOT = wire.Key("certbot.example.", b"C" * 32)


@pytest.mark.parametrize("case, denied, setting", [
    ("lua", rr("l." + ZONE, LUA, rdata=b"\0\1\1;"), "types"),
    ("apex", rr(ZONE, NS, rdata=wire.name("evil.test")), "types"),
    ("name", rr("h1." + ZONE, TXT, ANY, 0), "names"),
], ids=["lua-record", "apex-ns", "other-name"])
def test_one_denied_record_refuses_the_whole_update(start, targets, case,
                                                    denied,
                                                    setting):
    """Nothing is forwarded, and the log names the setting to change."""
    one, = targets("one")
    key = CERTBOT.config()
    if setting == "names":
        key.update(names=["_acme-challenge.*"], types=["TXT", "A"])
    good = address("_acme-challenge.h1." + ZONE)
    request = sign(golden(updates=[good, denied, good]), CERTBOT)
    daemon = start([one], [key])
    with daemon.udp_client() as client:
        check(client.exchange_now(request), request, SIGNED(REFUSED), CERTBOT)
        daemon.wait_log(rf"warning: client .* key={CERTBOT.name} "
                        rf"zone={ZONE}\. (address=\S+ )?"
                        rf"name=\S*{ZONE}\. type=\w+: .*"
                        rf'REFUSED .*; check "{setting}"')
        request = sign(golden(updates=[good]), CERTBOT)
        check(client.exchange(request), request, SIGNED(), CERTBOT)
    assert len(one.received) == 1, case


def test_prerequisite_on_a_denied_name_is_refused(start, targets):
    """Otherwise a key could delay updates of names outside its ACL."""
    one, = targets("one")
    daemon = start([one], [CERTBOT.config(names=["_acme-challenge.*"])])
    request = sign(golden(
        prereqs=[rr("h1." + ZONE, ANY, ANY, 0)],
        updates=[address("_acme-challenge.h1." + ZONE)]), CERTBOT)
    with daemon.udp_client() as client:
        check(client.exchange_now(request), request, SIGNED(REFUSED), CERTBOT)
    assert one.received == []


def test_unconfirmed_is_set_per_key(start, targets):
    """Without a response, D2 retries, whereas certbot waits for 21 seconds."""
    one, = targets("one")
    one.reset(drop)
    daemon = start([one], [wire.GOLDEN_KEY,
                           CERTBOT.config(unconfirmed="servfail")])
    with daemon.udp_client() as d2, daemon.udp_client() as certbot:
        d2.send(sign(golden()))
        daemon.wait_update(d2)
        request = sign(golden(), CERTBOT)
        check(certbot.exchange(request), request, SIGNED(SERVFAIL), CERTBOT)
        assert d2.pending() == []


def test_require_confirmation_is_set_per_key(start, targets):
    """One key requires any target, and the other requires both."""
    one, two = targets("one", "two")
    two.reset(drop)
    daemon = start([one, two], [CERTBOT.config(require_confirmation=2,
                                               unconfirmed="servfail"),
                                wire.GOLDEN_KEY],
                   require_confirmation="any")
    with daemon.udp_client() as client:
        for key, rcode in [(wire.GOLDEN_KEY, 0), (CERTBOT, SERVFAIL)]:
            request = sign(golden(updates=[address(f"{rcode}.{ZONE}")]), key)
            check(client.exchange(request), request, SIGNED(rcode), key)


@pytest.mark.parametrize("name", ["hmac-sha256-128", "hmac-sha512-256"])
def test_truncated_algorithm_is_accepted_in_both_forms(start, targets, name):
    """A client may use the truncated algorithm's name or, like BIND, the base
    name with half a MAC. The target gets the base algorithm with a full MAC,
    which every server accepts."""
    plain = name.rpartition("-")[0]
    one, = targets("one", key=wire.Key("t.example.", b"t" * 64, plain))
    group = one.config()
    group["tsig"]["algorithm"] = name
    cut = dataclasses.replace(CERTBOT, secret=b"C" * 64, algorithm=name)
    whole = dataclasses.replace(cut, algorithm=plain)
    daemon = start([group], [cut])
    with daemon.udp_client() as client:
        for key, length in [(cut, None), (whole, None), (whole, cut.full)]:
            request = sign(golden(), key, length=length)
            check(client.exchange(request), request,
                  SIGNED(mac_min=length or 0), key)
        one.reset(lambda r: r.reply(length=cut.full))
        request = sign(golden(), cut)
        check(client.exchange(request), request, SIGNED(), cut)
