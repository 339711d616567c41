/* SPDX-License-Identifier: ISC */
#include "worker/pass/pass_internal.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"

#define SETTLE_US 50000 /* between the transfers, for updates in flight */
#define BACKLOG_HINTS 100 /* see supersede_backlogs() */

static void
fail_targets(struct session *session, target_set targets, const char *error)
{
	size_t t;

	TARGETS_FOREACH (t, targets & session->targets)
		session_fail(session, t, "%s", error);
}

/* Fails targets whose marker only an operator can replace. */
static void
fail_markers(struct run *run, target_set targets, const char *error)
{
	size_t t;

	TARGETS_FOREACH (t, targets & run->session->targets)
		session_fail(run->session, t,
		    "%s; run \"ddns-muxctl sync %s --from TARGET\" with the "
		    "name server that has the correct zone",
		    error, run->zone);
}

/* Notes the targets whose transfer has a lower serial than they had before. */
static void
note_rollbacks(struct run *run)
{
	size_t t;

	TARGETS_FOREACH (t, run->session->targets) {
		const struct sync_status *status = &run->pass->status[t];
		uint32_t serial = session_transfer_serial(run->session, t);

		if (status->has_serial &&
		    dns_serial_is_lower(serial, status->serial))
			targets_add(&run->pass->memory->rolled_back, t);
	}
}

/* Publishes the markers of these targets, as an update would read them. */
static void
publish_markers(const struct run *run, target_set targets)
{
	static const struct marker none = {.lineage = 0};
	size_t t;

	TARGETS_FOREACH (t, targets) {
		/*
		 * Someone has added a second TXT record beside a valid marker.
		 * Updates cannot use that copy. With the valid or an earlier
		 * marker stored, the status would claim that they can.
		 * Test: test_malformed_marker_counts_as_none.
		 */
		bool is_malformed = targets_contain(run->diff.bad_markers, t);

		sync_status_set_marker(&run->pass->status[t],
		    is_malformed ? &none : &run->diff.markers[t],
		    &run->plan.known);
	}
}

/* Transfers the zone, classifies the copies, and fails the unusable ones. */
static void
read_copies(struct run *run)
{
	struct session *session = run->session;
	uint64_t start_us = mono_us();

	session_transfer(session, &run->diff);
	run->pass->result.transfer_us += mono_us() - start_us;
	/*
	 * The source's database is restored while PowerDNS runs. It keeps its
	 * connections, and answers SOA queries from its cache, so only the
	 * transfer shows the lower serial. If it stayed uninterrupted, the
	 * edits since the backup would be removed from all targets.
	 * Test: test_edit_survives_a_restore_of_the_running_source.
	 */
	note_rollbacks(run);
	/*
	 * A marker was damaged by hand, so the age of the copy is unknown, and
	 * no guard matches. Only the operator can say which copy is right.
	 * Test: test_wrong_marker_is_replaced.
	 */
	fail_markers(run, run->diff.bad_markers,
	    "the bookkeeping record at _ddns-mux is malformed");
	plan_classify(&run->plan, run->diff.markers, session->targets);
	publish_markers(run, session->targets | run->diff.bad_markers);
	/*
	 * A server that was synced with other servers has become a target. The
	 * plan leaves it out, so it would seem to have no difference.
	 * Test: test_unrelated_copy_fails.
	 */
	fail_markers(run, marker_select(&run->plan.copies, COPY_UNRELATED),
	    "its bookkeeping records come from an unrelated set of name "
	    "servers");
}

/* Logs the targets that have no marker, once for each loss. */
static void
report_unmarked(struct run *run)
{
	struct pass_memory *memory = run->pass->memory;
	target_set read = run->plan.read, unmarked = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, read) {
		if (!marker_exists(&run->diff.markers[t]))
			targets_add(&unmarked, t);
	}
	/*
	 * A new daemon has read only a reinstalled target, and cannot tell yet
	 * that a marker was lost. If the target were remembered as logged, the
	 * warning would never come.
	 * Test: test_lost_marker_is_logged_when_it_is_certain.
	 */
	if (!targets_contain_all(memory->unmarked, unmarked) &&
	    !publish_unmarked(
		&run->publish, unmarked, marker_is_final(&run->pass->known)))
		return;
	/*
	 * A target that is down stays in the set, or each return would repeat
	 * the warning.
	 * Test: test_lost_marker_is_logged_once.
	 */
	memory->unmarked = targets_without(memory->unmarked, read) | unmarked;
}

/* Publishes the zone's warning about DNSSEC keys, and logs it if it is new. */
static void
report_signing(const struct run *run)
{
	const struct session *session = run->session;
	struct sync_status *status = run->pass->status;
	struct signing copies[CONF_TARGETS_MAX];
	char warning[SIGNING_TEXT_SIZE];
	target_set named;
	size_t t;

	/* Keep a warning while an enabled target that it names is unread. */
	TARGETS_FOREACH (
	    t, targets_without(run->pass->enabled, session->targets)) {
		if (status[t].warning[0] != '\0')
			return;
	}
	TARGETS_FOREACH (t, session->targets)
		copies[t] = session_transfer_signing(session, t);
	named = signing_check(session->conf, copies, session->targets, warning);
	if (!targets_is_empty(named) &&
	    strncmp(warning, status[targets_first(named)].warning,
		sizeof(warning)) != 0)
		log_warn("zone %s: %s", run->zone, warning);
	TARGETS_FOREACH (t, run->pass->targets)
		strlcpy(status[t].warning,
		    targets_contain(named, t) ? warning : "",
		    sizeof(status[t].warning));
}

/*
 * Writes a nonce into the marker of each target that is new or was restored
 * (doc/design/SYNC.md 2, rule 8). Returns whether the pass has to start over.
 */
static bool
begin_filling(struct run *run)
{
	const struct plan *plan = &run->plan;
	struct session *session = run->session;
	uint64_t nonce = version_next(wall_ms(), 0, arc4random());
	target_set outdated = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, marker_select(&plan->copies, COPY_JOINING)) {
		const struct marker *own = &run->diff.markers[t];
		struct marker new = plan_join(plan, own, nonce);

		/*
		 * A pass that starts over publishes no result, and queries must
		 * avoid the empty copy from now on.
		 * Test: test_fill_begins_with_a_nonce.
		 */
		publish_behind(&run->publish, t);
		/*
		 * The previous pass, or another mux, has written the nonce.
		 * With a new one each time, no pass would get to the repair.
		 * Test: test_fill_begins_with_a_nonce.
		 */
		if (marker_is_filling(own, plan->copies.top.purged))
			continue;
		targets_add(&outdated, t);
		if (pass_marker_write(run, t, &new))
			log_notice("zone %s: target %s: %s, resynchronising",
			    run->zone, session->conf->targets[t].name,
			    marker_is_unversioned(own)
				? "new or empty"
				: "restored from a backup");
	}
	/*
	 * A target that refuses or ignores its nonce does so in every pass. If
	 * the pass started over for it, the others would never be repaired.
	 * Test: test_marker_that_a_server_ignores_stops_no_other_repair.
	 */
	return targets_overlap(outdated, session->targets);
}

/* Sets the versions that may still be on their way to each target. */
static void
find_in_flight(struct run *run)
{
	size_t t;

	TARGETS_FOREACH (t, run->plan.read) {
		uint64_t timeout_ms = run->session->conf->targets[t].timeout_ms;

		/*
		 * Knot can take longer to commit an update than a pass waits
		 * between its transfers. Under steady load, a healthy server
		 * would keep changing to "behind", so it gets timeout_ms. A
		 * target that is known to have missed an update gets no time.
		 * Test: test_recent_update_is_in_flight_unless_missed.
		 */
		run->plan.in_flight_above[t] = VERSION_INFINITE;
		if (sync_status_state(&run->pass->status[t]) == SYNC_IN_SYNC)
			run->plan.in_flight_above[t] =
			    VERSION_OF_MS(run->start_ms - timeout_ms);
	}
}

/*
 * A target returns from an outage with a backlog of hints
 * (worker/update/handoff.h). Each hint that is applied after the transfer would
 * break the guards of a whole batch. Batches are faster than hints, so the pass
 * takes the backlog over.
 * Test: test_pass_takes_over_a_backlog_of_hints.
 */
static void
supersede_backlogs(struct run *run)
{
	size_t t;

	TARGETS_FOREACH (t, run->session->targets) {
		if (run->pass->status[t].hints >= BACKLOG_HINTS)
			run->pass->status[t].superseded_us =
			    run->pass->start_us;
	}
}

/* Returns the targets that cannot have been restored since a pass found them in
 * sync. */
static target_set
find_uninterrupted(const struct pass *pass)
{
	struct pass_memory *memory = pass->memory;
	target_set uninterrupted = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, pass->targets) {
		/*
		 * The source is restored from a backup, and so lacks an edit.
		 * If it counted as uninterrupted, that would pass for a second
		 * edit, and spread (doc/design/SYNC.md 2, rule 6). A restore
		 * shows as a lower serial or as a new connection. The time is
		 * erased because restore_serial() clears rolled_back before the
		 * target has been repaired.
		 * Test: test_edit_survives_a_restore_of_the_running_source.
		 * Test: test_restarted_source_gets_its_edit_back.
		 */
		if (targets_contain(memory->rolled_back, t))
			memory->uninterrupted_us[t] = 0;
		if (memory->uninterrupted_us[t] > pass->reconnected_us[t])
			targets_add(&uninterrupted, t);
	}
	return uninterrupted;
}

/* Logs what the pass has decided about each name that differs. */
static void
log_verdicts(const struct run *run)
{
	static const char *const verdicts[] = {
	    [NAME_BEHIND] = "the higher versions win",
	    [NAME_EDITED] = "the edit source wins",
	    [NAME_EDITED_AGAIN] = "edited again on the edit source",
	    [NAME_UNSTORABLE] = "conflict: a server cannot store the edit",
	    [NAME_CLASH] = "conflict: an update clashes with the edit source",
	    [NAME_CONFLICT] = "conflict: no version decides"};
	char buf[LOG_LINE_MAX], name_buf[NAME_TEXT_MAX];
	struct sbuf repaired;
	size_t i, t;

	for (i = 0; i < run->diff.count; i++) {
		const struct diff_name *name = &run->diff.names[i];
		struct name owner;

		/*
		 * The name was deleted between the transfers. No record has its
		 * owner, and diff_owner() would dereference NULL.
		 * Test: test_name_vanishes_between_the_transfers.
		 */
		if (name->records == NULL && name->metadata == NULL)
			continue;
		owner = diff_owner(name);
		sbuf_init(&repaired, buf, sizeof(buf));
		TARGETS_FOREACH (t, name->repair.targets)
			sbuf_addf(&repaired, "; repairing %s",
			    run->session->conf->targets[t].name);
		TARGETS_FOREACH (t, name->pinned)
			sbuf_addf(&repaired, "; pinned on %s",
			    run->session->conf->targets[t].name);
		log_debug("zone %.200s: %.400s: %s%s", run->zone,
		    name_text(&owner, name_buf), verdicts[name->verdict],
		    repaired.text);
	}
}

enum comparison
pass_compare(struct run *run)
{
	struct session *session = run->session;
	struct pass *pass = run->pass;
	size_t t;

	read_copies(run);
	report_unmarked(run);
	report_signing(run);
	/*
	 * The only current target is down, one is restored, and one is empty.
	 * The empty one must not start a fill from the outdated one.
	 * Test: test_outdated_copy_fills_no_other.
	 */
	if (!run->plan.is_comparable)
		return COMPARISON_IMPOSSIBLE;
	/*
	 * An empty target is half filled, and is then wiped again. Without a
	 * nonce its marker would look the same, so the fill would go on, and
	 * declare a copy current that lacks half the zone. Only a transfer that
	 * shows the nonce is safe to plan from.
	 * Test: test_fill_begins_with_a_nonce.
	 */
	if (begin_filling(run))
		return COMPARISON_OBSOLETE;
	if (run->diff.count > 0) {
		if (!change_log_init(&run->log, session)) {
			fail_targets(
			    session, session->targets, "out of memory");
			return COMPARISON_IMPOSSIBLE;
		}
		/*
		 * If a target is down, it may be the only holder of the hinted
		 * writes. This pass could not repair them, so the hints stay.
		 * Test: test_only_a_complete_pass_takes_over_hints.
		 */
		if (plan_is_complete(&run->plan))
			supersede_backlogs(run);
		/*
		 * An update had reached A, but not yet B, when they were
		 * transferred. Let it arrive, or we would repair it needlessly.
		 * Test: test_update_arrives_between_the_transfers.
		 */
		session_sleep(session, SETTLE_US);
		read_copies(run);
		/*
		 * Between the transfers, a target was restored, or another mux
		 * wrote a marker. The records of the second transfer would get
		 * their versions from the marker of the first.
		 * Test: test_pass, "starts over".
		 */
		if (!targets_is_empty(run->diff.changed_markers))
			return COMPARISON_OBSOLETE;
	}
	/*
	 * A target has refused its nonce, and has failed since it was
	 * classified. If it still counted as read, the pass would be complete,
	 * and would verify the others without it.
	 * Test: test_target_that_refuses_its_nonce_is_left_out.
	 */
	plan_classify(&run->plan, run->diff.markers, session->targets);
	/* The only current copy has failed in the second transfer. The outdated
	 * ones that remain must not repair each other. */
	if (!run->plan.is_comparable)
		return COMPARISON_IMPOSSIBLE;

	find_in_flight(run);
	run->plan.uninterrupted = find_uninterrupted(pass);
	plan_repairs(&run->plan, &run->diff);
	if (log_is_enabled(LEVEL_DEBUG))
		log_verdicts(run);
	TARGETS_FOREACH (t, plan_uninterrupted(&run->plan))
		pass->memory->uninterrupted_us[t] = pass->start_us;
	/*
	 * A repair can take minutes. If the state changed only at its end,
	 * queries could go to the stale target until then.
	 * Test: test_repair_is_shown_and_then_verified.
	 */
	TARGETS_FOREACH (t, session->targets) {
		if (run->plan.findings[t].has_persistent_miss)
			publish_behind(&run->publish, t);
	}
	pass->is_complete = plan_is_complete(&run->plan);
	return COMPARISON_PLANNED;
}
