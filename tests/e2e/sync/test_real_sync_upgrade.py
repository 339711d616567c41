# SPDX-License-Identifier: ISC
"""Zones that version 0.3.0 has written to. Its edits have no recognisable
version, and the low bits of its other versions are random."""
import itertools
import os
import subprocess

import pytest

import mux
from sync_rig import claim, fixture_rig, release, renew, stamps

assert fixture_rig
pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("0.3.0")]
PREVIOUS_RELEASE = "0d4400b4d86048c22ebd74a11e7a7165d9f82f35"
CLIENTS = 24  # so that each kind of change is likely to have both parities
NUMBERS = itertools.count()  # no name is used twice


@pytest.fixture(scope="module", name="previous")
def fixture_previous(tmp_path_factory):
    """The path of ddns-mux 0.3.0: OLD_DDNS_MUX, or else a new build."""
    if "OLD_DDNS_MUX" in os.environ:
        return os.environ["OLD_DDNS_MUX"]
    git = f"git -C '{mux.ROOT}'"
    if subprocess.call(f"{git} cat-file -e {PREVIOUS_RELEASE}", shell=True):
        pytest.skip("0.3.0 is not in the git history")
    directory = tmp_path_factory.mktemp("previous")
    subprocess.run(f"{git} archive {PREVIOUS_RELEASE} | tar -x && "
                   "autoreconf -fi && ./configure -q CFLAGS=-O0 && make -s -j2",
                   shell=True, cwd=directory, check=True)
    return str(directory / "ddns-mux")


def change_leases(daemon):
    """New leases, of which a third move and a third end."""
    for n in itertools.islice(NUMBERS, CLIENTS):
        name = f"pc{n}"
        daemon.update(*claim(name, name))
        if n % 3 != 0:
            daemon.update(*(renew if n % 3 == 1 else release)(name, name))


def change_www(rig, source, *daemons):
    """An edit, which the first daemon copies."""
    rig.edit(source, "delete www TXT", f'add www 60 TXT "{next(NUMBERS)}"')
    rig.verify(*daemons)


def parities(server):
    return {int(line.split()[-1].split("-")[0], 16) % 2
            for line in stamps(server)}


@pytest.mark.parametrize("fault", ["behind", "restored"])
@pytest.mark.parametrize("which", [0, 1], ids=["source", "other"])
def test_zone_is_taken_over_without_a_loss(rig, previous, which, fault):
    old, *servers = rig.quick_start("pdns", "pdns", binary=previous)
    source, stale = servers[0], servers[which]
    change_leases(old)
    backup = stale.backup()
    old.wait()
    for _ in range(2):  # consecutive edit versions differ in parity
        change_www(rig, source, old)
    with old.without(stale):
        change_leases(old)
        old.stop()
    if fault == "restored":
        stale.restore(backup)
    assert parities(servers[1 - which]) == {0, 1}

    new, *_ = rig.quick_start()
    rig.verify(new)
    change_leases(new)
    change_www(rig, source, new)


@pytest.mark.parametrize("which", [0, 1], ids=["source", "other"])
@pytest.mark.parametrize("writer", ["old", "new"])
def test_pair_of_both_versions_loses_nothing(rig, previous, writer, which):
    """One daemon cannot reach a server. The other has not noticed any fault,
    and repairs that server."""
    old, *servers = rig.quick_start("pdns", "pdns", binary=previous)
    new, *_ = rig.quick_start()
    cut_off, healthy = (old, new) if writer == "old" else (new, old)
    change_www(rig, servers[0], cut_off, healthy)
    with cut_off.without(servers[which]):
        change_leases(cut_off)
        rig.verify(healthy)
    rig.verify(cut_off)
    change_www(rig, servers[0], healthy, cut_off)
