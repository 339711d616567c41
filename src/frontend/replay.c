/* SPDX-License-Identifier: ISC */
#include "frontend/replay.h"

#include <string.h>

#include "base/siphash.h"

/* A shared word: 28 bits of the MAC's hash, 12 of that of the key's name, and
 * when it expires, modulo 2^24 s. Words of different updates can be equal, so a
 * match is confirmed with the full tag, which is stored after the word. */
#define TAG_SHIFT 36
#define KEY_SHIFT 24
#define EXPIRY_MASK (((uint64_t)1 << KEY_SHIFT) - 1)
/* Time Signed may be ahead by the fudge. What expires later than this was
 * written by a clock that has been set back since. */
#define WINDOW_MAX_S (2 * UINT16_MAX)
#define MAC_OCTETS_MIN 16 /* the shortest that any key takes */

size_t
replay_shared_size(size_t nsets)
{
	return sizeof(struct replay_shared) +
	       2 * nsets * REPLAY_WAYS * sizeof(uint64_t);
}

void
replay_shared_init(struct replay_shared *s, size_t nsets,
    const uint64_t secret[2], uint64_t boot_s, uint64_t now_s)
{
	bool is_used = s->nsets != 0;
	size_t i;

	/* Both clocks are read one after the other. */
	if (s->nsets == nsets && s->boot_s + 1 >= boot_s &&
	    s->boot_s <= boot_s + 1)
		return;
	memset(s, 0, replay_shared_size(nsets));
	memcpy(s->secret, secret, sizeof(s->secret));
	s->nsets = nsets;
	s->boot_s = boot_s;
	for (i = 0; is_used && i < REPLAY_WATERMARKS; i++)
		s->watermarks[i] = (uint32_t)(now_s - 1 + TSIG_FUDGE_S);
}

void
replay_init(struct replay *r, size_t nsets, struct replay_entry *own,
    struct replay_shared *shared)
{
	r->nsets = nsets;
	r->local = own;
	r->shared = shared;
}

/* Where a key takes MACs that are cut, anybody can cut the one that he has
 * seen: only what all of them have tells updates apart. */
static uint64_t
tag_of(const struct replay *r, const struct request *req)
{
	size_t len = req->request_mac.len;

	return siphash(r->shared->secret, req->request_mac.data,
	    len < MAC_OCTETS_MIN ? len : MAC_OCTETS_MIN);
}

static size_t
set_of(const struct replay *r, uint64_t tag)
{
	return (size_t)(tag & (r->nsets - 1)) * REPLAY_WAYS;
}

static struct replay_entry *
find_own(struct replay *r, uint64_t tag)
{
	struct replay_entry *e = r->local + set_of(r, tag);
	size_t i;

	for (i = 0; i < REPLAY_WAYS; i++) {
		if (e[i].state != REPLAY_UNUSED && e[i].tag == tag)
			return &e[i];
	}
	return NULL;
}

static size_t
key_of(uint64_t word)
{
	return word >> KEY_SHIFT & (REPLAY_WATERMARKS - 1);
}

/* Seconds until the word expires, 0 if it has, or is empty. */
static uint32_t
remaining(uint64_t word, uint64_t now_s)
{
	uint64_t left = (word - now_s) & EXPIRY_MASK;

	return word == 0 || left > WINDOW_MAX_S ? 0 : (uint32_t)left + 1;
}

static _Atomic uint64_t *
full_tag(const struct replay *r, _Atomic uint64_t *word)
{
	return word + r->nsets * REPLAY_WAYS;
}

/* Is the update in its set, at an index other than skip? */
static bool
has_update(const struct replay *r, uint64_t mine, uint64_t tag, size_t skip)
{
	_Atomic uint64_t *set = r->shared->words + set_of(r, tag);
	size_t i;

	for (i = 0; i < REPLAY_WAYS; i++) {
		if (i != skip && atomic_load(&set[i]) == mine &&
		    atomic_load(full_tag(r, &set[i])) == tag)
			return true;
	}
	return false;
}

/* Does the mark say that what expires then may have been forgotten? */
static bool
has_mark(uint32_t mark, uint32_t expires_s)
{
	return mark != 0 && mark - expires_s <= WINDOW_MAX_S;
}

static void
raise_mark(struct replay *r, uint64_t word, uint64_t now_s)
{
	_Atomic uint32_t *mark = &r->shared->watermarks[key_of(word)];
	uint32_t expires_s = (uint32_t)now_s + remaining(word, now_s) - 1;
	uint32_t was = atomic_load(mark);

	while (!has_mark(was, expires_s) &&
	       !atomic_compare_exchange_weak(mark, &was, expires_s))
		continue;
}

/* Whether the word at i should give way before the one at place: of the key
 * that has more of them in the set, mine included, the one that expires
 * first. */
static bool
gives_way(const uint64_t words[REPLAY_WAYS], uint64_t mine, uint64_t now_s,
    size_t i, size_t place)
{
	int more = (key_of(words[i]) == key_of(mine)) -
		   (key_of(words[place]) == key_of(mine));
	size_t k;

	for (k = 0; k < REPLAY_WAYS; k++)
		more += (key_of(words[k]) == key_of(words[i])) -
			(key_of(words[k]) == key_of(words[place]));
	return more > 0 || (more == 0 && remaining(words[i], now_s) <
					     remaining(words[place], now_s));
}

/* Puts the word in the place of one that has expired, or else has to give way.
 * false: another process has changed the set meanwhile, look again. */
static bool
put_word(struct replay *r, uint64_t mine, uint64_t tag, uint64_t now_s,
    size_t *index)
{
	_Atomic uint64_t *set = r->shared->words + set_of(r, tag);
	uint64_t words[REPLAY_WAYS];
	size_t i, place = 0;

	for (i = 0; i < REPLAY_WAYS; i++) {
		words[i] = atomic_load(&set[i]);
		if (remaining(words[i], now_s) == 0)
			place = i;
	}
	/* Another process may have added the update in the meantime. */
	if (has_update(r, mine, tag, REPLAY_WAYS))
		return false;
	if (remaining(words[place], now_s) > 0) {
		for (i = 0; i < REPLAY_WAYS; i++) {
			/* An equal word stays: its tag may be on the way. */
			if (words[place] == mine ||
			    (words[i] != mine &&
				gives_way(words, mine, now_s, i, place)))
				place = i;
		}
		/* Whoever does not find the word has to find the mark. */
		raise_mark(r, words[place], now_s);
	}
	*index = place;
	if (!atomic_compare_exchange_strong(&set[place], &words[place], mine))
		return false;
	atomic_store(full_tag(r, &set[place]), tag);
	return true;
}

/*
 * REPLAY_NEW for one process at most. Each looks for the word once more after
 * it has put its own: of two processes that did so at the same time both may
 * lose, but never do both win. If both lose, the word is removed, and the
 * update is taken on when its client asks again.
 */
static enum replay_result
claim(struct replay *r, const struct request *req, uint64_t tag, uint64_t now_s)
{
	_Atomic uint64_t *set = r->shared->words + set_of(r, tag);
	const struct name *name = &req->tsig.key;
	uint64_t key = siphash(r->shared->secret, name->data, name->len);
	/* The key's own fudge does not count: so what was signed later expires
	 * later, and a mark is a time of signing. */
	uint32_t expires_s = (uint32_t)(req->tsig.time_signed + TSIG_FUDGE_S);
	uint64_t mine = tag >> TAG_SHIFT << TAG_SHIFT |
			key % REPLAY_WATERMARKS << KEY_SHIFT |
			(expires_s & EXPIRY_MASK);
	/* What a clock that is ahead has signed is no fresher for that. */
	bool is_fresh = req->tsig.time_signed + REPLAY_FRESH_S >= now_s &&
			req->tsig.time_signed <= now_s + REPLAY_FRESH_S;
	size_t index = 0;

	do {
		if (has_update(r, mine, tag, REPLAY_WAYS))
			return REPLAY_WRONG_SOURCE;
		if (!is_fresh &&
		    has_mark(r->shared->watermarks[key_of(mine)], expires_s))
			return REPLAY_TOO_OLD;
	} while (!put_word(r, mine, tag, now_s, &index));
	if (!has_update(r, mine, tag, index))
		return REPLAY_NEW;
	(void)atomic_compare_exchange_strong(&set[index], &mine, 0);
	return REPLAY_WRONG_SOURCE;
}

enum replay_result
replay_check(struct replay *r, const struct request *req,
    const struct addr *source, uint64_t now_s,
    const struct replay_entry **entry)
{
	uint64_t tag = tag_of(r, req);
	struct replay_entry *e = find_own(r, tag), *set;
	enum replay_result result;
	size_t i;

	*entry = e;
	if (e != NULL) {
		if (e->is_tcp != req->is_tcp || !addr_eq(&e->source, source))
			return REPLAY_WRONG_SOURCE;
		if (e->state == REPLAY_INFLIGHT)
			return REPLAY_IGNORE;
		if (e->state == REPLAY_RESPONDED)
			return REPLAY_RESEND;
		if (now_s > e->ended_s + REPLAY_RETRY_S)
			return REPLAY_WRONG_SOURCE;
		e->state = REPLAY_INFLIGHT;
		return REPLAY_NEW;
	}
	result = claim(r, req, tag, now_s);
	if (result != REPLAY_NEW)
		return result;
	/* In the place of the one that expires first: an unused one at 0. */
	set = r->local + set_of(r, tag);
	for (e = set, i = 1; i < REPLAY_WAYS; i++) {
		if (set[i].expires_s < e->expires_s)
			e = &set[i];
	}
	*e = (struct replay_entry){.tag = tag,
	    .expires_s = req->tsig.time_signed + TSIG_FUDGE_S,
	    .source = *source,
	    .is_tcp = req->is_tcp,
	    .state = REPLAY_INFLIGHT};
	return REPLAY_NEW;
}

void
replay_store_response(struct replay *r, const struct request *req,
    enum rcode rcode, uint64_t now_s)
{
	struct replay_entry *e = find_own(r, tag_of(r, req));

	if (e == NULL)
		return;
	e->state = REPLAY_RESPONDED;
	e->rcode = (uint8_t)rcode;
	e->ended_s = now_s;
}

void
replay_store_no_response(
    struct replay *r, const struct request *req, uint64_t now_s)
{
	struct replay_entry *e = find_own(r, tag_of(r, req));

	if (e == NULL)
		return;
	e->state = REPLAY_NO_RESPONSE;
	e->ended_s = now_s;
}
