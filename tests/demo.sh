#!/bin/sh
# SPDX-License-Identifier: ISC
# Runs ddns-mux in front of two PowerDNS servers on loopback.  Stops one server,
# sends an update, restarts the server, then wipes it, and shows it back in sync
# both times.  Then edits the other server by hand, and shows the edit on both.
# Stops ddns-mux, and shows that Kea loses no lease meanwhile.  Finally repairs
# names that do not agree with Kea's leases.
# Installs missing packages, and builds in ./build-demo, or in ./$DEMO_BUILD.
#
#	sh tests/demo.sh [--once] [--port number]
#
# --once  do not wait for Enter between the steps, or for Ctrl-C at the end; this
#         is the default without a terminal
# --port  where ddns-mux listens on 127.0.0.1; default 5452

set -eu
umask 077

top=$(cd "$(dirname "$0")/.." && pwd)
build=$top/${DEMO_BUILD:-build-demo}
copies=$build/unconfined
zone=example.org
reverse=2.0.192.in-addr.arpa
host=127.0.0.1
port=5452
once=
[ -t 0 ] && [ -t 1 ] || once=yes

heading()
{
	printf '\n==> %s\n' "$*"
}

# Begins a step.  On a terminal, each step has a screen of its own.
next_screen()
{
	if [ -z "$once" ]; then
		printf '\nPress Enter to continue. '
		read -r _ || :
		clear 2>/dev/null || :
	fi
	heading "$@"
}

fail()
{
	printf 'demo: %s\n' "$*" >&2
	exit 1
}

usage()
{
	fail "usage: demo.sh [--once] [--port number]"
}

while [ $# -gt 0 ]; do
	case $1 in
	-h | --help)
		sed -n '3,/^$/s/^# \{0,1\}//p' "$0"
		exit
		;;
	--once)
		once=yes
		;;
	--port)
		[ $# -ge 2 ] || usage
		port=$2
		shift
		;;
	*)
		usage
		;;
	esac
	shift
done

# On exit, terminate the processes that this script started.

work=
pids=

clean_up()
{
	trap '' INT TERM HUP
	for pid in $pids; do
		kill "$pid" 2>/dev/null || :
	done
	for pid in $pids; do
		{ wait "$pid" || :; } 2>/dev/null
	done
	pids=
	[ -z "$work" ] || rm -rf "$work"
}

trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

# start name command ...: runs a command in the background, logging to name.log,
# and sets $started to its PID.
start()
{
	log=$work/$1.log
	shift
	: >"$log"
	"$@" >"$log" 2>&1 </dev/null &
	started=$!
	pids="$started $pids"
}

# stop pid: terminates a process that start() began.
stop()
{
	kill "$1"
	{ wait "$1" || :; } 2>/dev/null
	pids=$(echo " $pids" | sed "s/ $1 / /")
}

# wait_for what pid log command ...: retries the command until it succeeds.
# Fails after 30 seconds, or if the process exits.
wait_for()
{
	what=$1 awaited=$2 log=$3
	shift 3
	tries=0
	until "$@"; do
		tries=$((tries + 1))
		if [ "$tries" -gt 300 ] || ! kill -0 "$awaited" 2>/dev/null
		then
			tail -n 15 "$log" >&2
			explain "$log"
			fail "gave up waiting for $what"
		fi
		sleep 0.1
	done
}

explain()
{
	grep -qi 'address already in use' "$1" || return 0
	cat >&2 <<-EOF
	demo: port in use, possibly by another demo; select a different one:
	demo: sh tests/demo.sh --port 5454
	EOF
}

# step label command ...: runs a build step, and shows its output on failure.

step()
{
	printf '    %s\n' "$1"
	shift
	if ! "$@" >"$build/log" 2>&1; then
		tail -n 30 "$build/log" >&2
		fail "$1 failed; see $build/log"
	fi
}

is_generated()
{
	[ -x "$top/configure" ] && [ -f "$top/Makefile.in" ] &&
	    [ -f "$top/build-aux/install-sh" ] &&
	    [ -z "$(find "$top/configure.ac" "$top/Makefile.am" \
	    -newer "$top/Makefile.in")" ]
}

regenerate()
{
	cd "$top" && autoreconf -fi
}

configure()
{
	cd "$build" && ../configure
}

compile()
{
	make -C "$build" -j "$(getconf _NPROCESSORS_ONLN)"
}

build_all()
{
	# Build products do not need the restrictive umask.
	umask 022
	mkdir -p "$build"
	is_generated || step autoreconf regenerate
	[ -f "$build/Makefile" ] || step configure configure
	step make compile
}

# Writes a random TSIG key in tsig-keygen format.

make_key()
{
	secret=$(dd if=/dev/urandom bs=32 count=1 2>/dev/null | base64)
	cat >"$work/$1.key" <<-EOF
	key "$1" {
		algorithm hmac-sha256;
		secret "$secret";
	};
	EOF
}

secret_of()
{
	sed -n 's/.*secret "\(.*\)";/\1/p' "$work/$1.key"
}

free_port()
{
	/usr/bin/python3 -I - <<-EOF
	import socket
	while True:
	    with socket.socket(type=socket.SOCK_DGRAM) as u, socket.socket() as t:
	        u.bind(("$host", 0))
	        try:
	            t.bind(u.getsockname())
	        except OSError:
	            continue
	        print(u.getsockname()[1])
	        break
	EOF
}

# The targets.  The arguments of these functions are a name and a port.

powerdns_settings()
{
	cat <<-EOF
	launch=gsqlite3
	gsqlite3-database=$work/$1/db.sqlite3
	local-address=$host
	local-port=$2
	socket-dir=$work/$1
	daemon=no
	guardian=no
	write-pid=no
	security-poll-suffix=
	dnsupdate=yes
	allow-dnsupdate-from=127.0.0.0/8
	allow-axfr-ips=127.0.0.0/8
	EOF
}

powerdns_rows()
{
	cat <<-EOF
	INSERT INTO domains (name, type) VALUES
	    ('$zone', 'NATIVE'), ('$reverse', 'NATIVE');
	INSERT INTO records (domain_id, name, type, content, ttl, auth)
	    SELECT id, name, 'SOA',
	    'ns.$zone hostmaster.$zone 1 3600 600 604800 60', 3600, 1
	    FROM domains UNION
	    SELECT id, name, 'NS', 'ns.$zone', 3600, 1 FROM domains;
	INSERT INTO tsigkeys (name, algorithm, secret) VALUES
	    ('$1', 'hmac-sha256', '$(secret_of "$1")');
	INSERT INTO domainmetadata (domain_id, kind, content)
	    SELECT id, 'TSIG-ALLOW-DNSUPDATE', '$1' FROM domains UNION
	    SELECT id, 'TSIG-ALLOW-AXFR', '$1' FROM domains;
	EOF
}

# Creates a server with empty zones, replacing any previous one.
install_powerdns()
{
	rm -rf "${work:?}/$1"
	mkdir "$work/$1"
	powerdns_settings "$1" "$2" >"$work/$1/pdns.conf"
	schema=/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql
	{ cat "$schema" && powerdns_rows "$1"; } |
	    sqlite3 -bail "$work/$1/db.sqlite3"
}

start_powerdns()
{
	start "$1" pdns_server --config-dir="$work/$1"
	wait_for "PowerDNS $1" "$started" "$work/$1.log" is_responding "$2"
}

is_responding()
{
	dig +short +time=1 +tries=1 +norecurse "@$host" -p "$1" "$zone" SOA |
	    grep -q hostmaster
}

# Prints the A records in a server's database; it need not be running.
addresses()
{
	sqlite3 -cmd '.timeout 5000' "$work/$1/db.sqlite3" "SELECT
	    printf('    %-20s %d A %s', name, ttl, content) FROM records
	    WHERE type = 'A' ORDER BY name"
}

show_targets()
{
	for name in target-1 target-2; do
		echo "$name:"
		addresses "$name" | grep . || echo "    (no addresses)"
	done
}

# The ddns-mux configuration.

target_group()
{
	cat <<-EOF
	{
	    name = "$1";
	    address = "$host:$2";
	    tsig = {
	      name = "$1.";
	      algorithm = "hmac-sha256";
	      key_file = "$1.key";
	    };
	  }
	EOF
}

mux_settings()
{
	cat <<-EOF
	listen_udp = "$host:$port";
	listen_tcp = "$host:$port";
	require_confirmation = "available";
	sync_zones = [ "$zone", "$reverse" ];
	sync_edits_from = "target-1";
	user = "$user";
	state_dir = "$work/state";
	control_socket = "$socket";
	incoming_tsig = {
	  name = "demo-client.";
	  algorithm = "hmac-sha256";
	  key_file = "demo-client.key";
	  zones = [ "$zone", "$reverse" ];
	};
	targets = (
	  $(target_group target-1 "$port_1"),
	  $(target_group target-2 "$port_2")
	);
	EOF
}

is_ready()
{
	grep -q 'notice: ready' "$work/ddns-mux.log"
}

ctl()
{
	"$build/ddns-muxctl" -s "$socket" "$@"
}

# Prints the state, its reasons, and the table of name servers.
show_status()
{
	printf '\nFrom "ddns-muxctl status":\n'
	ctl status | sed -n -e '/^workers/,/^target \//{/^target \//!d;}' \
	    -e '/^state/,/^$/{/./p;}'
}

is_down()
{
	ctl status | grep -q "$1 .* down"
}

# show_in_sync count: waits for sync, then checks in the databases that both
# servers have the same addresses, and that many.
show_in_sync()
{
	ctl wait --timeout 60 || {
		cat "$work/ddns-mux.log" >&2
		fail "the targets are not in sync"
	}
	show_targets
	[ "$(addresses target-1)" = "$(addresses target-2)" ] &&
	    [ "$(addresses target-2 | wc -l)" -eq "$1" ] ||
	    fail "a target has the wrong records"
	show_status
}

start_mux()
{
	mux_settings >"$work/ddns-mux.conf"
	start ddns-mux "$build/ddns-mux" -d -v -f "$work/ddns-mux.conf"
	mux=$started
	wait_for "ddns-mux on $host:$port" "$mux" "$work/ddns-mux.log" is_ready
}

update_lines()
{
	printf '%s\\n' "server $host $port" "zone $zone" \
	    "update add $1.$zone 300 A $2" "send"
}

update_command()
{
	printf '%s | %s\n' "printf '$(update_lines "$1" "$2")'" \
	    "nsupdate -k $work/demo-client.key"
}

send_update()
{
	echo "nsupdate: add $1.$zone 300 A $2"
	sh -c "$(update_command "$1" "$2")" || {
		cat "$work/ddns-mux.log" >&2
		fail "the update failed"
	}
}

# ask_for_name label address: sends what Kea sends for a name that is in use
# (RFC 4703 5.3.2).  It succeeds only if the name has this client's DHCID.
ask_for_name()
{
	dhcid=AAEBOSD+XR3Os/0LozeXVqcNc7FwCfQdWL3b/NaiUDlW2No=
	echo "nsupdate: add $1.$zone 300 A $2, if the name is this client's"
	! printf '%s\n' "server $host $port" "zone $zone" \
	    "prereq yxdomain $1.$zone" "prereq yxrrset $1.$zone DHCID $dhcid" \
	    "update delete $1.$zone A" "update add $1.$zone 300 A $2" send |
	    nsupdate -k "$work/demo-client.key" 2>/dev/null ||
	    fail "the name was replaced"
	printf 'The name is protected.  "ddns-muxctl lookup %s" says why:\n\n' "$1"
}

has_problem()
{
	ctl status | grep -q "recent problems"
}

# edit_directly server label address: adds an A record with pdnsutil, which
# takes a relative name before version 5, and an absolute one from then on.
edit_directly()
{
	case $(pdnsutil --version) in
	"pdnsutil 4."*) owner=$2 ;;
	*) owner=$2.$zone ;;
	esac
	echo "$1: pdnsutil add-record $zone $owner A 300 $3"
	pdnsutil --config-dir="$work/$1" add-record "$zone" "$owner" A 300 \
	    "$3" >"$work/pdnsutil.log" 2>&1 || {
		cat "$work/pdnsutil.log" >&2
		fail "the edit failed"
	}
}

# Kea runs as a copy, because AppArmor denies the original access to $work.  The
# copies are not in $work, whose file system may forbid executing them.  Nor may
# they be in $build itself, where the tests would prefer them to a newer Kea.
copy_kea()
{
	mkdir -p "$copies"
	install "$(command -v kea-dhcp-ddns)" "$(command -v kea-dhcp4)" "$copies"
}

# Starts kea-dhcp-ddns with the exported configuration, on a free port.
start_kea()
{
	case $(kea-dhcp-ddns -v) in
	2.[0-4].*) set -- ;;
	*) set -- --secret-file "$work/kea.secret" ;;
	esac
	kea_port=$(free_port)
	"$build/ddns-muxctl" -f "$work/ddns-mux.conf" export kea "$@" \
	    2>"$work/export.log" >"$work/exported.conf" ||
	    fail "$(cat "$work/export.log")"
	sed "s/: 53001,/: $kea_port,/" "$work/exported.conf" >"$work/kea.conf"
	start kea env KEA_PIDFILE_DIR="$work" KEA_LOCKFILE_DIR="$work" \
	    "$copies/kea-dhcp-ddns" -c "$work/kea.conf"
	kea=$started
	wait_for Kea "$kea" "$work/kea.log" is_kea_listening
}

is_kea_listening()
{
	grep -q ":$(printf %04X "$kea_port") " /proc/net/udp
}

# has_kea_logged count pattern
has_kea_logged()
{
	[ "$(grep -c "$2" "$work/kea.log")" -ge "$1" ]
}

# send_lease label address: sends what Kea's DHCP server sends for a new lease.
send_lease()
{
	echo "Kea: a lease of $2 for $1.$zone"
	/usr/bin/python3 -I - <<-EOF
	import json, socket
	text = json.dumps({
	    "change-type": 0, "forward-change": True, "reverse-change": True,
	    "fqdn": "$1.$zone.", "ip-address": "$2", "dhcid": "000101" + "AB" * 32,
	    "lease-expires-on": "20371231235959", "lease-length": 300,
	    "use-conflict-resolution": True}).encode()
	socket.socket(type=socket.SOCK_DGRAM).sendto(
	    len(text).to_bytes(2, "big") + text, ("$host", $kea_port))
	EOF
}

dhcp_settings()
{
	set -- /usr/lib*/kea/hooks /usr/lib/*/kea/hooks
	[ -d "$1" ] || shift
	kea_socket='{ "socket-type": "unix", "socket-name": "'$dhcp/socket'" }'
	case $(kea-dhcp-ddns -v) in
	2.*) kea_socket="\"control-socket\": $kea_socket" ;;
	*) kea_socket="\"control-sockets\": [ $kea_socket ]" ;;
	esac
	cat <<-EOF
	{ "Dhcp4": {
	  $kea_socket,
	  "hooks-libraries": [ { "library": "$1/libdhcp_lease_cmds.so" } ],
	  "lease-database": { "type": "memfile", "persist": false },
	  "dhcp-ddns": { "enable-updates": true, "server-port": $kea_port },
	  "subnet4": [ { "id": 1, "subnet": "192.0.2.0/24",
	    "pools": [ { "pool": "192.0.2.100-192.0.2.199" } ] } ] } }
	EOF
}

# Starts kea-dhcp4.  It has no interfaces, and so serves no clients.
start_dhcp()
{
	dhcp=$work/dhcp
	mkdir -m 750 "$dhcp"
	dhcp_settings >"$dhcp/kea.conf"
	start dhcp env KEA_PIDFILE_DIR="$dhcp" KEA_LOCKFILE_DIR="$dhcp" \
	    KEA_CONTROL_SOCKET_DIR="$dhcp" \
	    "$copies/kea-dhcp4" -c "$dhcp/kea.conf"
	wait_for kea-dhcp4 "$started" "$work/dhcp.log" \
	    grep -q DHCP4_STARTED "$work/dhcp.log"
}

# add_lease label address: gives kea-dhcp4 a lease without causing an update.
add_lease()
{
	/usr/bin/python3 -I - <<-EOF
	import json, socket
	with socket.socket(socket.AF_UNIX) as kea:
	    kea.connect("$dhcp/socket")
	    kea.sendall(json.dumps({"command": "lease4-add", "arguments": {
	        "ip-address": "$2", "hw-address": "02:00:00:00:00:01",
	        "hostname": "$1.$zone.", "fqdn-fwd": True,
	        "fqdn-rev": True}}).encode())
	    response = json.load(kea.makefile())
	assert response["result"] == 0, response
	EOF
}

heading "installing missing packages"
sh "$top/tests/tools/install-deps.sh" build demo
PATH=$PATH:/usr/sbin:/sbin

heading "building in $build"
(build_all)
copy_kea

work=$(mktemp -d)
socket=$work/run/control.sock
user=
if [ "$(id -u)" -eq 0 ] && setpriv --reuid=nobody true 2>/dev/null; then
	user=nobody
	chmod 711 "$work"
fi
for name in demo-client target-1 target-2; do
	make_key "$name"
done
port_1=$(free_port)
port_2=$(free_port)
heading "starting two PowerDNS servers, each with its own database and key"
install_powerdns target-1 "$port_1"
install_powerdns target-2 "$port_2"
start_powerdns target-1 "$port_1"
start_powerdns target-2 "$port_2"
second=$started
heading "starting ddns-mux on $host:$port, with two synced zones"
start_mux
ctl wait --timeout 60
# In a container, root may be unable to change to another user.
! grep -E ' (warning|error): ' "$work/ddns-mux.log" |
    grep -v 'running as root' || fail "the start has caused warnings"

next_screen "1. One update reaches both servers"
send_update hello 192.0.2.1
show_in_sync 1

next_screen "2. target-2 is stopped; updates still succeed"
stop "$second"
send_update outage 192.0.2.2
show_targets
wait_for "the outage in the status" "$mux" "$work/ddns-mux.log" is_down target-2
show_status

next_screen "3. target-2 is restarted, and gets the update that it missed"
start_powerdns target-2 "$port_2"
second=$started
show_in_sync 2

next_screen "4. target-2 is wiped: a new database with empty zones"
stop "$second"
install_powerdns target-2 "$port_2"
show_targets

next_screen "5. target-2 is restarted, and is filled from target-1"
start_powerdns target-2 "$port_2"
show_in_sync 2

next_screen "6. target-1 is edited by hand, and the edit is copied to target-2"
edit_directly target-1 printer 192.0.2.9
show_in_sync 3
grep -q "edit by hand: printer" "$work/ddns-mux.log" ||
    fail "the edit was not logged"

next_screen "7. A DHCP client cannot take the name of the printer"
ask_for_name printer 192.0.2.77
wait_for "the problem in the status" "$mux" "$work/ddns-mux.log" has_problem
"$build/ddns-muxctl" -f "$work/ddns-mux.conf" lookup printer |
    tee "$work/lookup.txt" | fold -s
grep -q "taken by a static record" "$work/lookup.txt" ||
    fail "lookup did not find the cause"

next_screen "8. ddns-mux is stopped; Kea retries for about a minute"
start_kea
stop "$mux"
send_lease laptop 192.0.2.100
for attempt in 1 2 3 4; do
	wait_for "Kea's timeout" "$kea" "$work/kea.log" \
	    has_kea_logged "$attempt" DHCP_DDNS_FORWARD_ADD_
	echo "Kea: no response to attempt $attempt"
done
echo "ddns-mux is started again."
start_mux
wait_for "the lease" "$kea" "$work/kea.log" has_kea_logged 1 ADD_SUCCEEDED
show_in_sync 4

next_screen "9. After a longer outage, DNS is repaired from Kea's leases"
start_dhcp
add_lease phone 192.0.2.100
echo "Kea has given the laptop's address to a phone, but its updates were lost."
printf '\nFrom "ddns-muxctl leases --repair --yes":\n'
"$build/ddns-muxctl" -f "$work/ddns-mux.conf" leases --repair --yes \
    "$dhcp/socket" || fail "the repair failed"
ctl wait --timeout 60
show_targets | grep -e : -e 192.0.2.100
[ "$(show_targets | grep -oE 'laptop|phone' | xargs)" = "phone phone" ] ||
    fail "the phone has not replaced the laptop"

next_screen "The demo has succeeded"
cat <<EOF
Two servers without a shared database ended with the same records, after an
outage, a wiped disk, and an edit by hand.  A static name stayed protected.
A lease survived an outage of ddns-mux itself, and one command made up for
the updates that Kea had lost.
To set up your own site, follow doc/QUICKSTART.md.
EOF
[ -z "$once" ] || exit 0

heading "Try these in another terminal"
echo "# Show the whole status:"
echo "$build/ddns-muxctl -s $socket"
echo "# Add a host:"
update_command again 192.0.2.3
echo "# List the zone on each server, with its bookkeeping records:"
echo "dig @$host -p $port_1 $zone AXFR"
echo "dig @$host -p $port_2 $zone AXFR"
heading "The log of ddns-mux follows; Ctrl-C ends the demo"
tail -n 0 -f "$work/ddns-mux.log" &
pids="$! $pids"
trap 'exit 0' INT
wait "$mux" || :
fail "ddns-mux has exited"
