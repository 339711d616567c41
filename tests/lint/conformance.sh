#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks that every test named in doc/ARCHITECTURE 9 exists.
#   sh conformance.sh SRCDIR
set -eu
cd "$1"
tests=$(grep '^ *[a-z]*/  *test_' doc/ARCHITECTURE)
printf '%s\n' "$tests" | while read -r dir name; do
	grep -q "^def $name(" "tests/e2e/$dir"test_*.py || {
		echo "doc/ARCHITECTURE 9: no test $name in tests/e2e/$dir" >&2
		exit 1
	}
done
