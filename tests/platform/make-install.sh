#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks that "make install" installs the expected files and working programs,
# and that "make uninstall" restores the tree.
#
#	sh tests/platform/make-install.sh builddir

set -eu

build=$1
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT

fail()
{
	printf 'uninstall: %s\n' "$*" >&2
	exit 1
}

# Lists the name, type, mode and checksum of each file.
tree()
{
	(cd "$root/tree" && find . -printf '%p %y %m\n' | sort &&
	    find . -type f -exec cksum {} + | sort -k 3)
}

run_make()
{
	make -C "$build" --no-print-directory DESTDIR="$root/tree" "$@" \
	    >"$root/log" 2>&1 || {
		cat "$root/log" >&2
		fail "make $*"
	}
}

# Create the standard directories, and an unrelated file that must survive.
prefix=$root/tree/usr/local
mkdir -p "$prefix/sbin" "$prefix/share/doc" "$prefix/share/man/man8" \
    "$prefix/lib/systemd/system"
echo other >"$prefix/share/man/man8/other.8"
tree >"$root/before"

run_make install prefix=/usr/local
# Of the guides, only README is checked.
(cd "$root/tree" && find . -type f ! -path './usr/local/share/doc/*/[A-QS-Z]*' |
    sort) >"$root/files"
if command -v systemctl >/dev/null; then
	printf './usr/local/lib/systemd/system/%s\n' ddns-mux-repair.service \
	    ddns-mux-repair.timer ddns-mux.service | sort
fi >"$root/expected"
cat >>"$root/expected" <<-END
	./usr/local/sbin/ddns-mux
	./usr/local/sbin/ddns-muxctl
	./usr/local/share/bash-completion/completions/ddns-muxctl
	./usr/local/share/doc/ddns-mux/README
	./usr/local/share/doc/ddns-mux/ddns-mux.conf.example
	./usr/local/share/doc/ddns-mux/ddns-mux.rules.yml
	./usr/local/share/doc/ddns-mux/deploy-zone.sh
	./usr/local/share/doc/ddns-mux/design/alternatives.svg
	./usr/local/share/doc/ddns-mux/grafana.json
	./usr/local/share/doc/ddns-mux/outage.png
	./usr/local/share/doc/ddns-mux/subzone-gmysql.conf
	./usr/local/share/doc/ddns-mux/subzone-gmysql.sql
	./usr/local/share/doc/ddns-mux/subzone-gpgsql.conf
	./usr/local/share/doc/ddns-mux/subzone-gpgsql.sql
	./usr/local/share/doc/ddns-mux/subzone-gsqlite3.conf
	./usr/local/share/doc/ddns-mux/subzone-gsqlite3.sql
	./usr/local/share/man/man5/ddns-mux.conf.5
	./usr/local/share/man/man8/ddns-mux.8
	./usr/local/share/man/man8/ddns-muxctl.8
	./usr/local/share/man/man8/other.8
END
diff -u "$root/expected" "$root/files" || fail "unexpected file list"
"$prefix/sbin/ddns-mux" -V | grep -q '^ddns-mux [0-9]' || fail "ddns-mux -V"
"$prefix/sbin/ddns-muxctl" -V | grep -q '^ddns-muxctl [0-9]' ||
    fail "ddns-muxctl -V"

run_make uninstall prefix=/usr/local
tree >"$root/after"
diff -u "$root/before" "$root/after" || fail "tree not restored"
