# SPDX-License-Identifier: ISC
"""The scripts that README names, with stubs for packages and test steps.
tests/platform/fresh-debian.sh runs them as they are."""
import os
import re
import shutil
import subprocess

import pytest

from harness import ROOT
from harness.mux import START_LIMIT

BASE_UTILITIES = """sh awk cat cut date dirname echo fold grep mkdir nice
    renice sed sleep sort tail timeout tr xargs""".split()
WITHOUT_SUDO = {"dpkg": "", "apt-get": "", "id": "echo 1000", "sudo": "exit 1"}


@pytest.fixture(name="run")
def fixture_run(tmp_path):
    """Runs a copy of a script, with only BASE_UTILITIES and the given stubs."""
    for script in ROOT.glob("tests/**/*.sh"):
        directory = tmp_path / script.parent.relative_to(ROOT)
        directory.mkdir(parents=True, exist_ok=True)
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


def override(script, functions):
    """Replaces the bodies of shell functions: {name pattern: command}."""
    text = script.read_text()
    for name, command in functions.items():
        text, count = re.subn(rf"(?m)^{name}\(\)\n[{{(]\n",
                              rf"\g<0>{command}; return\n", text)
        assert count > 0, name
    script.write_text(text)


@pytest.mark.parametrize("script", ["check.sh", "demo.sh",
                                    "platform/fresh-debian.sh",
                                    "platform/stock-debian.sh"])
def test_help_succeeds(run, script):
    done = run(f"{script} --help")
    assert done.returncode == 0 and f"sh tests/{script}" in done.stdout


def test_demo_leaves_the_port_of_the_service_free(run):
    """A reader of README may leave the demo running, or try it again later."""
    port = re.search(r"default (\d+)", run("demo.sh --help").stdout)[1]
    assert f"\nport={port}\n" in (ROOT / "tests/demo.sh").read_text()
    assert f':{port}"' not in (
        ROOT / "tests/unit/muxctl/expected/init").read_text()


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
    assert not missing & {"sqlite3", "shellcheck", "faketime", "valgrind",
                          "lintian"}


def test_core_requires_no_other_servers_or_clients(run, tmp_path):
    # Hide the servers that this host has.
    override(tmp_path / "tests/tools/install-deps.sh",
             {"is_detected": "false", "is_available": "true"})
    missing = set(run("check.sh").stderr.split())
    assert {"kea-dhcp-ddns-server", "pdns-server", "bind9", "knot"} <= missing
    assert not missing & {"postgresql", "keepalived", "isc-dhcp-server",
                          "ddclient", "yadifa", "faketime", "shellcheck",
                          "cppcheck", "lintian"}


@pytest.mark.parametrize("option, failing, last", [
    ("", "build", "build"), ("", "unit", "e2e-core"), ("", "demo", "e2e-core"),
    ("--full", "build", "build"), ("--full", "unit", "sim-long"),
    ("--full", "outages", "sim-long"), ("--full", "analyse", "sim-long"),
    ("--release", "musl", "faults")])
def test_one_failed_step_fails_the_run(run, tmp_path, option, failing, last):
    override(tmp_path / "tests/check.sh", {
        r"(install_for|step_\w+)": "true", f"step_{failing}": "false"})
    done = run(f"check.sh {option}")
    steps = re.findall(r"(?m)^(\S+) +(?:ok|FAILED) ", done.stdout)
    assert (done.returncode, steps[-1]) == (1, last)
    assert done.stdout.endswith(
        f"\n{len(steps) - 1} passed, 1 failed, 0 skipped\n")


@pytest.mark.parametrize("option, failed", [("", []), ("--full", ["warnings"])])
def test_warning_fails_only_the_full_run(run, tmp_path, option, failed):
    """A user's compiler can be newer than ours. This one warns of anything."""
    override(tmp_path / "tests/check.sh", {
        r"(install_for|step_(?!build|unit\(|warnings)\w+)": "true",
        "(run_make|unit_tests)": 'grep disable "$1/werror"'})
    done = run(f"check.sh {option}", {
        "autoreconf": "", "automake": "", "gcc": "", "configure":
        r"printf '%s\n' $* | grep werror | tail -n 1 >werror"})
    assert re.findall(r"(?m)^(\S+) +FAILED ", done.stdout) == failed
    assert done.returncode == len(failed)


@pytest.mark.parametrize("option, step", [
    ("", "demo"), ("", "unit"), ("", "e2e_core"), ("--full", "outages"),
    ("--full", "analyse")])
def test_step_whose_shell_exits_fails_the_run(run, tmp_path, option, step):
    override(tmp_path / "tests/check.sh", {
        r"(install_for|step_\w+)": "true", f"step_{step}": "exit"})
    done = run(f"check.sh {option}")
    assert done.returncode == 1 and "has no result" in done.stdout


def test_analysers_run_beside_the_tests_at_the_lowest_priority(run, tmp_path):
    """Each of the two steps waits until the other has opened the FIFO."""
    os.mkfifo(tmp_path / "fifo")
    override(tmp_path / "tests/check.sh", {
        r"(install_for|step_\w+)": "true", "step_e2e": "nice; : >fifo",
        "step_analyse": "nice; : <fifo"})
    assert run("check.sh --full").returncode == 0
    assert [int((tmp_path / f"build-check/{step}.log").read_text())
            for step in ("e2e", "analyse")] == [os.nice(0), 19]


def test_time_limit_ends_a_program_and_its_children(run):
    """A child that survived would keep the output open, and run() waiting."""
    done = run("tools/timeout.sh 1 hang",
               {"hang": f"trap '' TERM; sleep {2 * START_LIMIT} & wait"})
    assert done.returncode != 0 and "time limit" in done.stdout
