# SPDX-License-Identifier: ISC
"""A key whose algorithm has a truncated MAC, such as hmac-sha256-128."""
import dataclasses

import pytest

from harness import wire
from harness.wire import golden, sign
from harness.wire.expect import SIGNED, check

pytestmark = pytest.mark.protocol
CERTBOT = wire.Key("certbot.example.", b"C" * 32)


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
