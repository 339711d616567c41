/* SPDX-License-Identifier: ISC */
#include "sync/pass.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/mono.h"
#include "base/siphash.h"
#include "dns/text.h"
#include "net/sock.h"
#include "request/audit.h"
#include "sync/merge.h"
#include "sync/repair.h"

#define SETTLE_US 50000 /* between the transfers, for updates in flight */
#define PURGE_US 500000 /* per target and pass */
#define DELETIONS_ALLOWED 100 /* unstamped names, or a tenth of the zone */
#define LOG_RETRY_US 5000
#define LOG_PART_LEN 700
#define REMEDY "run \"ddns-muxctl sync ZONE --from TARGET\""

/* What the comparison found on one target. Counts are names. */
struct finding {
	size_t behind, conflicts, deleted;
	size_t overdue; /* behind, and no update in flight can be the cause */
	const struct diff_name *sample; /* behind; the lowest hash */
	char reason[SYNC_REASON_SIZE];
};

struct run {
	struct pass *pass;
	struct session *session;
	uint64_t start_ms; /* Unix time */
	struct diff diff;
	struct marker top; /* top.purged is the floor */
	bool is_compared; /* the findings are valid */
	uint64_t oldest_missing;
	uint32_t unfilled; /* may be missing a version up to top.synced */
	struct finding findings[CONF_TARGETS_MAX];
	char zone[NAME_TEXT_MAX];
	char *text; /* RR_TEXT_MAX bytes */
	uint64_t audit_id; /* random; chosen for the first audited record */
	size_t naudited; /* records */
};

static void
fail_targets(struct session *s, uint32_t targets, const char *error)
{
	size_t t;

	TARGETS_FOREACH (t, targets & s->targets)
		session_fail(s, t, "%s", error);
}

static void
transfer(struct run *run)
{
	uint64_t start_us = mono_us();

	session_transfer(run->session, &run->diff);
	run->pass->transfer_us += mono_us() - start_us;
	fail_targets(run->session, run->diff.bad_markers,
	    "the _ddns-mux marker is malformed or from the future; " REMEDY);
}

/* Sets run->top, and leaves out the targets of an unrelated lineage. Returns
 * false if the remaining ones cannot repair each other. */
static bool
check_markers(struct run *run)
{
	const struct marker *markers = run->diff.markers;
	struct marker *known = &run->pass->known;
	struct session *s = run->session;
	bool is_related = version_join_markers(markers, s->targets, &run->top);
	uint32_t unrelated = 0;
	size_t t;

	if (is_related && s->targets == run->pass->targets) {
		*known = run->top;
		return true;
	}
	TARGETS_FOREACH (t, s->targets) {
		if (markers[t].purged != 0 &&
		    (known->purged != 0 ? markers[t].lineage != known->lineage
					: !is_related))
			unrelated |= target_bit(t);
	}
	fail_targets(s, unrelated,
	    "unrelated lineage: the zone was synced with other "
	    "servers; " REMEDY);
	(void)version_join_markers(markers, s->targets, &run->top);
	if (run->top.purged > known->purged)
		*known = run->top;
	/* Restored targets wait for one that has everything up to the floor. */
	return run->top.synced >= known->purged;
}

/* Notes that a target's marker is out of date. Fails the target if the previous
 * pass noted the same marker: its transfers do not follow its updates. */
static void
check_marker_progress(struct run *run, size_t t)
{
	const uint64_t key[2] = {0, 0};
	struct pass *p = run->pass;

	p->samples[t] = siphash(key, (const uint8_t *)&run->diff.markers[t],
	    sizeof(run->diff.markers[t]));
	if (p->samples[t] == p->previous_samples[t])
		fail_targets(run->session, target_bit(t),
		    "the _ddns-mux marker is stuck; see the server's log");
}

/* Returns whether the target accepted a new marker, and has not failed. */
static bool
write_marker(struct run *run, size_t t, const struct marker *new)
{
	bool ok = repair_marker(run->session, t, &run->diff.markers[t], new);

	if (targets_contain(run->session->targets, t))
		check_marker_progress(run, t);
	return ok && targets_contain(run->session->targets, t);
}

/*
 * Writes a nonce into the marker of each target that is new or was restored,
 * before it is repaired. If it is restored again meanwhile, the guards fail.
 * Returns whether there is such a target: it has to be transferred again.
 */
static bool
flag_restored(struct run *run)
{
	struct session *s = run->session;
	bool is_any = false;
	size_t t;

	TARGETS_FOREACH (t, s->targets) {
		const struct marker *old = &run->diff.markers[t];
		struct marker new = run->top;

		if (old->synced >= new.purged)
			continue;
		if (run->pass->status[t].state != SYNC_FAILED)
			run->pass->status[t].state = SYNC_BEHIND;
		if (old->purged >= new.purged)
			continue;
		new.synced = old->synced;
		new.nonce = (uint64_t)arc4random() + 1;
		if (write_marker(run, t, &new))
			log_notice("zone %s: target %s: %s, resynchronising",
			    run->zone, s->conf->targets[t].name,
			    old->synced == 0 ? "new or empty"
					     : "restored from a backup");
		is_any |= targets_contain(s->targets, t);
	}
	return is_any;
}

static const char *
owner_text(const struct diff_name *n, char text[NAME_TEXT_MAX])
{
	struct rr rr;

	diff_record_read(n->records != NULL ? n->records : n->metadata, &rr);
	return name_text(&rr.owner, text);
}

/* Of several conflicts the status names the same one in every pass. */
static void
note_conflict(struct finding *f, const struct diff_name *n, bool is_invalid)
{
	char owner[NAME_TEXT_MAX], reason[SYNC_REASON_SIZE];

	snprintf(reason, sizeof(reason), "%.140s %s; " REMEDY,
	    owner_text(n, owner),
	    is_invalid ? "has a stamp that is malformed or from the future"
		       : "differs without a newer version");
	if (f->conflicts++ == 0 || strcmp(reason, f->reason) < 0)
		memcpy(f->reason, reason, sizeof(reason));
}

/* Returns whether a version that a target lacks may still be on its way there:
 * it is within timeout_ms, and the target has not missed an update. */
static bool
may_be_in_flight(const struct run *run, size_t t, uint64_t version)
{
	uint64_t timeout_ms = run->session->conf->targets[t].timeout_ms;

	return sync_status_state(&run->pass->status[t]) == SYNC_IN_SYNC &&
	       version > VERSION_OF_MS(run->start_ms - timeout_ms);
}

static void
merge_names(struct run *run)
{
	uint32_t targets = run->session->targets;
	struct pass *p = run->pass;
	size_t i, t;

	for (i = 0; i < run->diff.count; i++) {
		struct diff_name *n = &run->diff.names[i];
		struct merge_result m =
		    merge_name(&run->diff, n, targets, run->top.purged);

		/* A stamp makes a conflict permanent, but a target that was not
		 * read may yet show that the newer version is legitimate. */
		if (targets != p->targets)
			n->behind &= ~m.conflicts;
		if (m.has_data_conflict)
			p->conflicts[p->nconflicts++] = n->hash;
		if (m.oldest_missing < run->oldest_missing)
			run->oldest_missing = m.oldest_missing;
		if (m.oldest_missing <= run->top.synced)
			run->unfilled |= n->behind | m.conflicts;
		TARGETS_FOREACH (t, m.conflicts | m.invalid)
			note_conflict(&run->findings[t], n,
			    targets_contain(m.invalid, t));
		TARGETS_FOREACH (t, n->behind) {
			struct finding *f = &run->findings[t];

			f->behind++;
			f->deleted += targets_contain(m.deleted, t);
			if (f->sample == NULL ||
			    memcmp(&n->hash, &f->sample->hash,
				sizeof(n->hash)) < 0)
				f->sample = n;
			if (may_be_in_flight(run, t, m.oldest_missing))
				continue;
			f->overdue++;
			if (n->is_persistent &&
			    p->status[t].state != SYNC_FAILED)
				p->status[t].state = SYNC_BEHIND;
		}
	}
}

/* Compares the targets and plans the repairs. Returns false if markers changed,
 * so that the pass has to start over. */
static bool
compare(struct run *run)
{
	struct session *s = run->session;
	struct pass *p = run->pass;

	transfer(run);
	if (!check_markers(run))
		return true;
	if (flag_restored(run))
		return false;
	if (run->diff.count > 0) {
		p->conflicts = calloc(run->diff.count, sizeof(*p->conflicts));
		run->text = malloc(RR_TEXT_MAX);
		if (p->conflicts == NULL || run->text == NULL) {
			fail_targets(s, s->targets, "out of memory");
			return true;
		}
		session_sleep(s, SETTLE_US);
		transfer(run);
		if (run->diff.changed_markers != 0)
			return false;
		if (!check_markers(run))
			return true;
		merge_names(run);
	}
	run->is_compared = true;
	p->is_complete = s->targets == p->targets;
	return true;
}

/* A repair can log faster than the log is read, so it lets the reader catch up.
 * It does not wait for a stalled reader, or when the worker is stopping. */
static void
wait_for_log(const struct session *s)
{
	while (log_is_congested() && s->usable != 0) {
		sock_poll(NULL, 0, mono_us() + LOG_RETRY_US);
		(void)log_flush();
	}
}

/* Logs a record in zone-file syntax, a long one in several lines. "=" in a
 * string becomes \061, so that the data cannot pass for an audit line. */
static void
log_removed(const struct repair *r, const struct rr *rr, bool is_certain)
{
	const char *event = is_certain ? "removed" : "possibly removed";
	struct run *run = r->arg;
	char buf[LOG_LINE_MAX];
	struct sbuf text, line;
	const char *c;
	size_t end;

	sbuf_init(&text, run->text, RR_TEXT_MAX);
	rr_add_text(&text, rr);
	for (c = text.text; *c != '\0'; event = "continued") {
		sbuf_init(&line, buf, sizeof(buf));
		sbuf_addf(&line, "zone %.200s: target %s: %s: ", run->zone,
		    r->session->conf->targets[r->target].name, event);
		end = line.len + LOG_PART_LEN;
		for (; *c != '\0' && line.len < end; c++) {
			if (*c == '=' && rr->type != TYPE_DHCID)
				sbuf_add(&line, "\\061");
			else
				sbuf_addf(&line, "%c", *c);
		}
		log_record(line.text);
	}
}

static void
audit_change(
    const struct repair *r, struct rr rr, bool is_added, bool is_certain)
{
	struct run *run = r->arg;
	struct audit a = {.client = "sync",
	    .zone = r->session->zone,
	    .conf = r->session->conf,
	    .scratch = run->text,
	    .emit = log_record};

	if (run->naudited == 0)
		arc4random_buf(&run->audit_id, sizeof(run->audit_id));
	snprintf(a.id, sizeof(a.id), "sync.%016llx",
	    (unsigned long long)run->audit_id);
	a.results[r->target] =
	    is_certain ? rcode_text(RCODE_NOERROR) : "no_response";
	rr.class = is_added ? CLASS_IN : CLASS_NONE;
	audit_record(&a, ++run->naudited, &rr);
}

static void
log_change(
    const struct repair *r, const struct rr *rr, bool is_added, bool is_certain)
{
	wait_for_log(r->session);
	if (!is_added)
		log_removed(r, rr, is_certain);
	if (r->session->conf->audit_log)
		audit_change(r, *rr, is_added, is_certain);
}

static void
publish_progress(const struct repair *r)
{
	const struct run *run = r->arg;

	run->pass->status[r->target].pending =
	    (uint32_t)(run->findings[r->target].behind - r->nwritten);
}

/* Fails a target that still needs the repair that the previous pass sent: the
 * server ignores it, or its transfers do not show it. */
static void
check_progress(struct run *run, size_t t)
{
	const struct diff_name *n = run->findings[t].sample;
	uint64_t key[2] = {version_newest(&n->stamp), 0};
	char owner[NAME_TEXT_MAX];

	run->pass->samples[t] =
	    siphash(key, n->hash.label, sizeof(n->hash.label));
	if (run->pass->samples[t] == run->pass->previous_samples[t])
		session_fail(run->session, t,
		    "%.150s still differs after a repair; see the server's log",
		    owner_text(n, owner));
}

static void
repair_target(struct run *run, size_t t)
{
	struct finding *f = &run->findings[t];
	struct repair r = {.session = run->session,
	    .diff = &run->diff,
	    .target = t,
	    .floor = run->top.purged,
	    .changed = log_change,
	    .progress = publish_progress,
	    .arg = run};

	publish_progress(&r);
	run->pass->status[t].missed_updates = 0;
	if (f->deleted > DELETIONS_ALLOWED &&
	    f->deleted > run->diff.nnames[t] / 10) {
		session_fail(run->session, t,
		    "the repair would delete %zu of %zu names; " REMEDY,
		    f->deleted, run->diff.nnames[t]);
		return;
	}
	repair_names(&r);
	f->behind -= r.noverlapped;
	publish_progress(&r);
	run->pass->status[t].repaired += r.nwritten;
	if (r.nwritten > 0)
		log_info("zone %s: target %s: %zu name%s repaired", run->zone,
		    run->session->conf->targets[t].name, r.nwritten,
		    r.nwritten == 1 ? "" : "s");
	if (!targets_contain(run->session->targets, t))
		return;
	if (r.is_obsolete)
		check_marker_progress(run, t);
	else if (r.nrefused > 0)
		session_fail(run->session, t, "%s", r.refusal);
	else if (f->sample != NULL)
		check_progress(run, t);
}

/* Gives each new or restored target that has been filled the marker of its
 * sources. That advances nothing, so it need not wait for the other targets. */
static void
unflag_filled(struct run *run)
{
	const struct marker *markers = run->diff.markers;
	size_t t;

	/* With the marker, its side of a conflict could win. */
	if (run->pass->nconflicts > 0)
		return;
	TARGETS_FOREACH (t, run->session->targets & ~run->unfilled) {
		if (markers[t].synced >= run->top.purged)
			continue;
		run->pass->needs_retry = true;
		(void)write_marker(run, t, &run->top);
	}
}

/* Advances the markers if no target is missing a version they would cover. If
 * they are up to date, purges the stamps that they make redundant. */
static void
checkpoint(struct run *run)
{
	const struct marker *markers = run->diff.markers;
	struct session *s = run->session;
	bool is_current = true;
	struct marker next;
	uint64_t random;
	size_t t;

	arc4random_buf(&random, sizeof(random));
	next = version_checkpoint(
	    markers, run->pass->targets, run->start_ms, random);
	if (!run->pass->is_complete || run->oldest_missing <= next.synced) {
		unflag_filled(run);
		return;
	}
	TARGETS_FOREACH (t, run->pass->targets) {
		if (version_markers_equal(&markers[t], &next))
			continue;
		is_current = false;
		run->pass->needs_retry = true;
		if (write_marker(run, t, &next))
			run->pass->known = next;
	}
	if (!is_current || run->diff.expiry > next.purged)
		return;
	TARGETS_FOREACH (t, s->targets) {
		struct repair r = {
		    .session = s, .diff = &run->diff, .target = t};

		repair_purge(&r, mono_us() + PURGE_US);
	}
}

/* Returns whether the targets were compared with all others, or at least with
 * one that has not missed anything since it was. */
static bool
is_conclusive(const struct run *run)
{
	size_t t;

	if (!run->is_compared || run->top.purged == 0)
		return false;
	TARGETS_FOREACH (t, run->session->targets) {
		enum sync_state state =
		    sync_status_state(&run->pass->status[t]);

		if (state == SYNC_IN_SYNC || state == SYNC_CONFLICT)
			return true;
	}
	return run->pass->is_complete;
}

static void
publish(struct run *run, size_t t, bool is_verified)
{
	const char *target = run->session->conf->targets[t].name;
	struct sync_status *status = &run->pass->status[t];
	const struct finding *f = &run->findings[t];
	const char *reason = f->reason;
	enum sync_state state = f->conflicts > 0 ? SYNC_CONFLICT : SYNC_IN_SYNC;

	if (!targets_contain(run->session->targets, t)) {
		state = SYNC_FAILED;
		reason = run->session->errors[t];
	} else if (f->behind > 0 ||
		   run->diff.markers[t].synced < run->pass->known.purged) {
		state = SYNC_BEHIND;
	} else if (!is_verified) {
		state = SYNC_UNVERIFIED;
	}
	run->pass->needs_retry |= state == SYNC_FAILED || f->behind > 0;
	/* Updates in flight leave the previous result standing. */
	if (state == SYNC_BEHIND && f->behind > 0 &&
	    f->overdue + f->conflicts == 0)
		return;

	if (reason[0] != '\0' &&
	    strncmp(reason, status->reason, sizeof(status->reason)) != 0)
		log_warn("zone %s: target %s: %s: %s", run->zone, target,
		    state == SYNC_FAILED ? "not in sync" : "conflict", reason);
	if (state == SYNC_IN_SYNC && status->state != SYNC_IN_SYNC)
		log_notice("zone %s: target %s: in sync", run->zone, target);
	strlcpy(status->reason, reason, sizeof(status->reason));
	status->conflicts = (uint32_t)f->conflicts;
	if (state == SYNC_IN_SYNC)
		status->verified_s = wall_s();
	status->state = state;
	status->pass_us = run->pass->start_us;
}

void
pass_run(struct pass *p)
{
	struct run run = {.pass = p,
	    .session = p->session,
	    .start_ms = wall_ms(),
	    .diff.expiry = p->known.purged,
	    .oldest_missing = UINT64_MAX};
	struct session *s = p->session;
	bool is_verified;
	size_t t;

	name_text(s->zone, run.zone);
	if (compare(&run)) {
		is_verified = is_conclusive(&run);
		TARGETS_FOREACH (t, run.is_compared ? s->targets : 0)
			repair_target(&run, t);
		if (run.is_compared)
			checkpoint(&run);
		/* A target that is down keeps its last result. */
		TARGETS_FOREACH (t, p->targets & s->usable) {
			if (targets_contain(s->targets, t) ||
			    s->errors[t][0] != '\0')
				publish(&run, t, is_verified);
		}
	} else {
		p->needs_retry = true;
	}
	TARGETS_FOREACH (t, p->targets)
		p->marker_sum +=
		    run.diff.markers[t].synced + run.diff.markers[t].purged;
	diff_free(&run.diff);
	free(run.text);
}
