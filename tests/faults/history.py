# SPDX-License-Identifier: ISC
"""What was observed during a schedule. Muxes and targets are numbers."""
import collections
import dataclasses
import math
from typing import NamedTuple

from harness.wire import AXFR, CNAME, IN, NOERROR
from updates import is_internal, parse, read_name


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
    has_right: bool = False  # an edit on a source with the right to edit


class Start(NamedTuple):
    """A server has started with this content."""

    target: int
    content: dict


class Loss(NamedTuple):
    """A target has lost data, or only its marker."""

    target: int
    at: float
    keeps_records: bool = False


def stamps_in(records):
    return {(r.owner, r.rdata) for r in records
            if is_internal(r.owner) and (r.rtype, r.rclass) == (CNAME, IN)}


class History:
    def __init__(self):
        self.events = []  # Write and Start, in the order of delivery
        self.messages = []  # of clients
        self.losses = []
        # The times of requests, by mux, target and zone.
        self.transfers = collections.defaultdict(list)

    def clear(self):
        for collection in vars(self).values():
            collection.clear()

    def writes(self):
        return [event for event in self.events if isinstance(event, Write)]

    def applied_order(self):
        """The events in the order in which the servers applied them. A hint can
        be delivered just before the write whose stamp it requires, and be
        applied after it."""
        writes = [write for write in self.writes() if write.rcode == NOERROR]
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
        zone, at = read_name(data, 12, {})
        if int.from_bytes(data[at:at + 2], "big") == AXFR:
            self.transfers[mux, target, zone].append(sent)
