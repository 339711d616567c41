# SPDX-License-Identifier: ISC
"""Tests the status against what really happens: reads it, and then sends an
update for each key and zone. The order matters, because an update can correct a
wrong status."""
import concurrent.futures
import itertools
import time

from harness.wait import TIMEOUT_S

LABEL = "status-check"  # of the name that is updated
STATUS_POLL_S = 0.1
_numbers = itertools.count()


def change():
    """Returns an update that a server has to store, for make_update().
    A server with a full disk confirms any update that changes nothing."""
    return f"delete {LABEL} TXT", f"add {LABEL} 60 TXT {next(_numbers)}"


def disagreement(report, results):
    """Returns how "status --json" contradicts the results, or None. results
    maps (key, zone), both absolute, to whether the update was confirmed."""
    failed = {pair for pair, is_confirmed in results.items()
              if not is_confirmed}
    if failed == set(results):
        states = ["down"]
    else:
        states = ["failing"] if failed else ["OK", "degraded"]
    named = {(row["key"], row["zone"]) for row in report.get("blocked", ())}
    if report["state"] in states and named == failed:
        return None
    return f"updates of {sorted(failed)} fail, but the status is {report}"


def verify_state(read_status, send, pairs, state):
    """Waits until the daemon reaches a state by itself, and verifies it.
    send(key, zone) returns whether an update is confirmed."""
    deadline = time.monotonic() + TIMEOUT_S
    while not is_settled(report := read_status(), state):
        assert time.monotonic() < deadline, f"not {state}: {report}"
        time.sleep(STATUS_POLL_S)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = dict(zip(pairs, pool.map(lambda pair: send(*pair), pairs)))
    assert not disagreement(report, results), disagreement(report, results)
    return report


def is_settled(report, *states):
    return report["state"] in states and all(
        row["state"] != "checking"
        for row in report["targets"] + report["zones"])
