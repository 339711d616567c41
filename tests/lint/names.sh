#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks the names that the papers in doc/design cite between backquotes.
# Files, modules and identifiers with an underscore must exist, and a function
# that is cited as "`FILE`: `FUNCTION`" must be defined in that file.
#   sh names.sh SRCDIR
set -eu
cd "$1"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

find ./conf ./doc ./src ./tests >"$work/paths"
# A name that survives only in a comment does not exist.  With these options,
# the preprocessor only removes the comments.
find src -name '*.[ch]' -exec cat {} + | gcc -w -fpreprocessed -dD -E - \
    >"$work/code"

# prose PAPER: prints it as one line, without its figures and examples.
prose()
{
	sed '/^ *```/,/^ *```/d' "$1" | tr -s '\n ' ' '
}

# paths NAME: prints the files and directories whose path ends with NAME.  A
# module is cited without its suffix.
paths()
{
	grep -E "/${1%/}(\\.[ch])?\$" "$work/paths"
}

# exists NAME: fails for a path or an identifier that does not exist.
exists()
{
	case $1 in
	*.[ch] | *.md | *.py | *.sh | */*/*) paths "$1" ;;
	*/test_*) ;; # a test function, which conformance.sh checks
	[a-z]*/*) paths "$1" ;;
	*.*) ;; # a domain name, or a setting of another program
	*_*) grep -w -e "$1" "$work/code" || paths "$1" ;;
	esac >/dev/null
}

# check_names PAPER: prints an error for each name that does not exist.
check_names()
{
	[ $(($(prose "$1" | tr -cd '`' | wc -c) % 2)) -eq 0 ] ||
	    echo "$1: a backquote is not closed"
	prose "$1" | grep -oE '`[^`]+`' | sed 's/->/ /g' |
	    grep -oE '[A-Za-z0-9_./-]+' | grep '^[A-Za-z]' | grep -v '^build/' |
	    sort -u | while read -r name; do
		exists "$name" || echo "$1: there is no $name"
	done
}

# check_functions PAPER: prints an error for each function in the wrong file.
check_functions()
{
	function='`[a-z0-9_]+`'
	prose "$1" | grep -oE "\`[a-z0-9_/]+\\.c\`: $function(, $function)*" |
	    tr -d '`:,' | while read -r file functions; do
		for name in $functions; do
			paths "$file" | xargs grep -q "^$name(" ||
			    echo "$1: $file does not define $name"
		done
	done
}

found=$(for paper in doc/design/*.md; do
	check_names "$paper"
	check_functions "$paper"
done)
[ -z "$found" ] || {
	printf '%s\n' "$found" >&2
	exit 1
}
