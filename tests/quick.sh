#!/bin/sh
# SPDX-License-Identifier: ISC
# Quick check for development: builds, then runs the unit tests, a short
# simulation, and the end-to-end tests that match a pytest -k expression.
#
#	sh tests/quick.sh [expression]
#
# Uses build/ and installs nothing.
set -eu
cd "$(dirname "$0")/.."
top=$(pwd)
jobs=$(nproc 2>/dev/null || echo 2)
SIM_RUNS=100
export SIM_RUNS

[ -x configure ] || autoreconf -fi
mkdir -p build
cd build
[ -f Makefile ] || ../configure -q --enable-werror --sysconfdir=/etc \
    --localstatedir=/var --runstatedir=/run
make -s -j"$jobs" --no-print-directory
make -s -j"$jobs" --no-print-directory check VERBOSE=1

[ $# -gt 0 ] || exit 0
cache=$top/build/pycache
DDNS_MUX=$top/build/ddns-mux PYTHONPYCACHEPREFIX=$cache exec /usr/bin/python3 \
    -I -X pycache_prefix="$cache" -m pytest -q -n 4 --dist loadgroup \
    "$top/tests/e2e" -k "$1"
