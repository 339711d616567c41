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

has_leases() {
	awk '$4 == "DHCID" { found = 1 } END { exit !found }' "$1"
}

# Prints a zone file with its names in lower case, because some servers return
# them so.  Other data keeps its case.  BIND would reject a byte order mark, and
# only warns of a name outside the zone, whose record would then be deleted.
load() {
	if ! sed "1s/^$(printf '\357\273\277')//" "$1" |
	    named-compilezone -i none -k ignore -n ignore -w "$(dirname "$1")" \
		-o "$tmp/full" "$zone" /dev/stdin >"$tmp/messages" ||
	    grep -q 'ignoring out-of-zone' "$tmp/messages"; then
		sed '/^OK$/d; s,/dev/stdin:,line ,' "$tmp/messages" >&2
		fail "cannot load $1"
	fi
	sed -n 's,/dev/stdin:,warning: line ,p' "$tmp/messages" >&2
	awk '$4 ~ /^(AFSDB|CNAME|DNAME|KX|MX|NS|PTR|RP|RT|SOA|SRV)$/ {
		$0 = tolower($0)
	    }
	    $4 == "NAPTR" {
		$0 = substr($0, 1, length($0) - length($NF)) tolower($NF)
	    }
	    { print tolower($1) substr($0, length($1) + 1) }' "$tmp/full"
}

# Loads the zone as it is now.  If the transfer is refused, dig reports success,
# but prints no SOA record.
transfer() {
	dig -k "$key" -p "$port" "@$server" +tries=1 +noall +answer \
	    "$zone" AXFR >"$tmp/axfr" && grep -q SOA "$tmp/axfr" ||
	    fail "the transfer has failed; check the zone's name, the key's" \
		"zones, and the status"
	load "$tmp/axfr" >"$tmp/old"
	! has_leases "$tmp/old" ||
	    fail 'the key sees leases; give it "static_only = true;" and reload'
}

# Prints the changes, and keeps them in a file.  It leaves out the SOA record,
# which each server keeps for itself, and the zone's own NS records.
plan() {
	transfer
	nsdiff -i "^$zone\.\s+\d+\s+IN\s+NS\s" "$zone" "$tmp/old" "$tmp/new" \
	    >"$tmp/diff" 2>"$tmp/messages" || [ $? = 1 ] ||
	    fail "nsdiff has failed: $(cat "$tmp/messages")"
	awk '$1 == "update" && $6 != "SOA"' "$tmp/diff" | sort -s -k3,3 |
	    tee "$tmp/plan"
}

# Prints the plan with each RRset that loses a record replaced as a whole.
# PowerDNS 4.7 ignores the deletion of a single HTTPS or NAPTR record.  A new
# CNAME replaces an old one by itself (RFC 2136 3.4.2.2).
replace_rrsets() {
	awk 'FILENAME == ARGV[1] {
		type = toupper($4)
		wanted[$1, type] = wanted[$1, type] "update add " $0 "\n"
		next
	    }
	    $2 == "add" && !(($3, $6) in replaced) { print }
	    $2 == "delete" && !(($3, $5) in replaced) {
		replaced[$3, $5] = 1
		if ($5 != "CNAME" || wanted[$3, $5] == "")
			print "update delete", $3, $5
		printf "%s", wanted[$3, $5]
	    }' "$tmp/new" "$tmp/plan"
}

# Sends one update for each name, because a large one can delay Kea.  A CNAME
# goes alone: in a signed zone, Knot ignores one that follows a deletion.
apply() {
	{
		printf '%s\n' "server $server $port" "zone $zone" \
		    "check-names off"
		replace_rrsets | awk '
		    NR > 1 && ($3 != name || $6 == "CNAME") { print "send" }
		    { print; name = $3 }
		    END { print "send" }'
	} | nsupdate -v -k "$key"
}

# Waits for an empty plan.  A slow server applies an update after the response.
is_deployed() {
	for delay_s in 0 1 2 4; do
		sleep $delay_s
		plan >/dev/null
		[ -s "$tmp/plan" ] || return 0
	done
	return 1
}

[ $# = 2 ] || [ $# = 3 ] || fail "usage: deploy-zone ZONE FILE [REMOVALS]"
case ${3-0} in
'' | *[!0-9]*) fail "the number of removals must consist of digits" ;;
esac
zone=$(echo "${1%.}" | tr '[:upper:]' '[:lower:]')
# Cron's path lacks these.
PATH=$PATH:/usr/local/bin:/usr/local/sbin:/usr/sbin
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT

load "$2" >"$tmp/new"
! has_leases "$tmp/new" ||
    fail "$2 has leases; start it from a transfer with the key $key"
plan
[ $# = 3 ] && [ -s "$tmp/plan" ] || exit 0
removals=$(grep -c '^update delete' "$tmp/plan") || true
[ "$removals" -le "$3" ] ||
    fail "not applied: $removals removals are more than $3"
apply || fail 'some updates have failed; run "ddns-muxctl status -v"'
is_deployed || fail "a name server lacks these changes: $(cat "$tmp/plan")"
