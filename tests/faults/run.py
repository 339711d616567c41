# SPDX-License-Identifier: ISC
"""One schedule, from the start of its servers to the result."""
import asyncio
import collections
import concurrent.futures
import contextlib
import datetime
import json
import math
import re
import time
import traceback
from typing import NamedTuple

import dns.rcode
import dns.rdata

import checker
import updates
import world
from clients import D2, Lease, Plain, make_update
from harness import wire
from harness.mux import status_check
from plan import PHASE_STEPS, REFUSED_NAME
from world import TIMEOUT_S

REMOVED = re.compile(r"target (\S+): (?:possibly )?removed: (\S+) \d+ IN "
                     r"(\S+) (.*)")
IN_FLIGHT = re.compile(r"^inflight_updates +[1-9]", re.M)
EARLY_WAIT_S = 5
LOG_DELAY_S = 1


class Result(NamedTuple):
    failures: list  # short texts
    counts: collections.Counter
    evidence: str


def run(kind, plan):
    """kind: Run, or a subclass."""
    async def main():
        asyncio.get_running_loop().set_default_executor(
            concurrent.futures.ThreadPoolExecutor(32))
        return await kind(plan).run()
    return asyncio.run(main())


async def polls():
    """Yields at growing intervals, until the timeout."""
    deadline, pause_s = time.monotonic() + TIMEOUT_S, 0.3
    while time.monotonic() < deadline:
        yield
        await asyncio.sleep(pause_s)
        pause_s = min(1.5 * pause_s, 3)


def without_refused(contents, kinds):
    """Returns the contents as if BIND had accepted the RRset that it refuses
    (L9). kinds: the server of each target."""
    bind = kinds.index("Bind")
    other = contents[bind - 1].get(REFUSED_NAME, {})
    held = {record: ttl for record, ttl in other.items() if record[0] == wire.A}
    held.update(contents[bind].get(REFUSED_NAME, {}))
    if not held:
        return contents
    return [{**content, REFUSED_NAME: held} if i == bind else content
            for i, content in enumerate(contents)]


class Run:
    def __init__(self, plan):
        self.plan, self.world = plan, world.World(plan)
        self.history, self.begin = self.world.history, time.time()
        common = world.CLIENT_KEY, self.history.messages
        self.d2 = [D2(plan.mode, d, *common) for d in self.world.daemons]
        self.plain = [Plain(d, *common) for d in self.world.daemons]
        self.start = {}  # the zones before the history
        for r in plan.static:
            self.start.setdefault(r.owner, set()).add((r.rtype, r.rdata))

    async def run(self):
        await self.world.start()
        return await self.result_of(self.schedule())

    async def schedule(self):
        await self.age()
        await self.check_status("OK")
        await self.inject_faults()
        if self.plan.seed % 2 == 1:  # the others converge without a command
            await self.wait_and_compare(EARLY_WAIT_S, must_succeed=False)
        if self.plan.kinds() & {"refusal", "clock ahead"}:
            await self.converge(self.plan.has_refusal)
            await self.delete_refused()
        is_different = await self.converge()
        await self.check_status("OK", *["degraded"] * is_different)
        if not (is_different and await self.has_conflicts()):
            await self.purge()
            await self.check_status("OK")

    # The phases

    async def age(self):
        """Gives the zones a past: updates, checkpoints, and a backup."""
        await self.wait_and_compare()
        for i, jobs in enumerate(self.plan.past):
            if i > 0:
                self.world.step_clocks()
                await self.wait_and_compare()
            await asyncio.gather(*map(self.work, jobs))
            for target, when in zip(self.world.targets, self.plan.backups):
                if when == i:
                    await target.backup()

    async def inject_faults(self):
        clients = [asyncio.create_task(self.work(j)) for j in self.plan.jobs]
        await asyncio.gather(
            *clients, *map(self.step_clocks, self.plan.steps),
            *(self.world.inject(fault, clients) for fault in self.plan.faults))

    async def converge(self, has_refusal=False):
        """Guarantee 3. Waits, without a command to any mux, until every target
        has its markers, and only conflicts and the refused RRset are left.
        Returns whether the targets still differ."""
        async for _ in polls():
            contents = await self.world.contents()
            if not all(map(checker.is_marked, contents)):
                continue
            if has_refusal:
                contents = without_refused(contents, self.plan.servers)
            names = checker.different(contents)
            found = self.checker()
            if all(found.may_conflict(name, contents, self.plan.hides_evidence)
                   for name in names):
                return bool(names)
        raise AssertionError("the targets do not converge")

    async def check_status(self, *states):
        """Each mux reaches one of these states without a command, and real
        updates agree with it."""
        for daemon, client in zip(self.world.daemons, self.d2):
            async for _ in polls():
                report = json.loads((await daemon.ctl("--json")).stdout)
                if status_check.is_settled(report, *states):
                    break
            else:
                raise AssertionError(f"the status stays {report['state']}")
            results = {}
            for zone in sorted({row["zone"] for row in report["zones"]}):
                rcode = await client.exchange(make_update((), [updates.delete(
                    f"{status_check.LABEL}.{zone}", wire.A)]))
                results[world.CLIENT_KEY.name, zone] = rcode == wire.NOERROR
            disagreement = status_check.disagreement(report, results)
            assert not disagreement, disagreement

    async def delete_refused(self):
        """Ends a refusal, and shows that each mux accepts updates."""
        update = make_update((), [updates.delete(REFUSED_NAME, wire.A)])
        for client in self.d2:
            async for _ in polls():
                if await client.exchange(update) == wire.NOERROR:
                    break
            else:
                raise AssertionError("updates fail after the faults")

    async def purge(self):
        """Checks that all stamps expire."""
        await self.wait_and_compare()
        self.world.step = max(self.world.step, self.world.highest_step)
        for _ in range(PHASE_STEPS):
            self.world.step_clocks()
            await self.wait_and_compare()
        async for _ in polls():
            if not any(map(checker.count_stamps, await self.world.contents())):
                return
        raise AssertionError("stamps are not purged")

    async def has_conflicts(self):
        """Waits until each mux reports just the zones that differ."""
        await self.ctl("verify")
        async for _ in polls():
            zones = set(map(updates.zone_of,
                            checker.different(await self.world.contents())))
            if all({(z["zone"].rstrip(".") + ".", z["state"])
                    for z in json.loads(done.stdout)["zones"]
                    if z["state"] != "in sync"} ==
                   {(zone, "conflict") for zone in zones}
                   for done in await self.ctl("status", "--json")):
                return bool(zones)
        raise AssertionError("status does not report the conflicts")

    async def work(self, job):
        await asyncio.sleep(job.begin)
        clients = self.d2 if isinstance(job.about, Lease) else self.plain
        await clients[job.mux].work(job.what, job.about)

    async def step_clocks(self, delay_s):
        await asyncio.sleep(delay_s)
        self.world.step_clocks()
        await self.ctl("verify")

    async def ctl(self, *words):
        return await asyncio.gather(
            *(daemon.ctl(*words) for daemon in self.world.daemons))

    async def wait_and_compare(self, timeout_s=TIMEOUT_S, must_succeed=True):
        """Guarantee 4. If "wait" succeeds, the targets are equal, except for
        names that a late write has changed meanwhile."""
        begin = time.time()
        results = await self.ctl("wait", "--timeout", str(timeout_s))
        for done in results:
            assert done.returncode == 0 or not must_succeed, done.stdout
        if any(done.returncode == 0 for done in results):
            contents = zip(self.world.targets, await self.world.contents())
            names = checker.different(
                [held for target, held in contents if target.is_configured])
            for write in self.history.writes():
                if write.end > begin:
                    names -= updates.parse(write.data).names()
            assert not names, f"in sync, but different: {names}"

    async def drain(self):
        """Guarantee 5."""
        async for _ in polls():
            if all(done.returncode == 0 and not IN_FLIGHT.search(done.stdout)
                   for done in await self.ctl("stats")):
                return
        raise AssertionError("a request does not end")

    # The result

    def checker(self):
        return checker.Checker(self.history, self.start, self.plan.edit_source)

    async def result_of(self, phase):
        """Runs a phase, and then checks the whole history."""
        failures, notes, counts = [], [], collections.Counter()
        try:
            await phase
            await self.drain()
        except (AssertionError, TimeoutError) as cause:
            failures.append(f"{cause!r:.100}")
            notes.append(traceback.format_exc())
            notes += (done.stdout for done in await self.ctl("status"))
        contents, found = await self.world.contents(), self.checker()
        suspects = found.unapplied | checker.different(contents)
        failures += (f"{name} was acknowledged, but never applied"
                     for name in found.unapplied)
        for name, record, limit in found.lost_writes(contents):
            if limit:
                counts[f"excused records: {limit}"] += 1
                notes.append(f"{limit}: {name} {updates.text(*record)}")
            else:
                is_back = record in contents[0].get(name, ())
                failures.append(f"{name} {updates.text(*record)} is " +
                                ("back" if is_back else "lost"))
            suspects.add(name)
        removals = list(found.removals())
        async for _ in polls():
            if not (unlogged := dict(self.unlogged(removals))):
                break
        failures += unlogged.values()
        for daemon in self.world.daemons:
            failures += daemon.crashes()
        counts["records removed by repairs"] = len(removals)
        counts["groups"] = sum(
            len(found.split(write)) > 1 for write in self.history.writes())
        counts["edits with the right"] = sum(
            write.has_right for write in self.history.writes())
        counts.update(f"updates with {rcode_text(m.rcode)}"
                      for m in self.history.messages)
        if failures or notes:
            for name in sorted(suspects.union(unlogged)):
                notes += self.explain(name, contents)
            notes += ["\nAll events", *self.timeline()]
        return Result(failures, counts, "\n".join(notes))

    def unlogged(self, removals):
        """Yields (name, text) for each removal that was not logged, unless the
        mux was killed."""
        logged = {(match[1], match[2].lower(), dns.rdata.from_text(
            "IN", match[3], match[4]).to_digestable())
            for daemon in self.world.daemons
            for match in map(REMOVED.search, daemon.log()) if match}
        for write, name, record in removals:
            target = self.world.targets[write.target].name
            if ((target, name, record[1]) not in logged and not any(
                    write.sent < at + world.TARGET_TIMEOUT_S
                    for at in self.world.daemons[write.mux].kills)):
                yield name, (f"{target}: {name} {updates.text(*record)} "
                             "was removed, but not logged")

    def log(self, daemon):
        """(real time, text) of each line. A clock that was set back shows a
        time twice; the order of the lines tells which one is meant."""
        offsets = daemon.clock.offsets
        ends = [since for since, _ in offsets[1:]] + [math.inf]
        for instance in daemon.instances:
            last = 0
            for line in instance.log.lines:
                when, _, text = line.partition(" ")
                with contextlib.suppress(ValueError):
                    at = datetime.datetime.fromisoformat(when).timestamp()
                    last = min((at - offset for (since, offset), end
                                in zip(offsets, ends)
                                if max(since, last) - LOG_DELAY_S < at - offset
                                < end + LOG_DELAY_S), default=last)
                    yield last, text

    def explain(self, name, contents):
        yield f"\n{name} ({updates.stamp_name(name)})"
        for target, held in zip(self.world.targets, contents):
            yield f"  {target.name}: " + ", ".join(
                f"{updates.text(*record)} (TTL {ttl})"
                for record, ttl in sorted(held.get(name, {}).items()))
        yield from self.timeline(name)

    def timeline(self, name=None):
        return [f"{at - self.begin:7.3f} {text}"
                for at, text in sorted(self.events(name))]

    def events(self, name):
        """The faults, and either what concerns a name or the whole logs."""
        for fault in self.world.happened:
            yield fault.begin, f"BEGIN {fault.what}"
            yield fault.end, f"END {fault.what}"
        for daemon in self.world.daemons:
            for at, text in self.log(daemon):
                if not name or f" {name}" in text.lower():
                    yield at, f"mux {daemon.number + 1} {text}"
        for m in self.history.messages:
            if name in m.update.names():
                yield m.begin, (f"CLIENT to mux {m.mux + 1}: "
                                f"{m.update.part(name)}{self.outcome(m)}")
        for write in self.history.writes():
            if name:
                yield from self.describe(write, name)

    def describe(self, write, name):
        update = updates.parse(write.data)
        marker = update.part(f"_ddns-mux.{updates.zone_of(name)}")
        parts = (update.part(name), update.part(updates.stamp_name(name)),
                 marker._replace(prerequisites=()))
        if text := "; ".join(filter(None, map(str, parts))):
            sender = "hand" if write.mux is None else f"mux {write.mux + 1}"
            yield write.delivered, (f"  {sender} to target {write.target + 1}:"
                                    f" {text}{self.outcome(write)}")

    def outcome(self, request):
        return (f" -> {rcode_text(request.rcode)} "
                f"at {request.end - self.begin:.3f}")


def rcode_text(rcode):
    return "no response" if rcode is None else dns.rcode.to_text(rcode)
