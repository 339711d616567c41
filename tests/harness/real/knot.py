# SPDX-License-Identifier: ISC
"""Knot DNS."""
import functools
import re
import subprocess

from harness.host.files import find_program
from harness.real import FORWARD, HOST
from harness.real.keys import key_text, random_key
from harness.real.powerdns import PowerDNS
from harness.real.server import DnsServer


@functools.cache
def knot_version():
    """The installed release as (major, minor, patch)."""
    text = subprocess.check_output([find_program("knotd"), "-V"], text=True)
    return tuple(map(int, re.search(r"(\d+)\.(\d+)\.(\d+)", text).groups()))


class Knot(DnsServer):
    """knotd with updates and transfers by key."""

    DATA = ("*.zone", "journal/*", "timers/*")
    TEMPLATE = """\
server:
    rundir: {dir}
    listen: {host}@{port}
    udp-workers: 1
    tcp-workers: 1
    tcp-io-timeout: 30000
    background-workers: 1
log:
  - target: stderr
    any: info
database:
    storage: {dir}
    journal-db-max-size: 256M
    kasp-db-max-size: 16M
    timer-db-max-size: 16M
key:
{keys}
acl:
  - id: update
    key: [{allowed}]
    action: [update, transfer]
  - id: transfer
    address: {host}
    action: transfer
template:
  - id: default
    storage: {dir}
    file: "%s.zone"
    zonefile-sync: -1
    acl: [update, transfer]
zone:
{zones}
"""
    KEY = "  - id: {name}\n    algorithm: {algorithm}\n    secret: {secret}"

    def configure(self):
        self.write_zone_files()
        self.dir.joinpath("knot.conf").write_text(self.TEMPLATE.format(
            dir=self.dir, host=HOST, port=self.port,
            keys="\n".join(self.KEY.format(**key_text(key))
                           for key in self.keys + self.known_keys),
            allowed=", ".join(key_text(key)["name"]
                              for key in self.keys),
            zones="\n".join(f"  - domain: {zone}" +
                            "\n    acl: transfer" * (zone in self.denied)
                            for zone in self.zones)))

    def command(self):
        return [find_program("knotd"), "-c", str(self.dir / "knot.conf")]

    def freeze_zone(self, zone):
        subprocess.run([find_program("knotc"), "-c", self.dir / "knot.conf",
                        "-b", "zone-freeze", zone], capture_output=True,
                       timeout=60, check=True)


class SignedKnot(Knot):
    TEMPLATE = Knot.TEMPLATE.replace(
        "    zonefile-sync:", "    dnssec-signing: on\n    zonefile-sync:")


def with_dnsproxy(server, stack):
    """Makes a Knot forward the queries that would get NXDOMAIN to a PowerDNS.
    Takes effect when it next starts."""
    other = stack.enter_context(
        PowerDNS(server.dir / "other", [random_key("other.")], [FORWARD]))
    server.TEMPLATE = server.TEMPLATE.replace("template:", """\
mod-dnsproxy:
  - id: other
    remote: other
    catch-nxdomain: on
template:""").replace("acl:\n", f"""\
remote:
  - id: other
    address: {HOST}@{other.port}
acl:
""").replace("    zonefile-sync", """\
    global-module: mod-dnsproxy/other
    zonefile-sync""")


# For replication.py, which replaces PEER with the port of the other server


def knot_template(role):
    """role is the zone setting that refers to the other server."""
    return Knot.TEMPLATE.replace(
        "[update, transfer]", "[update, transfer, notify]", 1).replace(
        "template:\n  - id: default\n",
        "remote:\n  - id: peer\n    address: {host}@PEER\n    key: {allowed}\n"
        f"template:\n  - id: default\n    {role}: peer\n")


class KnotPrimary(Knot):
    TEMPLATE = knot_template("notify")


class KnotSecondary(Knot):
    TEMPLATE = knot_template("master")
