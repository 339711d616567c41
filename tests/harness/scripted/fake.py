# SPDX-License-Identifier: ISC
"""A scripted target. Each instance has a thread, serves UDP and TCP on one
loopback port, and records every message that it receives.

A behaviour is a function that handles one Request in the target's thread.
Behaviours can be combined, as in both(ok, disconnect) or after(0.1, ok).
authority.py adds zones."""
import collections
import heapq
import itertools
import selectors
import socket
import struct
import threading
import time
import traceback
import types

from harness import LIVE, wire
from harness.host.namespace import free_port
from harness.mux import ENDLESS_MS
from harness.wait import TIMEOUT_S, remaining
from harness.wire.client import family, framed

FOREIGN_KEY = wire.Key("foreign.example.", b"f" * 32)
NO_KEY = types.SimpleNamespace(whole=None)  # for an unsigned target


class Connection:
    def __init__(self, sock, peer):
        self.sock, self.peer, self.buffer = sock, peer, b""
        self.is_open = True


class Request:
    """A message received by the target."""

    def __init__(self, target, data, peer, conn=None):
        self.target, self.data, self.peer, self.conn = target, data, peer, conn
        self.transport = "tcp" if conn else "udp"
        self.at = time.monotonic()
        self.msg = wire.parse(data)
        # A client's unsigned query may be forwarded unsigned.
        is_anonymous = not (self.msg.opcode or self.msg.tsig or self.is_poll)
        # "ddns-muxctl probe" tries to write its own stamp without the key.
        is_trial = not self.msg.tsig and b"0000000000000006-ff" in data
        self.key = None if is_anonymous or is_trial else target.key
        self.mac = wire.request_mac(data) if self.key else b""
        self.problem = self._validate()

    def _validate(self):
        """Returns the protocol errors in the request as text, or None."""
        if not self.key:
            return "a TSIG" if self.msg.tsig else None
        try:
            tsig = wire.verify(self.data, self.target.key)
        except AssertionError as cause:
            return str(cause)
        # A request may have been signed just before the test stepped the clock.
        is_now = any(wire.was_now(tsig.time - ahead_s)
                     for ahead_s in (0, self.target.mux_ahead_s))
        wrong = [text for text, bad in [
            ("flags", self.msg.flags not in (wire.UPDATE_FLAGS, 0)),
            ("Original ID", tsig.original_id != self.msg.ident),
            # A test may step the mux's clock during a probe.
            ("time", not is_now and not self.is_own),
            ("fudge", tsig.fudge != 300),
            ("Error", tsig.error != 0), ("Other", tsig.other != b""),
            # A client's OPT record is forwarded only with queries.
            ("additional", [r.rtype for r in self.msg.additional
                            if r.rtype != wire.OPT or self.msg.opcode != 0]
             != [wire.TSIG]),
        ] if bad]
        return ", ".join(wrong) or None

    @property
    def owner(self):
        """First label of the first update record, as text."""
        owner = self.msg.updates[0].owner
        return owner[1:1 + owner[0]].decode("latin-1")

    @property
    def body(self):
        """The part that must be identical to the client's update."""
        return self.data[4:10] + self.data[12:self.msg.additional_start]

    @property
    def is_own(self):
        """A query, or an UPDATE without an update section, as in probes."""
        msg = self.msg
        return msg.opcode == 0 or bool(msg.prereqs and not msg.updates)

    @property
    def is_poll(self):
        """True for a health check, which is a query for the root."""
        return self.msg.opcode == 0 and self.data[12] == 0

    @property
    def is_probe(self):
        """True for a zone probe: a query, or an UPDATE with nothing but the
        prerequisite "the apex is in use". The root is never compressed."""
        body = self.data[self.msg.zone[0].end:self.msg.additional_start]
        owner = "00" if self.data[12] == 0 else "c00c"
        return self.msg.opcode == 0 or body == bytes.fromhex(
            owner + "00ff00ff000000000000")

    def build(self, rcode=0, *, ident=None, opcode=None, qr=1, tc=0, aa=0,
              zone=None, answer=(), additional=(), counts=None, signed=True,
              key=None, prior="mine", **tsig):
        """Builds a response. Keywords override fields; zone is a list of
        encoded entries."""
        if opcode is None:
            opcode = self.msg.opcode
        flags = qr << 15 | opcode << 11 | aa << 10 | tc << 9 | rcode
        if zone is None:
            zone = [self.data[12:self.msg.zone[0].end]]
        data = wire.message(
            zone=zone, flags=flags, prereqs=answer, additional=additional,
            counts=counts, ident=self.msg.ident if ident is None else ident)
        if not signed or not (key or self.key):
            return data
        prior = self.mac if prior == "mine" else prior
        return wire.sign(data, key or self.key, prior=prior, **tsig)

    def reply(self, rcode=0, **kwargs):
        self.send(self.build(rcode, **kwargs))

    def send(self, data):
        if self.conn:
            self.raw(framed(data))
        else:
            self.target.udp.sendto(data, self.peer)

    def raw(self, octets):
        """Writes to the TCP stream without a length prefix."""
        if not self.conn.is_open:
            return
        try:
            self.conn.sock.settimeout(TIMEOUT_S)
            self.conn.sock.sendall(octets)
            self.conn.sock.settimeout(0)
        except OSError:
            self.target.drop_connection(self.conn)

    def close(self):
        self.target.drop_connection(self.conn)


# Behaviours


def ok(r):
    r.reply()


def drop(r):
    del r


def rcode(code):
    return lambda r: r.reply(code)


def custom_reply(**kwargs):
    return lambda r: r.reply(**kwargs)


def octets(data):
    return lambda r: r.send(data)


def stream(data):
    """Writes raw data to the TCP stream."""
    return lambda r: r.raw(data)


def unsigned(code, error=None):
    """Responds without a TSIG, or with a TSIG error and no MAC."""
    if error is None:
        return custom_reply(rcode=code, signed=False)
    return custom_reply(rcode=code, error=error, mac=lambda mac: b"")


def clock_ahead(ahead_s):
    """Responds like a server whose clock is this far ahead (RFC 8945 5.2.3)."""
    return lambda r: r.reply(
        wire.NOTAUTH, error=wire.BADTIME, time=r.msg.tsig.time,
        other=(r.msg.tsig.time + ahead_s).to_bytes(6, "big"))


bad_time = clock_ahead(5000)


def disconnect(r):
    r.close()


def both(*behaviours):
    def run(r):
        for behaviour in behaviours:
            behaviour(r)
    return run


def after(seconds, behaviour):
    return lambda r: r.target.at(time.monotonic() + seconds,
                                 lambda: behaviour(r))


def by_transport(udp, tcp):
    return lambda r: (tcp if r.conn else udp)(r)


def by_owner(table, default=ok):
    return lambda r: table.get(r.owner, default)(r)


def byte_by_byte(r):
    for octet in framed(r.build()):
        r.raw(bytes([octet]))


def from_another_port(r):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.bind(("127.0.0.1", 0))
        sock.sendto(r.build(), r.peer)


def from_another_address(r):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind(("127.0.0.2", r.target.port))
        sock.sendto(r.build(), r.peer)


def healthy(r):
    """Default behaviour for the mux's own requests: an empty NOERROR response.
    A silent target drops these too, but only after the first client request;
    otherwise it would be marked down before receiving any update."""
    if r.target.default is not drop or not r.target.received:
        r.reply(aa=1)


class Gate:
    """Holds requests until the test releases them."""

    def __init__(self):
        self.held = []
        self.arrived = threading.Condition()

    def __call__(self, r):
        with self.arrived:
            self.held.append(r)
            self.arrived.notify_all()

    def wait(self, count=1, timeout=TIMEOUT_S):
        with self.arrived:
            assert self.arrived.wait_for(lambda: len(self.held) >= count,
                                         timeout), f"{len(self.held)} held"
            return list(self.held)

    def open(self, behaviour=ok, reverse=False):
        """Releases all held requests."""
        with self.arrived:
            released, self.held = self.held, []
        for r in reversed(released) if reverse else released:
            r.target.post(lambda r=r: behaviour(r))


class FakeTarget:
    def __init__(self, label, default=ok, key=None, udp=True, tcp=True,
                 port=0, separate_own=True, host="127.0.0.1"):
        """With separate_own, the mux's own requests go to self.own instead of
        self.received, and own_default handles them. Health checks are always
        treated that way."""
        self.label, self.default, self.host = label, default, host
        self.separate_own = separate_own
        key = key or wire.Key(f"mux-{label}.example.",
                              label.encode() * 8 + bytes(32))
        self.key, self.configured_key = key.whole, key
        self.script = collections.deque()
        self.received, self.connections, self.accepted = [], [], 0
        self.own, self.own_default = [], healthy
        self.errors = []
        self.mux_ahead_s = 0  # clock skew of ddns-mux
        self.changed = threading.Condition()
        self._timers, self._order = [], itertools.count()
        self._posted = collections.deque()
        self.port, self._has_udp, self._has_tcp = port or free_port(), udp, tcp
        self._bind()

    def _bind(self):
        """Binds UDP and TCP to one port. The kernel refuses traffic on a
        disabled transport."""
        self.udp = socket.socket(family(self.address), socket.SOCK_DGRAM)
        self.udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        self.udp.bind(self.address)
        self.listener = socket.socket(family(self.address))
        self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.listener.bind(self.address)
        if self._has_tcp:
            self.listener.listen(128)
        if not self._has_udp:  # keeps the port, but refuses datagrams
            self.udp.connect((self.host, 1))

    @property
    def address(self):
        return self.host, self.port

    def config(self, **more):
        """This target's group in the configuration."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        group = dict(name=self.label, address=f"{host}:{self.port}")
        if self.key:
            group["tsig"] = self.configured_key.config()
        else:
            group["unsigned"] = True
        return {**group, **more}

    def open_tcp(self):
        """Starts to accept connections, on a target with tcp=False."""
        self.listener.listen(128)
        self.post(lambda: self._watch(self.listener, self._on_accept))

    # Life cycle

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *exc):
        self.stop()
        if exc[0] is None:
            self.check()

    @property
    def is_running(self):
        return self in LIVE

    def start(self):
        """Starts to serve; after stop(), on the same port again."""
        if self.udp.fileno() < 0:
            self._bind()
        self._is_stopping = False
        self._selector = selectors.DefaultSelector()
        self._wake, inside = socket.socketpair()
        inside.setblocking(False)
        self._watch(inside, lambda: inside.recv(4096))
        if self._has_udp:
            self._watch(self.udp, self._on_datagram)
        if self._has_tcp:
            self._watch(self.listener, self._on_accept)
        self._inside = inside
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()
        LIVE.add(self)

    def stop(self):
        """Closes all sockets, so that the kernel refuses further traffic."""
        if not self.is_running:
            return
        LIVE.discard(self)
        self._is_stopping = True
        self._wake.send(b"x")
        self._thread.join(TIMEOUT_S)
        assert not self._thread.is_alive(), "fake target hangs"
        for conn in list(self.connections):
            self.drop_connection(conn)
        for sock in (self.udp, self.listener, self._wake, self._inside):
            sock.close()
        self._selector.close()

    def _watch(self, sock, on_ready):
        self._selector.register(sock, selectors.EVENT_READ, on_ready)

    def _run(self):
        while not self._is_stopping:
            wait = None
            if self._timers:
                wait = remaining(self._timers[0][0])
            for key, _ in self._selector.select(wait):
                key.data()
            while self._posted:
                self._posted.popleft()()
            while self._timers and remaining(self._timers[0][0]) == 0:
                heapq.heappop(self._timers)[2]()

    def post(self, action):
        """Run action in the target's thread."""
        self._posted.append(action)
        self._wake.send(b"x")

    def call(self, action):
        """Runs action in the target's thread, and waits until it is done."""
        if threading.current_thread() is self._thread:
            action()
            return
        is_done = threading.Event()
        self.post(lambda: (action(), is_done.set()))
        assert is_done.wait(TIMEOUT_S), f"{self.label} hangs"

    def at(self, when, action):
        heapq.heappush(self._timers, (when, next(self._order), action))

    # Receiving

    def _drain(self):
        """Reads pending input, with a limit in case of a flood. Runs in the
        target's thread."""
        for _ in range(1000):
            waiting = [key for key, _ in self._selector.select(0)
                       if key.fileobj is not self._inside]
            if not waiting:
                break
            for key in waiting:
                key.data()

    def _on_datagram(self):
        data, peer = self.udp.recvfrom(65535)
        self._receive(data, peer)

    def _on_accept(self):
        sock, peer = self.listener.accept()
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        conn = Connection(sock, peer)
        with self.changed:
            self.connections.append(conn)
            self.accepted += 1
            self.changed.notify_all()
        self._watch(sock, lambda: self._on_stream(conn))

    def _on_stream(self, conn):
        try:
            data = conn.sock.recv(1 << 16)
        except ConnectionResetError:
            data = b""
        if not data:
            self.drop_connection(conn)
            return
        conn.buffer += data
        while conn.is_open and len(conn.buffer) >= 2:
            size = struct.unpack_from(">H", conn.buffer)[0]
            if len(conn.buffer) < 2 + size:
                break
            message = conn.buffer[2:2 + size]
            conn.buffer = conn.buffer[2 + size:]
            self._receive(message, conn.peer, conn)

    def drop_connection(self, conn):
        with self.changed:
            if not conn.is_open:
                return
            conn.is_open = False
            self.connections.remove(conn)
            self.changed.notify_all()
        self._selector.unregister(conn.sock)
        conn.sock.close()

    def _receive(self, data, peer, conn=None):
        try:
            self._dispatch(data, peer, conn)
        except Exception:  # reported by check(), in the test's thread
            self.errors.append(data.hex() + "\n" + traceback.format_exc())

    def _dispatch(self, data, peer, conn):
        request = Request(self, data, peer, conn)
        with self.changed:
            if request.is_poll or self.separate_own and request.is_own:
                self.own.append(request)
                behaviour = self.own_default
            else:
                self.received.append(request)
                behaviour = (self.script.popleft() if self.script
                             else self.default)
            self.changed.notify_all()
        behaviour(request)

    # Interface for tests

    def reset(self, default=ok):
        """Clears the recorded requests and sets the default behaviour. Requests
        already sent still get the previous behaviour."""
        def forget():
            self._drain()
            with self.changed:
                previous[:] = self.received + self.own
                self.received, self.own = [], []
                self.script.clear()
                self.default = default
        previous = []
        self.call(forget)
        self._check(previous)

    def disconnect(self):
        """Closes all connections."""
        self.call(lambda: [*map(self.drop_connection, list(self.connections))])

    def set_script(self, *behaviours):
        """Queues one behaviour for each of the next requests."""
        with self.changed:
            self.script.extend(behaviours)

    def wait(self, count=1, timeout=TIMEOUT_S):
        return self.wait_until(lambda: len(self.received) >= count, timeout)

    def wait_until(self, condition, timeout=TIMEOUT_S):
        with self.changed:
            assert self.changed.wait_for(condition, timeout), (
                f"{self.label}: {len(self.received)} received")
            return list(self.received)

    def check(self):
        """Asserts that every received request was valid."""
        self._check(self.received + self.own)

    def _check(self, received):
        assert not self.errors, self.errors[0]
        for request in received:
            assert request.problem is None, (
                f"{self.label} received a bad request: {request.problem}: "
                f"{request.data.hex()}")

    def report(self):
        lines = self.errors + [
            f"{r.at:.3f} {r.transport} {r.peer[1]} {r.problem or 'OK'} "
            f"{r.data[:80].hex()}" for r in self.received[-40:]]
        return "\n".join(lines)


def closed(label):
    """Returns a target that refuses both UDP and TCP."""
    return FakeTarget(label, udp=False, tcp=False)


def always(target, behaviour):
    """Sets the behaviour for forwarded updates and for probes."""
    target.reset(behaviour)
    target.own_default = behaviour


def no_timeout(targets):
    return [target.config(timeout_ms=ENDLESS_MS) for target in targets]


def full_backlog(stack, label):
    """Returns a target with a full listen backlog, so SYNs are dropped."""
    target = FakeTarget(label, tcp=False)
    stack.callback(target.udp.close)
    stack.enter_context(target.listener).listen(0)
    for _ in range(4):
        sock = stack.enter_context(socket.socket())
        sock.setblocking(False)
        sock.connect_ex(("127.0.0.1", target.port))
    return target
