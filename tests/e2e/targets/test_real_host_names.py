# SPDX-License-Identifier: ISC
"""A real server is replaced by an empty one behind the same host name."""
import json

import dns.query
import dns.tsig

from harness import mux
from harness.host.namespace import free_port
from harness.mux.names import Names
from harness.real import FORWARD, HOST
from harness.real.keys import CLIENT_KEY
from harness.real.link import Link
from harness.real.messages import send_update
from harness.real.zones import data
from harness.wait import eventually, wait_for


def test_replaced_server_is_found_and_filled(rig, stack, tmp_path):
    kept, old, new = rig.add("bind"), rig.add("knot"), rig.add("pdns", "")
    port = free_port()
    old_link = stack.enter_context(Link(old, ("127.0.0.2", port)))
    new_link = stack.enter_context(Link(new, ("127.0.0.3", port)))
    names = Names(tmp_path)
    names.set(ns1=HOST, ns2="127.0.0.2")
    daemon = stack.enter_context(names.mux(
        [kept.as_target("one", address=f"ns1:{kept.port}"),
         old.as_target("two", address=f"ns2:{port}", transport="tcp")],
        [CLIENT_KEY], sync_zones=[FORWARD], require_confirmation="available"))

    def update(name):
        assert send_update(daemon.tcp[1], CLIENT_KEY,
                           [f"add {name} 60 A 192.0.2.1"]) == "NOERROR"

    def compare():
        return names.run(mux.CTL, "-f", daemon.file, "compare")

    daemon.ctl("wait", "--timeout", "55")
    update("before")
    eventually(lambda: data(old), data(kept))

    names.set(ns1=HOST)
    old_link.cut()
    daemon.wait_log("target two: cannot resolve ns2")
    update("meanwhile")
    done = compare()
    assert done.returncode == 2 and "cannot resolve ns2" in done.stderr, done

    # The old server's verification does not count for the new one.
    new_link.transfer_gate.clear()
    names.set(ns1=HOST, ns2="127.0.0.3")
    wait_for(lambda: new_link.transfers, "no comparison")
    report = json.loads(daemon.ctl("status", "--json", status=1))
    zone, = (row for row in report["zones"] if row["target"] == "two")
    assert zone["state"] != "in sync" and not zone["verified_at"]
    new_link.transfer_gate.set()
    daemon.ctl("wait", "--timeout", "55")
    assert data(new) == data(kept) != data(old)
    update("after")
    eventually(lambda: data(new), data(kept))

    # Nothing listens on the first address.
    names.set(ns1=HOST, ns2="::1 127.0.0.3")
    assert compare().returncode == 0

    # Only the new server is left to serve a client's transfer.
    kept.stop()
    messages = dns.query.xfr(
        HOST, FORWARD, port=daemon.tcp[1], lifetime=mux.START_LIMIT,
        keyring=dns.tsig.Key(CLIENT_KEY.name, CLIENT_KEY.secret))
    assert "meanwhile" in {str(rrset.name) for message in messages
                           for rrset in message.answer}
