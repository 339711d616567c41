# SPDX-License-Identifier: ISC
"""Whichever call fails during an update, the client gets a correct response or
none, and the next update succeeds."""
import contextlib
import errno
import os
import time

import pytest

import fake
import needs
import wire
from client import Closed, Tcp, Udp
from daemon_util import update, wait_for
from expect import SIGNED, check
from injector import (ERRORS, MAIN_THREAD, REPORTS, TARGET_THREAD, WORKER, Call,
                      calls_of, each, shared)
from mux import LONG_DEADLINE, SHORT_MS, Mux

TIMEOUT_S = 20.0
N_MAX = 100
SCENARIOS = {
    "udp to udp": (Udp, "udp"),
    "udp to tcp": (Udp, "tcp"),
    "tcp to tcp": (Tcp, "udp"),
}


class Rig:
    """One worker, one target, and updates one at a time. An update may have to
    wait for the recovery from an injected failure."""

    def __init__(self, shim, scenario, **target_settings):
        self.target_settings = target_settings
        self.connect, self.transport = SCENARIOS[scenario]
        self.shim, self.serial = shim, 0

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.control, env = stack.enter_context(shared(self.shim))
            self.one = stack.enter_context(fake.FakeTarget("one"))
            group = self.one.config(transport=self.transport,
                                    **self.target_settings)
            self.mux = stack.enter_context(Mux(
                [group], popen=dict(env=env), unconfirmed="servfail",
                **LONG_DEADLINE))
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *exc):
        self.control.n = 0
        self.stack.__exit__(*exc)
        if exc[0] is None:
            self.check_log()

    def check_log(self):
        text = "\n".join(self.mux.log.lines)
        assert not any(r in text for r in REPORTS), text[-4000:]
        assert "exited with status" not in text, text[-4000:]
        assert self.control.bad_closes == 0, "invalid close()"

    def server(self):
        return self.mux.udp if self.connect is Udp else self.mux.tcp

    def request(self):
        self.serial += 1
        return update(f"h{self.serial}")

    def has_arrived(self, owner):
        return any(r.owner == owner for r in self.one.received)

    def exchange(self, request):
        """Returns the response, or None if an injected failure lost it."""
        deadline = time.monotonic() + TIMEOUT_S
        with contextlib.suppress(Closed), self.connect(self.server()) as client:
            client.send(request)
            while time.monotonic() < deadline:
                if response := client.receive(0.3):
                    return response
                if self.control.has_failed:
                    return None
        assert self.control.has_failed, "no response, but no call failed"
        return None

    def serve(self):
        self.one.disconnect()  # so that the update needs a new connection
        self.serve_next()

    def serve_next(self):
        request = self.request()
        response = self.exchange(request)
        rcode = None if response is None else wire.parse(response).rcode
        if rcode == wire.NOERROR or not self.control.has_failed:
            check(response, request, SIGNED())
            assert self.has_arrived(f"h{self.serial}"), "false NOERROR"
        else:
            assert rcode in (None, wire.SERVFAIL), rcode

    def is_up(self):
        """True if updates succeed. A target stays down until it is probed."""
        response = self.exchange(self.request())
        return wire.parse(response).rcode == wire.NOERROR

    def serve_normally(self):
        """Checks an update without failures. Does not disconnect first: if a
        new connection closes before its first response, the mux does not
        retry."""
        self.control.n = self.control.has_failed = 0
        self.serve_next()

    def recover(self):
        """A failure may have marked the target down until the next probe."""
        self.control.n = self.control.has_failed = 0
        wait_for(self.is_up, "the target stays down")
        self.serve_normally()

    def descriptors(self):
        """Returns the number of the worker's open descriptors."""
        return len(os.listdir(f"/proc/{self.control.pid[WORKER]}/fd"))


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
def test_no_failure_causes_a_wrong_response(shim, scenario, thread):
    with Rig(shim, scenario) as rig:
        rig.serve_normally()
        before = rig.descriptors()
        assert every_call(rig, thread) > 15
        # Allow for another target socket and recently closed clients.
        assert rig.descriptors() <= before + 4, "descriptor leak"


@pytest.mark.parametrize("scenario", SCENARIOS)
@pytest.mark.parametrize("thread", [MAIN_THREAD, TARGET_THREAD],
                         ids=["main-thread", "target-thread"])
def test_first_update_survives_any_failure(shim, scenario, thread):
    """Uses a new daemon per call, to cover one-time initialisation. Does not
    disconnect, because a health check may be in flight."""
    with Rig(shim, scenario) as rig:
        rig.control.arm(Call(WORKER, "memory", 0, 0, thread),
                        reset_counts=True)
        rig.serve_next()
        calls = calls_of(rig.control, WORKER, thread=thread)

    def attempt(call):
        with Rig(shim, scenario) as rig:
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
def test_transient_send_error_is_retried(shim, scenario, function, error):
    with Rig(shim, scenario) as rig:
        serve_despite(rig, Call(WORKER, function, 1, error, TARGET_THREAD))


def test_broken_connection_is_retried_immediately(shim):
    """After EPIPE, the update is resent on a new connection without waiting for
    another event."""
    with Rig(shim, "udp to tcp") as rig:
        serve_despite(rig,
                      Call(WORKER, "send", 1, errno.EPIPE, TARGET_THREAD))


@pytest.mark.parametrize("error", [errno.EMFILE, errno.ENFILE, errno.ENOMEM,
                                   errno.ENOBUFS], ids=errno.errorcode.get)
def test_accept_backs_off(shim, error):
    """accept() is retried at most ten times a second; UDP is still served."""
    with Rig(shim, "udp to udp") as rig:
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


def test_forged_response_is_never_accepted(shim):
    with Rig(shim, "udp to udp", timeout_ms=SHORT_MS) as rig:
        rig.serve_normally()
        rig.one.reset(fake.custom_reply(key=fake.FOREIGN_KEY))
        for _ in n_failing(rig, TARGET_THREAD):
            response = rig.exchange(rig.request())
            assert (response is None
                    or wire.parse(response).rcode == wire.SERVFAIL)
        rig.one.reset()
        rig.recover()


def test_forged_update_is_never_forwarded(shim):
    with Rig(shim, "udp to udp") as rig:
        rig.serve_normally()
        rig.one.reset()
        for _ in n_failing(rig, MAIN_THREAD):
            forged = wire.sign(wire.golden(), mac=lambda m: bytes(len(m)))
            response = rig.exchange(forged)
            assert (response is None
                    or wire.parse(response).rcode == wire.NOTAUTH)
        assert not rig.one.received
        rig.serve_normally()
