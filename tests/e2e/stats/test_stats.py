# SPDX-License-Identifier: ISC
"""Statistics: the counts in stats_file match the traffic exactly."""
import os
import pathlib
import signal
import stat
import subprocess
import time

import pytest
from prometheus_client.parser import text_string_to_metric_families

from harness import wire
from harness.mux import ENDLESS_MS, NO_DEADLINE, Mux
from harness.scripted import cases
from harness.scripted.fake import Gate, by_owner, drop, ok, rcode
from harness.wait import wait_for
from harness.wire import (ANY, GOLDEN_KEY, NXDOMAIN, REFUSED, SERVFAIL,
                          YXDOMAIN, address, golden, opt, rr, sign)
from harness.wire.expect import SIGNED, check
from harness.wire.updates import update

KEY = GOLDEN_KEY.name
LIMIT = 60  # seconds to wait for the file to be updated


class Stats:
    """Reads and validates stats_file. A running daemon's values are up to two
    seconds old, so tests stop it first where they can."""

    def __init__(self, directory):
        self.path = pathlib.Path(directory) / "ddns-mux.prom"
        self.settings = {"stats_file": str(self.path)}
        self.values = {}

    def text(self):
        return self.path.read_text("ascii")

    def read(self):
        families = {}
        for family in text_string_to_metric_families(self.text()):
            assert family.name not in families, f"duplicate {family.name}"
            assert family.documentation and family.type != "unknown"
            assert "(null)" not in family.documentation, family.name
            families[family.name] = family
        assert "ddns_mux_key_requests" in families, "truncated output"
        self.values = {
            (s.name.removeprefix("ddns_mux_"), *sorted(s.labels.items())):
            s.value for family in families.values() for s in family.samples}
        return self

    def get(self, name, **labels):
        return self.values[name, *sorted(labels.items())]

    def plain(self, **labels):
        """Non-zero counters of a key, of a target or (without labels) of the
        client side, by their names in the log. Omits the requests sent to
        targets, which include health checks."""
        counters = {}
        for (name, *pairs), value in self.values.items():
            rest = dict(pairs)
            scope = {k: rest.pop(k) for k in ("key", "target") if k in rest}
            if (not name.endswith("_total") or not value or scope != labels
                    or name.startswith(("target_requests", "target_resp"))):
                continue
            label = next(iter(rest.values()), name)
            name = {"requests_total": f"received_{label}",
                    "tcp_events_total": f"tcp_{label}",
                    "responses_total": "responses"}.get(
                        name, "accepted" if label == "update" else label)
            counters[name] = counters.get(name, 0) + int(value)
        return counters

    def rcodes(self, name="responses_total", **labels):
        return {dict(found)["rcode"]: int(value)
                for (which, *found), value in self.values.items()
                if which == name and value
                and labels.items() <= dict(found).items()}

    def stop(self, daemon):
        daemon.stop()
        return self.read()

    def wait(self, name, value, **labels):
        def has_value():
            return self.path.exists() and (
                self.read().get(name, **labels) == value)
        wait_for(has_value, f"{name} {labels} is not {value}", LIMIT)
        return self


@pytest.fixture(name="stats")
def fixture_stats(tmp_path):
    return Stats(tmp_path)


def check_histogram(stats, name, **labels):
    """Checks that the buckets are cumulative; returns the total count."""
    buckets = [(float(dict(found)["le"]), value)
               for (which, *found), value in stats.values.items()
               if which == name + "_bucket"
               and labels.items() <= dict(found).items()]
    assert len(buckets) == 16 and buckets == sorted(buckets)
    counts = [value for _, value in buckets]
    assert counts == sorted(counts)
    assert counts[-1] == stats.get(name + "_count", **labels)
    assert stats.get(name + "_sum", **labels) >= 0
    return int(counts[-1])


# Rejections: (counter, request factory, RCODE, key that is counted)


def constant(payload):
    return lambda: payload


PENDING = "target_pending_requests"
UNKNOWN = wire.Key("nokey.example.", b"x" * 32)
REFUSALS = [
    ("short_message", constant(b"short"), None, None),
    ("not_request", lambda: golden(flags=0xa800), None, None),
    ("bad_opcode", lambda: sign(golden(flags=0x1000)), "NOTIMP", GOLDEN_KEY),
    ("malformed", lambda: golden()[:-1], "FORMERR", None),
    ("tc_bit_set", lambda: sign(golden(flags=0x2a00)), "FORMERR",
     GOLDEN_KEY),
    ("bad_edns", lambda: sign(golden(additional=[opt(version=1)])),
     "BADVERS", GOLDEN_KEY),
    ("source_denied", lambda: sign(golden(), cases.NEAR_KEY), "REFUSED",
     cases.NEAR_KEY),
    ("no_tsig", golden, "REFUSED", None),
    ("bad_key", lambda: sign(golden(), UNKNOWN), "NOTAUTH", None),
    ("bad_sig", lambda: sign(golden(), mac=lambda m: bytes(32)), "NOTAUTH",
     GOLDEN_KEY),
    ("bad_time", lambda: sign(golden(), time=int(time.time()) - 999),
     "NOTAUTH", GOLDEN_KEY),
    ("bad_trunc", lambda: sign(golden(), length=16), "NOTAUTH", GOLDEN_KEY),
    ("unknown_zone", lambda: sign(golden(zone="nowhere.test")), "NOTAUTH",
     GOLDEN_KEY),
    ("zone_denied", lambda: sign(golden(), cases.OTHER_KEY), "REFUSED",
     cases.OTHER_KEY),
    ("type_denied", lambda: sign(golden(updates=[wire.rr(wire.ZONE, 65402)])),
     "REFUSED", GOLDEN_KEY),
    ("type_unchecked", lambda: sign(golden(updates=[wire.rr(wire.ZONE, 45)])),
     "REFUSED", GOLDEN_KEY),
    ("out_of_zone", lambda: sign(golden(updates=[address("h.other.test")])),
     "NOTZONE", GOLDEN_KEY),
]
KEY_CAUSES = dict.fromkeys(("type_denied", "type_unchecked", "zone_denied"),
                           "acl_denied")
OF_KEYS = {"source_denied", "bad_sig", "bad_time", "bad_trunc", "acl_denied"}


def add(table, name, count):
    table[name] = table.get(name, 0) + count


def test_rejections_are_counted_by_reason(stats):
    """Adjacent reasons get different counts, to expose mixed-up counters."""
    total, by_rcode, by_key = {}, {}, {}
    with cases.serve(**stats.settings) as env, env.mux.udp_client() as one:
        for i, (cause, make, response, key) in enumerate(REFUSALS):
            count = i % 4 + 1
            for _ in range(count):
                one.send(make())
            add(total, cause, count)
            if response:
                add(by_rcode, response, count)
            of_key = KEY_CAUSES.get(cause, cause)
            if key:
                add(by_key.setdefault(key.name, {}),
                    of_key if of_key in OF_KEYS else "rejected", count)
        responses = len(one.pending())
        add(total, "bad_opcode", 1)  # the request sent by pending()
        add(by_rcode, "NOTIMP", 1)
        assert responses + 1 == sum(by_rcode.values())
        received = sum(total.values())
        stats.stop(env.mux)
        assert stats.plain() == {**total, "received_udp": received,
                                 "responses": responses + 1}
        assert stats.rcodes() == by_rcode
        for name, want in by_key.items():
            assert stats.plain(key=name) == want
        assert stats.plain(key=cases.ZONE_KEY.name) == {}
        assert check_histogram(stats, "update_duration_seconds") == 0


def test_tcp_connections_are_counted(start, targets, stats):
    daemon = start(targets("one"), max_tcp_clients=1,
                   max_tcp_clients_per_source=1,
                   **stats.settings)
    with daemon.tcp_client() as client:
        with daemon.tcp_client() as another:
            assert another.is_closed()
        request = update("h1")
        check(client.exchange(request), request, SIGNED())
        client.raw(b"\0\4abcd")
        assert client.is_closed()
    stats.stop(daemon)
    assert stats.plain() == dict(
        received_tcp=2, tcp_accepted=1, tcp_limit=1, tcp_bad_length=1,
        short_message=1, accepted=1, responses=1)
    assert stats.plain(target="one") == {}
    assert daemon.log.find("of target one: .* tcp_connects=1 applied=1 NOERR")
    assert stats.get("target_requests_total", protocol="tcp", target="one") >= 1


# Responses


IN_USE = [rr("h1.example.test", ANY, ANY, 0)]


def exchange(client, owner, prereqs=()):
    request = sign(golden(updates=[address(f"{owner}.example.test")],
                          prereqs=prereqs))
    return client.exchange(request)


def test_responses_are_counted_by_rcode(start, targets, stats):
    pair = targets("one", "two")
    for target in pair:
        target.reset(by_owner({"ref": rcode(REFUSED), "nx": rcode(NXDOMAIN)}))
    daemon = start(pair, **stats.settings)
    with daemon.udp_client() as client:
        for owner in ("a", "b", "c", "ref", "ref"):
            assert exchange(client, owner)
        for _ in range(3):
            assert exchange(client, "nx", IN_USE)
    stats.stop(daemon)
    assert stats.plain() == dict(received_udp=8, accepted=8, responses=8,
                                 prerequisite_failed=3, target_rejected=2)
    wanted = dict(NOERROR=3, REFUSED=2, NXDOMAIN=3)
    assert stats.rcodes() == wanted
    assert check_histogram(stats, "update_duration_seconds") == 8
    assert stats.plain(key=KEY) == dict(
        noerror=3, prereq_failed=3,
        other_rcode=2)
    for label in ("one", "two"):
        assert stats.rcodes("target_responses_total", target=label) == wanted
        assert check_histogram(
            stats, "target_request_duration_seconds", target=label) == 8
        assert stats.plain(target=label) == dict(refused=2)
        assert daemon.log.find(f"of target {label}: .* tcp_connects=1 "
                               "applied=3 prereq_failed=3 refused=2 ")


def test_mismatched_and_missing_responses_are_counted(start, targets, stats):
    """Both targets have to confirm."""
    one, two = targets("one", "two")
    one.reset(by_owner({"odd": rcode(SERVFAIL)}))
    two.reset(by_owner({"odd": rcode(SERVFAIL), "yx": rcode(YXDOMAIN),
                        "lost": drop}))
    daemon = start([one, two.config(timeout_ms=2000)], require_confirmation=2,
                   client_deadline_ms=1000, **stats.settings)
    with daemon.udp_client() as client:
        assert exchange(client, "yx", IN_USE)
        client.send(update("odd"))
        client.send(update("lost"))
        daemon.wait_log("rcode=none .*two=server_failure")
        daemon.wait_log("rcode=none .*two=timeout")
    stats.stop(daemon)
    assert stats.plain() == dict(
        received_udp=3, accepted=3, responses=1, no_response=2,
        rcode_mismatch=1, partially_applied=2, applied_unconfirmed=1,
        prerequisite_failed=1, unconfirmed=1, target_slow=1)
    assert stats.rcodes() == dict(YXDOMAIN=1)
    assert stats.plain(key=KEY) == dict(
        prereq_failed=1, no_response=2)
    assert stats.get("target_errors_total", reason="timeout", target="two") == 1


def test_replays_are_counted(start, targets, stats):
    one, = targets("one")
    gate = Gate()
    one.reset(gate)
    daemon = start([one], **stats.settings)
    request = update("h1")
    with daemon.udp_client() as client, daemon.udp_client() as attacker:
        client.send(request)
        gate.wait()
        client.send(request)
        assert client.pending() == []
        gate.open()
        response = client.receive()
        for _ in range(2):
            assert client.exchange(request) == response
        for _ in range(3):
            assert attacker.exchange_now(request) is None
    stats.stop(daemon)
    total = stats.plain()
    assert (total["duplicate"], total["retransmission"]) == (1, 2)
    assert stats.plain(key=KEY) == dict(
        noerror=1, retransmission=3, rejected=3)


# Gauges


@pytest.mark.full
def test_target_up_follows_health(start, targets, stats):
    one, two = targets("one", "two")
    two.default = two.own_default = drop
    daemon = start([one, two.config(timeout_ms=300)], control_socket=True,
                   **stats.settings)
    daemon.wait_log("target two: down")
    stats.wait("target_up", 1, target="one").wait("target_up", 0, target="two")
    daemon.ctl("reload")
    two.default = two.own_default = ok
    stats.wait("target_up", 1, target="two")
    assert stats.get("target_up", target="one") == 1
    daemon.ctl("disable", "one")
    stats.wait("target_state", 1, state="disabled", target="one")
    assert stats.get("target_up", target="one") == 0


def test_inflight_updates_are_reported(start, targets, stats):
    """There are two slots, so the third update is dropped."""
    one, = targets("one")
    gate = Gate()
    one.reset(gate)
    daemon = start([one.config(timeout_ms=30000)], max_inflight_updates=2,
                   **stats.settings)
    with daemon.tcp_client() as stream, daemon.udp_client() as client:
        stream.send(update("a"))  # an idle connection would time out
        gate.wait(1)
        for owner in "bc":
            client.send(update(owner))
        gate.wait(2)
        stats.wait("tcp_connections", 1)
        stats.wait("dropped_total", 1, reason="inflight_limit")
        stats.wait("inflight_updates", 2)
        stats.wait(PENDING, 2, state="in_flight", target="one")
        stats.wait("key_requests_total", 1, result="rejected", key=KEY)
        gate.open()
        stats.wait("inflight_updates", 0)
        stats.wait(PENDING, 0, state="in_flight", target="one")


def test_queued_updates_are_reported(start, targets, stats):
    """Updates beyond the window of 64 are queued. A health check may be,
    too."""
    one, = targets("one")
    gate = Gate()
    one.reset(gate)
    daemon = start([one.config(timeout_ms=30000)], **stats.settings,
                   **NO_DEADLINE)
    with daemon.udp_client() as client:
        for i in range(67):
            client.send(update(f"h{i}"))
        gate.wait(64)
        stats.wait(PENDING, 64, state="in_flight", target="one")
        wait_for(lambda: stats.read().get(PENDING, state="queued",
                                          target="one") >= 3,
                 "too few pending updates", LIMIT)
        one.default = ok
        gate.open()
        stats.wait(PENDING, 0, state="queued", target="one")


def test_target_clock_skew_is_reported(start, targets, stats):
    offsets = {"fast": 100, "slow": -200}
    pair = targets(*offsets)
    for target, offset in zip(pair, offsets.values()):
        target.default = target.own_default = (
            lambda r, offset=offset: r.reply(time=int(time.time()) + offset))
    daemon = start(pair, **stats.settings)
    request = update("h1")
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
    for label, offset in offsets.items():
        stats.wait("target_responses_total", 1, rcode="NOERROR", target=label)
        late = offset - stats.get("target_clock_offset_seconds", target=label)
        assert -wire.TICK <= late <= wire.LATE


# Worker exits


@pytest.mark.full
@pytest.mark.bsd_sandbox
def test_counters_outlive_their_worker(start, targets, stats):
    one, = targets("one")
    gate = Gate()
    # The update is held until stats_file has been written.
    daemon = start([one.config(timeout_ms=ENDLESS_MS)], workers=2,
                   **NO_DEADLINE, **stats.settings)
    for i in range(6):
        request = update(f"h{i}")
        with daemon.udp_client() as client:
            check(client.exchange(request), request, SIGNED())
    one.reset(gate)
    with daemon.udp_client() as client:
        client.send(update("held"))
        gate.wait()
        stats.wait("accepted_total", 7, type="update")
        # A probe may be in flight, too.
        wait_for(lambda: stats.read().get(PENDING, state="in_flight",
                                          target="one") >= 1,
                 "no update in flight")
        assert stats.get("workers") == 2
        assert stats.get("worker_restarts_total") == 0
        for pid in daemon.workers():
            os.kill(pid, signal.SIGKILL)
        stats.wait("worker_restarts_total", 2).wait("workers", 2)
    assert stats.get("accepted_total", type="update") == 7
    assert stats.plain(key=KEY) == dict(noerror=6)
    assert stats.get("inflight_updates") == 0
    stats.wait(PENDING, 0, state="in_flight", target="one")
    assert check_histogram(stats, "update_duration_seconds") == 6
    one.reset()
    request = update("after")
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
    stats.wait("accepted_total", 8, type="update")


@pytest.mark.bsd_sandbox
def test_final_counts_are_written_at_shutdown(stack, targets, stats):
    """The file includes the events of the last second."""
    daemon = stack.enter_context(
        Mux(targets("one"), stats_file=str(stats.path)))
    started = int(time.time())
    with daemon.udp_client() as client:
        for i in range(5):
            request = update(f"h{i}")
            check(client.exchange(request), request, SIGNED())
    stats.stop(daemon)
    assert stats.plain(key=KEY) == dict(noerror=5)
    assert stats.get("workers") == 0
    assert started - 60 < stats.get("start_time_seconds") <= started
    assert daemon.log.find(r"statistics:.* accepted=5 ")
    assert daemon.log.find(r"statistics of responses: NOERROR=5$")


def test_idle_daemon_logs_only_its_health_checks(start, targets):
    daemon = start(targets("one"), control_socket=True)
    daemon.ctl("wait")
    daemon.stop()
    assert daemon.log.find("statistics: no client requests$")
    assert daemon.log.find("statistics of target one: sent_")


# The file


@pytest.mark.large_package
def test_promtool_accepts_the_metrics(start, targets, stats):
    daemon = start(targets("one", "two"), **stats.settings)
    request = update("h1")
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
    stats.stop(daemon)
    found = subprocess.run(["promtool", "check", "metrics"], text=True,
                           input=stats.text(), capture_output=True,
                           timeout=60, check=False)
    assert (found.returncode, found.stdout, found.stderr) == (0, "", "")


def test_file_is_replaced_atomically(start, targets, stats):
    """The file is world-readable, and symbolic links are not followed."""
    victim = stats.path.with_name("victim")
    victim.write_text("untouched")
    stats.path.symlink_to(victim)
    new = pathlib.Path(f"{stats.path}.new")
    new.symlink_to(victim)
    previous = os.umask(0o077)
    try:
        start(targets("one"), **stats.settings)
    finally:
        os.umask(previous)
    wait_for(lambda: not stats.path.is_symlink(), "file not written", LIMIT)
    found = stats.path.lstat()
    assert stat.S_ISREG(found.st_mode) and found.st_mode & 0o777 == 0o644
    wait_for(lambda: stats.path.lstat().st_ino != found.st_ino,
             "file not rewritten", LIMIT)
    assert victim.read_text() == "untouched"
    wait_for(lambda: {p.name for p in stats.path.parent.iterdir()}
             == {"victim", stats.path.name}, "stray files remain")


def test_write_error_is_logged_once(start, targets, tmp_path):
    """One line reports the error, and one the recovery."""
    stats = Stats(tmp_path / "later")
    daemon = start(targets("one"), **stats.settings)
    daemon.wait_log("warning: stats_file .*No such file or directory")
    request = update("h1")
    with daemon.udp_client() as client:
        check(client.exchange(request), request, SIGNED())
    stats.path.parent.mkdir()
    daemon.wait_log("notice: stats_file .*: writable again", LIMIT)
    stats.wait("accepted_total", 1, type="update")
    lines = [line for line in daemon.log.lines if "stats_file" in line]
    assert len(lines) == 2


@pytest.mark.bsd_sandbox
def test_reload_names_a_new_directory(start, targets, stats):
    """Under pledge, no further directory can be unveiled."""
    one, = targets("one")
    daemon = start([one], control_socket=True)
    daemon.rewrite([one], control_socket=True, **stats.settings)
    daemon.ctl("reload")
    if daemon.log.find("sandbox: pledge"):
        daemon.wait_log("warning: stats_file .*can write to the dir", LIMIT)
        assert not stats.path.exists()
    else:
        wait_for(stats.path.exists, "file not written", LIMIT)
