# SPDX-License-Identifier: ISC
"""The command "leases" on the hosts of a Kea pair."""
import pytest

from harness.host.namespace import free_port
from harness.mux.control_client import ctl_json
from harness.real import HOST
from harness.real.dhcp_site import (AGE_ERROR_S, BLOCKED, DhcpSite, Kea4, hook,
                                    listed, next_second)
from harness.wait import eventually, wait_for

HA_DELAY_MS = 5000
UNACKED_MAX = 10  # Kea's default for max-unacked-clients
PARTNERS = {"hot-standby": "standby", "load-balancing": "secondary"}


@pytest.fixture(name="dhcp")
def fixture_dhcp(rig):
    return DhcpSite(rig)


def join_pair(kea, role, ports, delay_ms, unacked_max=0, **settings):
    """ports has those of the primary and its partner. After delay_ms without
    its partner, a server enters partner-down. A standby also waits until more
    than unacked_max clients have got no response, unless that is 0."""
    settings = {"mode": "hot-standby"} | settings
    roles = "primary", PARTNERS[settings["mode"]]
    peers = [{"name": name, "role": name, "url": f"http://{HOST}:{port}"}
             for name, port in zip(roles, ports)]
    threads = {"enable-multi-threading": True}
    kea.conf["multi-threading"] = threads
    kea.conf["hooks-libraries"].append(hook("ha", **{"high-availability": [{
        "this-server-name": role, "peers": peers, **settings,
        "heartbeat-delay": 1000, "max-response-delay": delay_ms,
        "max-unacked-clients": unacked_max,
        "multi-threading": threads | {"http-dedicated-listener": True}}]}))
    kea.start()


def wait_ha(kea, state):
    eventually(lambda: kea.call("ha-heartbeat")["state"], state)


@pytest.mark.parametrize("state, delay_ms, status", [
    ("waiting", 60000, 2), ("partner-down", 2000, 2),
    ("hot-standby", 60000, 0)])
def test_standby_with_an_old_lease_file(dhcp, state, delay_ms, status):
    """In its file, one lease has ended, and another has a previous owner."""
    primary, standby = dhcp.keas.pop(), dhcp.add_kea(Kea4)
    standby.stop()
    primary.join("returned", 100)
    primary.join("previous", 101)
    primary.expire(100)
    standby.lease_file.write_bytes(primary.lease_file.read_bytes())
    next_second()
    primary.expire(101)
    primary.join("returned", 100)
    primary.join("current", 101)
    primary.stop()
    ports = free_port(), free_port()
    join_pair(standby, "standby", ports, delay_ms)
    if state == "hot-standby":
        join_pair(primary, "primary", ports, delay_ms)
    wait_ha(standby, state)
    output = dhcp.assert_no_repair("--force", status=status)
    assert (state if status else "nothing done") in output
    if state == "hot-standby":
        assert not listed(dhcp.run())


def test_standby_that_is_cut_off_deletes_nothing(dhcp):
    """The link is cut by moving the primary to other ports."""
    def restart_primary(primary_ports):
        primary.stop()
        primary.conf["hooks-libraries"] = [hook("lease_cmds")]
        join_pair(primary, "primary", primary_ports, HA_DELAY_MS, UNACKED_MAX)
    primary, standby = dhcp.keas.pop(), dhcp.add_kea(Kea4)
    ports = free_port(), free_port()
    primary.join("returned", 100)
    primary.join("renamed", 101)
    primary.expire(100)
    standby.stop()
    restart_primary(ports)
    join_pair(standby, "standby", ports, HA_DELAY_MS, UNACKED_MAX)
    wait_ha(standby, "hot-standby")

    restart_primary((free_port(), free_port()))
    wait_ha(primary, "partner-down")
    primary.join("returned", 100)
    primary.join("renamed", 101, b"new")
    assert "nothing done" in dhcp.assert_no_repair()
    dhcp.run(status=2)
    wait_ha(standby, "hot-standby")

    # The standby never returns (doc/LEASES.md 4).
    standby.stop()
    dhcp.keas = [primary]
    with dhcp.outage():
        primary.join("lost", 102)
    dhcp.assert_no_repair(status=2)
    with primary.stopped():
        primary.conf["hooks-libraries"] = [hook("lease_cmds")]
    assert listed(dhcp.repair()) == {"missing lost 102"}
    dhcp.assert_like_control()


def start_unlinked_pair(dhcp, mode):
    """Returns the primary, and its partner, on which the repair runs. The
    primary serves all clients, but sends no leases. So it is for up to a minute
    after their link has failed, before the partner notices."""
    primary, partner = dhcp.keas.pop(), dhcp.add_kea(Kea4)
    ports = free_port(), free_port()
    for kea, role in (primary, "primary"), (partner, PARTNERS[mode]):
        kea.stop()
        join_pair(kea, role, ports, 60000,
                  **{"mode": mode, "send-lease-updates": False})
    for kea in primary, partner:
        wait_ha(kea, mode)
    if mode == "load-balancing":
        primary.call("ha-scopes", {"scopes": ["primary", "secondary"]})
    return primary, partner


def replicate(primary, partner, *numbers):
    """Sends leases as the primary does while the link works."""
    for number in numbers:
        lease = primary.lease("get", number)
        partner.lease("update", number, lease | {
            "expire": lease["cltt"] + lease["valid-lft"], "force-create": True})


def change_hosts_unnoticed(dhcp, primary, partner):
    for number, client in enumerate(
            ("returned", "renamed", "previous", "moved"), 100):
        primary.join(client, number)
    primary.expire(100)
    replicate(primary, partner, 100, 101, 102, 103)
    next_second(AGE_ERROR_S)
    primary.join("returned", 100)
    primary.join("renamed", 101, b"new")
    for number in 102, 103:
        primary.expire(number)
    primary.join("current", 102)
    primary.join("moved", 160)
    dhcp.assert_like_control()


def test_standby_whose_link_has_just_failed(dhcp):
    primary, standby = start_unlinked_pair(dhcp, "hot-standby")
    change_hosts_unnoticed(dhcp, primary, standby)
    assert "nothing done" in dhcp.assert_no_repair("--force")
    with dhcp.outage():
        primary.join("lost", 110)
    dhcp.keas.append(primary)
    assert listed(dhcp.repair()) == {"missing lost 110"}
    dhcp.assert_like_control()
    assert "a standby was left out" in dhcp.daemon.ctl("--json")


def test_load_balancing_pair_whose_link_has_just_failed(dhcp):
    primary, secondary = start_unlinked_pair(dhcp, "load-balancing")
    primary.join("gone", 110)
    with dhcp.outage():
        primary.expire(110)
    replicate(primary, secondary, 110)
    dhcp.repair()
    change_hosts_unnoticed(dhcp, primary, secondary)
    assert listed(dhcp.assert_no_repair(status=BLOCKED)) == {
        "unleased returned 100", "unleased new 101", "taken renamed 101",
        "unleased current 102", "taken previous 102", "unleased moved 160",
        "taken moved 103"}


def test_timer_on_a_standby_alone_raises_the_alarm(dhcp):
    def run_timer():
        dhcp.repair()
        return dhcp.daemon.ctl(status=None)
    primary, _ = start_unlinked_pair(dhcp, "hot-standby")
    for _ in range(2):
        dhcp.repair()
        assert "repair skipped" in dhcp.daemon.ctl()
    result = ctl_json(dhcp.daemon, "status")["leases_repair"]
    assert result["skipped"] and not result["ok"]
    dhcp.daemon.reload(leases_overdue_s=5)  # instead of 2400
    wait_for(lambda: run_timer().startswith(
        "ddns-mux is degraded: no repair is made here, because Kea is a "
        "standby; move leases_overdue_s to the primary"), "no alarm")
    other = dhcp.start_daemon(leases_overdue_s=2400)
    dhcp.daemon.reload(leases_overdue_s=0)
    dhcp.daemon.ctl()
    dhcp.keas = [primary]
    dhcp.run("--repair", "--yes", daemon=other)
    assert "repair succeeded" in other.ctl()
