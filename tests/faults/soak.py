# SPDX-License-Identifier: ISC
"""A soak: one site goes through round after round of updates, each with one
ordinary fault and the checks of a schedule. Between rounds the wall clock of
the muxes and the servers advances, and the muxes' resources are sampled."""
import asyncio
import collections
import itertools
import os
import pathlib
import re
import statistics
import time

import checker
import plan
import run
import updates
import world
from harness import mux

DAYS = 35  # however long the soak is
ROUND_S = 10  # at least; this sets the load
REPORT_S = 60
BACKUP_ROUNDS = 40  # in an hour, some backups are older than any stamp
FAILED_ROUNDS_MAX = 5
# The allowed growth of the median, from the second quarter to the last.
GROWTH_MAX = {"memory (KiB)": 1024, "descriptors": 4, "threads": 0,
              "stamps": 2 * plan.NAMES_PER_DAY}
ROUNDS_FOR_GROWTH = 60  # a shorter soak ends before the muxes are warm


def usage(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    fields = dict(re.findall(r"(\w+):\s+(\d+)", status))
    return collections.Counter({
        "memory (KiB)": int(fields["RssAnon"]) + int(fields["VmSwap"]),
        "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
        "threads": int(fields["Threads"])})


class Soak(run.Run):
    def __init__(self, site):
        super().__init__(site)
        self.samples = collections.defaultdict(list)  # by subject and resource
        self.totals = collections.Counter()
        self.failed_rounds, self.evidence = [], []

    async def run(self):
        await self.world.start()
        await self.wait_and_compare()
        begin = reported = time.monotonic()
        for number in itertools.count():
            now = time.monotonic()
            progress = min((now - begin) / self.plan.soak_s, 1)
            self.world.set_step(DAYS * progress)
            if progress == 1 or len(self.failed_rounds) == FAILED_ROUNDS_MAX:
                break
            await self.check(f"round {number}", self.round(number, progress))
            if now - reported >= REPORT_S:
                reported += REPORT_S
                self.print_progress(time.monotonic() - begin)
            await asyncio.sleep(now + ROUND_S - time.monotonic())
        await self.check("the end", self.purge())
        self.print_progress(time.monotonic() - begin)
        leaks = list(self.summarize())
        return run.Result(self.failed_rounds + leaks, self.totals,
                          "\n".join(self.evidence))

    async def round(self, number, progress):
        self.plan = plan.draw_round(self.plan, number, int(self.world.step),
                                    may_restart=progress < 1 / 4)
        if number % BACKUP_ROUNDS == 0:
            for target in self.world.targets:
                await target.backup()
        await self.inject_faults()
        self.totals.update(f"faults: {f.kind}" for f in self.plan.faults)
        await self.delete_refused()  # fails if a mux accepts no updates
        is_different = await self.converge()
        await self.check_status("OK", *["degraded"] * is_different)
        if not (is_different and await self.has_conflicts()):
            await self.check_status("OK")
            await self.wait_and_compare()
        await self.sample()

    async def resolve_conflicts(self):
        """Decides for the edit source, as an operator would."""
        names = checker.different(await self.world.contents())
        source = self.world.targets[self.plan.edit_source].name
        daemon = self.world.daemons[0]
        for name in names:
            await asyncio.to_thread(
                mux.muxctl, "-f", daemon.now.file, "sync",
                updates.zone_of(name), "--from", source, "--name", name,
                "--yes", env=daemon.clock.environment)
        if names:
            self.totals["conflicts resolved"] += len(names)
            await self.wait_and_compare()

    async def check(self, title, phase):
        """Runs a phase and checks it. The next one starts from its result."""
        result = await self.result_of(phase)
        self.totals.update(result.counts)
        if result.evidence:
            excuses = [what for what in result.counts if "excused" in what]
            line = (f"{'FAILED: ' * bool(result.failures)}{title}: "
                    f"{'; '.join(result.failures + excuses)} ({self.plan})")
            print(line, flush=True)
            self.evidence += [line, result.evidence]
        if result.failures:
            self.failed_rounds.append(title)
        else:
            await self.resolve_conflicts()
        self.start = (await self.world.contents())[0]
        self.world.forget()

    async def sample(self):
        for daemon in self.world.daemons:
            instance = daemon.now
            await world.until(
                lambda: len(instance.workers()) == self.plan.workers)
            used = sum(map(usage, instance.workers()), usage(instance.pid))
            for resource, value in used.items():
                self.samples[f"mux {daemon.number + 1}", resource].append(value)
        self.samples["targets", "stamps"].append(
            max(map(checker.count_stamps, await self.world.contents())))

    def total(self, prefix):
        return sum(count for what, count in self.totals.items()
                   if what.startswith(prefix))

    def print_progress(self, elapsed_s):
        last = collections.defaultdict(list)
        for (_, resource), values in self.samples.items():
            last[resource].append(str(values[-1]))
        print(f"{elapsed_s / 60:.0f} min, {self.world.step:.1f} days: "
              f"{self.total('updates')} updates, "
              f"{self.total('faults')} faults, "
              f"{self.total('excused')} excused, "
              f"{len(self.failed_rounds)} failed; " +
              ", ".join(f"{resource} {'/'.join(values)}"
                        for resource, values in last.items()), flush=True)

    def summarize(self):
        """Prints a table of the samples, and yields the leaks."""
        print(f"{'':22}{'first':>9}{'maximum':>9}{'last':>9}{'growth':>9}")
        for (subject, resource), values in self.samples.items():
            quarter, growth = len(values) // 4, "-"
            if len(values) >= ROUNDS_FOR_GROWTH:
                growth = (statistics.median_low(values[-quarter:]) -
                          statistics.median_low(values[quarter:2 * quarter]))
                if growth > GROWTH_MAX[resource]:
                    yield f"{subject}: {resource} grew by {growth}"
            print(f"{subject:8}{resource:14}{values[0]:9}{max(values):9}"
                  f"{values[-1]:9}{growth:>9}", flush=True)
