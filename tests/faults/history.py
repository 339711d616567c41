# SPDX-License-Identifier: ISC
"""What was observed during a schedule. Muxes and targets are numbers."""
import collections
import dataclasses
import math
from typing import NamedTuple

from updates import is_internal, parse, read_name
from wire import AXFR, CNAME, IN, NOERROR

SYNC_LABEL = b"\x09_ddns-mux"
STAMP_LABEL_AT = 12 + 1 + 24  # offset of SYNC_LABEL in a query for a stamp


@dataclasses.dataclass(eq=False)
class Write:
    """An UPDATE that reached a server."""

    mux: int  # None: an edit by hand
    target: int
    data: bytes
    sent: float
    delivered: float
    end: float = math.inf
    rcode: int = None
    after_crash: dict = None  # the server's contents, if killed meanwhile


class Disk(NamedTuple):
    action: str  # "backup", "restore" or "wipe"
    target: int
    at: float = 0.0


def stamps_in(records):
    return {(r.owner, r.rdata) for r in records
            if is_internal(r.owner) and (r.rtype, r.rclass) == (CNAME, IN)}


class History:
    def __init__(self):
        # Write and Disk, in the order of delivery.
        self.events = []
        self.messages = []  # of clients
        self.outages = collections.defaultdict(list)  # by mux and target
        self.disabled = collections.defaultdict(list)  # some of those periods
        self.reads = collections.defaultdict(list)
        self.transfers = collections.defaultdict(list)  # times of requests
        self.clock_resets = collections.defaultdict(list)  # (time, new clock)

    def applied_order(self):
        """The events in the order in which the servers applied them. A hint can
        be delivered just before the write whose stamp it requires, and be
        applied after it."""
        writes = [e for e in self.events
                  if isinstance(e, Write) and e.rcode == NOERROR]
        writers = collections.defaultdict(list)
        for write in writes:
            update = parse(write.data)
            for stamp in (stamps_in(update.records) -
                          stamps_in(update.prerequisites)):
                writers[write.target, stamp].append(write)
        delivery = {id(event): i for i, event in enumerate(self.events)}

        def position(event):
            """Its own, or else just after the writes that it has waited for."""
            own = (delivery[id(event)],)
            if not isinstance(event, Write) or event.rcode != NOERROR:
                return own
            return max([own, *(
                position(other) + own
                for stamp in stamps_in(parse(event.data).prerequisites)
                for other in writers[event.target, stamp]
                if other is not event and other.delivered < event.end and
                other.end > event.delivered)])
        return sorted(self.events, key=position)

    def note_query(self, mux, target, data, sent):
        if data.startswith(SYNC_LABEL, STAMP_LABEL_AT):
            at = STAMP_LABEL_AT + len(SYNC_LABEL)
            zone = data[at:data.index(0, at) + 1].lower()
            self.reads[mux, target, zone].append(sent)
        else:
            zone, at = read_name(data, 12, {})
            if int.from_bytes(data[at:at + 2], "big") == AXFR:
                self.transfers[mux, target, zone].append(sent)

    def was_disabled(self, mux, target, begin, end):
        return any(since <= end and begin <= until
                   for since, until in self.disabled[mux, target])

    def was_unreachable(self, mux, target, zone, begin, end):
        """An outage lasts until the mux reads a stamp of the zone (in wire
        format) from the target again."""
        reads = self.reads[mux, target, zone]
        return any(since <= end and not any(until < at < begin for at in reads)
                   for since, until in self.outages[mux, target])
