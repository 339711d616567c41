# SPDX-License-Identifier: ISC
"""Differential test: which messages do ddns-mux, dnspython and ldns accept as
TSIG-verified updates. The messages are random with a fixed seed, and are
verified at a fixed time. tests/unit/worker/frontend/verify_tool.c runs our
code.

Every disagreement needs an entry in DIFFERENCES that justifies it, and every
entry must be used."""
import collections
import dataclasses
import pathlib
import random
import struct
import subprocess
import types

import dns.exception
import dns.message
import dns.update
import pytest

from harness import mux, wire
from harness.host.files import write_secret
from harness.wire import A, HALF_KEY, generator, known_differences, oracle, rr
from harness.wire.generator import NOW
from harness.wire.known_differences import (DIFFERENCES, HALF_ZONES, MAX_FUDGE,
                                            SERVED_ZONES)

pytestmark = [pytest.mark.full, pytest.mark.xdist_group("differential")]

COUNT = 6000
ACCEPTED = "accepted"
H1 = "h1." + wire.ZONE
KEYS = [wire.GOLDEN_KEY, HALF_KEY]
UNKNOWN_KEY = wire.Key("unknown.example.", b"S" * 32)
TARGET_KEYS = [wire.Key("one.example.", b"1" * 64, "hmac-sha512"),
               wire.Key("two.example.", b"2" * 32)]


# The three implementations


@dataclasses.dataclass
class MuxResult:
    """The result of ddns-mux: counter name, response and forwarded updates."""
    cause: str
    response: bytes
    forwarded: list


def verify_tool():
    build = pathlib.Path(mux.BINARY).parent
    subprocess.run(["make", "-s", "-C", build,
                    "tests/unit/worker/frontend/verify_tool"],
                   check=True)
    return build / "tests/unit/worker/frontend/verify_tool"


def configuration():
    half = HALF_KEY.config(zones=HALF_ZONES)
    half["algorithm"] = "hmac-sha256-128"
    return mux.config_text(
        [dict(name=f"t{i}", address=f"192.0.2.{i + 1}", tsig=key.config(),
              zones=SERVED_ZONES) for i, key in enumerate(TARGET_KEYS)],
        [wire.GOLDEN_KEY, half],
        listen_udp="127.0.0.1:5353", listen_tcp=[])


def run_mux(directory, messages):
    file = write_secret(directory / "verify_tool.conf", configuration())
    done = subprocess.run(
        [verify_tool(), file, str(NOW)], check=True, timeout=120,
        input=b"".join(struct.pack(">H", len(m)) + m for m in messages),
        stdout=subprocess.PIPE)
    for line in done.stdout.decode().splitlines():
        cause, response, *forwarded = line.split(" ")
        yield MuxResult(cause, bytes.fromhex(response.strip("-")),
                        [bytes.fromhex(copy) for copy in forwarded])


def run_dnspython(data):
    try:
        msg = oracle.read(data, *KEYS)
    except Exception as cause:  # any exception is a rejection
        return type(cause).__name__
    if not isinstance(msg, dns.update.UpdateMessage) or msg.flags & 0x8000:
        return "no update"
    return ACCEPTED if msg.had_tsig else "unsigned"


def run_ldns(data):
    """ldns leaves key lookup, algorithm and Original ID to its caller."""
    try:
        signer = oracle.ldns_signer(data)
        if signer is None:
            return "unsigned"
        name, algorithm, ident = signer
        key = {k.name.rstrip("."): k for k in KEYS}.get(name)
        if not key or algorithm != key.wire_algorithm:
            return "bad key"
        if data[2] & 0xf8 != 0x28:
            return "no update"
        return ACCEPTED if oracle.ldns_verifies(
            struct.pack(">H", ident) + data[2:], key) else "bad MAC"
    except dns.exception.FormError:
        return "malformed"


LIBRARIES = {"dnspython": run_dnspython, "ldns": run_ldns}


def example(*updates, key=wire.GOLDEN_KEY, time=NOW, **overrides):
    body = wire.message(updates=updates, ident=0xbeef)
    return wire.sign(body, key, time=time, **overrides)


def examples():
    """Yields cases that the generator rarely produces."""
    yield example(rr(H1, 4))  # MD without a name
    yield example(rr(H1, 40, rdata=b"abc"))  # incomplete SINK
    yield example(rr(H1, A, rdata=bytes(4), rdlength=64))
    yield example(rr(H1, 4, rdata=b"\1"))
    yield example(rr(H1, 35, rdata=bytes(4)))  # incomplete NAPTR
    yield example(rr(H1, 55, rdata=b"\xc0\x04"))  # HIP
    yield example(rr(H1, 43, rdata=b"\0\1\x0d\2a"))  # DS with a short digest
    yield example(rr(b"\xc0\x2e", A, rdata=bytes(4)))  # into the TSIG
    yield example(rr(b"\1a\xc0\x04", A, rdata=bytes(4)))
    # The pointer targets the preceding octet, 1, which then reads as a label
    # that contains the first octet of this owner name.
    yield example(rr(b"\1\0\xc0\x1d", A, rdata=bytes(4)))
    yield example(fudge=65535, time=NOW - MAX_FUDGE - 1)
    yield example(key=HALF_KEY, length=16)
    yield example(length=16)


@pytest.fixture(scope="module", name="corpus")
def fixture_corpus(tmp_path_factory):
    """A list of (message, result of ddns-mux)."""
    messages = [*examples(), *generator.messages(
        random.Random(8945), COUNT,
        [wire.GOLDEN_KEY] * 5 + [HALF_KEY] * 4 + [UNKNOWN_KEY])]
    results = list(run_mux(tmp_path_factory.mktemp("verify_tool"), messages))
    return list(zip(messages, results, strict=True))


@pytest.fixture(autouse=True)
def fixture_clock(monkeypatch):
    clock = types.SimpleNamespace(time=lambda: NOW)
    monkeypatch.setattr(dns.message, "time", clock)


@pytest.mark.parametrize("library", LIBRARIES)
def test_all_parser_differences_are_documented(corpus, library):
    """Each difference is listed, and each entry is the only explanation for at
    least one message."""
    needed, agreed, unlisted = set(), collections.Counter(), []
    for data, result in corpus:
        theirs = LIBRARIES[library](data)
        if (theirs == ACCEPTED) == (result.cause == ACCEPTED):
            agreed[theirs == ACCEPTED] += 1
            continue
        found = known_differences.explain(library, result.cause, data)
        if len(found) == 1:
            needed.update(found)
        if not found:
            unlisted.append(f"ddns-mux says {result.cause}, {library} says "
                            f"{theirs}: {data.hex()}")
    assert not unlisted, "\n".join(unlisted)
    listed = {d.what for d in DIFFERENCES if library in d.libraries}
    assert listed == needed, f"listed but unused: {listed - needed}"
    assert min(agreed.values()) > COUNT / 10, agreed


def test_documented_rejections_are_enforced(corpus):
    """No message is accepted that DIFFERENCES lists as rejected."""
    for data, result in corpus:
        if result.cause == ACCEPTED:
            msg = known_differences.try_parse(data)
            found = [d.what for d in DIFFERENCES if d.is_refusal_of(msg)]
            assert not found, f"{found}: {data.hex()}"


def signer(data):
    owner = wire.parse(data).tsig.owner.lower()
    return {wire.name(key.name): key for key in KEYS}[owner]


def test_mac_verification_agrees_with_other_libraries(corpus):
    """A request that is accepted or gets a signed response has a valid MAC, and
    one that gets BADSIG does not. Each signed response verifies with the
    request's MAC."""
    seen = collections.Counter()
    for data, result in corpus:
        response = wire.parse(result.response).tsig if result.response else None
        if result.cause == "bad_sig":
            if wire.parse(data).tsig.error > 4095:
                continue  # out of range for dnspython
            assert not oracle.dnspython_verifies(data, signer(data)), (
                data.hex())
            assert response.mac == b"" and response.error == wire.BADSIG
        elif response and response.mac:
            key = signer(data)
            assert oracle.dnspython_verifies(data, key), data.hex()
            oracle.check_mac(result.response, key, wire.request_mac(data))
        else:
            assert result.cause != ACCEPTED
            continue
        seen[result.cause] += 1
    assert seen.keys() > {ACCEPTED, "bad_sig", "bad_time", "bad_trunc",
                          "malformed", "bad_record", "unknown_zone",
                          "out_of_zone"}, seen


def same_records(copy, data):
    """Checks that both messages have the same records. Returns the number of
    libraries that could parse the client's RDATA."""
    known = 0
    for records in oracle.RECORDS:
        try:
            want = records(data)
        except dns.exception.DNSException:
            continue
        assert records(copy) == want, f"{records.__name__}: {data.hex()}"
        known += 1
    return known


def test_forwarded_updates_verify_and_keep_their_records(corpus):
    """Each forwarded update verifies with its target's key."""
    known = collections.Counter()
    for data, result in corpus:
        if result.cause != ACCEPTED:
            assert not result.forwarded
            continue
        msg = wire.parse(data)
        for copy, key in zip(result.forwarded, TARGET_KEYS, strict=True):
            assert copy[4:10] == data[4:10] and copy[12:].startswith(
                data[12:msg.additional_start])
            assert oracle.dnspython_verifies(copy, key), data.hex()
            if run_ldns(data) == ACCEPTED:  # else in DIFFERENCES
                oracle.check_mac(copy, key)
            known[same_records(copy, data)] += 1
    assert known[2] > COUNT / 10 and known[2] > 10 * known[0], known
