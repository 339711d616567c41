/* SPDX-License-Identifier: ISC */
#include "lib/target/probe.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/dns/dns.h"
#include "lib/dns/text.h"

#define APEX_POINTER (0xc000 | DNS_HEADER_LEN)
/* The response is the same for each of these causes. */
#define REFUSED_TEXT \
	"updates refused: the target is a PowerDNS without dnsupdate=yes, " \
	"is a secondary for this zone, or does not allow our key and source " \
	"address"

void
probe_build(struct probe *p, enum probe_kind kind, const struct name *zone)
{
	bool is_update = kind == PROBE_UPDATE;
	unsigned opcode = is_update ? OPCODE_UPDATE : OPCODE_QUERY;
	struct wr w;

	memset(p, 0, sizeof(*p));
	wr_init(&w, p->data, sizeof(p->data));
	wr_u16(&w, 0);
	wr_u16(&w, DNS_OPCODE_FLAGS(opcode));
	wr_u16(&w, 1);
	wr_u16(&w, is_update ? 1 : 0);
	wr_u32(&w, 0);
	name_write(&w, zone);
	wr_u16(&w, TYPE_SOA);
	wr_u16(&w, CLASS_IN);
	if (is_update) {
		wr_u16(&w, APEX_POINTER);
		wr_u16(&w, TYPE_ANY);
		wr_u16(&w, CLASS_ANY);
		wr_u32(&w, 0);
		wr_u16(&w, 0);
	}
	p->req.data = p->data;
	p->req.len = w.pos;
	p->req.is_internal = true;
	(void)msg_parse(p->data, w.pos, &p->req.msg);
	/* Also set for a query, so that NXDOMAIN is a valid response. */
	p->req.forms.prereqs = PREREQ_NAME_IN_USE;
}

void
probe_store_result(struct probe_step *step, const struct outcome *outcome,
    const struct forward_response *received, int64_t offset_s)
{
	memset(step, 0, sizeof(*step));
	step->is_done = true;
	step->ms = outcome->ms;
	if (outcome->class == OUTCOME_FAILED)
		step->cause = outcome->cause;
	if (received == NULL)
		return;
	step->has_response = true;
	step->is_verified = received->is_verified;
	step->has_records = received->has_records;
	step->has_clock = received->is_verified && received->target_time != 0;
	step->rcode = (uint8_t)received->rcode;
	step->error = (uint16_t)received->error;
	step->offset_s = step->has_clock ? offset_s : 0;
}

bool
probe_is_fatal(const struct probe_step *step)
{
	return !step->has_response && step->cause != TSTAT_NO_CAUSE;
}

bool
probe_is_tsig_error(const struct probe_step *step)
{
	return step->cause == TSTAT_WRONG_MAC ||
	       (step->rcode == RCODE_NOTAUTH && step->cause != TSTAT_NO_CAUSE);
}

_Static_assert(
    sizeof(struct probe_health) <= sizeof(((struct stats_frame *)NULL)->values),
    "probe result exceeds a frame");

static bool
is_valid_result(const struct probe_result *r, size_t ntargets)
{
	struct name name;
	struct rd zone;
	size_t i;

	rd_init(&zone, r->zone.data, r->zone.len);
	if (r->zone.len > 0)
		name_read(&zone, &name);
	if (!rd_at_end(&zone))
		return false;
	for (i = 0; i < PROBE_STEPS; i++) {
		if (r->steps[i].cause >= TSTAT_COUNT ||
		    r->steps[i].offset_s > STATS_OFFSET_MAX_S ||
		    r->steps[i].offset_s < -STATS_OFFSET_MAX_S)
			return false;
	}
	return r->target < ntargets;
}

void
probe_encode_health(const struct probe_health *h, struct stats_frame *f)
{
	memset(f, 0, sizeof(*f));
	f->type = FRAME_HEALTH;
	memcpy(f->values, h, sizeof(*h));
}

bool
probe_decode_health(
    const struct stats_frame *f, size_t ntargets, struct probe_health *h)
{
	memcpy(h, f->values, sizeof(*h));
	return f->type == FRAME_HEALTH && h->state <= PROBE_DOWN &&
	       is_valid_result(&h->result, ntargets);
}

bool
probe_is_valid(const struct probe_step *s)
{
	return s->is_verified && s->cause == TSTAT_NO_CAUSE;
}

static bool
has_rcode(const struct probe_step *s, unsigned rcode)
{
	return s->has_response && s->rcode == rcode;
}

/* Returns whether the response is an unsigned NOTAUTH without a TSIG error. */
static bool
is_bare_notauth(const struct probe_step *s)
{
	return has_rcode(s, RCODE_NOTAUTH) && s->cause == TSTAT_UNSIGNED &&
	       s->error == TSIG_ERROR_NONE;
}

static bool
is_clock_skew(const struct probe_step *s)
{
	return s->cause == TSTAT_BADTIME || s->cause == TSTAT_CLOCK_SKEW;
}

static const char *
clock_text(const struct probe_step *s, char buf[PROBE_TEXT_MAX])
{
	int64_t n = s->offset_s;

	snprintf(buf, PROBE_TEXT_MAX,
	    "clock skew of %" PRId64 " s: the server's clock is %s ours",
	    n < 0 ? -n : n, n < 0 ? "behind" : "ahead of");
	return buf;
}

/* The cause is untrusted input and may name a counter that has no hint. */
static const char *
cause_text(const struct probe_step *s)
{
	const char *hint = counters_target_hint((enum target_counter)s->cause);

	return hint != NULL ? hint : "no valid response";
}

const char *
probe_no_response_text(const struct probe_step *s)
{
	switch (s->cause) {
	case TSTAT_UNREACHABLE:
	case TSTAT_CONNECT_FAILED:
		return "unreachable: connection refused or no route";
	case TSTAT_TIMEOUT:
		return "timeout: check the server and any firewall";
	default:
		return cause_text(s);
	}
}

/* Explains a failed update when the TSIG key is known to work. */
static const char *
update_text(
    const struct probe_step *u, bool is_served, char buf[PROBE_TEXT_MAX])
{
	if (!u->has_response)
		snprintf(buf, PROBE_TEXT_MAX,
		    "responds to queries but not to updates: %s",
		    probe_no_response_text(u));
	else if (!is_served || has_rcode(u, RCODE_NOTZONE) ||
		 (has_rcode(u, RCODE_NOTAUTH) && probe_is_valid(u)))
		return "zone not served, or the server is not its primary";
	else if (has_rcode(u, RCODE_REFUSED) || has_rcode(u, RCODE_NOTAUTH))
		return REFUSED_TEXT;
	else if (has_rcode(u, RCODE_NOTIMP))
		return "updates refused: not implemented (NOTIMP)";
	else
		snprintf(buf, PROBE_TEXT_MAX,
		    "update failed with %s: see the server's log",
		    rcode_text(u->rcode));
	return buf;
}

/* Infers a likely cause from unverified responses. For an unknown zone, Knot
 * returns REFUSED to the query and NOTAUTH to the update. For an unknown key,
 * Knot 3.4 returns NOTAUTH to both, without a TSIG record. For any TSIG
 * failure, PowerDNS returns NOTAUTH to the query and REFUSED to the update. */
static const char *
unverified_text(const struct probe_step *q, const struct probe_step *u,
    char buf[PROBE_TEXT_MAX])
{
	const struct probe_step *s = q->has_response ? q : u;
	unsigned error = q->error != 0 ? q->error : u->error;

	if (error == TSIG_ERROR_BADKEY ||
	    (is_bare_notauth(q) && is_bare_notauth(u)))
		return "unknown key: the server has no key of this name and "
		       "algorithm, or (Knot) no ACL that names it";
	if (error == TSIG_ERROR_BADSIG || s->cause == TSTAT_WRONG_MAC)
		return "wrong secret: the server has a different secret for "
		       "this key name";
	if (s->cause != TSTAT_UNSIGNED)
		return cause_text(s);
	if (has_rcode(u, RCODE_NOTAUTH))
		return "zone not served (unsigned)";
	if (has_rcode(q, RCODE_NOTAUTH) && has_rcode(u, RCODE_REFUSED))
		return "unknown key, wrong secret, or clock skew: PowerDNS "
		       "does not say which";
	snprintf(buf, PROBE_TEXT_MAX,
	    "%s, unsigned: check key name, secret, clock, ACL and zone",
	    rcode_text(s->rcode));
	return buf;
}

bool
probe_is_ok(const struct probe_result *r)
{
	const struct probe_step *u = &r->steps[PROBE_UPDATE];

	return probe_is_valid(u) && u->rcode == RCODE_NOERROR;
}

bool
probe_is_refused(const struct probe_result *r)
{
	const struct probe_step *u = &r->steps[PROBE_UPDATE];

	return probe_is_valid(u) && u->rcode == RCODE_REFUSED;
}

const char *
probe_text(const struct probe_result *r, char buf[PROBE_TEXT_MAX])
{
	const struct probe_step *q = &r->steps[PROBE_QUERY];
	const struct probe_step *u = &r->steps[PROBE_UPDATE];

	if (!q->is_done)
		return "no zone is known yet; specify one";
	if (probe_is_ok(r))
		return "OK: updates are accepted";
	if (is_clock_skew(u))
		return clock_text(u, buf);
	if (is_clock_skew(q))
		return clock_text(q, buf);
	if (!q->has_response && !u->has_response)
		return probe_no_response_text(u->is_done ? u : q);
	if (r->is_synced && probe_is_valid(q) && q->has_records &&
	    (has_rcode(u, RCODE_REFUSED) || has_rcode(u, RCODE_NOTAUTH)))
		return REFUSED_TEXT
		    " to update TXT and CNAME at and below _ddns-mux";
	if (probe_is_valid(q) || probe_is_valid(u))
		return update_text(u, q->has_records || probe_is_valid(u), buf);
	return unverified_text(q, u, buf);
}
