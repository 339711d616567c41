/* SPDX-License-Identifier: ISC */
#include "sync/io/repair.h"

#include <assert.h>

#include "lib/base/mono.h"
#include "lib/dns/rdata.h"
#include "lib/dns/text.h"

#define SOA_TIMERS_LEN 16 /* the fields after SERIAL (RFC 1035 3.3.13) */

/* Returns whether the result of session_exchange() is a response that reports
 * an error. */
static bool
is_error_response(int rcode)
{
	return session_is_rcode(rcode) && rcode != RCODE_NOERROR;
}

/* Fails a target that has responded with an error to a write of bookkeeping
 * records. Does nothing for any other result. */
static void
fail_permission(struct session *session, size_t target, int rcode)
{
	if (rcode == RCODE_REFUSED || rcode == RCODE_NOTAUTH)
		session_fail(session, target,
		    "update refused (%s); check the server's log and update "
		    "policy",
		    rcode_text((unsigned)rcode));
	else if (is_error_response(rcode))
		session_fail(session, target,
		    "update failed (%s); see the server's log",
		    rcode_text((unsigned)rcode));
}

bool
repair_marker(struct session *session, size_t target, const struct marker *old,
    const struct marker *new)
{
	struct builder *builder = session_request(session, OPCODE_UPDATE);
	int rcode;

	if (old != NULL)
		metadata_add_marker(builder, MSG_PREREQ, session->zone, old);
	/* Mark a copy only if our key may write stamps there too. */
	metadata_add_permission_check(builder, session->zone);
	metadata_add_marker(builder, MSG_UPDATE, session->zone, new);
	rcode = session_exchange(session, target);
	/* A failed guard is no fault: another mux has written first. */
	if (!metadata_is_guard_rcode(rcode))
		fail_permission(session, target, rcode);
	return rcode == RCODE_NOERROR;
}

int
repair_serial(struct session *session, size_t target, const struct rr *soa,
    uint32_t serial)
{
	uint8_t rdata[2 * NAME_LEN_MAX + sizeof(serial) + SOA_TIMERS_LEN];
	struct rr rr = *soa;
	struct wr writer;

	wr_init(&writer, rdata, sizeof(rdata));
	rdata_write(&writer, TYPE_SOA, soa->rdata);
	/* Reject a malformed SOA record. */
	if (!wr_ok(&writer))
		return RCODE_FORMERR;
	rd_init(&rr.rdata, rdata, writer.pos);
	writer.pos -= sizeof(serial) + SOA_TIMERS_LEN;
	wr_u32(&writer, serial);
	rr.owner = *session->zone;
	builder_add(session_request(session, OPCODE_UPDATE), MSG_UPDATE, &rr);
	return session_exchange(session, target);
}

/* Returns false once the target has failed, or its marker has changed. */
static bool
is_running(const struct repair *repair)
{
	return targets_contain(repair->session->targets, repair->target) &&
	       !repair->is_obsolete;
}

bool
repair_is_pending(const struct diff_write *write, size_t target)
{
	return targets_contain(targets_without(write->targets, write->written),
	    target);
}

static struct diff_write *
write_of(const struct repair *repair, struct diff_name *name)
{
	return repair->kind == REPAIR_VERSIONS ? &name->raise : &name->repair;
}

/* Returns the records of a name that this kind of repair may change. */
static struct diff_record *
records_of(const struct repair *repair, const struct diff_name *name)
{
	return repair->kind == REPAIR_VERSIONS ? NULL : name->records;
}

static struct builder *
begin_update(struct repair *repair)
{
	struct builder *builder =
	    session_request(repair->session, OPCODE_UPDATE);

	/*
	 * Require the marker that was transferred. Suppose that the target is
	 * restored meanwhile. Its old records would get versions that they do
	 * not have.
	 * Test: test_repair_of_a_name. No guard can match a malformed marker. A
	 * pass fails such a target, but "ddns-muxctl sync" must be able to
	 * repair it.
	 * Test: test_wrong_marker_is_replaced.
	 */
	if (repair->kind != REPAIR_PLAIN &&
	    !targets_contain(repair->diff->bad_markers, repair->target))
		metadata_add_marker(builder, MSG_PREREQ, repair->diff->zone,
		    &repair->diff->markers[repair->target]);
	return builder;
}

/* Adds a guard, or the new stamp, unless the zone is not synced. */
static void
add_stamp(struct repair *repair, struct builder *builder,
    enum msg_section section, const struct diff_name *name,
    const struct stamp *stamp)
{
	if (repair->kind != REPAIR_PLAIN)
		metadata_add_stamp(builder, section, repair->diff->zone,
		    &name->hash, stamp);
}

/*
 * Leaves time for clients' updates, because a server applies one update of a
 * zone at a time. Returns the time at which the next batch begins.
 */
static uint64_t
pause_before_batch(struct repair *repair)
{
	session_sleep(repair->session,
	    mono_min(repair->batch.previous_us / 2, BATCH_US));
	return mono_us();
}

/* Chooses the size of the next batch. */
static void
end_batch(struct repair *repair, uint64_t start_us, bool is_applied)
{
	/* Start small after a failure, which is too quick to be a sample. */
	if (is_applied)
		batch_add_sample(&repair->batch, mono_us() - start_us);
	else
		batch_init(&repair->batch);
}

static bool
is_changed(const struct repair *repair, const struct diff_record *rrset)
{
	return targets_contain(diff_rrset_changes(rrset), repair->target);
}

/* Returns the RRset's first record that the target should have, or NULL. */
static const struct diff_record *
first_wanted(const struct repair *repair, const struct diff_record *rrset)
{
	const struct diff_record *end = diff_next_rrset(rrset);

	while (rrset != end && !targets_contain(rrset->wanted, repair->target))
		rrset = rrset->next;
	return rrset != end ? rrset : NULL;
}

/* Returns the record that stands for a whole RRset in an UPDATE. */
static struct rr
without_data(const struct diff_record *rrset, uint16_t class)
{
	struct rr rr;

	diff_record_read(rrset, &rr);
	rr.class = class;
	rr.ttl = 0;
	rr.rdata.pos = rr.rdata.end;
	return rr;
}

/*
 * Deletes the RRset as a whole (RFC 2136 2.5.2). In PowerDNS, a deletion by
 * value misses a record that was loaded in another text form.
 */
static void
add_deletion(const struct repair *repair, struct builder *builder,
    const struct diff_record *rrset)
{
	struct rr rr;

	/* Omit a needless deletion, which is slow in PowerDNS. */
	if (!targets_contain(diff_rrset_targets(rrset), repair->target))
		return;
	rr = without_data(rrset, CLASS_ANY);
	builder_add(builder, MSG_UPDATE, &rr);
}

static void
add_rrset(const struct repair *repair, struct builder *builder,
    const struct diff_record *rrset)
{
	const struct diff_record *end = diff_next_rrset(rrset);
	struct rr rr;

	/*
	 * Let a CNAME replace its predecessor (RFC 2136 3.4.2.2). After a
	 * deletion in the same message, Knot drops it in a signed zone.
	 */
	if (rrset->type != TYPE_CNAME || first_wanted(repair, rrset) == NULL)
		add_deletion(repair, builder, rrset);
	for (; rrset != end; rrset = rrset->next) {
		/*
		 * Keep the case, which PowerDNS matches in a deletion by value.
		 */
		diff_record_read_original(rrset, &rr);
		if (targets_contain(rrset->wanted, repair->target))
			builder_add(builder, MSG_UPDATE, &rr);
	}
}

/* Returns whether the repair adds the record to the target. */
static bool
is_added(const struct repair *repair, const struct diff_record *record)
{
	return targets_contain(record->wanted, repair->target) &&
	       !targets_contain(record->targets, repair->target);
}

/* Returns whether the repair removes the record from the target. */
static bool
is_removed(const struct repair *repair, const struct diff_record *record)
{
	return targets_contain(record->targets, repair->target) &&
	       !targets_contain(record->wanted, repair->target);
}

static void
report_change(const struct repair *repair, const struct diff_record *record,
    bool is_certain)
{
	struct rr rr;

	diff_record_read(record, &rr);
	repair->changed(repair, &rr, is_added(repair, record), is_certain);
}

/* Reports the removals, then the additions, among the records before end. */
static void
report_changes(const struct repair *repair, const struct diff_record *first,
    const struct diff_record *end, int rcode)
{
	bool is_certain = rcode == RCODE_NOERROR;
	const struct diff_record *record;

	/*
	 * Also report a write without a response. Suppose that it was applied:
	 * no later pass could log the records that it has removed.
	 * Test: test_repair_of_a_name, "no response".
	 */
	if (!is_certain && rcode != SESSION_FAILED)
		return;
	for (record = first; record != end; record = record->next) {
		if (is_removed(repair, record))
			report_change(repair, record, is_certain);
	}
	for (record = first; record != end; record = record->next) {
		if (is_added(repair, record))
			report_change(repair, record, is_certain);
	}
}

/* Notes that the target now has the wanted records of the RRset. */
static void
mark_written(struct repair *repair, struct diff_record *rrset)
{
	const struct diff_record *end = diff_next_rrset(rrset);

	for (; rrset != end; rrset = rrset->next) {
		if (targets_contain(rrset->wanted, repair->target))
			targets_add(&rrset->targets, repair->target);
		else
			targets_remove(&rrset->targets, repair->target);
	}
	repair->has_progress = true;
}

/* Returns whether the RRset is a CNAME, of which the target has none. */
static bool
is_absent_cname(const struct repair *repair, const struct diff_record *rrset)
{
	return rrset->type == TYPE_CNAME &&
	       !targets_contain(diff_rrset_targets(rrset), repair->target);
}

/* Adds the prerequisite that the RRset does not exist (RFC 2136 2.4.3). */
static void
require_absence(struct builder *builder, const struct diff_record *rrset)
{
	struct rr rr = without_data(rrset, CLASS_NONE);

	builder_add(builder, MSG_PREREQ, &rr);
}

/* Writes one RRset, or none if rrset is NULL, and replaces the name's stamp. */
static int
write_rrset(struct repair *repair, struct diff_name *name,
    struct diff_record *rrset, const struct stamp *stamp)
{
	struct builder *builder = begin_update(repair);
	int rcode;

	add_stamp(repair, builder, MSG_PREREQ, name, &name->guard);
	/*
	 * Guard the deletion of prepare_cname(), which no stamp shows. Suppose
	 * that a restore has undone it. Knot would ignore the new CNAME, and
	 * the old one would get its version.
	 * Test: test_repair_of_a_name, "CNAME is back".
	 */
	if (rrset != NULL && is_absent_cname(repair, rrset))
		require_absence(builder, rrset);
	if (rrset != NULL)
		add_rrset(repair, builder, rrset);
	add_stamp(repair, builder, MSG_UPDATE, name, stamp);
	rcode = session_exchange(repair->session, repair->target);
	if (rrset != NULL)
		report_changes(repair, rrset, diff_next_rrset(rrset), rcode);
	if (rcode != RCODE_NOERROR)
		return rcode;
	/* Note our write, for the next guard and for the next round. */
	name->guard = *stamp;
	if (rrset != NULL)
		mark_written(repair, rrset);
	return rcode;
}

/*
 * Deletes a CNAME that differs only in its TTL, because Knot 3.5 ignores a
 * message that changes nothing else. The stamp stays, so that the next pass
 * finishes an interrupted repair. Returns the RCODE, which is NOERROR if there
 * is no such CNAME.
 */
static int
prepare_cname(struct repair *repair, const struct diff_name *name,
    struct diff_record *rrset)
{
	const struct diff_record *new = first_wanted(repair, rrset);
	struct diff_record *old;
	struct builder *builder;
	int rcode = RCODE_NOERROR;

	for (old = rrset; old != NULL && new != NULL; old = old->next) {
		if (old->type != TYPE_CNAME ||
		    !targets_contain(old->targets, repair->target) ||
		    !diff_same_data(old, new))
			continue;
		builder = begin_update(repair);
		add_stamp(repair, builder, MSG_PREREQ, name, &name->guard);
		add_deletion(repair, builder, rrset);
		rcode = session_exchange(repair->session, repair->target);
		/*
		 * Log the removal now, since the addition may fail. Then forget
		 * the record, so that it is logged only once.
		 */
		report_changes(repair, old, old->next, rcode);
		if (rcode == RCODE_NOERROR)
			targets_remove(&old->targets, repair->target);
	}
	return rcode;
}

/* Returns whether a write has failed for its contents, which includes
 * SESSION_TOO_LARGE. A smaller part of it may then succeed. */
static bool
is_refusal(int rcode)
{
	return rcode != RCODE_NOERROR && rcode != SESSION_FAILED &&
	       !metadata_is_guard_rcode(rcode);
}

static void
describe_refusal(struct repair *repair, const struct diff_record *rrset,
    int rcode)
{
	char owner[NAME_TEXT_MAX], type[TYPE_TEXT_MAX];
	struct rr rr;

	diff_record_read(rrset, &rr);
	snprintf(repair->refusal, sizeof(repair->refusal),
	    "%.150s %s refused (%s); %s", name_text(&rr.owner, owner),
	    type_text(rr.type, type),
	    rcode == SESSION_TOO_LARGE ? "too large for a message"
				       : rcode_text((unsigned)rcode),
	    rcode == RCODE_SERVFAIL
		? "see the server's log"
		: "check the server's log and update policy");
}

/* Returns whether a CNAME replaces other records, or is replaced. */
static bool
replaces_cname(const struct repair *repair, const struct diff_name *name)
{
	bool has_cname = false, has_addition = false, has_removal = false;
	const struct diff_record *record;

	for (record = records_of(repair, name); record != NULL;
	     record = record->next) {
		if (is_added(repair, record))
			has_addition = true;
		else if (is_removed(repair, record))
			has_removal = true;
		else
			continue;
		if (record->type == TYPE_CNAME)
			has_cname = true;
	}
	return has_cname && has_addition && has_removal;
}

/* Writes one RRset with its own version. Returns the RCODE. */
static int
write_one(struct repair *repair, struct diff_name *name,
    struct diff_record *rrset)
{
	struct stamp stamp = name->guard;
	int rcode = prepare_cname(repair, name, rrset);

	/*
	 * Raise only this RRset's version; in a full stamp, it follows with the
	 * last message. Suppose that the repair ends here: with the whole
	 * stamp, the target would claim RRsets that it lacks.
	 * Test: test_repair_of_a_name, "stamp refused".
	 */
	(void)version_raise(&stamp, rrset->type,
	    version_of(&write_of(repair, name)->stamp, rrset->type));
	if (rcode == RCODE_NOERROR)
		rcode = write_rrset(repair, name, rrset, &stamp);
	if (is_refusal(rcode) && repair->nrefused == 0)
		describe_refusal(repair, rrset, rcode);
	return rcode;
}

/* Writes the RRsets of a name that are deleted, or else the other changed ones.
 * Continues after a refusal. Returns the RCODE of a failure, or NOERROR. */
static int
write_each(struct repair *repair, struct diff_name *name, bool is_deletion)
{
	int rcode, result = RCODE_NOERROR;
	struct diff_record *rrset;

	for (rrset = records_of(repair, name); rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		bool is_deleted = first_wanted(repair, rrset) == NULL;

		if (!is_changed(repair, rrset) || is_deleted != is_deletion)
			continue;
		rcode = write_one(repair, name, rrset);
		/* Do not let a refused RRset block those after it. */
		if (is_refusal(rcode))
			result = rcode;
		else if (rcode != RCODE_NOERROR)
			return rcode;
	}
	return result;
}

/* Returns the name's new stamp without the versions of the refused RRsets. */
static struct stamp
accepted_versions(const struct repair *repair, struct diff_name *name)
{
	const struct stamp *planned = &write_of(repair, name)->stamp;
	const struct marker *marker = &repair->diff->markers[repair->target];
	bool is_filling = marker_is_filling(marker, marker->purged);
	const struct diff_record *rrset;
	struct stamp stamp = name->guard;
	size_t i;

	for (i = 0; i < planned->count; i++) {
		uint16_t type = planned->types[i];
		uint64_t version = planned->versions[i];
		bool is_accepted = true;

		for (rrset = records_of(repair, name); rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			/*
			 * Withhold each version that covers a refused RRset, or
			 * its old records would seem current.
			 */
			bool is_covered =
			    type == rrset->type || type == TYPE_ANY;
			/*
			 * A joining copy needs ANY to reach the floor. It may
			 * have it once the RRset has a higher version (rule 8).
			 */
			bool stays_behind =
			    is_filling &&
			    version_of(planned, rrset->type) > version;

			if (is_changed(repair, rrset) && is_covered &&
			    !stays_behind)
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
write_separately(struct repair *repair, struct diff_name *name)
{
	/* Delete first: a CNAME excludes other data (RFC 2136 3.4.2.2). */
	int rcode = write_each(repair, name, true), refusal = RCODE_NOERROR;
	struct stamp stamp = write_of(repair, name)->stamp;

	/*
	 * Stop after a refused deletion if a CNAME is involved. The server
	 * would ignore the new record but accept its stamp, causing a conflict.
	 */
	if (is_refusal(rcode) && !replaces_cname(repair, name))
		refusal = rcode;
	else if (rcode != RCODE_NOERROR)
		return rcode;
	rcode = write_each(repair, name, false);
	if (is_refusal(rcode))
		refusal = rcode;
	else if (rcode != RCODE_NOERROR)
		return rcode;

	if (refusal != RCODE_NOERROR) {
		/*
		 * Write the versions of the other RRsets, if any are missing.
		 */
		stamp = accepted_versions(repair, name);
		if (!version_stamps_equal(&stamp, &name->guard))
			(void)write_rrset(repair, name, NULL, &stamp);
		return refusal;
	}
	rcode = write_rrset(repair, name, NULL, &stamp);
	/* A refusal of the stamp alone concerns every name. */
	if (is_refusal(rcode))
		fail_permission(repair->session, repair->target, rcode);
	return rcode;
}

static void
count_result(struct repair *repair, struct diff_name *name, int rcode)
{
	assert(repair_is_pending(write_of(repair, name), repair->target));
	if (rcode == RCODE_NOERROR) {
		targets_add(&write_of(repair, name)->written, repair->target);
		repair->nwritten++;
		repair->has_progress = true;
	} else if (is_refusal(rcode)) {
		targets_add(&write_of(repair, name)->refused, repair->target);
		repair->nrefused++;
	} else if (metadata_is_guard_rcode(rcode) && !name->is_persistent) {
		/* The name is busy, so the target does not count as behind. */
		repair->noverlapped++;
	}
}

/* Returns false if a batch failed for a reason that applies to every name: the
 * marker has changed, or the target refuses all updates. */
static bool
check_zone(struct repair *repair)
{
	int rcode;

	/* Check once per batch, however often it is halved. */
	if (repair->kind == REPAIR_PLAIN || repair->is_checked)
		return true;
	metadata_add_permission_check(begin_update(repair), repair->diff->zone);
	rcode = session_exchange(repair->session, repair->target);
	repair->is_checked = true;
	repair->is_obsolete = metadata_is_guard_rcode(rcode);
	/* A changed marker is no fault: the next pass plans again. */
	if (!repair->is_obsolete)
		fail_permission(repair->session, repair->target, rcode);
	return is_running(repair);
}

/* Writes names in one message. If that fails, tries each half. */
static void
write_batch(struct repair *repair, struct diff_name **names, size_t count)
{
	struct builder *builder = begin_update(repair);
	const struct diff_record *rrset;
	int rcode;
	size_t i;

	if (count == 0 || !is_running(repair))
		return;
	for (i = 0; i < count; i++)
		/*
		 * Guard each name. Suppose that a client updates it after the
		 * transfer: the repair would put the older records back.
		 * Test: test_repair_of_a_name.
		 */
		add_stamp(repair, builder, MSG_PREREQ, names[i],
		    &names[i]->guard);
	for (i = 0; i < count; i++) {
		for (rrset = records_of(repair, names[i]); rrset != NULL;
		     rrset = diff_next_rrset(rrset)) {
			if (is_changed(repair, rrset))
				add_rrset(repair, builder, rrset);
		}
		add_stamp(repair, builder, MSG_UPDATE, names[i],
		    &write_of(repair, names[i])->stamp);
	}
	rcode = session_exchange(repair->session, repair->target);
	/* Do not halve a batch if every name would fail. */
	if (is_error_response(rcode) && !check_zone(repair))
		return;
	if (rcode != RCODE_NOERROR && rcode != SESSION_FAILED && count > 1) {
		/* Isolate the name that fails, since an UPDATE is atomic. */
		write_batch(repair, names, count / 2);
		write_batch(repair, names + count / 2, count - count / 2);
	} else if (is_refusal(rcode)) {
		/* The server may still accept some of the name's RRsets. */
		count_result(repair, names[0],
		    write_separately(repair, names[0]));
	} else {
		for (i = 0; i < count; i++) {
			report_changes(repair, records_of(repair, names[i]),
			    NULL, rcode);
			count_result(repair, names[i], rcode);
		}
	}
}

/* Tries each name that is behind once. */
static void
write_round(struct repair *repair)
{
	struct diff_name *batch[BATCH_MAX];
	size_t next = 0, count, nwritten;

	/* Count only the last round, in which a refused name may succeed. */
	repair->nrefused = repair->noverlapped = 0;
	repair->has_progress = false;
	batch_init(&repair->batch);
	while (next < repair->diff->count && is_running(repair)) {
		uint64_t start_us = pause_before_batch(repair);

		for (count = 0;
		     count < repair->batch.size && next < repair->diff->count &&
		     is_running(repair);
		     next++) {
			struct diff_name *name = &repair->diff->names[next];

			if (!repair_is_pending(write_of(repair, name),
				repair->target))
				continue;
			/*
			 * Use separate messages around a CNAME. In one, the
			 * addition may come first, or be dropped by Knot.
			 */
			if (replaces_cname(repair, name))
				count_result(repair, name,
				    write_separately(repair, name));
			else
				batch[count++] = name;
		}
		repair->is_checked = false;
		nwritten = repair->nwritten;
		write_batch(repair, batch, count);
		end_batch(repair, start_us,
		    repair->nwritten == nwritten + count);
		if (repair->progress != NULL)
			repair->progress(repair);
	}
}

void
repair_names(struct repair *repair)
{
	size_t i;

	for (i = 0; i < repair->diff->count; i++) {
		struct diff_name *name = &repair->diff->names[i];

		if (repair_is_pending(write_of(repair, name), repair->target))
			(void)diff_stamp(repair->diff, name, repair->target,
			    &name->guard);
	}
	/*
	 * Repeat while there is progress, because records depend on each other.
	 * BIND refuses an MX record until its host has an address.
	 */
	do
		write_round(repair);
	while (repair->nrefused > 0 && repair->has_progress &&
	       is_running(repair));
}

bool
repair_purge_batch(struct repair *repair)
{
	size_t count =
	    repair->diff->nexpired[repair->target] - repair->next_expired;
	const struct stamp none = {.count = 0};
	const struct diff_expired *expired;
	struct builder *builder;
	uint64_t start_us;
	int rcode;
	size_t i;

	if (count == 0 || !is_running(repair))
		return false;
	if (repair->next_expired == 0)
		batch_init(&repair->batch);
	if (count > repair->batch.size)
		count = repair->batch.size;
	start_us = pause_before_batch(repair);
	expired = repair->diff->expired[repair->target] + repair->next_expired;
	builder = begin_update(repair);
	/*
	 * Guard each stamp, and leave a failed batch to the next pass. Suppose
	 * that a client updates the name after the transfer: that update would
	 * lose its version.
	 * Test: test_purge_is_guarded.
	 */
	for (i = 0; i < count; i++)
		metadata_add_stamp(builder, MSG_PREREQ, repair->diff->zone,
		    &expired[i].hash, &expired[i].stamp);
	for (i = 0; i < count; i++)
		metadata_add_stamp(builder, MSG_UPDATE, repair->diff->zone,
		    &expired[i].hash, &none);
	rcode = session_exchange(repair->session, repair->target);
	/* Report a refusal, or stamps would accumulate unnoticed. */
	if (is_refusal(rcode))
		fail_permission(repair->session, repair->target, rcode);
	end_batch(repair, start_us, rcode == RCODE_NOERROR);
	repair->next_expired += count;
	return true;
}
