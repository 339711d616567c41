#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks the BSD support on Linux: the ports' packing lists, the paths in the
# manuals, and the rc.d scripts.
# The sandboxes are tested with the shims in this directory.
#	sh ports.sh BUILDDIR [make]
# BUILDDIR must be configured as in doc/INSTALL.md 3.
set -eu
build=$(cd "$1" && pwd)
make=${2-make}
cd "$(dirname "$0")/../../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP
failed=0

error()
{
	printf '%s\n' "$*" >&2
	failed=1
}

run_make()
{
	(cd "$build" && $make DESTDIR="$work/root" "$@") >"$work/log" 2>&1 || {
		cat "$work/log"
		exit 1
	}
}

installed()
{
	(cd "$work/root/usr/local" && find . -type f) | sed 's,^\./,,' | sort
}

# same_as_installed LABEL: compares $work/listed with the installed files.
same_as_installed()
{
	sort "$work/listed" | diff - "$work/installed" >"$work/diff" ||
	    error "$1 (<) and what is installed (>) differ:
$(grep '^[<>]' "$work/diff")"
}

run_make install
installed >"$work/installed"
# The port moves the example after "make install".
sed -n -e 's/^@bin //' -e 's/^@man //' -e '/^@/d' \
    -e 's,^share/examples/,share/doc/,' -e '/[^/]$/p' \
    conf/packaging/openbsd/pkg/PLIST >"$work/listed"
same_as_installed conf/packaging/openbsd/pkg/PLIST
sed 's,^man/,share/man/,' "$work/installed" | sort >"$work/moved"
mv "$work/moved" "$work/installed"
sed -e '/^@/d' -e 's,%%DOCSDIR%%,share/doc/ddns-mux,' -e 's/\.gz$//' \
    conf/packaging/freebsd/pkg-plist >"$work/listed"
same_as_installed conf/packaging/freebsd/pkg-plist
for list in conf/packaging/openbsd/pkg/PLIST conf/packaging/freebsd/pkg-plist; do
	! grep -q '^@sample.*/ddns-mux\.conf' "$list" ||
	    error "$list: a sample configuration makes init refuse"
	grep -q '^@.*/db/ddns-mux' "$list" || error "$list: no state directory"
done

version=$(sed -n 's/^PACKAGE_VERSION = //p' "$build/Makefile")
grep -qx "DISTNAME =	ddns-mux-$version" conf/packaging/openbsd/Makefile ||
    error "conf/packaging/openbsd/Makefile: not version $version"
grep -qx "DISTVERSION=	$version" conf/packaging/freebsd/Makefile ||
    error "conf/packaging/freebsd/Makefile: not version $version"
[ "$(grep -Fc "ddns-mux-$version.tar.gz" doc/INSTALL.md)" = 2 ] ||
    error "doc/INSTALL.md: not version $version for both systems"

assert_contains()
{
	grep -Fq "$1" "$work/root/usr/local/$2" || error "$2 does not show $1"
}

assert_contains '"_ddnsmux"' share/doc/ddns-mux/ddns-mux.conf.example
assert_contains 'root:_ddnsmux' man/man5/ddns-mux.conf.5
assert_contains /var/run/ddns-mux.pid man/man8/ddns-mux.8
assert_contains /var/run/ddns-mux/control.sock man/man8/ddns-muxctl.8
assert_contains /var/db/ddns-mux man/man5/ddns-mux.conf.5
# The DNS label of zone sync does not change with the user.
assert_contains '.Ql _ddns-mux' man/man8/ddns-mux.8
found=$(cd "$work/root/usr/local" &&
    grep -rn -e '_ddns-mux' -e '[^r]/run/ddns-mux' man share/doc/*/*.example |
    grep -v 'Ql _ddns-mux' || true)
[ -z "$found" ] || error "path or user not substituted: $found"

run_make uninstall
[ -z "$(installed)" ] || error "uninstall leaves $(installed)"

# Minimal stubs for each system's rc.subr.
cat >"$work/openbsd.subr" <<'EOF'
rc_exec() { sh -c "$1"; }
rc_cmd() { daemon=$DDNS_MUX daemon_flags="-v -f $CONFIGURATION" && "rc_$1"; }
EOF
cat >"$work/freebsd.subr" <<'EOF'
load_rc_config() { command=$DDNS_MUX ddns_mux_flags="-v -f $CONFIGURATION"; }
run_rc_command()
{
	eval "_precmd=\${$1_precmd:-} _cmd=\${$1_cmd:-}"
	${_precmd:-:} && ${_cmd:-echo "$1"}
}
EOF
printf '#!/bin/sh\n{ echo "$*"; cat; } >>%s/logged\n' "$work" >"$work/logger"
chmod +x "$work/logger"
echo 'workers = "two";' >"$work/wrong.conf"
cp tests/data/conf/01-minimal.conf "$work/right.conf"
chmod 600 "$work"/*.conf

# run_rc SYSTEM COMMAND CONFIGURATION: runs the rc.d script with the stub.
run_rc()
{
	file=$work/root/etc/rc.d/ddns_mux
	[ "$1" = openbsd ] || file=$work/root/$(sed -n \
	    's/^sysconfdir = //p' "$build/Makefile")/rc.d/ddns_mux
	run_make "install-$1-rc"
	sed "s,^\. .*,. $work/$1.subr," "$file" >"$work/rc"
	DDNS_MUX=$build/ddns-mux CONFIGURATION=$work/$3 PATH=$work:$PATH \
	    dash -u "$work/rc" "$2" >"$work/output" 2>&1
}

for call in 'openbsd configtest' 'freebsd configtest' 'freebsd restart' \
    'freebsd reload'; do
	# Word splitting is intended.
	# shellcheck disable=SC2086
	if run_rc $call wrong.conf; then
		error "$call: invalid configuration accepted"
	fi
	grep -q "^$work/wrong.conf:1: " "$work/output" ||
	    error "$call: error not reported: $(cat "$work/output")"
	# shellcheck disable=SC2086
	run_rc $call right.conf || error "$call: $(cat "$work/output")"
	case $call:$(cat "$work/output") in
	*configtest: | *restart:restart | *reload:reload) ;;
	*) error "$call: prints $(cat "$work/output")" ;;
	esac
done
if ! grep -qx -e '-p daemon.err -t ddns-mux' "$work/logged" ||
    ! grep -q "^$work/wrong.conf:1: " "$work/logged"; then
	error "openbsd configtest: logs $(cat "$work/logged")"
fi
exit $failed
