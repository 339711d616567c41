#!/bin/sh
# SPDX-License-Identifier: ISC
# Configures, compiles and links the programs for FreeBSD 14 with zig, which has
# FreeBSD's headers and the symbol lists of its C library.  Nothing is run.
#	sh cross.sh BUILDDIR
# zig lacks libcrypto, libconfig and Jansson.  Each is replaced by this host's
# headers, and a library of empty functions with the names that this host's
# library exports.
set -eu
top=$(cd "$(dirname "$0")/../../.." && pwd)
cc='zig cc -target x86_64-freebsd.14.0'
mkdir -p "$1/stubs/openssl"
cd "$1"
stubs=$PWD/stubs

# Debian has some of OpenSSL's headers in a directory for the architecture.
printf '#include <%s.h>\n' jansson libconfig openssl/opensslconf |
    gcc -M -x c - | tr ' ' '\n' >"$stubs/headers"
for header in jansson jansson_config libconfig; do
	cp "$(grep "/$header\.h\$" "$stubs/headers")" "$stubs"
done
for dir in $(sed -n 's,\(/openssl\)/.*,\1,p' "$stubs/headers" | sort -u); do
	cp "$dir"/*.h "$stubs/openssl"
done
for library in libcrypto libconfig libjansson; do
	nm -D --defined-only "$(gcc -print-file-name=$library.so)" |
	    sed -n 's/.* T \([A-Za-z][^@]*\).*/void \1(void) {}/p' |
	    sort -u >"$stubs/$library.c"
	$cc -shared -o "$stubs/$library.so" "$stubs/$library.c"
done

"$top/configure" -q --host=x86_64-unknown-freebsd14 --enable-werror \
    CC="$cc" CFLAGS=-O1 AR='zig ar' RANLIB='zig ranlib' PKG_CONFIG=false \
    CRYPTO_CFLAGS="-isystem $stubs" CRYPTO_LIBS="$stubs/libcrypto.so" \
    CONFIG_CFLAGS="-isystem $stubs" CONFIG_LIBS="$stubs/libconfig.so" \
    JANSSON_CFLAGS="-isystem $stubs" JANSSON_LIBS="$stubs/libjansson.so"
make -s -j"$(nproc)"
nm -D -u ddns-mux | grep ' cap_rights_limit@FBSD'
