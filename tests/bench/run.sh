#!/bin/sh
# SPDX-License-Identifier: ISC
# The benchmark: builds in ./build-bench, and runs tests/bench/run.py with the
# given options (see --help):
#
#	sh tests/bench/run.sh [--quick] [option ...]
#
# Each benchmark with real servers has its own script in this directory:
#
#	sh tests/bench/run.sh --alternatives | --kea | --fill | --compare |
#	    --secondary | --sync | --burst | --leases | --record | --static
#
# Not part of the test suite. doc/design/BENCHMARKS.md has the main results.

set -eu
cd "$(dirname "$0")/../.."
build=$(pwd)/build-bench
mkdir -p "$build"

build_all()
{
	# "rm -rf build-*" also removes build-aux.
	if [ ! -x configure ] || [ ! -f build-aux/install-sh ]; then
		autoreconf -fi || return
	fi
	if [ ! -f "$build/Makefile" ]; then
		(cd "$build" && ../configure -q) || return
	fi
	make -C "$build" --no-print-directory ddns-mux ddns-muxctl bench
}

build_all >"$build/bench.log" 2>&1 || {
	cat "$build/bench.log"
	exit 1
}
PYTHONDONTWRITEBYTECODE=1
export PYTHONDONTWRITEBYTECODE
case ${1-} in
--alternatives | --kea | --fill | --compare | --secondary | --sync | \
    --burst | --leases | --record | --static)
	file=${1#--}.py
	shift
	;;
*)
	file=run.py
	set -- --build "$build" "$@"
	;;
esac
# The python3 that has Debian's dnspython.
exec env DDNS_MUX="$build/ddns-mux" /usr/bin/python3 -I -B \
    tests/harness/launch.py "tests/bench/$file" "$@"
