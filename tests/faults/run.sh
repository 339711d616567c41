#!/bin/sh
# SPDX-License-Identifier: ISC
# Checks the guarantees of sync with real name servers, under load and faults.
#
#	sh tests/faults/run.sh [--schedules N] [--seed S] [--strategy STRATEGY]
#	    [--faults KIND,...] [--jobs N] [--out DIRECTORY] [--program PATH]
#	sh tests/faults/run.sh --soak MINUTES --program PATH [--seed S]
#	    [--strategy STRATEGY] [--out DIRECTORY]
#
# A seed determines a schedule: one or two muxes in front of two or three
# servers, clients that behave like kea-dhcp-ddns and nsupdate, faults (--help
# lists them), and checkpoints.  Afterwards doc/design/SYNC.md 6 must hold:
#
#	- the last acknowledged write of each record has survived
#	- so has each edit on a source with the right to edit
#	- the targets become equal without an operator, or report a conflict
#	- they are equal whenever "ddns-muxctl wait" succeeds
#	- every request has ended
#	- each record that a repair removed is in the log
#	- all stamps are purged
#
# The first two are excused, and counted, only for a name that met one of the
# limits L1 to L8 of doc/design/SYNC.md 7.  DIRECTORY/SEED.txt has the history
# of a run that failed or was excused.  To repeat one, with other timing:
#
#	sh tests/faults/run.sh --schedules 1 --seed S
#
# Without --program it builds in ./build-faults, with a short stamp lifetime.
#
# A soak keeps one site running, with one ordinary fault and the same checks
# every ten seconds, while its wall clock moves through 35 days.  It needs an
# ordinary build, and root.  It reports the muxes' memory, descriptors and
# threads, and the number of stamps; from 60 rounds on, it fails if they grow.
# An hour shows a leak of about 60 bytes per update.
#
# Linux only; without root it needs user namespaces.

set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)

build()
(
	cd "$top"
	if [ ! -x configure ] || [ ! -f build-aux/install-sh ]; then
		autoreconf -fi
	fi
	mkdir -p build-faults
	cd build-faults
	[ -f Makefile ] || ../configure -q CPPFLAGS=-DSYNC_KEEP_MS=40000
	make -s -j"$(nproc)" ddns-mux ddns-muxctl
)

case $* in
*--program* | *--help* | *--soak*) ;;
*)
	build
	set -- --program "$top/build-faults/ddns-mux" "$@"
	;;
esac

python='/usr/bin/python3 -I -B' # the one that has Debian's dnspython
[ "$(id -u)" -eq 0 ] || python="unshare -r $python"
# Word splitting is intended.
# shellcheck disable=SC2086
exec $python "$top/tests/harness/launch.py" "$top/tests/faults/main.py" "$@"
