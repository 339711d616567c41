# SPDX-License-Identifier: ISC
"""The kinds of update that kea-dhcp-ddns sends, and an independent
implementation of the rule that aggregates the targets' RCODEs."""
import itertools

import wire
from wire import (A, AAAA, ANY, DHCID, IN, NONE, NOERROR, NXDOMAIN, NXRRSET,
                  PTR, SERVFAIL, TXT, YXDOMAIN, YXRRSET, rr)

OWN_ID = bytes(range(35))
FORWARD, REVERSE = "example.test", "2.0.192.in-addr.arpa"
HOST = "h1." + FORWARD
POINTER = "1." + REVERSE
ADDRESS = bytes([192, 0, 2, 1])

IN_USE = rr(HOST, ANY, ANY, 0)
NOT_IN_USE = rr(HOST, ANY, NONE, 0)
HAS_ID = rr(HOST, DHCID, IN, 0, OWN_ID)
HAS_ANY_ID = rr(HOST, DHCID, ANY, 0)
NO_ADDRESSES = [rr(HOST, A, NONE, 0), rr(HOST, AAAA, NONE, 0)]
HAS_POINTER = rr(POINTER, PTR, IN, 0, wire.name(HOST))
PLUS = [rr(HOST, A, IN, 60, ADDRESS), rr(HOST, DHCID, IN, 60, OWN_ID)]
MINUS_RRSETS = [rr(HOST, A, ANY, 0), rr(HOST, DHCID, ANY, 0)]

# kind: zone, prerequisites, updates
SHAPES = {
    "add": (FORWARD, [NOT_IN_USE], PLUS),
    "replace": (FORWARD, [IN_USE, HAS_ID], [MINUS_RRSETS[0], PLUS[0]]),
    "replace-exists": (FORWARD, [HAS_ANY_ID], MINUS_RRSETS + PLUS),
    "remove-1": (FORWARD, [HAS_ID], [rr(HOST, A, NONE, 0, ADDRESS)]),
    "remove-1-exists": (FORWARD, [HAS_ANY_ID],
                        [rr(HOST, A, NONE, 0, ADDRESS)]),
    "remove-2": (FORWARD, [HAS_ID, *NO_ADDRESSES], [rr(HOST, ANY, ANY, 0)]),
    "remove-2-exists": (FORWARD, NO_ADDRESSES, [MINUS_RRSETS[1]]),
    "reverse-remove": (REVERSE, [HAS_POINTER], [rr(POINTER, ANY, ANY, 0)]),
    "other": (FORWARD, [rr(HOST, TXT, ANY, 0), rr(HOST, AAAA, NONE, 0)],
              PLUS),
    "simple-add": (FORWARD, [], MINUS_RRSETS + PLUS),
    "simple-remove": (FORWARD, [], MINUS_RRSETS),
    "reverse-replace": (REVERSE, [], [
        rr(POINTER, PTR, ANY, 0), rr(POINTER, DHCID, ANY, 0),
        rr(POINTER, PTR, IN, 60, wire.name(HOST)),
        rr(POINTER, DHCID, IN, 60, OWN_ID)]),
}
_REPLACE = [NXRRSET, NXDOMAIN, NOERROR]
_REMOVE_1 = [NOERROR, NXRRSET]
_REMOVE_2 = [NOERROR, NXRRSET, YXRRSET]
PRECEDENCE = {
    "add": [YXDOMAIN, NOERROR],
    "replace": _REPLACE, "replace-exists": _REPLACE,
    "remove-1": _REMOVE_1, "remove-1-exists": _REMOVE_1,
    "remove-2": _REMOVE_2, "remove-2-exists": _REMOVE_2,
    "reverse-remove": _REMOVE_1,
}
PREREQ_RCODES = {NXDOMAIN, YXDOMAIN, YXRRSET, NXRRSET}
FAILED = "failed"


def request(kind):
    zone, prereqs, updates = SHAPES[kind]
    return wire.sign(wire.message(zone=zone, prereqs=prereqs,
                                  updates=updates))


_labels = (f"n{i}".encode() for i in itertools.count())


def fresh(kind):
    """Returns an update of unused names, which waits for no other update."""
    zone, *sections = SHAPES[kind]
    label = next(_labels)
    label = bytes([len(label)]) + label
    prereqs, updates = ([label + r[r[0] + 1:] for r in records]
                        for records in sections)
    return wire.sign(wire.message(zone=zone, prereqs=prereqs,
                                  updates=updates))


def classify(kind, outcome):
    if outcome in (FAILED, SERVFAIL) or 11 <= outcome <= 15:
        return "failed"
    if outcome == NOERROR:
        return "confirming"
    if outcome in PREREQ_RCODES and SHAPES[kind][1]:
        return "confirming"
    return "refused"


def best(kind, confirming):
    """Selects an RCODE by the kind's precedence. For other kinds, the first
    failed prerequisite in configuration order wins."""
    order = PRECEDENCE.get(kind)
    if order is None:
        order = [code for code in confirming
                 if code in PREREQ_RCODES] + [NOERROR]
    code = next(code for code in order if code in confirming)
    # Every Kea version continues after NXRRSET.
    return NXRRSET if (order, code) == (_REMOVE_2, YXRRSET) else code


def aggregate(kind, outcomes, need, unconfirmed):
    """Returns the expected RCODE, or None for no response."""
    classes = [classify(kind, o) for o in outcomes]
    confirming = [o for o, c in zip(outcomes, classes) if c == "confirming"]
    if len(confirming) >= need:
        return best(kind, confirming)
    if len(outcomes) - classes.count("refused") < need:
        return outcomes[classes.index("refused")]
    return SERVFAIL if unconfirmed == "servfail" else None
