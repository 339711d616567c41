#!/usr/bin/python3
# SPDX-License-Identifier: ISC
"""Stands in for nsdiff, which Debian 12 lacks, with the options of EVERYDAY:

    zone_differ.py -i REGEX ZONE OLD NEW

Like nsdiff 1.85, it prints the input of nsupdate, with a prerequisite and an
update for the SOA record. It exits with 1 if the zones differ, and with 2 if a
file does not load."""
import argparse
import re
import subprocess
import sys

DNSSEC = r"^;|^\S+\s+\d+\s+IN\s+(NSEC|NSEC3|NSEC3PARAM|RRSIG|C?DNSKEY|CDS)\s"


def load(zone, path, ignored):
    """Returns the SOA record, and the set of the others."""
    done = subprocess.run(
        ["named-compilezone", "-i", "local", "-k", "warn", "-n", "warn", "-o",
         "-", zone, path], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        sys.exit(2)
    soa, *lines = done.stdout.splitlines()
    return soa, {line for line in lines
                 if not re.search(f"{DNSSEC}|{ignored}", line)}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("-i", required=True)
    for name in "zone", "old", "new":
        parser.add_argument(name)
    args = parser.parse_args()
    old_soa, old = load(args.zone, args.old, args.i)
    new_soa, new = load(args.zone, args.new, args.i)
    if old == new:
        return 0

    def show(verb, line, has_ttl):
        owner, ttl, rest = line.split(None, 2)
        print(verb, owner, *[ttl] * has_ttl, rest)
    show("prereq yxrrset", old_soa, False)
    show("update add", new_soa, True)
    for line in old - new:
        show("update delete", line, False)
    for line in new - old:
        show("update add", line, True)
    print("send\nanswer")
    return 1


if __name__ == "__main__":
    sys.exit(main())
