# SPDX-License-Identifier: ISC
"""Raw connections to the control socket."""
import contextlib
import socket

from client import TIMEOUT_S

REQUEST_SIZE = 512


def connect(daemon):
    peer = socket.socket(socket.AF_UNIX)
    peer.connect(str(daemon.socket))
    peer.settimeout(TIMEOUT_S)
    return peer


def request(text):
    return text.encode().ljust(REQUEST_SIZE, b"\0")


def read_response(peer):
    """Reads until the daemon closes the connection."""
    found = b""
    with contextlib.suppress(ConnectionResetError):
        while data := peer.recv(65536):
            found += data
    return found
