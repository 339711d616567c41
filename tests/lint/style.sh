#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks formatting, headers, manuals, shell scripts, Python, and size limits.
#	sh style.sh SRCDIR
set -eu
cd "$1"
sh tests/lint/require.sh dash flake8 gcc mandoc shellcheck
failed=0

error() {
	printf '%s\n' "$*" >&2
	failed=1
}

# No file name contains white space.
sources=$(find src -name '*.c')
headers=$(find src -name '*.h')
scripts=$(find conf src tests -name '*.sh')

# shellcheck disable=SC2046,SC2086
set -- $sources $headers $(find tests -name '*.[ch]')
# The output of clang-format varies between versions; 14 is the reference.
# Debian 13 lacks it, so only CI requires it.
if sh tests/lint/require.sh clang-format-14; then
	clang-format-14 --dry-run -Werror "$@" >&2 ||
	    error "formatting differs from clang-format"
elif [ -n "${CI-}" ]; then
	error "the formatting cannot be checked"
fi
found=$(awk 'FNR == 1 && $0 != "/* SPDX-License-Identifier: ISC */" {
	print FILENAME }' "$@")
[ -z "$found" ] || error "no SPDX line: $found"

found=$(grep -v '^#' tests/lint/tidy-exempt | while read -r f; do
	[ -f "$f" ] || echo "$f"
done)
[ -z "$found" ] || error "tests/lint/tidy-exempt: no such file: $found"

bsd=$(pkg-config --cflags libbsd-overlay)
for f in $headers; do
	# shellcheck disable=SC2086
	printf '#include "%s"\n' "${f#src/}" |
	    gcc -fsyntax-only -D_GNU_SOURCE -Isrc $bsd -x c - ||
	    error "$f: does not compile alone"
done

for f in doc/*.[58]; do
	# Referenced manuals need not be installed on this host.
	found=$(mandoc -Tlint -Wstyle "$f" 2>/dev/null |
	    grep -v 'STYLE: referenced manual not found' || true)
	[ -z "$found" ] || error "$found"
done

# Require POSIX sh, except for "test -nt", which all supported shells have.
for f in $scripts .ci/run debian/ddns-mux.init debian/ddns-mux.p* \
    debian/tests/kea-powerdns debian/tests/service; do
	dash -n "$f" && shellcheck -x -s sh -S warning -e SC3013 "$f" >&2 ||
	    error "$f: not POSIX sh"
done
# These scripts share variables with rc.subr.
for f in conf/packaging/openbsd/pkg/*.rc conf/packaging/freebsd/files/*.in; do
	dash -n "$f" && shellcheck -s sh -S warning -e SC2034,SC2154 "$f" >&2 ||
	    error "$f: not POSIX sh"
done

flake8 tests >&2 || error "flake8 has found errors"
found=$(grep -rnE --include='*.py' '^ *(from|import) ([^#]*[ .(])?test_' \
    tests || true)
[ -z "$found" ] || error "move what test files share to tests/harness: $found"

# These scripts may run as root. Without -I, Python takes modules from the
# current directory and from PYTHONPATH.
found=$(grep -rn -A 1 'bin/python[3]' $scripts debian conf doc \
    README tests/README | awk '/bin\/python[3]/ { line = $0 }
	/ -I / { line = "" }
	line != "" && !/\\$/ { print line; line = "" }')
[ -z "$found" ] || error "python3 without -I: $found"

# The rows of a Markdown table cannot be wrapped, and neither can a cron job.
for f in README tests/README doc/[A-Z]* doc/design/* \
    conf/packaging/*/pkg/DESCR conf/packaging/*/pkg-descr; do
	found=$(LC_ALL=C grep -nE '[^ -~	]|^[^|].{80}|[[:blank:]]$' \
	    "$f" | grep -vF ' * * * * ' || true)
	[ -z "$found" ] ||
	    error "$f: non-ASCII, too wide or trailing space: $found"
done

found=$(for f in $sources; do
	awk -v f="$f" '
	    /^\{/ { start = NR }
	    /^\}/ { if (start && NR - start > 100)
			printf "%s:%d: %d lines\n", f, start, NR - start
		    start = 0 }' "$f"
	# With these options, the preprocessor only removes the comments.
	lines=$(gcc -w -fpreprocessed -dD -E "$f" |
	    grep -cvE '^(# [0-9]|[[:space:]]*$)')
	[ "$lines" -le 800 ] || echo "$f: $lines lines of code"
done)
[ -z "$found" ] || error "too long: $found"
exit $failed
