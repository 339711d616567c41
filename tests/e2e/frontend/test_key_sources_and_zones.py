# SPDX-License-Identifier: ISC
"""The settings "sources" and "zones" of a client key, over UDP."""
import pytest

from harness import wire
from harness.scripted import cases
from harness.wire import NOTAUTH, REFUSED, golden, message, sign
from harness.wire.expect import BARE, SIGNED, check

pytestmark = pytest.mark.protocol


@pytest.fixture(scope="module", name="env")
def fixture_env():
    with cases.serve() as env:
        yield env


ZONES = {
    "other.test": SIGNED(), "a.OTHER.test": SIGNED(),
    b"\x09a\1.other\xff\x05other\x04test\0": SIGNED(),
    "another.test": SIGNED(REFUSED), "a.another.test": SIGNED(REFUSED),
    "example.test": SIGNED(REFUSED), "evilother.test": SIGNED(NOTAUTH),
    b"\x07a.other\x04test\0": SIGNED(NOTAUTH), "test": SIGNED(NOTAUTH),
    "": SIGNED(NOTAUTH), "other.test.evil": SIGNED(NOTAUTH)}


@pytest.mark.parametrize("zone", ZONES, ids=ascii)
def test_key_is_restricted_to_its_zones(env, zone):
    """Zones match on label boundaries, over UDP and TCP."""
    env.target.reset()
    for make in (env.mux.udp_client, env.mux.tcp_client):
        request = sign(message(zone=zone), cases.OTHER_KEY)
        with make() as client:
            check(client.exchange(request), request, ZONES[zone],
                  cases.OTHER_KEY)


def test_source_allowed_by_no_key_is_not_parsed(start, targets):
    one, = targets("one")
    daemon = start([one], [wire.GOLDEN_KEY.config(sources=["127.0.0.9"])])
    with daemon.udp_client() as client:
        for request in (sign(golden()), golden(), sign(golden()) + b"x"):
            check(client.exchange(request), request, BARE(REFUSED, zone=False))
    assert not one.received


def test_allowed_source_is_accepted(env):
    case = cases.Case("source", lambda: sign(golden(), cases.NEAR_KEY),
                      SIGNED(),
                      cases.NEAR_KEY)
    cases.run_case(env, case, source="127.0.0.9")
