# SPDX-License-Identifier: ISC
"""Resolvers that send the queries for FORWARD to a name server."""
from harness.host.files import find_program
from harness.real import FORWARD, HOST
from harness.real.server import DnsServer


class Forwarder(DnsServer):
    """server is the DnsServer that has the zone."""

    def __init__(self, directory, server):
        super().__init__(directory, [], [FORWARD])
        self.server = server

    def answers(self):
        return "start" in self.log()


class Dnsmasq(Forwarder):
    def command(self):
        return [find_program("dnsmasq"), "--keep-in-foreground", "--no-resolv",
                "--conf-file=/dev/null", "--pid-file=", "--log-facility=-",
                "--bind-interfaces", f"--listen-address={HOST}",
                f"--port={self.port}",
                f"--server=/{FORWARD}/{HOST}#{self.server.port}"]


class Unbound(Forwarder):
    def configure(self):
        self.dir.joinpath("unbound.conf").write_text(f"""\
server:
    interface: {HOST}@{self.port}
    username: ""
    chroot: ""
    use-syslog: no
    module-config: iterator
    do-not-query-localhost: no
stub-zone:
    name: {FORWARD}
    stub-addr: {HOST}@{self.server.port}
""")

    def command(self):
        return [find_program("unbound"), "-d", "-p", "-c",
                str(self.dir / "unbound.conf")]
