# SPDX-License-Identifier: ISC
"""Prerequisites on the SOA record, whose serial differs between servers."""
from forwarding_rig import (add, each_mode, hosts, query, response_to, send,
                            target)
from servers import FORWARD, Knot


def add_if_soa_is_unchanged(port, host):
    message = add(host)
    message.present(FORWARD, response_to(port, query()).answer[0][0])
    return send(port, message)


@each_mode
def test_soa_prerequisite_is_refused_with_several_targets(site_of, sync):
    site = site_of(Knot).start(sync)
    for host in hosts(3):  # with equal serials, then with different ones
        assert add_if_soa_is_unchanged(site.control.port, host) == "NOERROR"
        assert add_if_soa_is_unchanged(site.port, f"x{host}") == "REFUSED"
        message = add(host)
        message.present(FORWARD, "SOA")
        assert send(site.port, message) == "NOERROR"
        site.targets[0].edit("add bump 60 A 192.0.2.1")
        site.targets[0].edit("delete bump")
    site.daemon.wait_log("warning: client .*SOA prerequisite")
    site.assert_like_control()


def test_soa_prerequisite_works_with_one_target(site_of):
    site = site_of(Knot)
    site.start(groups=[target(site.targets[0])])
    for port in site.ports:
        assert add_if_soa_is_unchanged(port, "host") == "NOERROR"
