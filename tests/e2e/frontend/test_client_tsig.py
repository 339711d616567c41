# SPDX-License-Identifier: ISC
"""TSIG (RFC 8945) and EDNS (RFC 6891) in client requests over UDP."""
import struct
import time

import pytest

from harness import wire
from harness.scripted import cases, fake
from harness.wire import (ANY, BADKEY, BADSIG, BADTIME, BADTRUNC, CH, FORMERR,
                          GOLDEN_KEY, IN, NOTAUTH, NOTIMP, REFUSED, address,
                          golden, message, opt, rr, sign)
from harness.wire.expect import BARE, SIGNED, TSIG_ERROR, check

pytestmark = pytest.mark.protocol
KEYS = cases.algorithm_keys()
LATE = SIGNED(NOTAUTH, BADTIME)
BAD = TSIG_ERROR(BADSIG)


@pytest.fixture(scope="module", name="env")
def fixture_env():
    with cases.serve() as env:
        yield env


def signed(key=GOLDEN_KEY, updates=None, **overrides):
    return lambda: sign(golden(**({"updates": updates} if updates else {})),
                        key, **overrides)


# Seconds allowed for processing delay. The unit tests check the exact limits of
# the fudge.
MARGIN = 30


def shifted(seconds, **overrides):
    """Returns a factory of requests with Time Signed offset from now."""
    return lambda: sign(golden(), time=int(time.time()) + seconds, **overrides)


def flipped(offset, **overrides):
    """Returns a factory of requests with a bit flipped after signing. A
    negative offset counts from the end."""
    return lambda: wire.flip(sign(golden(), **overrides), offset)


def bad_mac(mac):
    return b"\xff" + mac[1:] if mac[0] != 0xff else b"\0" + mac[1:]


def cut(octets, key=GOLDEN_KEY, **overrides):
    return signed(key, length=octets, **overrides)


def two_tsigs():
    return sign(sign(golden()))


def tsig_in(section):
    """Returns a request with the TSIG as last record of the given section."""
    whole = sign(golden())
    if section == "update":
        numbers = [1, 0, 2, 0]
    else:  # both records become prerequisites
        numbers = [1, 2, 0, 0]
    return wire.patch(whole, 4, struct.pack(">4H", *numbers))


def behind_tsig(record):
    whole = sign(golden()) + record
    return wire.patch(whole, 10, b"\0\2")


def sig0():
    rdata = struct.pack(">HBBIIIHH", 0, 8, 0, 0, 2 ** 31, 0, 1, 0) + bytes(64)
    return rr("", wire.SIG, ANY, 0, rdata)


def compressed_owner():
    return sign(golden(), cases.ZONE_KEY, owner=b"\xc0\x0c")


def compressed_algorithm():
    """Returns a request whose algorithm name points into an earlier record."""
    host = rr("h1." + wire.ZONE, wire.PTR, IN, 60,
              wire.name("hmac-sha256"))
    data = message(updates=[host])
    offset = data.index(wire.name("hmac-sha256"))
    return sign(data, algorithm=struct.pack(">H", 0xc000 | offset))


def other_ids(covered):
    return lambda: sign(golden(ident=0x1111), original_id=0x2222,
                        digest_id=covered)


TSIG_CASES = cases.table(
    ("unsigned", lambda: golden(), BARE(REFUSED)),
    ("unknown-key", signed(wire.Key("nokey.example.", b"x" * 32)),
     TSIG_ERROR(BADKEY),
     wire.Key("nokey.example.", b"x" * 32)),
    ("wrong-algorithm",
     signed(wire.Key("key.example.", bytes(range(64)), "hmac-sha512")),
     TSIG_ERROR(BADKEY),
     wire.Key("key.example.", bytes(range(64)), "hmac-sha512")),
    ("tampered-mac", signed(mac=bad_mac), BAD),
    ("tampered-mac-last-bit", signed(mac=lambda m: wire.flip(m, 31)), BAD),
    ("tampered-other-secret", signed(wire.Key("key.example.", b"x" * 64)), BAD),
    ("tampered-original-id", flipped(-5), BAD),
    ("tampered-error", flipped(-3), BAD),
    ("tampered-body", flipped(50), BAD),
    ("long-mac", signed(mac=lambda m: m + b"x"),
     (BARE(FORMERR), TSIG_ERROR(BADSIG, FORMERR))),
    *[(f"short-mac-{n}", cut(n), BARE(FORMERR)) for n in (15, 9, 1)],
    *[(f"short-mac-{name}-{n}", cut(n, KEYS[name]), BARE(FORMERR), KEYS[name])
      for name, n in (("hmac-sha1", 9), ("hmac-sha512", 31),
                      ("hmac-md5", 9), ("hmac-sha224", 13),
                      ("hmac-sha384", 23))],
    ("empty-mac-error-0", cut(0), BAD),
    ("empty-mac-error-16", cut(0, error=BADSIG), BAD),
    ("bad-truncated-mac", signed(mac=lambda m: bad_mac(m)[:16]), BAD),
    ("bad-truncated-mac-policy-16",
     signed(wire.HALF_KEY, mac=lambda m: bad_mac(m)[:16]),
     BAD, wire.HALF_KEY),
    ("badtrunc", cut(16), SIGNED(NOTAUTH, BADTRUNC)),
    ("badtrunc-31", cut(31), SIGNED(NOTAUTH, BADTRUNC)),
    ("badtrunc-sha1-10", cut(10, KEYS["hmac-sha1"]), SIGNED(NOTAUTH, BADTRUNC),
     KEYS["hmac-sha1"]),
    *[(f"allowed-truncation-{n}", cut(n, wire.HALF_KEY), SIGNED(mac_min=n),
       wire.HALF_KEY)
      for n in (16, 24, 32)],
    ("badtime-late", shifted(-302), LATE),
    ("badtime-early", shifted(300 + MARGIN), LATE),
    ("badtime-hours", shifted(-9999), LATE),
    ("time-limit-early", shifted(299), SIGNED()),
    ("fudge-zero", shifted(-2, fudge=0), LATE),
    ("fudge-small", shifted(-5, fudge=3), LATE),
    ("fudge-above-maximum", shifted(-400, fudge=65535), LATE),
    ("fudge-huge-but-fresh", shifted(0, fudge=65535), SIGNED()),
    ("time-48-bit-zero", signed(time=0, fudge=65535), LATE),
    ("time-48-bit-last", signed(time=2 ** 48 - 1), LATE),
    ("time-48-bit-last-fudge", signed(time=2 ** 48 - 1, fudge=65535), LATE),
    ("time-48-bit-2-32", lambda: sign(golden(),
                                      time=int(time.time()) + 2 ** 32), LATE),
    ("mac-before-time", shifted(-1000, mac=bad_mac), BAD),
    ("time-before-truncation", shifted(-1000, length=16), LATE),
    ("tsig-before-OPT", lambda: behind_tsig(opt()),
     (BARE(FORMERR), BARE(FORMERR, opt=True))),
    ("tsig-before-A", lambda: behind_tsig(address()), BARE(FORMERR)),
    ("two-tsigs", two_tsigs, BARE(FORMERR)),
    ("tsig-in-update", lambda: tsig_in("update"), BARE(FORMERR)),
    ("tsig-in-prerequisite", lambda: tsig_in("prerequisite"), BARE(FORMERR)),
    *[(f"class-{c}-hashed-{h}", signed(rclass=c, hashed_class=h),
       BARE(FORMERR)) for c in (IN, CH) for h in (ANY, c)],
    *[(f"ttl-hashed-{h}", signed(ttl=5, hashed_ttl=h), BARE(FORMERR))
      for h in (0, 5)],
    ("upper-case-tsig", signed(owner=wire.name("KEY.Example"),
                               algorithm=wire.name("HMAC-SHA256")), SIGNED()),
    ("upper-case-body", lambda: sign(message(
        zone="EXAMPLE.Test", updates=[address("H1.eXample.tesT")])),
     SIGNED()),
    ("compressed-key", compressed_owner, SIGNED(), cases.ZONE_KEY),
    ("compressed-algorithm", compressed_algorithm, SIGNED()),
    ("original-id-hashed", other_ids(0x2222), SIGNED()),
    ("header-id-hashed", other_ids(0x1111), BAD),
    ("arcount-hashed", signed(digest_arcount=1), BAD),
    *[(f"error-{e}", signed(error=e), SIGNED()) for e in (16, 18)],
    *[(f"other-data-{n}", signed(other=bytes(n)), SIGNED()) for n in (3, 6)],
    ("bad-mac-size", signed(mac_size=200), BARE(FORMERR)),
    ("bad-other-len", signed(other_len=1), BARE(FORMERR)),
    ("bad-rdlength-long", signed(rdlength=1), BARE(FORMERR)),
    ("bad-rdlength-short", signed(rdlength=-1), BARE(FORMERR)),
    ("sig0", lambda: golden(additional=[sig0()]), BARE(REFUSED)),
    ("sig0-and-tsig", lambda: sign(golden(additional=[sig0()])),
     SIGNED(FORMERR)),
    ("tkey-query", lambda: message(
        zone=[wire.question("k.example", wire.TKEY)], flags=0),
     BARE(NOTIMP)),
    *[(f"valid-{name}", signed(key), SIGNED(), key)
      for name, key in KEYS.items()],
)


@pytest.mark.parametrize("case", TSIG_CASES, ids=cases.idents(TSIG_CASES))
def test_tsig_is_verified(env, case):
    cases.run_case(env, case)


@pytest.mark.parametrize("text", ["hmac-foo", "gss-tsig", "hmac-sha257"],
                         ids=["unknown", "tkey-gss-tsig", "unknown-near"])
def test_unknown_algorithm_gets_badkey(env, text):
    """The response echoes the algorithm name."""
    request = sign(golden(), algorithm=wire.name(text))
    env.target.reset()
    with env.mux.udp_client() as client:
        response = wire.parse(client.exchange_now(request))
    assert response.rcode == NOTAUTH and response.counts == (1, 0, 0, 1)
    assert response.tsig.error == BADKEY and response.tsig.mac == b""
    assert response.tsig.owner == wire.name("key.example.")
    assert response.tsig.algorithm == wire.name(text)
    assert not env.target.received


def test_every_flipped_bit_is_detected(env):
    """Exempt are the header ID and the case of the names in the TSIG record,
    which the MAC does not cover."""
    base = sign(golden(ident=0xbeef))
    names = wire.name("key.example") + wire.name("hmac-sha256")
    start = base.index(wire.name("key.example") + b"\0\xfa")
    algorithm = base.index(wire.name("hmac-sha256"))
    letters = {p for p in [*range(start, start + 13),
                           *range(algorithm, algorithm + 13)]
               if chr(base[p]).isalpha()}
    assert len(letters) > len(names) / 2
    env.target.reset()
    with env.mux.udp_client() as client:
        for offset in range(2, len(base)):
            for bit in range(8):
                if bit == 5 and offset in letters:
                    continue
                request = wire.flip(base, offset, bit)
                response = client.exchange_now(request)
                where = f"octet {offset} bit {bit}"
                if response is None:
                    assert (offset, bit) == (2, 7), where
                    continue
                rcode = response[3] & 15
                assert rcode in (FORMERR, NOTAUTH, REFUSED, NOTIMP), where
                tsig = wire.parse(response).tsig
                assert tsig is None or tsig.mac == b"", where
    assert not env.target.received


def test_clock_skew_logging_is_rate_limited(env):
    start = env.mux.mark()
    with env.mux.udp_client() as client:
        for _ in range(200):
            client.exchange_now(shifted(-5000)())
    lines = [line for line in env.mux.log.lines[start:]
             if "BADTIME" in line or "skew" in line or "clock" in line]
    assert len(lines) <= 20
    env.mux.wait_log(r"signed=\d+ now=\d+ .*: .*BADTIME")


def test_response_is_signed_with_the_request_key(env):
    with env.mux.udp_client() as client:
        for key in (GOLDEN_KEY, cases.ZONE_KEY, wire.HALF_KEY):
            client.send(sign(golden(), key))
        responses = [wire.parse(client.receive()) for _ in range(3)]
    owners = {msg.tsig.owner for msg in responses}
    assert owners == {wire.name(k.name) for k in
                      (GOLDEN_KEY, cases.ZONE_KEY, wire.HALF_KEY)}


def test_short_secret_is_a_warning(start, targets):
    key = wire.Key("short.example.", b"sixteen octets: ")
    daemon = start(targets("one"), [key])
    daemon.wait_log("warning: .*(short|secret|octets|bits)")
    with daemon.udp_client() as client:
        request = sign(golden(), key)
        check(client.exchange(request), request, SIGNED(), key)


# EDNS


def with_opt(*options, make=sign, **kwargs):
    return lambda: make(golden(additional=[
        opt(**kwargs) if not options else opt(options=b"".join(options),
                                              **kwargs)]))


def option(code, octets=b""):
    return struct.pack(">HH", code, len(octets)) + octets


EDNS_OK = SIGNED(opt=True)
BADVERS = dict(opt=True, ext_rcode=1)
UNKNOWN = wire.Key("nokey.example.", b"x" * 32)
EDNS = cases.table(
    ("opt", with_opt(), EDNS_OK),
    ("no-opt", signed(), SIGNED()),
    ("error-unsigned", with_opt(make=lambda m: m), BARE(REFUSED, opt=True)),
    ("error-unknown-key", with_opt(make=lambda m: sign(m, UNKNOWN)),
     TSIG_ERROR(BADKEY, opt=True), UNKNOWN),
    ("error-tampered", with_opt(make=lambda m: sign(m, mac=bad_mac)),
     TSIG_ERROR(BADSIG, opt=True)),
    ("error-badtime", with_opt(make=lambda m: sign(m, time=1700000000)),
     SIGNED(NOTAUTH, BADTIME, opt=True)),
    ("error-out-of-zone", lambda: sign(golden(updates=[address("a.b")],
                                              additional=[opt()])),
     SIGNED(wire.NOTZONE, opt=True)),
    ("two-opts", lambda: sign(golden(additional=[opt(), opt()])),
     SIGNED(FORMERR, opt=True)),
    ("non-root-owner", with_opt(owner=b"\1a\0"),
     tuple(a(FORMERR, opt=o) for a in (SIGNED, BARE) for o in (0, 1))),
    ("badvers-unsigned", with_opt(version=1, make=lambda m: m),
     BARE(0, **BADVERS)),
    ("badvers-signed", with_opt(version=1), SIGNED(0, **BADVERS)),
    ("small-size", with_opt(size=0), EDNS_OK),
    *[(f"unknown-option-{code}", with_opt(option(code, octets)), EDNS_OK)
      for code, octets in ((65001, b"abc"), (3, b""),
                           (8, b"\0\1\x18\0\xc0\0\2"), (12, bytes(20)))],
    ("malformed-option", with_opt(struct.pack(">HH", 3, 255)),
     SIGNED(FORMERR, opt=True)),
    ("flags", with_opt(flags=0xffff), EDNS_OK),
    ("cookie-8", with_opt(option(10, bytes(8))), EDNS_OK),
    ("cookie-3", with_opt(option(10, bytes(3))), EDNS_OK),
    ("keepalive", with_opt(option(11)), EDNS_OK),
    ("opt-not-last", lambda: sign(golden(additional=[
        opt(), address("ns." + wire.ZONE)])), EDNS_OK),
)


@pytest.mark.parametrize("case", EDNS, ids=cases.idents(EDNS))
def test_edns_is_validated_and_not_forwarded(env, case):
    """A forwarded update has no additional record except its TSIG."""
    cases.run_case(env, case)


def test_response_has_opt_when_all_targets_are_down(start, stack):
    target = stack.enter_context(fake.closed("one"))
    daemon = start([target], unconfirmed="servfail")
    request = with_opt()()
    with daemon.udp_client() as client:
        check(client.exchange(request), request,
              SIGNED(wire.SERVFAIL, opt=True))
