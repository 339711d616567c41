# SPDX-License-Identifier: ISC
# Installs a Debian release in a directory, and runs commands in it.  This file
# is sourced by fresh-debian.sh and stock-debian.sh.  They define fail(), and
# set "release", and "root" to the absolute path of that directory.
# shellcheck shell=sh disable=SC2034,SC2154

base=$(pwd)/build-$release/base
# This installs the packages of README's demo and test command.
install='sh tests/tools/install-deps.sh build demo unit python core'

# The base system is kept, and copied for each run.
bootstrap()
{
	sh tests/tools/install-deps.sh fresh
	echo "running debootstrap for $release"
	rm -rf "$base" "$base.new"
	mkdir -p "$base.new"
	debootstrap --variant=minbase "$release" "$base.new" \
	    "${MIRROR:-http://deb.debian.org/debian}" >"$base.log" 2>&1 ||
	    fail "debootstrap failed; see $base.log"
	mv "$base.new" "$base"
}

# run_inside COMMAND ...: runs it in the source directory, without a terminal.
# The tests create namespaces and overlays, which a chroot would not allow.  The
# mounts and all processes end with the PID namespace.  /proc/sys is read-only,
# because installing a package can run sysctl.
run_inside()
{
	unshare --mount --pid --fork --kill-child sh -euc '
	    mount --make-rprivate /
	    mount --bind "$1" "$1"
	    cd "$1"
	    mount -t proc proc proc
	    mount --bind -o ro proc/sys proc/sys
	    mount -t tmpfs -o mode=755 none run
	    mount --rbind /dev dev
	    mount --rbind /sys sys
	    pivot_root . mnt
	    umount -l /mnt
	    cd /usr/src/ddns-mux
	    shift
	    env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@" &
	    wait $!' sh "$root" "$@"
}

# Creates a minimal system that has the files which git tracks.
create_root()
{
	[ -d "$base" ] || bootstrap
	cp -a "$base" "$root"
	echo 'APT::Get::Assume-Yes "true";' >"$root/etc/apt/apt.conf.d/yes"
	echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/no-fsync"
	mkdir -p "$root/usr/src/ddns-mux"
	git ls-files -z | tar -c --null -T - |
	    tar -x --no-same-owner -C "$root/usr/src/ddns-mux"
}

# Prints README's commands for the package.  The last line installs it.
package_commands()
{
	sh tests/tools/install-deps.sh python >&2
	/usr/bin/python3 -I -B - <<-'END'
	import sys
	sys.path.insert(0, "tests")
	from harness.guides import guide
	print(guide.figure("README 0", "dpkg-buildpackage"), end="")
	END
}
