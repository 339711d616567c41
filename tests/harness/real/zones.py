# SPDX-License-Identifier: ISC
"""The records with which servers start, and reading those that they have."""
import dns.query
import dns.rdatatype

from harness.real import FORWARD, HOST
from harness.real.messages import lookup

NAME_SERVER = "ns.example.net."  # out of zone, so it needs no glue
SOA_RDATA = f"{NAME_SERVER} hostmaster.example.net. 1 3600 600 604800 60"
DNSSEC_TYPES = {"RRSIG", "NSEC", "NSEC3", "NSEC3PARAM", "DNSKEY", "CDS",
                "CDNSKEY", "TYPE65534"}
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
# (name, type, data) for the types that operators use, with awkward data.
EVERY_TYPE = [
    ("t-a", "A", "192.0.2.9"),
    ("t-aaaa", "AAAA", "2001:db8::9"),
    ("t-cname", "CNAME", "www"),
    ("t-ptr", "PTR", "www.example.net."),
    ("t-mx", "MX", "10 mail"),
    ("t-null-mx", "MX", "0 ."),
    ("t-spf", "TXT", '"v=spf1 mx -all"'),
    ("t-dkim", "TXT", f'"v=DKIM1; k=rsa; p={"k" * 200}" "{"e" * 255}"'),
    ("t-octets", "TXT", r'"caf\195\169 (it\039s) \036HOME"'),
    ("_t._tcp", "SRV", "0 5 389 www.example.org."),
    ("t-caa", "CAA", '0 issue "ca.example.net; account=1"'),
    ("t-no-caa", "CAA", '128 issuewild ";"'),
    ("_443._tcp.t", "TLSA", f"3 1 1 {'ab' * 32}"),
    ("t-sshfp", "SSHFP", f"4 2 {'cd' * 32}"),
    ("t-https", "HTTPS", '1 . alpn="h2,h3" no-default-alpn port=8443 '
     'ipv4hint=192.0.2.1 ech=AEX+DQ== ipv6hint=2001:db8::1 mandatory=port'),
    ("t-alias", "HTTPS", "0 cdn.example.net."),
    ("_dns.t", "SVCB", "1 doh.example.net. alpn=h2 key7=/dns-query{?dns}"),
    ("t-ns", "NS", "ns.example.net."),
]
CHILD_STATIC = "ns A 192.0.2.153\nbench A 192.0.2.154\n"


def zone_at_start(zone):
    """Returns the initial records of a zone."""
    return {f"{zone} 3600 NS {NAME_SERVER}"}


def zone_file(zone):
    return (f"$ORIGIN {zone}\n$TTL 3600\n@ SOA {SOA_RDATA}\n"
            f"@ NS {NAME_SERVER}\n")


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


def data(server, zone=FORWARD):
    """The zone without the records of signers and of ddns-mux."""
    return {line for line in server.axfr(zone)
            if "_ddns-mux." not in line.split()[0]
            and line.split()[2] not in DNSSEC_TYPES}


def serial(server):
    return lookup(server.port, "@", "SOA").answer[0][0].serial
