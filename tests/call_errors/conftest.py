# SPDX-License-Identifier: ISC
"""The fixture that the tests of failing calls share."""

import pathlib
import subprocess

import pytest

from harness import mux

HERE = pathlib.Path(__file__).resolve().parent


@pytest.fixture(scope="session")
def injector(tmp_path_factory):
    """Builds fail.c as a shared library."""
    if not mux.has_sanitizer():
        pytest.skip('needs the build of "sh tests/check.sh call-errors"')
    out = tmp_path_factory.mktemp("injector") / "fail.so"
    subprocess.run(["cc", "-D_GNU_SOURCE", "-g", "-O1", "-Wall", "-Wextra",
                    "-Werror", "-shared", "-fPIC", "-o", out,
                    HERE / "fail.c"], check=True)
    out.chmod(0o755)
    return out
