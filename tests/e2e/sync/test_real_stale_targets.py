# SPDX-License-Identifier: ISC
"""A real server that lacks an update neither decides the next one nor serves
clients (doc/design/SYNC.md 2, rule 3)."""
from harness.real.kea import claim, renew
from harness.real.messages import values
from harness.wait import eventually


def test_wiped_target_decides_nothing_while_the_other_is_down(rig):
    daemon, holder, wiped = rig.start("pdns", "bind", client_deadline_ms=400,
                                      timeout_ms=2000)
    with daemon.without(holder):
        wiped.wipe()
        daemon.wait_state(wiped, "behind")
        assert daemon.send(*claim("www", "non-owner")) == "SERVFAIL"
        daemon.reload()
        assert daemon.send(*claim("www", "non-owner")) == "SERVFAIL"
    rig.converge(daemon)


def test_stale_target_cannot_give_an_acknowledged_name_away(rig):
    daemon, holder, stale = rig.start("pdns", "bind", client_deadline_ms=400)
    with daemon.without_hints(stale):
        daemon.update(*claim("laptop", "one"))
        holder.stop()
    eventually(lambda: daemon.send("yxdomain www"), "NOERROR")
    assert daemon.send(*claim("laptop", "two")) == "SERVFAIL"
    daemon.reload()
    assert daemon.send(*claim("laptop", "two")) == "SERVFAIL"
    holder.start()
    rig.converge(daemon)


def test_stale_target_serves_no_client_and_delays_no_update(rig):
    daemon, stale, _ = rig.start("pdns", "bind")
    link = daemon.links[stale]
    link.transfer_gate.clear()
    transfers = link.transfers
    with daemon.without_hints(stale):
        daemon.update(*claim("laptop", "one"))
        assert daemon.status(stale)["state"] != "in sync"
    eventually(lambda: link.transfers > transfers, True)

    # The target is up, and the pass cannot end.
    daemon.update(*renew("laptop", "one", "192.0.2.7"))
    for _ in range(10):
        assert values(daemon.lookup("laptop", "A")) == ["192.0.2.7"]
    assert "laptop" in daemon.transfer()
    daemon.ctl("status", status=1)
    link.transfer_gate.set()
    rig.converge(daemon)
    daemon.ctl("status")
