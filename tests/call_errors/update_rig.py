# SPDX-License-Identifier: ISC
"""A ddns-mux that serves updates while the injector makes its calls fail."""
import contextlib
import os
import time

from harness import wire
from harness.mux import LONG_DEADLINE, Mux
from harness.scripted import fake
from harness.wait import wait_for
from harness.wire.client import Closed, Tcp, Udp
from harness.wire.expect import SIGNED, check
from harness.wire.updates import update
from injector import REPORTS, WORKER, shared

TIMEOUT_S = 20.0
SCENARIOS = {
    "udp to udp": (Udp, "udp"),
    "udp to tcp": (Udp, "tcp"),
    "tcp to tcp": (Tcp, "udp"),
}


class UpdateRig:
    """One worker, one target, and updates one at a time. An update may have to
    wait for the recovery from an injected failure."""

    def __init__(self, injector, scenario, **target_settings):
        self.target_settings = target_settings
        self.connect, self.transport = SCENARIOS[scenario]
        self.injector, self.serial = injector, 0

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.control, env = stack.enter_context(shared(self.injector))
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
