#!/bin/sh
# SPDX-License-Identifier: ISC
# Runs a program of "make check".  At the time limit, kills it and its children.
#	sh timeout.sh SECONDS PROGRAM [argument ...]

# Use SIGKILL, because a worker ignores SIGTERM.
timeout -s KILL "$@" &
# Pass on Ctrl-C, which does not reach the process group of timeout(1).
trap 'kill $!' HUP INT TERM
wait $!
status=$?
case $status in
124 | 137) echo "killed; the time limit is $1 s" ;;
esac
exit $status
