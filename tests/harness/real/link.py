# SPDX-License-Identifier: ISC
"""The network between one ddns-mux and one server: a relay for UDP and TCP on
one port, which injects faults. Relay runs in the caller's event loop; Link runs
it in a thread, for tests that block."""
import asyncio
import collections
import contextlib
import ctypes
import socket
import struct
import threading
import time
from typing import NamedTuple

import dns.name

from harness.host.namespace import free_port
from harness.real import HOST

ATTACH_FILTER, DETACH_FILTER = 26, 27  # SO_... of Linux
DROP_ALL = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
FILTER = struct.pack("HP", 1, ctypes.addressof(DROP_ALL))
IP_MINTTL, TTL_MAX = 21, 255
RESET = struct.pack("ii", 1, 0)
# Probabilities per message in a bad network.
LOST_RATE, DUPLICATED_RATE, LATE_RATE, CUT_RATE = 0.1, 0.1, 0.1, 0.03
MAX_DELAY_S = 1.5
UDP_TIMEOUT_S = 30
HEADER_LEN = 12
OPCODE_UPDATE = 5
UPCOUNT = slice(8, 10)  # in the header (RFC 2136 2.2)
QTYPE_AXFR = b"\0\xfc"


def is_update(request):
    return request[2] >> 3 == OPCODE_UPDATE


def has_changes(update):
    return any(update[UPCOUNT])


def is_transfer(request):
    return request[HEADER_LEN:].partition(b"\0")[2].startswith(QTYPE_AXFR)


def set_dropping(sock, is_dropping):
    """Makes the kernel drop all packets for a socket, or ends that. A filter on
    a TCP socket can require CAP_NET_ADMIN, so TCP instead demands a higher TTL
    than the packets have."""
    if sock.type == socket.SOCK_STREAM:
        sock.setsockopt(socket.IPPROTO_IP, IP_MINTTL,
                        TTL_MAX if is_dropping else 0)
    elif is_dropping:
        sock.setsockopt(socket.SOL_SOCKET, ATTACH_FILTER, FILTER)
    else:
        with contextlib.suppress(FileNotFoundError):  # it has no filter
            sock.setsockopt(socket.SOL_SOCKET, DETACH_FILTER, FILTER)


class Relay:
    """faults counts the active faults by kind, since they may overlap:

    refused  the port is closed, as it is at first
    reset    connections end at once, and datagrams dropped
    silent   nothing passes, and nothing is refused
    bad      datagrams are lost, duplicated and late; connections are cut"""

    def __init__(self, loop, address, server_port, rng=None):
        """rng is needed only for a bad network."""
        self.address, self.server = address, (HOST, server_port)
        self.loop, self.rng = loop, rng
        self.faults = collections.Counter(refused=1)
        self.listeners, self.connections = [], set()
        self.sockets = set()  # all that are watched
        self.delayed = 0  # messages
        self.octets = 0  # of the messages in both directions
        self.is_server_up = True  # if not, requests are discarded

    # For subclasses

    def one_way_s(self):
        """The delay of each message."""
        return 0

    def hold(self, request):
        """Returns a future for which the request has to wait, or None. Later
        requests on its connection wait too."""
        return None

    def record(self, request, sent):
        """Called when a request is delivered. A result other than None is
        passed to finish(), and keeps the server's connection open until
        then."""
        return None

    def finish(self, write, response=None):
        """Called with the server's response, even if it is then lost."""

    # Faults

    def change(self, **counts):
        self.faults.update(counts)
        if self.faults["refused"]:
            self._close()
        elif not self.listeners:
            self._listen()
        if self.faults["reset"]:
            self.reset_connections()
        for sock in *self.listeners, *(c.front for c in self.connections):
            is_silent = self.faults["silent"] or (
                self.faults["silent TCP"] and sock.type == socket.SOCK_STREAM)
            if sock.fileno() != -1:
                set_dropping(sock, is_silent)
        for connection in list(self.connections):
            connection.flush()

    def reset_connections(self):
        for connection in list(self.connections):
            connection.close_front()

    def _listen(self):
        udp = socket.socket(type=socket.SOCK_DGRAM)
        udp.bind(self.address)
        tcp = socket.create_server(self.address)
        self.listeners = [udp, tcp]
        self.watch(udp, self._on_request)
        self.watch(tcp, self._on_connection)

    def _on_connection(self, listener):
        front = listener.accept()[0]
        if self.faults["reset"]:
            front.close()
        else:
            RelayedConnection(self, front)

    def _close(self):
        while self.listeners:
            self.discard(self.listeners.pop())
        self.reset_connections()

    # For both transports

    def watch(self, sock, callback, *args):
        sock.setblocking(False)
        self.sockets.add(sock)
        self.loop.add_reader(sock.fileno(), callback, sock, *args)

    def discard(self, sock):
        if sock.fileno() != -1:
            self.loop.remove_reader(sock.fileno())
            self.loop.remove_writer(sock.fileno())
            self.sockets.discard(sock)
            sock.close()

    def after(self, delay_s, action, *args):
        def run():
            self.delayed -= 1
            action(*args)
        self.delayed += 1
        if delay_s:
            self.loop.call_later(delay_s, run)
        else:
            run()

    # UDP

    def _on_request(self, front):
        data, peer = front.recvfrom(65535)
        self.octets += len(data)
        for delay_s in self._delays():
            self.after(delay_s, self._admit, data, time.time(), peer)

    def _admit(self, data, sent, peer):
        if held := self.hold(data):
            held.add_done_callback(lambda _: self._deliver(data, sent, peer))
        else:
            self._deliver(data, sent, peer)

    def _deliver(self, data, sent, peer):
        if self.is_server_up:
            back = socket.socket(type=socket.SOCK_DGRAM)
            back.connect(self.server)
            write = self.record(data, sent)
            back.send(data)
            self.watch(back, self._on_response, write, peer)
            if write:
                self.loop.call_later(UDP_TIMEOUT_S, self.finish, write)

    def _on_response(self, back, write, peer):
        data = receive(back)
        self.octets += len(data)
        self.discard(back)
        self.finish(write, data)
        for delay_s in self._delays() if data else ():
            self.after(delay_s, self._respond, data, peer)

    def _respond(self, data, peer):
        if self.listeners and not self.faults["silent"]:
            self.listeners[0].sendto(data, peer)

    def _delays(self):
        """The delay of each copy of a datagram."""
        if self.faults["reset"]:
            return []
        if not self.faults["bad"]:
            return [self.one_way_s()]
        draw = self.rng.random()
        late = self.one_way_s() + self.rng.uniform(0.01, MAX_DELAY_S)
        if draw < LOST_RATE:
            return []
        if draw < LOST_RATE + DUPLICATED_RATE:
            return [self.one_way_s(), late]
        return [late if draw < LOST_RATE + DUPLICATED_RATE + LATE_RATE
                else self.one_way_s()]


class Queued(NamedTuple):
    due: float  # monotonic
    received: float
    data: bytes  # a message with its length, or b"" for the end of the stream


class RelayedConnection:
    """front leads to the mux, back to the server. Messages keep their order."""

    def __init__(self, relay, front):
        self.relay, self.front, self.back = relay, front, socket.socket()
        self.partial = {front: b"", self.back: b""}  # by source
        # By destination: what is delayed, and what the socket has not taken.
        self.queues = {sock: collections.deque() for sock in self.partial}
        self.unsent = {sock: bytearray() for sock in self.partial}
        self.held = None  # the future for which the first request waits
        self.writes, self.is_connected = {}, False
        self.has_ended = False  # the server's stream, after the delay
        for sock in self.partial:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        relay.connections.add(self)
        relay.watch(front, self._on_data, self.back)
        self.back.setblocking(False)
        self.back.connect_ex(relay.server)
        relay.loop.add_writer(self.back.fileno(), self._on_connect)

    def _on_connect(self):
        self.relay.loop.remove_writer(self.back.fileno())
        self.relay.watch(self.back, self._on_data, self.front)
        self.is_connected = True
        self.flush()

    def close_front(self):
        """The server still gets, and applies, what was on its way."""
        with contextlib.suppress(OSError):
            self.front.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        self.relay.discard(self.front)

    def _on_data(self, source, destination):
        data = receive(source)
        if data:
            # A server that waits for this ACK would seem slow.
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
            data = self.partial[source] + data
            while len(data) >= (size := 2 + int.from_bytes(data[:2], "big")):
                self._on_message(data[:size], destination)
                data = data[size:]
            self.partial[source] = data
        else:
            self.relay.discard(source)
            if source is self.back:
                while self.writes:
                    self.relay.finish(self.writes.popitem()[1])
                self._enqueue(self.front, b"", 0)
        self.flush()

    def _on_message(self, data, destination):
        relay, delay_s = self.relay, self.relay.one_way_s()
        relay.octets += len(data)
        if destination is self.front:
            relay.finish(self.writes.pop(data[2:4], None), data[2:])
        if relay.faults["bad"] and relay.rng.random() < CUT_RATE:
            # A response is truncated; a request is lost, or arrives late.
            if destination is self.front:
                self._enqueue(self.front,
                              data[:relay.rng.randrange(len(data))], delay_s)
                data = b""
            else:
                self.close_front()
                if relay.rng.random() < 0.5:
                    return
                delay_s = relay.rng.uniform(0, MAX_DELAY_S)
        self._enqueue(destination, data, delay_s)

    def _enqueue(self, destination, data, delay_s):
        self.queues[destination].append(
            Queued(time.monotonic() + delay_s, time.time(), data))
        if delay_s:
            self.relay.after(delay_s + 0.001, self.flush)

    def _is_held(self, request):
        if self.held is None and (held := self.relay.hold(request)):
            held.add_done_callback(lambda _: self.flush())
            self.held = held
        if self.held and self.held.done():
            self.held = None
        return self.held is not None

    def _due(self, destination):
        queue = self.queues[destination]
        while queue and queue[0].due <= time.monotonic():
            if destination is self.back and self._is_held(queue[0].data[2:]):
                return
            yield queue.popleft()

    def _send(self, sock):
        """Sends what the socket takes, and the rest when it is writable."""
        unsent = self.unsent[sock]
        if not unsent:
            return
        try:
            del unsent[:sock.send(unsent)]
        except BlockingIOError:
            pass
        except OSError:
            unsent.clear()
        if unsent:
            self.relay.loop.add_writer(sock.fileno(), self._on_writable, sock)

    def _on_writable(self, sock):
        self.relay.loop.remove_writer(sock.fileno())
        self.flush()

    def flush(self):
        relay = self.relay
        if relay.faults["silent"] or not self.is_connected:
            return
        for _, sent, data in self._due(self.back):
            if relay.is_server_up and self.back.fileno() != -1:
                self.unsent[self.back] += data
                if write := relay.record(data[2:], sent):
                    assert data[2:4] not in self.writes, "the ID is in flight"
                    self.writes[data[2:4]] = write
        for _, _, data in self._due(self.front):
            self.unsent[self.front] += data
            self.has_ended |= not data
        self._send(self.back)
        self._send(self.front)
        if self.has_ended and not self.unsent[self.front]:
            relay.discard(self.front)
        if self.front.fileno() == -1 and not (
                self.writes or self.queues[self.back] or
                self.unsent[self.back]):
            relay.discard(self.back)
            relay.connections.discard(self)


def receive(sock):
    try:
        return sock.recv(65535)
    except OSError:
        return b""


class Link(Relay):
    """A relay to a server, whose methods may be called from any thread."""

    def __init__(self, server, address=None):
        super().__init__(asyncio.new_event_loop(),
                         address or (HOST, free_port()), server.port)
        self.port = self.address[1]
        self.delay_s = 0  # added to the round-trip time
        self.queries = self.transfers = self.updates = 0  # requests seen
        self.transfer_gate = threading.Event()  # clear it to hold them back
        self.transfer_gate.set()
        # Called before such a request is relayed. They may block.
        self.on_update = None
        self.on_write = None  # an update that is not just a test
        self.on_transfer = lambda zone: None
        self.thread = threading.Thread(target=self.loop.run_forever,
                                       daemon=True)

    def __enter__(self):
        self.thread.start()
        self.is_cut = False
        return self

    def __exit__(self, *unused):
        self.cut("refused")
        self.transfer_gate.set()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        for sock in self.sockets:
            sock.close()
        self.loop.close()

    def _call(self, action):
        async def run():
            action()
        asyncio.run_coroutine_threadsafe(run(), self.loop).result()

    def _set_faults(self, *kinds):
        self.faults = collections.Counter(kinds)
        self.change()

    def cut(self, fault="reset"):
        """ddns-mux notices "reset" at once. After "refused" (a stopped server)
        it tries UDP, and with "silent" (a firewall) it has to time out."""
        self._call(lambda: self._set_faults(fault))

    @property
    def is_cut(self):
        """Set it to False to end a cut."""
        return bool(self.faults)

    @is_cut.setter
    def is_cut(self, value):
        assert not value, "call cut()"
        self._call(self._set_faults)

    def disconnect(self):
        """Resets the connections, and accepts new ones."""
        self._call(self.reset_connections)

    def one_way_s(self):
        return self.delay_s / 2

    def hold(self, request):
        if is_update(request):
            self.updates += 1
            if has_changes(request):
                return self._in_thread(self.on_update, self.on_write)
            return self._in_thread(self.on_update)
        if is_transfer(request):
            self.transfers += 1
            zone = str(dns.name.from_wire(request, HEADER_LEN)[0])
            return self._in_thread(lambda: self.on_transfer(zone),
                                   self.transfer_gate.wait)
        self.queries += 1
        return None

    def _in_thread(self, *hooks):
        """Returns a future that is done when the hooks have returned. Hooks
        that are None are skipped. Without any, returns None: on a busy host, a
        thread for each update would limit the rate of updates."""
        hooks = [hook for hook in hooks if hook is not None]
        if not hooks:
            return None
        done = self.loop.create_future()

        def run():
            try:
                for hook in hooks:
                    hook()
            finally:
                with contextlib.suppress(RuntimeError):  # the loop is closed
                    self.loop.call_soon_threadsafe(done.set_result, None)
        threading.Thread(target=run, daemon=True).start()
        return done
