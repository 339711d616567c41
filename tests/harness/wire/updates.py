# SPDX-License-Identifier: ISC
"""Signed updates for the tests in which their records hardly matter."""
import itertools

from harness import wire
from harness.wire import ANY, address, golden, message, rr, sign

H1 = "h1." + wire.ZONE
_owners = (f"n{i}" for i in itertools.count())


def update(owner=None, prereqs=(), ident=None, **overrides):
    """Returns an update, by default of a new name, so it waits for no other."""
    owner = owner or next(_owners)
    return sign(golden(ident=ident, prereqs=prereqs,
                       updates=[address(f"{owner}.{wire.ZONE}")]), **overrides)


def conditional_update(ident=None, **overrides):
    """Returns an update with a prerequisite, for which any RCODE is valid."""
    owner = next(_owners)
    return update(owner, [rr(f"{owner}.{wire.ZONE}", ANY, ANY, 0)], ident,
                  **overrides)


def numbered(number, *labels):
    """An update of these names, recognisable by numbers()."""
    return sign(message(ident=number, updates=[
        address(f"{label}.{wire.ZONE}", number) for label in labels]))


def numbers(requests):
    return [r.msg.updates[0].rdata[-1] for r in requests]


def in_several_zones():
    """Updates of enough zones that each of two workers owns some."""
    return [sign(message(ident=i, zone=f"z{i}.test",
                         updates=[address(f"h.z{i}.test")])) for i in range(8)]
