#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks that no class of the Python tests and no public name of the harness is
# defined twice, and that the parts of the harness form no circle.
#	sh harness.sh SRCDIR
set -eu
cd "$1/tests"

# duplicates DIRECTORY PATTERN: prints the names that several files define.
duplicates()
{
	grep -roE --include='*.py' "$2" "$1" | sort -u |
	    sed -E 's/^[^:]*:(class |def )?//; s/ =$//' | tr -s ', ' '\n' |
	    sort | uniq -d | sed 's/$/ is defined in several files/'
}

# upward_imports PART...: prints each import of one by an earlier one.
upward_imports()
{
	parent='(harness|\.*)(\.| import .*)'
	for lower; do
		shift
		for upper; do
			grep -rHnE --include='*.py' \
			    "^ *(from|import) $parent\\b$upper\\b" \
			    "harness/$lower" | sed 's/$/: violates the layering/'
		done
	done
}

found=$(
	duplicates . '^class \w+'
	duplicates harness '^(class|def) [A-Za-z]\w*|^[A-Za-z]\w*(, \w+)* ='
	upward_imports wait.py host wire mux scripted real guides
)
[ -z "$found" ] || {
	printf '%s\n' "$found" >&2
	exit 1
}
