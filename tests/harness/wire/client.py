# SPDX-License-Identifier: ISC
"""UDP and TCP DNS clients that send and receive raw messages."""
import select
import socket
import struct
import time

from harness import wire
from harness.wait import TIMEOUT_S, remaining


def family(address):
    return socket.AF_INET6 if ":" in address[0] else socket.AF_INET


def framed(data):
    """Returns a message with its length prefix for TCP."""
    return struct.pack(">H", len(data)) + data


class Client:
    """Transport-independent operations, built on send() and receive()."""

    def pending(self):
        """Returns all unread immediate responses. Sends a probe, whose response
        marks the end of the list."""
        probe = wire.message(zone=[], flags=0x1000)
        self.send(probe)
        found = []
        while True:
            data = self.receive()
            assert data is not None, "the server no longer responds"
            if data[:2] == probe[:2] and data[2] & 0xf8 == 0x90:
                return found
            found.append(data)

    def send_all(self, requests):
        for request in requests:
            self.send(request)

    def exchange_now(self, data):
        """Returns the response if it needs no target, otherwise None."""
        self.send(data)
        found = self.pending()
        assert len(found) <= 1, "more than one response"
        return found[0] if found else None

    def receive_id(self, ident, timeout=TIMEOUT_S):
        """Returns the response with this ID, discarding earlier ones."""
        deadline = time.monotonic() + timeout
        while True:
            data = self.receive(remaining(deadline))
            if data is None or data[:2] == struct.pack(">H", ident):
                return data


class Udp(Client):
    """A connected socket, which ignores datagrams from other addresses."""

    def __init__(self, server, source=None):
        self.sock = socket.socket(family(server), socket.SOCK_DGRAM)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        if source:
            self.sock.bind((source, 0))
        self.sock.connect(server)

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.sock.close()

    @property
    def port(self):
        return self.sock.getsockname()[1]

    def send(self, data):
        self.sock.send(data)

    def receive(self, timeout=TIMEOUT_S):
        """The next datagram, or None."""
        if not select.select([self.sock], [], [], timeout)[0]:
            return None
        return self.sock.recv(65535)

    def exchange(self, data, timeout=TIMEOUT_S):
        self.send(data)
        return self.receive(timeout)


class Closed(Exception):
    """The peer has closed the connection."""


class Tcp(Client):
    def __init__(self, server, source=None, receive_buffer=None):
        self.sock = socket.socket(family(server), socket.SOCK_STREAM)
        if receive_buffer:
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF,
                                 receive_buffer)
            # The peer's send buffer scales with the MSS; with the loopback
            # default it would be a megabyte.
            self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if source:
            self.sock.bind((source, 0))
        self.sock.settimeout(TIMEOUT_S)
        self.sock.connect(server)
        self.buffer = b""

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.sock.close()

    def close(self):
        self.sock.close()

    def reset(self):
        """Closes with RST, like a crashed client."""
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                             struct.pack("ii", 1, 0))
        self.sock.close()

    def raw(self, data):
        try:
            self.sock.sendall(data)
        except (BrokenPipeError, ConnectionResetError) as cause:
            raise Closed from cause

    def send(self, data):
        self.raw(framed(data))

    def half_close(self):
        self.sock.shutdown(socket.SHUT_WR)

    def _take(self):
        """Pops a complete message from the buffer, or returns None."""
        if len(self.buffer) < 2:
            return None
        size = struct.unpack_from(">H", self.buffer)[0]
        if len(self.buffer) < 2 + size:
            return None
        data, self.buffer = self.buffer[2:2 + size], self.buffer[2 + size:]
        return data

    def _read(self):
        try:
            data = self.sock.recv(1 << 16)
        except ConnectionResetError as cause:
            raise Closed from cause
        if not data:
            raise Closed
        self.buffer += data

    def receive(self, timeout=TIMEOUT_S):
        """Returns the next message, or None on timeout. Raises Closed at
        EOF."""
        deadline = time.monotonic() + timeout
        while True:
            data = self._take()
            if data is not None:
                return data
            ready = select.select([self.sock], [], [], remaining(deadline))
            if not ready[0]:
                return None
            self._read()

    def exchange(self, data, timeout=TIMEOUT_S):
        self.send(data)
        return self.receive(timeout)

    def is_closed(self, timeout=TIMEOUT_S):
        """True if the server closes without sending another message."""
        try:
            return self.receive(timeout) is None and False
        except Closed:
            return True

    def pipeline(self, requests, timeout=2 * TIMEOUT_S):
        """Pipelines requests; returns the responses in order of arrival."""
        out = b"".join(map(framed, requests))
        responses, deadline = [], time.monotonic() + timeout
        while len(responses) < len(requests):
            left = remaining(deadline)
            assert left, f"{len(responses)} of {len(requests)} responses"
            readable, writable, _ = select.select(
                [self.sock], [self.sock] if out else [], [], left)
            if writable:
                out = out[self.sock.send(out[:1 << 14]):]
            if readable:
                self._read()
            while (data := self._take()) is not None:
                responses.append(data)
        return responses
