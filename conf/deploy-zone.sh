#!/bin/sh
# SPDX-License-Identifier: ISC
# Makes the static records of a zone equal to a zone file; see EVERYDAY.md 3.3.
#
#	deploy-zone ZONE FILE [REMOVALS]
#
# It prints its plan.  With REMOVALS, it also applies the plan, unless that
# removes more records.
set -eu

key=/etc/ddns-mux/deploy.key
server=127.0.0.1
port=5320

fail() {
	echo "deploy-zone: $*" >&2
	exit 1
}

# A transfer that is refused has no SOA record, although dig reports success.
transfer() {
	dig -k "$key" -p "$port" "@$server" +tries=1 +noall +answer \
	    "$zone" AXFR >"$tmp/axfr" && grep -q SOA "$tmp/axfr"
}

# Prints a zone file with its names in lower case, as PowerDNS returns them.
# Other data keeps its case.  BIND would reject a byte order mark.
load() {
	sed "1s/^$(printf '\357\273\277')//" "$1" |
	    named-compilezone -i none -k warn -n warn -w "$(dirname "$1")" \
		-o "$tmp/full" "$zone" /dev/stdin >"$tmp/messages" || {
		sed 's,/dev/stdin:,line ,' "$tmp/messages" >&2
		fail "cannot load $1"
	}
	awk '$4 ~ /^(SOA|NS|CNAME|DNAME|PTR|MX|SRV)$/ { $0 = tolower($0) }
	    { print tolower($1) substr($0, length($1) + 1) }' "$tmp/full"
}

# Prints the changes by name.  It leaves out the SOA record, which each server
# keeps for itself, and the zone's own NS records.
plan() {
	load "$tmp/axfr" >"$tmp/old"
	load "$file" >"$tmp/new"
	nsdiff -i "^$zone\.\s+\d+\s+IN\s+NS\s" "$zone" "$tmp/old" \
	    "$tmp/new" >"$tmp/diff" 2>"$tmp/messages" || [ $? = 1 ] ||
	    fail "nsdiff has failed: $(cat "$tmp/messages")"
	awk '$1 == "update" && $6 != "SOA"' "$tmp/diff" | sort -s -k3,3
}

# Sends one update for each name, because a large one can delay Kea.  In a
# signed zone, Knot ignores a CNAME that follows a deletion in the same update.
# So a new CNAME is sent alone, and replaces an old one by itself (RFC 2136
# 3.4.2.2).
apply() {
	awk -v header="server $server $port\nzone $zone" 'BEGIN { print header }
	    NR == FNR { if ($6 == "CNAME") aliases[$3]; next }
	    $5 == "CNAME" && $3 in aliases { next }
	    name != "" && ($3 != name || $6 == "CNAME") { print "send" }
	    { print; name = $3 }
	    END { if (name != "") print "send" }' "$tmp/plan" "$tmp/plan" |
	    nsupdate -v -k "$key"
}

[ $# = 2 ] || [ $# = 3 ] || fail "usage: deploy-zone ZONE FILE [REMOVALS]"
zone=$(echo "${1%.}" | tr '[:upper:]' '[:lower:]')
file=$2
limit=${3-}
case $limit in
*[!0-9]*) fail "the number of removals must consist of digits" ;;
esac
# Cron's path lacks these.
PATH=$PATH:/usr/local/bin:/usr/local/sbin:/usr/sbin
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT

transfer || fail "the transfer has failed; check the status and the key's zones"
awk '$4 == "DHCID" { exit 1 }' "$tmp/axfr" ||
    fail "the key sees leases; give it \"static_only = true;\", and reload"
plan >"$tmp/plan"
cat "$tmp/plan"
[ -n "$limit" ] || exit 0
removals=$(grep -c '^update delete' "$tmp/plan") || true
[ "$removals" -le "$limit" ] ||
    fail "not applied: $removals removals are more than $limit"
apply || fail "some updates have failed; run \"ddns-muxctl status -v\""
