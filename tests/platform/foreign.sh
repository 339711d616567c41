#!/bin/sh
# SPDX-License-Identifier: ISC
# Cross-compiles and runs the unit tests for i386 (natively) or under QEMU for
# big-endian s390x and for the two architectures of Raspberry Pi OS.
#	sh foreign.sh i386 | s390x | arm64 | armv6
# The architecture's Debian libraries are unpacked in build-ARCH, not installed.
# A run takes several minutes.
set -eu
cd "$(dirname "$0")/../.."
top=$(pwd)
arch=${1-}
build=$top/build-$arch
root=$build/root

debian_arch=$arch flags=
# qemu-user does not support seccomp filters.
options=--disable-sandbox
case $arch in
i386)
	triplet=i686-linux-gnu multiarch=i386-linux-gnu
	run="$root/lib/ld-linux.so.2 --library-path $root/lib/$multiarch"
	options=
	;;
s390x)
	triplet=s390x-linux-gnu multiarch=$triplet
	run="qemu-s390x -L $root"
	;;
arm64)
	triplet=aarch64-linux-gnu multiarch=$triplet
	run="qemu-aarch64 -cpu cortex-a72 -L $root"
	;;
armv6)
	# Only our own code is for ARMv6; Debian's libraries need ARMv7.
	debian_arch=armhf flags='-marm -march=armv6+fp'
	triplet=arm-linux-gnueabihf multiarch=$triplet
	run="qemu-arm -L $root"
	;;
*)
	echo "usage: foreign.sh i386 | s390x | arm64 | armv6" >&2
	exit 1
	;;
esac

libraries='libc6-dev libatomic1 libssl-dev libconfig-dev libbsd-dev
    libcmocka-dev libseccomp-dev libjansson-dev libldns-dev'

# Downloads the libraries, with private apt state to leave the host unchanged.
fetch()
{
	apt=$build/apt
	mkdir -p "$apt/state/lists/partial" "$apt/cache/archives/partial" \
	    "$root/usr/lib"
	ln -sfn usr/lib "$root/lib"
	: >"$apt/status"
	# shellcheck disable=SC1091
	release=$(. /etc/os-release && echo "$VERSION_CODENAME")
	key=/usr/share/keyrings/debian-archive-keyring.gpg
	echo "deb [signed-by=$key] http://deb.debian.org/debian $release main" \
	    >"$apt/sources.list"
	set -- -q -o APT::Architecture="$debian_arch" \
	    -o APT::Architectures="$debian_arch" \
	    -o Dir::State="$apt/state" -o Dir::State::status="$apt/status" \
	    -o Dir::Cache="$apt/cache" -o Dir::Etc::SourceParts=/dev/null \
	    -o Dir::Etc::SourceList="$apt/sources.list"
	apt-get "$@" update
	# Word splitting is intended.
	# shellcheck disable=SC2086
	apt-get "$@" -y --download-only --no-install-recommends \
	    install $libraries
	for deb in "$apt"/cache/archives/*.deb; do
		dpkg --fsys-tarfile "$deb" |
		    tar -x --keep-directory-symlink -C "$root"
	done
	: >"$build/fetched"
}

sh tests/tools/install-deps.sh build demo unit python core "$arch"
[ -x configure ] || autoreconf -fi
[ -e "$build/fetched" ] || fetch
cd "$build"
pkgconfig=$root/usr/lib/$multiarch/pkgconfig:$root/usr/share/pkgconfig
# shellcheck disable=SC2086
[ -e Makefile ] || PKG_CONFIG_LIBDIR=$pkgconfig PKG_CONFIG_SYSROOT_DIR=$root \
    ../configure -q --host="$triplet" \
    CC="$triplet-gcc $flags --sysroot=$root" \
    --enable-werror --sysconfdir=/etc --localstatedir=/var \
    --runstatedir=/run $options
jobs=$(nproc)
make -j"$jobs" --no-print-directory

programs=$(printf '%s\n' 'include Makefile' 'print: ; @echo $(check_PROGRAMS)' |
    make -s --no-print-directory -f - print | tr ' ' '\n')
# These two tests are too slow under QEMU.
[ "$arch" = i386 ] ||
    programs=$(echo "$programs" | grep -v -e /sim -e /test_work)
# shellcheck disable=SC2086
make -j"$jobs" --no-print-directory check LOG_FLAGS="$run" \
    TESTS="$(echo $programs)" check_PROGRAMS="$(echo $programs)"
[ "$arch" = i386 ] || exit 0

# Exercise the seccomp filter with the i386 system calls.
mkdir -p run
for name in ddns-mux ddns-muxctl; do
	printf '#!/bin/sh\nexec %s %s "$@"\n' "$run" "$build/$name" >"run/$name"
	chmod +x "run/$name"
done
cd ../tests/e2e
DDNS_MUX=$build/run/ddns-mux PYTHONDONTWRITEBYTECODE=1 exec /usr/bin/python3 \
    -I -B -m pytest -q frontend/test_client_udp.py frontend/test_client_tcp.py \
    targets/test_target_udp.py targets/test_target_tcp.py
