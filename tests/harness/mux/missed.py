# SPDX-License-Identifier: ISC
"""Reads the numbers of updates that targets have missed outside sync_zones."""
import json

from harness.wait import eventually


def missed(daemon):
    """Returns a number for each target."""
    found = json.loads(daemon.ctl("status", "--json", status=None))
    return [target["missed_updates"] for target in found["targets"]]


def wait_missed(daemon, expected):
    """A worker reports a miss only after the client has its response."""
    eventually(lambda: missed(daemon), expected)
