#!/bin/sh
# SPDX-License-Identifier: ISC
# Runs the README's two commands as a new user would: in a minimal installation
# of a Debian release, on a copy of the files that git tracks.
#
#	sh tests/platform/fresh-debian.sh [--container | --sudo | --user]
#	    RELEASE [command]
#	sh tests/platform/fresh-debian.sh --package RELEASE
#
# RELEASE is bookworm, trixie or testing.  A command replaces the two.
# Requires root.  The system is created in build-RELEASE/root, and remains there
# until the next run.  MIRROR selects another Debian mirror.  FRESH_ROOT is the
# absolute path of another directory for the system.  If that exists, it is used
# as it is, and it may have services enabled.
#
# The commands run with all privileges of root, unless an option is given:
#
# --container  as root with Docker's default capabilities, 64 MB of /dev/shm
#              and no IPv6
# --sudo       as an ordinary user who may use sudo
# --user       as an ordinary user, after root has installed the packages
#
# With --package, root builds and installs the package as README says instead.

set -eu
cd "$(dirname "$0")/../.."

fail()
{
	printf 'fresh-debian: %s\n' "$*" >&2
	exit 1
}

situation=root
case ${1-} in
-h | --help)
	sed -n '3,/^$/s/^# \{0,1\}//p' tests/platform/fresh-debian.sh
	exit
	;;
--container | --sudo | --user | --package)
	situation=${1#--}
	shift
	;;
esac
case ${1-} in
"" | *[!a-z]*) fail "usage: fresh-debian.sh [option] RELEASE [command]" ;;
esac
[ "$(id -u)" -eq 0 ] || fail "run as root"
release=$1
root=${FRESH_ROOT:-$(pwd)/build-$release/root}
commands=${2-'sh tests/demo.sh && sh tests/check.sh'}
. tests/platform/debian-root.sh

run_as_root()
{
	run_inside sh -c "$commands"
}

# IPv6 can be turned off only in a network namespace.  That has no route to the
# mirror, so the packages are installed first.
run_as_container()
{
	capabilities=-all$(printf ',+%s' audit_write chown dac_override fowner \
	    fsetid kill mknod net_bind_service net_raw setfcap setgid setpcap \
	    setuid sys_chroot)
	set -- setpriv --bounding-set="$capabilities" sh -c
	run_inside "$@" "$install" &&
	    run_inside unshare --net sh -euc '
		mount -t proc proc /mnt
		echo 1 >/mnt/sys/net/ipv6/conf/all/disable_ipv6
		echo 0 >/mnt/sys/net/ipv4/ip_unprivileged_port_start
		umount /mnt
		ip link set lo up
		mount -t tmpfs -o size=64m,noexec,nosuid,nodev none /dev/shm
		exec "$@"' sh "$@" "$commands"
}

# run_unprivileged PREPARATION: runs that as root, and the commands as a user.
# The user has a private group, and the umask that commonly goes with it.
run_unprivileged()
{
	run_inside sh -ec "$1
	    id tester >/dev/null 2>&1 || useradd --create-home tester
	    chown -R tester: .
	    chmod -R g+w ." &&
	    run_inside setpriv --reuid=tester --regid=tester --init-groups \
		--reset-env sh -c "umask 002; $commands"
}

run_as_sudo()
{
	run_unprivileged 'sh tests/tools/install-deps.sh sudo
	    echo "tester ALL = NOPASSWD: ALL" >/etc/sudoers.d/tester'
}

run_as_user()
{
	run_unprivileged "$install"
}

run_as_package()
{
	commands=$(package_commands) && run_inside sh -ec "$commands"
}

boot_links()
{
	(cd "$root" && find etc -type l \
	    \( -path '*.wants/*' -o -path 'etc/rc?.d/S*' \) | sort)
}

if [ -n "${FRESH_ROOT-}" ]; then
	[ -d "$root" ] || create_root
	"run_as_$situation"
	exit
fi

rm -rf "$root"
create_root
boot_links >"$root.links"
"run_as_$situation" || fail "$release: failed"
enabled=$(boot_links | comm -13 "$root.links" - | grep -v /user/ || true)
[ -z "$enabled" ] || [ "$situation" = package ] ||
    fail "$release: services were enabled: $enabled"
echo "fresh-debian: $release: passed"
