/* SPDX-License-Identifier: ISC */
/* A valid UPDATE keeps its records, with the case of all names, when it is
 * encoded again behind a guard. */
#include "../unit/sync_build.h"
#include "fuzz.h"

const char fuzz_target_name[] = "builder";

/* Writes the next record without compression, and returns its length. */
static size_t
expand(struct rd *r, uint8_t *buf)
{
	struct rr rr;
	struct wr w;

	rr_read(r, &rr);
	wr_init(&w, buf, 2 * FUZZ_MSG_MAX);
	name_write(&w, &rr.owner);
	wr_u16(&w, rr.type);
	wr_u16(&w, rr.class);
	wr_u32(&w, rr.ttl);
	if (!rd_at_end(&rr.rdata))
		rdata_write(&w, rr.type, rr.rdata);
	FUZZ_CHECK(rd_ok(r) && wr_ok(&w));
	return w.pos;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t buf[DNS_MSG_MAX], records[2][2 * FUZZ_MSG_MAX];
	struct update_forms forms;
	struct msg in, out;
	struct builder b;
	struct rd r, copy;
	struct rr rr;
	size_t len;

	if (size > FUZZ_MSG_MAX || msg_parse(data, size, &in) != MSG_OK ||
	    !in.has_zone ||
	    update_check(data, &in, &forms, &(size_t){0}) != RCODE_NOERROR)
		return 0;
	builder_init(&b, buf, OPCODE_UPDATE, &in.zone, TYPE_SOA);
	metadata_add_marker(&b, MSG_PREREQ, &sync_zone, &(struct marker){0});
	rd_init(&r, data, in.additional_start);
	for (r.pos = in.prereq_start; !rd_at_end(&r);) {
		rr_read(&r, &rr);
		builder_add(&b, MSG_UPDATE, &rr);
	}
	rd_init(&copy, buf, builder_end(&b, &out));
	if (copy.end == 0) {
		FUZZ_CHECK(b.w.pos + size + NAME_LEN_MAX > b.w.end);
		return 0;
	}
	copy.pos = out.update_start;
	for (r.pos = in.prereq_start; !rd_at_end(&r);) {
		len = expand(&r, records[0]);
		FUZZ_CHECK(expand(&copy, records[1]) == len);
		FUZZ_CHECK(memcmp(records[0], records[1], len) == 0);
	}
	FUZZ_CHECK(rd_at_end(&copy));
	return 0;
}
