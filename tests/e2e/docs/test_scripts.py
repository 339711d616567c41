# SPDX-License-Identifier: ISC
"""README's two commands on a system where they cannot install packages.
tests/clean.sh runs them where they can."""
import shutil
import subprocess

import pytest

from mux import ROOT, START_LIMIT

BASE_UTILITIES = "sh awk date dirname echo fold grep mkdir sed xargs".split()
WITHOUT_SUDO = {"dpkg": "", "apt-get": "", "id": "echo 1000", "sudo": "exit 1"}


@pytest.fixture(name="run")
def fixture_run(tmp_path):
    """Runs a copy of a script, with only BASE_UTILITIES and the given stubs."""
    directory = tmp_path / "tests"
    directory.mkdir()
    for script in ROOT.glob("tests/*.sh"):
        shutil.copy(script, directory)
    for name in BASE_UTILITIES:
        (tmp_path / name).symlink_to(shutil.which(name))

    def run(command, stubs=()):
        for name in stubs:
            (tmp_path / name).write_text(f"#!/bin/sh\n{stubs[name]}\n")
            (tmp_path / name).chmod(0o755)
        return subprocess.run(
            f"sh tests/{command}".split(), cwd=tmp_path,
            env={"PATH": str(tmp_path)}, capture_output=True, text=True,
            timeout=START_LIMIT, check=False)
    return run


@pytest.mark.parametrize("script", ["check.sh", "demo.sh", "clean.sh"])
def test_help_succeeds(run, script):
    done = run(f"{script} --help")
    assert done.returncode == 0 and f"sh tests/{script}" in done.stdout


@pytest.mark.parametrize("script", ["check.sh", "demo.sh"])
@pytest.mark.parametrize("stubs, reason", [
    ({}, "not Debian"), (WITHOUT_SUDO, "only root or a user of sudo")])
def test_missing_packages_are_named(run, script, stubs, reason):
    done = run(script, stubs)
    assert done.returncode == 1
    for text in reason, "libconfig-dev", "./configure && make check":
        assert text in done.stderr


def test_step_requires_only_its_own_packages(run):
    missing = set(run("check.sh unit").stderr.split())
    assert "libcmocka-dev" in missing
    assert not missing & {"sqlite3", "shellcheck", "jq", "valgrind", "lintian"}


def test_core_requires_no_other_servers_or_clients(run):
    missing = set(run("check.sh").stderr.split())
    assert "libldns-dev" in missing
    assert not missing & {"jq", "ddclient", "shellcheck", "cppcheck", "lintian"}
