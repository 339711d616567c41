# SPDX-License-Identifier: ISC
"""Real servers and clients, from the distribution's packages. These are the
addresses and zones that they share."""

HOST = "127.0.0.1"
ADMIN_HOST = "127.0.0.2"  # for a server's HTTP API or control channel
FORWARD = "example.org."
REVERSE4 = "2.0.192.in-addr.arpa."
REVERSE6 = "8.b.d.0.1.0.0.2.ip6.arpa."
ZONES = (FORWARD, REVERSE4, REVERSE6)
CHILD = "lab." + FORWARD  # delegated, and hosted by the same servers
FOREIGN = "example.com."  # the zone of another client
