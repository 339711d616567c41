# SPDX-License-Identifier: ISC
"""Scripted targets that have zones: Primary sends the transfers that a test
prescribes, and ZoneServer applies updates to zones in memory."""
import contextlib
import time

import dns.name
import dns.rdata
import dns.rdatatype

from harness import wire
from harness.scripted.fake import FakeTarget, healthy
from harness.scripted.zone import ModelRecord, Zone, evaluate
from harness.wait import TIMEOUT_S
from harness.wire import (ANY, AXFR, IN, IXFR, NOERROR, NOTAUTH, NXDOMAIN,
                          REFUSED, SOA, ZONE, rr)
from harness.wire.client import framed

SOA_RR = rr(ZONE, SOA, ttl=3600, rdata=b"\0\0" + bytes(20))
NS_RR = rr(ZONE, wire.NS, ttl=3600, rdata=wire.name("ns.example.net"))
RECORDS_PER_MESSAGE = 50


def host(number, last=1):
    return wire.address(f"h{number}.{ZONE}", last, ttl=300)


def zone(*records):
    """Returns the records of a complete transfer."""
    return [SOA_RR, NS_RR, *records, SOA_RR]


class Transfer:
    """The responses to one transfer request, signed as in RFC 8945 5.3.1. The
    methods block the target's thread, and raise OSError if the peer is gone."""

    def __init__(self, request):
        self.request, self.sock = request, request.conn.sock
        self.sock.settimeout(4 * TIMEOUT_S)
        self.prior, self.since = request.mac, None

    def send(self, records, change=lambda data: data, **fields):
        """Sends one message. For the fields, see Request.build()."""
        data = self.request.build(answer=records, aa=1, prior=self.prior,
                                  since=self.since, **fields)
        if fields.get("signed", True):
            # The MAC is followed by Original ID, Error and Other Len.
            self.prior = data[-6 - self.request.target.key.full:-6]
            self.since = b""
        elif self.since is not None:
            self.since += data
        self.sock.sendall(framed(change(data)))

    def wait(self):
        """Waits until the peer closes the connection."""
        while self.sock.recv(1000):
            pass


class Primary(FakeTarget):
    """Serves transfers of its records, or calls behave(transfer) instead, and
    then closes the connection. settings are those of its configuration."""

    def __init__(self, *records, behave=None, **settings):
        super().__init__("primary")
        self.behave = behave or (lambda out: out.send(zone(*records)))
        self.settings, self.transfers = settings, 0
        self.own_default = self._serve

    def config(self, **more):
        return super().config(**{**self.settings, **more})

    def _serve(self, r):
        if r.msg.zone[0].rtype not in (AXFR, IXFR):
            healthy(r)
            return
        self.transfers += 1
        with contextlib.suppress(OSError):
            self.behave(Transfer(r))
        r.close()


def name_text(name):
    return dns.name.from_wire(name, 0)[0].to_text().lower()


def decoded(r, section):
    """Returns a section of a request in the form that Zone uses."""
    def rdata(record):
        size = len(record.rdata)
        if record.rclass == ANY or record.rclass == wire.NONE and not size:
            return None
        return dns.rdata.from_wire(IN, record.rtype, r.data, record.end - size,
                                   size)
    return [ModelRecord(name_text(record.owner), record.rtype, record.rclass,
                        record.ttl, rdata(record)) for record in section]


def encoded(record):
    return rr(*record._replace(owner=dns.name.from_text(record.owner).to_wire(),
                               rdata=record.rdata.to_wire()))


class ZoneServer(FakeTarget):
    """Serves updates, queries and AXFR, and keeps its zones while it is
    stopped. To inject a fault, replace self.default with a behaviour that
    wraps serve(). A copy of the dictionary self.zones is a backup."""

    def __init__(self, label, origins):
        super().__init__(label, self.serve, separate_own=False)
        self.own_default = self.serve
        self.zones = {f"{origin}.": Zone(f"{origin}.") for origin in origins}

    def wipe(self):
        self.zones = {origin: Zone(origin) for origin in self.zones}

    def content(self, metadata=False):
        """Returns the sorted records as text, without the SOA records."""
        return sorted(line for one in list(self.zones.values())
                      for line in one.lines() if " SOA " not in line
                      and (metadata or "_ddns-mux" not in line))

    def zone_of(self, name):
        return next((one for one in self.zones.values()
                     if f".{name}".endswith(f".{one.origin}")), None)

    def edit(self, *lines):
        """Adds each "owner ttl type data". Without data, deletes the RRset."""
        for line in lines:
            owner, ttl, rtype, *text = line.split(None, 3)
            rdata = dns.rdata.from_text(IN, rtype, *text) if text else None
            found = self.zone_of(owner)
            self.zones[found.origin] = found.updated([ModelRecord(
                owner, dns.rdatatype.from_text(rtype), IN if text else ANY,
                int(ttl), rdata)])

    def serve(self, r):
        now = int(time.time()) + self.mux_ahead_s
        question = r.msg.zone[0]
        name = name_text(question.owner)
        found = self.zone_of(name)
        if r.msg.opcode:
            r.reply(self.apply(r), time=now)
        elif not found:
            r.reply(REFUSED, time=now)
        elif question.rtype == AXFR:
            self._transfer(r, found, now)
        else:
            answer = [encoded(record) for record in found.records(name)
                      if question.rtype in (record.rtype, ANY)]
            r.reply(NOERROR if found.has_node(name) else NXDOMAIN, aa=1,
                    answer=answer, time=now)

    def apply(self, r):
        """Applies an update without responding, and returns its RCODE."""
        found = self.zones.get(name_text(r.msg.zone[0].owner))
        if not found:
            return NOTAUTH
        rcode = evaluate(decoded(r, r.msg.prereqs), found.content)
        if rcode == NOERROR and r.msg.updates:
            self.zones[found.origin] = found.updated(decoded(r, r.msg.updates))
        return rcode

    @staticmethod
    def _transfer(r, found, now):
        records = sorted(found.records(), key=lambda one: one.rtype != SOA)
        records, out = [*map(encoded, records + records[:1])], Transfer(r)
        with contextlib.suppress(OSError):
            for at in range(0, len(records), RECORDS_PER_MESSAGE):
                out.send(records[at:at + RECORDS_PER_MESSAGE], time=now)
