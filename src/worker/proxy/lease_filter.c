/* SPDX-License-Identifier: ISC */
#include "worker/proxy/lease_filter.h"

#include <string.h>

#include "lib/base/siphash.h"

static void
clear_batch(struct lease_batch *batch)
{
	batch->nleased = 0;
	memset(batch->leased, 0, sizeof(batch->leased));
	wr_init(&batch->held, batch->buf, sizeof(batch->buf));
}

void
lease_filter_init(struct lease_filter *filter, lease_filter_send *send,
    void *arg)
{
	filter->send = send;
	filter->arg = arg;
	filter->previous = &filter->batches[0];
	filter->current = &filter->batches[1];
	clear_batch(filter->previous);
	clear_batch(filter->current);
}

/* Never returns 0. The hash has a key, since clients choose their names. */
static uint64_t
hash_name(const struct lease_filter *filter, struct name name)
{
	name_lower(&name);
	return siphash(filter->hash_key, name.data, name.len) | UINT64_C(1)
								    << 63;
}

/* Returns the slot that has this hash, or the empty one where it belongs. */
static uint64_t *
find_slot(struct lease_batch *batch, uint64_t hash)
{
	size_t i = hash % LEASE_BATCH_SLOTS;

	while (batch->leased[i] != 0 && batch->leased[i] != hash)
		i = (i + 1) % LEASE_BATCH_SLOTS;
	return &batch->leased[i];
}

static bool
is_leased(const struct lease_filter *filter, uint64_t hash)
{
	return *find_slot(filter->current, hash) != 0 ||
	       *find_slot(filter->previous, hash) != 0;
}

/* Sends the records that a batch holds, except those of leases. */
static const char *
release_batch(const struct lease_filter *filter,
    const struct lease_batch *batch)
{
	struct rd held = rd_range(batch->buf, 0, batch->held.pos);
	const char *error = NULL;
	struct rr rr;

	while (error == NULL && !rd_at_end(&held)) {
		uint64_t hash = rd_uint(&held, sizeof(hash));

		rr_read(&held, &rr);
		if (!is_leased(filter, hash))
			error = filter->send(filter->arg, &rr);
	}
	return error;
}

static const char *
end_batch(struct lease_filter *filter)
{
	struct lease_batch *oldest = filter->previous;
	const char *error = release_batch(filter, oldest);

	clear_batch(oldest);
	filter->previous = filter->current;
	filter->current = oldest;
	return error;
}

const char *
lease_filter_add(struct lease_filter *filter, const struct rr *rr)
{
	struct lease_batch *batch = filter->current;
	const char *error = NULL;
	uint64_t hash;

	switch (rr->type) {
	case TYPE_DHCID:
		hash = hash_name(filter, rr->owner);
		*find_slot(batch, hash) = hash;
		batch->nleased++;
		break;
	case TYPE_A:
	case TYPE_AAAA:
	case TYPE_PTR:
		hash = hash_name(filter, rr->owner);
		/* Test now too: the previous batch is gone at the release. */
		if (is_leased(filter, hash))
			return NULL;
		wr_uint(&batch->held, hash, sizeof(hash));
		name_write(&batch->held, &rr->owner);
		rr_write_fields(&batch->held, rr);
		if (!wr_ok(&batch->held))
			return "malformed record";
		break;
	case TYPE_SOA:
		error = end_batch(filter);
		if (error == NULL)
			error = end_batch(filter);
		return error != NULL ? error : filter->send(filter->arg, rr);
	default:
		return filter->send(filter->arg, rr);
	}
	if (batch->nleased == LEASE_BATCH_NAMES ||
	    batch->held.pos >= LEASE_BATCH_SIZE)
		return end_batch(filter);
	return NULL;
}
