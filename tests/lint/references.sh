#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks that the guides and sections named in references such as
# "doc/HA.md", "doc/SERVERS.md 1.2" and "doc/SERVERS.md 1, 2 and 3" exist, and
# that the links in the guides lead to the files and sections that they name.
# "section 1 of doc/SERVERS.md" is another form of "doc/SERVERS.md 1".
#   sh references.sh SRCDIR
set -eu
cd "$1"
number='[0-9]+(\.[0-9]+)?'
reference="doc/(design/)?[A-Z][A-Z-]+(\.md)?( $number((,| and| or) $number)*)?"

# one_line FILE: prints it as one line, with each section after its guide.
one_line()
{
	sed 's/^[[:blank:]*#]*//' "$1" | tr '\n' ' ' |
	    sed -E 's,[Ss]ection ([0-9.]+) of (doc/[A-Za-z/-]+\.md),\2 \1,g'
}

# references FILE: prints one per line, even if it spans lines of a comment.
references()
{
	one_line "$1" | grep -oE "$reference" | sed -E 's/,| and| or//g'
}

# check_references FILE: prints an error for each one that is wrong.
check_references()
{
	references "$1" | while read -r guide sections; do
		[ -f "$guide" ] || echo "$1: there is no $guide"
		for section in $sections; do
			grep -qs "^##* $section\. " "$guide" ||
			    echo "$1: there is no $guide $section"
		done
	done
}

# anchors GUIDE [SECTION]: prints the anchors that GitHub gives to all headings,
# or to the one with that number.
anchors()
{
	grep -s "^##* ${2:+$2\\. }" "$1" | tr '[:upper:]' '[:lower:]' |
	    sed -e 's/^#* //' -e 's/[^a-z0-9 _-]//g' -e 's/ /-/g'
}

# check_links GUIDE: prints an error for each relative link that is wrong.  If
# the text of a link ends with a number, it must be that of the section.
check_links()
{
	one_line "$1" | grep -oE '\[[^][]+\]\([^):]+\)' |
	    sed -E 's/^\[(.*)\]\(([^#]*)#?(.*)\)$/\1|\2|\3/' |
	    while IFS='|' read -r text file anchor; do
		target=${1%/*}/${file:-${1##*/}}
		section=${text##* }
		case $section in *[!0-9.]*) section= ;; esac
		[ -e "$target" ] || echo "$1: there is no $target"
		[ -z "$anchor$section" ] ||
		    anchors "$target" "$section" | grep -qxF -e "$anchor" ||
		    echo "$1: \"$text\" is not at $target#$anchor"
	done
}

found=$(
	grep -rlI 'doc/[A-Zd]' README Makefile.am conf debian doc src tests |
	    while read -r file; do
		check_references "$file"
	done
	for guide in doc/*.md doc/design/*.md; do
		check_links "$guide"
	done
)
[ -z "$found" ] || {
	printf '%s\n' "$found" >&2
	exit 1
}
