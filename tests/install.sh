#!/bin/sh
# SPDX-License-Identifier: ISC
# Installs Debian packages that are missing, and nothing else:
#
#	sh tests/install.sh [set or package] ...
#
# Sets: build, demo, powerdns, test, package.  Requires root or sudo.
# The packages' daemons are not started.

set -eu

packages_of()
{
	case $1 in
	build)
		echo gcc libc6-dev make autoconf automake pkg-config \
		    libssl-dev libconfig-dev libbsd-dev libseccomp-dev
		;;
	demo)
		echo bind9-dnsutils python3 python3-dnspython
		;;
	powerdns)
		echo pdns-server pdns-backend-sqlite3 sqlite3
		;;
	test)
		echo bmake clang clang-format-14 clang-tidy-14 \
		    libclang-rt-14-dev cppcheck groff-base shellcheck \
		    libcmocka-dev libldns3 mandoc procps strace valgrind \
		    python3-pytest python3-pytest-xdist python3-dnspython \
		    bind9 bind9-dnsutils knot knot-dnsutils \
		    pdns-server pdns-backend-sqlite3 sqlite3 \
		    kea-dhcp-ddns-server kea-dhcp4-server isc-dhcp-client \
		    isc-dhcp-server \
		    faketime prometheus prometheus-node-exporter \
		    python3-prometheus-client iproute2 curl \
		    certbot python3-certbot-dns-rfc2136 lego pebble dnsdist \
		    ansible ddclient \
		    openssl chromium-headless-shell
		;;
	package)
		echo binutils debhelper devscripts dpkg-dev libcmocka-dev \
		    lintian pkgconf systemd
		;;
	*)
		echo "$1" # a package
		;;
	esac
}

info()
{
	printf '%s\n' "install: $*"
}

fail()
{
	printf '%s\n' "install: $*" >&2
	exit 1
}

as_root()
{
	if [ "$(id -u)" -eq 0 ]; then
		"$@"
	else
		sudo "$@"
	fi
}

is_installed()
{
	[ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = \
	    installed ]
}

missing_of()
{
	for package; do
		is_installed "$package" || echo "$package"
	done | sort -u
}

# A temporary policy-rc.d prevents daemons from starting during installation. An
# existing one is saved and restored.

policy=/usr/sbin/policy-rc.d
policy_backup=$policy.ddns-mux-aside
policy_mark='# ddns-mux tests/install.sh: while it installs'

exists()
{
	[ -e "$1" ] || [ -L "$1" ]
}

is_ours()
{
	grep -qsxF "$policy_mark" "$1"
}

forbid_daemons()
{
	# An interrupted run may have left the temporary policy behind.
	if exists "$policy" && ! is_ours "$policy"; then
		as_root mv "$policy" "$policy_backup"
	fi
	printf '#!/bin/sh\n%s\nexit 101\n' "$policy_mark" \
	    >"$work/policy-rc.d"
	as_root install -m 755 "$work/policy-rc.d" "$policy"
}

restore_policy()
{
	if exists "$policy_backup"; then
		as_root mv "$policy_backup" "$policy"
	else
		as_root rm -f "$policy"
	fi
}

clean_up()
{
	[ -z "$forbidden" ] || restore_policy
	rm -rf "$work"
}

# Runs apt-get with its output in a log file, and prints progress dots.
run_apt()
{
	{
		as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -y \
		    -o DPkg::Lock::Timeout=300 -o Dpkg::Use-Pty=0 "$@" \
		    </dev/null && : >"$work/succeeded"
	} 2>&1 | while IFS= read -r line; do
		printf '%s\n' "$line" >>"$work/log"
		case $line in
		Get:* | Unpacking* | "Setting up"*) printf . ;;
		esac
	done
	echo
	if ! [ -e "$work/succeeded" ]; then
		tail -n 30 "$work/log" >&2
		fail "apt-get $1 failed"
	fi
	rm "$work/succeeded"
}

[ $# -gt 0 ] || fail "usage: install.sh [set or package] ..."
command -v dpkg-query >/dev/null ||
    fail "dpkg not found; needed: $(for s; do packages_of "$s"; done | xargs)"

wanted=$(for set; do packages_of "$set"; done)
# Word splitting is intended.
# shellcheck disable=SC2086
missing=$(missing_of $wanted | xargs)
[ -n "$missing" ] || exit 0

[ "$(id -u)" -eq 0 ] || command -v sudo >/dev/null ||
    fail "run as root, or install sudo; missing: $missing"

work=$(mktemp -d)
forbidden=
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

info "missing: $missing"
info "fetching the package lists"
run_apt update
info "installing"
forbidden=yes
forbid_daemons
# shellcheck disable=SC2086
run_apt install --no-install-recommends $missing
info "done"
