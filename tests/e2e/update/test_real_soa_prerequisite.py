# SPDX-License-Identifier: ISC
"""Prerequisites on the SOA record, whose serial differs between servers."""
from harness.real import FORWARD
from harness.real.knot import Knot
from harness.real.messages import add, hosts, query, response_to, send
from harness.real.rig import each_mode, target


def add_if_soa_is_unchanged(port, host):
    message = add(host)
    message.present(FORWARD, response_to(port, query()).answer[0][0])
    return send(port, message)


@each_mode
def test_soa_prerequisite_is_refused_with_several_targets(rig, sync):
    rig.add_pair(Knot)
    daemon = rig.default_daemon(sync)
    for host in hosts(3):  # with equal serials, then with different ones
        assert add_if_soa_is_unchanged(rig.control.port, host) == "NOERROR"
        assert add_if_soa_is_unchanged(daemon.tcp[1], f"x{host}") == "REFUSED"
        message = add(host)
        message.present(FORWARD, "SOA")
        assert send(daemon.tcp[1], message) == "NOERROR"
        rig.servers[0].edit("add bump 60 A 192.0.2.1")
        rig.servers[0].edit("delete bump")
    daemon.wait_log("warning: client .*SOA prerequisite")
    rig.assert_like_control(daemon)


def test_soa_prerequisite_works_with_one_target(rig):
    rig.add_pair(Knot)
    daemon = rig.default_daemon(groups=[target(rig.servers[0])])
    for port in rig.ports(daemon):
        assert add_if_soa_is_unchanged(port, "host") == "NOERROR"
