# SPDX-License-Identifier: ISC
"""The key of a real kea-dhcp-ddns, and the records that it writes for a
lease."""
import base64

import dns.reversename

from servers import dhcid

LEASE = 1200


def dhcid_record(owner, client, fqdn):
    content = base64.b64encode(bytes.fromhex(dhcid(client, fqdn))).decode()
    return f"{owner} {LEASE} DHCID {content}"


def forward(client, fqdn, *addresses):
    """Returns the forward records of a lease."""
    lines = {dhcid_record(fqdn, client, fqdn)}
    for address in addresses:
        kind = "AAAA" if ":" in address else "A"
        lines.add(f"{fqdn} {LEASE} {kind} {address}")
    return lines


def reverse(client, fqdn, *addresses):
    """Returns the reverse records of a lease."""
    lines = set()
    for address in addresses:
        owner = dns.reversename.from_address(address).to_text()
        lines |= {f"{owner} {LEASE} PTR {fqdn}",
                  dhcid_record(owner, client, fqdn)}
    return lines


def lease(client, fqdn, *addresses):
    return (forward(client, fqdn, *addresses)
            | reverse(client, fqdn, *addresses))
