#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks that every test named in doc/design/ARCHITECTURE.md 7 exists, and that
# every numbered statement in doc/design/THREATS.md has one in
# tests/lint/claims.  Also checks the tests that comments in src/ name.
#   sh conformance.sh SRCDIR
set -eu
cd "$1"

fail()
{
	echo "$*" >&2
	exit 1
}

# check_tests SOURCE: reads lines of a directory and the name of a test.
check_tests()
{
	while read -r dir name; do
		case $dir in
		unit/*) grep -qF "_test($name)" "tests/$dir"test_*.c ;;
		*) grep -q "^def $name(" "tests/e2e/$dir"test_*.py ;;
		esac || fail "$1: no test $name in $dir"
	done
}

tests=$(grep -o '[a-z]*/test_[a-z0-9_]*' doc/design/ARCHITECTURE.md |
    sed 's,/,/ ,')
printf '%s\n' "$tests" | check_tests "doc/design/ARCHITECTURE.md 7"

claims=$(grep '^[A-Z]' tests/lint/claims)
printf '%s\n' "$claims" | cut -d ' ' -f 2- | check_tests tests/lint/claims
stated=$(sed -n 's/^\* \*\*\([A-Z][0-9][0-9]*\)\*\* .*/\1/p' \
    doc/design/THREATS.md | xargs)
tested=$(printf '%s\n' "$claims" | cut -d ' ' -f 1 | uniq | xargs)
[ "$stated" = "$tested" ] ||
    fail "doc/design/THREATS.md has $stated, but tests/lint/claims has $tested"

# A comment names a test function, or seeds.h, and perhaps a row of its table:
#   Test: test_markers, "not filled".
find src -name '*.[ch]' -exec sed 's/^[[:blank:]*]*//' {} + | tr '\n' ' ' |
    grep -oE ' (test_[a-z0-9_]+|seeds\.h)(, "[^"]*"|[.,; ])' | sort -u |
    while IFS=',; ' read -r name row; do
	name=${name%.}
	case $name in
	seeds.h) files=tests/sim/seeds.h ;;
	*) files=$(grep -rlE "^(def )?$name\\(" tests/unit tests/e2e \
	    tests/call_errors) ||
	    fail "src/ names $name, which does not exist" ;;
	esac
	# shellcheck disable=SC2086
	grep -qF -e "$row" $files || fail "src/: $name has no row $row"
done

# Only the history of a loss or a race names a test (doc/CONTRIBUTING.md 2).
found=$(find src -name '*.[ch]' -exec awk '/\/\*/ { has_history = 0 }
    /Suppose/ { has_history = 1 }
    / Tests?:/ && !has_history { print FILENAME ":" FNR }' {} +)
[ -z "$found" ] || fail "a comment without a history names a test: $found"
