# SPDX-License-Identifier: ISC
"""Sites that work before ddns-mux arrives, for doc/ADOPTING.md.

Kea and the client web update ns1, each with its own key. ns2 is the second
server. ns3 stays a secondary; it is always Knot, and accepts only a signed
NOTIFY. All three also have a zone that ddns-mux does not manage.

ns1 limits Kea's key to the types of IPv4 leases, and denies it the name wpad.
PowerDNS does so only after add_lua_policy()."""
import base64
import itertools
import json
import re
from concurrent.futures import ThreadPoolExecutor

from harness import wire
from harness.guides.guide_site import (ADDRESSES, D2, D2_CONF, EMPTY_ZONE,
                                       GUIDE_ZONES)
from harness.guides.hosts import LIMIT
from harness.real.kea import kea_secret
from harness.wait import wait_for
from harness.wire.client import Tcp

OTHER_ZONE = "example.com"
ALL_ZONES = (*GUIDE_ZONES, OTHER_ZONE)
SITE_KEYS = {name: wire.Key(f"{name}.", f"the secret of the key named {name}!!"
                            .encode()) for name in ("dhcp", "web", "transfer")}
SECRETS = {name: key.config()["key"] for name, key in SITE_KEYS.items()}
NS1, NS2, NS3 = (ADDRESSES[name] for name in ("ns1", "ns2", "ns3"))
DNS_PORT = 53
CONNECTIONS = 8  # at a time, because Knot can delay each update by a second
OLD_LEASES = 3
RESERVED = "wpad.example.org."
SECRET_FILE = "/etc/kea/dhcp.secret"
KEA_TIMEOUT_MS = 5400  # as exported after guide_site.with_long_timeouts()

# What a server is before the guide is followed.
PRIMARY, SECONDARY, NEW, DRIFTED = "primary", "secondary", "new", "drifted"
ROLE_RECORDS = {PRIMARY: "www 3600 A 192.0.2.80\n@ 3600 MX 10 www\n", NEW: "",
                DRIFTED: "www 3600 A 192.0.2.81\nplotter 3600 A 192.0.2.8\n"
                         "retired 3600 A 192.0.2.9\n"}


def write_zones(host, role, directory):
    for zone in ALL_ZONES if role != SECONDARY else ():
        host.write(f"{directory}/{zone}.zone", EMPTY_ZONE
                   + ("" if zone.endswith("arpa") else ROLE_RECORDS[role]))


def start_powerdns(host, role):
    settings = ["gsqlite3-dnssec=yes"]
    commands = [f"import-tsig-key {name} hmac-sha256 {secret}"
                for name, secret in SECRETS.items()]
    commands += [f"delete-zone {zone}" for zone in GUIDE_ZONES]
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
        for zone in GUIDE_ZONES:
            commands += [f"set-meta {zone} TSIG-ALLOW-DNSUPDATE dhcp web",
                         f"set-meta {zone} NOTIFY-DNSUPDATE 1",
                         f"set-meta {zone} ALLOW-DNSUPDATE-FROM 192.0.2.0/24"]
    else:
        settings += ["secondary=yes", "xfr-cycle-interval=1"]
    host.write("/etc/powerdns/pdns.d/site.conf", "\n".join(settings))
    host.run(" && ".join(f"pdnsutil {command}" for command in commands))
    host.start("pdns")


def freeze_serials(host):
    """Makes updates leave the serials of PowerDNS as they are."""
    for zone in GUIDE_ZONES:
        host.run(f"pdnsutil set-meta {zone} SOA-EDIT-DNSUPDATE SOA-EDIT && "
                 f"pdnsutil set-meta {zone} SOA-EDIT NONE")
    host.restart("pdns")


LUA_FILE = "/etc/powerdns/policy.lua"
# PowerDNS responds with NOERROR if the policy returns false. rights() needs an
# error, and gets it from the assertions.
LUA_ZONE_CHECK = f'assert(input:getZoneName():toString() ~= "{OTHER_ZONE}.")'
LUA_POLICY = f"""unlimited = {{ ["web."] = true }}
types = {{ [pdns.A] = true, [pdns.PTR] = true, [pdns.DHCID] = true,
          [pdns.ANY] = true }}
function updatepolicy(input)
    local key = input:getTsigName():toString()
    {LUA_ZONE_CHECK}
    assert(unlimited[key] or key == "dhcp.")
    return unlimited[key] or (types[input:getQType()] == true and
                              input:getQName():toString() ~= "{RESERVED}")
end
"""


def add_lua_policy(host):
    """The policy takes the place of the zones' permissions for updates."""
    host.write(LUA_FILE, LUA_POLICY)
    host.write("/etc/powerdns/pdns.d/policy.conf",
               f"lua-dnsupdate-policy-script={LUA_FILE}")
    host.restart("pdns")


BIND_UPDATES = dict(zip(ALL_ZONES, (
    f"update-policy {{ deny dhcp name {RESERVED} ANY; "
    "grant dhcp zonesub A DHCID; grant web zonesub ANY; };",
    "allow-update { key dhcp; };",
    "update-policy { grant web zonesub TXT; };")))
BIND_SECONDARY = f"type secondary; primaries {{ {NS1} key transfer; }};"


def start_bind(host, role):
    host.write("/etc/bind/named.conf.options", """options {
        directory "/var/lib/bind"; recursion no; dnssec-validation no;
        key-directory "/var/cache/bind"; max-ixfr-ratio unlimited;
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
KNOT_RULES = f"""acl:
  - id: web
    key: web
    action: update
  - id: wpad
    key: dhcp
    action: update
    update-owner: name
    update-owner-name: {RESERVED}
    deny: on
  - id: dhcp
    key: dhcp
    action: update
    update-type: [ A, PTR, DHCID, ANY ]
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
        text += "    acl: [ web, wpad, dhcp ]\n    notify: [ ns2, ns3 ]\n"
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
        "dns-servers": [{"ip-address": NS1}]}]} for zone in GUIDE_ZONES)
    host.write(D2_CONF, json.dumps({"DhcpDdns": {
        "dns-server-timeout": KEA_TIMEOUT_MS,
        "tsig-keys": [{"name": "dhcp", "algorithm": "HMAC-SHA256",
                       **kea_secret(SECRETS["dhcp"], SECRET_FILE, host.write)}],
        "forward-ddns": forward, "reverse-ddns": reverse,
        "loggers": [{"name": "kea-dhcp-ddns", "severity": "INFO",
                     "output_options": [{"output": "stdout"}]}]}}))
    host.start(D2)


def populate(site, program, second_role, prepare=None):
    """Starts the servers and Kea, and registers some leases. prepare(host)
    changes ns1 before that."""
    hosts = [site.host(name, like) for name, like in (
        ("ns1", program), ("ns2", program), ("ns3", "knot"))]
    first, second, third = hosts
    START[program](first, PRIMARY)
    if prepare:
        prepare(first)
    start_kea(site.kea)
    for _ in range(OLD_LEASES):
        assert site.lease() == "ADD_SUCCEEDED"
    START[program](second, second_role)
    start_knot(third, SECONDARY)
    wait_for(lambda: all(records_at(site, host.address, (zone,))
                         for host in hosts for zone in ALL_ZONES),
             "a zone is not loaded", LIMIT)


def records_at(site, address, zones=ALL_ZONES):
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
    deletion = wire.rr(f"absent.{zone}", wire.A, wire.ANY, ttl=0)
    return {"query": wire.message(zone=zone, flags=0),
            "transfer": wire.message(zone=[wire.question(zone, wire.AXFR)],
                                     flags=0),
            "update": wire.message([deletion], zone=zone)}


def is_allowed(address, request):
    with Tcp((address, DNS_PORT)) as client:
        client.send(request)
        return wire.parse(client.receive(LIMIT)).rcode == wire.NOERROR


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


def try_updates(site, key, *changes, server=NS1):
    """Sends each change of example.org as an update of its own. Returns whether
    all have succeeded."""
    lines = " ".join(f"'{change}' send" for change in changes)
    return site.kea.shell(
        f"printf '%s\\n' 'server {server}' 'zone example.org' {lines} | "
        f"nsupdate -v -y hmac-sha256:{key}:{SECRETS[key]}").returncode == 0


SAMPLES = {"A": "192.0.2.9", "AAAA": "2001:db8::9", "TXT": "text",
           "MX": "10 www.example.org.", "NS": "ns.example.net.",
           "CNAME": "www.example.org.", "PTR": "www.example.org."}


def rights_of_kea(site, server, label):
    """Returns the types that Kea's key can add to example.org through a server,
    and RESERVED if a DHCP client gets that name. label makes the names new."""
    wanted = {(f"{label}-{rtype.lower()}.example.org.", rtype)
              for rtype in SAMPLES}
    try_updates(site, "dhcp", *(f"nxdomain {owner}\n"
                                f"add {owner} 60 {rtype} {SAMPLES[rtype]}"
                                for owner, rtype in wanted), server=server)
    site.lease(name=RESERVED)
    found = {(owner, rtype) for owner, rtype, _ in records_at(site, NS1)}
    return ({rtype for _, rtype in wanted & found}
            | {owner for owner, _ in {(RESERVED, "A")} & found})
