# SPDX-License-Identifier: ISC
"""Reads the counters of a running ddns-mux from its log."""
import collections
import re
import signal

from harness.wait import wait_for


def counters(daemon):
    """Returns the workers' counters, which may lag by up to a second."""
    mark = daemon.mark()
    daemon.process.send_signal(signal.SIGUSR1)
    line = daemon.wait_log("parent: .*statistics:(.*)", start=mark)
    found = re.findall(r"(\w+)=(\d+)", line[1])
    return collections.Counter({name: int(value) for name, value in found})


def wait_for_counters(daemon, condition):
    """Waits until the counters satisfy condition, and returns them."""
    def poll():
        found = counters(daemon)
        return found if condition(found) else None
    return wait_for(poll, "unexpected counter values")
