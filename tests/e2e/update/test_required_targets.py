# SPDX-License-Identifier: ISC
"""An update is forwarded only if enough of its targets are up to confirm it."""
import pytest

from harness.scripted import fake
from harness.scripted.fake import no_timeout
from harness.scripted.forwarding import DOWN, send_logged
from harness.wire import NOERROR, SERVFAIL, kea_updates
from harness.wire.expect import SIGNED, expect_all
from harness.wire.updates import update


@pytest.mark.parametrize("strategy,up,code", [
    ("all", 2, SERVFAIL), ("available", 1, NOERROR), ("available", 0, SERVFAIL),
    ("any", 1, NOERROR), ("any", 0, SERVFAIL), (2, 2, NOERROR),
    (2, 1, SERVFAIL)])
def test_forwarded_only_if_enough_targets_are_up(start, targets, strategy, up,
                                                 code):
    running = targets(*"abc"[:up])
    closed = targets(*"abc"[up:], udp=False, tcp=False)
    daemon = start(no_timeout(running + closed), require_confirmation=strategy)
    for target in closed:
        daemon.wait_log(DOWN.format(target.label))
    with daemon.tcp_client() as client:
        expect_all(client, [update()], SIGNED(code))
    daemon.stop()
    assert [len(t.received) for t in running] == [int(code == NOERROR)] * up


def test_default_requires_every_enabled_target(start, targets, stack):
    one, = targets("one")
    daemon = start([one, stack.enter_context(fake.closed("two"))],
                   control_socket=True, unconfirmed="servfail")
    daemon.wait_log(DOWN.format("two"))
    with daemon.udp_client() as client:
        assert "one=not-sent" in send_logged(daemon, client, code=SERVFAIL)
        daemon.wait_log("warning: .*ddns-muxctl disable TARGET")
        daemon.ctl("disable", "two")
        assert "one=NOERROR" in send_logged(daemon, client)


def test_all_ignores_a_down_target_of_another_zone(start, targets, stack):
    one, = targets("one")
    two = stack.enter_context(fake.closed("two"))
    daemon = start([one, two.config(zones=[kea_updates.REVERSE])])
    daemon.wait_log(DOWN.format("two"))
    with daemon.udp_client() as client:
        send_logged(daemon, client)
