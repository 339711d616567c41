# SPDX-License-Identifier: ISC
"""Kea registers its leases despite bursts, distance, loss and the load of
another key, with the default settings or with those that a message advises."""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import re
import threading

import pytest

from harness import wire
from harness.guides.guide import explained
from harness.host.namespace import free_port
from harness.mux import ENDLESS_MS, NO_DEADLINE
from harness.real import FOREIGN, FORWARD, HOST, REVERSE4
from harness.real.kea import ExportedKeaD2, KeaD2, name_change
from harness.real.keys import ACME_KEY, ACME_NAMES, KEA_KEY
from harness.real.link import Link
from harness.scripted.fake import drop
from harness.wait import wait_for

KEA_TIMEOUT_MS = 500  # the default of kea-dhcp-ddns
LEASES, BURST = 12, 30
KEA_TRANSACTIONS = 32  # at a time
# The slowest database in doc/design/BENCHMARKS.md 4, and its timeout_ms.
SLOW_STATEMENT_US, SLOW_TIMEOUT_MS = 10000, 15000
TOO_SLOW_STATEMENT_US = 15000  # for a burst with the default timeout_ms
SLOW_BURST_LIMIT_S = 240
FAILURE = "name=.*update failed"  # in the log
MAX_RECORDS = 16  # what the manual advises for an untrusted key


def challenge(label):
    """A name in FOREIGN, compressed against the zone section."""
    return wire.name(f"_acme-challenge.{label}")[:-1] + b"\xc0\x0c"


def prerequisites(count):
    def build(number):
        return dict(prereqs=[
            wire.rr(challenge(f"{number % 99}-{n}"), wire.ANY, wire.NONE, 0)
            for n in range(count)])
    return build


def changes(count, rdata=b"\1a"):
    """Adds count names, and deletes them with the next update."""
    def build(number):
        record = (dict(rdata=rdata) if number % 2 == 0
                  else dict(rclass=wire.ANY, ttl=0))
        return dict(updates=[
            wire.rr(challenge(f"{number // 2}-{n}"), wire.TXT, **record)
            for n in range(count)])
    return build


FLOODS = {  # the sections of each update, and the RCODE of most
    "1800-prerequisites": (prerequisites(1800), wire.REFUSED),
    "most-prerequisites": (prerequisites(MAX_RECORDS), wire.NOERROR),
    "most-changes": (changes(MAX_RECORDS), wire.NOERROR),
    "longest-changes": (changes(MAX_RECORDS, (b"\xfa" + b"a" * 250) * 15),
                        wire.NOERROR),
    "single-changes": (changes(1), wire.NOERROR)}


@contextlib.contextmanager
def flood(daemon, build):
    """Keeps the pipelines of three connections full. Yields a count of the
    RCODEs, as soon as there is one."""
    rcodes, is_over = collections.Counter(), threading.Event()

    def run(first):
        with daemon.tcp_client() as client:
            for number in itertools.count(first):
                client.send(wire.sign(
                    wire.message(zone=FOREIGN, **build(number)), ACME_KEY))
                if number - first >= 15:
                    rcodes[client.receive()[3] & 15] += 1
                if is_over.is_set():
                    return
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(run, n * 1000000) for n in range(3)]
        try:
            wait_for(lambda: rcodes, "no response to the flood")
            yield rcodes
        finally:
            is_over.set()
    for done in runs:
        done.result()


FIRST, *REST = itertools.product(["pdns", "bind", "knot"], ["synced", "plain"],
                                 FLOODS)


@pytest.mark.parametrize("kind, zones, load", [
    FIRST, *(pytest.param(*row, marks=pytest.mark.slow) for row in REST)])
def test_kea_is_unaffected_by_the_load_of_another_key(
        launch, start, stack, tmp_path, kind, zones, load):
    """On a busy host Kea's timeout can expire without any flood, so a few
    leases may fail. test_key_quotas.py tests the mechanism without timing."""
    settings = dict(sync_zones=[FORWARD, REVERSE4, FOREIGN]) if (
        zones == "synced") else {}
    daemon = start([launch(kind).as_target(f"{kind}-{n}") for n in (1, 2)],
                   [ACME_KEY.config(zones=[FOREIGN], names=ACME_NAMES,
                                    max_records=MAX_RECORDS),
                    KEA_KEY.config(zones=[FORWARD, REVERSE4])],
                   options=(), control_socket=True, **settings)
    daemon.ctl("wait")
    kea = stack.enter_context(
        KeaD2(tmp_path, KEA_KEY, daemon.udp[1], KEA_TIMEOUT_MS))
    build, rcode = FLOODS[load]
    with flood(daemon, build) as rcodes:
        results = [kea.add(f"pc{n}", f"pc{n}.{FORWARD}", f"192.0.2.{n}").result
                   for n in range(LEASES)]
    assert results.count("ADD_SUCCEEDED") >= LEASES * 3 // 4
    assert rcodes[rcode] > 0


def start_with_names(start, targets, **settings):
    """Kea's key has "names", and the default max_records."""
    daemon = start(
        targets,
        [ACME_KEY, KEA_KEY.config(names=[f"*.{FORWARD}", f"*.{REVERSE4}"])],
        options=(), control_socket=True, sync_zones=[FORWARD, REVERSE4],
        require_confirmation="available", **settings)
    daemon.ctl("wait")
    return daemon


def send_burst(kea, first=0):
    for n in range(first, first + BURST):
        kea.send(name_change("add", f"pc{n}", f"pc{n}.{FORWARD}",
                             f"192.0.2.{n}"))


def count_registered(kea, sent=BURST):
    wait_for(lambda: len(kea.results()) == sent, "Kea's results are missing")
    return [found[0] for found in kea.results().values()].count("ADD_SUCCEEDED")


def test_burst_of_leases_is_forwarded_at_once(launch, start, stack, tmp_path):
    """Requests that wait for earlier ones would each cost a round trip. A lease
    begins with queries for the marker and for its stamp, and a dry run."""
    server = launch("bind")
    link = stack.enter_context(Link(server))
    daemon = start_with_names(start, [
        server.as_target("bind-0", port=link.port, timeout_ms=ENDLESS_MS),
        launch("bind").as_target("bind-1", timeout_ms=ENDLESS_MS)],
        **NO_DEADLINE)
    kea = stack.enter_context(
        KeaD2(tmp_path, KEA_KEY, daemon.udp[1], ENDLESS_MS))
    server.freeze()
    stack.callback(server.thaw)
    expected = link.queries + link.updates + 2 * BURST
    send_burst(kea)
    wait_for(lambda: link.queries + link.updates >= expected,
             "not two requests per lease in flight")
    server.thaw()
    assert count_registered(kea) == BURST


@pytest.mark.native
@pytest.mark.slow
def test_distant_servers_register_a_burst_of_leases(launch, start, stack,
                                                    tmp_path):
    """On a busy host Kea's timeout can expire anyway, so a few leases may
    fail."""
    servers = [launch("bind") for _ in range(2)]
    links = [stack.enter_context(Link(server)) for server in servers]
    daemon = start_with_names(start, [
        servers[n].as_target(f"bind-{n}", port=links[n].port) for n in (0, 1)])
    for link in links:
        link.delay_s = 2 * 0.04
    kea = stack.enter_context(
        KeaD2(tmp_path, KEA_KEY, daemon.udp[1], KEA_TIMEOUT_MS))
    send_burst(kea)
    assert count_registered(kea) >= BURST * 3 // 4


@pytest.mark.native
def test_exported_timeout_covers_a_distant_knot(launch, start, stack, tmp_path):
    """After a change, Knot delays an update that arrives in the next second of
    its clock by up to a second. About every other burst meets this."""
    servers = [launch("knot") for _ in range(2)]
    links = [stack.enter_context(Link(server)) for server in servers]
    daemon = start_with_names(start, [
        servers[n].as_target(f"knot-{n}", port=links[n].port) for n in (0, 1)])
    for link in links:
        link.delay_s = 2 * 0.06
    exported = json.loads(daemon.ctl("export", "kea", KEA_KEY.name))
    kea = stack.enter_context(KeaD2(
        tmp_path, KEA_KEY, daemon.udp[1],
        exported["DhcpDdns"]["dns-server-timeout"]))
    for sent in range(BURST, 7 * BURST, BURST):
        send_burst(kea, sent - BURST)
        assert count_registered(kea, sent) == sent


def test_kea_recovers_a_datagram_that_a_target_has_lost(start, targets, stack,
                                                        tmp_path):
    """The timeout is the one that the manual advises for transport "udp"."""
    one, = targets("one")
    daemon = start([one.config(transport="udp", timeout_ms=1500)], [KEA_KEY],
                   control_socket=True)
    exported = json.loads(daemon.ctl("export", "--zone", FORWARD, "kea"))
    kea = stack.enter_context(KeaD2(
        tmp_path, KEA_KEY, daemon.udp[1],
        exported["DhcpDdns"]["dns-server-timeout"]))
    one.set_script(drop)
    assert kea.add("pc", f"pc.{FORWARD}", "192.0.2.1").result == "ADD_SUCCEEDED"


def test_advice_for_a_slow_database_leaves_no_record(rig, shim):
    """The additions meet the default settings, and lead to the advice. If only
    timeout_ms is raised, most of the removals fail."""
    @contextlib.contextmanager
    def changing_all(kind, statement_us):
        with ExportedKeaD2(rig.directory / kind, KEA_KEY, daemon) as kea:
            shim.statement_us = statement_us
            for n in range(KEA_TRANSACTIONS):
                kea.send(name_change(kind, f"pc{n}", f"pc{n}.{FORWARD}",
                                     f"192.0.2.{n}"))
            yield
            wait_for(lambda: len(kea.results()) == KEA_TRANSACTIONS,
                     "Kea's results are missing", SLOW_BURST_LIMIT_S)
            shim.statement_us = 0
            assert set(map(tuple, kea.results().values())) == {
                (f"{kind.upper()}_SUCCEEDED",)}

    for _ in range(2):
        with shim.preload(rig.add("pdns", "")).stopped():
            pass
    daemon, *servers = rig.quick_start(keys=[KEA_KEY],
                                       listen_udp=f"{HOST}:{free_port()}")
    with changing_all("add", TOO_SLOW_STATEMENT_US):
        wait_for(lambda: daemon.log.find(FAILURE), "no update has failed",
                 SLOW_BURST_LIMIT_S)
        shim.statement_us = 0
    names = "|".join(server.name for server in servers)
    advice = f"({names}): update failed .*raise timeout_ms and client_deadline"
    assert re.search(f"{advice}.* begin with {SLOW_TIMEOUT_MS} .* half of the "
                     "new.* export Kea's file again",
                     explained(daemon.wait_log(f"{FAILURE}.*")[0]))
    assert re.search(advice, " ".join(
        daemon.ctl("status", "-v", status=None).split()))

    daemon.timeout = {"timeout_ms": SLOW_TIMEOUT_MS}
    daemon.reload(client_deadline_ms=SLOW_TIMEOUT_MS // 2)
    daemon.wait()
    with changing_all("remove", SLOW_STATEMENT_US):
        pass
    for zone in FORWARD, REVERSE4:  # which are empty on the control
        rig.wait_and_compare(daemon, zone=zone)
