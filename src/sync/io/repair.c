/* SPDX-License-Identifier: ISC */
#include "sync/io/repair.h"

#include "lib/base/mono.h"
#include "lib/dns/text.h"

#define SOA_TIMERS_LEN 16 /* the fields after SERIAL (RFC 1035 3.3.13) */

static void
fail_permission(struct session *s, size_t target, int rcode)
{
	if (rcode == RCODE_REFUSED || rcode == RCODE_NOTAUTH)
		session_fail(s, target,
		    "update refused (%s); check that the server is primary for "
		    "this zone, and allows our key and source address to "
		    "update TXT and CNAME at and below _ddns-mux",
		    rcode_text((unsigned)rcode));
	else if (rcode > RCODE_NOERROR)
		session_fail(s, target,
		    "update failed (%s); see the server's log",
		    rcode_text((unsigned)rcode));
}

bool
repair_marker(struct session *s, size_t target, const struct marker *old,
    const struct marker *new)
{
	struct builder *b = session_request(s, OPCODE_UPDATE);
	int rcode;

	if (old != NULL)
		metadata_add_marker(b, MSG_PREREQ, s->zone, old);
	metadata_add_permission_check(b, s->zone);
	metadata_add_marker(b, MSG_UPDATE, s->zone, new);
	rcode = session_exchange(s, target);
	if (!metadata_is_guard_rcode(rcode))
		fail_permission(s, target, rcode);
	return rcode == RCODE_NOERROR;
}

int
repair_serial(
    struct session *s, size_t target, const struct rr *soa, uint32_t serial)
{
	uint8_t rdata[2 * NAME_LEN_MAX + sizeof(serial) + SOA_TIMERS_LEN];
	struct name mname, rname;
	struct rr rr = *soa;
	const uint8_t *timers;
	struct wr w;

	name_read(&rr.rdata, &mname);
	name_read(&rr.rdata, &rname);
	(void)rd_u32(&rr.rdata);
	timers = rd_bytes(&rr.rdata, SOA_TIMERS_LEN);
	if (timers == NULL)
		return RCODE_FORMERR;
	wr_init(&w, rdata, sizeof(rdata));
	name_write(&w, &mname);
	name_write(&w, &rname);
	wr_u32(&w, serial);
	wr_bytes(&w, timers, SOA_TIMERS_LEN);
	rd_init(&rr.rdata, rdata, w.pos);
	rr.owner = *s->zone;
	builder_add(session_request(s, OPCODE_UPDATE), MSG_UPDATE, &rr);
	return session_exchange(s, target);
}

static bool
is_running(const struct repair *r)
{
	return targets_contain(r->session->targets, r->target) &&
	       !r->is_obsolete;
}

bool
repair_is_pending(const struct diff_write *w, size_t target)
{
	return targets_contain(w->targets & ~w->written, target);
}

static struct diff_write *
write_of(const struct repair *r, struct diff_name *n)
{
	return r->kind == REPAIR_VERSIONS ? &n->raise : &n->repair;
}

/* Returns the records of a name that this kind of repair may change. */
static struct diff_record *
records_of(const struct repair *r, const struct diff_name *n)
{
	return r->kind == REPAIR_VERSIONS ? NULL : n->records;
}

static struct builder *
begin_update(struct repair *r)
{
	struct builder *b = session_request(r->session, OPCODE_UPDATE);

	/* Only ddns-muxctl writes to a target whose marker is invalid. */
	if (r->kind != REPAIR_PLAIN &&
	    !targets_contain(r->diff->bad_markers, r->target))
		metadata_add_marker(
		    b, MSG_PREREQ, r->diff->zone, &r->diff->markers[r->target]);
	return b;
}

/* Adds a guard, or the new stamp, unless the zone is not synced. */
static void
add_stamp(struct repair *r, struct builder *b, enum msg_section section,
    const struct diff_name *n, const struct stamp *stamp)
{
	if (r->kind != REPAIR_PLAIN)
		metadata_add_stamp(b, section, r->diff->zone, &n->hash, stamp);
}

/* Lets client updates through, for half as long as the previous batch took, and
 * at most BATCH_US. Returns the time at which the next batch begins. */
static uint64_t
pause_before_batch(struct repair *r)
{
	session_sleep(r->session, mono_min(r->batch.previous_us / 2, BATCH_US));
	return mono_us();
}

/* Chooses the next size. A write that fails can be much faster than one that is
 * applied, so its duration is of no use, and the batches start small again. */
static void
end_batch(struct repair *r, uint64_t start_us, bool is_applied)
{
	if (is_applied)
		batch_add_sample(&r->batch, mono_us() - start_us);
	else
		batch_init(&r->batch);
}

static bool
is_changed(const struct repair *r, const struct diff_record *rrset)
{
	return targets_contain(diff_rrset_changes(rrset), r->target);
}

/* Returns the RRset's first record that the target should have, or NULL. */
static const struct diff_record *
first_wanted(const struct repair *r, const struct diff_record *rrset)
{
	const struct diff_record *end = diff_next_rrset(rrset);

	while (rrset != end && !targets_contain(rrset->wanted, r->target))
		rrset = rrset->next;
	return rrset != end ? rrset : NULL;
}

/* Deletes the RRset as a whole: PowerDNS cannot delete by value what it stores
 * in another text form. */
static void
add_deletion(
    const struct repair *r, struct builder *b, const struct diff_record *rrset)
{
	struct rr rr;

	if (!targets_contain(diff_rrset_targets(rrset), r->target))
		return;
	diff_record_read(rrset, &rr);
	rr.class = CLASS_ANY;
	rr.ttl = 0;
	rr.rdata.pos = rr.rdata.end;
	builder_add(b, MSG_UPDATE, &rr);
}

static void
add_rrset(
    const struct repair *r, struct builder *b, const struct diff_record *rrset)
{
	const struct diff_record *end = diff_next_rrset(rrset);
	struct rr rr;

	/* A CNAME replaces its predecessor (RFC 2136 3.4.2.2). */
	if (rrset->type != TYPE_CNAME || first_wanted(r, rrset) == NULL)
		add_deletion(r, b, rrset);
	for (; rrset != end; rrset = rrset->next) {
		diff_record_read_original(rrset, &rr);
		if (targets_contain(rrset->wanted, r->target))
			builder_add(b, MSG_UPDATE, &rr);
	}
}

/* Reports the removals, then the additions, among the records before end. */
static void
report_changes(const struct repair *r, const struct diff_record *first,
    const struct diff_record *end, int rcode)
{
	const struct diff_record *record;
	struct rr rr;
	int step;

	if (rcode != RCODE_NOERROR && rcode != SESSION_FAILED)
		return;
	for (step = 0; step < 2; step++) {
		for (record = first; record != end; record = record->next) {
			if (!targets_contain(
				record->targets ^ record->wanted, r->target) ||
			    targets_contain(record->wanted, r->target) !=
				(step == 1))
				continue;
			diff_record_read(record, &rr);
			r->changed(r, &rr, step == 1, rcode == RCODE_NOERROR);
		}
	}
}

/* Notes that the target now has the wanted records of the RRset. */
static void
mark_written(struct repair *r, struct diff_record *rrset)
{
	const struct diff_record *end = diff_next_rrset(rrset);
	uint32_t bit = target_bit(r->target);

	for (; rrset != end; rrset = rrset->next)
		rrset->targets =
		    (rrset->targets & ~bit) | (rrset->wanted & bit);
	r->has_progress = true;
}

/* Writes one RRset, or none if rrset is NULL, and replaces the name's stamp. */
static int
write_rrset(struct repair *r, struct diff_name *n, struct diff_record *rrset,
    const struct stamp *stamp)
{
	struct builder *b = begin_update(r);
	int rcode;

	add_stamp(r, b, MSG_PREREQ, n, &n->guard);
	if (rrset != NULL)
		add_rrset(r, b, rrset);
	add_stamp(r, b, MSG_UPDATE, n, stamp);
	rcode = session_exchange(r->session, r->target);
	if (rrset != NULL)
		report_changes(r, rrset, diff_next_rrset(rrset), rcode);
	if (rcode != RCODE_NOERROR)
		return rcode;
	n->guard = *stamp;
	if (rrset != NULL)
		mark_written(r, rrset);
	return rcode;
}

/* Knot ignores a CNAME that differs from the existing one only in its TTL, so
 * such a CNAME is deleted first. Returns the RCODE. */
static int
prepare_cname(
    struct repair *r, const struct diff_name *n, struct diff_record *rrset)
{
	const struct diff_record *new = first_wanted(r, rrset);
	struct diff_record *old;
	struct builder *b;
	int rcode = RCODE_NOERROR;

	for (old = rrset; old != NULL && new != NULL; old = old->next) {
		if (old->type != TYPE_CNAME ||
		    !targets_contain(old->targets, r->target) ||
		    !diff_same_data(old, new))
			continue;
		b = begin_update(r);
		add_stamp(r, b, MSG_PREREQ, n, &n->guard);
		add_deletion(r, b, rrset);
		rcode = session_exchange(r->session, r->target);
		report_changes(r, old, old->next, rcode);
		if (rcode == RCODE_NOERROR)
			old->targets &= ~target_bit(r->target);
	}
	return rcode;
}

static bool
is_refusal(int rcode)
{
	return rcode != RCODE_NOERROR && rcode != SESSION_FAILED &&
	       !metadata_is_guard_rcode(rcode);
}

static void
describe_refusal(struct repair *r, const struct diff_record *rrset, int rcode)
{
	char owner[NAME_TEXT_MAX], type[TYPE_TEXT_MAX];
	struct rr rr;

	diff_record_read(rrset, &rr);
	snprintf(r->refusal, sizeof(r->refusal), "%.150s %s refused (%s); %s",
	    name_text(&rr.owner, owner), type_text(rr.type, type),
	    rcode == SESSION_TOO_LARGE ? "too large for a message"
				       : rcode_text((unsigned)rcode),
	    rcode == RCODE_SERVFAIL ? "see the server's log"
				    : "check the server's update policy");
}

/*
 * Returns whether a CNAME replaces other records, or is replaced. The order of
 * such changes matters, and in a signed zone Knot silently drops a CNAME if the
 * same message deletes a record of that name.
 */
static bool
replaces_cname(const struct repair *r, const struct diff_name *n)
{
	uint32_t cname = 0, added = 0, removed = 0;
	const struct diff_record *record;

	for (record = records_of(r, n); record != NULL; record = record->next) {
		added |= record->wanted & ~record->targets;
		removed |= record->targets & ~record->wanted;
		if (record->type == TYPE_CNAME)
			cname |= record->targets ^ record->wanted;
	}
	return targets_contain(cname & added & removed, r->target);
}

/* Writes one RRset with its own version. Returns the RCODE. */
static int
write_one(struct repair *r, struct diff_name *n, struct diff_record *rrset)
{
	struct stamp stamp = n->guard;
	int rcode = prepare_cname(r, n, rrset);

	(void)version_raise(&stamp, rrset->type,
	    version_of(&write_of(r, n)->stamp, rrset->type));
	if (rcode == RCODE_NOERROR)
		rcode = write_rrset(r, n, rrset, &stamp);
	if (is_refusal(rcode) && r->nrefused == 0)
		describe_refusal(r, rrset, rcode);
	return rcode;
}

/* Writes the RRsets of a name that are deleted, or else the other changed ones.
 * Continues after a refusal. Returns the RCODE of a failure, or NOERROR. */
static int
write_each(struct repair *r, struct diff_name *n, bool is_deletion)
{
	int rcode, result = RCODE_NOERROR;
	struct diff_record *rrset;

	for (rrset = records_of(r, n); rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		if (!is_changed(r, rrset) ||
		    (first_wanted(r, rrset) == NULL) != is_deletion)
			continue;
		rcode = write_one(r, n, rrset);
		if (is_refusal(rcode))
			result = rcode;
		else if (rcode != RCODE_NOERROR)
			return rcode;
	}
	return result;
}

/*
 * Returns the name's new stamp without the versions of unwritten RRsets. ANY
 * would cover those too. A target that is being filled needs it for its marker,
 * and gets it if they have a higher version, on which it then stays behind.
 */
static struct stamp
accepted_versions(const struct repair *r, struct diff_name *n)
{
	const struct stamp *planned = &write_of(r, n)->stamp;
	const struct marker *marker = &r->diff->markers[r->target];
	bool is_filling = marker_is_filling(marker, marker->purged);
	const struct diff_record *rrset;
	struct stamp stamp = n->guard;
	size_t i;

	for (i = 0; i < planned->count; i++) {
		uint16_t type = planned->types[i];
		uint64_t version = planned->versions[i];
		bool is_accepted = true;

		for (rrset = records_of(r, n); rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			bool stays_behind =
			    is_filling &&
			    version_of(planned, rrset->type) > version;

			if (is_changed(r, rrset) && !stays_behind &&
			    (type == rrset->type || type == TYPE_ANY))
				is_accepted = false;
		}
		if (is_accepted)
			(void)version_raise(&stamp, type, version);
	}
	return stamp;
}

/*
 * Writes a name RRset by RRset, so that a refusal affects only one of them.
 * Deletions come first, and the remaining versions last. Returns the RCODE of a
 * failure, or NOERROR.
 */
static int
write_separately(struct repair *r, struct diff_name *n)
{
	int rcode = write_each(r, n, true), refusal = RCODE_NOERROR;
	struct stamp stamp = write_of(r, n)->stamp;

	/* A server ignores what clashes with a CNAME, but accepts its stamp. */
	if (is_refusal(rcode) && !replaces_cname(r, n))
		refusal = rcode;
	else if (rcode != RCODE_NOERROR)
		return rcode;
	rcode = write_each(r, n, false);
	if (is_refusal(rcode))
		refusal = rcode;
	else if (rcode != RCODE_NOERROR)
		return rcode;

	if (refusal != RCODE_NOERROR) {
		stamp = accepted_versions(r, n);
		if (!version_stamps_equal(&stamp, &n->guard))
			(void)write_rrset(r, n, NULL, &stamp);
		return refusal;
	}
	rcode = write_rrset(r, n, NULL, &stamp);
	if (is_refusal(rcode))
		fail_permission(r->session, r->target, rcode);
	return rcode;
}

static void
count_result(struct repair *r, struct diff_name *n, int rcode)
{
	if (rcode == RCODE_NOERROR) {
		write_of(r, n)->written |= target_bit(r->target);
		r->nwritten++;
		r->has_progress = true;
	} else if (is_refusal(rcode)) {
		write_of(r, n)->refused |= target_bit(r->target);
		r->nrefused++;
	} else if (metadata_is_guard_rcode(rcode) && !n->is_persistent) {
		r->noverlapped++;
	}
}

/* Returns false if a batch failed for a reason that applies to every name: the
 * marker has changed, or the target refuses all updates. */
static bool
check_zone(struct repair *r)
{
	int rcode;

	if (r->kind == REPAIR_PLAIN || r->is_checked)
		return true;
	metadata_add_permission_check(begin_update(r), r->diff->zone);
	rcode = session_exchange(r->session, r->target);
	r->is_checked = true;
	r->is_obsolete = metadata_is_guard_rcode(rcode);
	if (!r->is_obsolete)
		fail_permission(r->session, r->target, rcode);
	return is_running(r);
}

/* Writes names in one message. If that fails, tries each half. */
static void
write_batch(struct repair *r, struct diff_name **names, size_t count)
{
	struct builder *b = begin_update(r);
	const struct diff_record *rrset;
	int rcode;
	size_t i;

	if (count == 0 || !is_running(r))
		return;
	for (i = 0; i < count; i++)
		add_stamp(r, b, MSG_PREREQ, names[i], &names[i]->guard);
	for (i = 0; i < count; i++) {
		for (rrset = records_of(r, names[i]); rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			if (is_changed(r, rrset))
				add_rrset(r, b, rrset);
		}
		add_stamp(
		    r, b, MSG_UPDATE, names[i], &write_of(r, names[i])->stamp);
	}
	rcode = session_exchange(r->session, r->target);
	if (rcode > RCODE_NOERROR && !check_zone(r))
		return;
	if (rcode != RCODE_NOERROR && rcode != SESSION_FAILED && count > 1) {
		write_batch(r, names, count / 2);
		write_batch(r, names + count / 2, count - count / 2);
	} else if (is_refusal(rcode)) {
		count_result(r, names[0], write_separately(r, names[0]));
	} else {
		for (i = 0; i < count; i++) {
			report_changes(r, records_of(r, names[i]), NULL, rcode);
			count_result(r, names[i], rcode);
		}
	}
}

/* Tries each name that is behind once. */
static void
write_round(struct repair *r)
{
	struct diff_name *batch[BATCH_MAX];
	size_t next = 0, count, nwritten;

	r->nrefused = r->noverlapped = 0;
	r->has_progress = false;
	batch_init(&r->batch);
	while (next < r->diff->count && is_running(r)) {
		uint64_t start_us = pause_before_batch(r);

		for (count = 0; count < r->batch.size &&
				next < r->diff->count && is_running(r);
		     next++) {
			struct diff_name *n = &r->diff->names[next];

			if (!repair_is_pending(write_of(r, n), r->target))
				continue;
			if (replaces_cname(r, n))
				count_result(r, n, write_separately(r, n));
			else
				batch[count++] = n;
		}
		r->is_checked = false;
		nwritten = r->nwritten;
		write_batch(r, batch, count);
		end_batch(r, start_us, r->nwritten == nwritten + count);
		if (r->progress != NULL)
			r->progress(r);
	}
}

void
repair_names(struct repair *r)
{
	size_t i;

	for (i = 0; i < r->diff->count; i++) {
		struct diff_name *n = &r->diff->names[i];

		if (repair_is_pending(write_of(r, n), r->target))
			(void)diff_stamp(r->diff, n, r->target, &n->guard);
	}
	/* One record can depend on another: BIND refuses an MX record until the
	 * host has an address. */
	do
		write_round(r);
	while (r->nrefused > 0 && r->has_progress && is_running(r));
}

bool
repair_purge_batch(struct repair *r)
{
	size_t count = r->diff->nexpired[r->target] - r->nwritten, i;
	const struct stamp none = {.count = 0};
	const struct diff_expired *e;
	struct builder *b;
	uint64_t start_us;
	int rcode;

	if (count == 0 || !is_running(r))
		return false;
	if (r->nwritten == 0)
		batch_init(&r->batch);
	if (count > r->batch.size)
		count = r->batch.size;
	start_us = pause_before_batch(r);
	e = r->diff->expired[r->target] + r->nwritten;
	b = begin_update(r);
	for (i = 0; i < count; i++)
		metadata_add_stamp(
		    b, MSG_PREREQ, r->diff->zone, &e[i].hash, &e[i].stamp);
	for (i = 0; i < count; i++)
		metadata_add_stamp(
		    b, MSG_UPDATE, r->diff->zone, &e[i].hash, &none);
	/* After a failed guard, the batch is left to the next pass. */
	rcode = session_exchange(r->session, r->target);
	if (is_refusal(rcode))
		fail_permission(r->session, r->target, rcode);
	end_batch(r, start_us, rcode == RCODE_NOERROR);
	r->nwritten += count;
	return true;
}
