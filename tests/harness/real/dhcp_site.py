# SPDX-License-Identifier: ISC
"""kea-dhcp4 and kea-dhcp6 in front of a Rig, with scripted clients.

    client - Kea - Tee - D2 - ddns-mux - targets
                    `--- D2 ------------ control"""
import collections
import contextlib
import glob
import hashlib
import ipaddress
import json
import os
import re
import shutil
import socket
import socketserver
import struct
import tempfile
import threading
import time

from harness.host import needs
from harness.host.files import find_program, unconfined
from harness.host.namespace import free_port
from harness.mux import muxctl
from harness.real import FORWARD, HOST, REVERSE6, ZONES
from harness.real.kea import ExportedKeaD2, KeaD2
from harness.real.keys import KEA_KEY, KEY
from harness.real.rig import QUICK_START
from harness.real.server import Server
from harness.real.zones import data
from harness.wait import TIMEOUT_S, eventually, wait_for

KEA_GROUP = {**KEA_KEY.config(), "zones": ZONES, "leases_only": True,
             "types": ["default", "DHCID"]}
KEA_USER = "_kea"  # of Debian's packages
LIFETIME_S = 3600
AGE_ERROR_S = 5  # after this, a lease is known to predate a reload or a stamp
BLOCKED = 4  # an exit status of "leases"
COARSE_CLOCK_S = 0.02  # time(3) can lag by a tick
BARRIER = "barrier.invalid."
SUBNETS = {4: {"192.0.2.0/25": "192.0.2.100-192.0.2.126",
               "192.0.2.128/25": "192.0.2.160-192.0.2.250"},
           6: {"2001:db8::/64": "2001:db8::100-2001:db8::ffff"}}


def hook(name, **parameters):
    library, = glob.glob(f"/usr/lib/*/kea/hooks/libdhcp_{name}.so")
    return {"library": library, "parameters": parameters}


def mac(client):
    return b"\2" + hashlib.sha256(client.encode()).digest()[:5]


def duid(client):
    return b"\0\3\0\1" + mac(client)


def packed(address):
    return ipaddress.ip_address(address).packed


def next_second(count=1):
    """Kea's times are whole seconds, so this puts two events in order."""
    due_s = int(time.time()) + count + COARSE_CLOCK_S
    wait_for(lambda: time.time() >= due_s, "the clock stands still")


def encode(header, options):
    """Encodes {code: value}; header is the format of a code and a length."""
    return b"".join(struct.pack(header, code, len(value)) + value
                    for code, value in options.items())


class KeaDhcp(Server):
    """A DHCP server, which root runs as the package's user. Its clients are
    behind a relay on the loopback interface. An address is given as a number:
    100 is 192.0.2.100 or 2001:db8::100. A change to conf needs a restart."""

    def __init__(self, d2_port, settle=lambda kea: None):
        """settle() is called after each change to a lease."""
        super().__init__(tempfile.mkdtemp(prefix="ddns-mux-kea."))
        self.settle, self.socket = settle, str(self.dir / "socket")
        self.lease_file, self.relay_port = self.dir / "leases", free_port()
        self.variables = dict(os.environ)
        self.subnets = [
            {"id": n, "subnet": subnet, "pools": [{"pool": pool}]}
            for n, (subnet, pool) in enumerate(SUBNETS[self.FAMILY].items(), 1)]
        self.conf = {
            **self.SETTINGS, f"subnet{self.FAMILY}": self.subnets,
            "control-socket": {"socket-type": "unix",
                               "socket-name": self.socket},
            "lease-database": {"type": "memfile", "name": str(self.lease_file)},
            "hooks-libraries": [hook("lease_cmds")],
            # A command then waits until the current packet has been handled.
            "multi-threading": {"enable-multi-threading": False},
            "valid-lifetime": LIFETIME_S, "ddns-qualifying-suffix": FORWARD,
            "dhcp-ddns": {"enable-updates": True, "server-port": d2_port}}

    def __exit__(self, *unused):
        super().__exit__()
        shutil.rmtree(self.dir)

    def configure(self):
        file = self.dir / "kea.json"
        file.write_text(json.dumps({f"Dhcp{self.FAMILY}": self.conf}))
        self.dir.chmod(0o750)
        if needs.IS_ROOT:
            for path in self.dir, file:
                shutil.chown(path, KEA_USER, KEA_USER)

    def command(self):
        program = unconfined(find_program(f"kea-dhcp{self.FAMILY}"), self.dir)
        return ["setpriv", f"--reuid={KEA_USER}", f"--regid={KEA_USER}",
                "--clear-groups"] * needs.IS_ROOT + [
            program, "-c", "kea.json", f"-p{self.port}", f"-P{self.relay_port}"]

    def environment(self):
        return self.variables | {f"KEA_{kind}_DIR": str(self.dir) for kind in (
            "PIDFILE", "LOCKFILE", "CONTROL_SOCKET", "DHCP_DATA")}

    def preload(self, shim):
        """From its next start, Kea has the clock of a shim.Control."""
        variables = shim.popen["env"]
        self.variables = variables | {
            "LD_PRELOAD": shutil.copy(variables["LD_PRELOAD"], self.dir)}
        if needs.IS_ROOT:
            for name in "LD_PRELOAD", "SHIM_CONTROL":
                shutil.chown(self.variables[name], KEA_USER)

    def answers(self):
        with contextlib.suppress(OSError):
            return self.call("status-get")
        return False

    def request(self, command, arguments=None):
        """Returns the unparsed response of the control socket."""
        with socket.socket(socket.AF_UNIX) as sock:
            sock.settimeout(TIMEOUT_S)
            sock.connect(self.socket)
            sock.sendall(json.dumps({"command": command,
                                     "arguments": arguments or {}}).encode())
            return sock.makefile(encoding="latin-1").read()

    def call(self, command, arguments=None):
        response = json.loads(self.request(command, arguments))
        assert response["result"] in (0, 3), response  # 3 is "empty"
        return response.get("arguments", {})

    def lease(self, verb, number, fields=()):
        return self.call(f"lease{self.FAMILY}-{verb}",
                         {"ip-address": self.address(number), **dict(fields)})

    def address(self, number):
        return f"{self.PREFIX}{number}"

    def exchange(self, message, has_response=True):
        with socket.socket(self.DOMAIN, socket.SOCK_DGRAM) as relay:
            relay.settimeout(TIMEOUT_S)
            relay.bind((self.LOOPBACK, self.relay_port))
            relay.sendto(message, (self.LOOPBACK, self.port))
            return has_response and relay.recv(4096)

    def join(self, client, number, label=None):
        """The client gets the address. Its host name is its own, or label."""
        address = packed(self.address(number))
        for kind in 1, 3:  # DHCPDISCOVER or Solicit, and then a request
            assert address in self.exchange(
                self.message(kind, client, address, label or client.encode()))
        assert self.lease("get", number)["state"] == 0
        self.settle(self)

    def send_release(self, client, number):
        before = self.lease("get", number)
        self.exchange(self.message(
            self.RELEASE, client, packed(self.address(number)),
            client.encode()), has_response=self.FAMILY == 6)
        wait_for(lambda: self.lease("get", number) != before, "not released")

    def release(self, client, number):
        self.send_release(client, number)
        if self.lease("get", number):  # its records stay until it is reclaimed
            self.expire(number)
        self.settle(self)

    def set_time_left(self, number, left_s):
        """Moves both the start and the end of a lease."""
        self.lease("update", number, self.lease("get", number) |
                   {"expire": int(time.time()) + left_s})

    def expire(self, number):
        """Moves the end of a lease into the past, and lets Kea reclaim it."""
        self.set_time_left(number, -2)
        self.call("leases-reclaim", {"remove": False})
        self.settle(self)

    def reserve(self, client, number):
        with self.stopped():
            self.subnets[0]["reservations"] = [{
                "hw-address": mac(client).hex(":"),
                "ip-address": self.address(number)}]

    def insert(self, client, number, name=""):
        """Imports a lease, for which Kea sends no update."""
        self.lease("add", number, {
            "hw-address": mac(client).hex(":"), "duid": duid(client).hex(":"),
            "iaid": 1, "hostname": name, "fqdn-fwd": bool(name),
            "fqdn-rev": bool(name)})


class Kea4(KeaDhcp):
    FAMILY, DOMAIN, LOOPBACK, PREFIX = 4, socket.AF_INET, HOST, "192.0.2."
    RELEASE = 7
    SETTINGS = {"interfaces-config": {"interfaces": [f"lo/{HOST}"],
                                      "dhcp-socket-type": "udp"}}

    def message(self, kind, client, address, label):
        """RFC 2131 2. The client's name selects the source of its DHCID: a
        DUID (RFC 4361), another client identifier, or the MAC address."""
        options = {53: bytes([kind]), 12: label, 50: address}
        if kind != 1:
            options[54] = packed(HOST)  # server identifier
        if client.startswith("dual"):
            options[61] = b"\xff\0\0\0\1" + duid(client)
        elif client != "printer":
            options[61] = b"\1" + mac(client)
        options[118] = address  # subnet selection
        return struct.pack(
            "!4B8x4s8x4s208sI", 1, 1, 6, 1, address * (kind == self.RELEASE),
            packed(HOST), mac(client), 0x63825363
        ) + encode("BB", options) + b"\xff"


class Kea6(KeaDhcp):
    FAMILY, DOMAIN, LOOPBACK, PREFIX = 6, socket.AF_INET6, "::1", "2001:db8::"
    RELEASE = 8
    SETTINGS = {"interfaces-config": {"interfaces": ["lo/::1"]},
                "server-id": {"type": "LL", "htype": 1, "persist": False,
                              "identifier": mac("server").hex()}}

    def message(self, kind, client, address, label):
        """A Relay-forward (RFC 8415 9), with IA_NA and Client FQDN options."""
        ia_na = struct.pack("!I8x", 1) + encode("!HH", {5: address + bytes(8)})
        options = {1: duid(client), 3: ia_na,
                   39: bytes([1, len(label)]) + label}
        if kind != 1:
            options[2] = duid("server")
        return (b"\x0c\0" + packed(self.address(1)) + packed("fe80::1") +
                encode("!HH", {9: bytes([kind, 0, 0, 1]) +
                               encode("!HH", options)}))


class Tee(socketserver.UDPServer):
    """Copies each name change request to the D2s in route(request)."""

    FINISHED = re.compile(r"DHCP_DDNS_((ADD|REMOVE)_(SUCCEEDED|FAILED)"
                          r"|NO_..._MATCH_ERROR|INVALID_NCR) ")

    def __init__(self, stack, route):
        super().__init__((HOST, 0), None)
        self.route, self.port = route, self.server_address[1]
        self.sent, self.barrier = collections.Counter(), threading.Semaphore(0)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        stack.enter_context(self)
        stack.callback(self.shutdown)

    def finish_request(self, request, client_address):
        if BARRIER.encode() in request[0]:
            self.barrier.release()
            return
        for d2 in self.route(request[0]):
            self.sent[d2] += 1
            self.socket.sendto(request[0], (HOST, d2.port))

    def flush(self, kea):
        """Waits for Kea's queued requests, by queuing one more behind them."""
        kea.insert(BARRIER, 2, BARRIER)
        kea.lease("resend-ddns", 2)
        kea.lease("del", 2)
        assert self.barrier.acquire(timeout=TIMEOUT_S)

    def wait_finished(self, d2):
        eventually(lambda: set(range(len(self.FINISHED.findall(d2.log())),
                                     self.sent[d2])), set())


def all_data(server):
    return set().union(*(data(server, zone) for zone in server.zones))


def listed(output):
    """The lines about hosts, shortened to "verdict label number"."""
    return set(map(" ".join, re.findall(
        r"(?m)^([a-z]+) +([^. ]+)\S* \S+[.:](\w+)(?: \(|: )", output)))


def addresses(server, label):
    return {line.split()[3] for line in server.axfr()
            if re.match(rf"{label}\.\S+ \d+ A+ ", line)}


def assert_address(dhcp, label, *expected):
    dhcp.wait_equal()
    assert addresses(dhcp.rig.servers[0], label) == set(expected)


class DhcpSite:
    """The zones are synced, and D2 has the settings of "export kea"."""

    def __init__(self, rig, *kinds, **settings):
        self.rig, self.enter, self.keas = rig, rig.stack.enter_context, []
        rig.zones += (REVERSE6,)
        for kind in kinds or ("pdns", "bind"):
            rig.add(kind)
        self.daemon = self.start_daemon(**settings)
        self.d2 = self.enter(
            ExportedKeaD2(rig.directory / "d2", KEA_KEY, self.daemon))
        self.control_d2 = self.enter(
            KeaD2(rig.directory / "control-d2", KEY, rig.control.port))
        self.is_losing = self.is_repairing = False
        self.tee = Tee(rig.stack, self.route)
        self.kea = self.add_kea(Kea4)

    def start_daemon(self, **settings):
        daemon = self.rig.daemon(**{
            **QUICK_START, "sync_zones": ZONES, "keys": [KEA_GROUP],
            "listen_udp": f"{HOST}:{free_port()}", **settings})
        daemon.wait()
        return daemon

    def add_kea(self, kind):
        if kind is Kea6:
            needs.require(needs.ipv6)
        self.keas.append(self.enter(kind(self.tee.port, self.settle)))
        return self.keas[-1]

    def route(self, request):
        """A repair must not reach the control, or a wrong one would pass. Only
        hosts whose names start with "busy" may be active meanwhile."""
        is_resent = self.is_repairing and b'"busy' not in request
        return ([self.d2] * (not self.is_losing) +
                [self.control_d2] * (not is_resent))

    def settle(self, kea):
        if kea.conf["dhcp-ddns"]["enable-updates"] and not kea.has_exited():
            self.tee.flush(kea)
        self.tee.wait_finished(self.control_d2)
        if self.daemon.process.poll() is None:
            self.tee.wait_finished(self.d2)

    def wait_equal(self):
        """With "available", D2 can finish before a slower server's write."""
        first, *others = self.rig.servers
        eventually(lambda: {line for other in others
                            for line in all_data(other) ^ all_data(first)},
                   set())

    @contextlib.contextmanager
    def outage(self):
        """Only the control gets the updates, as if D2 had given up on them."""
        self.wait_equal()
        self.is_losing = True
        yield
        self.is_losing = False

    @contextlib.contextmanager
    def repairing(self):
        self.is_repairing = True
        yield
        for kea in self.keas:
            self.settle(kea)
        self.is_repairing = False

    def words(self, *options, daemon=None):
        return ["-f", (daemon or self.daemon).file, "leases", *options,
                *(kea.socket for kea in self.keas)]

    def run(self, *options, status=0, daemon=None):
        """Runs "ddns-muxctl leases", and returns its output."""
        done = muxctl(*self.words(*options, daemon=daemon), status=status,
                      timeout=10 * TIMEOUT_S)
        return done.stdout + done.stderr

    def repair(self, *options, status=0):
        with self.repairing():
            return self.run("--repair", "--yes", *options, status=status)

    def assert_no_repair(self, *options, status=0):
        """--repair changes no record. Returns its output."""
        self.wait_equal()
        with self.rig.unchanged(all_data):
            return self.repair(*options, status=status)

    def assert_like_control(self, except_type=None):
        expected = all_data(self.rig.control)
        eventually(lambda: {(server.name, line) for server in self.rig.servers
                            for line in all_data(server) ^ expected
                            if line.split()[2] != except_type}, set())

    def edit(self, *lines, zone=FORWARD):
        """Edits all targets by hand, and the control too."""
        for server in *self.rig.servers, self.rig.control:
            server.edit(*lines, zone=zone)
