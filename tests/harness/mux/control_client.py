# SPDX-License-Identifier: ISC
"""A client of the control socket, and of the commands that use it."""
import contextlib
import json
import socket
import subprocess

from harness.mux import muxctl
from harness.wait import TIMEOUT_S, wait_for
from harness.wire import ZONE

REQUEST_SIZE = 512


def connect(daemon):
    peer = socket.socket(socket.AF_UNIX)
    peer.connect(str(daemon.socket))
    peer.settimeout(TIMEOUT_S)
    return peer


def encode_command(text):
    return text.encode().ljust(REQUEST_SIZE, b"\0")


def read_response(peer):
    """Reads until the daemon closes the connection."""
    found = b""
    with contextlib.suppress(ConnectionResetError):
        while data := peer.recv(65536):
            found += data
    return found


def ctl_json(daemon, *words, status=0):
    """Parses all of standard output, and rejects duplicate members."""
    def unique(pairs):
        assert len(dict(pairs)) == len(pairs), pairs
        return dict(pairs)
    done = muxctl("-s", daemon.socket, "--json", *words, status=status)
    return json.loads(done.stdout, object_pairs_hook=unique)


def zone_status(daemon, status=None):
    """The status of the forward zone, by target."""
    found = json.loads(daemon.ctl("--json", status=status))["zones"]
    return {z["target"]: z for z in found
            if z["zone"].startswith(ZONE)}


def refused_waits(daemon, stack, count, **user):
    """Starts eight "wait" commands that cannot succeed. Returns the errors,
    once count of the commands have been refused."""
    daemon.ctl("disable", "one")
    waits = []
    for _ in range(8):
        waits.append(stack.enter_context(subprocess.Popen(
            daemon.ctl_command("wait", user=user.get("user")),
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
            **user)))
        stack.callback(waits[-1].kill)
    wait_for(lambda: sum(w.poll() is not None for w in waits) == count,
             "connections not limited")
    return {w.stderr.read() for w in waits if w.poll() is not None}
