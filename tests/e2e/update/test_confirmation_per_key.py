# SPDX-License-Identifier: ISC
"""A key may have its own require_confirmation and unconfirmed."""
import pytest

from harness import wire
from harness.scripted.fake import drop
from harness.wire import SERVFAIL, ZONE, address, golden, sign
from harness.wire.expect import SIGNED, check

pytestmark = pytest.mark.protocol
CERTBOT = wire.Key("certbot.example.", b"C" * 32)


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
