# SPDX-License-Identifier: ISC
"""Sites that work before ddns-mux arrives, for doc/ADOPTING.md.

Kea and the client web update ns1, each with its own key. ns2 is the second
server. ns3 stays a secondary; it is always Knot, and accepts only a signed
NOTIFY. All three also have a zone that ddns-mux does not manage."""
import base64
import itertools
import json
import re
from concurrent.futures import ThreadPoolExecutor

import wire
from client import Tcp
from guide_site import ADDRESSES, D2, D2_CONF, EMPTY_ZONE, ZONES
from hosts import LIMIT
from servers import kea_secret, wait_until

OTHER_ZONE = "example.com"
ALL_ZONES = (*ZONES, OTHER_ZONE)
KEYS = {name: wire.Key(f"{name}.", f"the secret of the key named {name}!!"
                       .encode()) for name in ("dhcp", "web", "transfer")}
SECRETS = {name: key.config()["key"] for name, key in KEYS.items()}
NS1, NS2, NS3 = (ADDRESSES[name] for name in ("ns1", "ns2", "ns3"))
DNS_PORT, NOERROR = 53, 0
CONNECTIONS = 8  # at a time, because Knot can delay each update by a second
OLD_LEASES = 3
SECRET_FILE = "/etc/kea/dhcp.secret"
KEA_TIMEOUT_MS = 3400  # as exported after guide_site.with_long_timeouts()

# What a server is before the guide is followed.
PRIMARY, SECONDARY, NEW, DRIFTED = "primary", "secondary", "new", "drifted"
STATIC = {PRIMARY: "www 3600 A 192.0.2.80\n@ 3600 MX 10 www\n", NEW: "",
          DRIFTED: "www 3600 A 192.0.2.81\nplotter 3600 A 192.0.2.8\n"
                   "retired 3600 A 192.0.2.9\n"}


def write_zones(host, role, directory):
    for zone in ALL_ZONES if role != SECONDARY else ():
        host.write(f"{directory}/{zone}.zone", EMPTY_ZONE
                   + ("" if zone.endswith("arpa") else STATIC[role]))


def start_powerdns(host, role):
    settings = ["gsqlite3-dnssec=yes"]
    commands = [f"import-tsig-key {name} hmac-sha256 {secret}"
                for name, secret in SECRETS.items()]
    commands += [f"delete-zone {zone}" for zone in ZONES]
    write_zones(host, role, "/root")
    for zone in ALL_ZONES:
        if role == SECONDARY:
            commands += [f"create-secondary-zone {zone} {NS1}",
                         f"set-meta {zone} AXFR-MASTER-TSIG transfer"]
        else:
            commands += [f"load-zone {zone} {zone}.zone"]
        commands += [f"set-meta {zone} TSIG-ALLOW-AXFR transfer"]
        if role == PRIMARY:
            commands += [f"set-kind {zone} primary"]
    if role == PRIMARY:
        settings += ["primary=yes", "dnsupdate=yes", "only-notify=",
                     f"also-notify={NS2},{NS3}"]
        for zone in ZONES:
            commands += [f"set-meta {zone} TSIG-ALLOW-DNSUPDATE dhcp web",
                         f"set-meta {zone} NOTIFY-DNSUPDATE 1",
                         f"set-meta {zone} ALLOW-DNSUPDATE-FROM 192.0.2.0/24"]
    else:
        settings += ["secondary=yes", "xfr-cycle-interval=1"]
    host.write("/etc/powerdns/pdns.d/site.conf", "\n".join(settings))
    host.run(" && ".join(f"pdnsutil {command}" for command in commands))
    host.start("pdns")


BIND_UPDATES = dict(zip(ALL_ZONES, (
    "allow-update { key dhcp; key web; };",
    "update-policy { grant dhcp zonesub ANY; };",
    "update-policy { grant web zonesub TXT; };")))
BIND_SECONDARY = f"type secondary; primaries {{ {NS1} key transfer; }};"


def start_bind(host, role):
    host.write("/etc/bind/named.conf.options", """options {
        directory "/var/lib/bind"; recursion no; dnssec-validation no;
        notify explicit; notify-delay 0; allow-transfer { key transfer; };
    };""" + "".join(
        f'key {name} {{ algorithm hmac-sha256; secret "{secret}"; }};\n'
        for name, secret in SECRETS.items()))
    text = ""
    for zone in ALL_ZONES:
        text += f'zone "{zone}" {{\nfile "{zone}.zone";\n'
        text += BIND_SECONDARY if role == SECONDARY else "type primary;"
        if role == PRIMARY:
            text += (f"\nalso-notify {{ {NS2} key transfer; {NS3} key "
                     f"transfer; }};\n{BIND_UPDATES[zone]}")
        text += "\n};\n"
    host.write("/etc/bind/named.conf.local", text)
    write_zones(host, role, "/var/lib/bind")
    host.start("named")


KNOT_SECONDARY = "    master: ns1\n"
KNOT_RULES = """acl:
  - id: clients
    key: [ dhcp, web ]
    action: update
  - id: transfer
    key: transfer
    action: [ transfer, notify ]
template:
  - id: default
    acl: transfer
"""


def start_knot(host, role):
    text = "server:\n    listen: 0.0.0.0@53\nkey:\n"
    for name, secret in SECRETS.items():
        text += (f"  - id: {name}\n    algorithm: hmac-sha256\n"
                 f"    secret: {secret}\n")
    text += "remote:\n"
    for name in "ns1", "ns2", "ns3":
        text += (f"  - id: {name}\n    address: {ADDRESSES[name]}\n"
                 "    key: transfer\n")
    text += KNOT_RULES
    if role == PRIMARY:
        text += "    acl: clients\n    notify: [ ns2, ns3 ]\n"
    text += "zone:\n"
    for zone in ALL_ZONES:
        text += f"  - domain: {zone}\n"
        text += KNOT_SECONDARY if role == SECONDARY else ""
    host.write("/etc/knot/knot.conf", text)
    write_zones(host, role, "/var/lib/knot")
    host.start("knot")


START = {"pdns": start_powerdns, "bind": start_bind, "knot": start_knot}


def start_kea(host):
    forward, reverse = ({"ddns-domains": [{
        "name": f"{zone}.", "key-name": "dhcp",
        "dns-servers": [{"ip-address": NS1}]}]} for zone in ZONES)
    host.write(D2_CONF, json.dumps({"DhcpDdns": {
        "dns-server-timeout": KEA_TIMEOUT_MS,
        "tsig-keys": [{"name": "dhcp", "algorithm": "HMAC-SHA256",
                       **kea_secret(SECRETS["dhcp"], SECRET_FILE, host.write)}],
        "forward-ddns": forward, "reverse-ddns": reverse,
        "loggers": [{"name": "kea-dhcp-ddns", "severity": "INFO",
                     "output_options": [{"output": "stdout"}]}]}}))
    host.start(D2)


def populate(site, program, second_role, is_signed=False):
    """Starts the servers and Kea, and registers some leases."""
    hosts = [site.host(name, like) for name, like in (
        ("ns1", program), ("ns2", program), ("ns3", "knot"))]
    first, second, third = hosts
    START[program](first, PRIMARY)
    if is_signed:
        first.run("pdnsutil secure-zone example.org")
        first.restart("pdns")
    start_kea(site.kea)
    for _ in range(OLD_LEASES):
        assert site.lease() == "ADD_SUCCEEDED"
    START[program](second, second_role)
    start_knot(third, SECONDARY)
    wait_until(lambda: all(records(site, host.address, (zone,))
                           for host in hosts for zone in ALL_ZONES),
               LIMIT, "all zones are loaded")


def records(site, address, zones=ALL_ZONES):
    """Returns (owner, type, data) of a server's records, except for those that
    each server generates itself."""
    text = site.kea.shell(
        f"dig -y hmac-sha256:transfer:{SECRETS['transfer']} +noall +answer "
        f"@{address} " + " ".join(f"{zone} AXFR" for zone in zones)).stdout
    return set(re.findall(
        r"(?m)^(\S+)\s+\d+\s+IN\s+(?!SOA|RRSIG|NSEC)(\S+)\s+(.*)", text))


def key_of_mux(site, server):
    """Returns the key that init has generated for a server."""
    return wire.Key(f"ddns-mux-{server}.", base64.b64decode(
        site.secret(f"ddns-mux-{server}.key")))


def requests(zone):
    """Returns a request for each operation. None of them changes the zone."""
    deletion = wire.rr(f"absent.{zone}", wire.TXT, wire.ANY, ttl=0)
    return {"query": wire.message(zone=zone, flags=0),
            "transfer": wire.message(zone=[wire.question(zone, wire.AXFR)],
                                     flags=0),
            "update": wire.message([deletion], zone=zone)}


def is_allowed(address, request):
    with Tcp((address, DNS_PORT)) as client:
        client.send(request)
        return wire.parse(client.receive(LIMIT)).rcode == NOERROR


def rights(site, keys):
    """Returns each (origin, server, key name, zone, operation) that succeeds.
    The key None stands for unsigned requests."""
    results = {}
    for server in "ns1", "ns2":
        for origin in "kea", "web", server:
            address = "127.0.0.1" if origin == server else ADDRESSES[server]
            with (site.host(origin).as_origin(),
                  ThreadPoolExecutor(CONNECTIONS) as pool):
                results |= {
                    (origin, server, key and key.name, zone, operation):
                    pool.submit(is_allowed, address,
                                wire.sign(data, key) if key else data)
                    for key, zone in itertools.product(keys, ALL_ZONES)
                    for operation, data in requests(zone).items()}
    return {right for right, future in results.items() if future.result()}
