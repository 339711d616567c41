#!/bin/sh
# SPDX-License-Identifier: ISC
# Builds the programs with musl's headers, C library and dynamic linker.
#	sh build.sh BUILDDIR
# Debian has the other libraries only for glibc.  Their static archives are
# linked, with glibc.c for what musl lacks.  So this tests the code of ddns-mux
# and its seccomp filter with musl, but not the packages of Alpine.
set -eu
top=$(cd "$(dirname "$0")/../../.." && pwd)
mkdir -p "$1/include/openssl" "$1/lib"
cd "$1"

# musl-gcc does not search the host's directories, which have glibc's files.
arch=/usr/include/$(gcc -print-multiarch)
ln -sf /usr/include/linux /usr/include/asm-generic "$arch/asm" \
    /usr/include/jansson*.h /usr/include/libconfig.h /usr/include/seccomp*.h \
    include
ln -sf /usr/include/openssl/*.h "$arch"/openssl/*.h include/openssl
for library in bsd config crypto jansson md seccomp z zstd; do
	ln -sf "$(gcc -print-file-name="lib$library.a")" lib
done
# libbsd-ctor is left out: it needs glibc to pass argv to constructors.
for module in jansson libbsd-overlay libconfig libcrypto libmd libseccomp; do
	ln -sf "$(pkg-config --variable=pcfiledir $module)/$module.pc" lib
done
musl-gcc -c -Wall -Werror -fno-builtin -D_GNU_SOURCE \
    "$top/tests/platform/musl/glibc.c"
ar cr lib/libglibc.a glibc.o

# In LIBS, glibc.c would make configure find functions that musl lacks.
[ Makefile -nt "$top/configure" ] ||
    "$top/configure" -q --enable-werror --sysconfdir=/etc --localstatedir=/var \
	--runstatedir=/run --with-libseccomp --with-hmac=evp_mac CC=musl-gcc \
	CFLAGS=-O0 CPPFLAGS="-isystem $PWD/include" LDFLAGS="-L$PWD/lib" \
	--with-jansson CRYPTO_LIBS='-lcrypto -lz -lzstd' \
	PKG_CONFIG_LIBDIR="$PWD/lib" BSD_LIBS='-lbsd -lmd -lglibc'
make -s -j"$(nproc)"
objdump -s -j .interp ddns-mux | grep -q ld-musl
