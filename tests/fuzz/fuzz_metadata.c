/* SPDX-License-Identifier: ISC */
/*
 * The input as a target's response to the query for a stamp or a marker, and as
 * the RDATA of either. What parses must encode to the same RDATA, or a guard
 * could never match it.
 */
#include "../unit/sync_build.h"
#include "fuzz.h"
#include "sync/rules/txn.h"

const char fuzz_target_name[] = "metadata";

static void
check_stamp(const struct stamp *s, struct rd rdata)
{
	struct rr guard = metadata_rr(&sync_host, s, NULL);
	struct name received, encoded;
	size_t i;

	FUZZ_CHECK(s->count > 0 && s->count <= STAMP_TYPES_MAX);
	FUZZ_CHECK(s->versions[0] <= VERSION_MAX);
	for (i = 0; i < s->count; i++) {
		FUZZ_CHECK(version_of(s, s->types[i]) == s->versions[i]);
		FUZZ_CHECK(i == 0 || s->versions[i] <= s->versions[i - 1]);
	}
	name_read(&rdata, &received);
	name_read(&guard.rdata, &encoded);
	FUZZ_CHECK(rd_at_end(&rdata) && name_eq(&received, &encoded));
}

static void
check_marker(const struct marker *m, struct rd rdata)
{
	struct rd guard = metadata_rr(NULL, NULL, m).rdata;
	size_t len = rdata.end - rdata.pos;

	FUZZ_CHECK(len == guard.end - guard.pos);
	FUZZ_CHECK(memcmp(rdata.base + rdata.pos, guard.base + guard.pos,
		       len) == 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct stamp s = {.count = 0};
	struct txn_name n = {.stored = &s};
	struct txn x = {.names = &n};
	struct rr rr;

	if (size > FUZZ_MSG_MAX)
		return 0;
	txn_store_response(&x, &n, 0, data, size);
	txn_store_response(&x, NULL, 0, data, size);
	if (msg_find_answer(data, size, &rr) != MSG_ANSWER_FOUND)
		FUZZ_CHECK(s.count == 0 && x.markers->lineage == 0 &&
			   x.unparsed == 0);
	else if (x.unparsed == 0)
		check_stamp(&s, rr.rdata);
	else if (x.markers->lineage != 0)
		check_marker(x.markers, rr.rdata);

	rd_init(&rr.rdata, data, size);
	if (metadata_parse_stamp(rr.rdata, &s))
		check_stamp(&s, rr.rdata);
	if (metadata_parse_marker(rr.rdata, x.markers))
		check_marker(x.markers, rr.rdata);
	return 0;
}
