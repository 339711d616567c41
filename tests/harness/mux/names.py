# SPDX-License-Identifier: ISC
"""A private view of host names for ddns-mux and ddns-muxctl."""
import json
import subprocess

from harness import mux
from harness.host import needs

FILES = ("hosts", "nsswitch.conf", "resolv.conf")
RESOLVER = "127.0.0.153"  # nothing listens there, unless a test does


class Names:
    """Replacements for the resolver's files in /etc."""

    def __init__(self, directory, sources="files"):
        needs.require(needs.namespaces)
        self.directory = directory
        (directory / "hosts").touch()
        (directory / "nsswitch.conf").write_text(
            f"passwd: files\ngroup: files\nhosts: {sources}\n")
        (directory / "resolv.conf").write_text(
            f"nameserver {RESOLVER}\noptions timeout:30 attempts:5\n")
        mounts = "".join(f'mount --bind "$0/{name}" /etc/{name}; '
                         for name in FILES)
        self.wrapper = ["env", "RESOLV_MULTI=on", "unshare", "--mount", "sh",
                        "-ec", mounts + 'exec "$@"', str(directory)]

    def set(self, **hosts):
        """Takes name="address address ...". The file is mounted, so it is
        overwritten in place, with one write of constant length."""
        text = "".join(f"{address} {name}\n" for name, addresses
                       in hosts.items() for address in addresses.split())
        with open(self.directory / "hosts", "r+b", buffering=0) as out:
            out.write(text.encode().ljust(1024, b"\n"))

    def mux(self, *args, **settings):
        daemon = mux.Mux(*args, control_socket=True, **settings)
        daemon.before = self.wrapper
        return daemon

    def run(self, *command):
        return subprocess.run([*self.wrapper, *command], capture_output=True,
                              text=True, timeout=mux.START_LIMIT, check=False)


def target_status(daemon, index=0):
    """Returns one target's part of "status"."""
    report = json.loads(daemon.ctl("status", "--json", status=None))
    return report["targets"][index]
