# SPDX-License-Identifier: ISC
"""Real DNS servers and kea-dhcp-ddns, from the distribution's packages.

Each runs as a child of the test, with its own directory and loopback port.
start() returns when the server responds; stop() terminates only the process
that was started."""

import base64
import contextlib
import functools
import hashlib
import json
import os
import re
import resource
import secrets
import shutil
import signal
import socket
import sqlite3
import struct
import subprocess
from pathlib import Path
from typing import NamedTuple

import dns.exception
import dns.flags
import dns.message
import dns.name
import dns.query
import dns.rcode
import dns.rdatatype
import dns.tsig
import dns.update
import pytest

from daemon_util import wait_for
from fake import LIVE
from mux import write_secret
from namespace import free_port
from wire import Key

HOST = "127.0.0.1"
FORWARD = "example.org."
REVERSE4 = "2.0.192.in-addr.arpa."
REVERSE6 = "8.b.d.0.1.0.0.2.ip6.arpa."
ZONES = (FORWARD, REVERSE4, REVERSE6)
NAME_SERVER = "ns.example.net."  # out of zone, so it needs no glue
SOA_RDATA = f"{NAME_SERVER} hostmaster.example.net. 1 3600 600 604800 60"

START_TIMEOUT = STOP_TIMEOUT = 60
POWERDNS_SCHEMA = "/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql"


def random_key(name, algorithm="hmac-sha256", octets=32):
    return Key(name, secrets.token_bytes(octets), algorithm)


def key_text(key):
    """Returns a key's fields for a server configuration."""
    return {"name": key.name.lower().rstrip("."), "algorithm": key.algorithm,
            "secret": base64.b64encode(key.secret).decode()}


def find_program(name):
    path = shutil.which(name, path=os.environ.get("PATH", "") +
                        ":/usr/sbin:/usr/bin:/sbin:/bin")
    if path is None:
        pytest.fail(f"{name} is not installed: see tests/tools/install-deps.sh")
    return path


def apparmor_enabled():
    try:
        flag = Path("/sys/module/apparmor/parameters/enabled").read_text()
    except OSError:
        return False
    return flag.strip() == "Y"


def unconfined(program, directory):
    """Returns the program's path, or that of a copy that AppArmor does not
    confine: the packaged profiles deny access to temporary directories."""
    profile = Path("/etc/apparmor.d", program.strip("/").replace("/", "."))
    if not profile.exists() or not apparmor_enabled():
        return program
    return shutil.copy(program, directory)


def canonical(rrset, rdata):
    """One record as text, in one form for all servers."""
    has_chunksize = rrset.rdtype not in (
        dns.rdatatype.EUI48, dns.rdatatype.EUI64, dns.rdatatype.OPENPGPKEY)
    text = rdata.to_text(chunksize=0) if has_chunksize else rdata.to_text()
    if rrset.rdtype in (dns.rdatatype.PTR, dns.rdatatype.CNAME,
                        dns.rdatatype.NS, dns.rdatatype.MX, dns.rdatatype.SRV):
        text = text.lower()
    kind = dns.rdatatype.to_text(rrset.rdtype)
    return f"{rrset.name.to_text().lower()} {rrset.ttl} {kind} {text}"


def transfer(port, zone, host=HOST):
    """The zone's records as a set of lines, without its SOA."""
    lines = set()
    for message in dns.query.xfr(host, zone, port=port, relativize=False,
                                 lifetime=60):
        for rrset in message.answer:
            if rrset.rdtype != dns.rdatatype.SOA:
                lines.update(canonical(rrset, rdata) for rdata in rrset)
    return lines


def without_metadata(records):
    """Without the marker and the stamps of zone sync."""
    return {line for line in records if "_ddns-mux." not in line.split()[0]}


def zone_at_start(zone):
    """Returns the initial records of a zone."""
    return {f"{zone} 3600 NS {NAME_SERVER}"}


def zone_file(zone):
    return (f"$ORIGIN {zone}\n$TTL 3600\n@ SOA {SOA_RDATA}\n"
            f"@ NS {NAME_SERVER}\n")


def make_update(key, lines, zone=FORWARD):
    """A signed UPDATE. Lines are those of nsupdate without "update" and
    "prereq", and names are relative to the zone unless they end in a dot:
    "add www 60 A 192.0.2.1", "delete www [A [192.0.2.1]]", "nxdomain www",
    "yxdomain www", "nxrrset www A", "yxrrset www A [192.0.2.1]"."""
    update = dns.update.UpdateMessage(zone)
    methods = {"delete": update.delete,
               "nxdomain": update.absent, "nxrrset": update.absent,
               "yxdomain": update.present, "yxrrset": update.present}
    for line in lines:
        verb, rest = line.split(None, 1)
        if verb == "add":
            name, ttl, rtype, rdata = rest.split(None, 3)
            update.add(name, int(ttl), rtype, rdata)
        else:
            methods[verb](*rest.split(None, 2))
    update.use_tsig(dns.tsig.Key(key.name, key.secret, key.wire_algorithm))
    return update


def send_update(port, key, lines, zone=FORWARD, over_udp=False):
    """Sends make_update() once; returns the RCODE as text."""
    send = dns.query.udp if over_udp else dns.query.tcp
    response = send(make_update(key, lines, zone), HOST, port=port, timeout=60)
    return dns.rcode.to_text(response.rcode())


class Server:
    """A program run in the foreground with its log in a file."""

    def __init__(self, directory):
        self.dir = Path(directory)
        self.dir.mkdir(parents=True, exist_ok=True)
        self.log_path = self.dir / "log"
        self.log_path.touch()
        self.port = None
        self.process = None

    # Implemented by subclasses

    def configure(self):
        pass

    def command(self):
        raise NotImplementedError

    def answers(self):
        raise NotImplementedError

    def environment(self):
        return dict(os.environ)

    # Life cycle

    def start(self):
        LIVE.add(self)  # a failing test shows its log
        self.port = self.port or free_port()
        self.configure()
        assert self.launch(), f"{self} does not start:\n{self.log()}"
        return self

    def launch(self):
        """Starts the process. Returns False if it exits or never responds."""
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                self.command(), cwd=self.dir, env=self.environment(),
                stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT)
        try:
            wait_for(lambda: self.has_exited() or self.answers(),
                     f"{self} does not respond", START_TIMEOUT)
        except AssertionError:
            self.stop()
        return not self.has_exited()

    def has_exited(self):
        return self.process is None or self.process.poll() is not None

    def stop(self):
        if self.process is None:
            return
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGCONT)
            self.process.terminate()
            try:
                self.process.wait(STOP_TIMEOUT)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
        self.process = None

    @contextlib.contextmanager
    def stopped(self):
        """Down within the block; started again if it was running."""
        was_running = not self.has_exited()
        self.stop()
        yield
        if was_running:
            self.start()

    def freeze(self):
        """Suspends the process; its port stays open."""
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def __enter__(self):
        return self.start()

    def __exit__(self, *unused):
        self.stop()
        LIVE.discard(self)

    def __repr__(self):
        return f"{type(self).__name__}({self.dir.name}, port {self.port})"

    # Log access

    def log(self, start=0):
        with open(self.log_path, "rb") as log:
            log.seek(start)
            return log.read().decode(errors="replace")

    def log_end(self):
        return self.log_path.stat().st_size

    @property
    def label(self):
        return repr(self)

    def report(self):
        return "\n".join(self.log().splitlines()[-80:])


class DnsServer(Server):
    """An authoritative server.

    keys may update every zone; known_keys are configured but may update
    nothing."""

    DATA = ()  # patterns of the files that hold its zones

    def __init__(self, directory, keys, zones=ZONES, known_keys=()):
        super().__init__(directory)
        self.keys = list(keys)
        self.known_keys = list(known_keys)
        self.zones, self.denied = tuple(zones), ()

    def deny_keys(self, *zones):
        """Restarts it so that the keys may update all zones except these."""
        with self.stopped():
            self.denied = zones

    def answers(self):
        query = dns.message.make_query(self.zones[0], "SOA")
        query.flags &= ~dns.flags.RD
        try:
            with socket.socket(type=socket.SOCK_DGRAM) as udp:
                udp.connect((HOST, self.port))  # a closed port fails at once
                udp.setblocking(False)
                response = dns.query.udp(query, HOST, 0.1, self.port, sock=udp)
        except (OSError, dns.exception.DNSException):
            return False
        return response.rcode() == dns.rcode.NOERROR and bool(response.answer)

    def axfr(self, zone=FORWARD):
        return transfer(self.port, zone)

    def contents(self):
        """All its zones' records in one set."""
        return set().union(*map(self.axfr, self.zones))

    def as_target(self, name, key=None, port=None, **settings):
        """Returns a target group for the ddns-mux configuration."""
        return {"name": name, "address": f"{HOST}:{port or self.port}",
                "tsig": (key or self.keys[0]).config(), **settings}

    def write_zone_files(self):
        """Creates missing zone files; a restart keeps existing data."""
        for zone in self.zones:
            path = self.dir / f"{zone}zone"
            if not path.exists():
                path.write_text(zone_file(zone))

    # Operator actions. A running server is restarted for a backup, a restore or
    # a wipe; a stopped one stays stopped.

    def data_files(self):
        return [path for pattern in self.DATA
                for path in self.dir.glob(pattern)]

    def backup(self):
        """A copy of all zones, for any number of calls to restore()."""
        with self.stopped():
            return {path: path.read_bytes() for path in self.data_files()}

    def restore(self, backup):
        with self.stopped():
            for path in self.data_files():
                path.unlink()
            for path, content in backup.items():
                path.write_bytes(content)

    def allow_full_disk(self):
        """Restarts it so that it survives set_disk_full()."""
        command = ["sh", "-c", 'trap "" XFSZ; exec "$@"', "sh", *self.command()]
        with self.stopped():
            self.command = lambda: command

    def set_disk_full(self, is_full):
        """The servers respond as on a full file system: PowerDNS closes the
        connection, and BIND and Knot return SERVFAIL. Unlike there, not even
        the rest of a file's last block can be written."""
        _, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.prlimit(self.process.pid, resource.RLIMIT_FSIZE,
                         (0 if is_full else hard, hard))

    def wipe(self):
        """Simulates a reinstallation: zones keep only SOA and NS."""
        self.restore({})

    def load(self, records, zone=FORWARD):
        """Adds zone file lines to SOA and NS. Call before the first start."""
        self.dir.joinpath(f"{zone}zone").write_text(zone_file(zone) + records)

    def edit(self, *lines, zone=FORWARD):
        """Updates this server directly; see make_update()."""
        rcode = send_update(self.port, self.keys[0], lines, zone)
        assert rcode == "NOERROR", f"{self}: {rcode}: {lines[:5]}"


class PowerDNS(DnsServer):
    """pdns_server with the SQLite backend."""

    DATA = ("pdns.sqlite3*",)
    TEMPLATE = """\
launch=gsqlite3
gsqlite3-database={dir}/pdns.sqlite3
local-address={host}
local-port={port}
socket-dir={dir}
daemon=no
guardian=no
write-pid=no
security-poll-suffix=
dnsupdate=yes
allow-dnsupdate-from=127.0.0.0/8
allow-axfr-ips=127.0.0.0/8
cache-ttl=0
query-cache-ttl=0
negquery-cache-ttl=0
log-dns-details=no
log-timestamp=yes
ignore-unknown-settings=enable-lua-record-updates
enable-lua-record-updates=yes
"""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.database = self.dir / "pdns.sqlite3"

    def configure(self):
        self.dir.joinpath("pdns.conf").write_text(
            self.TEMPLATE.format(dir=self.dir, host=HOST, port=self.port))
        if not self.database.exists():
            self.make_database()

    def make_database(self):
        with sqlite3.connect(self.database) as db:
            db.executescript("BEGIN;" + Path(POWERDNS_SCHEMA).read_text())
            for key in self.keys + self.known_keys:
                db.execute("INSERT INTO tsigkeys (name, algorithm, secret)"
                           " VALUES (?, ?, ?)",
                           tuple(key_text(key).values()))
            for zone in self.zones:
                self.add_zone(db, zone)
        db.close()

    def deny_keys(self, *zones):
        allowed = [key_text(key)["name"] for key in self.keys]
        with self.stopped():
            for zone in self.zones:
                self.pdnsutil("set-meta", zone, "TSIG-ALLOW-DNSUPDATE",
                              *(["nobody"] if zone in zones else allowed))

    def add_zone(self, db, zone):
        apex = zone.rstrip(".")
        row = db.execute("INSERT INTO domains (name, type)"
                         " VALUES (?, 'NATIVE')", (apex,)).lastrowid
        soa = SOA_RDATA.replace(". ", " ")
        for kind, content in (("SOA", soa), ("NS", NAME_SERVER.rstrip("."))):
            db.execute("INSERT INTO records"
                       " (domain_id, name, type, content, ttl, auth)"
                       " VALUES (?, ?, ?, ?, 3600, 1)",
                       (row, apex, kind, content))
        for key in self.keys:
            for kind in ("TSIG-ALLOW-DNSUPDATE", "TSIG-ALLOW-AXFR"):
                db.execute("INSERT INTO domainmetadata"
                           " (domain_id, kind, content) VALUES (?, ?, ?)",
                           (row, kind, key_text(key)["name"]))

    def command(self):
        return [find_program("pdns_server"), f"--config-dir={self.dir}"]

    def rows(self):
        """The database's own records: (name, type, content, ttl)."""
        db = sqlite3.connect(f"file:{self.database}?mode=ro", uri=True)
        try:
            return db.execute(
                "SELECT name, type, content, ttl FROM records"
                " WHERE type IS NOT NULL AND type NOT IN ('SOA', 'NS')"
                " ORDER BY name, type, content").fetchall()
        finally:
            db.close()

    def load(self, records, zone=FORWARD):
        super().load(records, zone)
        self.port = self.port or free_port()
        self.configure()
        self.pdnsutil("load-zone", zone, self.dir / f"{zone}zone")

    def pdnsutil(self, *words):
        """Runs pdnsutil. Unlike edit(), its edits keep the serial."""
        done = subprocess.run(
            [find_program("pdnsutil"), f"--config-dir={self.dir}", *words],
            capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, done
        return done.stdout

    def edit_name(self, command, host, *words, zone=FORWARD):
        """Edits a name with pdnsutil, which takes a relative name before
        version 5, and an absolute one from then on."""
        is_relative = self.pdnsutil("--version").startswith("pdnsutil 4.")
        name = host if is_relative else f"{host}.{zone}"
        self.pdnsutil(command, zone, name, *words)

    def add_record(self, host, rtype, rdata, zone=FORWARD):
        self.edit_name("add-record", host, rtype, rdata, zone=zone)

    def counter(self, name):
        """Returns a statistics counter, for example tcp-queries."""
        done = subprocess.run(
            [find_program("pdns_control"), f"--config-dir={self.dir}",
             f"--socket-dir={self.dir}", "show", name],
            capture_output=True, text=True, timeout=60, check=True)
        return int(done.stdout)


class Bind(DnsServer):
    """named with dynamic zones."""

    DATA = ("*.zone*",)
    TEMPLATE = """\
options {{
    directory "{dir}";
    listen-on port {port} {{ {host}; }};
    listen-on-v6 {{ none; }};
    pid-file none;
    session-keyfile none;
    recursion no;
    notify no;
    dnssec-validation no;
    empty-zones-enable no;
    allow-query {{ any; }};
    allow-transfer {{ {host}; }};
}};
controls {{ }};
"""
    KEY = 'key "{name}" {{ algorithm {algorithm}; secret "{secret}"; }};\n'
    ZONE = """\
zone "{zone}" {{
    type primary;
    file "{zone}zone";
    allow-update {{ {keys} }};
}};
"""

    def configure(self):
        self.write_zone_files()
        names = (key_text(key)["name"] for key in self.keys)
        allowed = " ".join(f'key "{name}";' for name in names)
        text = self.TEMPLATE.format(dir=self.dir, host=HOST, port=self.port)
        text += "".join(self.KEY.format(**key_text(key))
                        for key in self.keys + self.known_keys)
        text += "".join(self.ZONE.format(
            zone=zone, keys='key "nobody";' if zone in self.denied else allowed)
            for zone in self.zones)
        self.dir.joinpath("named.conf").write_text(text)

    def command(self):
        program = unconfined(find_program("named"), self.dir)
        return [program, "-g", "-n", "1", "-c", str(self.dir / "named.conf")]


class Knot(DnsServer):
    """knotd with updates and transfers by key."""

    DATA = ("*.zone", "journal/*", "timers/*")
    TEMPLATE = """\
server:
    rundir: {dir}
    listen: {host}@{port}
    udp-workers: 1
    tcp-workers: 1
    tcp-io-timeout: 30000
    background-workers: 1
log:
  - target: stderr
    any: info
database:
    storage: {dir}
    journal-db-max-size: 256M
    kasp-db-max-size: 16M
    timer-db-max-size: 16M
key:
{keys}
acl:
  - id: update
    key: [{allowed}]
    action: [update, transfer]
  - id: transfer
    address: {host}
    action: transfer
template:
  - id: default
    storage: {dir}
    file: "%s.zone"
    zonefile-sync: -1
    acl: [update, transfer]
zone:
{zones}
"""
    KEY = "  - id: {name}\n    algorithm: {algorithm}\n    secret: {secret}"

    def configure(self):
        self.write_zone_files()
        self.dir.joinpath("knot.conf").write_text(self.TEMPLATE.format(
            dir=self.dir, host=HOST, port=self.port,
            keys="\n".join(self.KEY.format(**key_text(key))
                           for key in self.keys + self.known_keys),
            allowed=", ".join(key_text(key)["name"]
                              for key in self.keys),
            zones="\n".join(f"  - domain: {zone}" +
                            "\n    acl: transfer" * (zone in self.denied)
                            for zone in self.zones)))

    def command(self):
        return [find_program("knotd"), "-c", str(self.dir / "knot.conf")]

    def freeze_zone(self, zone):
        subprocess.run([find_program("knotc"), "-c", self.dir / "knot.conf",
                        "-b", "zone-freeze", zone], capture_output=True,
                       timeout=60, check=True)


class Yadifa(DnsServer):
    """yadifad, which cannot be a target of a synced zone."""

    TEMPLATE = """\
<main>
    daemon off
    chroot off
    logpath "{dir}"
    pidfile "{dir}/pid"
    datapath "{dir}"
    keyspath "{dir}"
    xfrpath "{dir}"
    uid {uid}
    gid {gid}
    listen {host}
    port {port}
    allow-query any
    allow-transfer any
    allow-update key {name}
</main>
<key>
    name {name}
    algorithm {algorithm}
    secret {secret}
</key>
"""
    ZONE = "<zone>\ntype primary\ndomain {zone}\nfile {zone}zone\n</zone>\n"

    def configure(self):
        self.write_zone_files()
        text = self.TEMPLATE.format(
            dir=self.dir, host=HOST, port=self.port, uid=os.getuid(),
            gid=os.getgid(), **key_text(self.keys[0]))
        text += "".join(self.ZONE.format(zone=zone) for zone in self.zones)
        self.dir.joinpath("yadifad.conf").write_text(text)

    def command(self):
        return [find_program("yadifad"), "-c", str(self.dir / "yadifad.conf")]


BASE_CLASSES = {"pdns": PowerDNS, "bind": Bind, "knot": Knot}


def with_dnsproxy(server, stack):
    """Makes a Knot forward the queries that would get NXDOMAIN to a PowerDNS.
    Takes effect when it next starts."""
    other = stack.enter_context(
        PowerDNS(server.dir / "other", [random_key("other.")], [FORWARD]))
    server.TEMPLATE = server.TEMPLATE.replace("template:", """\
mod-dnsproxy:
  - id: other
    remote: other
    catch-nxdomain: on
template:""").replace("acl:\n", f"""\
remote:
  - id: other
    address: {HOST}@{other.port}
acl:
""").replace("    zonefile-sync", """\
    global-module: mod-dnsproxy/other
    zonefile-sync""")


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


class Outcome(NamedTuple):
    """D2's result for one request."""

    result: str  # for example ADD_SUCCEEDED
    log: str     # all of its log since the request was sent


def dhcid(client, fqdn):
    """RFC 4701's digest for a client identifier and a name, as hex."""
    name = dns.name.from_text(fqdn).canonicalize().to_wire()
    digest = hashlib.sha256(client.encode() + name)
    return "000101" + digest.hexdigest().upper()


# Before 2.6, Kea has only the first two, and selects them with a boolean.
CONFLICT_MODES = ("check-with-dhcid", "no-check-with-dhcid",
                  "check-exists-with-dhcid", "no-check-without-dhcid")


def name_change(kind, client, fqdn, address, ttl=1200, mode=CONFLICT_MODES[0]):
    """A name change request as kea-dhcp4 and kea-dhcp6 write it."""
    return {
        "change-type": {"add": 0, "remove": 1}[kind],
        "forward-change": True,
        "reverse-change": True,
        "fqdn": fqdn,
        "ip-address": address,
        "dhcid": dhcid(client, fqdn),
        "lease-expires-on": "20371231235959",
        "lease-length": ttl,
        "use-conflict-resolution": mode.startswith("check"),
        "conflict-resolution-mode": mode,
    }


@functools.cache
def kea_version():
    version = subprocess.check_output([find_program("kea-dhcp-ddns"), "-v"])
    return tuple(map(int, version.split(b".")[:2]))


def kea_reads_secret_files():
    return kea_version() >= (2, 6)


def kea_secret(secret, path, write):
    """Returns the setting for a key's secret that the installed Kea accepts.
    If that names a file, write(path, secret) creates it."""
    if not kea_reads_secret_files():
        return {"secret": secret}
    write(path, secret)
    return {"secret-file": str(path)}


class KeaD2(Server):
    """kea-dhcp-ddns, which sends its updates to one address and port."""

    RESULT = re.compile(r"DHCP_DDNS_((?:ADD|REMOVE)_(?:SUCCEEDED|FAILED))"
                        r" DHCP_DDNS Request ID ([0-9A-F]+)")

    def __init__(self, directory, key, dns_port, timeout_ms=20000,
                 dns_host=HOST, digest_bits=0, entries=1):
        super().__init__(directory)
        self.key, self.other_keys, self.zones = key, (), ZONES
        self.digest_bits = digest_bits  # MAC length; 0: not truncated
        self.dns_server = (dns_host, dns_port)
        self.entries = entries  # how often dns-servers lists it
        self.timeout_ms = timeout_ms
        self.mode = CONFLICT_MODES[0]  # of the requests of exchange()

    def domain(self, zone):
        host, port = self.dns_server
        entry = {"ip-address": host, "port": port}
        return {"name": zone, "key-name": self.key.name,
                "dns-servers": [entry] * self.entries}

    def domains(self):
        return {side: {"ddns-domains": [
            self.domain(zone) for zone in self.zones
            if zone.endswith(".arpa.") == (side == "reverse-ddns")]}
            for side in ("forward-ddns", "reverse-ddns")}

    def configure(self):
        settings = {
            "ip-address": HOST,
            "port": self.port,
            "dns-server-timeout": self.timeout_ms,
            "tsig-keys": [{"name": key.name,
                           "algorithm": key.algorithm.upper(),
                           "digest-bits": self.digest_bits,
                           **kea_secret(key_text(key)["secret"],
                                        self.dir / f"{key.name}secret",
                                        write_secret)}
                          for key in (self.key, *self.other_keys)],
            **self.domains(),
            "loggers": [{
                "name": "kea-dhcp-ddns", "severity": "DEBUG",
                "debuglevel": 0,
                "output_options": [
                    {"output": "stdout",
                     "pattern": "%D{%H:%M:%S.%q} %-5p %m\n"}]}],
        }
        self.dir.joinpath("d2.json").write_text(
            json.dumps({"DhcpDdns": settings}, indent=2))

    def command(self):
        program = unconfined(find_program("kea-dhcp-ddns"), self.dir)
        return [program, "-c", str(self.dir / "d2.json")]

    def environment(self):
        return dict(os.environ, KEA_PIDFILE_DIR=str(self.dir),
                    KEA_LOCKFILE_DIR=str(self.dir),
                    KEA_LOGGER_DESTINATION="stdout")

    def launch(self):
        self.launched_at = self.log_end()
        return super().launch()

    def answers(self):
        return "DHCP_DDNS_QUEUE_MGR_STARTED" in self.log(self.launched_at)

    def send(self, request):
        text = json.dumps(request).encode()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
            udp.sendto(struct.pack("!H", len(text)) + text,
                       (HOST, self.port))

    def wait_read(self):
        """Waits until its socket is empty, so that no request overflows it."""
        empty = rf":{self.port:04X} \S+ \S+ \w+:0+ "
        wait_for(lambda: re.search(empty, Path("/proc/net/udp").read_text()),
                 "D2 has unread requests", START_TIMEOUT)

    def results(self, start=0):
        """Returns {DHCID: [result, ...]} from log offset start onwards."""
        found = {}
        for result, ident in self.RESULT.findall(self.log(start)):
            found.setdefault(ident, []).append(result)
        return found

    def exchange(self, kind, client, fqdn, address, timeout=90):
        """Sends one request and waits for D2 to log the result."""
        start = self.log_end()
        ident = dhcid(client, fqdn)
        self.send(name_change(kind, client, fqdn, address, mode=self.mode))
        found = wait_for(lambda: self.results(start).get(ident),
                         f"D2 logs no result for {fqdn}", timeout)
        return Outcome(found[0], self.log(start))

    def add(self, client, fqdn, address):
        return self.exchange("add", client, fqdn, address)

    def remove(self, client, fqdn, address):
        return self.exchange("remove", client, fqdn, address)


class ExportedKeaD2(KeaD2):
    """With the timeout and the domains that "ddns-muxctl export kea" prints.
    change(list) replaces each dns-servers, and may refer to other_keys."""

    def __init__(self, directory, key, daemon, change=list, other_keys=()):
        self.exported = json.loads(daemon.ctl("export", "kea"))["DhcpDdns"]
        super().__init__(directory, key, None,
                         self.exported["dns-server-timeout"])
        self.change, self.other_keys = change, other_keys

    def domains(self):
        return {side: {"ddns-domains": [
            domain | {"dns-servers": self.change(domain["dns-servers"])}
            for domain in self.exported[side]["ddns-domains"]]}
            for side in super().domains()}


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
