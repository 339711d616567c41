# SPDX-License-Identifier: ISC
"""Clients: UDP, TCP, TSIG, ACLs, replays and floods."""
