# SPDX-License-Identifier: ISC
"""Runs one trial of one program and accounts for every update."""
import contextlib
import dataclasses
import pathlib
import shutil
import statistics
import tempfile

import programs
from programs import Dnsdist, Mux, Sink, client_key, load

WARM_UP_MS = 200
LOG_LINES = 3 # log lines to show when a trial fails
PROGRAMS = {"ddns-mux": Mux, "other": Mux, "dnsdist": Dnsdist}


@dataclasses.dataclass
class Case:
    """The parameters of a trial."""
    targets: int = 3
    load: tuple = ("-q", 64) # options of load.c
    keys: int = 1
    zones: int = 1
    tcp: bool = False
    settings: dict = dataclasses.field(default_factory=dict)
    options: dict = dataclasses.field(default_factory=dict) # for all targets
    last: dict = dataclasses.field(default_factory=dict) # for the last target
    yields: bool = False # idle priority, one CPU per worker
    warm_ms: int = WARM_UP_MS
    is_last_faulty: bool = False # the last target may miss updates
    may_lose: bool = False # missing responses are tolerated


@dataclasses.dataclass
class Result:
    """The result of a trial. lost: updates without a response; missing:
    acknowledged updates that a target did not receive."""
    cpu_us: float
    rate: float
    p50: float
    p99: float
    rss_mb: float
    descriptors: int
    lost: int
    missing: int


def targets_of(case, kind):
    made = []
    for i in range(case.targets):
        key = client_key(0) if kind == "dnsdist" else f"t{i:02d}."
        made.append({"key": key, **case.options})
    made[-1].update(case.last)
    return made


def missing(responses, bits):
    """Counts the acknowledged updates that are not set in bits."""
    wanted = int.from_bytes(responses.read_bytes(), "little")
    got = int.from_bytes(bits.read_bytes(), "little")
    return bin(wanted & ~got).count("1")


class Bench:
    """Runs trials and collects their failures."""

    def __init__(self, build, other, milliseconds):
        self.build, self.other = build, other
        self.milliseconds = milliseconds
        self.faults = []

    @contextlib.contextmanager
    def running(self, kind, case):
        """Starts the sink and the program in a temporary directory."""
        directory = pathlib.Path(tempfile.mkdtemp(prefix="ddns-mux-bench."))
        with contextlib.ExitStack() as stack:
            stack.callback(shutil.rmtree, directory, ignore_errors=True)
            sink = Sink(directory, self.build, targets_of(case, kind))
            stack.callback(sink.stop)
            how = dict(settings=case.settings, keys=case.keys,
                       zones=case.zones)
            if kind == "other":
                how["binary"] = self.other
            where = programs.LOAD_CPUS
            if case.yields and programs.CPUS:
                where = programs.CPUS
                how["yields"] = True
                sink.pin(where)
                for cpu in sorted(where)[case.settings["all"]["workers"]:]:
                    stack.callback(programs.Spinner(directory, cpu).stop)
            program = PROGRAMS[kind](directory, self.build, sink, **how)
            stack.callback(program.stop)
            yield directory, sink, program, where

    def trial(self, kind, case):
        with self.running(kind, case) as (directory, sink, program, where):
            words = [*case.load, "-k", case.keys, "-z", case.zones,
                     "-b", directory / "responses"]
            port = program.port
            if case.tcp:
                words.append("-t")
                port = program.tcp_port
            warm = load(self.build, where, port, *words, "-d", case.warm_ms)
            before = program.cpu_s()
            got = load(self.build, where, port, *words,
                       "-d", self.milliseconds, "-s", warm["sent"])
            program.check()
            cpu = program.cpu_s() - before
            rss, descriptors = program.rss_mb(), program.descriptors()
            program.stop()
            counts = sink.counts()
            log = [line for line in program.log.read_text().splitlines()
                   if "statistics: " in line or ": warning: " in line]
            return self.check(kind, case, got, Result(
                cpu_us=cpu * 1e6 / max(got["responses"], 1),
                rate=got["in_time"] * 1e3 / self.milliseconds,
                p50=got["us"]["p50"], p99=got["us"]["p99"],
                rss_mb=rss, descriptors=descriptors,
                lost=warm["sent"] - warm["responses"] + got["sent"] -
                got["responses"],
                missing=self.missing(case, directory, sink)),
                counts, log[-LOG_LINES:])

    def missing(self, case, directory, sink):
        bits = sink.bits[:-1] if case.is_last_faulty else sink.bits
        return max(missing(directory / "responses", path) for path in bits)

    def check(self, kind, case, got, result, counts, log):
        """Records lost or failed updates, except for dnsdist."""
        bad = sum(count["bad"] for count in counts)
        what = dict(missing=result.missing, bad=got["bad"] + bad,
                    unsent=got["failed"],
                    refused=got["responses"] - got["rcodes"]["0"])
        if not case.may_lose:
            lost = got["sent"] - got["responses"]
            what["lost"] = lost
            what["lost while warming up"] = result.lost - lost
        if got["responses"] == 0:
            what["responses"] = 0
        found = ", ".join(f"{k} {v}" for k, v in what.items()
                          if v or k == "responses")
        if found and kind != "dnsdist":
            self.faults.append(f"{kind}, {case.targets} targets, "
                               f"{' '.join(map(str, case.load))}: {found}")
            self.faults += [f"    {line}" for line in log]
        return result


def median(results, field):
    return statistics.median(getattr(r, field) for r in results)


def ratios(results, base, field="cpu_us"):
    """Returns each result relative to the baseline of the same round."""
    return [getattr(r, field) / getattr(f, field)
            for r, f in zip(results, base)]
