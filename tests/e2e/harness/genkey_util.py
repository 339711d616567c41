# SPDX-License-Identifier: ISC
"""Runs ddns-muxctl genkey and parses its output."""
import base64
import re
import shlex
import subprocess

import mux
import wire
from servers import find_program

COMMENT = re.compile(r"^# (.*):\n", re.MULTILINE)


def genkey(*words, status=0, **kwargs):
    """Runs genkey; returns its stdout, or its stderr on failure."""
    done = subprocess.run([mux.CTL, "genkey", *words], capture_output=True,
                          text=True, check=False, **kwargs)
    assert done.returncode == status, done
    assert bool(done.stderr) == bool(status) == (not done.stdout)
    return done.stdout or done.stderr


class GeneratedKey:
    """The output of one genkey run, split into configuration snippets."""

    def __init__(self, directory, *words):
        self.directory = directory
        self.text = genkey(*words)
        self.file = mux.write_secret(directory / f"{words[0][:30]}.key",
                                     self.text)
        self.name, self.algorithm, self.base64 = re.search(
            r'^key "(\S+)" {\n\talgorithm (\S+);\n\tsecret "(\S+)";\n};\n',
            self.text, re.MULTILINE).groups()
        self.key = wire.Key(self.name + ".", base64.b64decode(self.base64),
                            self.algorithm)
        pieces = COMMENT.split(self.text.partition("/*")[2])[1:]
        bodies = (body.partition("\n\n")[0] for body in pieces[1::2])
        self.parts = dict(zip(pieces[::2], bodies))

    def part(self, word):
        """Returns the snippet whose comment contains word."""
        [found] = [body for comment, body in self.parts.items()
                   if word in comment]
        return found

    def write(self, name, text):
        return str(mux.write_secret(self.directory / name, text))


def run(*command, **kwargs):
    """Runs a command and asserts that it succeeds."""
    done = subprocess.run(command, capture_output=True, text=True,
                          timeout=30, check=False, **kwargs)
    assert done.returncode == 0, f"{done.args}\n{done.stdout}{done.stderr}"
    return done


def run_pdnsutil(printed, directory, zone):
    """Runs the printed PowerDNS commands in a shell, for the server configured
    in directory."""
    commands = printed.part("PowerDNS").replace(" ZONE ", f" {zone} ")
    real = shlex.join(["command", find_program("pdnsutil"),
                       f"--config-dir={directory}"])
    script = f'set -e\npdnsutil() {{ {real} "$@"; }}\n{commands}\n'
    run("/bin/sh", "-c", script)
