/* SPDX-License-Identifier: ISC */
/* Fuzzes the message parser. Input: a DNS message. */
#include <stdlib.h>
#include <string.h>

#include "lib/dns/dns.h"
#include "lib/dns/msg.h"
#include "lib/dns/tsig.h"
#include "lib/dns/update.h"
#include "fuzz.h"

const char fuzz_target_name[] = "msg";

static void
check_offsets(const struct msg *m, const struct ref_msg *ref, size_t len)
{
	FUZZ_CHECK(ref->start[4] == len);
	FUZZ_CHECK(m->prereq_start == ref->start[1]);
	FUZZ_CHECK(m->update_start == ref->start[2]);
	FUZZ_CHECK(m->additional_start == ref->start[3]);
	FUZZ_CHECK(m->tsig_start == ref->tsig);
	FUZZ_CHECK(m->has_zone == (m->counts[MSG_ZONE] > 0));
	if (m->has_zone)
		FUZZ_CHECK(m->zone_end > DNS_HEADER_LEN &&
			   m->zone_end <= m->prereq_start);
	if (m->counts[MSG_ZONE] == 1)
		FUZZ_CHECK(m->zone_end == m->prereq_start);
}

static void
check_rr(const uint8_t *data, const struct rr *rr, const struct ref_rr *ref)
{
	(void)data;
	FUZZ_CHECK(ref_name_equal(&ref->owner, &rr->owner));
	FUZZ_CHECK(rr->type == ref->type && rr->class == ref->class);
	FUZZ_CHECK(rr->ttl == ref->ttl);
	FUZZ_CHECK(rr->rdata.pos == ref->rdata && rr->rdata.end == ref->end);
}

/* Re-encodes a message without owner compression. Returns the length or 0. */
static size_t
render(const uint8_t *data, size_t len, const struct msg *m, uint8_t *out)
{
	struct ref_rr ref;
	struct rr rr;
	struct wr w;
	struct rd r;

	wr_init(&w, out, DNS_MSG_MAX);
	wr_bytes(&w, data, DNS_HEADER_LEN);
	rd_init(&r, data, len);
	r.pos = DNS_HEADER_LEN;
	while (r.pos < m->prereq_start) {
		name_read(&r, &rr.owner);
		name_write(&w, &rr.owner);
		wr_u32(&w, rd_u32(&r));
	}
	while (rd_ok(&r) && !rd_at_end(&r)) {
		FUZZ_CHECK(ref_read_rr(data, r.pos, len, &ref) != 0);
		rr_read(&r, &rr);
		check_rr(data, &rr, &ref);
		name_write(&w, &rr.owner);
		wr_u16(&w, rr.type);
		wr_u16(&w, rr.class);
		wr_u32(&w, rr.ttl);
		wr_u16(&w, (unsigned)(rr.rdata.end - rr.rdata.pos));
		wr_bytes(&w, data + rr.rdata.pos, rr.rdata.end - rr.rdata.pos);
	}
	FUZZ_CHECK(rd_at_end(&r));
	return wr_ok(&w) ? w.pos : 0;
}

/* Checks that parse(render(parse(x))) == parse(x). */
static void
check_render(const uint8_t *data, size_t len, const struct msg *m)
{
	static uint8_t first[DNS_MSG_MAX], second[DNS_MSG_MAX];
	size_t first_len = render(data, len, m, first), second_len;
	struct msg again;

	if (first_len == 0)
		return;
	FUZZ_CHECK(msg_parse(first, first_len, &again) == MSG_OK);
	FUZZ_CHECK(memcmp(again.counts, m->counts, sizeof(m->counts)) == 0);
	FUZZ_CHECK(again.id == m->id && again.flags == m->flags);
	FUZZ_CHECK(!m->has_zone || (name_eq(&again.zone, &m->zone) &&
				       again.zone_type == m->zone_type &&
				       again.zone_class == m->zone_class));
	FUZZ_CHECK(again.opt.is_present == m->opt.is_present &&
		   again.opt.is_malformed == m->opt.is_malformed &&
		   again.opt.version == m->opt.version &&
		   again.opt.udp_size == m->opt.udp_size);
	FUZZ_CHECK(again.has_sig == m->has_sig);
	FUZZ_CHECK((again.tsig_start != 0) == (m->tsig_start != 0));
	second_len = render(first, first_len, &again, second);
	FUZZ_CHECK(second_len == first_len);
	FUZZ_CHECK(memcmp(first, second, first_len) == 0);
}

static bool
is_below(const struct ref_name *n, const struct name *zone)
{
	struct ref_name low = *n, apex = {.len = zone->len};
	size_t skip = 0;

	memcpy(apex.data, zone->data, zone->len);
	ref_lower(&low);
	ref_lower(&apex);
	for (;;) {
		if (low.len - skip == apex.len &&
		    memcmp(low.data + skip, apex.data, apex.len) == 0)
			return true;
		if (low.data[skip] == 0)
			return false;
		skip += low.data[skip] + 1u;
	}
}

/* Checks the RRs of an accepted update against RFC 2136 3.2 and 3.4.1. */
static void
check_update(const uint8_t *data, size_t len, const struct msg *m)
{
	struct update_forms forms;
	size_t pos = m->prereq_start;
	enum rcode rcode;
	struct ref_rr rr;

	fuzz_work_begin();
	rcode = update_check(data, m, &forms, &(size_t){0});
	fuzz_work_end(FUZZ_WORK(len));
	FUZZ_CHECK(rcode == RCODE_NOERROR || rcode == RCODE_FORMERR ||
		   rcode == RCODE_NOTZONE);
	if (rcode != RCODE_NOERROR)
		return;
	FUZZ_CHECK((forms.prereqs != 0) == (m->counts[MSG_PREREQ] != 0));
	FUZZ_CHECK((forms.updates != 0) == (m->counts[MSG_UPDATE] != 0));
	while (pos < m->additional_start) {
		bool is_prereq = pos < m->update_start;

		pos = ref_read_rr(data, pos, len, &rr);
		FUZZ_CHECK(is_below(&rr.owner, &m->zone));
		FUZZ_CHECK(rr.class == CLASS_IN || rr.class == CLASS_NONE ||
			   rr.class == CLASS_ANY);
		FUZZ_CHECK(rr.ttl == 0 || (rr.class == CLASS_IN && !is_prereq));
		FUZZ_CHECK(rr.class != CLASS_ANY || rr.end == rr.rdata);
		FUZZ_CHECK(!is_prereq || rr.class != CLASS_NONE ||
			   rr.end == rr.rdata);
		FUZZ_CHECK(rr.class != CLASS_IN || rr.type != TYPE_ANY);
		FUZZ_CHECK(rr.class != CLASS_IN || rr.type != TYPE_A ||
			   rr.end - rr.rdata == 4);
	}
}

static void
check_tsig(const uint8_t *data, size_t len, size_t start)
{
	struct ref_tsig ref;
	struct tsig t;
	bool is_valid = ref_read_tsig(data, len, start, &ref);

	FUZZ_CHECK(tsig_parse(data, len, start, &t) == is_valid);
	if (!is_valid)
		return;
	FUZZ_CHECK(ref_name_equal(&ref.key, &t.key));
	FUZZ_CHECK(ref_name_equal(&ref.alg, &t.alg));
	FUZZ_CHECK(t.time_signed == ref.time_signed && t.fudge_s == ref.fudge);
	FUZZ_CHECK(t.mac == ref.mac && t.mac_len == ref.mac_len);
	FUZZ_CHECK(t.original_id == ref.original_id && t.error == ref.error);
	FUZZ_CHECK(t.other_len == ref.other_len);
}

static void
try(const uint8_t *data, size_t len)
{
	struct ref_msg ref;
	bool is_valid = ref_read_msg(data, len, &ref);
	struct msg m;
	enum msg_result result;

	fuzz_work_begin();
	result = msg_parse(data, len, &m);
	fuzz_work_end(FUZZ_WORK(len));
	FUZZ_CHECK((result == MSG_OK) == is_valid);
	FUZZ_CHECK((result == MSG_SHORT) ==
		   (len < DNS_HEADER_LEN || len > DNS_MSG_MAX));
	if (result == MSG_SHORT)
		return;
	FUZZ_CHECK(m.id == build_u16_at(data, 0));
	FUZZ_CHECK(m.flags == build_u16_at(data, 2));
	if (m.has_zone)
		FUZZ_CHECK(m.zone_end <= len);
	if (result != MSG_OK)
		return;
	check_offsets(&m, &ref, len);
	check_render(data, len, &m);
	if (m.tsig_start != 0)
		check_tsig(data, len, m.tsig_start);
	if (msg_zone_is_single(&m) && m.zone_class == CLASS_IN)
		check_update(data, len, &m);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t *bytes = octets_dup(data, size);

	try(bytes, size);
	free(bytes);
	return 0;
}
