# SPDX-License-Identifier: ISC
"""Behaviours of a scripted target that are no valid response, by name."""
import random
import socket
import struct

from harness import wire
from harness.scripted import fake
from harness.scripted.fake import custom_reply, disconnect, stream, unsigned
from harness.wire import (GOLDEN_KEY, NOERROR, NOTAUTH, NOTIMP, REFUSED,
                          SERVFAIL, question)
from harness.wire.client import framed


def bad_mac(mac):
    return wire.flip(mac, 5)


def wrong_id(r):
    r.reply(ident=r.msg.ident ^ 1)


ONE = "mux-one.example.", b"one" * 8 + bytes(32), "hmac-sha512"
# Over UDP, ddns-mux ignores each of these, and keeps waiting.
IGNORED = {
    "wrong-id": wrong_id,
    "wrong-port": fake.from_another_port,
    "wrong-address": fake.from_another_address,
    "header-QR": custom_reply(qr=0),
    "header-opcode-0": custom_reply(opcode=0),
    "header-opcode-4": custom_reply(opcode=4),
    "zone-name": custom_reply(zone=[question("other.test")]),
    "zone-type": custom_reply(zone=[question(wire.ZONE, wire.A)]),
    "zone-class": custom_reply(zone=[question(wire.ZONE, wire.SOA, wire.CH)]),
    "zone-two": custom_reply(zone=[question(wire.ZONE)] * 2),
    "unsigned": custom_reply(signed=False),
    **{f"unsigned-bare-{code}": unsigned(code)
       for code in (SERVFAIL, NOTIMP, REFUSED, 6, 8)},
    **{f"unsigned-error-{error}": unsigned(NOTAUTH, error)
       for error in (wire.BADSIG, wire.BADKEY)},
    "unsigned-NOERROR-without-mac": unsigned(NOERROR, 0),
    "badsig-mac": custom_reply(mac=bad_mac),
    "badsig-other-request": custom_reply(prior=bytes(32)),
    "badsig-no-request": custom_reply(prior=None),
    "badsig-time-not-covered": lambda r: r.send(wire.flip(r.build(), -44)),
    "badkey-key-of-client": custom_reply(key=GOLDEN_KEY),
    "badkey-unknown-key": custom_reply(key=fake.FOREIGN_KEY),
    "badkey-algorithm": custom_reply(key=wire.Key(*ONE)),
    "badkey-algorithm-name": custom_reply(algorithm=wire.name("hmac-sha512")),
    "short-mac-16": custom_reply(length=16),
    "short-mac-9": custom_reply(length=9),
    "badtime-other-len": custom_reply(rcode=NOTAUTH, error=wire.BADTIME,
                                      other=b"abc"),
    "badtime-unsigned": custom_reply(rcode=NOTAUTH, error=wire.BADTIME,
                                     mac=lambda mac: b"", other=bytes(6)),
    "Original-ID": custom_reply(original_id=1, digest_id=2),
    **{f"junk-{n}": fake.octets(random.Random(n).randbytes(n))
       for n in (0, 1, 11, 12, 512)},
    "cut": lambda r: r.send(r.build()[:-3]),
    "counts": custom_reply(counts=[None, None, None, 3]),
    "request-itself": lambda r: r.send(r.data),
}


def part(length):
    """Returns a behaviour that sends a prefix of the response, then closes."""
    return lambda r: (r.raw(framed(r.build())[:length]), r.close())


def reset(r):
    """Closes the connection with RST."""
    r.conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                           struct.pack("ii", 1, 0))
    r.close()


# Over TCP, each of these fails the update at once.
UNACCEPTABLE = {
    "unsigned": custom_reply(signed=False),
    **{f"unsigned-bare-{code}": fake.unsigned(code)
       for code in (REFUSED, 2, 4)},
    **{f"unsigned-error-{error}": fake.unsigned(NOTAUTH, error)
       for error in (wire.BADSIG, wire.BADKEY)},
    "badtime": fake.bad_time,
    "badtrunc": custom_reply(rcode=NOTAUTH, error=wire.BADTRUNC),
    "truncated-signed": custom_reply(tc=1),
    "truncated-unsigned": custom_reply(tc=1, signed=False),
    "close-after-accept": disconnect,
    "reset": reset,
    "close-after-length": part(2),
    "close-after-half": part(60),
    "close-before-the-last": part(-1),
    **{f"framing-length-{n}": stream(framed(bytes(n))) for n in (0, 1, 11)},
    "framing-junk": lambda r: r.send(
        r.build(signed=False)[:12] + random.Random(1).randbytes(300)),
}
