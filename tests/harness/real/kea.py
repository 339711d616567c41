# SPDX-License-Identifier: ISC
"""kea-dhcp-ddns, its updates, and the records that they leave for a lease."""
import base64
import functools
import hashlib
import json
import os
import re
import socket
import struct
import subprocess
from pathlib import Path
from typing import NamedTuple

import dns.name
import dns.reversename

from harness.host.files import find_program, unconfined, write_secret
from harness.real import FORWARD, HOST, ZONES
from harness.real.keys import key_text
from harness.real.server import START_TIMEOUT, Server
from harness.wait import wait_for

LEASE_TTL = 1200

# Before 2.6, Kea has only the first two, and selects them with a boolean.
CONFLICT_MODES = ("check-with-dhcid", "no-check-with-dhcid",
                  "check-exists-with-dhcid", "no-check-without-dhcid")


def dhcid(client, fqdn):
    """RFC 4701's digest for a client identifier and a name, as hex."""
    name = dns.name.from_text(fqdn).canonicalize().to_wire()
    digest = hashlib.sha256(client.encode() + name)
    return "000101" + digest.hexdigest().upper()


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


def conflict_modes():
    """Those that the installed Kea has."""
    return CONFLICT_MODES if kea_version() >= (2, 6) else CONFLICT_MODES[:2]


def kea_reads_secret_files():
    return kea_version() >= (2, 6)


def kea_secret(secret, path, write):
    """Returns the setting for a key's secret that the installed Kea accepts.
    If that names a file, write(path, secret) creates it."""
    if not kea_reads_secret_files():
        return {"secret": secret}
    write(path, secret)
    return {"secret-file": str(path)}


class Outcome(NamedTuple):
    """D2's result for one request."""

    result: str  # for example ADD_SUCCEEDED
    log: str     # all of its log since the request was sent


class KeaD2(Server):
    """kea-dhcp-ddns, which sends its updates to one address and port."""

    RESULT = re.compile(r"DHCP_DDNS_((?:ADD|REMOVE)_(?:SUCCEEDED|FAILED))"
                        r" DHCP_DDNS Request ID ([0-9A-F]+)")
    DEBUG_LEVEL = 0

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
                "debuglevel": self.DEBUG_LEVEL,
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


# Kea's updates (RFC 4703)


def dhcid_text(client, fqdn=FORWARD):
    """The type and the RDATA of the DHCID record, as in a zone file."""
    digest = bytes.fromhex(dhcid(client, fqdn))
    return "DHCID " + base64.b64encode(digest).decode()


def claim(name, client, address="192.0.2.100"):
    return (f"nxdomain {name}", f"add {name} 600 A {address}",
            f"add {name} 600 {dhcid_text(client)}")


def renew(name, client, address="192.0.2.101"):
    return (f"yxdomain {name}", f"yxrrset {name} {dhcid_text(client)}",
            f"delete {name} A", f"add {name} 600 A {address}")


def release(name, client):
    """Simpler than Kea's removal, which has two steps."""
    return f"yxrrset {name} {dhcid_text(client)}", f"delete {name}"


def leases(count):
    """Lines of a zone file for h0, h1, ..., each named after its client."""
    return "".join(f"h{n} 600 A 192.0.2.100\nh{n} 600 {dhcid_text(f'h{n}')}\n"
                   for n in range(count))


# The records of a lease, as transfer() returns them


def dhcid_record(owner, client, fqdn):
    return f"{owner} {LEASE_TTL} {dhcid_text(client, fqdn)}"


def forward_records(client, fqdn, *addresses):
    """Returns the forward records of a lease."""
    lines = {dhcid_record(fqdn, client, fqdn)}
    for address in addresses:
        kind = "AAAA" if ":" in address else "A"
        lines.add(f"{fqdn} {LEASE_TTL} {kind} {address}")
    return lines


def reverse_records(client, fqdn, *addresses):
    """Returns the reverse records of a lease."""
    lines = set()
    for address in addresses:
        owner = dns.reversename.from_address(address).to_text()
        lines |= {f"{owner} {LEASE_TTL} PTR {fqdn}",
                  dhcid_record(owner, client, fqdn)}
    return lines


def lease_records(client, fqdn, *addresses):
    return (forward_records(client, fqdn, *addresses)
            | reverse_records(client, fqdn, *addresses))
