# SPDX-License-Identifier: ISC
"""A Kea HA pair. Each host runs kea-dhcp4 with the HA hook, D2, ddns-mux and
PowerDNS, and each ddns-mux updates both PowerDNS. The clients run dhcpcd.

Run pytest with -s for a transcript."""
import contextlib
import json
import os
import re
import signal
import time

import pytest

from harness import mux
from harness.guides import guide
from harness.guides.guide_site import (EXISTING_DHCP, PAIR_CERTIFICATE,
                                       create_pair_certificate, merged_into_kea,
                                       with_local_hooks, with_other_hooks)
from harness.guides.hosts import LIMIT, DhcpClient, Host, Network
from harness.real import FORWARD, REVERSE4
from harness.real.keys import key_text, random_key
from harness.real.powerdns import SQLITE_SCHEMA
from harness.wait import wait_for

ADDRESSES = {"kea": "192.0.2.10", "kea-2": "192.0.2.11"}
ZONES = (FORWARD, REVERSE4)
KEA_KEY, MUX_KEY = random_key("kea."), random_key("mux.")
D2, DHCP = "kea-dhcp-ddns-server", "kea-dhcp4-server"
DATABASE = "/var/lib/powerdns/pdns.sqlite3"
STATIC = {"www.example.org. A 192.0.2.80"}
# A loaded host must not cause a retransmission by D2.
LONG_TIMEOUT_MS = 15000

PDNS_CONF = f"""\
launch=gsqlite3
gsqlite3-database={DATABASE}
dnsupdate=yes
allow-dnsupdate-from=192.0.2.0/24
"""
PDNS_INSTALL = f"""set -e
rm -f {DATABASE}*
sqlite3 {DATABASE} <{SQLITE_SCHEMA}
pdnsutil import-tsig-key {" ".join(key_text(MUX_KEY).values())}
for zone in {" ".join(ZONES)}; do
    pdnsutil create-zone $zone ns.example.net
    pdnsutil set-meta $zone TSIG-ALLOW-DNSUPDATE mux
    pdnsutil set-meta $zone TSIG-ALLOW-AXFR mux
done
"""
ADD_STATIC = """pdnsutil list-zone example.org >zone
echo www.example.org. 3600 IN A 192.0.2.80 >>zone
pdnsutil load-zone example.org zone
"""
MUX_INSTALL = """set -e
rm -rf /var/lib/ddns-mux
id _ddns-mux || useradd --system --home-dir /nonexistent _ddns-mux
install -d -g _ddns-mux -m 750 /etc/ddns-mux
install -g _ddns-mux -m 640 /dev/null /etc/ddns-mux/ddns-mux.conf
"""


def mux_settings():
    return dict(
        listen_udp=["127.0.0.1:5320"], client_deadline_ms=1800,
        require_confirmation="available", sync_zones=ZONES,
        incoming_tsig=KEA_KEY.config(),
        targets=[{"name": name.replace("kea", "pdns"),
                  "address": f"{address}:53", "tsig": MUX_KEY.config()}
                 for name, address in ADDRESSES.items()])


def loggers(name):
    return [{"name": name, "severity": "INFO",
             "output_options": [{"output": "stdout"}]}]


def d2_settings():
    def domains(zone):
        return {"ddns-domains": [{
            "name": zone, "key-name": "kea",
            "dns-servers": [{"ip-address": "127.0.0.1", "port": 5320}]}]}
    return {"DhcpDdns": {
        "dns-server-timeout": LONG_TIMEOUT_MS, "tsig-keys": [key_text(KEA_KEY)],
        "forward-ddns": domains(FORWARD), "reverse-ddns": domains(REVERSE4),
        "loggers": loggers("kea-dhcp-ddns")}}


def dhcp_configuration(name):
    """Returns kea-dhcp4.conf of doc/HA.md 1.2, for the named host."""
    text = merged_into_kea(EXISTING_DHCP, guide.section("QUICKSTART 4")[1].text)
    text = with_other_hooks(text, guide.figure("HA 1.2", "high-availability"))
    return with_local_hooks(text).replace('"this-server-name": "kea"',
                                          f'"this-server-name": "{name}"')


def note(text):
    print(time.strftime("%T"), text, flush=True)


class HaNode(Host):
    """One host of the pair."""

    def __enter__(self):
        super().__enter__()
        self.run("rm -f /etc/powerdns/pdns.d/*")  # other backends
        self.write("/etc/powerdns/pdns.d/test.conf", PDNS_CONF)
        self.run(PDNS_INSTALL + ADD_STATIC + MUX_INSTALL +
                 "chown -R pdns /var/lib/powerdns")
        self.write("/etc/ddns-mux/ddns-mux.conf",
                   mux.settings_text(mux_settings()) + "\n")
        self.write("/etc/kea/kea-dhcp-ddns.conf", json.dumps(d2_settings()))
        self.write("/etc/kea/kea-dhcp4.conf", dhcp_configuration(self.name))
        create_pair_certificate(self)
        return self

    def boot(self):
        note(f"{self.name}: power on")
        self.run("rm -rf /run/*; ip link set eth0 up")
        wait_for(lambda: "state UP" in self.run("ip link show eth0"),
                 "the link is down", LIMIT)
        for service in ("ddns-mux", "pdns", D2, DHCP):
            self.start(service)

    def cut_power(self):
        """The link goes first, so that the partner sees no FIN or RST."""
        note(f"{self.name}: POWER CUT")
        self.run("ip link set eth0 down")
        for process in self.running.values():
            os.killpg(process.pid, signal.SIGKILL)
        for service in list(self.running):
            self.stop(service)

    def wipe_powerdns(self):
        note(f"{self.name}: PowerDNS WIPED, and restarted with empty zones")
        self.stop("pdns")
        self.run(PDNS_INSTALL + "chown -R pdns /var/lib/powerdns")
        self.start("pdns")

    def wait_ha(self, state):
        def is_reached():
            return re.findall(r"HA_STATE_TRANSITION.* to (\S+) state",
                              "\n".join(self.log(DHCP).lines))[-1:] == [state]
        wait_for(is_reached, f"{self.name} is not {state}", LIMIT)
        note(f"{self.name}: Kea is in state {state}")

    def status(self):
        return self.shell("ddns-muxctl status")

    def records(self):
        """Returns this host's records, without SOA and sync metadata."""
        lines = self.run("dig @127.0.0.1 +noall +answer +time=30 " +
                         " ".join(f"{zone} AXFR" for zone in ZONES))
        return {f"{name} {rtype} {rdata}" for name, _, _, rtype, rdata in
                (line.split(None, 4) for line in lines.splitlines())
                if rtype != "SOA" and "_ddns-mux" not in name}

    def has_exactly(self, clients):
        found = {re.sub(" DHCID .*", " DHCID", record)
                 for record in self.records() if " NS " not in record}
        return found == STATIC.union(*(each.records() for each in clients))


@contextlib.contextmanager
def expecting(node, *results):
    """Waits after the block until the node's D2 has logged the results."""
    log = node.log(D2)
    start = len(log.lines)
    yield
    for result in results:
        log.wait(f"DHCP_DDNS_{result} ", LIMIT, start)
    note(f"D2 on {node.name}: {', '.join(results) or 'nothing to do'}")


class HaClient(DhcpClient):
    def join(self, node, name, results=("ADD_SUCCEEDED",)):
        with expecting(node, *results):
            self.lease(name)
            note(f"client {name}: leased {self.address}")

    def rename(self, node, name):
        note(f"client {self.name}: renamed to {name}")
        self.join(node, name, ("REMOVE_SUCCEEDED", "ADD_SUCCEEDED"))

    def leave(self, node):
        with expecting(node, "REMOVE_SUCCEEDED"):
            self.release()
            note(f"client {self.name}: released {self.address}")

    def records(self):
        name = f"{self.name}.{FORWARD}"
        reverse = f"{self.address.rpartition('.')[2]}.{REVERSE4}"
        return {f"{name} A {self.address}", f"{name} DHCID",
                f"{reverse} PTR {name}", f"{reverse} DHCID"}


def wait_in_sync(nodes, *clients):
    """Only observes: "ddns-muxctl wait" would request a pass."""
    for node in nodes:
        wait_for(lambda n=node: n.has_exactly(clients),
                 f"{node.name} differs from the leases", LIMIT)
    for node in nodes:
        wait_for(lambda n=node: n.status().returncode == 0,
                 f"status fails on {node.name}", LIMIT)
    assert nodes[0].records() == nodes[1].records()
    note("status exits 0 on both hosts; both PowerDNS have exactly: " +
         ", ".join(["www", *(client.name for client in clients)]))


def wait_recovered(nodes, *clients):
    wait_in_sync(nodes, *clients)
    for node in nodes:
        node.wait_ha("HOT-STANDBY")


def check_degraded(node, *clients):
    """A target without power is not noticed until a request times out."""
    assert node.has_exactly(clients), node.records()
    wait_for(lambda: node.status().returncode != 0,
             f"status reports no outage on {node.name}", LIMIT)
    note(f"{node.name}# ddns-muxctl status\n{node.status().stdout}")


@pytest.mark.slow
def test_pair_survives_power_cuts_and_a_wiped_server(stack):
    network = stack.enter_context(Network())
    nodes = one, two = [stack.enter_context(HaNode(network, *host))
                        for host in ADDRESSES.items()]
    laptop, phone, printer, intruder = (
        stack.enter_context(HaClient(network, "client", f"192.0.2.{number}"))
        for number in range(20, 24))
    two.write(PAIR_CERTIFICATE, one.run(f"cat {PAIR_CERTIFICATE}"))
    one.boot()
    two.boot()
    wait_recovered(nodes)
    laptop.join(one, "laptop")
    wait_in_sync(nodes, laptop)

    one.cut_power()
    two.wait_ha("PARTNER-DOWN")
    phone.join(two, "phone")
    laptop.rename(two, "notebook")
    check_degraded(two, laptop, phone)
    one.boot()
    wait_recovered(nodes, laptop, phone)

    two.cut_power()
    one.wait_ha("PARTNER-DOWN")
    note("another client asks for the name phone, and must not get it")
    intruder.join(one, "phone", ("FORWARD_REPLACE_REJECTED", "ADD_FAILED"))
    phone.rename(one, "tablet")
    laptop.join(one, "notebook", ())
    laptop.leave(one)
    check_degraded(one, phone)
    two.boot()
    wait_recovered(nodes, phone)

    one.wipe_powerdns()
    printer.join(one, "printer")
    wait_in_sync(nodes, phone, printer)
    note(f"{one.name}# ddns-muxctl status\n{one.status().stdout}")
