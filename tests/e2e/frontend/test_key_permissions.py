# SPDX-License-Identifier: ISC
"""The names and types that a client key may change."""
import pytest

from harness import wire
from harness.mux.control_client import ctl_json
from harness.wait import wait_for
from harness.wire import ANY, REFUSED, ZONE, address, golden, rr, sign
from harness.wire.expect import SIGNED, check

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
    daemon = start([one], [key], control_socket=True)
    with daemon.udp_client() as client:
        check(client.exchange_now(request), request, SIGNED(REFUSED), CERTBOT)
        daemon.wait_log(rf"warning: client .* key={CERTBOT.name} "
                        rf"zone={ZONE}\. (address=\S+ )?"
                        rf"name=\S*{ZONE}\. type=\w+: .*"
                        rf'REFUSED .*; check "{setting}"')
        wait_for(lambda: ctl_json(daemon, "status", status=None)["problems"],
                 "the status has no problem")
        assert "_acme" not in daemon.ctl("status", status=None)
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
