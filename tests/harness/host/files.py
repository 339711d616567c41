# SPDX-License-Identifier: ISC
"""Writes the files of secrets, and finds those of installed programs."""
import os
import shutil
from pathlib import Path

import pytest


def write_secret(path, text):
    """Writes a file with the permissions required for secrets."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with os.fdopen(descriptor, "w") as out:
        out.write(text)
    return path


def find_program(name):
    path = shutil.which(name, path=os.environ.get("PATH", "") +
                        ":/usr/sbin:/usr/bin:/sbin:/bin")
    if path is None:
        pytest.fail(f"{name} is not installed: see tests/tools/install-deps.sh")
    return path


def apparmor_enabled():
    try:
        flag = Path("/sys/module/apparmor/parameters/enabled").read_text()
    except OSError:
        return False
    return flag.strip() == "Y"


def unconfined(program, directory):
    """Returns the program's path, or that of a copy that AppArmor does not
    confine: the packaged profiles deny access to temporary directories."""
    profile = Path("/etc/apparmor.d", program.strip("/").replace("/", "."))
    if not profile.exists() or not apparmor_enabled():
        return program
    return shutil.copy(program, directory)
