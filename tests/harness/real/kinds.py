# SPDX-License-Identifier: ISC
"""The kinds of name server, by the names that appear in the IDs of tests."""
import contextlib
import functools

import pytest

from harness.real.bind import Bind, InlineBind, RndcBind, SignedBind
from harness.real.knot import Knot, SignedKnot
from harness.real.powerdns import (ApiPowerDNS, CachingPowerDNS, LmdbPowerDNS,
                                   LongIdlePowerDNS, PowerDNS, SignedPowerDNS,
                                   SqlPowerDNS, TunedPowerDNS)
from harness.real.server import reconfigure
from harness.real.sql import MariaDB, PostgreSQL

# Without caches, and with durable writes.
BASE_CLASSES = {"pdns": PowerDNS, "bind": Bind, "knot": Knot}
KINDS = tuple(BASE_CLASSES)
# For Rig.add(). Sync must cope with the caches of PowerDNS, so they are on.
RIG_CLASSES = {**BASE_CLASSES, "pdns": CachingPowerDNS,
               "tuned-pdns": TunedPowerDNS,
               "signed-pdns": SignedPowerDNS, "signed-bind": SignedBind,
               "inline-bind": InlineBind, "signed-knot": SignedKnot,
               "api-pdns": ApiPowerDNS, "rndc-bind": RndcBind,
               "uncached-pdns": LongIdlePowerDNS}
SIGNERS = {"pdns": SignedPowerDNS, "bind": InlineBind, "knot": SignedKnot}


@contextlib.contextmanager
def powerdns_backends():
    """Adds the backends to the rig's kinds of server. A database server is
    started when a test first needs it."""
    with contextlib.ExitStack() as stack, \
            pytest.MonkeyPatch.context() as patch:
        running = functools.cache(lambda dbms: stack.enter_context(dbms()))
        for dbms in PostgreSQL, MariaDB:
            def make(*args, dbms=dbms, **kwargs):
                return SqlPowerDNS(running(dbms), *args, **kwargs)
            patch.setitem(RIG_CLASSES, dbms.BACKEND, make)
            patch.setitem(RIG_CLASSES, f"tuned-{dbms.BACKEND}",
                          functools.partial(make, is_tuned=True))
        patch.setitem(RIG_CLASSES, "lmdb", LmdbPowerDNS)
        yield


def restrict_types(server, *types, stamps=True):
    """Sets an update policy on BIND or Knot."""
    if isinstance(server, Knot):
        allowed = ", ".join(types + ("CNAME", "TXT") * stamps)
        rule = "action: [update, transfer]"
        reconfigure(server, rule, f"{rule}\n    update-type: [{allowed}]")
    else:
        grants = (f"grant mux zonesub {' '.join(types)};" +
                  "grant mux subdomain _ddns-mux.{zone} TXT CNAME;" * stamps)
        reconfigure(server, "allow-update {{ {keys} }}",
                    "update-policy {{ " + grants + " }}")
