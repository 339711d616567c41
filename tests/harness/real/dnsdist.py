# SPDX-License-Identifier: ISC
"""dnsdist, a load balancer for DNS."""
from pathlib import Path

from harness.host.files import find_program
from harness.real import HOST
from harness.real.server import Server


class Dnsdist(Server):
    """dnsdist; rules is its configuration apart from the listening address."""

    def __init__(self, directory, rules):
        super().__init__(directory)
        self.rules = rules

    def configure(self):
        self.dir.joinpath("dnsdist.conf").write_text(
            f'setLocal("{HOST}:{self.port}")\nsetSecurityPollSuffix("")\n'
            f"{self.rules}\n")

    def command(self):
        return [find_program("dnsdist"), "--supervised", "--disable-syslog",
                "-C", "dnsdist.conf"]

    def answers(self):
        """Its output is buffered, and a trial bind would race with it."""
        return f":{self.port:04X} " in Path("/proc/net/udp").read_text()
