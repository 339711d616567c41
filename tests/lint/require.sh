#!/bin/sh
# SPDX-License-Identifier: ISC
# Fails if a tool is missing.  Each has the name of its Debian package.
#	sh require.sh tool ...
set -eu
failed=0
for tool; do
	command -v "$tool" >/dev/null || {
		echo "$tool not found: install the Debian 12 package $tool" >&2
		failed=1
	}
done
exit $failed
