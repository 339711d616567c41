# SPDX-License-Identifier: ISC
"""The update clients of BIND and Knot."""
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

from harness.host.files import find_program, write_secret
from harness.real import FORWARD, HOST
from harness.real.bind import Bind
from harness.real.keys import key_text


class Updater(NamedTuple):
    """nsupdate or knsupdate."""

    program: str
    transport: str = "udp"

    FAILURE = re.compile(r"update failed(?: with error)?:? '?([A-Z]+)")

    def key_file(self, key, directory):
        """Writes the key in the format that the program reads."""
        text = key_text(key)
        if self.program == "nsupdate":
            line = Bind.KEY.format(**text)
        else:
            line = "{algorithm}:{name}:{secret}\n".format(**text)
        return write_secret(Path(directory) / f"{self.program}.key", line)

    def send(self, port, key, lines, directory, zone=FORWARD, host=HOST):
        """Sends one update; returns the RCODE as text."""
        script = [f"server {host} {port}", f"zone {zone}", *lines, "send"]
        options = ["-v"] if self.transport == "tcp" else []
        done = subprocess.run(
            [find_program(self.program), *options,
             "-k", str(self.key_file(key, directory))],
            input="\n".join(script) + "\n", capture_output=True, text=True,
            timeout=60, check=False)
        if done.returncode == 0:
            return "NOERROR"
        found = self.FAILURE.search(done.stderr)
        return found[1] if found else done.stderr
