#!/bin/sh
# SPDX-License-Identifier: ISC
# Tests ddns-mux on stock Debian hosts, with Debian's own kernel, systemd and
# AppArmor: the demo, the tests that depend on the host, and the guides through
# a reboot.  Any unexpected denial by the kernel is a failure.
#
#	sh tests/platform/stock-debian.sh RELEASE [option of pytest ...]
#
# RELEASE is bookworm or trixie, for example.  Requires root on amd64, but no
# KVM.  The packages are installed and the programs are compiled outside QEMU,
# in build-RELEASE/stock/.  The hosts' consoles are logged there too.  MIRROR
# selects another Debian mirror.

set -eu
umask 022
cd "$(dirname "$0")/../.."

fail()
{
	printf 'stock-debian: %s\n' "$*" >&2
	exit 1
}

case ${1-} in
-h | --help)
	sed -n '3,/^$/s/^# \{0,1\}//p' tests/platform/stock-debian.sh
	exit
	;;
"" | *[!a-z]*) fail "usage: stock-debian.sh RELEASE [option of pytest ...]" ;;
esac
[ "$(id -u)" -eq 0 ] || fail "run as root"
release=$1
shift
directory=$(pwd)/build-$release/stock
root=$directory/root
. tests/platform/debian-root.sh

# stage NAME: runs the script on standard input in the new system.
stage()
{
	echo "stock-debian: $1"
	run_inside env DEBIAN_FRONTEND=noninteractive sh -euc "$(cat)" \
	    >"$directory/$1.log" 2>&1 </dev/null ||
	    fail "failed; see $directory/$1.log"
}

# The cloud kernel has NVMe and ext4 built in, and so needs no initrd.  Debian
# 12 has no package linux-sysctl-defaults.
install_system()
{
	stage system <<-'END'
	apt-get update
	INITRD=No apt-get install --no-install-recommends '?priority(important)' \
	    '?exact-name(linux-sysctl-defaults)' linux-image-cloud-amd64 \
	    apparmor dbus libpam-systemd openssh-server sudo
	END
}

# Leaves the servers as README's demo and test command do: installed, but not
# enabled.  The package is built in a copy, and installed only after the boot.
build_programs()
{
	commands=$(package_commands)
	stage build <<-END
	$install dhcp6
	cp -a . ../package
	sh tests/check.sh build
	make -C build-gcc tests/unit/lib/os/test_sandbox
	cd ../package
	export DEB_BUILD_OPTIONS=nocheck
	$(printf '%s\n' "$commands" | sed '$d')
	END
}

# systemd-resolved comes last, because it replaces /etc/resolv.conf.  Each host
# takes its name and its address from the kernel's command line.
configure_system()
{
	stage configuration <<-'END'
	apt-get install systemd-resolved libnss-resolve
	rm -f /etc/hostname
	printf '%s\n' virtio_pci virtio_net >>/etc/modules
	cat >>/etc/network/interfaces <<-'EOF'
	auto eth0
	iface eth0 inet manual
	    up ip address add $(sed 's/.*address=//' /proc/cmdline) dev eth0
	EOF
	useradd --create-home alice
	echo 'alice ALL = NOPASSWD: ALL' >/etc/sudoers.d/alice
	ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
	for home in /root /home/alice; do
		install -D -m 644 /root/.ssh/*.pub $home/.ssh/authorized_keys
	done
	printf '%s\n' 'StrictHostKeyChecking no' 'LogLevel ERROR' \
	    'UserKnownHostsFile /dev/null' 'KexAlgorithms curve25519-sha256' \
	    >/root/.ssh/config
	END
}

# Removes work that is slow under emulation.  These profiles deny nothing.
trim_system()
{
	stage trimming <<-'END'
	grep -lsE '^profile .*flags=.(unconfined|complain)' /etc/apparmor.d/* |
	    xargs rm -f
	apt-get clean
	rm -rf /usr/src/package /var/lib/apt/lists/* /var/lib/man-db/auto-update \
	    /etc/systemd/system/timers.target.wants
	systemctl mask systemd-udev-trigger getty.target e2scrub_reap
	touch /etc/.updated /var/.updated # see systemd-update-done(8)
	python3 -I -m compileall -q tests
	END
}

sh tests/tools/install-deps.sh python stock
rm -rf "$directory"
mkdir -p "$directory"
create_root
install_system
build_programs
configure_system
trim_system
mkfs.ext4 -q -d "$root" "$directory/disk" 6G
STOCK_DIRECTORY=$directory /usr/bin/python3 -I -B -m pytest -v -n "$(nproc)" \
    -o faulthandler_timeout=0 tests/platform/stock "$@" ||
    fail "$release: failed"
echo "stock-debian: $release: passed"
