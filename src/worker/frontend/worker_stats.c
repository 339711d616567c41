/* SPDX-License-Identifier: ISC */
#include "worker/frontend/worker_stats.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/mono.h"
#include "lib/net/sock.h"
#include "lib/request/failure.h"
#include "worker/frontend/request_log.h"

#define INTERVAL_US 1000000
#define EARLY_INTERVAL_US 100000 /* between reports caused by requests */
#define RETRY_US 50000 /* after the pipe was full */
/* All keys together may report a burst of failed updates, and then one per
 * interval. Each has an equal share, but a minimum burst. */
#define PROBLEM_INTERVAL_US 1000000
#define PROBLEM_BURST 64
#define PROBLEM_BURST_MIN 8
#define PROBLEM_RETRY_US 10000000 /* a repetition within this is a retry */

static void
add_block(struct worker_stats *st, enum frame_block type, size_t index)
{
	st->blocks[st->nblocks++] = (struct metrics_block){type, index};
}

bool
worker_stats_init(struct worker_stats *st, const struct conf *conf,
    struct target *const *targets, const uint64_t *now_us, int fd)
{
	size_t i;

	st->conf = conf;
	st->targets = targets;
	st->now_us = now_us;
	st->fd = fd;
	st->keys = calloc(conf->nclients, sizeof(*st->keys));
	st->is_key_changed =
	    calloc(conf->nclients, sizeof(*st->is_key_changed));
	st->problem_rates = calloc(conf->nclients, sizeof(*st->problem_rates));
	add_block(st, BLOCK_WORKER, 0);
	add_block(st, BLOCK_WORKER, 1);
	add_block(st, BLOCK_RESPONSES, 0);
	for (i = 0; i < conf->ntargets; i++) {
		add_block(st, BLOCK_TARGET, i);
		add_block(st, BLOCK_TARGET_RESPONSES, i);
	}
	add_block(st, BLOCK_KEYS, 0);
	return st->keys != NULL && st->is_key_changed != NULL &&
	       st->problem_rates != NULL;
}

void
worker_stats_free(struct worker_stats *st)
{
	free(st->keys);
	free(st->is_key_changed);
	free(st->problem_rates);
}

void
worker_stats_count(struct worker_stats *st, enum counter cause,
    const struct addr *from, const struct request *req)
{
	st->worker.count[cause]++;
	if (counters_hint(cause) != NULL)
		request_log_cause(st, cause, from, req);
}

/* Returns a key's statistics, for a change that is to be reported. */
static struct key_stats *
change_key(struct worker_stats *st, const struct conf_client *client)
{
	size_t i = (size_t)(client - st->conf->clients);

	st->is_key_changed[i] = true;
	return &st->keys[i];
}

/* Brings the next report forward, so that "ddns-muxctl status" shows a request
 * that was sent just before it. */
static void
report_early(struct worker_stats *st)
{
	st->due_us = mono_min(st->due_us, st->early_us);
	if (*st->now_us >= st->early_us)
		st->early_us = *st->now_us + EARLY_INTERVAL_US;
}

/* Keeps the failure of a verified update as the last error of its key. */
static void
note_key_error(
    struct worker_stats *st, const struct slot *s, const struct problem *p)
{
	struct key_error error = {.at_us = *st->now_us,
	    .name_checksum = name_checksum(&p->name),
	    .stage = s->state == SLOT_WAITING ? STAGE_ACCEPTED : STAGE_VERIFIED,
	    .cause = (uint16_t)p->cause,
	    .rcode = (uint16_t)p->rcode,
	    .source = s->origin.from};

	/* These are results of the zone's data, not faults. */
	if (p->cause == STAT_NAME_TAKEN || p->cause == STAT_PREREQUISITE_FAILED)
		return;
	/* The key's holder is not at this address. */
	if (p->cause == STAT_SOURCE_DENIED)
		return;
	/* Anyone can replay an old update. */
	if (p->cause == STAT_OUTSIDE_REPLAY_WINDOW || p->cause == STAT_BAD_TIME)
		error.stage = STAGE_UNVERIFIED;
	counters_merge_key_error(&change_key(st, s->req.client)->error, &error);
	report_early(st);
}

static bool
is_retry(
    const struct problem_rate *rate, const struct problem *p, uint64_t now_us)
{
	return now_us < rate->last_us + PROBLEM_RETRY_US &&
	       p->cause == rate->last.cause &&
	       name_eq(&p->name, &rate->last.name) &&
	       addr_eq(&p->address, &rate->last.address);
}

/* Returns whether a key's leaky bucket has room for a problem, and adds it. */
static bool
charge_problem(const struct worker_stats *st, struct problem_rate *rate)
{
	size_t nkeys = st->conf->nclients;
	uint64_t cost_us = PROBLEM_INTERVAL_US * (uint64_t)nkeys;
	uint64_t burst = mono_max(PROBLEM_BURST / nkeys, PROBLEM_BURST_MIN);
	uint64_t empty_us = mono_max(rate->empty_us, *st->now_us) + cost_us;

	if (empty_us > *st->now_us + burst * cost_us)
		return false;
	rate->empty_us = empty_us;
	return true;
}

void
worker_stats_count_problem(
    struct worker_stats *st, const struct slot *s, struct problem *p)
{
	bool has_name = update_count_records(&s->req.msg) > 0 &&
			failure_describe(&s->req, p);
	struct problem_rate *rate;

	note_key_error(st, s, p);
	if (!has_name) {
		worker_stats_count(
		    st, (enum counter)p->cause, &s->origin.from, &s->req);
		return;
	}
	st->worker.count[p->cause]++;
	p->key = (uint32_t)(s->req.client - st->conf->clients);
	rate = &st->problem_rates[p->key];
	if (is_retry(rate, p, *st->now_us) || !charge_problem(st, rate)) {
		rate->nsuppressed++;
		return;
	}
	request_log_problem(st->conf, s, p, rate->nsuppressed);
	rate->nsuppressed = 0;
	rate->last = *p;
	rate->last_us = *st->now_us;
	worker_stats_send_problem(st, p);
}

/* Counts a request for the key that it names, if that is known. */
static void
count_for_key(struct worker_stats *st, const struct conf_client *client,
    enum key_counter k)
{
	struct key_stats *key;

	if (client == NULL)
		return;
	key = change_key(st, client);
	key->count[k]++;
	if (k == KSTAT_NOERROR)
		key->applied_us = *st->now_us;
}

/* Counts a request that was not forwarded. sent is its response, or NULL. */
static void
count_rejection(struct worker_stats *st, const struct slot *s,
    enum counter cause, const struct response *sent)
{
	/* Over UDP, these causes drop an update after its TSIG was verified. */
	bool is_verified = (sent != NULL && sent->sign == RESPONSE_SIGNED) ||
			   cause == STAT_INFLIGHT_LIMIT ||
			   cause == STAT_TARGETS_DISABLED ||
			   cause == STAT_OUTSIDE_REPLAY_WINDOW;
	const struct conf_client *client = s->req.client;
	enum key_counter k = counters_key_cause(cause);
	struct key_error error = {.at_us = *st->now_us,
	    .stage = STAGE_UNVERIFIED,
	    .cause = (uint16_t)cause,
	    .source = s->origin.from};
	struct problem p = {.cause = cause};
	bool is_error;

	/* The name may be known, but not with this algorithm. */
	if (cause == STAT_BAD_KEY) {
		client = conf_find_client(st->conf, &s->req.tsig.key);
		if (client != NULL &&
		    !prefix_set_covers(&client->sources, &s->origin.from))
			k = KSTAT_SOURCE_DENIED;
	}
	count_for_key(st, client, k);
	is_error = client != NULL && counters_hint(cause) != NULL &&
		   DNS_OPCODE(s->req.msg.flags) == OPCODE_UPDATE;
	if (is_error && is_verified) {
		worker_stats_count_problem(st, s, &p);
		return;
	}
	worker_stats_count(st, cause, &s->origin.from, &s->req);
	/* Anyone can name a key, so only its own sources count. */
	if (is_error && k != KSTAT_SOURCE_DENIED)
		counters_merge_key_error(
		    &change_key(st, client)->error, &error);
}

void
worker_stats_count_accepted(struct worker_stats *st, const struct slot *s)
{
	struct key_stats *key = change_key(st, s->req.client);

	st->worker.count[STAT_ACCEPTED]++;
	key->count[KSTAT_ACCEPTED]++;
	key->accepted_us = *st->now_us;
	key->accepted_from = s->origin.from;
}

void
worker_stats_request_done(struct worker_stats *st, const struct slot *s,
    enum counter cause, const struct response *sent)
{
	if (sent != NULL)
		counters_count_response(&st->worker, sent->rcode);
	if (cause != STAT_ACCEPTED) {
		count_rejection(st, s, cause, sent);
	} else if (sent != NULL) {
		counters_record_latency(&st->worker, *st->now_us - s->start_us);
		count_for_key(
		    st, s->req.client, counters_key_rcode(sent->rcode));
	} else {
		st->worker.count[STAT_NO_RESPONSE]++;
		count_for_key(st, s->req.client, KSTAT_NO_RESPONSE);
	}
	report_early(st);
}

void
worker_stats_count_missed(
    struct worker_stats *st, const struct name *zone, uint32_t targets)
{
	size_t t;

	TARGETS_FOREACH (t, targets) {
		st->missed[t].count++;
		st->missed[t].zone = *zone;
		report_early(st);
	}
}

bool
worker_stats_write(const struct worker_stats *st, const struct stats_frame *f)
{
	return sock_write(st->fd, f, sizeof(*f)) == sizeof(*f);
}

void
worker_stats_send_problem(void *st, const struct problem *p)
{
	struct stats_frame f;

	problem_encode(p, &f);
	(void)worker_stats_write(st, &f);
}

bool
worker_stats_send_health(
    const struct worker_stats *st, const struct probe_health *health)
{
	struct stats_frame f;

	probe_encode_health(health, &f);
	return worker_stats_write(st, &f);
}

/* Sends changed TSIG key counters. Returns false if the pipe is full. */
static bool
send_keys(struct worker_stats *st)
{
	while (st->next_key < st->conf->nclients) {
		struct stats_frame f = {
		    .type = FRAME_STATS, .block = BLOCK_KEYS};
		size_t i = st->next_key;

		while (i < st->conf->nclients &&
		       (!st->is_key_changed[i] ||
			   counters_add_key(&f, i, &st->keys[i])))
			i++;
		if (f.nvalues > 0 && !worker_stats_write(st, &f))
			return false;
		memset(st->is_key_changed + st->next_key, 0,
		    (i - st->next_key) * sizeof(*st->is_key_changed));
		st->next_key = i;
	}
	st->next_key = 0;
	return true;
}

/* Returns false if the pipe is full. */
static bool
send_missed(struct worker_stats *st)
{
	struct stats_frame f;
	size_t t;

	for (t = 0; t < st->conf->ntargets; t++) {
		if (st->missed[t].count == 0)
			continue;
		counters_encode_missed(t, &st->missed[t], &f);
		if (!worker_stats_write(st, &f))
			return false;
		st->missed[t].count = 0;
	}
	return true;
}

static bool
send_block(struct worker_stats *st, const struct metrics_block *b)
{
	struct stats_frame f = {.type = FRAME_STATS,
	    .block = (uint16_t)b->type,
	    .index = (uint16_t)b->index,
	    .nvalues = RESPONSES_COUNT};
	const void *values = st->worker.responses;
	struct target_values target = {0};

	switch (b->type) {
	case BLOCK_WORKER:
		values = (char *)&st->worker + BLOCK_WORKER_OFFSET(b->index);
		f.nvalues = BLOCK_WORKER_VALUES;
		break;
	case BLOCK_RESPONSES:
		break;
	case BLOCK_TARGET:
		target_read_values(st->targets[b->index], &target);
		values = &target;
		f.nvalues = BLOCK_TARGET_VALUES;
		break;
	case BLOCK_TARGET_RESPONSES:
		target_read_values(st->targets[b->index], &target);
		values = target.responses;
		break;
	case BLOCK_KEYS:
		return send_keys(st) && send_missed(st);
	}
	memcpy(f.values, values, f.nvalues * sizeof(f.values[0]));
	return worker_stats_write(st, &f);
}

bool
worker_stats_report(struct worker_stats *st)
{
	while (st->next_block < st->nblocks) {
		if (!send_block(st, &st->blocks[st->next_block])) {
			st->due_us = *st->now_us + RETRY_US;
			return false;
		}
		st->next_block++;
	}
	st->next_block = 0;
	st->due_us = *st->now_us + INTERVAL_US;
	return true;
}

void
worker_stats_restart(struct worker_stats *st)
{
	st->next_block = st->next_key = 0;
}
