# SPDX-License-Identifier: ISC
"""What a host, a container or an ordinary user may lack. Each condition is a
mark that skips a test, with a reason that check.sh prints."""
import os
import pathlib
import re
import shutil
import socket
import subprocess

import pytest

# From capabilities(7)
CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER, CAP_KILL = 0, 1, 3, 5
CAP_SETGID, CAP_SETPCAP, CAP_NET_RAW, CAP_SYS_PTRACE = 6, 8, 13, 19

# The operations with which hosts.py creates a host.
NAMESPACE_TRIAL = """
mount -t tmpfs none /mnt
mkdir /mnt/new /mnt/work
mount -t overlay none -o lowerdir=/etc,upperdir=/mnt/new,workdir=/mnt/work /etc
mount -t proc none /proc
ip link add type bridge
ip link add type veth
"""


def has_capabilities(*numbers):
    status = pathlib.Path("/proc/self/status").read_text()
    effective = int(re.search(r"CapEff:\s+(\w+)", status)[1], 16)
    return all(effective >> number & 1 for number in numbers)


def succeeds(*command):
    return subprocess.run(command, capture_output=True,
                          check=False).returncode == 0


def has_ipv6():
    try:
        with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as sock:
            sock.bind(("::1", 0))
        return True
    except OSError:
        return False


def condition(is_met, reason):
    return pytest.mark.skipif(not is_met, reason=reason)


def is_missing(mark):
    return mark.args[0]


def require(mark):
    """Applies a condition from within a test, a fixture or the harness."""
    if is_missing(mark):
        pytest.skip(mark.kwargs["reason"])


# In a user namespace, root may have the capabilities, but no other users.
IS_ROOT = (os.geteuid() == 0
           and has_capabilities(CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER,
                                CAP_KILL, CAP_SETGID, CAP_SETPCAP)
           and succeeds("setpriv", "--reuid=nobody", "true"))

root = condition(IS_ROOT, "no permission to act as another user (root)")
namespaces = condition(
    IS_ROOT and succeeds("unshare", "--mount", "--net", "--uts", "sh", "-ec",
                         NAMESPACE_TRIAL),
    "no permission to create hosts from namespaces (CAP_SYS_ADMIN)")
cgroups = condition(
    succeeds("sh", "-c", 'test -w "$(findmnt -n -f -t cgroup2 -o TARGET)"'),
    "no permission to create a cgroup, in which to boot systemd")
# The daemon is not dumpable, so even its own user cannot inspect it.
ptrace = condition(IS_ROOT and has_capabilities(CAP_SYS_PTRACE),
                   "no permission to inspect the daemon (CAP_SYS_PTRACE)")
raw_sockets = condition(has_capabilities(CAP_NET_RAW),
                        "no permission to forge packets (CAP_NET_RAW)")
ipv6 = condition(has_ipv6(), "no IPv6 on the loopback interface")
tofu = condition(shutil.which("tofu"), "no OpenTofu: Debian has none")
