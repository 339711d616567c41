# SPDX-License-Identifier: ISC
"""Builds and sends updates and queries with dnspython."""
import dns.message
import dns.name
import dns.query
import dns.rcode
import dns.tsig
import dns.update

from harness.real import FORWARD, HOST
from harness.real.keys import CLIENT_KEY
from harness.wait import TIMEOUT_S
from harness.wire import next_ident

# For updates that cost PowerDNS a second or two of CPU time, which can take far
# longer than the default timeout on a loaded host.
SLOW_MS = 60000


def signed(message, key=CLIENT_KEY):
    message.use_tsig(dns.tsig.Key(key.name, key.secret, key.algorithm))
    return message


def add(*hosts, zone=FORWARD, key=CLIENT_KEY):
    message = signed(dns.update.Update(zone, id=next_ident()), key)
    for host in hosts:
        message.add(host, 300, "A", "192.0.2.1")
    return message


def query(name=FORWARD, kind="SOA", key=CLIENT_KEY):
    return signed(dns.message.make_query(name, kind), key)


def response_to(port, message, by="tcp"):
    return getattr(dns.query, by)(message, HOST, SLOW_MS / 1000, port)


def send(port, message, by="tcp"):
    return dns.rcode.to_text(response_to(port, message, by).rcode())


def rcode_of(response):
    return dns.rcode.to_text(response[3] & 15)


def hosts(count, prefix="h"):
    return [f"{prefix}{i}" for i in range(count)]


def make_update(key, lines, zone=FORWARD):
    """A signed UPDATE. Lines are those of nsupdate without "update" and
    "prereq", and names are relative to the zone unless they end in a dot:
    "add www 60 A 192.0.2.1", "delete www [A [192.0.2.1]]", "nxdomain www",
    "yxdomain www", "nxrrset www A", "yxrrset www A [192.0.2.1]"."""
    update = dns.update.UpdateMessage(zone, id=next_ident())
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


def absolute(name):
    return dns.name.from_text(name, dns.name.from_text(FORWARD))


def lookup(port, name, rtype, key=None):
    """The response to a query for a name relative to the zone."""
    query = dns.message.make_query(absolute(name), rtype)
    if key:
        query.use_tsig(dns.tsig.Key(key.name, key.secret))
    return dns.query.tcp(query, HOST, port=port, timeout=TIMEOUT_S)


def values(response):
    return sorted(str(rdata) for rrset in response.answer for rdata in rrset)
