/* SPDX-License-Identifier: ISC */
#include "lib/counters/counters.h"

#include <string.h>

#include "lib/base/mono.h"

struct counter_row {
	const char *name;
	unsigned flags;
	const char *hint;
};

#define X(symbol, name, family, flags, hint) {name, flags, hint},
static const struct counter_row client_rows[] = {
    [STAT_NO_CAUSE] = {"none", 0, NULL},
    [STAT_EDIT_UNDONE] = {"edit_undone", 0,
	"direct edit undone (this is not the edit source); repeat it on the "
	"edit source, or send it through ddns-mux"},
    STATS_LIST(X)};
static const struct counter_row target_rows[] = {
    [TSTAT_NO_CAUSE] = {"none", 0, NULL}, TARGET_STATS_LIST(X)};
#undef X

const char *
counters_name(enum counter counter)
{
	return client_rows[counter].name;
}

const char *
counters_hint(enum counter counter)
{
	return client_rows[counter].hint;
}

const char *
counters_target_name(enum target_counter counter)
{
	return target_rows[counter].name;
}

const char *
counters_target_hint(enum target_counter counter)
{
	return target_rows[counter].hint;
}

bool
counters_has(enum counter cause, unsigned flags)
{
	return (client_rows[cause].flags & flags) != 0;
}

bool
counters_target_has(enum target_counter cause, unsigned flags)
{
	return (target_rows[cause].flags & flags) != 0;
}

enum key_counter
counters_key_cause(enum counter cause)
{
	switch (cause) {
	case STAT_SOURCE_DENIED:
		return KSTAT_SOURCE_DENIED;
	case STAT_BAD_SIG:
		return KSTAT_BAD_SIG;
	case STAT_BAD_TIME:
		return KSTAT_BAD_TIME;
	case STAT_BAD_TRUNC:
		return KSTAT_BAD_TRUNC;
	case STAT_RETRANSMISSION:
	case STAT_DUPLICATE:
		return KSTAT_RETRANSMISSION;
	case STAT_QUERIES:
	case STAT_TRANSFERS:
		return KSTAT_QUERIES;
	default:
		return counters_has(cause, CAUSE_ACL) ? KSTAT_ACL_DENIED
						      : KSTAT_REJECTED;
	}
}

enum key_counter
counters_key_rcode(enum rcode rcode)
{
	switch (rcode) {
	case RCODE_NOERROR:
		return KSTAT_NOERROR;
	case RCODE_YXDOMAIN:
	case RCODE_YXRRSET:
	case RCODE_NXDOMAIN:
	case RCODE_NXRRSET:
		return KSTAT_PREREQ_FAILED;
	case RCODE_SERVFAIL:
		return KSTAT_SERVFAIL;
	default:
		return KSTAT_OTHER_RCODE;
	}
}

void
counters_merge_key_error(struct key_error *last, const struct key_error *error)
{
	uint64_t other_us = mono_max(last->other_name_us, error->other_name_us);
	bool is_other_name = last->stage != STAGE_UNVERIFIED &&
			     error->stage != STAGE_UNVERIFIED &&
			     last->name_checksum != error->name_checksum;

	if (is_other_name)
		other_us =
		    mono_max(other_us, mono_min(last->at_us, error->at_us));
	if (error->at_us >= last->at_us)
		*last = *error;
	last->other_name_us = other_us;
}

/* Returns whether the last error shows that no update of the key succeeds. */
static bool
is_failing(const struct key_stats *key, uint64_t since_us)
{
	const struct key_error *error = &key->error;

	/* Any number of names can be denied while the others succeed. */
	if (counters_has(error->cause, CAUSE_CONFINED) &&
	    key->applied_us >= since_us)
		return false;
	/* A single name may have a fault of its own, but two rarely do. */
	if (error->other_name_us > key->applied_us &&
	    error->other_name_us >= since_us)
		return true;
	/* Anyone can name a key. Once its holder's address is known, errors
	 * from elsewhere say nothing about the holder. */
	if (error->stage == STAGE_UNVERIFIED)
		return key->accepted_us < since_us ||
		       addr_same_host(&error->source, &key->accepted_from);
	return key->applied_us == 0 &&
	       !counters_has(error->cause, CAUSE_CONFINED);
}

enum key_state
counters_key_state(const struct key_stats *key, uint64_t since_us)
{
	const struct key_error *error = &key->error;
	/* An update that is only accepted may fail as the previous one did. */
	uint64_t cleared_us =
	    error->stage == STAGE_ACCEPTED ? key->applied_us : key->accepted_us;

	if (error->at_us <= cleared_us || error->at_us < since_us)
		return KEY_OK;
	if (is_failing(key, since_us))
		return KEY_FAILING;
	return error->stage == STAGE_ACCEPTED ? KEY_OK : KEY_REJECTED;
}

void
counters_count_response(struct stats *stats, enum rcode rcode)
{
	stats->count[STAT_RESPONSES]++;
	if (rcode < STATS_RCODES)
		stats->responses[rcode]++;
}

void
counters_record_latency(struct stats *stats, uint64_t us)
{
	stats->responses[RESPONSES_BUCKET + histogram_bucket(us)]++;
	stats->responses[RESPONSES_SUM_US] += us;
}

bool
counters_add_key(
    struct stats_frame *frame, size_t key, const struct key_stats *values)
{
	if (frame->nvalues + BLOCK_KEY_VALUES > STATS_VALUES_MAX)
		return false;
	frame->values[frame->nvalues] = key;
	memcpy(frame->values + frame->nvalues + 1, values, sizeof(*values));
	frame->nvalues = (uint16_t)(frame->nvalues + BLOCK_KEY_VALUES);
	return true;
}

void
counters_encode_missed(size_t target, const struct missed_updates *missed,
    struct stats_frame *frame)
{
	*frame = (struct stats_frame){
	    .type = FRAME_MISSED, .index = (uint16_t)target};
	memcpy(frame->values, missed, sizeof(*missed));
}

bool
counters_add_missed(const struct stats_frame *frame,
    struct missed_updates *missed, size_t ntargets)
{
	struct missed_updates new;
	struct name zone;
	struct rd reader;

	memcpy(&new, frame->values, sizeof(new));
	rd_init(&reader, new.zone.data, new.zone.len);
	name_read(&reader, &zone);
	if (frame->index >= ntargets || !rd_at_end(&reader))
		return false;
	missed[frame->index].count += new.count;
	missed[frame->index].zone = zone;
	return true;
}
