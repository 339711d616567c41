#!/bin/sh
# SPDX-License-Identifier: ISC
# Everything that has to pass.  Installs what is missing, builds in folders of
# its own (build-gcc, build-portable ...), and runs all tests:
#
#	sh tests/check.sh [step ...]
#
#	sh tests/check.sh --fuzz seconds
#	sh tests/check.sh --soak minutes
#	sh tests/check.sh --coverage
#	sh tests/check.sh --foreign i386 | s390x
#
# Without steps: all of them.  --list names them.  A log of each step is in
# build-check/.  --fuzz runs each fuzz target for so long; that they take
# their corpora is a part of "make check".  --soak puts the daemon under load
# and faults for so long and prints whether anything grows; it needs root.
# --coverage prints which share of libdns and libpure the unit tests reach,
# and which the corpora.  --foreign runs the unit tests on 32-bit x86, or on
# a big-endian machine that qemu plays.

set -eu

top=$(cd "$(dirname "$0")/.." && pwd)
cd "$top"
logs=$top/build-check
python=/usr/bin/python3 # the one that has Debian's dnspython and pytest
jobs=$(nproc 2>/dev/null || echo 2)
PYTHONDONTWRITEBYTECODE=1
export PYTHONDONTWRITEBYTECODE
# In each "make check": the step sim does the rest.
SIM_RUNS=20
export SIM_RUNS

# gcc first, whose build others use; then two lines at a time, the longest ones
# first, so that no processor waits for a test that waits: the steps of a line
# share a build.
first=gcc
lines='asan fail e2e-asan
analyse
asan-clang
sim
real
e2e
valgrind
e2e-tsan
package
distcheck
portable e2e-portable
storm
faults
demo
lint'
all="$first $(echo $lines)"

say()
{
	printf '%s\n' "$*"
}

make='make --no-print-directory'
made()
{
	# Words are meant to be split.
	# shellcheck disable=SC2086
	(cd "$1" && shift && $make -j"$jobs" "$@")
}

# configured folder compiler options ...: configures if that is needed.
configured()
{
	folder=$1 compiler=$2
	shift 2
	# "rm -rf build-*" takes build-aux along.
	if [ ! -x configure ] || [ ! -f build-aux/install-sh ] ||
	    [ configure.ac -nt configure ] ||
	    [ Makefile.am -nt Makefile.in ]; then
		autoreconf -fi
	fi
	mkdir -p "$folder"
	if [ ! -f "$folder/Makefile" ] || [ configure -nt "$folder/Makefile" ]
	then
		(cd "$folder" && ../configure -q --enable-werror CC="$compiler" \
		    --sysconfdir=/etc --localstatedir=/var \
		    --runstatedir=/run "$@")
	fi
	made "$folder"
}

unit_tests()
{
	made "$1" check || {
		cat "$1/test-suite.log"
		return 1
	}
}

# End-to-end tests wait more than they work.
pytest="$python -m pytest -q -n $((3 * jobs)) --dist loadgroup"
pytests()
{
	binary=$1
	shift
	DDNS_MUX=$top/$binary/ddns-mux $pytest "$@"
}

# Without -e inside: each step chains its commands.
step_gcc()
{
	configured build-gcc gcc --with-hmac=evp_mac && unit_tests build-gcc
}

# What the BSDs have, as far as it can be had here: their compiler, their make,
# the paths and the user of doc/INSTALL.openbsd, and without what the systems
# do not share: EVP_MAC, a UDP socket per worker, many datagrams with one
# call, libseccomp.
portable_build()
{
	options=$(sed -n '/\.\/configure /,/[^\\]$/p' doc/INSTALL.openbsd |
	    sed -e 's,\./configure,,' -e 's,\\$,,')
	# Words are meant to be split.
	# shellcheck disable=SC2086
	configured build-portable clang $options --with-hmac=hmac_ctx \
	    --disable-reuseport --disable-batching --without-libseccomp
}

# Did it get what it asked for?
is_portable()
{
	grep -qx '#define SO_LOAD_BALANCE 0' build-portable/config.h &&
	    nm -u build-portable/ddns-mux | grep -q ' HMAC_Init_ex' &&
	    ! nm -u build-portable/ddns-mux | grep -q 'mmsg' &&
	    ! build-portable/ddns-mux -V | grep seccomp
}

step_portable()
(
	make=bmake MAKE=bmake
	export MAKE
	portable_build && is_portable && unit_tests build-portable &&
	    sh tests/bsd.sh build-portable bmake
)

# asan_build compiler folder
asan_build()
{
	configured "$2" "$1" --disable-hardening --disable-sandbox \
	    CFLAGS='-g -O1 -fsanitize=address,undefined -fno-sanitize-recover'
}

step_asan()
{
	asan_build gcc build-asan &&
	    ASAN_OPTIONS=detect_stack_use_after_return=1 \
		unit_tests build-asan
}

# It sees what gcc's does not, and the other way round.
step_asan_clang()
{
	asan_build clang build-asan-clang &&
	    ASAN_OPTIONS=detect_stack_use_after_return=1 \
		unit_tests build-asan-clang
}

# Simulated runs with random faults, then with combinations that are rare.
step_sim()
{
	configured build-gcc gcc --with-hmac=evp_mac &&
	    make -s -C build-gcc tests/sim/sim && {
		echo "1 700"
		echo "701 700"
		printf -- '-f %s 1 100\n' x Px RW Wku Ezu E a s n
	} | xargs -P "$jobs" -L 1 build-gcc/tests/sim/sim
}

step_lint()
{
	configured build-gcc gcc --with-hmac=evp_mac &&
	    sh tests/lint/layers.sh . build-gcc && sh tests/lint/style.sh . &&
	    sh tests/lint/conformance.sh .
}

step_e2e()
{
	configured build-gcc gcc --with-hmac=evp_mac &&
	    pytests build-gcc tests/e2e --ignore-glob='*/test_real_*'
}

step_real()
{
	configured build-gcc gcc --with-hmac=evp_mac &&
	    pytests build-gcc tests/e2e/*/test_real_*.py
}

step_analyse()
{
	configured build-gcc gcc --with-hmac=evp_mac &&
	    sh tests/lint/analyse.sh build-gcc
}

# The same on the wire; the last ones are about workers with one socket.
shared_socket='datagrams_wait or killed_worker'
shared_socket="$shared_socket or number_of_workers or listeners_change"
step_e2e_portable()
(
	make=bmake MAKE=bmake
	export MAKE
	portable_build && pytests build-portable \
	    tests/e2e/frontend/test_client_udp.py \
	    tests/e2e/frontend/test_client_tsig.py \
	    tests/e2e/target/test_target_udp.py &&
	    pytests build-portable tests/e2e/parent/test_processes.py \
		tests/e2e/parent/test_reload.py -k "$shared_socket"
)

# sanitized kind options test ...: end to end with a sanitizer, whose reports
# go to files; a report fails the step, whatever became of the test.
sanitized()
{
	kind=$1 options=$2
	shift 2
	rm -f "$logs/$kind-report".*
	env "$options:log_path=$logs/$kind-report" \
	    DDNS_MUX="$top/build-$kind/ddns-mux" $pytest "$@" || {
		cat "$logs/$kind-report".* 2>/dev/null
		return 1
	}
	! cat "$logs/$kind-report".* 2>/dev/null
}

# Zone sync with in-memory servers: repair, fill, restore, retry and reload.
sync_tests=$(printf 'target/test_health.py::test_%s ' \
    missed_updates_are_repaired \
    wiped_target_is_filled \
    restored_target_is_repaired \
    update_fails_while_only_stale_targets_are_up \
    update_is_kept_when_its_response_is_lost \
    name_with_ten_types_is_repaired \
    only_one_of_two_clients_gets_a_name \
    down_target_is_removed_from_the_zone)

# Leaks are looked for by ptrace, which the daemon forbids.
step_e2e_asan()
{
	# shellcheck disable=SC2086
	asan_build gcc build-asan && (
		cd tests/e2e && sanitized asan \
		    ASAN_OPTIONS=detect_leaks=0:detect_stack_use_after_return=1 \
		    frontend/test_client_udp.py frontend/test_client_tsig.py \
		    frontend/test_client_tcp.py target/test_target_udp.py \
		    target/test_target_loss.py target/test_target_tcp.py \
		    frontend/test_replay.py parent/test_processes.py \
		    parent/test_reload.py control/test_control.py \
		    update/test_forwarding.py $sync_tests \
		    -k 'not (bad_mac_flood or during_a_reload_is_quick)'
	)
}

tsan_units='tests/unit/net/test_queue tests/unit/frontend/test_replay'
step_e2e_tsan()
{
	# shellcheck disable=SC2086
	configured build-tsan gcc --disable-hardening --disable-sandbox \
	    CFLAGS='-g -O1 -fsanitize=thread' &&
	    make -C build-tsan -j"$jobs" --no-print-directory check \
		TESTS="$tsan_units" check_PROGRAMS="$tsan_units" && (
		cd tests/e2e && sanitized tsan TSAN_OPTIONS=halt_on_error=0 \
		    target/test_target_udp.py target/test_target_loss.py \
		    target/test_target_tcp.py update/test_aggregate.py \
		    frontend/test_replay.py probe/test_probe.py \
		    update/test_forwarding.py $sync_tests \
		    parent/test_reload.py::test_reload_storm_loses_no_update
	)
}

# Without the tests whose rounds would take minutes: the sanitizers have them.
memchecked_units='base/test_base dns/test_hmac dns/test_msg dns/test_name
    dns/test_tsig dns/test_update dns/test_wire target/test_forward
    frontend/test_mutate target/test_pending
    request/test_route frontend/test_replay
    request/test_response frontend/test_verify stats/test_stats dns/test_builder
    sync/test_diff sync/test_merge sync/test_metadata sync/test_txn
    sync/test_version update/test_fanout update/test_order'
memchecked_e2e=$(printf '%s or ' request_is_validated \
    pipelined_requests fragmented_request split_length_prefix \
    malformed_request half_closed client_disconnect framing \
    pending_updates_fail connection_is_reused)
memchecked_e2e="$memchecked_e2e tcp_clients_share"
memcheck='valgrind -q --leak-check=full --show-leak-kinds=definite
    --errors-for-leak-kinds=definite'

# Reads of what was never written, and leaks of the daemon itself, whose
# reports go to files.
step_valgrind()
{
	report=$logs/valgrind-report
	rm -f "$report".*
	cat >"$logs/memchecked" <<-EOF
		#!/bin/sh
		exec $(echo $memcheck) --log-file="$report.%p" \
		    "$top/build-valgrind/ddns-mux" "\$@"
	EOF
	chmod +x "$logs/memchecked"
	ln -sf "$top/build-valgrind/ddns-muxctl" "$logs"
	# shellcheck disable=SC2046,SC2086
	configured build-valgrind gcc --disable-sandbox &&
	    make -C build-valgrind -j"$jobs" --no-print-directory \
		$(printf 'tests/unit/%s ' $memchecked_units) tests/sim/sim &&
	    printf '%s\n' $memchecked_units | xargs -P "$jobs" -I '{}' \
		$memcheck --error-exitcode=1 'build-valgrind/tests/unit/{}' &&
	    $memcheck --error-exitcode=1 build-valgrind/tests/sim/sim 1 4 && (
		cd tests/e2e && DDNS_MUX=$logs/memchecked $pytest \
		    frontend/test_client_udp.py::test_request_is_validated \
		    frontend/test_client_tcp.py target/test_target_tcp.py \
		    -k "$memchecked_e2e" &&
		    DDNS_MUX=$logs/memchecked $pytest $sync_tests
	) && ! grep . "$report".*
}

# Half a minute of reloads under load.
step_storm()
{
	configured build-gcc gcc --with-hmac=evp_mac &&
	    DDNS_MUX_STORM_S=30 pytests build-gcc -rP \
		tests/e2e/parent/test_reload.py -k under-load
}

# Each call that may fail, failing once, in the build with the sanitizers. A
# test has several daemons at a time.
step_fail()
{
	asan_build gcc build-asan &&
	    pytests build-asan -n 2 -c tests/e2e/pytest.ini tests/fail
}

# Real servers that fail while clients update: the same schedules each time,
# after the tests of who judges them.
step_faults()
{
	$python -m pytest -q -c tests/e2e/pytest.ini tests/faults &&
	    sh tests/faults.sh --schedules 32 --out "$logs/faults"
}

# The demo checks both repairs itself.  It prints the log of the start-up, which
# must be free of warnings.
step_demo()
{
	sh tests/demo.sh --once --port 5453 &&
	    ! grep -E 'ddns-mux: .* (warning|error): ' "$logs/demo.log"
}

# The tarball needs neither the autotools nor git.
without_tools='AUTOCONF=false AUTOHEADER=false AUTOMAKE=false ACLOCAL=false'

step_distcheck()
{
	mkdir -p "$logs/no-git" && ln -sf /bin/false "$logs/no-git/git" &&
	    configured build-gcc gcc --with-hmac=evp_mac &&
	    PATH=$logs/no-git:$PATH make -C build-gcc -j"$jobs" \
		--no-print-directory distcheck \
		DISTCHECK_CONFIGURE_FLAGS="--enable-werror $without_tools" &&
	    sh tests/uninstall.sh build-gcc
}

step_package()
{
	configured build-gcc gcc --with-hmac=evp_mac &&
	    sh tests/package.sh build-gcc build-package
}

# what pattern: those tests alone, and what they have reached.
covered()
{
	find build-cov -name '*.gcda' -exec rm -f {} +
	tests=$(cd build-cov &&
	    find tests -path "$2" -type f -perm -100 | sort | tr '\n' ' ')
	make -C build-cov -j"$jobs" --no-print-directory check TESTS="$tests" \
	    >"$logs/coverage-$1.log" 2>&1 || {
		tail -n 50 "$logs/coverage-$1.log"
		return 1
	}
	say "$1:"
	$python tests/coverage.py build-cov
	$python tests/coverage.py -v build-cov >"$logs/coverage-$1.txt"
}

coverage()
{
	{ configured build-cov gcc --disable-hardening \
	    CFLAGS='-g -O0 --coverage' &&
	    make -C build-cov -j"$jobs" check TESTS=
	} >"$logs/coverage.log" 2>&1 &&
	    covered unit 'tests/unit/*test_*' &&
	    covered corpora 'tests/fuzz/fuzz_*' &&
	    say "lines and branches not reached: build-check/coverage-*.txt"
}

soak()
{
	configured build-gcc gcc --with-hmac=evp_mac >"$logs/soak-build.log" \
	    2>&1 || {
		cat "$logs/soak-build.log"
		return 1
	}
	DDNS_MUX=$top/build-gcc/ddns-mux $python tests/soak/soak.py \
	    --out "$logs" "$@"
}

# One line when it starts, one when it ends; the log where it failed.
run()
{
	log=$logs/$1.log
	began=$(date +%s)
	say "==> $1 ..."
	if "step_$(printf '%s' "$1" | tr - _)" >"$log" 2>&1 </dev/null; then
		result=passed
	else
		result=FAILED
		tail -n 150 "$log"
	fi
	echo "$result" >>"$logs/results"
	found=$(grep -hE '^# (PASS|FAIL|TOTAL): |^[0-9]+ (passed|failed).* in ' \
	    "$log" | tr '\n' ' ' || true)
	say "    $1 $result in $(($(date +%s) - began)) s  $found"
}

run_all()
{
	for step; do
		run "$step"
	done
}

[ "${1-}" != --line ] || { # for ourselves
	shift
	run_all "$@"
	exit 0
}
[ "${1-}" != --list ] || {
	say "$all"
	exit 0
}
mkdir -p "$logs"
sh tests/install.sh build demo powerdns test package
# Debian has neither Terraform nor Traefik.  Without micromamba, which gets them
# from conda-forge, their tests are skipped.
conda=$top/build-conda
[ -x "$conda/bin/traefik" ] || ! command -v micromamba >/dev/null ||
    micromamba create -q -y -p "$conda" -c conda-forge \
	opentofu terraform-provider-dns traefik
PATH=$PATH:$conda/bin
[ "${1-}" != --coverage ] || {
	coverage
	exit
}
[ "${1-}" != --soak ] || {
	shift
	soak "${@:-30}"
	exit
}
[ "${1-}" != --foreign ] || exec sh tests/foreign.sh "${2-}"
[ "${1-}" != --fuzz ] || exec sh tests/fuzz/run.sh "${2:-60}"
rm -f "$logs/results"
# Words are meant to be split.
# shellcheck disable=SC2086
if [ $# -gt 0 ]; then
	run_all "$@"
else
	run_all $first
	printf '%s\n' "$lines" | xargs -L 1 -P 2 sh tests/check.sh --line
	set -- $all
fi
passed=$(grep -c passed "$logs/results" || true)
failed=$(($# - passed))
say "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
