# SPDX-License-Identifier: ISC
"""What ddns-mux writes into zones (doc/design/SYNC.md), as lines of a zone
file."""
import base64
import hashlib
import re
import time

import dns.rdatatype

from harness.real.messages import absolute

HOUR_S = 3600
DAY_S = 24 * HOUR_S  # between checkpoints
SERIAL_POLL_S = 5  # how often ddns-mux reads the serial and the marker
FLAG_REMOVALS = 3  # of a stray flag, after which a mux gives up


def version(age_s):
    """An age of None gives 0, which means no version."""
    time_s = 0 if age_s is None else time.time() - age_s
    return f"{int(time_s * 1000) << 22:016x}"


def marker(synced_age_s, purged_age_s, lineage=1, nonce=0):
    return (f'_ddns-mux 1 TXT "ddns-mux1 {lineage:016x} '
            f'{version(synced_age_s)} {version(purged_age_s)} {nonce:016x}"\n')


def stamp_owner(name):
    """name is absolute, or relative to FORWARD."""
    digest = hashlib.sha256(absolute(name).canonicalize().to_wire()).digest()
    return base64.b32hexencode(digest[:15]).decode().lower() + "._ddns-mux"


def stamp(name, age_s, rtype="ANY"):
    return (f"{stamp_owner(name)} 1 CNAME "
            f"{version(age_s)}-{dns.rdatatype.from_text(rtype):x}.invalid.\n")


def stamps(server):
    return {line for line in server.axfr()
            if re.match(r"\S+\._ddns-mux\.\S+ \d+ CNAME", line)}


def delete_metadata(server):
    """Like a tool that deletes all records that it does not know."""
    server.edit(*{f"delete {line.split()[0]}" for line in server.axfr()
                  if "_ddns-mux." in line.split()[0]})
