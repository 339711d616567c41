# SPDX-License-Identifier: ISC
"""configure, with the libraries under the names that other systems use."""
import os
import pathlib
import shutil
import subprocess

import pytest

from harness import ROOT


@pytest.mark.full
@pytest.mark.native  # a sanitizer makes no difference
def test_ldns_is_found_under_the_name_that_freebsd_gives_it(tmp_path):
    """All other builds on Debian find it as ldns.pc."""
    modules = tmp_path / "pkgconfig"
    modules.mkdir()
    for module in ("ldns", "libcrypto", "libconfig", "libbsd",
                   "libbsd-overlay", "libmd"):
        path = subprocess.check_output(
            ["pkg-config", "--variable=pcfiledir", module], text=True)
        shutil.copy(pathlib.Path(path.strip(), f"{module}.pc"), modules)
    (modules / "ldns.pc").rename(modules / "libldns.pc")
    # configure refuses a source tree that has been configured in place.
    for name in "configure", "build-aux", "src":
        (tmp_path / name).symlink_to(ROOT / name)
    done = subprocess.run(
        ["./configure", "--with-ldns", "--no-create", "--disable-hardening",
         "--disable-sandbox", "--disable-dependency-tracking"],
        cwd=tmp_path, capture_output=True, text=True, check=False,
        env={"PATH": os.environ["PATH"], "PKG_CONFIG_LIBDIR": str(modules)})
    assert done.returncode == 0, done.stderr
    assert "-lldns" in (tmp_path / "config.status").read_text()
