/* SPDX-License-Identifier: ISC */
#include "worker/frontend/replay.h"

#include <string.h>

#include "lib/base/siphash.h"

/* A shared word holds 28 bits of the MAC's hash, 12 bits of the key name's
 * hash, and the expiry time modulo 2^24 s. Words can collide, so a match is
 * confirmed with the full tag, which is written after the word. */
#define TAG_SHIFT 36
#define KEY_SHIFT 24
#define EXPIRY_MASK (((uint64_t)1 << KEY_SHIFT) - 1)
/* Time Signed may be ahead by the fudge. A longer remaining lifetime means that
 * the clock has been set back. */
#define WINDOW_MAX_S (2 * UINT16_MAX)
#define MAC_LEN_MIN 16 /* shortest MAC that any key accepts */

size_t
replay_shared_size(size_t nsets)
{
	return sizeof(struct replay_shared) +
	       2 * nsets * REPLAY_WAYS * sizeof(uint64_t);
}

void
replay_init(struct replay *replay, size_t nsets, struct replay_entry *local,
    struct replay_shared *shared)
{
	replay->nsets = nsets;
	replay->local = local;
	replay->shared = shared;
}

/* Hashes only the first MAC_LEN_MIN octets of the MAC, so that truncating a
 * captured MAC does not make an update look new. */
static uint64_t
tag_of(const struct replay *replay, const struct request *req)
{
	size_t len = req->request_mac.len;

	return siphash(replay->shared->secret, req->request_mac.data,
	    len < MAC_LEN_MIN ? len : MAC_LEN_MIN);
}

static size_t
set_of(const struct replay *replay, uint64_t tag)
{
	return (size_t)(tag & (replay->nsets - 1)) * REPLAY_WAYS;
}

static struct replay_entry *
find_local(struct replay *replay, uint64_t tag)
{
	struct replay_entry *entry = replay->local + set_of(replay, tag);
	size_t i;

	for (i = 0; i < REPLAY_WAYS; i++) {
		if (entry[i].state != REPLAY_UNUSED && entry[i].tag == tag)
			return &entry[i];
	}
	return NULL;
}

static size_t
key_of(uint64_t word)
{
	return word >> KEY_SHIFT & (REPLAY_WATERMARKS - 1);
}

/* Returns the seconds until the word expires; 0 if it is expired or empty. */
static uint32_t
remaining_s(uint64_t word, uint64_t now_s)
{
	uint64_t left = (word - now_s) & EXPIRY_MASK;

	return word == 0 || left > WINDOW_MAX_S ? 0 : (uint32_t)left + 1;
}

static _Atomic uint64_t *
full_tag(const struct replay *replay, _Atomic uint64_t *word)
{
	return word + replay->nsets * REPLAY_WAYS;
}

/* Returns whether the update is in its set, at an index other than skip. */
static bool
has_update(const struct replay *replay, uint64_t new_word, uint64_t tag,
    size_t skip)
{
	_Atomic uint64_t *set = replay->shared->words + set_of(replay, tag);
	size_t i;

	for (i = 0; i < REPLAY_WAYS; i++) {
		if (i != skip && atomic_load(&set[i]) == new_word &&
		    atomic_load(full_tag(replay, &set[i])) == tag)
			return true;
	}
	return false;
}

/* Returns whether an update with this expiry time may have been evicted. */
static bool
watermark_covers(uint32_t mark, uint32_t expires_s)
{
	return mark != 0 && mark - expires_s <= WINDOW_MAX_S;
}

static void
raise_watermark(struct replay *replay, uint64_t word, uint64_t now_s)
{
	_Atomic uint32_t *mark = &replay->shared->watermarks[key_of(word)];
	uint32_t expires_s = (uint32_t)now_s + remaining_s(word, now_s) - 1;
	uint32_t old = atomic_load(mark);

	while (!watermark_covers(old, expires_s) &&
	       !atomic_compare_exchange_weak(mark, &old, expires_s))
		continue;
}

/* Returns whether to evict words[i] rather than words[victim]. Prefers the key
 * with more entries in the set (counting new_word), then the earlier expiry. */
static bool
is_better_victim(const uint64_t words[REPLAY_WAYS], uint64_t new_word,
    uint64_t now_s, size_t i, size_t victim)
{
	int excess = (key_of(words[i]) == key_of(new_word)) -
		     (key_of(words[victim]) == key_of(new_word));
	size_t k;

	for (k = 0; k < REPLAY_WAYS; k++)
		excess += (key_of(words[k]) == key_of(words[i])) -
			  (key_of(words[k]) == key_of(words[victim]));
	return excess > 0 ||
	       (excess == 0 && remaining_s(words[i], now_s) <
				   remaining_s(words[victim], now_s));
}

/* Stores new_word over an expired or evicted one. Returns false if another
 * process changed the set concurrently; the caller retries. */
static bool
insert_word(struct replay *replay, uint64_t new_word, uint64_t tag,
    uint64_t now_s, size_t *index)
{
	_Atomic uint64_t *set = replay->shared->words + set_of(replay, tag);
	uint64_t words[REPLAY_WAYS];
	size_t i, victim = 0;

	for (i = 0; i < REPLAY_WAYS; i++) {
		words[i] = atomic_load(&set[i]);
		if (remaining_s(words[i], now_s) == 0)
			victim = i;
	}
	/* Another process may have added the update in the meantime. */
	if (has_update(replay, new_word, tag, REPLAY_WAYS))
		return false;
	if (remaining_s(words[victim], now_s) > 0) {
		for (i = 0; i < REPLAY_WAYS; i++) {
			/* Keep an equal word: its tag may not be stored yet. */
			if (words[victim] == new_word ||
			    (words[i] != new_word &&
				is_better_victim(words, new_word, now_s, i,
				    victim)))
				victim = i;
		}
		/* Raise the watermark before the word disappears. */
		raise_watermark(replay, words[victim], now_s);
	}
	*index = victim;
	if (!atomic_compare_exchange_strong(&set[victim], &words[victim],
		new_word))
		return false;
	atomic_store(full_tag(replay, &set[victim]), tag);
	return true;
}

/* Adds the update to the shared table. At most one process gets REPLAY_NEW,
 * because each checks for a duplicate after inserting. If two racing processes
 * both lose, they remove their words, and a retransmission is accepted. */
static enum replay_result
claim(struct replay *replay, const struct request *req, uint64_t tag,
    uint64_t now_s)
{
	_Atomic uint64_t *set = replay->shared->words + set_of(replay, tag);
	const struct name *name = &req->tsig.key;
	uint64_t key = siphash(replay->shared->secret, name->data, name->len);
	/* Use a fixed fudge, so that expiry times and watermarks are ordered
	 * like signing times. */
	uint32_t expires_s = (uint32_t)(req->tsig.time_signed + TSIG_FUDGE_S);
	uint64_t new_word = tag >> TAG_SHIFT << TAG_SHIFT |
			    key % REPLAY_WATERMARKS << KEY_SHIFT |
			    (expires_s & EXPIRY_MASK);
	/* A signing time far in the future does not count as fresh. */
	bool is_fresh = req->tsig.time_signed + REPLAY_FRESH_S >= now_s &&
			req->tsig.time_signed <= now_s + REPLAY_FRESH_S;
	size_t index = 0;

	do {
		if (has_update(replay, new_word, tag, REPLAY_WAYS))
			return REPLAY_WRONG_SOURCE;
		if (!is_fresh &&
		    watermark_covers(
			replay->shared->watermarks[key_of(new_word)],
			expires_s))
			return REPLAY_TOO_OLD;
	} while (!insert_word(replay, new_word, tag, now_s, &index));
	if (!has_update(replay, new_word, tag, index))
		return REPLAY_NEW;
	(void)atomic_compare_exchange_strong(&set[index], &new_word, 0);
	return REPLAY_WRONG_SOURCE;
}

enum replay_result
replay_check(struct replay *replay, const struct request *req,
    const struct addr *source, uint64_t now_s,
    const struct replay_entry **entry)
{
	uint64_t tag = tag_of(replay, req);
	struct replay_entry *found = find_local(replay, tag), *set;
	enum replay_result result;
	size_t i;

	*entry = found;
	if (found != NULL) {
		if (found->is_tcp != req->is_tcp ||
		    !addr_eq(&found->source, source))
			return REPLAY_WRONG_SOURCE;
		if (found->state == REPLAY_INFLIGHT)
			return REPLAY_IGNORE;
		if (found->state == REPLAY_RESPONDED)
			return REPLAY_RESEND;
		if (now_s > found->ended_s + REPLAY_RETRY_S)
			return REPLAY_WRONG_SOURCE;
		found->state = REPLAY_INFLIGHT;
		return REPLAY_NEW;
	}
	result = claim(replay, req, tag, now_s);
	if (result != REPLAY_NEW)
		return result;
	/* Replace the entry that expires first; unused ones have time 0. */
	set = replay->local + set_of(replay, tag);
	for (found = set, i = 1; i < REPLAY_WAYS; i++) {
		if (set[i].expires_s < found->expires_s)
			found = &set[i];
	}
	*found = (struct replay_entry){.tag = tag,
	    .expires_s = req->tsig.time_signed + TSIG_FUDGE_S,
	    .source = *source,
	    .is_tcp = req->is_tcp,
	    .state = REPLAY_INFLIGHT};
	return REPLAY_NEW;
}

void
replay_store_result(struct replay *replay, const struct request *req,
    enum replay_state state, enum rcode rcode, uint64_t now_s)
{
	struct replay_entry *entry = find_local(replay, tag_of(replay, req));

	if (entry == NULL)
		return;
	entry->state = (uint8_t)state;
	entry->rcode = (uint8_t)rcode;
	entry->ended_s = now_s;
}
