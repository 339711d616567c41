# SPDX-License-Identifier: ISC
"""Whichever call fails during a pass, or during an update of a synced zone,
no record is lost and the targets converge."""
import contextlib
import itertools

import pytest

from harness import wire
from harness.host import needs
from harness.mux import LONG_DEADLINE, Mux
from harness.scripted.authority import ZoneServer
from injector import ERRORS, MAIN_THREAD, TARGET_THREAD, WORKER, Call, shared
from update_rig import UpdateRig

SYNC_THREAD = TARGET_THREAD + 2


class SyncedRig(UpdateRig):
    """One worker, and two targets of a synced zone."""

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.control, env = stack.enter_context(shared(self.injector))
            self.servers = [stack.enter_context(ZoneServer(label, [wire.ZONE]))
                            for label in ("t0", "t1")]
            self.mux = stack.enter_context(Mux(
                self.servers, popen=dict(env=env), unconfirmed="servfail",
                sync_zones=[wire.ZONE], control_socket=True, **LONG_DEADLINE))
            self.converged()
            self.stack = stack.pop_all()
        return self

    def has_arrived(self, owner):
        return all(any(line.startswith(f"{owner}.") for line in s.content())
                   for s in self.servers)

    def converged(self):
        """Runs a pass, and returns the records that both targets have."""
        self.mux.ctl("wait")
        one, two = (s.content(metadata=True) for s in self.servers)
        assert one == two
        return one

    def failures(self, thread, action):
        """Runs the action with each of the thread's calls failing in turn.
        Returns the functions that were reached."""
        self.control.arm(Call(WORKER, "memory", 0, 0, thread),
                         reset_counts=True)
        action()
        reached = set()
        for function in self.control.counts(WORKER):
            # A worker exits by design if the pipe from its parent is broken.
            error = ERRORS[function][0 if function == "read" else -1]
            for n in itertools.count(1):
                call = Call(WORKER, function, n, error, thread)
                print(call)
                self.control.arm(call, reset_counts=True)
                action()
                if not self.control.has_failed:
                    break
                reached.add(function)
        self.control.n = 0
        return reached


@needs.ptrace  # to count the worker's descriptors
def test_pass_repairs_a_restored_target(injector):
    with SyncedRig(injector, "udp to udp") as rig:
        restored = rig.servers[1]
        rig.serve_normally()
        backup = dict(restored.zones)
        rig.serve_normally()
        expected, before = rig.converged(), rig.descriptors()

        def restore():
            restored.zones = dict(backup)
            assert rig.converged() == expected

        assert rig.failures(SYNC_THREAD, restore) >= {
            "memory", "foreign", "socket", "connect", "send", "recv"}
        assert rig.descriptors() <= before + 2, "descriptor leak"


@pytest.mark.parametrize("thread", [MAIN_THREAD, TARGET_THREAD],
                         ids=["main-thread", "target-thread"])
def test_acknowledged_update_is_on_both_targets(injector, thread):
    with SyncedRig(injector, "udp to udp") as rig:
        def serve():
            rig.serve_next()
            has_failed = rig.control.has_failed
            rig.recover()
            rig.control.has_failed = has_failed

        assert rig.failures(thread, serve) >= {"foreign", "poll"}
        rig.converged()
