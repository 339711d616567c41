# SPDX-License-Identifier: ISC
"""YADIFA."""
import os

from harness.host.files import find_program
from harness.real import HOST
from harness.real.keys import key_text
from harness.real.server import DnsServer


class Yadifa(DnsServer):
    """yadifad, which cannot be a target of a synced zone."""

    TEMPLATE = """\
<main>
    daemon off
    chroot off
    logpath "{dir}"
    pidfile "{dir}/pid"
    datapath "{dir}"
    keyspath "{dir}"
    xfrpath "{dir}"
    uid {uid}
    gid {gid}
    listen {host}
    port {port}
    allow-query any
    allow-transfer any
    allow-update key {name}
</main>
<key>
    name {name}
    algorithm {algorithm}
    secret {secret}
</key>
"""
    ZONE = "<zone>\ntype primary\ndomain {zone}\nfile {zone}zone\n</zone>\n"

    def configure(self):
        self.write_zone_files()
        text = self.TEMPLATE.format(
            dir=self.dir, host=HOST, port=self.port, uid=os.getuid(),
            gid=os.getgid(), **key_text(self.keys[0]))
        text += "".join(self.ZONE.format(zone=zone) for zone in self.zones)
        self.dir.joinpath("yadifad.conf").write_text(text)

    def command(self):
        return [find_program("yadifad"), "-c", str(self.dir / "yadifad.conf")]
