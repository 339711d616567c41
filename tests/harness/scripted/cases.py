# SPDX-License-Identifier: ISC
"""Table-driven cases: a request, the expected response, and the expected number
of forwarded updates.

One ddns-mux with one worker and one target serves a whole table. A single
worker sends immediate responses in order, so a probe after a request proves
that no further response is coming."""
import contextlib
import dataclasses
import types

from harness import mux, wire
from harness.scripted import fake
from harness.wire import HALF_KEY, oracle
from harness.wire.expect import Response, check

LONG_ZONE = wire.long_name(255, "long.test")
LONG_KEY = wire.Key(wire.long_name(255, "key.test"), b"L" * 64, "hmac-sha512")
ZONE_KEY = wire.Key("example.test.", b"Z" * 32)  # named like the zone
OTHER_KEY = wire.Key("other.example.", b"O" * 32)  # only other.test
NEAR_KEY = wire.Key("near.example.", b"N" * 32)  # only from 127.0.0.9
TARGET_ZONES = ["example.test", "other.test", "another.test", "long.test"]


@dataclasses.dataclass(frozen=True)
class Case:
    ident: str
    make: object  # the request, or a function that returns it
    want: object
    key: wire.Key = wire.GOLDEN_KEY
    forwarded: int = None  # None: one for a signed NOERROR, else none

    @property
    def expected_forwarded(self):
        if self.forwarded is not None:
            return self.forwarded
        want = self.want
        return int(isinstance(want, Response) and want.rcode == wire.NOERROR
                   and want.kind == "signed" and want.ext_rcode == 0)


def table(*cases):
    """Builds cases from (ident, make, want[, key[, forwarded]]) tuples."""
    return [Case(*case) for case in cases]


def idents(cases):
    return [case.ident for case in cases]


def algorithm_keys():
    """Returns a key for each algorithm, including the truncated ones."""
    names = ["hmac-md5", *wire.ALGORITHMS]
    names.remove(wire.LONG_NAMES["hmac-md5"])
    return {name: wire.Key(f"{name}.keys.example.", bytes(range(64)), name)
            for name in names}


@contextlib.contextmanager
def serve(**settings):
    """Runs a mux and a target for a test module, which may run under
    valgrind and be too slow for the default deadline."""
    keys = [wire.GOLDEN_KEY, ZONE_KEY, LONG_KEY,
            OTHER_KEY.config(zones=["other.test"]),
            NEAR_KEY.config(sources=["127.0.0.9"]),
            *algorithm_keys().values()]
    half = HALF_KEY.config()
    half["algorithm"] = "hmac-sha256-128"
    with fake.FakeTarget("one") as target:
        group = target.config(zones=TARGET_ZONES)
        with mux.Mux([group], [*keys, half], **mux.NO_DEADLINE,
                     **mux.NO_RATE_LIMIT, **settings) as daemon:
            yield types.SimpleNamespace(mux=daemon, target=target)


def forwarded_to(target):
    """Returns the updates that the target received, without duplicates."""
    return list({r.data: r for r in target.received
                 if not r.is_probe}.values())


def same_update(copy, request):
    msg = wire.parse(request)
    assert copy.body == request[4:10] + request[12:msg.additional_start], (
        "the forwarded update differs from the request")
    oracle.check_forwarded(copy.data, copy.target.key, request)


def run_case(env, case, source=None):
    """Runs a case; returns the response and the forwarded updates."""
    env.target.reset()
    request = case.make() if callable(case.make) else case.make
    with env.mux.udp_client(source=source) as client:
        if case.expected_forwarded:
            response = client.exchange(request)
        else:
            response = client.exchange_now(request)
        check_or_dropped(response, request, case)
        probe = wire.sign(
            wire.golden(updates=[wire.address("probe.example.test")]))
        check(client.exchange(probe), probe, Response(wire.NOERROR, "signed"))
    *forwarded, last = forwarded_to(env.target)
    assert last.owner == "probe"
    assert len(forwarded) == case.expected_forwarded, "forwarded updates"
    for copy in forwarded:
        same_update(copy, request)
    return response, forwarded


def check_or_dropped(response, request, case):
    if case.want is None:
        assert response is None, "unexpected response"
    else:
        check(response, request, case.want, case.key)
