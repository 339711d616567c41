# SPDX-License-Identifier: ISC
"""The libraries and the memory that the daemon uses."""
import pathlib
import re
import subprocess

import pytest

from harness.host.process import proc_status
from harness.mux import BINARY

pytestmark = pytest.mark.native

DIRECT = {"libcrypto", "libconfig", "libbsd", "libc"}
# On Debian 13, libcrypto loads the two compression libraries.
ALL_LOADED = DIRECT | {"libmd", "libseccomp", "linux-vdso", "ld-linux-x86-64",
                       "ld-linux-aarch64", "libz", "libzstd"}


def libraries(command, pattern):
    done = subprocess.run([*command, BINARY], capture_output=True, text=True,
                          check=True, timeout=20)
    return {name.partition(".so")[0]
            for name in re.findall(pattern, done.stdout, re.MULTILINE)}


def test_only_expected_libraries_are_linked():
    """Every direct or indirect dependency adds attack surface. Jansson, for
    example, belongs only in ddns-muxctl."""
    direct = libraries(["readelf", "-d"], r"NEEDED.*\[(.*?)\]")
    assert direct - {"libseccomp"} == DIRECT  # libseccomp is optional
    loaded = libraries(["ldd"], r"^\s*(\S+)")
    assert {pathlib.Path(name).name for name in loaded} <= ALL_LOADED


def test_reloads_do_not_enlarge_the_parent(start, targets):
    """Freeing one large block changes how glibc lays out the heap, which every
    later worker inherits. That once cost each process over 1.5 MB."""
    def memory_kib():
        status = proc_status(daemon.pid)
        return int(status["RssAnon"][0]) + int(status["VmSwap"][0])
    daemon = start(targets("one"), control_socket=True)
    before_kib = memory_kib()
    for _ in range(8):
        daemon.ctl("reload")
    assert memory_kib() - before_kib < 768
