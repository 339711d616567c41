#!/bin/sh
# SPDX-License-Identifier: ISC
# Cross-compiles and runs the unit tests for i386 (natively) or for big-endian
# s390x (under qemu).
#	sh foreign.sh i386 | s390x
# The architecture's Debian libraries are unpacked in build-ARCH, not installed.
# A run takes several minutes.
set -eu
cd "$(dirname "$0")/../.."
top=$(pwd)
arch=${1-}
build=$top/build-$arch
root=$build/root

case $arch in
i386)
	triplet=i686-linux-gnu multiarch=i386-linux-gnu
	lib=$root/lib/$multiarch:$root/usr/lib/$multiarch
	run="$root/lib/ld-linux.so.2 --library-path $lib"
	options=
	;;
s390x)
	triplet=s390x-linux-gnu multiarch=$triplet
	run="qemu-s390x -L $root"
	# qemu-user does not support seccomp filters.
	options=--disable-sandbox
	;;
*)
	echo "usage: foreign.sh i386 | s390x" >&2
	exit 1
	;;
esac

libraries='libc6 libc6-dev linux-libc-dev libcrypt-dev libcrypt1 libgcc-s1
    libssl3 libssl-dev libconfig9 libconfig-dev libbsd0 libbsd-dev libmd0
    libmd-dev libcmocka0 libcmocka-dev libseccomp2 libseccomp-dev libjansson4
    libjansson-dev'

# Downloads the libraries, with private apt state to leave the host unchanged.
fetch()
{
	apt=$build/apt
	mkdir -p "$apt/state/lists/partial" "$apt/cache/archives/partial" \
	    "$apt/debs"
	: >"$apt/status"
	# shellcheck disable=SC1091
	release=$(. /etc/os-release && echo "$VERSION_CODENAME")
	key=/usr/share/keyrings/debian-archive-keyring.gpg
	echo "deb [signed-by=$key] http://deb.debian.org/debian $release main" \
	    >"$apt/sources.list"
	set -- -q -o APT::Architecture="$arch" -o APT::Architectures="$arch" \
	    -o Dir::State="$apt/state" -o Dir::State::status="$apt/status" \
	    -o Dir::Cache="$apt/cache" -o Dir::Etc::SourceParts=/dev/null \
	    -o Dir::Etc::SourceList="$apt/sources.list"
	apt-get "$@" update
	# Word splitting is intended.
	# shellcheck disable=SC2086
	(cd "$apt/debs" && apt-get "$@" download $libraries)
	for deb in "$apt"/debs/*.deb; do
		dpkg -x "$deb" "$root"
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
    ../configure -q --host="$triplet" CC="$triplet-gcc --sysroot=$root" \
    --enable-werror --sysconfdir=/etc --localstatedir=/var \
    --runstatedir=/run $options
jobs=$(nproc)
make -j"$jobs" --no-print-directory

programs=$(printf '%s\n' 'include Makefile' 'print: ; @echo $(check_PROGRAMS)' |
    make -s --no-print-directory -f - print | tr ' ' '\n')
# These two tests are too slow under qemu.
[ "$arch" != s390x ] ||
    programs=$(echo "$programs" | grep -v -e /sim -e /test_work)
# shellcheck disable=SC2086
make -j"$jobs" --no-print-directory check LOG_FLAGS="$run" \
    TESTS="$(echo $programs)" check_PROGRAMS="$(echo $programs)"
[ "$arch" != s390x ] || exit 0

# Exercise the seccomp filter with the i386 system calls.
printf '#!/bin/sh\nexec %s %s "$@"\n' "$run" "$build/ddns-mux" >run-ddns-mux
chmod +x run-ddns-mux
cd ../tests/e2e
DDNS_MUX=$build/run-ddns-mux PYTHONDONTWRITEBYTECODE=1 exec /usr/bin/python3 \
    -I -B -m pytest -q frontend/test_client_udp.py frontend/test_client_tcp.py \
    targets/test_target_udp.py targets/test_target_tcp.py
