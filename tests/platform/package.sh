#!/bin/sh
# SPDX-License-Identifier: ISC
# Tests the Debian package without installing it on the host.
#
#	sh tests/platform/package.sh builddir outdir
#
# Builds from the checkout and from the tarball must be identical. Also checks
# lintian, hardening, libraries, files, versions, the units' security scores,
# and the init script (relocated to outdir).

set -eu

build=$1
mkdir -p "$2"
out=$(cd "$2" && pwd)
top=$(cd "$(dirname "$0")/../.." && pwd)
failed=0

error()
{
	printf 'package: %s\n' "$*" >&2
	failed=1
}

# build_package DIRECTORY OPTION
build_package()
{
	(cd "$out/$1" && DEB_BUILD_OPTIONS="nocheck parallel=$(nproc)" \
	    dpkg-buildpackage -us -uc "$2")
}

# assert_eq LABEL EXPECTED ACTUAL
assert_eq()
{
	[ "$2" = "$3" ] || error "$1: got $3, expected $2"
}

# libraries PROGRAM: prints the names of its libraries, without versions.
libraries()
{
	objdump -p "$root/usr/sbin/$1" | awk '$1 == "NEEDED" { print $2 }' |
	    sed 's/\.so.*//' | sort | xargs
}

check_binaries()
{
	assert_eq "libraries of ddns-mux" \
	    "libbsd libc libconfig libcrypto libseccomp" "$(libraries ddns-mux)"
	assert_eq "libraries of ddns-muxctl" \
	    "libbsd libc libconfig libcrypto libjansson libldns" \
	    "$(libraries ddns-muxctl)"
	# Debian 12's crt1.o lacks the control flow protection mark, so every
	# program lacks it.  Newer versions also expect ARM's branch protection.
	skip=--nocfprotection
	if hardening-check --help | grep -q -e --nobranchprotection; then
		skip="$skip --nobranchprotection"
	fi
	# Word splitting is intended.
	# shellcheck disable=SC2086
	hardening-check $skip "$root"/usr/sbin/* ||
	    error "hardening-check fails"
}

check_links()
{
	guides=$root/usr/share/doc/ddns-mux
	for dir in "$guides" "$guides/design"; do
		for file in $(grep -oh ']([^)#:]*[)#]' "$dir"/*.md |
		    tr -d ']()#'); do
			[ -e "$dir/$file" ] || error "a guide links to $file"
		done
	done
}

check_files()
{
	# check_links covers the guides.  Debian 12 has units in /lib.
	(cd "$root" && find . -type f ! -name '*.md' |
	    sed 's|^\./lib/|./usr/lib/|' | LC_ALL=C sort) >"$out/files"
	cat >"$out/files.expected" <<-END
	./etc/init.d/ddns-mux
	./usr/lib/systemd/system/ddns-mux-repair.service
	./usr/lib/systemd/system/ddns-mux-repair.timer
	./usr/lib/systemd/system/ddns-mux.service
	./usr/lib/tmpfiles.d/ddns-mux.conf
	./usr/sbin/ddns-mux
	./usr/sbin/ddns-muxctl
	./usr/share/bash-completion/completions/ddns-muxctl
	./usr/share/doc/ddns-mux/README.Debian
	./usr/share/doc/ddns-mux/README.gz
	./usr/share/doc/ddns-mux/changelog.Debian.gz
	./usr/share/doc/ddns-mux/changelog.gz
	./usr/share/doc/ddns-mux/copyright
	./usr/share/doc/ddns-mux/ddns-mux.rules.yml
	./usr/share/doc/ddns-mux/deploy-zone.sh
	./usr/share/doc/ddns-mux/design/alternatives.svg
	./usr/share/doc/ddns-mux/examples/ddns-mux.conf.example
	./usr/share/doc/ddns-mux/grafana.json
	./usr/share/doc/ddns-mux/outage.png
	./usr/share/doc/ddns-mux/subzone-gmysql.conf
	./usr/share/doc/ddns-mux/subzone-gmysql.sql
	./usr/share/doc/ddns-mux/subzone-gpgsql.conf
	./usr/share/doc/ddns-mux/subzone-gpgsql.sql
	./usr/share/doc/ddns-mux/subzone-gsqlite3.conf
	./usr/share/doc/ddns-mux/subzone-gsqlite3.sql
	./usr/share/lintian/overrides/ddns-mux
	./usr/share/man/man5/ddns-mux.conf.5.gz
	./usr/share/man/man8/ddns-mux.8.gz
	./usr/share/man/man8/ddns-muxctl.8.gz
	END
	diff -u "$out/files.expected" "$out/files" ||
	    error "unexpected file list"
}

# debian/changelog must match configure.ac.
check_versions()
{
	version=$("$root/usr/sbin/ddns-mux" -V | sed -n 's/^ddns-mux //p')
	assert_eq "debian/changelog" "$version" "$packaged"
}

# check_exposure UNIT THRESHOLD: systemd's score runs from 0 (confined) to 100.
check_exposure()
{
	systemd-analyze security --offline=yes --threshold="$2" --no-pager \
	    "$(find "$root" -name "$1")" >"$out/security" || {
		cat "$out/security"
		error "$1 exceeds the exposure threshold"
	}
}

# init ACTION STATUS LABEL: runs the init script and checks its exit status.
init()
{
	status=0
	sh "$out/init" "$1" >"$out/output" 2>&1 || status=$?
	cat "$out/output"
	assert_eq "init script, $1, $3: exit status" "$2" "$status"
}

assert_output()
{
	grep -q -- "$1" "$out/output" || error "missing output: $1"
}

pid()
{
	cat "$root/run/ddns-mux.pid"
}

configure()
{
	cat >"$conf" <<-END
	listen_udp = "127.0.0.1:$port";
	user = ""; state_dir = "$root/state";
	control_socket = "$root/run/control.sock";
	incoming_tsig = { name = "client.";
	    key = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="; };
	targets = ( { name = "nobody"; address = "127.0.0.1:9";
	    tsig = { name = "target.";
	        key = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="; }; } );
	${1-}
	END
	chmod 640 "$conf"
}

init_prepare()
{
	mkdir -p "$root/run" "$root/etc/ddns-mux"
	sed -e "s|/usr/sbin/ddns-mux|$root&|" -e "s|=/etc/|=$root/etc/|" \
	    -e "s|=/run/|=$root/run/|" "$root/etc/init.d/ddns-mux" >"$out/init"
	# Wrap ddns-muxctl so that it uses the relocated socket.
	mv "$root/usr/sbin/ddns-muxctl" "$root/usr/sbin/muxctl"
	printf '#!/bin/sh\nexec %s -s "%s" "$@"\n' "$root/usr/sbin/muxctl" \
	    "$root/run/control.sock" >"$root/usr/sbin/ddns-muxctl"
	chmod +x "$root/usr/sbin/ddns-muxctl"
	port=$(/usr/bin/python3 -I -c 'import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("127.0.0.1", 0))
print(s.getsockname()[1])')
}

# shellcheck disable=SC2317 # called by a trap
stop_daemon()
{
	if [ -s "$root/run/ddns-mux.pid" ]; then
		kill "$(pid)" || :
	fi
}

# Waits up to 30 seconds for the status to show exactly one worker.
has_one_worker()
{
	until=$(($(date +%s) + 30))
	until "$root/usr/sbin/muxctl" -s "$root/run/other.sock" status |
	    grep -q '^workers  *1 of 1'; do
		[ "$(date +%s)" -lt "$until" ] || return 1
	done
}

check_init()
{
	conf=$root/etc/ddns-mux/ddns-mux.conf
	init_prepare
	trap stop_daemon EXIT
	init status 3 "not running"
	init stop 0 "not running"
	init reload 7 "not running"
	init start 6 "no configuration"
	assert_output README.Debian
	echo "# nothing" >"$conf"
	init start 6 "only comments"

	configure "nonsense = 1;"
	init start 1 "invalid configuration"
	assert_output "$conf:9: "
	init status 3 "invalid configuration"

	configure
	init start 0 "valid configuration"
	before=$(pid)
	init start 0 "running"
	init status 0 "running"
	init reload 0 "valid configuration"
	init force-reload 0 "valid configuration"
	assert_eq "PID after reload" "$before" "$(pid)"

	configure "nonsense = 1;"
	for action in reload force-reload restart try-restart; do
		init $action 1 "invalid configuration"
		assert_output "$conf:9: "
		init status 0 "after $action"
		assert_eq "PID after failed $action" "$before" "$(pid)"
	done

	# Without a control socket, reload falls back to SIGHUP.
	configure "workers = 1;"
	mv "$root/run/control.sock" "$root/run/other.sock"
	init reload 0 "no control socket"
	has_one_worker || error "SIGHUP did not reload"
	assert_eq "PID after SIGHUP" "$before" "$(pid)"

	init restart 0 "valid configuration"
	[ "$before" != "$(pid)" ] || error "restart: PID unchanged"
	before=$(pid)
	init try-restart 0 "valid configuration"
	[ "$before" != "$(pid)" ] || error "try-restart: PID unchanged"
	init stop 0 "running"
	init status 3 "stopped"
	init try-restart 0 "stopped"
	init status 3 "not running"
	init nonsense 2 "no such action"
	trap - EXIT
}

rm -rf "${out:?}"/*
packaged=$(dpkg-parsechangelog -l "$top/debian/changelog" -S Version |
    sed 's/-[^-]*$//')
tarball=$out/ddns-mux_$packaged.orig.tar.gz
make -C "$build" --no-print-directory dist distdir=ddns-mux-package
mv "$build/ddns-mux-package.tar.gz" "$tarball"
mkdir "$out/first" "$out/git" "$out/another-dir"
if [ -e "$top/.git" ]; then
	(cd "$top" && git ls-files -z | tar -c --null -T -) |
	    tar -x -C "$out/git"
else
	tar -xzf "$tarball" -C "$out/git" --strip-components=1
fi
build_package git --build=binary
mv "$out"/*.deb "$out/first"
tar -xzf "$tarball" -C "$out/another-dir" --strip-components=1
build_package another-dir --build=full
for deb in "$out"/*.deb; do
	cmp "$deb" "$out/first/${deb##*/}" || error "not reproducible"
done
root=$out/root
deb=$(ls "$out"/ddns-mux_*.deb)
dpkg-deb -x "$deb" "$root"

# No Standards-Version is current in every release.
lintian --pedantic --display-info --fail-on error,warning,info,pedantic \
    --suppress-tags out-of-date-standards-version \
    --allow-root "$out"/ddns-mux_*.changes || error "lintian failed"
check_files
check_links
check_binaries
check_versions
check_exposure ddns-mux.service 20
check_exposure ddns-mux-repair.service 25
check_init
exit $failed
