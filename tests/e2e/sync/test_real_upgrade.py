# SPDX-License-Identifier: ISC
"""Upgrades, downgrades and mixed pairs, with a synced zone under load. The old
releases stay the same for all of 1.x; see COMPATIBILITY in ddns-mux(8)."""
import concurrent.futures
import itertools
import subprocess

import dns.exception
import dns.query
import dns.rcode
import pytest

from harness import ROOT, mux
from harness.real import HOST
from harness.real.kea import claim, release, renew
from harness.real.keys import CLIENT_KEY
from harness.real.kinds import KINDS
from harness.real.messages import make_update
from harness.real.rig import QUICK_START
from harness.wait import wait_for

pytestmark = pytest.mark.slow
OLDEST_FORMAT = "779a80545c6b7268cbcf330852a29aeda4f0cea2"  # 0.9.0
OLDEST_PEER = "c07fc58034020d548529d3dbce1ccfddb084aad0"  # 1.1.0
CLIENTS = 4
UPDATES_PER_PHASE = 60
RETRY_S = 0.5  # Kea's dns-server-timeout


def build_release(commit, directory):
    """Returns the path of its ddns-mux."""
    git = f"git -C '{ROOT}'"
    if subprocess.call(f"{git} cat-file -e {commit}", shell=True):
        pytest.skip("the old release is not in the git history")
    subprocess.run(f"{git} archive {commit} | tar -x && "
                   "autoreconf -fi && ./configure -q CFLAGS=-O0 && make -s -j2",
                   shell=True, cwd=directory, check=True)
    return str(directory / "ddns-mux")


@pytest.fixture(scope="module", name="oldest")
def fixture_oldest(tmp_path_factory):
    return build_release(OLDEST_PEER, tmp_path_factory.mktemp("oldest"))


class Load:
    """Clients that take, renew and release leases as Kea does, over UDP. The
    control gets each update once it has been acknowledged."""

    numbers = itertools.count()  # no name is used twice

    def __init__(self, control, port):
        self.control, self.acknowledged, self.is_running = control, [], True
        self.pool = concurrent.futures.ThreadPoolExecutor(CLIENTS)
        self.clients = [self.pool.submit(self.run_client, port)
                        for _ in range(CLIENTS)]

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.is_running = False
        self.pool.shutdown()
        for client in self.clients:
            client.result()

    def run_client(self, port):
        while self.is_running:
            number = next(self.numbers)
            name = f"pc{number}"
            self.update(port, claim(name, name), "YXDOMAIN")
            self.update(port, renew(name, name), "NOERROR")
            if number % 3 == 0:
                self.update(port, release(name, name), "NXRRSET")

    def update(self, port, lines, rcode_if_repeated):
        """Retries until there is a response. An attempt without one may have
        been applied."""
        expected = {"NOERROR"}

        def attempt():
            try:
                return dns.query.udp(make_update(CLIENT_KEY, lines), HOST,
                                     RETRY_S, port)
            except dns.exception.Timeout:
                expected.add(rcode_if_repeated)
                return None
        response = wait_for(attempt, f"no response to {lines}")
        assert dns.rcode.to_text(response.rcode()) in expected, lines
        self.control.edit(*lines)
        self.acknowledged.append(lines)

    def proceed(self):
        """Waits until more updates have been acknowledged."""
        goal = len(self.acknowledged) + UPDATES_PER_PHASE
        wait_for(lambda: len(self.acknowledged) >= goal or
                 any(client.done() for client in self.clients),
                 "updates are not acknowledged")


def test_records_of_the_oldest_format_are_read(rig, tmp_path_factory):
    """Only they tell which server has missed an update, or was restored."""
    binary = build_release(OLDEST_FORMAT, tmp_path_factory.mktemp("format"))
    old, source, second, _ = rig.quick_start(*KINDS, binary=binary)
    backup = source.backup()
    with second.stopped():
        with Load(rig.control, old.udp[1]) as load:
            load.proceed()
        old.update("delete www")
        old.stop()
    new, *_ = rig.quick_start()
    rig.converge(new)
    source.restore(backup)
    rig.converge(new)
    rig.edit(source, 'add www 60 TXT "after"')
    rig.wait_and_compare(new)


def test_upgrade_and_downgrade_lose_no_update(rig, oldest):
    """A target is down at each change, so each daemon must deliver what the one
    before has acknowledged. Each also copies an edit. At the end, the old
    daemon must recognize a backup from the time of the new one."""
    daemon, source, second, third = rig.quick_start(*KINDS, binary=oldest)
    port = daemon.udp[1]
    rig.edit(source, 'add www 60 TXT "before"')
    rig.wait_and_compare(daemon)
    for binary, stale in (mux.BINARY, second), (oldest, third):
        backup = source.backup()
        with Load(rig.control, port) as load:
            load.proceed()
            with stale.stopped():
                load.proceed()
                daemon.stop()
                daemon = rig.daemon(**QUICK_START, sync_edits_from=source.name,
                                    listen_udp=f"{HOST}:{port}", binary=binary)
                load.proceed()
            load.proceed()
        rig.converge(daemon)
        rig.edit(source, "delete www TXT", f"add www 60 TXT {stale.name}")
        rig.wait_and_compare(daemon)
    source.restore(backup)
    rig.converge(daemon)


def test_pair_is_upgraded_one_mux_at_a_time(rig, oldest):
    """The old mux takes updates while the new one refills a target, and then
    repairs the source by the markers that the new one has written."""
    old, source, other, *_ = rig.quick_start(*KINDS, binary=oldest)
    backup = source.backup()
    new, *_ = rig.quick_start()
    with Load(rig.control, old.udp[1]) as load:
        load.proceed()
        with old.without_transfers(*rig.servers):
            other.wipe()
            rig.edit(source, 'add www 60 TXT "before"')
            new.wait()
        load.proceed()
    rig.converge(old, new)
    rig.assert_writes_end(old, new)
    new.stop()
    source.restore(backup)
    rig.converge(old)


def test_source_is_moved_beside_an_old_mux(rig, oldest):
    """The old mux keeps putting the flag of its own source back."""
    old, _, source = rig.quick_start("knot", "knot", binary=oldest)
    new = rig.daemon(**QUICK_START, sync_edits_from=source.name)
    rig.assert_writes_end(new, old)
    old.ctl("status", status=1)
    old.stop()
    new.reload()
    new.wait()
    rig.edit(source, "delete www")
    rig.wait_and_compare(new)
