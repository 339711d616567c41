# SPDX-License-Identifier: ISC
"""The check that ends the test of every recipe in the guides. A site can accept
each command of a recipe, and still not do what the recipe is for.

The caller states that purpose. It must not be read from the configuration,
because a setting that the recipe has omitted would then go unnoticed."""
import contextlib
import ipaddress
import itertools
import re

import dns.message
import dns.query
import dns.rcode

from harness.guides.hosts import LIMIT
from harness.wait import eventually

DOMAIN = "example.org"
ANCHOR = "/root/anchor"  # on kea; the test of a signed zone must write it
NAME_SERVERS = {"pdns", "named", "knot"}
VALID, VALID_DENIAL = "fully validated", "negative response, fully validated"
_names = (f"site-check-{number}.{DOMAIN}." for number in itertools.count())


def check_site(site, servers=None, fan_out=None):
    """Stops each server in turn, takes and releases leases, makes an edit,
    compares DNS with the leases, and validates the zone if it is signed.

    servers names the hosts that must get the updates, beginning with the edit
    source. The default is the pair of ADOPTING, or that of the quick start.
    Updates must continue while one of several is stopped, it must be repaired,
    and the edit must be copied. For a plain fan-out, which promises less,
    fan_out is "all" or "any"."""
    pair = ("ns1", "ns2") if "ns1" in site.hosts else ("pdns-1", "pdns-2")
    hosts = [site.hosts[name] for name in servers or pair]
    with site.serving_dhcp() as client:
        check = Check(site, hosts, client)
        check.wait()
        check.take_lease()
        for host in hosts:
            check.outage(host, fan_out)
        check.edit(is_copied=not fan_out)
        check.compare()
        check.release_lease()
        check.wait()
    site.is_checked = True


def verdicts(site, address, *queries):
    """Returns the verdict of delv for each response that it can validate."""
    return re.findall(r"(?m)^; (.*validated)$", site.kea.shell(
        "\n".join(f"delv -a {ANCHOR} +root={DOMAIN} @{address} {query}"
                  for query in queries)).stdout)


def answer(address, query):
    """Returns the data for a query such as "NAME TYPE", or else the error."""
    try:
        response = dns.query.tcp(dns.message.make_query(*query.split()),
                                 address, LIMIT)
    except (OSError, EOFError) as error:
        return error
    if response.rcode() not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
        return response.rcode()
    return [str(data) for rrset in response.answer for data in rrset]


def answers(host, queries):
    """Returns {query: data} from the name server on a host."""
    if "pdns" in host.running:  # which caches a query that came too early
        host.run("pdns_control purge")
    with host.as_origin():
        return {query: answer(host.address, query) for query in queries}


def lease_answers(client):
    """Returns the answers() that a DHCP client's lease must cause."""
    name = f"{client.name}.{DOMAIN}."
    address = ipaddress.ip_address(client.address)
    return {f"{name} A": [str(address)],
            f"{address.reverse_pointer}. PTR": [name]}


class Check:
    """The steps of check_site(), and the records that they must leave."""

    def __init__(self, site, hosts, client):
        self.site, self.kea, self.client = site, site.kea, client
        self.hosts, self.stopped = hosts, None
        self.expected, self.lease = {}, {}  # as from answers()

    def wait(self):
        self.kea.run("ddns-muxctl wait --timeout 50")

    def expect(self, changes):
        """Waits until each running server has these and all earlier changes."""
        self.expected |= changes
        running = [host for host in self.hosts if host is not self.stopped]
        eventually(lambda: {h.name: answers(h, self.expected) for h in running},
                   {host.name: self.expected for host in running})

    def take_lease(self):
        self.client.lease(next(_names).partition(".")[0])
        self.lease = lease_answers(self.client)
        self.expect(self.lease)

    def release_lease(self):
        self.client.release()
        self.expect({query: [] for query in self.lease})

    @contextlib.contextmanager
    def without(self, host):
        service, = NAME_SERVERS & set(host.running)
        self.wait()  # as MAINTENANCE 1 requires
        host.stop(service)
        self.stopped = host
        yield
        host.start(service)
        self.stopped = None
        self.wait()
        self.expect({})

    def outage(self, host, fan_out):
        """Stops and starts a server, and replaces the client's lease."""
        if not fan_out and len(self.hosts) > 1:
            with self.without(host):
                self.release_lease()
                self.take_lease()
            return
        # Nothing repairs this server, so no lease may outlast its outage.
        self.release_lease()
        with self.without(host):
            if fan_out == "any":
                self.take_lease()
                self.release_lease()
            elif fan_out == "all":
                self.site.check_daemon(self.kea, "down")
        self.take_lease()

    def edit(self, is_copied):
        """Adds a record on the edit source, or else on each server in turn."""
        name = next(_names)
        query = f"{name} TXT"
        for host in self.hosts[:1] if is_copied else self.hosts:
            assert answers(host, [query]) == {query: []}
            self.site.update_directly(host, f"add {name} 60 TXT edit")
            self.wait()
        self.expect({query: ['"edit"']})

    def compare(self):
        """The servers agree with each other, with Kea, and with the anchor."""
        if len(self.hosts) > 1:
            self.kea.run("ddns-muxctl compare")
        output = self.kea.run("ddns-muxctl leases")
        assert re.search("leases with DNS updates: [1-9]", output), output
        assert "site-check" not in output, output
        is_signed = self.kea.shell(f"test -e {ANCHOR}").returncode == 0
        keys = f"{DOMAIN}. DNSKEY"
        for host in self.hosts:
            if is_signed:
                self.validate(host)
            else:
                assert answers(host, [keys]) == {keys: []}, f"no {ANCHOR}"

    def validate(self, host):
        wanted = {query: VALID if data else VALID_DENIAL
                  for query, data in self.expected.items() if DOMAIN in query}
        eventually(
            lambda: (host.name, verdicts(self.site, host.address, *wanted)),
            (host.name, list(wanted.values())))
