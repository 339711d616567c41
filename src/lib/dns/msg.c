/* SPDX-License-Identifier: ISC */
#include "lib/dns/msg.h"

#include <string.h>

#define OPT_DO 0x8000u /* DNSSEC OK bit in the TTL field */

void
rr_read(struct rd *r, struct rr *rr)
{
	name_read(r, &rr->owner);
	rr->type = rd_u16(r);
	rr->class = rd_u16(r);
	rr->ttl = rd_u32(r);
	rd_sub(r, rd_u16(r), &rr->rdata);
}

bool
msg_zone_is_single(const struct msg *m)
{
	return m->has_zone && m->counts[MSG_ZONE] == 1;
}

/* RFC 6891 6.1.2: the owner is the root, the options fill the RDATA. */
static void
parse_opt(const struct rr *rr, struct msg_opt *opt)
{
	struct rd options = rr->rdata;

	if (opt->is_present || !name_is_root(&rr->owner))
		opt->is_malformed = true;
	while (rd_ok(&options) && !rd_at_end(&options)) {
		rd_u16(&options);
		rd_bytes(&options, rd_u16(&options));
	}
	if (!rd_ok(&options))
		opt->is_malformed = true;
	if (!opt->is_present) {
		opt->udp_size = rr->class;
		opt->version = (uint8_t)(rr->ttl >> 16);
		opt->dnssec_ok = (rr->ttl & OPT_DO) != 0;
	}
	opt->is_present = true;
}

/* A TSIG record must be last in the additional section (RFC 8945 5.2). */
static void
parse_records(struct rd *r, enum msg_section section, struct msg *m)
{
	unsigned count = m->counts[section], i;
	struct rr rr;

	for (i = 0; i < count && rd_ok(r); i++) {
		size_t start = r->pos;

		rr_read(r, &rr);
		if (!rd_ok(r))
			return;
		if (rr.type == TYPE_TSIG &&
		    (section != MSG_ADDITIONAL || i + 1 != count))
			rd_fail(r);
		else if (rr.type == TYPE_TSIG)
			m->tsig_start = start;
		else if (rr.type == TYPE_OPT && section == MSG_ADDITIONAL)
			parse_opt(&rr, &m->opt);
		else if (rr.type == TYPE_SIG && section == MSG_ADDITIONAL)
			m->has_sig = true;
	}
}

static enum msg_result
parse(const uint8_t *wire, size_t len, unsigned *steps_left, struct msg *m)
{
	struct name name;
	struct rd r;
	unsigned i;

	if (len < DNS_HEADER_LEN || len > DNS_MSG_MAX)
		return MSG_SHORT;
	memset(m, 0, sizeof(*m));
	rd_init(&r, wire, len);
	r.steps_left = steps_left;
	m->id = rd_u16(&r);
	m->flags = rd_u16(&r);
	for (i = 0; i < 4; i++)
		m->counts[i] = rd_u16(&r);
	if (m->counts[MSG_ZONE] > 0) {
		name_read(&r, &m->zone);
		m->zone_type = rd_u16(&r);
		m->zone_class = rd_u16(&r);
		m->zone_end = r.pos;
		m->has_zone = rd_ok(&r);
	}
	for (i = 1; i < m->counts[MSG_ZONE] && rd_ok(&r); i++) {
		name_read(&r, &name);
		rd_u32(&r);
	}
	m->prereq_start = r.pos;
	parse_records(&r, MSG_PREREQ, m);
	m->update_start = r.pos;
	parse_records(&r, MSG_UPDATE, m);
	m->additional_start = r.pos;
	parse_records(&r, MSG_ADDITIONAL, m);
	return rd_at_end(&r) ? MSG_OK : MSG_FORMERR;
}

enum msg_result
msg_parse(const uint8_t *wire, size_t len, struct msg *m)
{
	unsigned steps = (unsigned)len * NAME_STEPS_PER_OCTET;

	return parse(wire, len, &steps, m);
}

enum msg_result
msg_parse_trusted(const uint8_t *wire, size_t len, struct msg *m)
{
	return parse(wire, len, NULL, m);
}

void
msg_write_opt(struct wr *w, enum rcode rcode, bool dnssec_ok)
{
	wr_u8(w, 0);
	wr_u16(w, TYPE_OPT);
	wr_u16(w, DNS_UDP_SIZE);
	wr_u8(w, (unsigned)rcode >> 4);
	wr_u8(w, 0); /* version */
	wr_u16(w, dnssec_ok ? OPT_DO : 0);
	wr_u16(w, 0);
}

enum msg_answer
msg_find_answer(const uint8_t *wire, size_t len, struct rr *rr)
{
	struct msg m;
	struct rd r;

	if (msg_parse(wire, len, &m) != MSG_OK || !m.has_zone ||
	    (m.flags & DNS_FLAG_AA) == 0)
		return MSG_ANSWER_FAILED;
	rd_init(&r, wire, m.update_start);
	r.pos = m.prereq_start;
	while (rd_ok(&r) && !rd_at_end(&r)) {
		rr_read(&r, rr);
		if (rd_ok(&r) && rr->type == m.zone_type &&
		    name_eq(&rr->owner, &m.zone))
			return MSG_ANSWER_FOUND;
	}
	/* After a CNAME, the RCODE is about its target (RFC 6604 3). */
	return m.counts[MSG_PREREQ] > 0 ||
		       DNS_RCODE(m.flags) == RCODE_NOERROR ||
		       DNS_RCODE(m.flags) == RCODE_NXDOMAIN
		   ? MSG_ANSWER_NONE
		   : MSG_ANSWER_FAILED;
}

uint32_t
msg_soa_serial(const struct rr *soa)
{
	struct rd rdata = soa->rdata;
	struct name skipped;

	name_read(&rdata, &skipped); /* MNAME */
	name_read(&rdata, &skipped); /* RNAME */
	return rd_u32(&rdata);
}

bool
msg_find_soa(const uint8_t *data, size_t len, struct rr *soa, uint32_t *serial)
{
	if (msg_find_answer(data, len, soa) != MSG_ANSWER_FOUND)
		return false;
	*serial = msg_soa_serial(soa);
	return true;
}
