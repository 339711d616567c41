# SPDX-License-Identifier: ISC
"""Runs one trial of one program and accounts for every update."""
import contextlib
import dataclasses
import pathlib
import statistics
import tempfile

import programs
from programs import CLIENT_KEY, LOAD_CPUS, Sink, derived_key, load, pin
from real import cpu_s

WARM_UP_MS = 200
LOG_LINES = 3  # log lines to show when a trial fails


@dataclasses.dataclass
class TrialResult:
    """The result of a trial. lost: updates without a response; missing:
    acknowledged updates that a target did not receive."""
    cpu_us: float
    rate: float
    lost: int
    missing: int


def target_keys(kind, ntargets):
    if kind == "dnsdist":
        return [CLIENT_KEY] * ntargets
    return [derived_key(f"t{i:02d}.") for i in range(ntargets)]


def missing(responses, bits):
    """Counts the acknowledged updates that are not set in bits."""
    wanted = int.from_bytes(responses.read_bytes(), "little")
    got = int.from_bytes(bits.read_bytes(), "little")
    return bin(wanted & ~got).count("1")


class Bench:
    """Runs trials and collects their failures."""

    def __init__(self, build, other, milliseconds):
        self.build = build
        self.binaries = {"ddns-mux": build / "ddns-mux", "other": other}
        self.milliseconds = milliseconds
        self.faults = []

    @contextlib.contextmanager
    def running(self, kind, ntargets):
        """Starts the sink and the program in a temporary directory."""
        with contextlib.ExitStack() as stack:
            enter = stack.enter_context
            directory = pathlib.Path(enter(tempfile.TemporaryDirectory()))
            sink = enter(Sink(directory / "sink", self.build,
                              target_keys(kind, ntargets)))
            if kind == "dnsdist":
                program = enter(programs.dnsdist(directory / kind,
                                                 *sink.addresses()))
            else:
                program = enter(programs.ddns_mux(sink, self.binaries[kind]))
            pin([sink.process.pid], LOAD_CPUS)
            pin(program.pids, programs.TEST_CPUS)
            yield directory / "responses", sink, program

    def trial(self, kind, ntargets):
        with self.running(kind, ntargets) as (responses, sink, program):
            common = self.build, LOAD_CPUS, program.port, "-b", responses
            warm = load(*common, "-d", WARM_UP_MS)
            before = cpu_s(program.pids)
            got = load(*common, "-d", self.milliseconds, "-s", warm["sent"])
            cpu = cpu_s(program.pids) - before
            program.stop()
            counts = sink.counts()
            log = [line for line in program.log
                   if "statistics: " in line or ": warning: " in line]
            return self.check(kind, ntargets, got, TrialResult(
                cpu_us=cpu * 1e6 / max(got["responses"], 1),
                rate=got["in_time"] * 1e3 / self.milliseconds,
                lost=warm["sent"] - warm["responses"] + got["sent"] -
                got["responses"],
                missing=max(missing(responses, path) for path in sink.bits)),
                counts, log[-LOG_LINES:])

    def check(self, kind, ntargets, got, result, counts, log):
        """Records lost or failed updates, except for dnsdist."""
        bad = sum(count["bad"] for count in counts)
        what = dict(missing=result.missing, bad=got["bad"] + bad,
                    unsent=got["failed"],
                    refused=got["responses"] - got["rcodes"]["0"])
        what["lost"] = got["sent"] - got["responses"]
        what["lost while warming up"] = result.lost - what["lost"]
        if got["responses"] == 0:
            what["responses"] = 0
        found = ", ".join(f"{k} {v}" for k, v in what.items()
                          if v or k == "responses")
        if found and kind != "dnsdist":
            self.faults.append(f"{kind}, {ntargets} targets: {found}")
            self.faults += [f"    {line}" for line in log]
        return result


def median(results, field):
    return statistics.median(getattr(r, field) for r in results)


def ratios(results, base, field="cpu_us"):
    """Returns each result relative to the baseline of the same round."""
    return [getattr(r, field) / getattr(f, field)
            for r, f in zip(results, base)]
