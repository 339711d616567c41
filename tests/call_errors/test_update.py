# SPDX-License-Identifier: ISC
"""Whichever call fails during an update, the client gets a correct response or
none, and the next update succeeds."""
import errno
import time

import pytest

from harness import wire
from harness.host import needs
from harness.mux import SHORT_MS
from harness.scripted import fake
from harness.wire.client import Tcp
from harness.wire.expect import SIGNED, check
from injector import (ERRORS, MAIN_THREAD, TARGET_THREAD, WORKER, Call,
                      calls_of, each)
from update_rig import SCENARIOS, UpdateRig

N_MAX = 100


def every_call(rig, thread):
    """Injects every error into every call; returns the number of failures."""
    reached = 0
    for function, errors in ERRORS.items():
        for error in errors:
            for n in range(1, N_MAX):
                call = Call(WORKER, function, n, error, thread)
                try:
                    rig.control.arm(call, reset_counts=True)
                    rig.serve()
                    if not rig.control.has_failed:
                        break
                    reached += 1
                    rig.recover()
                except BaseException as cause:
                    raise AssertionError(f"{call}\n{cause!r}\n"
                                         + rig.mux.log.tail(20)) from cause
    return reached


@needs.ptrace  # to count the worker's descriptors
@pytest.mark.parametrize("scenario", SCENARIOS)
@pytest.mark.parametrize("thread", [MAIN_THREAD, TARGET_THREAD],
                         ids=["main-thread", "target-thread"])
def test_no_failure_causes_a_wrong_response(injector, scenario, thread):
    with UpdateRig(injector, scenario) as rig:
        rig.serve_normally()
        before = rig.descriptors()
        assert every_call(rig, thread) > 15
        # Allow for another target socket and recently closed clients.
        assert rig.descriptors() <= before + 4, "descriptor leak"


@pytest.mark.parametrize("scenario", SCENARIOS)
@pytest.mark.parametrize("thread", [MAIN_THREAD, TARGET_THREAD],
                         ids=["main-thread", "target-thread"])
def test_first_update_survives_any_failure(injector, scenario, thread):
    """Uses a new daemon per call, to cover one-time initialisation. Does not
    disconnect, because a health check may be in flight."""
    with UpdateRig(injector, scenario) as rig:
        rig.control.arm(Call(WORKER, "memory", 0, 0, thread),
                        reset_counts=True)
        rig.serve_next()
        calls = calls_of(rig.control, WORKER, thread=thread)

    def attempt(call):
        with UpdateRig(injector, scenario) as rig:
            rig.control.arm(call, reset_counts=True)
            rig.serve_next()
            has_failed = rig.control.has_failed
            rig.recover()
            return has_failed
    # The counted calls may include those of a health check.
    each(attempt, calls, min_reached=0.5)


def serve_despite(rig, call):
    """Asserts that an update succeeds although call fails."""
    request = rig.request()
    rig.control.arm(call, reset_counts=True)
    with rig.connect(rig.server()) as client:
        check(client.exchange(request), request, SIGNED())
    assert rig.control.has_failed


@pytest.mark.parametrize("scenario, function", [
    ("udp to udp", "sendmsg"), ("udp to tcp", "send")])
@pytest.mark.parametrize("error", [errno.EAGAIN, errno.EINTR, errno.ENOBUFS,
                                   errno.ENOMEM], ids=errno.errorcode.get)
def test_transient_send_error_is_retried(injector, scenario, function, error):
    with UpdateRig(injector, scenario) as rig:
        serve_despite(rig, Call(WORKER, function, 1, error, TARGET_THREAD))


def test_broken_connection_is_retried_immediately(injector):
    """After EPIPE, the update is resent on a new connection without waiting for
    another event."""
    with UpdateRig(injector, "udp to tcp") as rig:
        serve_despite(rig,
                      Call(WORKER, "send", 1, errno.EPIPE, TARGET_THREAD))


@pytest.mark.parametrize("error", [errno.EMFILE, errno.ENFILE, errno.ENOMEM,
                                   errno.ENOBUFS], ids=errno.errorcode.get)
def test_accept_backs_off(injector, error):
    """accept() is retried at most ten times a second; UDP is still served."""
    with UpdateRig(injector, "udp to udp") as rig:
        rig.control.is_persistent = 1
        started = time.monotonic()
        rig.control.arm(Call(WORKER, "accept", 1, error),
                        reset_counts=True)
        with Tcp(rig.mux.tcp) as waiting:
            for _ in range(50):
                rig.serve()
            tries = rig.control.counts(WORKER)["accept"]
            assert 1 <= tries <= 2 + (time.monotonic() - started) * 10
            rig.control.n = 0
            assert waiting.pending() == []


def n_failing(rig, thread):
    """Fails libcrypto's allocation n = 1, 2, ... until one is not reached."""
    for n in range(1, N_MAX):
        rig.control.arm(Call(WORKER, "foreign", n, errno.ENOMEM, thread),
                        reset_counts=True)
        yield n
        if not rig.control.has_failed:
            break
    assert n > 1, "libcrypto made no allocation"


def test_forged_response_is_never_accepted(injector):
    with UpdateRig(injector, "udp to udp", timeout_ms=SHORT_MS) as rig:
        rig.serve_normally()
        rig.one.reset(fake.custom_reply(key=fake.FOREIGN_KEY))
        for _ in n_failing(rig, TARGET_THREAD):
            response = rig.exchange(rig.request())
            assert (response is None
                    or wire.parse(response).rcode == wire.SERVFAIL)
        rig.one.reset()
        rig.recover()


def test_forged_update_is_never_forwarded(injector):
    with UpdateRig(injector, "udp to udp") as rig:
        rig.serve_normally()
        rig.one.reset()
        for _ in n_failing(rig, MAIN_THREAD):
            forged = wire.sign(wire.golden(), mac=lambda m: bytes(len(m)))
            response = rig.exchange(forged)
            assert (response is None
                    or wire.parse(response).rcode == wire.NOTAUTH)
        assert not rig.one.received
        rig.serve_normally()
