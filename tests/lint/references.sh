#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks that the guides and sections named in references such as "doc/SETUP",
# "doc/SETUP 2.2" and "doc/SETUP 2, 3 and 4" exist.
#   sh references.sh SRCDIR
set -eu
cd "$1"
number='[0-9]+(\.[0-9]+)?'
reference="doc/[A-Z]{3,}( $number((,| and| or) $number)*)?"

# references FILE: prints one per line, even if it spans lines of a comment.
references()
{
	sed 's/^[[:blank:]*#]*//' "$1" | tr '\n' ' ' | grep -oE "$reference" |
	    sed -E 's/,| and| or//g'
}

found=$(grep -rlI 'doc/[A-Z]' README Makefile.am conf debian doc src tests |
    while read -r file; do
	references "$file" | while read -r guide sections; do
		[ -f "$guide" ] || echo "$file: there is no $guide"
		for section in $sections; do
			grep -qs "^$section\. [^ ]" "$guide" ||
			    echo "$file: there is no $guide $section"
		done
	done
done)
[ -z "$found" ] || {
	printf '%s\n' "$found" >&2
	exit 1
}
