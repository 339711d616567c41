# SPDX-License-Identifier: ISC
"""The audit log, with scripted targets."""
import re

import pytest

from harness import wire
from harness.host.process import is_running, suspended
from harness.mux import ENDLESS_MS, audit_lines
from harness.scripted.fake import closed, drop, rcode
from harness.wait import wait_for
from harness.wire import ZONE, address, message, rr, sign
from harness.wire.expect import assert_responds

PTR, TXT, NONE, ANY = 12, 16, 254, 255


def send(daemon, *updates, **more):
    with daemon.tcp_client() as client:
        assert client.exchange(sign(message(updates=updates, **more)))


def records_at_exit(daemon):
    daemon.stop()
    return audit_lines.entries(daemon.log.lines)


def many(count):
    return [address(f"h{i}.{ZONE}") for i in range(count)]


@pytest.mark.parametrize("workers", [1, 3])
def test_each_record_has_a_line(start, targets, workers):
    """The lines appear once, whatever the log level. Prerequisites have none,
    and compressed names are expanded."""
    one, two = targets("one", "two")
    two.reset(rcode(wire.REFUSED))
    daemon = start([one, two], options=(), audit_log=True, workers=workers,
                   require_confirmation="any", control_socket=True)
    daemon.ctl("log-level", "error")
    host = f"h.{ZONE}"
    with daemon.udp_client() as client:
        assert client.exchange(sign(message(
            prereqs=[rr(host, ANY, ANY, 0)],
            updates=[rr(host, ANY, ANY, 0), rr(host, wire.A, ANY, 0),
                     rr(host, wire.A, NONE, 0, bytes([192, 0, 2, 9])),
                     rr(host, PTR, ttl=300, rdata=b"\1p\xc0\x0c")])))
        source = f"127.0.0.1:{client.port}/udp"
    daemon.wait_log("audit .* record=4")
    found = records_at_exit(daemon)
    zone = ZONE.rstrip(".") + "."
    common = {"id": found[0]["id"], "client": source, "zone": zone,
              "key": wire.GOLDEN_KEY.name.rstrip(".") + ".",
              "name": f"h.{zone}", "rcode": "NOERROR", "ttl": "0",
              "target.one": "NOERROR", "target.two": "REFUSED"}
    assert found == [common | more for more in [
        dict(record="1", op="delete-name", type="ANY"),
        dict(record="2", op="delete-rrset", type="A"),
        dict(record="3", op="delete", type="A", data="192.0.2.9"),
        dict(record="4", op="add", type="PTR", ttl="300", data=f"p.{zone}")]]


def test_reload_turns_it_on_and_off(start, targets):
    one = targets("one")
    daemon = start(one, control_socket=True)
    send(daemon, address(last=1))
    for last, is_on in (2, True), (3, False):
        daemon.rewrite(one, control_socket=True, audit_log=is_on)
        daemon.ctl("reload")
        send(daemon, address(last=last))
    assert [r["data"] for r in records_at_exit(daemon)] == ["192.0.2.2"]


def test_update_with_a_result_outstanding_at_exit(start, targets):
    one, two = targets("one", "two")
    two.reset(drop)
    daemon = start([one, two.config(timeout_ms=ENDLESS_MS)], audit_log=True,
                   require_confirmation="any")
    assert_responds(daemon.udp)
    found, = records_at_exit(daemon)
    assert (found["target.one"], found["target.two"]) == ("NOERROR",
                                                          "abandoned")


def test_largest_hostile_data_is_complete_and_forges_nothing(start, targets):
    daemon = start(targets("one"), audit_log=True)
    string = b'\\" key=forged\naudit id=1 '.ljust(255, b"\xff")
    send(daemon, rr(f"h.{ZONE}", TXT, rdata=(b"\xff" + string) * 250))
    found, = records_at_exit(daemon)
    text = (r'"\\\" key\061forged\010audit id\0611 ' +
            r"\255" * string.count(255) + '"')
    assert found["data"] == " ".join([text] * 250)
    assert not daemon.log.find("key=forged")


def test_burst_is_logged_completely(start, targets):
    """Even if the parent reads nothing until the burst is over."""
    daemon = start(targets("one"), audit_log=True)
    with suspended(daemon.pid):
        for _ in range(10):
            send(daemon, *many(600))
    found = records_at_exit(daemon)
    assert len({(r["id"], r["name"]) for r in found}) == len(found) == 6000
    assert not daemon.log.find("dropped|suppressed")


def stalled_log(daemon, stalled):
    """The harness's reader needs this lock for each line."""
    return suspended(daemon.pid) if stalled == "parent" else daemon.log.grown


def hidden_change(number, key, count=5000, tail=b""):
    """60 kB of deletions that change nothing, and then a real change."""
    first = rr(tail + b"\xc0\x0c", TXT, ANY, 0)
    owner = bytes([0xc0, len(message())])
    return sign(message([first, *[rr(owner, TXT, ANY, 0)] * (count - 1),
                         address(f"real{number}.{ZONE}")]), key)


@pytest.mark.core(every=3)
@pytest.mark.parametrize("stalled, workers", [
    ("parent", 1), ("reader", 1), ("reader", 3)])
def test_no_change_is_forwarded_without_its_line(start, targets, stalled,
                                                 workers):
    """Nor does the key that has filled the log keep another from updating."""
    one, = targets("one")
    greedy = wire.Key("greedy.", bytes(32))
    # An update that timed out would have its lines, but might not be received.
    daemon = start([one.config(timeout_ms=ENDLESS_MS)],
                   [wire.GOLDEN_KEY, greedy.config(max_records=65535)],
                   options=(), audit_log=True, control_socket=True,
                   workers=workers)
    old_workers = daemon.workers()
    with stalled_log(daemon, stalled):
        with daemon.tcp_client() as client:
            rcodes = [client.exchange(hidden_change(n, greedy))[3]
                      for n in range(12)]
            for n in range(12, 24):  # smaller ones use what is left
                client.exchange(hidden_change(n, greedy, 2 ** (23 - n)))
            for n in 30, 31:
                client.exchange(sign(message(
                    [address(f"real{n}.{ZONE}")] * 100), greedy))
        for _ in range(20):
            assert_responds(daemon.udp)
        if stalled == "reader":  # the workers' queues move to the parent
            wait_for(lambda: "key greedy.: update not forwarded (too many audit"
                     in " ".join(daemon.ctl("status", status=None).split()),
                     "no recent problem")
            daemon.ctl("reload")
            wait_for(lambda: not any(map(is_running, old_workers)),
                     "no exit")
    with daemon.tcp_client() as client:
        wait_for(lambda: client.exchange(hidden_change(24, greedy))[3] == 0,
                 "the key stays locked out")
    forwarded = sum(len(r.msg.updates) for r in one.received)
    wait_for(lambda: daemon.log.find("audit .* name=real24|messages dropped"),
             "the log does not catch up")
    daemon.stop()
    assert sum(": audit id=" in line for line in daemon.log.lines) == forwarded
    assert (rcodes[0], rcodes[-1]) == (wire.NOERROR, wire.SERVFAIL)
    assert daemon.log.find("key=greedy.*too many audit lines of this key")


LONG_OWNER = b"\x3f" + b"\xff" * 63
COSTLY = {  # the update section, and how often each connection repeats it
    "large-deletion": ([rr(f"h.{ZONE}", TXT, NONE, 0, b"\xff" * 256 * 235)], 8),
    "compressed-names": ([rr(LONG_OWNER * 3 + b"\xc0\x0c", TXT, ANY, 0), *[
        rr(bytes([0xc0, len(message())]), TXT, ANY, 0)] * 240], 16)}


@pytest.mark.full
@pytest.mark.native
@pytest.mark.parametrize("load", COSTLY)
def test_auditing_costs_little_more_than_forwarding(start, targets, stack,
                                                    load):
    """The control has no audit log. The measure is the worker's CPU time."""
    updates, count = COSTLY[load]
    ticks = {}
    for is_audited in False, True:
        daemon = start(targets("one"), options=(), audit_log=is_audited,
                       max_tcp_clients_per_source=40)
        clients = [stack.enter_context(daemon.tcp_client()) for _ in range(40)]
        with suspended(daemon.pid):  # so that most updates are rejected
            for _ in range(count):
                for client in clients:
                    client.send(sign(message(updates)))
                assert all(client.receive() for client in clients)
            worker, = daemon.workers()
            with open(f"/proc/{worker}/stat", encoding="ascii") as stat:
                ticks[is_audited] = sum(map(int, stat.read().split()[-39:-37]))
        daemon.stop()
    assert ticks[True] <= 3 * ticks[False] + 10, ticks


def test_update_whose_lines_can_never_fit_is_refused(start, targets):
    one, = targets("one")
    daemon = start([one], audit_log=True)
    request = hidden_change(0, wire.GOLDEN_KEY, tail=b"\x3f" + b"\xff" * 63)
    with daemon.tcp_client() as client:
        assert client.exchange(request)[3] == wire.REFUSED
    daemon.wait_log("audit lines exceed 2 MiB")
    assert not records_at_exit(daemon) and not one.received


@pytest.mark.full
@pytest.mark.parametrize("stalled", ["parent", "reader"])
def test_other_lost_lines_are_counted_and_reported(start, stack, stalled):
    """Updates get their responses while the queues are full. They fail at once,
    and each has a line of about 600 bytes at level info."""
    daemon = start([stack.enter_context(closed("one"))], control_socket=True)
    zone, count = wire.long_name(250, ZONE), 14000
    with stalled_log(daemon, stalled), daemon.tcp_client() as client:
        for _ in range(count // 1000):
            client.pipeline([sign(message([address(zone)], zone=zone))
                             for _ in range(1000)])

    def reported():
        return sum(map(int, re.findall(r"(\d+) log messages dropped",
                                       "\n".join(daemon.log.lines))))

    def logged():
        return sum(": update id=" in line for line in daemon.log.lines)
    wait_for(lambda: logged() + reported() >= count, "lines vanished")
    assert 0 < reported() and logged() < count
    wait_for(lambda: f"\nddns_mux_log_dropped_total {reported()}\n" in
             daemon.ctl("stats", "--prometheus"), "the metric differs")
