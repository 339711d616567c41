# SPDX-License-Identifier: ISC
"""A schedule of faults and of updates, made from its seed alone."""
import random
from typing import NamedTuple

from clients import FORWARD_TTL, MODES, Lease, make_update
from harness import wire
from harness.real import FORWARD
from updates import add, delete, delete_one, exists, in_use

SECONDS, PAST_S = 4.0, 0.3
# Clock steps before, during and after the faults. Three purge a stamp.
PHASE_STEPS = 3
# A wrong clock is at most at this step; the last phase starts from there.
WRONG_STEPS = 3 * PHASE_STEPS
MAX_STEPS, MAX_SKEW_S = WRONG_STEPS + PHASE_STEPS, 5
CALM = 0.05  # share of schedules without a fault of servers or networks
CHANGES_S, PLAIN_S, OLD_S, REFUSED_S = 12, 6, 8, 1  # per second
HOSTS, CLIENTS, ADDRESSES = 12, 8, 10
TTLS = 300, 1200
DATA_LOSS = "restored", "wiped", "slow refill", "marker lost", "old zone file"
EDITS = "edited", "mass deletion"
FAULTS = {  # a repeated kind is more likely
    "target": ("killed", "stopped", "slow", "refused", "silent", "bad network",
               "wrong key", "updates off", "no zone", "edited", "new", "new",
               *DATA_LOSS, *DATA_LOSS[:-1], "restored"),
    "mux": ("worker killed", "mux killed", "mux lost", "reload", "restart",
            "disable", "clock ahead"),
    "site": ("partition",)}
KINDS = (*dict.fromkeys(sum(FAULTS.values(), ())), "mass deletion",
         "all markers lost", "two muxes", "clock skew", "edit source",
         "refusal")
STRATEGIES = "available", "all", "any", "2"
# In the zone from the start. DHCP clients also want the first two names.
STATIC = [add(f"h0.{FORWARD}", wire.TXT, b"\4keep", 60),
          add(f"h{HOSTS - 1}.{FORWARD}", wire.A, bytes([192, 0, 2, 80]),
              FORWARD_TTL),
          add(f"static.{FORWARD}", wire.TXT, b"\4keep", 60),
          add(f"*.{FORWARD}", wire.TXT, b"\4keep", 60)]
# Only in the schedules that need them: leases from before sync, which clients
# change during a refill, and more names than one edit by hand may delete.
OLD, PRINTERS = ([add(f"{label}{i}.{FORWARD}", wire.A,
                      bytes([192, 0, 2, 100 + i]), FORWARD_TTL)
                  for i in range(count)]
                 for label, count in (("old", 24), ("printer", 16)))
# BIND refuses an address at this name (doc/SERVERS.md 2), but not other types.
REFUSED_NAME = f"my_printer.{FORWARD}"
REFUSED = [add(REFUSED_NAME, wire.A, bytes([192, 0, 2, 81]), FORWARD_TTL),
           add(REFUSED_NAME, wire.TXT, b"\4keep", 60)]
MIXES = [("PowerDNS", "PowerDNS")] * 5 + [
    ("PowerDNS", "PowerDNS", "PowerDNS"), ("PowerDNS", "PowerDNS", "Knot"),
    ("PowerDNS", "PowerDNS", "Bind"), ("PowerDNS", "Knot"),
    ("PowerDNS", "Bind"), ("Knot", "Bind"), ("PowerDNS", "Knot", "Bind")]
# The ordinary faults of doc/design/SYNC.md 6, for a soak. Only the second mux
# has faults, so that leaks accumulate in the first.
ORDINARY = {
    "target": ("killed", "stopped", "slow", "refused", "silent", "restored",
               "wiped", "edited"),
    "mux": ("reload", "worker killed")}
RESTARTS = "restart", "mux killed"
WORKER_ENDS = *RESTARTS, "mux lost", "reload", "worker killed", "new"
NAMES_PER_DAY, VISITORS = 50, 12  # short-lived names; how many in a round


class Fault(NamedTuple):
    begin: float
    end: float
    kind: str
    scope: str  # a key of FAULTS
    subject: int  # which target or mux

    @property
    def what(self):
        if self.scope == "site":
            return self.kind
        return f"{self.scope} {self.subject + 1}: {self.kind}"


class Job(NamedTuple):
    """what: a method of D2 with a Lease, or of Plain with an Update."""

    begin: float
    what: str
    about: object
    mux: int = 0


class Plan(NamedTuple):
    seed: int
    servers: tuple
    strategy: str
    mode: str
    transport: str
    workers: int
    skews_s: list  # of each mux
    faults: list
    past: list  # lists of jobs before the faults, a checkpoint apart
    backups: list  # for each target, the index in past that it follows
    jobs: list
    steps: list  # when the clocks advance during the faults
    edit_source: int  # sync_edits_from, or None
    has_refusal: bool  # REFUSED_NAME is in use
    soak_s: float = 0  # the duration, if this is a soak

    @property
    def static(self):
        """The initial records. BIND can lack REFUSED only if it is new."""
        kinds = self.kinds()
        is_bind_new = (self.new_target is not None and
                       self.servers[self.new_target] == "Bind")
        return [*STATIC, *OLD * ("slow refill" in kinds),
                *PRINTERS * ("mass deletion" in kinds),
                *REFUSED * (self.has_refusal and is_bind_new)]

    @property
    def new_target(self):
        return next((f.subject for f in self.faults if f.kind == "new"), None)

    @property
    def hides_evidence(self):
        """Whether a fault can cost a mux its baseline, or its connection to the
        edit source (doc/design/SYNC.md 7, L13)."""
        return any(
            fault.kind in (*WORKER_ENDS, "partition") or
            (fault.scope == "target" and fault.subject == self.edit_source and
             fault.kind not in EDITS) for fault in self.faults)

    def kinds(self):
        return {*(fault.kind for fault in self.faults),
                *["two muxes"] * (len(self.skews_s) > 1),
                *["clock skew"] * any(self.skews_s),
                *["edit source"] * (self.edit_source is not None),
                *["refusal"] * self.has_refusal}

    def __str__(self):
        return ", ".join([
            " ".join(self.servers), self.strategy, self.transport,
            f"mux clocks {self.skews_s}", *["refusal"] * self.has_refusal,
            *([] if self.edit_source is None
              else [f"edits from target {self.edit_source + 1}"]),
            *(f"{f.what} {f.begin:.1f}-{f.end:.1f}" for f in self.faults)])


def draw(seed, strategy=None, kinds=KINDS):
    rng = random.Random(seed)
    drawn = rng.choice(STRATEGIES[:1] * 8 + STRATEGIES)
    strategy, mix, skews_s = strategy or drawn, rng.choice(MIXES), [0]
    if rng.random() < 0.5 and "two muxes" in kinds:
        is_skewed = rng.random() < 0.5 and "clock skew" in kinds
        skews_s.append(is_skewed * rng.randint(1, MAX_SKEW_S))
    kinds = set() if rng.random() < CALM else set(kinds)
    if strategy == str(len(mix)):
        kinds.discard("new")
    faults = draw_faults(rng, len(mix), len(skews_s), kinds)
    source = None
    if rng.random() < 0.4 and "edit source" in kinds:
        new = {fault.subject for fault in faults if fault.kind == "new"}
        source = rng.choice([i for i in range(len(mix)) if i not in new])
        faults = sorted([*faults, *draw_edits(rng, len(mix), source, kinds)])
    has_refusal = rng.random() < 0.5 and "Bind" in mix and "refusal" in kinds
    leases = {}
    *past, jobs = (
        [job._replace(mux=rng.randrange(len(skews_s))) for job in
         (*dhcp_jobs(rng, leases, seconds), *plain_jobs(rng, seconds))]
        for seconds in [PAST_S] * rng.randint(1, PHASE_STEPS + 1) + [SECONDS])
    more = [*old_jobs(rng, faults), *(refused_jobs(rng) if has_refusal else ())]
    jobs += [job._replace(mux=rng.randrange(len(skews_s))) for job in more]
    return Plan(
        seed, mix, strategy, rng.choice(MODES[:1] * 4 + MODES),
        rng.choice(["auto"] * 6 + ["udp"]), rng.choice([1, 2]), skews_s,
        faults, past, [rng.randrange(len(past)) for _ in mix], jobs,
        [rng.uniform(0, SECONDS) for _ in range(rng.randint(0, PHASE_STEPS))],
        source, has_refusal)


def soak(seed, strategy, seconds):
    """The site of a soak. draw_round() adds faults and updates."""
    return Plan(seed, ("PowerDNS", "Knot", "Bind"), strategy or "available",
                MODES[0], "auto", workers=2, skews_s=[0, 0], faults=[], past=[],
                backups=[], jobs=[], steps=[], edit_source=0, has_refusal=False,
                soak_s=seconds)


def draw_round(site, number, day, may_restart):
    rng = random.Random(f"{site.seed} {number}")
    scope = rng.choice(["target"] * 3 + ["mux"])
    if scope == "target":
        kinds, subject = ORDINARY[scope], rng.randrange(len(site.servers))
    else:
        kinds, subject = ORDINARY[scope] + RESTARTS * may_restart, 1
    begin = rng.uniform(0, SECONDS / 2)
    fault = Fault(begin, min(begin + rng.uniform(0.05, SECONDS), SECONDS),
                  rng.choice(kinds), scope, subject)
    # Without this, the leases of earlier rounds would keep all names.
    expired = [delete(f"h{i}.{FORWARD}")
               for i in rng.sample(range(HOSTS), HOSTS * 3 // 4)]
    jobs = (Job(0, "by_tcp", make_update((), expired)),
            *dhcp_jobs(rng, {}, SECONDS), *plain_jobs(rng, SECONDS),
            *visitor_jobs(rng, day))
    return site._replace(faults=[fault], jobs=[
        job._replace(mux=rng.randrange(len(site.skews_s))) for job in jobs])


# Faults


def draw_faults(rng, targets, muxes, kinds):
    """The faults of one subject follow each other; those of several overlap.
    One target keeps its disk, and only the last target can be new. It keeps
    its marker too, unless no other target loses data."""
    intact, found = rng.randrange(targets), []
    for i in range(targets):
        usable = kinds - {*DATA_LOSS, "new"} if i == intact else kinds
        found += sequence(rng, "target", i, rng.choice([0, 1, 1, 2]),
                          usable if i == targets - 1 else usable - {"new"})
    for i in range(muxes):
        found += sequence(rng, "mux", i, rng.choice([0, 0, 1, 1, 2]), kinds)
    found += sequence(rng, "site", 0, rng.randrange(muxes), kinds)
    has_loss = any(fault.kind in (*DATA_LOSS, "new") for fault in found)
    if rng.random() < 0.08 and "all markers lost" in kinds and not has_loss:
        at = rng.uniform(0, SECONDS)
        found.append(Fault(at, at, "all markers lost", "site", 0))
    return sorted(found)


def draw_edits(rng, targets, source, kinds):
    """Edits, which may overlap other faults. Most are on the source."""
    drawn = ["edited"] * rng.randrange(6)
    drawn += ["mass deletion"] * (rng.random() < 0.15)
    for kind in filter(kinds.__contains__, drawn):
        at = rng.uniform(0, SECONDS)
        yield Fault(at, at, kind, "target",
                    rng.choice([source, rng.randrange(targets)]))


def sequence(rng, scope, subject, count, kinds):
    now, kinds = 0.0, [kind for kind in FAULTS[scope] if kind in kinds]
    for _ in range(count if kinds else 0):
        kind = rng.choice(kinds)
        begin = 0 if kind == "new" else now + rng.uniform(0, SECONDS / 2)
        end = begin + rng.choice([rng.uniform(0.05, 0.5),
                                  rng.uniform(0.5, SECONDS)])
        if kind == "slow refill":
            end = SECONDS
        if now <= begin < SECONDS:
            now = min(end, SECONDS)
            yield Fault(begin, now, kind, scope, subject)


# DHCP workload


def dhcp_jobs(rng, leases, seconds):
    """Yields lease creations, moves, releases and reassignments. Sometimes two
    clients claim a name simultaneously."""
    now = 0.0
    while (now := now + rng.expovariate(CHANGES_S)) < seconds:
        fqdn = f"h{rng.randrange(HOSTS)}.{FORWARD}"
        old = leases.pop(fqdn, None)
        new = leases[fqdn] = draw_lease(rng, fqdn)
        if old is None:
            if rng.random() < 0.2:
                yield Job(now, "add", draw_lease(rng, fqdn))
        elif rng.random() < 0.8:  # otherwise the old lease is not removed
            yield Job(now, "remove", old)
            if rng.random() < 0.4:
                del leases[fqdn]
                continue
            if rng.random() < 0.5:
                new = leases[fqdn] = new._replace(client=old.client)
        yield Job(now, "add", new)


def draw_lease(rng, fqdn):
    number = rng.randrange(ADDRESSES)
    return Lease(f"client {rng.randrange(CLIENTS)}", fqdn,
                 rng.choice(["192.0.2.{}"] * 4 + ["2001:db8::{}"]).format(
                     number), rng.choice(TTLS))


# Other clients' workload


def plain_jobs(rng, seconds):
    now = 0.0
    while (now := now + rng.expovariate(PLAIN_S)) < seconds:
        yield Job(now, rng.choice(["by_udp", "by_udp", "by_tcp"]),
                  draw_update(rng))


def old_jobs(rng, faults):
    """The clients of OLD leave or move while a target is refilled."""
    now = min((f.begin for f in faults if f.kind == "slow refill"),
              default=SECONDS)
    for lease in rng.sample(OLD, len(OLD)):
        if (now := now + rng.expovariate(OLD_S)) < SECONDS:
            moved = lease._replace(rdata=bytes([192, 0, 2, 199]))
            yield Job(now, "by_udp", make_update((), rng.choice([
                [delete(lease.owner)], [delete(lease.owner, wire.A), moved]])))


def visitor_jobs(rng, day):
    """Names that come and go, and are not used on another day. Their stamps
    accumulate unless they are purged."""
    for number in rng.sample(range(NAMES_PER_DAY), VISITORS):
        name = f"visitor{day}-{number}.{FORWARD}"
        at = rng.uniform(0, SECONDS / 2)
        yield Job(at, "by_udp", make_update(
            (), [add(name, wire.A, bytes([192, 0, 2, 199]), FORWARD_TTL)]))
        yield Job(at + SECONDS / 2, "by_udp", make_update((), [delete(name)]))


def refused_jobs(rng):
    now = 0.0
    while (now := now + rng.expovariate(REFUSED_S)) < SECONDS:
        address = REFUSED[0]._replace(
            rdata=bytes([192, 0, 2, rng.randrange(200, 250)]))
        yield Job(now, "by_udp", make_update((), rng.choice([
            [address], [delete(REFUSED_NAME, wire.A), address],
            [address, REFUSED[1]], acme(rng, REFUSED_NAME).records])))


def draw_update(rng):
    host = f"{rng.choice('hs')}{rng.randrange(HOSTS // 4)}.{FORWARD}"
    if rng.random() < 0.15:  # changes nothing, like Ansible's --check
        host = rng.choice([host, rng.choice(STATIC[:-1]).owner])
        return make_update([rng.choice([in_use(host), exists(host, wire.A)])],
                           ())
    if rng.random() < 0.5:
        return acme(rng, f"_acme-challenge.{host}")
    if rng.random() < 0.2:
        host = host.upper()
    address = add(host, wire.A, bytes([192, 0, 2, rng.randrange(200, 250)]),
                  FORWARD_TTL)
    return make_update((), rng.choice([
        [address], [delete(host, wire.A), address], [delete(host)],
        [delete(host, wire.A)], [*acme(rng, "s." + host).records, address]]))


def acme(rng, name):
    """Returns an ACME challenge update. Several tokens may share a name."""
    token = b"\7token %d" % rng.randrange(3)
    return make_update((), [rng.choice([
        add(name, wire.TXT, token, 60), add(name, wire.TXT, token, 60),
        delete_one(name, wire.TXT, token), delete(name, wire.TXT)])])
