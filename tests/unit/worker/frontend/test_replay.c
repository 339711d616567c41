/* SPDX-License-Identifier: ISC */
/*
 * Tests the replay cache: retransmissions, replays, eviction and concurrency.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/siphash.h"
#include "check.h"
#include "worker/frontend/replay.h"

#define NOW 1700000000u
#define SETS 64
#define ENTRIES (SETS * REPLAY_WAYS)

struct floor_cache {
	struct replay replay;
	struct replay_entry local[ENTRIES];
};

static const uint64_t secret[2] = {1, 2};
static struct replay_shared *shared;

static void
set_up(struct floor_cache *c)
{
	memset(c, 0, sizeof(*c));
	replay_init(&c->replay, SETS, c->local, shared);
}

static void
reset_shared(void)
{
	if (shared == NULL)
		shared = malloc(replay_shared_size(SETS));
	assert_non_null(shared);
	memset(shared, 0, replay_shared_size(SETS));
	memcpy(shared->secret, secret, sizeof(secret));
}

static uint64_t
mix(uint64_t n)
{
	n = (n ^ n >> 30) * 0xbf58476d1ce4e5b9u;
	n = (n ^ n >> 27) * 0x94d049bb133111ebu;
	return n ^ n >> 31;
}

/* Returns request number n, which has only a MAC and TSIG timers. */
static struct request
message(uint64_t n, uint64_t time_signed)
{
	struct request req = {
	    .tsig = {.time_signed = time_signed, .fudge_s = 300}};
	uint64_t mac[4] = {mix(n + 1), mix(n + 2), mix(n + 3), mix(n + 4)};
	size_t i;

	/* Little-endian on every host, so that the same numbers collide. */
	req.request_mac.len = sizeof(mac);
	for (i = 0; i < sizeof(mac); i++)
		req.request_mac.data[i] = (uint8_t)(mac[i / 8] >> (i % 8 * 8));
	return req;
}

static size_t
set_of(const struct request *req)
{
	return siphash(secret, req->request_mac.data, 16) % SETS;
}

/*
 * Returns the next request, from number *n, that hashes to set. key is the
 * one-character name of its TSIG key.
 */
static struct request
message_of(size_t set, uint64_t *n, uint8_t key, uint64_t time_signed)
{
	struct request req;

	do
		req = message((*n)++, time_signed);
	while (set_of(&req) != set);
	req.tsig.key = (struct name){.len = 3, .data = {1, key}};
	return req;
}

static struct addr
source(const char *text)
{
	struct addr a;

	assert_true(addr_parse(text, 0, &a));
	return a;
}

static enum replay_result
check(struct floor_cache *c, const struct request *req, const char *from,
    uint64_t now_s)
{
	const struct replay_entry *e;
	struct addr a = source(from);

	return replay_check(&c->replay, req, &a, now_s, &e);
}

#define CLIENT "192.0.2.1:1024"

/*
 * Covers duplicates while in flight, after no response, and after a response.
 */
static void
test_retransmission_differs_from_replay(void **state)
{
	static struct floor_cache c;
	struct request req = message(1, NOW), tcp = req;
	const struct replay_entry *e;
	struct addr client = source(CLIENT);

	(void)state;
	reset_shared();
	set_up(&c);
	tcp.is_tcp = true;
	assert_int_equal(check(&c, &req, CLIENT, NOW), REPLAY_NEW);
	assert_int_equal(check(&c, &req, CLIENT, NOW), REPLAY_IGNORE);
	assert_int_equal(check(&c, &req, "192.0.2.1:1025", NOW),
	    REPLAY_WRONG_SOURCE);
	assert_int_equal(check(&c, &req, "192.0.2.2:1024", NOW),
	    REPLAY_WRONG_SOURCE);
	assert_int_equal(check(&c, &tcp, CLIENT, NOW), REPLAY_WRONG_SOURCE);
	replay_store_result(&c.replay, &req, REPLAY_NO_RESPONSE, RCODE_SERVFAIL,
	    NOW);
	assert_int_equal(check(&c, &req, "192.0.2.2:1024", NOW),
	    REPLAY_WRONG_SOURCE);
	/* After the retry interval, a duplicate counts as a replay. */
	assert_int_equal(check(&c, &req, CLIENT, NOW + REPLAY_RETRY_S + 1),
	    REPLAY_WRONG_SOURCE);
	assert_int_equal(check(&c, &req, CLIENT, NOW + REPLAY_RETRY_S),
	    REPLAY_NEW);
	replay_store_result(&c.replay, &req, REPLAY_RESPONDED, RCODE_YXDOMAIN,
	    NOW + 2);
	assert_int_equal(replay_check(&c.replay, &req, &client, NOW + 300, &e),
	    REPLAY_RESEND);
	assert_int_equal(e->rcode, RCODE_YXDOMAIN);
	assert_int_equal(e->ended_s, NOW + 2);
	assert_int_equal(check(&c, &req, "192.0.2.2:1024", NOW),
	    REPLAY_WRONG_SOURCE);
}

/* A replay is detected by another worker, and by a restarted one. */
static void
test_replay_is_detected_across_workers(void **state)
{
	static struct floor_cache a, b;
	struct request req = message(1, NOW);

	(void)state;
	reset_shared();
	set_up(&a);
	set_up(&b);
	assert_int_equal(check(&a, &req, CLIENT, NOW), REPLAY_NEW);
	assert_int_equal(check(&b, &req, CLIENT, NOW), REPLAY_WRONG_SOURCE);
	set_up(&a);
	assert_int_equal(check(&a, &req, CLIENT, NOW + 300),
	    REPLAY_WRONG_SOURCE);
	/* A different request is still accepted. */
	req = message(2, NOW);
	assert_int_equal(check(&b, &req, CLIENT, NOW), REPLAY_NEW);
}

/* Two updates whose shared words are equal, found by a birthday search. */
static void
test_collision_is_not_a_replay(void **state)
{
	static struct floor_cache a, b;
	struct request req[] = {message(57247, NOW), message(110836, NOW)};
	size_t i;

	(void)state;
	assert_int_equal(set_of(&req[0]), set_of(&req[1]));
	assert_int_equal(siphash(secret, req[0].request_mac.data, 16) >> 36,
	    siphash(secret, req[1].request_mac.data, 16) >> 36);
	reset_shared();
	set_up(&a);
	set_up(&b);
	for (i = 0; i < NELEM(req); i++)
		assert_int_equal(check(&a, &req[i], CLIENT, NOW), REPLAY_NEW);
	for (i = 0; i < NELEM(req); i++)
		assert_int_equal(check(&b, &req[i], CLIENT, NOW),
		    REPLAY_WRONG_SOURCE);
}

/* Storing the result of an evicted request does not recreate its entry. */
static void
test_result_after_eviction_is_ignored(void **state)
{
	static struct floor_cache c;
	uint64_t n = 0;
	struct request req, other;
	size_t i;

	(void)state;
	reset_shared();
	set_up(&c);
	req = message_of(5, &n, 'a', NOW);
	assert_int_equal(check(&c, &req, CLIENT, NOW), REPLAY_NEW);
	for (i = 0; i < REPLAY_WAYS; i++) {
		other = message_of(5, &n, 'a', NOW + 1);
		assert_int_equal(check(&c, &other, CLIENT, NOW), REPLAY_NEW);
	}
	replay_store_result(&c.replay, &req, REPLAY_RESPONDED, RCODE_NOERROR,
	    NOW);
	replay_store_result(&c.replay, &req, REPLAY_NO_RESPONSE, RCODE_SERVFAIL,
	    NOW);
	for (i = 0; i < ENTRIES; i++)
		assert_true(c.local[i].state == REPLAY_UNUSED ||
			    c.local[i].state == REPLAY_INFLIGHT);
}

#define OLD (NOW - 20)

/*
 * After an eviction, the key's requests are rejected up to the evicted Time
 * Signed. Later requests and other keys are unaffected.
 */
static void
test_evicted_request_is_rejected(void **state)
{
	static struct floor_cache c, other;
	struct request req[REPLAY_WAYS + 1], late, other_key;
	uint64_t n = 0;
	size_t i;

	(void)state;
	reset_shared();
	set_up(&c);
	set_up(&other);
	for (i = 0; i <= REPLAY_WAYS; i++) {
		req[i] = message_of(5, &n, 'a', OLD + i);
		assert_int_equal(check(&c, &req[i], CLIENT, NOW), REPLAY_NEW);
	}
	for (i = 1; i <= REPLAY_WAYS; i++) {
		assert_int_equal(check(&c, &req[i], CLIENT, NOW),
		    REPLAY_IGNORE);
		assert_int_equal(check(&other, &req[i], CLIENT, NOW),
		    REPLAY_WRONG_SOURCE);
	}
	assert_int_equal(check(&other, &req[0], CLIENT, NOW), REPLAY_TOO_OLD);
	late = message_of(6, &n, 'a', OLD);
	assert_int_equal(check(&c, &late, CLIENT, NOW), REPLAY_TOO_OLD);
	late = message_of(6, &n, 'a', OLD + 1);
	assert_int_equal(check(&c, &late, CLIENT, NOW), REPLAY_NEW);
	/* A burst within the current second does not lock the key out. */
	for (i = 0; i <= REPLAY_WAYS; i++) {
		late = message_of(6, &n, 'a', NOW);
		assert_int_equal(check(&c, &late, CLIENT, NOW), REPLAY_NEW);
	}
	other_key = message_of(6, &n, 'b', NOW - 300);
	assert_int_equal(check(&c, &other_key, CLIENT, NOW), REPLAY_NEW);
}

/* An evicted request is also rejected if the client's clock is ahead. */
static void
test_evicted_future_request_is_rejected(void **state)
{
	static struct floor_cache c, other;
	struct request req, first;
	uint64_t n = 0;
	size_t i;

	(void)state;
	reset_shared();
	set_up(&c);
	set_up(&other);
	first = message_of(5, &n, 'a', NOW + 100);
	assert_int_equal(check(&c, &first, CLIENT, NOW), REPLAY_NEW);
	for (i = 0; i < REPLAY_WAYS; i++) {
		req = message_of(5, &n, 'a', NOW + 101);
		assert_int_equal(check(&c, &req, CLIENT, NOW), REPLAY_NEW);
	}
	assert_int_equal(check(&other, &first, CLIENT, NOW), REPLAY_TOO_OLD);
}

/*
 * A flood from one key, whatever its Time Signed, neither evicts nor blocks
 * another key's requests.
 */
static void
test_flood_spares_other_keys(void **state)
{
	static const int offsets[] = {-300, 0, 300};
	static struct floor_cache c, other;
	struct request first, later, flood;
	size_t o, i;

	(void)state;
	for (o = 0; o < NELEM(offsets); o++) {
		uint64_t n = 0, signed_s = NOW + (uint64_t)(int64_t)offsets[o];

		reset_shared();
		set_up(&c);
		set_up(&other);
		first = message_of(5, &n, 'v', NOW);
		assert_int_equal(check(&c, &first, CLIENT, NOW), REPLAY_NEW);
		for (i = 0; i < 5 * (size_t)REPLAY_WAYS; i++) {
			flood = message_of(5, &n, 'f', signed_s + i / 10);
			(void)check(&c, &flood, CLIENT, NOW);
		}
		later = message_of(5, &n, 'v', NOW);
		assert_int_equal(check(&c, &later, CLIENT, NOW), REPLAY_NEW);
		assert_int_equal(check(&other, &first, CLIENT, NOW),
		    REPLAY_WRONG_SOURCE);
		assert_int_equal(check(&other, &later, CLIENT, NOW),
		    REPLAY_WRONG_SOURCE);
	}
}

/* Expired entries are replaced first, even when the 24-bit time wraps. */
static void
test_expired_entries_are_reused(void **state)
{
	static const uint64_t starts[] = {
	    NOW, 0xffffff - 100, 0x1000000 - 300, ((uint64_t)1 << 48) - 100000};
	static struct floor_cache c, other;
	size_t s, i;

	(void)state;
	for (s = 0; s < NELEM(starts); s++) {
		uint64_t now = starts[s];

		reset_shared();
		set_up(&c);
		set_up(&other);
		for (i = 0; i < 20 * ENTRIES; i++) {
			struct request req = message(i, now += 7);

			assert_int_equal(check(&c, &req, CLIENT, now),
			    REPLAY_NEW);
			assert_int_equal(check(&other, &req, CLIENT, now),
			    REPLAY_WRONG_SOURCE);
		}
	}
}

/* Entries made while the clock was ahead are reusable once it is corrected. */
static void
test_future_entries_are_reused(void **state)
{
	static struct floor_cache c, other;
	struct request req[REPLAY_WAYS];
	uint64_t n = 0, ahead = NOW + 5000000;
	size_t i;

	(void)state;
	reset_shared();
	set_up(&c);
	set_up(&other);
	for (i = 0; i < REPLAY_WAYS; i++) {
		req[i] = message_of(5, &n, 'a', ahead);
		assert_int_equal(check(&c, &req[i], CLIENT, ahead), REPLAY_NEW);
	}
	for (i = 0; i < REPLAY_WAYS; i++) {
		req[i] = message_of(5, &n, 'a', NOW);
		assert_int_equal(check(&c, &req[i], CLIENT, NOW), REPLAY_NEW);
	}
	for (i = 0; i < REPLAY_WAYS; i++)
		assert_int_equal(check(&other, &req[i], CLIENT, NOW),
		    REPLAY_WRONG_SOURCE);
}

/*
 * The functions in libcounted.a call these hooks on entry and exit. The test
 * uses them to simulate preemption by another worker.
 */
static void (*preempt)(void);

void __cyg_profile_func_enter(void *function, void *site);
void __cyg_profile_func_exit(void *function, void *site);

void
__cyg_profile_func_enter(void *function, void *site)
{
	(void)function;
	(void)site;
	if (preempt != NULL)
		preempt();
}

void
__cyg_profile_func_exit(void *function, void *site)
{
	(void)function;
	(void)site;
	if (preempt != NULL)
		preempt();
}

static struct {
	struct floor_cache first, second;
	struct request req;
	uint64_t now_s;
	size_t calls, when;
	bool second_wins;
} inter;

/* Runs the second worker's check at preemption point inter.when. */
static void
run_second_worker(void)
{
	if (inter.calls++ != inter.when)
		return;
	preempt = NULL;
	inter.second_wins =
	    check(&inter.second, &inter.req, CLIENT, NOW) == REPLAY_NEW;
	preempt = run_second_worker;
}

/*
 * Preempts the first worker at point when. Returns false if there is no such
 * point.
 */
static bool
interleave(size_t when)
{
	bool first_wins;

	set_up(&inter.first);
	set_up(&inter.second);
	inter.calls = 0;
	inter.when = when;
	preempt = run_second_worker;
	first_wins =
	    check(&inter.first, &inter.req, CLIENT, inter.now_s) == REPLAY_NEW;
	preempt = NULL;
	if (inter.calls <= when)
		return false;
	/* Exactly one worker accepts the request. */
	assert_true(first_wins != inter.second_wins);
	assert_int_equal(check(&inter.first, &inter.req, CLIENT, NOW) ==
			     REPLAY_WRONG_SOURCE,
	    !first_wins);
	return true;
}

/*
 * Puts n other entries into the request's set. The first expires at expires_s,
 * so it may have expired only for the worker whose clock is ahead.
 */
static void
fill(size_t n, uint64_t expires_s)
{
	size_t set = set_of(&inter.req) * (size_t)REPLAY_WAYS, i;

	reset_shared();
	for (i = 0; i < n; i++)
		atomic_store(&shared->words[set + i],
		    (i + 1) << 24 |
			((i == 0 ? expires_s : NOW + 200 + i) & 0xffffff));
}

/* Returns the number of shared entries that match the request. */
static size_t
count_words(void)
{
	uint64_t tag = siphash(secret, inter.req.request_mac.data, 16);
	size_t i, n = 0;

	for (i = 0; i < ENTRIES; i++)
		n += ((atomic_load(&shared->words[i]) ^ tag) >> 36) == 0;
	return n;
}

static void
test_interleaved_workers_accept_once(void **state)
{
	size_t n, when;

	(void)state;
	inter.req = message(1, NOW);
	for (n = 0; n <= REPLAY_WAYS; n++) {
		for (inter.now_s = NOW; inter.now_s <= NOW + 1; inter.now_s++) {
			for (when = 0;; when++) {
				fill(n, NOW);
				if (!interleave(when))
					break;
				assert_int_equal(count_words(), 1);
			}
			assert_true(when > REPLAY_WAYS);
		}
	}
}

#define RACERS 4
#define RACES 2000

static pthread_barrier_t barrier;
static atomic_uint wins[RACES];

static void *
race(void *arg)
{
	struct floor_cache *c = arg;
	uint64_t n;

	for (n = 0; n < RACES; n++) {
		struct request req = message(n, NOW);

		pthread_barrier_wait(&barrier);
		if (check(c, &req, CLIENT, NOW) == REPLAY_NEW)
			atomic_fetch_add(&wins[n], 1);
	}
	return NULL;
}

/* At most one thread accepts each request; in a race, all may reject it. */
static void
test_racing_threads_accept_at_most_once(void **state)
{
	static struct floor_cache caches[RACERS];
	pthread_t threads[RACERS];
	size_t i, n;

	(void)state;
	reset_shared();
	assert_int_equal(pthread_barrier_init(&barrier, NULL, RACERS), 0);
	for (i = 0; i < RACERS; i++) {
		set_up(&caches[i]);
		assert_int_equal(pthread_create(&threads[i], NULL, race,
				     &caches[i]),
		    0);
	}
	for (i = 0; i < RACERS; i++)
		pthread_join(threads[i], NULL);
	for (n = 0; n < RACES; n++)
		assert_true(atomic_load(&wins[n]) <= 1);
	pthread_barrier_destroy(&barrier);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_retransmission_differs_from_replay),
	    cmocka_unit_test(test_replay_is_detected_across_workers),
	    cmocka_unit_test(test_collision_is_not_a_replay),
	    cmocka_unit_test(test_result_after_eviction_is_ignored),
	    cmocka_unit_test(test_evicted_request_is_rejected),
	    cmocka_unit_test(test_evicted_future_request_is_rejected),
	    cmocka_unit_test(test_flood_spares_other_keys),
	    cmocka_unit_test(test_expired_entries_are_reused),
	    cmocka_unit_test(test_future_entries_are_reused),
	    cmocka_unit_test(test_interleaved_workers_accept_once),
	    cmocka_unit_test(test_racing_threads_accept_at_most_once),
	};

	return cmocka_run_group_tests_name("replay", tests, NULL, NULL);
}
