# SPDX-License-Identifier: ISC
"""Real servers with production-like zones behind one or more ddns-mux, and a
control: one more server that gets the same updates directly."""
import base64
import contextlib
import hashlib
import http.client
import json
import math
import re
import sqlite3
import subprocess
import time

import dns.message
import dns.name
import dns.query
import dns.rdatatype
import dns.tsig
import dns.zonefile

import guide
import mux
import servers
from client import TIMEOUT_S
from daemon_util import wait_for
from mux import muxctl
from namespace import free_port
from relay import Link
from servers import FORWARD, HOST, REVERSE4, random_key, send_update

KEY, CLIENT_KEY = random_key("mux."), random_key("client.")
# Several limits are lower for each key once there is a second one.
CLIENT_KEYS = [CLIENT_KEY, random_key("other-client.")]
CHILD = "lab." + FORWARD  # delegated, and hosted by the same servers
KINDS = tuple(servers.BASE_CLASSES)
DNSSEC_TYPES = {"RRSIG", "NSEC", "NSEC3", "NSEC3PARAM", "DNSKEY", "CDS",
                "CDNSKEY", "TYPE65534"}
HOUR_S = 3600
DAY_S = 24 * HOUR_S  # between checkpoints
SERIAL_POLL_S = 5  # how often ddns-mux reads the serial and the marker
FLAG_REMOVALS = 3  # of a stray flag, after which a mux gives up
ADMIN_HOST = "127.0.0.2"  # for a server's HTTP API or control channel
# README's quick start, which leaves the timeouts at their defaults.
QUICK_START = {"sync_zones": [FORWARD, REVERSE4], "client_deadline_ms": 400}

STATIC = f"""\
@ A 192.0.2.80
@ MX 10 mail
@ TXT "v=spf1 mx -all"
@ CAA 0 issue "ca.example.net"
mail A 192.0.2.25
www A 192.0.2.80
www A 192.0.2.81
www AAAA 2001:db8::80
www 300 TXT "static"
Intranet CNAME WWW
_ldap._tcp SRV 0 5 389 www
deep.below.empty A 192.0.2.7
dkim._domainkey TXT "{"k" * 255}" "rest"
*.apps A 192.0.2.90
*.apps TXT "wildcard"
*.cdn CNAME www
old DNAME example.net.
lab NS ns.lab
ns.lab A 192.0.2.53
branch NS ns.branch
branch DS 1 13 2 {"ab" * 32}
ns.branch A 192.0.2.54
occluded.branch TXT "hidden"
"""
CHILD_STATIC = "ns A 192.0.2.153\nbench A 192.0.2.154\n"


# Servers


class CachingPowerDNS(servers.PowerDNS):
    """PowerDNS with its default caches."""

    TEMPLATE = (re.sub(r".*cache-ttl=0\n", "", servers.PowerDNS.TEMPLATE) +
                "gsqlite3-dnssec=yes\ngsqlite3-pragma-synchronous=0\n")

    def sql(self, script):
        with contextlib.closing(sqlite3.connect(
                self.database, timeout=TIMEOUT_S)) as database:
            database.executescript(script)

    def select(self, query):
        with contextlib.closing(sqlite3.connect(
                self.database, timeout=TIMEOUT_S)) as database:
            return set(database.execute(query))


class TunedPowerDNS(CachingPowerDNS):
    """With the index and the query of doc/SERVERS.md 1.4."""

    INDEX, QUERY = guide.faster_deletions("sqlite3")
    TEMPLATE = CachingPowerDNS.TEMPLATE + QUERY

    def make_database(self):
        super().make_database()
        self.sql(self.INDEX)


class LongIdlePowerDNS(servers.PowerDNS):
    """Its database can be replaced without a trace in caches or connections."""

    TEMPLATE = servers.PowerDNS.TEMPLATE + "tcp-idle-timeout=600\n"


class ApiPowerDNS(CachingPowerDNS):
    TEMPLATE = CachingPowerDNS.TEMPLATE + (
        f"api=yes\napi-key=test\nwebserver-address={ADMIN_HOST}\n"
        "webserver-port={port}\nwebserver-allow-from=127.0.0.0/8\n")

    def call(self, method, **body):
        with contextlib.closing(http.client.HTTPConnection(
                ADMIN_HOST, self.port, TIMEOUT_S)) as api:
            api.request(method, f"/api/v1/servers/localhost/zones/{FORWARD}",
                        json.dumps(body), {"X-API-Key": "test"})
            response = api.getresponse()
            text = response.read()
        assert response.status in (200, 204), text
        return text

    def read(self):
        """The zone without its SOA, as {(owner, type): (TTL, rdatas)}."""
        return {(rrset["name"], rrset["type"]):
                (rrset["ttl"], {rr["content"] for rr in rrset["records"]})
                for rrset in json.loads(self.call("GET"))["rrsets"]
                if rrset["type"] != "SOA"}

    def write(self, rrsets):
        """Replaces RRsets, in the form of read(); no rdatas deletes one."""
        self.call("PATCH", rrsets=[
            {"name": owner, "type": rtype, "ttl": ttl,
             "changetype": "REPLACE" if rdatas else "DELETE",
             "records": [{"content": rdata} for rdata in rdatas]}
            for (owner, rtype), (ttl, rdatas) in rrsets.items()])

    def patch(self, name, rtype, *rdatas):
        self.write({(f"{name}.{FORWARD}", rtype): (3600, rdatas)})

    def save(self, page):
        """Makes the zone equal to an earlier read(), as PowerDNS-Admin does."""
        current = self.read()
        self.write({key: page.get(key, (0, ())) for key in {*current, *page}
                    if current.get(key) != page.get(key)})


class SignedPowerDNS(CachingPowerDNS):
    def configure(self):
        super().configure()
        if "ID = " not in self.pdnsutil("show-zone", FORWARD):
            self.pdnsutil("secure-zone", FORWARD)
        self.pdnsutil("rectify-zone", FORWARD)


class RndcBind(servers.Bind):
    TEMPLATE = servers.Bind.TEMPLATE.replace(
        "controls {{", f"controls {{{{ inet {ADMIN_HOST} port {{port}} "
        "allow {{ 127.0.0.0/8; }} keys {{ mux; }};")

    def rndc(self, *words):
        key = servers.Updater("nsupdate").key_file(KEY, self.dir)
        subprocess.run([servers.find_program("rndc"), "-s", ADMIN_HOST, "-p",
                        str(self.port), "-k", key, *words], check=True)

    def freeze_zone(self, zone):
        self.rndc("freeze", zone)


class SignedBind(servers.Bind):
    """Signs the zone itself, which is no longer the default in BIND 9.20."""

    ZONE = servers.Bind.ZONE.replace(
        "primary;", "primary; dnssec-policy default; inline-signing no;")


class InlineBind(SignedBind):
    """Serves a signed copy, which follows the updated zone with a delay."""

    ZONE = SignedBind.ZONE.replace(  # as doc/SERVERS.md 2.3 advises
        "inline-signing no;",
        "inline-signing yes; sig-signing-signatures 100000;")

    def command(self):
        return [*super().command(), "-n", "2"]  # responds while it signs


class SignedKnot(servers.Knot):
    TEMPLATE = servers.Knot.TEMPLATE.replace(
        "    zonefile-sync:", "    dnssec-signing: on\n    zonefile-sync:")


RIG_CLASSES = {**servers.BASE_CLASSES, "pdns": CachingPowerDNS,
               "tuned-pdns": TunedPowerDNS,
               "signed-pdns": SignedPowerDNS, "signed-bind": SignedBind,
               "inline-bind": InlineBind, "signed-knot": SignedKnot,
               "api-pdns": ApiPowerDNS, "rndc-bind": RndcBind,
               "uncached-pdns": LongIdlePowerDNS}
SIGNERS = {"pdns": SignedPowerDNS, "bind": InlineBind, "knot": SignedKnot}


def reconfigure(server, old="", new=""):
    """Restarts it with one change to its original configuration, or none."""
    with server.stopped():
        for name in ("TEMPLATE", "ZONE"):
            setattr(server, name,
                    getattr(type(server), name, "").replace(old, new))


def restrict_types(server, *types, stamps=True):
    """Sets an update policy on BIND or Knot."""
    if isinstance(server, servers.Knot):
        allowed = ", ".join(types + ("CNAME", "TXT") * stamps)
        rule = "action: [update, transfer]"
        reconfigure(server, rule, f"{rule}\n    update-type: [{allowed}]")
    else:
        grants = (f"grant mux zonesub {' '.join(types)};" +
                  "grant mux subdomain _ddns-mux.{zone} TXT CNAME;" * stamps)
        reconfigure(server, "allow-update {{ {keys} }}",
                    "update-policy {{ " + grants + " }}")


def data(server, zone=FORWARD):
    """The zone without the records of signers and of ddns-mux."""
    return {line for line in server.axfr(zone)
            if "_ddns-mux." not in line.split()[0]
            and line.split()[2] not in DNSSEC_TYPES}


def stamps(server):
    return {line for line in server.axfr()
            if re.match(r"\S+\._ddns-mux\.\S+ \d+ CNAME", line)}


def delete_metadata(server):
    """Like a tool that deletes all records that it does not know."""
    server.edit(*{f"delete {line.split()[0]}" for line in server.axfr()
                  if "_ddns-mux." in line.split()[0]})


def lookup(port, name, rtype, key=None):
    """The response to a query for a name relative to the zone."""
    query = dns.message.make_query(absolute(name), rtype)
    if key:
        query.use_tsig(dns.tsig.Key(key.name, key.secret))
    return dns.query.tcp(query, HOST, port=port, timeout=TIMEOUT_S)


def values(response):
    return sorted(str(rdata) for rrset in response.answer for rdata in rrset)


def serial(server):
    return lookup(server.port, "@", "SOA").answer[0][0].serial


def absolute(name):
    return dns.name.from_text(name, dns.name.from_text(FORWARD))


def eventually(observe, expected):
    """Polls, at growing intervals, until observe() returns that value. For a
    set, the time limit starts again whenever it is closer than ever before."""
    deadline, pause = time.monotonic() + 2 * TIMEOUT_S, 0.02
    fewest = math.inf
    while (found := observe()) != expected:
        if isinstance(found, set) and len(found ^ expected) < fewest:
            fewest = len(found ^ expected)
            deadline = time.monotonic() + 2 * TIMEOUT_S
        assert time.monotonic() < deadline, (
            sorted(found ^ expected)[:20] if isinstance(found, set) else found)
        time.sleep(pause)
        pause = min(2 * pause, 0.3)


# What ddns-mux writes into zones (doc/design/SYNC.md), as lines of a zone file


def version(age_s):
    """An age of None gives 0, which means no version."""
    time_s = 0 if age_s is None else time.time() - age_s
    return f"{int(time_s * 1000) << 22:016x}"


def marker(synced_age_s, purged_age_s, lineage=1, nonce=0):
    return (f'_ddns-mux 1 TXT "ddns-mux1 {lineage:016x} '
            f'{version(synced_age_s)} {version(purged_age_s)} {nonce:016x}"\n')


def stamp_owner(name):
    """name is absolute, or relative to FORWARD."""
    digest = hashlib.sha256(absolute(name).canonicalize().to_wire()).digest()
    return base64.b32hexencode(digest[:15]).decode().lower() + "._ddns-mux"


def stamp(name, age_s, rtype="ANY"):
    return (f"{stamp_owner(name)} 1 CNAME "
            f"{version(age_s)}-{dns.rdatatype.from_text(rtype):x}.invalid.\n")


# Kea's updates (RFC 4703)


def dhcid_text(client):
    digest = bytes.fromhex(servers.dhcid(client, FORWARD))
    return "DHCID " + base64.b64encode(digest).decode()


def claim(name, client, address="192.0.2.100"):
    return (f"nxdomain {name}", f"add {name} 600 A {address}",
            f"add {name} 600 {dhcid_text(client)}")


def renew(name, client, address="192.0.2.101"):
    return (f"yxdomain {name}", f"yxrrset {name} {dhcid_text(client)}",
            f"delete {name} A", f"add {name} 600 A {address}")


def release(name, client):
    return f"yxrrset {name} {dhcid_text(client)}", f"delete {name}"


def leases(count):
    """Lines of a zone file for h0, h1, ..., each named after its client."""
    return "".join(f"h{n} 600 A 192.0.2.100\nh{n} 600 {dhcid_text(f'h{n}')}\n"
                   for n in range(count))


# ddns-mux and its servers


class Daemon(mux.Mux):
    """ddns-mux, with a link of its own to each server."""

    def __init__(self, rig, keys=(CLIENT_KEY,), timeout_ms=None, **settings):
        """timeout_ms is that of each target; None leaves the default."""
        self.rig, self.keys, self.links = rig, keys, {}
        self.timeout = {"timeout_ms": timeout_ms} if timeout_ms else {}
        # Updates wait for reads from real servers, which can be slow.
        settings = {"sync_zones": [FORWARD], "control_socket": True,
                    **mux.NO_DEADLINE,
                    "require_confirmation": "available", **settings}
        if not settings["sync_zones"]:
            del settings["sync_zones"]
        super().__init__(self.target_groups(), keys, **settings)

    def target_groups(self):
        for server in set(self.rig.servers) - set(self.links):
            self.links[server] = self.rig.stack.enter_context(Link(server))
        return [server.as_target(server.name, port=self.links[server].port,
                                 **self.timeout)
                for server in self.rig.servers]

    def reload(self, **changes):
        """Reloads with the rig's current servers."""
        self.settings.update(changes)
        self.rewrite(self.target_groups(), self.keys, **self.settings)
        self.ctl("reload")

    @contextlib.contextmanager
    def without(self, *unreachable, fault="reset"):
        """See Link.cut()."""
        for server in unreachable:
            self.links[server].cut(fault)
        yield
        for server in unreachable:
            self.links[server].is_cut = False

    @contextlib.contextmanager
    def without_hints(self, *unreachable):
        """Like without(), but only a pass can repair what they have missed."""
        with self.without(*unreachable):
            yield
            self.reload()

    @contextlib.contextmanager
    def without_transfers(self, *stalled):
        """Holds back the transfers from these servers, and so any pass."""
        for server in stalled:
            self.links[server].transfer_gate.clear()
        yield
        for server in stalled:
            self.links[server].transfer_gate.set()

    def send(self, *lines, zone=FORWARD, key=CLIENT_KEY):
        """Returns the RCODE; see servers.make_update()."""
        return send_update(self.tcp[1], key, lines, zone)

    def update(self, *lines, zone=FORWARD, key=CLIENT_KEY, rcode="NOERROR"):
        """Updates the mux and the control; both must return rcode."""
        found = (self.send(*lines, zone=zone, key=key),
                 send_update(self.rig.control.port, KEY, lines, zone))
        assert found == (rcode, rcode), f"(mux, control) = {found}: {lines[:5]}"

    def lookup(self, name, rtype):
        return lookup(self.tcp[1], name, rtype, CLIENT_KEY)

    def transfer(self):
        """The owner names of a client's AXFR, as one string."""
        messages = dns.query.xfr(
            HOST, FORWARD, port=self.tcp[1], lifetime=TIMEOUT_S,
            keyring=dns.tsig.Key(CLIENT_KEY.name, CLIENT_KEY.secret))
        return " ".join(str(rrset.name) for message in messages
                        for rrset in message.answer)

    def wait(self):
        self.ctl("wait", "--timeout", "55")

    def request_pass(self):
        """Triggers a pass for zones that are not expected to converge."""
        self.ctl("wait", "--timeout", "1", status=1)

    def run_pass(self):
        """Returns when a new pass has ended, whatever its result. The current
        pass and the new one each transfer a zone at most twice."""
        links = self.links.values()
        limits = [link.transfers + 4 * len(self.settings["sync_zones"])
                  for link in links]

        def has_ended():
            self.ctl("verify")
            return any(link.transfers > limit
                       for link, limit in zip(links, limits))
        eventually(has_ended, True)
        # Those requests make a slow transfer yield to other zones. Wait for its
        # retry; the status shows it only if the zone has no earlier result.
        eventually(lambda: "its transfer is slow" in self.ctl(
            "status", "--json", status=None, is_settled=False), False)

    def status(self, server):
        report = json.loads(self.ctl("status", "--json", status=None))
        return next(row for row in report["zones"]
                    if row["target"] == server.name and
                    row["zone"].rstrip(".") + "." == FORWARD)

    def wait_state(self, server, state):
        eventually(lambda: self.status(server)["state"], state)

    def wait_reason(self, server, text):
        def observe():
            reason = str(self.status(server)["reason"])
            return text if text in reason else reason
        eventually(observe, text)

    def wait_problem(self, server, text):
        """Waits until the log and a failing "status" give this reason."""
        self.wait_log(f"target {server.name}: .*{text}")
        self.wait_reason(server, text)
        self.ctl("status", status=1)

    def sync_from(self, server, options=("--yes",), status=0):
        """Runs "ddns-muxctl sync", and returns its output."""
        return self.command("sync", FORWARD, "--from", server.name, *options,
                            status=status)

    def command(self, *words, status=0):
        """Runs a command of ddns-muxctl that needs the configuration."""
        limit_s = mux.START_LIMIT + len(self.settings.get("sync_zones", ()))
        done = muxctl("-f", self.file, *words, status=status, timeout=limit_s)
        return done.stdout + done.stderr

    def removed(self, server):
        """The records logged as removed, parsed as a zone file."""
        parts = re.findall(f"target {server.name}: (removed|continued): (.*)",
                           "\n".join(self.log.lines))
        text = "".join("\n" * (kind == "removed") + part
                       for kind, part in parts)
        return {servers.canonical(rrset, rdata) for line in text.splitlines()
                for rrset in dns.zonefile.read_rrsets(line, rdclass=None)
                for rdata in rrset}


def target(server, **settings):
    """Returns a target group that has no name, and so is named by address."""
    return {"address": f"{HOST}:{server.port}",
            "tsig": server.keys[0].config(), **settings}


class Rig:
    """The targets, in the list servers, and the control."""

    def __init__(self, stack, directory):
        self.stack, self.directory = stack, directory
        self.servers, self.control = [], None
        self.zones = FORWARD, CHILD, REVERSE4  # of the servers that are added

    def launch(self, kind, name, records):
        server = RIG_CLASSES[kind](self.directory / name, [KEY], self.zones)
        server.name = name
        if records:
            server.load(records)
            server.load(CHILD_STATIC, CHILD)
        return self.stack.enter_context(server)

    def add(self, kind, records=STATIC):
        """A new target. The control starts with the records of the first."""
        self.control = self.control or self.launch("bind", "control", records)
        self.servers.append(
            self.launch(kind, f"{kind}-{len(self.servers) + 1}", records))
        return self.servers[-1]

    def add_pair(self, server_class):
        """Two targets with different keys and an empty zone. The control is of
        the same class, and accepts the very messages that the mux gets."""
        self.control, *self.servers = (
            self.stack.enter_context(
                server_class(self.directory / key.name, [key], [FORWARD]))
            for key in (CLIENT_KEY, random_key("one."), random_key("two.")))
        return self.servers

    @property
    def all_servers(self):
        return [self.control, *self.servers]

    def daemon(self, **settings):
        return self.stack.enter_context(Daemon(self, **settings))

    def default_daemon(self, sync=False, groups=None, keys=CLIENT_KEYS,
                       **settings):
        """A ddns-mux with its default limits and timeouts, and without links.
        Like a server, it has one port for UDP and TCP."""
        if sync:
            settings["sync_zones"] = [FORWARD]
        listen = f"{HOST}:{free_port()}"
        daemon = self.stack.enter_context(mux.Mux(
            groups or [target(server) for server in self.servers], keys,
            listen_udp=listen, listen_tcp=listen, control_socket=True,
            **settings))
        daemon.ctl("wait")
        return daemon

    def ports(self, daemon):
        """Where to send the same input: to the control, and to the mux."""
        return self.control.port, daemon.tcp[1]

    def start(self, *kinds, records=STATIC, **settings):
        """Returns a ddns-mux, and its targets, which are in sync."""
        for kind in kinds:
            self.add(kind, records)
        daemon = self.daemon(**settings)
        daemon.wait()
        return daemon, *self.servers

    def quick_start(self, *kinds, records=STATIC, **settings):
        """start() with README's settings, and so with the first server as the
        source of edits."""
        for kind in kinds:
            self.add(kind, records)
        return self.start(**{**QUICK_START, **settings},
                          sync_edits_from=self.servers[0].name)

    def edit(self, source, *lines, zone=FORWARD):
        """An edit by hand that is expected to reach all servers."""
        for server in source, self.control:
            server.edit(*lines, zone=zone)

    def converge(self, *daemons, zone=FORWARD):
        """All targets get the control's data before any command is run."""
        expected = data(self.control, zone)
        # One target may have to wait until a pass has repaired another.
        eventually(lambda: {(server.name, line) for server in self.servers
                            for line in data(server, zone) ^ expected}, set())
        self.verify(*daemons, zone=zone)

    def verify(self, *daemons, zone=FORWARD):
        """When "wait" has succeeded, all targets have the control's data."""
        for daemon in daemons:
            daemon.wait()
        expected = data(self.control, zone)
        for server in self.servers:
            found = data(server, zone)
            assert found == expected, (
                f"{server.name} is missing {sorted(expected - found)[:20]} "
                f"and has {sorted(found - expected)[:20]}")

    def assert_like_control(self, daemon):
        """The targets have the control's data at once, and were never down."""
        def has_no_key_error():
            status = json.loads(daemon.ctl("status", "--json", status=None))
            return all(key["state"] == "OK" for key in status["keys"])

        for server in self.servers:
            assert data(server) == data(self.control)
        daemon.ctl("wait")
        # The update that clears an error may be reported 0.1 s later.
        wait_for(has_no_key_error, "the status shows an error of a key")
        daemon.ctl("status")
        assert not daemon.log.find(r"target .*\bdown\b")

    def assert_writes_end(self, *daemons):
        """The muxes may change the zone for some turns, and then no more."""
        def compare_in_turn(turns):
            for daemon in daemons * turns:
                daemon.run_pass()
        compare_in_turn(FLAG_REMOVALS + 1)
        with self.unchanged(serial):
            compare_in_turn(2)

    @contextlib.contextmanager
    def unchanged(self, observe=data):
        before = list(map(observe, self.servers))
        yield
        for server, old in zip(self.servers, before):
            new = observe(server)
            assert new == old, (
                server.name, new ^ old if isinstance(old, set) else (old, new))
