# SPDX-License-Identifier: ISC
"""Waiting for a condition, which the tests do instead of sleeping."""
import math
import time

# Timeout for expected events; generous, because the host may be busy. Timing
# checks and checks for silence use their own timeouts.
TIMEOUT_S = 30.0
# The pause between polls grows, because many conditions run a program.
POLL_S, POLL_MAX_S, POLL_GROWTH = 0.01, 0.1, 1.1


def remaining(deadline):
    return max(0.0, deadline - time.monotonic())


def wait_for(condition, failure, timeout=TIMEOUT_S):
    """Polls until condition() is true, and returns its value. After timeout
    seconds, fails the test with the text failure."""
    deadline, pause_s = time.monotonic() + timeout, POLL_S
    while not (found := condition()):
        assert time.monotonic() < deadline, f"after {timeout} s: {failure}"
        time.sleep(pause_s)  # there is no event to wait for
        pause_s = min(POLL_GROWTH * pause_s, POLL_MAX_S)
    return found


def eventually(observe, expected):
    """Polls, at growing intervals, until observe() returns that value. For a
    set, the time limit starts again whenever it is closer than ever before."""
    deadline, pause = time.monotonic() + 2 * TIMEOUT_S, 0.02
    fewest = math.inf
    while (found := observe()) != expected:
        if isinstance(found, set) and len(found ^ expected) < fewest:
            fewest = len(found ^ expected)
            deadline = time.monotonic() + 2 * TIMEOUT_S
        assert time.monotonic() < deadline, (
            sorted(found ^ expected)[:20] if isinstance(found, set) else found)
        time.sleep(pause)
        pause = min(2 * pause, 0.3)
