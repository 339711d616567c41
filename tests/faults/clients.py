# SPDX-License-Identifier: ISC
"""Clients that emulate nsupdate and kea-dhcp-ddns (D2): the state machine of
RFC 4703 with D2's messages, timeouts and retries."""
import asyncio
import collections
import contextlib
import dataclasses
import ipaddress
import os
import socket
import time
from typing import NamedTuple

from harness import wire
from harness.real.kea import dhcid
from harness.wire import (A, AAAA, DHCID, NOERROR, NXDOMAIN, NXRRSET, PTR,
                          YXDOMAIN, YXRRSET)
from updates import (Update, absent, add, delete, delete_one, equals, exists,
                     in_use, not_in_use, zone_of)

D2_TRIES, D2_TIMEOUT_S, D2_TRANSACTIONS = 3, 0.5, 32
# The real D2 has no such limit.
MAX_STEPS = 8
# nsupdate waits three times as long.
PLAIN_TRIES, PLAIN_TIMEOUT_S = 3, 1.0
# Servers disagree on an addition that changes only the TTL, so TTLs vary only
# in reverse zones, where RRsets are always replaced.
FORWARD_TTL = 300


@dataclasses.dataclass(eq=False)
class SentUpdate:
    """A signed update and its outcome."""

    mux: int
    update: Update
    begin: float
    end: float = 0.0  # time of the response or timeout
    rcode: int = None  # None: no response
    is_repeated: bool = False  # retransmitted

    @property
    def has_result(self):
        """True if the response shows whether the update was applied."""
        return self.rcode in (NOERROR, YXDOMAIN, YXRRSET, NXDOMAIN, NXRRSET)


class Lease(NamedTuple):
    client: str
    fqdn: str
    address: str
    ttl: int

    @property
    def rtype(self):
        return AAAA if ":" in self.address else A

    @property
    def rdata(self):
        return ipaddress.ip_address(self.address).packed

    @property
    def dhcid(self):
        return bytes.fromhex(dhcid(self.client, self.fqdn))

    @property
    def reverse(self):
        return ipaddress.ip_address(self.address).reverse_pointer + "."


# D2's messages, by its ddns-conflict-resolution-mode

MODES = ("check-with-dhcid", "check-exists-with-dhcid", "no-check-with-dhcid")


def forward_add(mode, lease):
    """Returns the first update, and the one to send after YXDOMAIN."""
    name, dhcid = lease.fqdn, lease.dhcid
    address = add(name, lease.rtype, lease.rdata, FORWARD_TTL)
    both = address, add(name, DHCID, dhcid, FORWARD_TTL)
    instead = delete(name, lease.rtype), delete(name, DHCID), *both
    if mode == "no-check-with-dhcid":
        return make_update((), instead), None
    first = make_update([not_in_use(name)], both)
    if mode == "check-exists-with-dhcid":
        return first, make_update([exists(name, DHCID)], instead)
    return first, make_update([in_use(name), equals(name, DHCID, dhcid)],
                              [delete(name, lease.rtype), address])


def forward_remove(mode, lease):
    """Returns the updates to send, in order."""
    name = lease.fqdn
    if mode == "no-check-with-dhcid":
        return [make_update((),
                            [delete(name, lease.rtype), delete(name, DHCID)])]
    address = delete_one(name, lease.rtype, lease.rdata)
    no_address = absent(name, A), absent(name, AAAA)
    if mode == "check-exists-with-dhcid":
        return [make_update([exists(name, DHCID)], [address]),
                make_update(no_address, [delete(name, DHCID)])]
    ours = equals(name, DHCID, lease.dhcid)
    return [make_update([ours], [address]),
            make_update([ours, *no_address], [delete(name)])]


def reverse_add(lease):
    name = lease.reverse
    return make_update((), [
        delete(name, PTR), delete(name, DHCID),
        add(name, PTR, wire.name(lease.fqdn), lease.ttl),
        add(name, DHCID, lease.dhcid, lease.ttl)])


def reverse_remove(mode, lease):
    name = lease.reverse
    if mode == "no-check-with-dhcid":
        return make_update((), [delete(name, PTR), delete(name, DHCID)])
    return make_update([equals(name, PTR, wire.name(lease.fqdn))],
                       [delete(name)])


def make_update(prerequisites, records):
    zone = zone_of((records or prerequisites)[0].owner)
    return Update(zone, tuple(prerequisites), tuple(records))


# Clients


class AsyncClient:
    def __init__(self, daemon, key, messages):
        self.daemon, self.server = daemon, daemon.address
        self.key, self.messages = key, messages

    async def work(self, what, about):
        await getattr(self, what)(about)

    @contextlib.contextmanager
    def message(self, update):
        begun = SentUpdate(self.daemon.number, update, time.time())
        self.messages.append(begun)
        try:
            yield begun
        finally:
            begun.end = time.time()

    def read(self, data, request):
        """Returns the RCODE, or None if the response does not verify."""
        try:
            wire.verify(data, self.key, wire.request_mac(request))
        except (AssertionError, IndexError):
            return None
        return data[3] & 15

    async def datagram(self, udp, data, timeout):
        """Sends a datagram; returns the response with its ID, or None."""
        loop = asyncio.get_running_loop()
        await loop.sock_sendto(udp, data, self.server)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                while True:
                    response, _ = await loop.sock_recvfrom(udp, 65535)
                    if response[:2] == data[:2]:
                        return response
        return None


def udp_socket():
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.setblocking(False)
    return udp


class D2(AsyncClient):
    def __init__(self, mode, *args):
        super().__init__(*args)
        self.mode = mode
        self.slots = asyncio.Semaphore(D2_TRANSACTIONS)
        self.locks = collections.defaultdict(asyncio.Lock)

    async def exchange(self, update):
        for _ in range(D2_TRIES):
            with udp_socket() as udp, self.message(update) as message:
                request = update.signed(self.key, self.daemon.clock.now())
                # D2 signs one ID and sends another one.
                request = os.urandom(2) + request[2:]
                response = await self.datagram(udp, request, D2_TIMEOUT_S)
                if response:
                    message.rcode = self.read(response, request)
                if message.rcode is not None:
                    return message.rcode
        return None

    async def work(self, what, lease):
        async with self.locks[lease.dhcid], self.slots:
            await super().work(what, lease)

    async def add(self, lease):
        first, replace = forward_add(self.mode, lease)
        step = first
        for _ in range(MAX_STEPS):
            rcode = await self.exchange(step)
            if rcode == NOERROR:
                await self.exchange(reverse_add(lease))
            if step is first and rcode == YXDOMAIN and replace:
                step = replace
            elif step is replace and rcode == NXDOMAIN:
                step = first
            else:
                break

    async def remove(self, lease):
        """Kea up to 3.3.0 stops after YXRRSET, and so sends less."""
        for step in (*forward_remove(self.mode, lease),
                     reverse_remove(self.mode, lease)):
            if await self.exchange(step) not in (NOERROR, NXRRSET, YXRRSET):
                break


class Plain(AsyncClient):
    """nsupdate, with and without -v."""

    async def by_udp(self, update):
        """Retransmits the same message from the same port."""
        with udp_socket() as udp, self.message(update) as message:
            request = update.signed(self.key, self.daemon.clock.now())
            for i in range(PLAIN_TRIES):
                message.is_repeated = i > 0
                response = await self.datagram(udp, request, PLAIN_TIMEOUT_S)
                if response:
                    message.rcode = self.read(response, request)
                    break

    async def by_tcp(self, update):
        with self.message(update) as message:
            request = update.signed(self.key, self.daemon.clock.now())
            with contextlib.suppress(OSError, EOFError, TimeoutError):
                async with asyncio.timeout(PLAIN_TRIES * PLAIN_TIMEOUT_S):
                    reader, writer = await asyncio.open_connection(
                        *self.server)
                    with contextlib.closing(writer):
                        writer.write(len(request).to_bytes(2, "big") + request)
                        size = int.from_bytes(await reader.readexactly(2),
                                              "big")
                        message.rcode = self.read(
                            await reader.readexactly(size), request)
