#!/usr/bin/env python3
# SPDX-License-Identifier: ISC
"""How long a name server that was away needs to have all again, while clients
go on at half of what ddns-mux does with two such servers; and how long it
would take to send it what it has missed, one update after the other.

    sh tests/bench/run.sh --catch-up [--owed N,N] [--rounds N] [--other FILE]
        [KIND ...]
"""
import hashlib
import pathlib
import re
import tempfile
import threading
import time
from statistics import median

import programs
from real import KINDS, mux, parse_args, ratio, servers
from wire import Key

BUILD = pathlib.Path(mux.BINARY).parent
# As load.c has them.
KEY = Key("k00000.", hashlib.sha256(b"k00000.").digest())
ZONES = ["z0000.bench.", "z0001.bench."]  # in turn, as forward and reverse
SLICE_MS = 500
ONE_BY_ONE_MS = 2000
OWE_MS = 50
# The clients' hosts make Knot ever slower: who is not equal soon never is.
GIVE_UP_S = 180
MOST_PER_MS = 20  # that anybody can add
MISSING = re.compile(r"^h([0-9a-f]{8})\.", re.M)


class Load:
    """Each update adds a host of its own."""

    def __init__(self, port):
        self.port, self.serial = port, 0
        self.lock = threading.Lock()

    def run(self, *words, port=None, ms=SLICE_MS):
        with self.lock:
            first = self.serial
            self.serial += ms * MOST_PER_MS
        found = programs.load(BUILD, None, port or self.port, "-d", ms,
                              "-s", first, "-z", len(ZONES), *words)
        return found, first


class Clients(threading.Thread):
    """Half of the full rate, until it is left; the p99 of each slice."""

    def __init__(self, load, rate):
        super().__init__()
        self.load, self.rate = load, rate
        self.is_over, self.p99 = False, []

    def run(self):
        while not self.is_over:
            found, _ = self.load.run("-r", self.rate, "-f", 8)
            self.p99.append(found["us"]["p99"] / 1e3)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *exc):
        self.is_over = True
        self.join()


def owe(daemon, load, names):
    """The target misses about so many names: their serials, and how many the
    other target took in a second at the end."""
    daemon.ctl("disable", "t1")
    serials, rates = set(), []
    while len(serials) < names * 0.98:
        found, first = load.run("-q", 64, ms=OWE_MS)
        serials.update(range(first, first + found["answered"]))
        rates.append(found["answered"] / found["seconds"])
    return serials, median(rates[-10:])


def wait_until_equal(daemon, owed):
    """Seconds from when the target is there again. To list many names takes
    the CPU from the name servers, so it is done seldom until few are left."""
    begun = time.monotonic()
    daemon.ctl("enable", "t1")
    while left := sum(int(serial, 16) in owed for serial in MISSING.findall(
            daemon.ctl("doubts", "t1"))):
        spent = time.monotonic() - begun
        if spent > GIVE_UP_S:
            return float("inf")
        to_go = spent * left / max(1, len(owed) - left)
        time.sleep(max(0.02, min(2 * spent, to_go / 2, 10)))
    return time.monotonic() - begun


def resident(daemon):
    """Octets of its worker."""
    status = pathlib.Path(f"/proc/{daemon.workers()[0]}/status").read_text()
    return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) * 1024


def one_round(daemon, port, names):
    load = Load(daemon.udp[1])
    full, _ = load.run("-q", 64, ms=1000)
    rate = max(1, int(full["answered"] / 2))
    with Clients(load, rate):
        direct, _ = load.run("-q", 1, port=port, ms=ONE_BY_ONE_MS)
    empty = resident(daemon)
    owed, last_rate = owe(daemon, load, names)
    octets = (resident(daemon) - empty) / len(owed)
    # With so many names in its zones Knot's full rate is a lower one.
    rate = max(1, min(rate, int(last_rate / 2)))
    with Clients(load, rate) as meanwhile:
        seconds = wait_until_equal(daemon, owed)
    with Clients(load, rate) as usual:
        time.sleep(2)
    one_by_one = len(owed) / (direct["answered"] / ONE_BY_ONE_MS * 1e3)
    return (rate, seconds, one_by_one, median(usual.p99),
            median(meanwhile.p99), octets)


def measure(kind, names, binary):
    """One round, with name servers of its own."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "state").mkdir()
        keys = [[servers.random_key(f"t{i}."), KEY] for i in (0, 1)]
        with KINDS[kind](folder / "0", keys[0], zones=ZONES) as first, \
             KINDS[kind](folder / "1", keys[1], zones=ZONES) as second, \
             mux.Mux([first.as_target("t0"), second.as_target("t1")], [KEY],
                     options=(), binary=binary, control_socket=True,
                     state_dir=str(folder / "state"),
                     records=max(65536, 2 * names)) as daemon:
            return one_round(daemon, second.port, names)


def main():
    args = parse_args(__doc__, 3, owed=[1000, 10000])
    print("        owed            clients/s  equal s   times one by one     "
          "p99 ms  meanwhile  octets a name")
    for kind in args.kinds:
        for names in args.owed:
            rounds = [[measure(kind, names, binary)
                       for binary in args.programs.values()]
                      for _ in range(args.rounds)]
            for label, found in zip(args.programs, zip(*rounds)):
                rate, seconds, direct, usual, meanwhile, octets = zip(*found)
                print(f"{kind:4}  {names:6}  {label:8}  {median(rate):9.0f}  "
                      f"{median(seconds):7.2f}  {ratio(direct, seconds)}"
                      f"{median(usual):6.1f}  {median(meanwhile):9.1f}  "
                      f"{median(octets):13.0f}", flush=True)


if __name__ == "__main__":
    main()
