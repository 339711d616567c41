# SPDX-License-Identifier: ISC
"""Sample messages, for the tests of the parsers and the seeds of the
fuzzers."""
import re

import dns.update

from harness import ROOT, wire
from harness.wire import kea_updates

TESTS = ROOT / "tests"
UPDATES = {kind: wire.message(zone=zone, prereqs=prereqs, updates=updates,
                              ident=0xbeef)
           for kind, (zone, prereqs, updates) in kea_updates.SHAPES.items()}


def vectors():
    """The messages of tests/data/vectors/*.vec, by name."""
    for path in sorted((TESTS / "data/vectors").glob("*.vec")):
        for i, case in enumerate(path.read_text().split("\ncase ")[1:]):
            text = re.search(r"^message\n((?:\t.*\n?)+)", case, re.M)
            if text:
                yield f"{path.stem}-{i:02}", bytes.fromhex(
                    re.sub(r"\s", "", text.group(1)))


def nsupdate():
    """Returns compressed updates with types that Kea does not use."""
    one = dns.update.UpdateMessage("example.test.", id=0xbeef)
    one.present("h1")
    one.absent("h2", "A")
    one.present("h1", "TXT", '"x"')
    one.add("h1", 60, "A", "192.0.2.1")
    one.add("_sip._tcp", 60, "SRV", "1 2 5060 h1.example.test.")
    one.add("@", 60, "MX", "10 mail.example.test.")
    one.delete("h2")
    one.delete("h3", "TXT")
    two = dns.update.UpdateMessage("example.test.", id=0xbeef)
    two.replace("H1", 60, "TXT", '"a" "b"')
    two.add("h1", 60, "AAAA", "2001:db8::1")
    two.add("h1", 60, "NAPTR", '1 2 "s" "x" "" _sip._tcp.example.test.')
    two.add("h1", 60, "TYPE65280", "\\# 4 c00cc00c")
    three = dns.update.UpdateMessage("2.0.192.in-addr.arpa.", id=0xbeef)
    three.replace("1", 60, "PTR", "h1.example.test.")
    three.add("@", 60, "SOA", "a. b. 1 2 3 4 5")
    return {"nsupdate-1": one.to_wire(), "nsupdate-2": two.to_wire(),
            "nsupdate-3": three.to_wire()}
