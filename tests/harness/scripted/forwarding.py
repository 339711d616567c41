# SPDX-License-Identifier: ISC
"""Sends updates through ddns-mux to scripted targets, and follows the health
of those targets."""
import contextlib
import re
import types

from harness import wire
from harness.mux import ENDLESS_MS, NO_RATE_LIMIT, Mux
from harness.scripted.fake import FakeTarget
from harness.wait import wait_for
from harness.wire import ANY, NOERROR, kea_updates, message, rr, sign
from harness.wire.expect import SIGNED, check
from harness.wire.updates import _owners

DOWN = r"target {}: down(.*)"
UP = r"target {}: up"


@contextlib.contextmanager
def udp_env(timeout_s):
    """Yields an environment with one UDP target and a mux that never times out.
    Its member short_timeout has a second mux, which times out after
    timeout_s."""
    with contextlib.ExitStack() as stack:
        one = stack.enter_context(FakeTarget("one"))

        def make_env(timeout_ms):
            daemon = stack.enter_context(Mux(
                [one.config(timeout_ms=timeout_ms, transport="udp")],
                unconfirmed="servfail", **NO_RATE_LIMIT))
            return types.SimpleNamespace(
                mux=daemon, one=one,
                client=stack.enter_context(daemon.udp_client()))
        env = make_env(ENDLESS_MS)
        env.short_timeout = make_env(int(timeout_s * 1000))
        yield env


def wait_up(client):
    """Waits until updates are forwarded again after a target was down. Scripted
    targets treat the message as a probe. Failures must not be silent."""
    def is_forwarded():
        request = sign(message(
            prereqs=[rr(f"{next(_owners)}.{wire.ZONE}", ANY, wire.NONE, 0)]))
        return wire.parse(client.exchange(request)).rcode == wire.NOERROR
    wait_for(is_forwarded, "the target stays down")


def exchange(env, request, behaviour, want, forwarded=1):
    """Asserts that there is exactly one response, matching want. Waits for the
    given number of forwarded updates, and returns them."""
    env.one.reset(behaviour)
    wait_up(env.client)
    check(env.client.exchange(request), request, want)
    assert env.client.pending() == [], "more than one response"
    return env.one.wait(forwarded)


def send_logged(daemon, client, kind="add", code=NOERROR):
    """Sends an update and checks its RCODE. Returns its log line, which is
    written once all targets have finished."""
    start = daemon.mark()
    request = kea_updates.fresh(kind)
    check(client.exchange(request), request, SIGNED(code))
    return daemon.wait_update(client, start=start)


def count(daemon, pattern, label):
    """Returns the number of log lines that match DOWN or UP for a target."""
    return sum(bool(re.search(pattern.format(label), line))
               for line in daemon.log.lines)
