# SPDX-License-Identifier: ISC
"""A scriptable AXFR server."""
import contextlib
import socket
import struct
import threading
import time

import wire
from client import TIMEOUT_S
from wire import SOA, ZONE, rr

AXFR = 252
TARGET_KEY = wire.Key("mux.example.", b"m" * 32)
TIMEOUT_MS = 300  # for one update; a transfer has twelve times as long
LONG_MS = 5000
SOA_RR = rr(ZONE, SOA, ttl=3600, rdata=b"\0\0" + bytes(20))
NS_RR = rr(ZONE, wire.NS, ttl=3600, rdata=wire.name("ns.example.net"))


def host(number, last=1):
    return rr(f"h{number}.{ZONE}", wire.A, ttl=300,
              rdata=bytes([192, 0, 2, last]))


def zone(*records):
    return [SOA_RR, NS_RR, *records, SOA_RR]


class Primary:
    """Serves transfers of its records, or calls behave(stream) instead."""

    def __init__(self, *records, behave=None, timeout_ms=TIMEOUT_MS):
        self.records, self.key = list(records), TARGET_KEY
        self.timeout_ms = timeout_ms
        self.behave = behave or (lambda stream: stream.send_all())
        self.queries = 0
        self.sock = socket.create_server(("127.0.0.1", 0), backlog=32)
        self.thread = threading.Thread(target=self._run, daemon=True)

    def _run(self):
        while True:
            try:
                conn, _ = self.sock.accept()
            except OSError:
                return
            with conn, contextlib.suppress(OSError, EOFError):
                conn.settimeout(4 * TIMEOUT_S)
                self.behave(Stream(self, conn))

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *unused):
        self.sock.shutdown(socket.SHUT_RDWR)
        self.sock.close()
        self.thread.join(TIMEOUT_S)

    def as_target(self, name, **settings):
        return {"name": name, "timeout_ms": self.timeout_ms,
                "address": "127.0.0.1:%d" % self.sock.getsockname()[1],
                "tsig": TARGET_KEY.config(), **settings}


class Stream:
    """One transfer, signed according to RFC 8945 5.3.1."""

    def __init__(self, primary, conn):
        self.primary, self.conn = primary, conn
        length = struct.unpack(">H", self._receive(2))[0]
        self.request = self._receive(length)
        self.question = wire.parse(self.request)
        wire.verify(self.request, TARGET_KEY)
        if self.question.zone[0].rtype != AXFR:
            self._respond_to_poll()
        self.prior, self.covered = wire.request_mac(self.request), b""
        self.is_first = True
        self.number = primary.queries
        primary.queries += 1

    def _respond_to_poll(self):
        """Responds to a health check, and closes the connection."""
        data = wire.message(ident=self.question.ident,
                            flags=self.question.flags | 0x8000,
                            zone=[self.request[12:self.question.zone[0].end]])
        data = wire.sign(data, self.primary.key,
                         prior=wire.request_mac(self.request))
        self.conn.sendall(struct.pack(">H", len(data)) + data)
        raise EOFError

    def _receive(self, octets):
        found = b""
        while len(found) < octets:
            part = self.conn.recv(octets - len(found))
            if not part:
                raise EOFError
            found += part
        return found

    def send(self, records, signed=True, change=lambda data: data, **kwargs):
        """Sends one message. The first is signed like any response; later MACs
        cover the previous MAC, the unsigned messages since, and the timers."""
        data = wire.message(prereqs=records, flags=kwargs.pop("flags", 0x8400),
                            ident=kwargs.pop("ident", self.question.ident),
                            zone=[wire.question(ZONE, AXFR)])
        if not signed:
            self.covered += data
        elif self.is_first:
            data = wire.sign(data, self.primary.key, prior=self.prior, **kwargs)
        else:
            now = int(time.time())
            mac = self.primary.key.mac(
                struct.pack(">H", len(self.prior)) + self.prior + self.covered
                + data + struct.pack(">HIH", 0, now, 300))
            data = wire.sign(data, self.primary.key, time=now,
                             mac=lambda _: mac, **kwargs)
        if signed:
            # The MAC is followed by Original ID, Error and Other Len.
            self.prior = data[-6 - self.primary.key.full:-6]
            self.covered = b""
            self.is_first = False
        data = change(data)
        self.conn.sendall(struct.pack(">H", len(data)) + data)

    def send_all(self):
        self.send(zone(*self.primary.records))

    def wait(self):
        """Waits until the peer closes the connection."""
        while self.conn.recv(1000):
            pass
