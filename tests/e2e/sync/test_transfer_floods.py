# SPDX-License-Identifier: ISC
"""A target whose transfers expand to far more than their size."""
import contextlib
import functools
import json
import struct

import pytest

from harness import mux, wire
from harness.host.files import write_secret
from harness.host.process import memory_kb
from harness.mux import muxctl
from harness.scripted.authority import SOA_RR, Primary, Transfer, ZoneServer
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import AXFR, ZONE, message, question, rr, sign

# doc/design/SYNC.md 9: 256 MiB of differences and 64 MiB of digests per target.
LIMIT_KB = (256 + 64) << 10
RP = 17
PER_MESSAGE = 2000
FLOOD = 220_000  # records: 4 MB in a transfer, and 290 MB in memory
# A message's first record follows its header and its question.
LONG_NAME = ".".join(["x" * 57] * 4 + [ZONE])
TO_LONG_NAME = struct.pack(">H", 0xc000 + 12 + len(wire.name(ZONE)) + 4)


def compressed(rtype, rdata):
    return (TO_LONG_NAME +
            struct.pack(">HHIH", rtype, wire.IN, 0, len(rdata)) + rdata)


def new_contact(number):
    """Has three long names, all compressed."""
    return compressed(RP, b"\3" + number.to_bytes(3, "big") + 2 * TO_LONG_NAME)


def new_address(number):
    return compressed(wire.A, number.to_bytes(4, "big"))


@functools.cache
def messages(make, count):
    first = rr(LONG_NAME, wire.A, rdata=bytes(4))
    return [[first, *map(make, range(at, at + PER_MESSAGE))]
            for at in range(0, count, PER_MESSAGE)]


class Flooder(ZoneServer):
    """Transfers make(0) to make(count - 1) instead of its zone."""

    def __init__(self, make, count):
        super().__init__("flooder", [ZONE])
        self.messages = [[SOA_RR], *messages(make, count), [SOA_RR]]

    def _transfer(self, r, found, now):
        out = Transfer(r)
        with contextlib.suppress(OSError):
            for records in self.messages:
                out.send(records)


@pytest.mark.full
@pytest.mark.native
def test_flood_is_bounded_and_fails_only_its_target(start, stack):
    one, two = (stack.enter_context(ZoneServer(name, [ZONE]))
                for name in ("one", "two"))
    hostile = stack.enter_context(Flooder(new_contact, FLOOD))
    daemon = start([one, two, hostile], sync_zones=[ZONE], control_socket=True)
    worker, = daemon.workers()

    def reasons():
        report = json.loads(daemon.ctl("status", "--json", status=None))
        return {row["target"]: row["reason"] for row in report["zones"]
                if row["state"] == "failed"}
    found = wait_for(reasons, "no target has failed", 2 * TIMEOUT_S)
    assert memory_kb(worker, "VmHWM") < LIMIT_KB
    assert list(found) == ["flooder"]
    assert "too large to compare" in found["flooder"]


@pytest.mark.full
@pytest.mark.native
def test_only_copy_of_a_large_zone_is_not_to_be_disabled(start, stack):
    empty = stack.enter_context(ZoneServer("empty", [ZONE]))
    daemon = start([stack.enter_context(Flooder(new_contact, FLOOD)), empty],
                   sync_zones=[ZONE], control_socket=True)

    def status():
        return " ".join(daemon.ctl("status", status=None).split())
    wait_for(lambda: "too large to compare" in status(), "no target has failed",
             2 * TIMEOUT_S)
    assert "load a dump" in status() and "ddns-muxctl disable" not in status()


def run_against(stack, tmp_path, target, *words, **options):
    """Runs ddns-muxctl on that target and an empty one."""
    groups = [stack.enter_context(t).config(name=f"t{number}", timeout_ms=1000)
              for number, t in enumerate((target, Primary()), 1)]
    file = write_secret(tmp_path / "conf", mux.config_text(groups))
    return muxctl("-f", file, *words, status=None, **options)


@pytest.mark.cpu_bound
def test_muxctl_reports_a_flood(stack, tmp_path):
    done = run_against(stack, tmp_path, Flooder(new_contact, FLOOD),
                       "sync", ZONE, "--from", "t1", "--yes",
                       timeout=mux.FLOOD_LIMIT_S)
    line, = done.stderr.splitlines()
    assert done.returncode == 2 and "t1: too large to compare" in line


@pytest.mark.native
def test_many_records_of_one_name_take_little_time(stack, tmp_path):
    """Inserting each into a sorted list would take minutes."""
    count = 100_000
    done = run_against(stack, tmp_path, Flooder(new_address, count),
                       "compare", ZONE)
    assert done.returncode == 1, done.stderr
    assert done.stdout.count(LONG_NAME) >= count


def test_proxied_flood_needs_no_memory(start, stack):
    count = 50_000
    daemon = start([stack.enter_context(Flooder(new_contact, count))])
    worker, = daemon.workers()
    before, received = memory_kb(worker, "VmHWM"), 0
    with daemon.tcp_client() as client:
        client.send(sign(message(zone=[question(ZONE, AXFR)], flags=0)))
        while received < count:
            received += struct.unpack_from(">H", client.receive(), 6)[0]
    assert memory_kb(worker, "VmHWM") - before < 4096
