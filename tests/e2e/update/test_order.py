# SPDX-License-Identifier: ISC
"""Each target gets the updates of a name in their order."""
import pytest

from harness.mux import ENDLESS_MS, NO_DEADLINE
from harness.scripted.fake import Gate, no_timeout
from harness.wire.expect import SIGNED, expect_all
from harness.wire.updates import numbered, numbers


@pytest.mark.parametrize("transport", ["udp", "tcp"])
@pytest.mark.parametrize("strategy", ["available", "any"])
def test_slow_target_gets_a_name_in_order(start, targets, strategy, transport):
    """One update at a time, while the clients and other names proceed."""
    gate = Gate()
    quick, slow = targets("quick") + targets("slow", default=gate)
    daemon = start([quick, slow.config(timeout_ms=ENDLESS_MS,
                                       transport=transport)],
                   require_confirmation=strategy)
    with daemon.udp_client() as client:
        for number, label in enumerate(["host", "HOST", "host", "other"], 1):
            expect_all(client, [numbered(number, label)], SIGNED())
    assert numbers(quick.received) == [1, 2, 3, 4]
    for expected in [1, 4], [2], [3]:
        assert numbers(gate.wait(len(expected))) == expected
        gate.open()


def test_update_of_two_names_is_not_overtaken(start, targets):
    """While it waits for one name, it keeps its position for the other."""
    gate = Gate()
    one, = targets("one", default=gate)
    daemon = start(no_timeout([one]), **NO_DEADLINE)
    with daemon.udp_client() as client:
        for number, labels in enumerate(["a", "ab", "b", "c"], 1):
            client.send(numbered(number, *labels))
        for expected in [1, 4], [2], [3]:
            assert numbers(gate.wait(len(expected))) == expected
            gate.open()
