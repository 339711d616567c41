#!/bin/sh
# SPDX-License-Identifier: ISC
# Enforces the dependency rules: includes between directories, no call cycles
# between files, and the libc functions that pure code may use.
#	sh layers.sh SRCDIR [BUILDDIR]
set -eu
src=$1/src
failed=0

error() {
	printf '%s\n' "$*" >&2
	failed=1
}

# allow LAYER OTHERS...: LAYER may include only its own headers and OTHERS'.
allow() {
	layer=$1
	allowed=$(printf '%s' "$*" | tr ' ' '|')
	found=$(grep -nE '^#[[:space:]]*include[[:space:]]+"' "$src/$layer"/*.[ch] |
	    grep -vE "\"($allowed)/[a-z0-9_]+\\.h\"" || true)
	[ -z "$found" ] || error "includes that violate the layering:
$found"
}

allow base
allow dns base
allow conf dns base
allow stats conf dns base
allow net base
allow os conf net dns base
allow request stats conf dns base
common='request stats conf dns net base'
allow target "$common"
allow version "$common"
allow zone version target "$common"
allow sync zone version target "$common"
allow update sync zone version target "$common"
allow probe sync version target "$common"
allow frontend probe update target "$common"
allow query frontend sync target "$common"
allow worker query frontend probe update sync target os "$common"
allow parent worker frontend probe update sync os "$common"
allow status parent sync "$common"
allow control status parent frontend probe sync os "$common"
allow muxctl control status parent probe zone version target os "$common"

found=$(grep -rlw 'struct worker' "$src" | grep -v '/src/worker/' || true)
[ -z "$found" ] || error "struct worker outside of worker/: $found"

found=$(grep -lE '#[[:space:]]*include[[:space:]]*<openssl/' -r "$src" |
    grep -vE '/(dns/hmac[a-z_]*|base/base64)\.c$' || true)
[ -z "$found" ] || error "OpenSSL outside of hmac*.c and base64.c: $found"

found=$(grep -nE '^#[[:space:]]*(if|elif).*(__linux__|__OpenBSD__|__FreeBSD__)' \
    -r "$src" | grep -v '/base/compat.h:' || true)
[ -z "$found" ] || error "platform #if outside of base/compat.h: $found"

# Non-portable calls are not allowed.
linux='accept4|epoll_[a-z0-9]+|eventfd|pipe2|ppoll|recvmmsg|sendmmsg|signalfd'
found=$(grep -nE "(^|[^a-z_])($linux) *\(" -r "$src" || true)
[ -z "$found" ] || error "non-portable call: $found"

# File names are unique in the tree.
duplicates=$(find "$src" -name '*.[ch]' -exec basename {} \; | sort | uniq -d)
[ -z "$duplicates" ] || error "file names used twice: $duplicates"

[ $# -gt 1 ] || exit $failed
build=$2

# One line per symbol: "has" (defined) or "needs" (undefined), name, file.
symbols=$(find "$build/src" -name '*.o' ! -name 'tests_*' -exec nm -A {} + |
    sed -e "s|^$build/src/||" -e 's|lib[a-z]*_a-||' -e 's|\.o:| |' | awk '
	$2 == "U" { print "needs", $3, $1 }
	$3 ~ /^[TDBRC]$/ { print "has", $4, $1 }')

# Prints the call graph between files, in which tsort detects cycles.
calls()
{
	printf '%s\n' "$symbols" | sort | awk '
	    $1 == "has" { owner[$2] = $3 }
	    $1 == "needs" && owner[$2] != "" && owner[$2] != $3 {
		print $3, owner[$2] }'
}

found=$(calls | tsort 2>&1 >/dev/null || true)
[ -z "$found" ] || error "call cycle between files:
$found"

# Pure code may use other pure code, libc's memory and string functions, and
# OpenSSL's HMAC. zone/ and sync/ may also allocate, since their data grows with
# the zone.
libc='mem(chr|cmp|cpy|move|set)|str(cmp|casecmp|chr|cpy|len|tonum)|snprintf'
libc="$libc|__(memcpy|memmove|memset|strcpy|snprintf)_chk|__stack_chk_fail"
libc="$libc|_GLOBAL_OFFSET_TABLE_|explicit_bzero|bsearch|inet_ntop"
libc="$libc|__assert_fail"
libc="$libc|(EVP|HMAC|OSSL|OPENSSL|CRYPTO)_[A-Za-z0-9_]+|SHA256"
ours='(zone_set|prefix_set)_covers|addr_(eq|same_host)|sbuf_[a-z_]+|base64_encode|siphash'
ours="$ours|conf_is_sync_metadata|conf_find_client"
# Symbols added by sanitizers and coverage instrumentation.
tools='__(asan|ubsan|tsan|gcov|sanitizer|llvm)_.*|__gcov.*'
allocating='malloc|calloc|realloc|free|qsort'
pure='dns/|stats/|request/|version/|update/(fanout|order|stamp_cache|txn)$'
pure="$pure|frontend/(rate_limit|replay|verify)\$|probe/probe\$|query/xfr_out\$"
pure="$pure|target/(aggregate|forward|pending|window|xfr_in)\$"
pure="$pure|zone/(batch|diff|name_sums)\$"
pure="$pure|sync/(cache|edit|merge|plan|schedule)\$"
for dir in dns request target version zone sync update probe frontend query; do
	found=$(printf '%s\n' "$symbols" | awk -v dir="$dir" -v pure="^($pure)" '
	    $3 !~ pure { next }
	    $1 == "has" { is_pure[$2] = 1 }
	    $1 == "needs" && index($3, dir "/") == 1 { needed[$2] = $3 }
	    END { for (s in needed) if (!is_pure[s]) print s }' |
	    grep -vxE "$libc|$ours|$tools" || true)
	[ "$dir" != zone ] && [ "$dir" != sync ] ||
	    found=$(printf '%s\n' "$found" | grep -vxE "$allocating|" || true)
	[ -z "$found" ] || error "the pure files of src/$dir need:
$found"
done

# MACs are compared in constant time: hmac_is_equal, not memcmp.
if nm -u "$build"/src/dns/libdns_a-tsig.o | grep -qw memcmp; then
	error "dns/tsig.c needs memcmp"
fi
exit $failed
