#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""Compares a primary and a secondary with two independent servers behind
ddns-mux: the time until both servers serve an update, and the number of updates
accepted while the first server is down.

    sh tests/bench/run.sh --secondary [--rounds N] [--other FILE] [KIND ...]
"""
import concurrent.futures
import contextlib
import itertools
import random
import tempfile
import time
from statistics import median
from typing import NamedTuple

import dns.message
import dns.query

from harness.real import FORWARD, HOST
from harness.real.keys import random_key
from harness.real.kinds import BASE_CLASSES
from harness.real.messages import send_update
from harness.real.replication import PAIRS, replicating_pair
from real import parse_args, synced_mux

KEY, MUX_KEY = map(random_key, ("client.", "mux."))
# Updates per round, and the range of their intervals in seconds. The intervals
# are random, so that updates fall anywhere in the period of a server's timers.
# An "idle" interval exceeds BIND's notify-delay, the longest of those timers.
LOADS = {"idle": (3, 5.5, 6.5), "busy": (20, 0, 1)}
OUTAGE_UPDATES = 10
TIMEOUT_S = 120
TITLES = {"pdns": "PowerDNS", "knot": "Knot", "bind": "BIND"}
HOSTS = (f"host{number}" for number in itertools.count())


class Setup(NamedTuple):
    pair: list        # the two name servers
    port: int         # receives the updates
    outage_port: int  # receives them while the first server is down


def add(port, host):
    return send_update(port, KEY, [f"add {host} 600 A 192.0.2.1"])


def is_served(server, host):
    query = dns.message.make_query(f"{host}.{FORWARD}", "A")
    return bool(dns.query.udp(query, HOST, TIMEOUT_S, server.port).answer)


def propagation_ms(setup, host, delay_s):
    """Adds a host after delay_s. Returns the time from sending the update until
    both servers serve it. Polling adds up to 2 % and one query."""
    time.sleep(delay_s)
    begin = time.monotonic()
    rcode = add(setup.port, host)
    assert rcode == "NOERROR", rcode
    for server in setup.pair:
        while not is_served(server, host):
            elapsed_s = time.monotonic() - begin
            assert elapsed_s < TIMEOUT_S, server.report()
            time.sleep(elapsed_s / 50)
    return 1e3 * (time.monotonic() - begin)


def run_load(setups, count, shortest_s, longest_s):
    """Returns {label: [propagation_ms(), ...]}. The setups run concurrently,
    and no update waits for an earlier one."""
    with concurrent.futures.ThreadPoolExecutor(count * len(setups)) as pool:
        def schedule(setup):
            delays = itertools.accumulate(
                random.uniform(shortest_s, longest_s) for _ in range(count))
            return [pool.submit(propagation_ms, setup, next(HOSTS), delay_s)
                    for delay_s in delays]
        jobs = {label: schedule(setup) for label, setup in setups.items()}
    return {label: [job.result() for job in jobs[label]] for label in jobs}


def accepted_in_outage(setup):
    """Stops the first server, and counts the updates that succeed and are then
    served by the second."""
    first, second = setup.pair
    first.stop()
    return sum(add(setup.outage_port, host) == "NOERROR" and
               is_served(second, host)
               for host in itertools.islice(HOSTS, OUTAGE_UPDATES))


def start_setups(stack, kind, programs):
    """Returns {label: Setup}, for each program and then for each control."""
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    setups = {}
    for label, binary in programs.items():
        pair = [stack.enter_context(BASE_CLASSES[kind](
            f"{directory}/{label}{i}", [MUX_KEY], [FORWARD])) for i in range(2)]
        port = stack.enter_context(synced_mux(pair, KEY, binary)).tcp[1]
        setups[label] = Setup(pair, port, port)
    for label, classes in PAIRS[kind].items():
        pair = stack.enter_context(
            replicating_pair(classes, f"{directory}/{label}", KEY))
        setups[label] = Setup(pair, pair[0].port, pair[1].port)
    return setups


def cell(times_ms, base_ms):
    """Formats the median, the range, and the ratio of the medians."""
    spread = f"({min(times_ms):.0f} to {max(times_ms):.0f})"
    return (f"{median(times_ms):5.0f} {spread:14}"
            f"{median(times_ms) / median(base_ms):6.1f}")


def measure(kind, args):
    with contextlib.ExitStack() as stack:
        setups = start_setups(stack, kind, args.programs)
        loads = [run_load(setups, args.rounds * count, *interval)
                 for count, *interval in LOADS.values()]
        for label, setup in setups.items():
            cells = "".join(cell(times[label], times["ddns-mux"])
                            for times in loads)
            print(f"  {TITLES[kind]:9}{label:9}{cells}"
                  f"{accepted_in_outage(setup):5}/{OUTAGE_UPDATES}", flush=True)


def main():
    args = parse_args(__doc__, 1)
    cells = "".join(f"  {name + ', ms':19}ratio" for name in LOADS)
    print(f"{'':20}{cells}  outage")
    for kind in args.kinds:
        measure(kind, args)


if __name__ == "__main__":
    main()
