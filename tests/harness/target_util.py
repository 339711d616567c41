# SPDX-License-Identifier: ISC
"""Helpers for tests of ddns-mux as a client of scripted targets."""
import contextlib
import itertools
import re
import socket
import types

import kea_updates
import wire
from daemon_util import wait_for
from expect import SIGNED, check, check_all
from fake import FakeTarget
from mux import ENDLESS_MS, NO_RATE_LIMIT, Mux
from wire import ANY, NOERROR, SERVFAIL, address, golden, message, rr, sign

H1 = "h1." + wire.ZONE
FAILED = SIGNED(SERVFAIL)

DOWN = r"target {}: down(.*)"
UP = r"target {}: up"
AVAILABLE = dict(require_confirmation="available")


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


_owners = (f"n{i}" for i in itertools.count())


def update(owner=None, prereqs=(), ident=None, **overrides):
    """Returns an update, by default of a new name, so it waits for no other."""
    owner = owner or next(_owners)
    return sign(golden(ident=ident, prereqs=prereqs,
                       updates=[address(f"{owner}.{wire.ZONE}")]), **overrides)


def conditional_update(ident=None, **overrides):
    """Returns an update with a prerequisite, for which any RCODE is valid."""
    owner = next(_owners)
    return update(owner, [rr(f"{owner}.{wire.ZONE}", ANY, ANY, 0)], ident,
                  **overrides)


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


def full_backlog(stack, label):
    """Returns a target with a full listen backlog, so SYNs are dropped."""
    target = FakeTarget(label, tcp=False)
    stack.callback(target.udp.close)
    stack.enter_context(target.listener).listen(0)
    for _ in range(4):
        sock = stack.enter_context(socket.socket())
        sock.setblocking(False)
        sock.connect_ex(("127.0.0.1", target.port))
    return target


def send_logged(daemon, client, kind="add", code=NOERROR):
    """Sends an update and checks its RCODE. Returns its log line, which is
    written once all targets have finished."""
    start = daemon.mark()
    request = kea_updates.fresh(kind)
    check(client.exchange(request), request, SIGNED(code))
    return daemon.wait_update(client, start=start)


def always(target, behaviour):
    """Sets the behaviour for forwarded updates and for probes."""
    target.reset(behaviour)
    target.own_default = behaviour


def count(daemon, pattern, label):
    """Returns the number of log lines that match DOWN or UP for a target."""
    return sum(bool(re.search(pattern.format(label), line))
               for line in daemon.log.lines)


def no_timeout(targets):
    return [target.config(timeout_ms=ENDLESS_MS) for target in targets]


def numbered(number, *labels):
    """An update of these names, recognisable by numbers()."""
    return sign(message(ident=number, updates=[
        address(f"{label}.{wire.ZONE}", number) for label in labels]))


def numbers(requests):
    return [r.msg.updates[0].rdata[-1] for r in requests]


def expect_all(client, requests, want):
    """Sends the requests at once. Each one gets this response."""
    client.send_all(requests)
    check_all(client, requests, want)


def in_several_zones():
    """Updates of enough zones that each of two workers owns some."""
    return [sign(message(ident=i, zone=f"z{i}.test",
                         updates=[address(f"h.z{i}.test")])) for i in range(8)]
