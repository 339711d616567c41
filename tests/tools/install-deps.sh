#!/bin/sh
# SPDX-License-Identifier: ISC
# Installs what the build and the tests need, if it is missing:
#
#	sh tests/tools/install-deps.sh set ...
#
# The sets are listed below.  Installing requires Debian, and root or sudo; no
# service is started or enabled.  Elsewhere, the script lists what is missing.

set -eu
umask 022 # the demo has a stricter one, which apt-get would inherit
unset PYTHONPYCACHEPREFIX # or the bytecode of packages goes to build-check/
PATH=$PATH:/usr/sbin:/sbin

# Each line has a set, a Debian package, and the ways to detect it: a command,
# pc:PKG-CONFIG-MODULE, py:PYTHON-MODULE, or a file name pattern.  A package
# marked "?" is left out if the Debian release does not have it.
requirements='
build	gcc	gcc
build	libc6-dev	/usr/include/stdio.h
build	make	make
build	autoconf	autoreconf
build	automake	automake
build	pkgconf	pkg-config
build	libssl-dev	pc:libcrypto
build	libconfig-dev	pc:libconfig
build	libbsd-dev	pc:libbsd-overlay
build	libseccomp-dev	pc:libseccomp
build	libjansson-dev	pc:jansson
build	libldns-dev	pc:ldns

demo	bind9-dnsutils	nsupdate
demo	python3	/usr/bin/python[3]
demo	pdns-server	pdns_server
demo	pdns-backend-sqlite3	/usr/lib*/pdns/*sqlite3* /usr/lib/*/pdns/*sqlite3*
demo	sqlite3	sqlite3
demo	kea-dhcp-ddns-server	kea-dhcp-ddns
demo	kea-dhcp4-server	kea-dhcp4

unit	libcmocka-dev	pc:cmocka
unit	python3-dnspython	py:dns

lint	clang-format-14?	clang-format-14
lint	shellcheck	shellcheck
lint	mandoc	mandoc
lint	flake8	flake8
lint	git	git

python	python3-dnspython	py:dns
python	python3-pytest	py:pytest
python	python3-pytest-xdist	py:xdist

core	python3-prometheus-client	py:prometheus_client
core	bind9	named
core	knot	knotd
core	dhcpcd-base	dhcpcd
core	iproute2	ip
core	procps	ps
core	strace	strace
core	groff-base	groff
core	mandoc	mandoc

e2e	pdns-backend-pgsql	/usr/lib*/pdns/*gpgsql* /usr/lib/*/pdns/*gpgsql*
e2e	pdns-backend-lmdb	/usr/lib*/pdns/*lmdb* /usr/lib/*/pdns/*lmdb*
e2e	postgresql	initdb /usr/lib/postgresql/*/bin/initdb
e2e	knot-keymgr?	keymgr
e2e	knot-dnsutils	knsupdate
e2e	kea-dhcp6-server	kea-dhcp6
e2e	systemd	systemd-analyze
e2e	util-linux-extra	pivot_root
e2e	faketime	faketime
e2e	openssl	openssl
e2e	isc-dhcp-server?	dhcpd
e2e	keepalived	keepalived
e2e	jq	jq
e2e	unbound	unbound
e2e	dnsmasq-base	dnsmasq
e2e	ddclient	ddclient
e2e	yadifa?	yadifad

analyse	clang	clang
analyse	clang-tidy	clang-tidy
analyse	cppcheck	cppcheck

release	bmake	bmake
release	musl-tools	musl-gcc
release	zlib1g-dev	pc:zlib
release	libzstd-dev	pc:libzstd
release	libclang-rt-dev	/usr/lib*/clang/*/lib/*/libclang_rt.asan*
release	valgrind	valgrind
release	curl	curl
release	mariadb-server-core	mariadbd
release	mariadb-client	mariadb-dump
release	pdns-backend-mysql	/usr/lib*/pdns/*gmysql* /usr/lib/*/pdns/*gmysql*
release	prometheus	prometheus
release	prometheus-node-exporter	prometheus-node-exporter
release	certbot	certbot
release	python3-certbot-dns-rfc2136	py:certbot_dns_rfc2136
release	lego	lego
release	pebble	pebble
release	dnsdist	dnsdist
release	ansible	ansible-playbook
release	chromium-headless-shell	chromium-headless-shell
release	adduser	adduser

package	git	git
package	build-essential	/usr/share/build-essential/list
package	debhelper	dh
package	devscripts	hardening-check
package	dpkg-dev	dpkg-buildpackage
package	lintian	lintian
package	systemd	systemd-analyze

i386	gcc-i686-linux-gnu	i686-linux-gnu-gcc
s390x	gcc-s390x-linux-gnu	s390x-linux-gnu-gcc
s390x	qemu-user	qemu-s390x
arm64	gcc-aarch64-linux-gnu	aarch64-linux-gnu-gcc
arm64	qemu-user	qemu-aarch64
armv6	gcc-arm-linux-gnueabihf	arm-linux-gnueabihf-gcc
armv6	qemu-user	qemu-arm
galera	mariadb-server	wsrep_sst_rsync
galera	galera-4	/usr/lib*/galera/libgalera_smm.so
galera	galera-arbitrator-4	garbd
galera	rsync	rsync
galera	pdns-backend-mysql	/usr/lib*/pdns/*gmysql* /usr/lib/*/pdns/*gmysql*
coverage	gcovr	gcovr
fresh	debootstrap	debootstrap
fresh	util-linux-extra	pivot_root
sudo	sudo	sudo
dhcp6	kea-dhcp6-server	kea-dhcp6
stock	qemu-system-x86	qemu-system-x86_64
stock	e2fsprogs	mkfs.ext4
stock	openssh-client	ssh
stock	dhcpcd-base	dhcpcd
stock	iproute2	ip
'

info()
{
	printf '%s\n' "install: $*"
}

fail()
{
	printf '%s\n' "install: $*" >&2
	exit 1
}

# cannot_install REASON: says what is missing, and what works without it.
cannot_install()
{
	fold -s >&2 <<-EOF
	install: $1.  These Debian packages, or their equivalents, are missing:

	$packages

	The demo and the tests with real servers need Linux.  The programs and their
	unit tests need only a C compiler, make, autoconf, automake, pkg-config,
	OpenSSL, libconfig, Jansson, cmocka and, except on a BSD, libbsd (see
	doc/INSTALL.md):

	    autoreconf -fi && ./configure && make check
	EOF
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

is_detected()
{
	for probe; do
		case $probe in
		pc:*) pkg-config --exists "${probe#pc:}" ;;
		py:*) /usr/bin/python3 -I -c "import ${probe#py:}" ;;
		/*) [ -e "$probe" ] ;;
		*) command -v "$probe" ;;
		esac >/dev/null 2>&1 && return
	done
	return 1
}

is_available()
{
	LC_ALL=C apt-cache policy "$1" 2>/dev/null | grep -q 'Candidate: [0-9]'
}

# to_install SET ...: prints the packages that are needed and not detected.
to_install()
{
	printf '%s\n' "$requirements" | while read -r group package probes; do
		case " $* " in
		*" $group "*) ;;
		*) continue ;;
		esac
		# The patterns are meant to be expanded.
		# shellcheck disable=SC2086
		! is_detected $probes || continue
		[ "$package" = "${package%\?}" ] ||
		    is_available "${package%\?}" || continue
		echo "${package%\?}"
	done | awk '!is_listed[$0]++' | xargs
}

# A temporary policy-rc.d prevents daemons from starting during installation. An
# existing one is saved and restored.

policy=/usr/sbin/policy-rc.d
policy_backup=$policy.ddns-mux-aside
policy_mark='# ddns-mux tests/tools/install-deps.sh: while it installs'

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

# Prints the links that start services at boot.
boot_links()
{
	find /etc/systemd/system /etc/rc[2-5S].d -type l \
	    \( -path '*.wants/*' -o -path '*.requires/*' -o -name 'S[0-9]*' \) \
	    2>/dev/null | sort
}

# Debian enables each service that it installs.
disable_new_services()
{
	boot_links | comm -13 "$work/links" - | while read -r link; do
		case $link in
		/etc/rc*) ! exists "$link" ||
		    as_root update-rc.d "${link#*/S[0-9][0-9]}" disable ;;
		*) as_root rm -f "$link" ;;
		esac
	done >/dev/null 2>&1
}

clean_up()
{
	if [ -n "$forbidden" ]; then
		disable_new_services || info "cannot disable the new services"
		restore_policy
	fi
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

[ $# -gt 0 ] || fail "usage: install-deps.sh set ..."
for group; do
	printf '%s\n' "$requirements" | grep -q "^$group	" ||
	    fail "no such set: $group"
done

packages=$(to_install "$@")
[ -n "$packages" ] || exit 0
command -v dpkg >/dev/null && command -v apt-get >/dev/null ||
    cannot_install "this system is not Debian"
[ "$(id -u)" -eq 0 ] || { command -v sudo >/dev/null && sudo true; } ||
    cannot_install "only root or a user of sudo can install packages"

work=$(mktemp -d)
forbidden=
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

info "fetching the package lists"
run_apt update
packages=$(to_install "$@")
info "installing $packages"
boot_links >"$work/links"
forbidden=yes
forbid_daemons
# Word splitting is intended.
# shellcheck disable=SC2086
run_apt install --no-install-recommends $packages
packages=$(to_install "$@")
[ -z "$packages" ] || fail "installed, but not detected: $packages"
info "done"
