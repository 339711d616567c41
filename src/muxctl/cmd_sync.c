/* SPDX-License-Identifier: ISC */
#include "muxctl/cmd_sync.h"

#include <stdlib.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/mono.h"
#include "lib/dns/text.h"
#include "lib/request/route.h"
#include "muxctl/ctl_client.h"
#include "muxctl/sync_audit.h"
#include "sync/io/repair.h"

#define ATTEMPTS 3 /* concurrent updates make guards fail */
#define SETTLE_US 1000000 /* maximum delay between transfers, if synced */

struct reconcile {
	const struct cmd_sync_options *options;
	struct session *session;
	struct name zone;
	struct name_hash hash; /* of options->name */
	uint32_t targets;
	size_t source;
	bool is_synced;
	bool is_json;
	uint64_t start_version; /* higher ones are newer than this command */
	size_t ncomparisons; /* before this one */

	/* Results of one comparison. */
	struct diff diff;
	struct marker marker; /* the valid one, or none */
	uint32_t wrong_markers; /* targets whose marker must be replaced */
	size_t nnames; /* names that differ or have invalid metadata */
	size_t nreverted; /* RRsets with a higher version than the source's */
	bool is_refused;
};

/* Keeps the source's lineage if it has one, or else that of another target. */
static void
plan_markers(struct reconcile *r)
{
	const struct marker *markers = r->diff.markers;
	size_t t;

	r->wrong_markers = r->diff.bad_markers;
	TARGETS_FOREACH (t, r->targets & ~r->wrong_markers) {
		if (marker_is_final(&markers[t]) &&
		    (t == r->source || !marker_is_final(&r->marker)))
			r->marker = markers[t];
	}
	r->marker.has_edit_right = false;
	TARGETS_FOREACH (t, r->targets) {
		if (marker_is_final(&markers[t]) &&
		    markers[t].lineage != r->marker.lineage)
			r->wrong_markers |= target_bit(t);
	}
}

/* Gives each RRset that differs a version above all that the targets hold. */
static void
plan_stamp(struct reconcile *r, struct diff_name *n, const struct stamp *stamps)
{
	bool fits = version_join_stamps(stamps, r->targets, &n->repair.stamp);
	uint64_t seen = r->marker.synced, version, highest;
	const struct diff_record *rrset;
	size_t t;

	TARGETS_FOREACH (t, r->targets)
		seen = version_max(seen, version_newest(&stamps[t]));
	version = version_next(wall_ms(), seen, arc4random());
	n->repair.targets = r->targets;
	for (rrset = n->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		if (diff_rrset_changes(rrset) == 0)
			continue;
		highest = version_of(&n->repair.stamp, rrset->type);
		fits &= version_raise(&n->repair.stamp, rrset->type, version);
		if (highest <= version_of(&stamps[r->source], rrset->type))
			continue;
		/* An update that is newer than this command is not undone. */
		if (highest > r->start_version)
			n->repair.targets = 0;
		else
			r->nreverted++;
	}
	if (!fits)
		(void)version_raise(&n->repair.stamp, TYPE_ANY, version);
}

/* Afterwards n->is_persistent means that the name is to be written. */
static void
plan_name(struct reconcile *r, struct diff_name *n)
{
	struct stamp stamps[CONF_TARGETS_MAX] = {0};
	struct diff_record *rrset;
	bool is_invalid = false;
	size_t t;

	/* With equal stamps, an update in flight cannot be the cause. */
	n->is_persistent |= r->is_synced && n->metadata != NULL &&
			    n->metadata->targets == r->targets;
	n->is_persistent &= r->options->name == NULL ||
			    memcmp(&n->hash, &r->hash, sizeof(r->hash)) == 0;
	if (!n->is_persistent)
		return;
	for (rrset = n->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		diff_copy_rrset(rrset, r->source, r->targets);
		n->repair.targets |= diff_rrset_changes(rrset);
	}
	TARGETS_FOREACH (t, r->is_synced ? r->targets : 0) {
		if (diff_stamp(&r->diff, n, t, &stamps[t]))
			continue;
		stamps[t].count = 0;
		is_invalid = true;
		for (rrset = n->metadata; rrset != NULL; rrset = rrset->next)
			rrset->wanted &= ~target_bit(t);
	}
	r->nnames += n->repair.targets != 0 || is_invalid;
	if (r->is_synced && n->repair.targets != 0) {
		plan_stamp(r, n, stamps);
		n->is_persistent = n->repair.targets != 0;
	}
}

/* Audits a change, and prints a removal. */
static void
report_change(
    const struct repair *w, const struct rr *rr, bool is_added, bool is_certain)
{
	struct rr change = *rr;

	change.class = is_added ? CLASS_IN : CLASS_NONE;
	sync_audit_record(w->session, w->target, &change, is_certain);
	if (is_added)
		return;
	printf("; %s: ", w->session->conf->targets[w->target].name);
	differences_print_rr(
	    is_certain ? "removed: " : "possibly removed: ", rr);
}

/* The cursor returns to the start, so that the next line overwrites this. */
static void
print_progress(const struct repair *w)
{
	const struct reconcile *r = w->arg;

	(void)fflush(stdout);
	if (isatty(STDERR_FILENO))
		fprintf(stderr, "%s: %zu of %zu names\r",
		    w->session->conf->targets[w->target].name, w->nwritten,
		    r->nnames);
}

/* Deletes a name's invalid metadata. The source's stamp is replaced instead:
 * without one, its records could lose against those of another target. */
static void
remove_invalid(struct reconcile *r, struct repair *w, struct diff_name *n)
{
	uint32_t bit = target_bit(w->target);
	struct diff_record *m;
	struct builder *b;
	struct rr rr;
	int rcode;

	for (m = n->metadata; m != NULL; m = m->next) {
		bool is_replaced = m->type == TYPE_CNAME &&
				   w->target == r->source &&
				   n->repair.targets != 0;

		if ((m->targets & ~m->wanted & bit) == 0)
			continue;
		b = session_request(r->session, OPCODE_UPDATE);
		diff_record_read(m, &rr);
		rr.ttl = 0;
		if (m->type == TYPE_CNAME)
			builder_add(b, MSG_PREREQ, &rr);
		rr.class = CLASS_ANY;
		rr.rdata.pos = rr.rdata.end;
		if (is_replaced)
			metadata_add_stamp(b, MSG_UPDATE, &r->zone, &n->hash,
			    &n->repair.stamp);
		else
			builder_add(b, MSG_UPDATE, &rr);
		rcode = session_exchange(r->session, w->target);
		if (rcode > RCODE_NOERROR && !metadata_is_guard_rcode(rcode))
			session_fail(r->session, w->target,
			    "cannot delete an invalid record below _ddns-mux "
			    "(%s); check the server's update policy",
			    rcode_text((unsigned)rcode));
		diff_record_read(m, &rr);
		if (rcode == RCODE_NOERROR || rcode == SESSION_FAILED)
			report_change(w, &rr, false, rcode == RCODE_NOERROR);
		if (rcode != RCODE_NOERROR)
			return;
		m->targets &= ~bit;
		if (is_replaced)
			n->repair.written |= bit;
	}
}

/* Returns whether the target accepted everything. A name that the source has
 * not accepted is withdrawn from the plan. */
static bool
write_target(struct reconcile *r, size_t target)
{
	struct repair w = {.session = r->session,
	    .diff = &r->diff,
	    .target = target,
	    .kind = r->is_synced ? REPAIR_RECORDS : REPAIR_PLAIN,
	    .changed = report_change,
	    .progress = print_progress,
	    .arg = r};
	struct diff_name *names = r->diff.names;
	bool is_complete = true;
	size_t i;

	for (i = 0; i < r->diff.count; i++) {
		if (names[i].is_persistent)
			remove_invalid(r, &w, &names[i]);
	}
	repair_names(&w);
	if (isatty(STDERR_FILENO))
		fputc('\n', stderr);
	differences_warn(r->session, target, w.refusal);
	r->is_refused |= w.nrefused > 0;
	for (i = 0; i < r->diff.count; i++) {
		if (!repair_is_pending(&names[i].repair, target))
			continue;
		is_complete = false;
		if (target == r->source) {
			names[i].repair.targets = 0;
			names[i].is_persistent = false;
		}
	}
	return is_complete;
}

static void
write_plan(struct reconcile *r)
{
	bool is_complete = !r->is_synced || write_target(r, r->source);
	size_t t;

	TARGETS_FOREACH (t, r->targets & ~target_bit(r->source))
		is_complete &= write_target(r, t);
	TARGETS_FOREACH (t, is_complete ? r->wrong_markers : 0) {
		bool is_invalid = targets_contain(r->diff.bad_markers, t);

		if (repair_marker(r->session, t,
			is_invalid ? NULL : &r->diff.markers[t], &r->marker))
			sync_audit_marker(r->session, t, &r->marker);
	}
}

/* Warns if the source is not a current copy of a synced zone. */
static void
warn_of_source(const struct reconcile *r)
{
	const char *name = r->session->conf->targets[r->source].name;
	const struct marker *own = &r->diff.markers[r->source];
	struct marker top;

	(void)marker_join(
	    r->diff.markers, r->targets & ~r->wrong_markers, &top);
	if (r->is_synced && !marker_covers(own, top.purged))
		printf("; warning: %s is %s: what it lacks would be deleted "
		       "everywhere\n",
		    name,
		    marker_is_unversioned(own)
			? "new, or has lost its bookkeeping records"
			: "restored from a backup");
	if (r->nreverted > 0)
		printf("; warning: %s is behind; "
		       "RRsets whose last update would be undone: %zu\n",
		    name, r->nreverted);
}

/* Prints the plan, and returns whether to apply it. */
static bool
confirm(const struct reconcile *r)
{
	const struct conf_target *targets = r->session->conf->targets;
	const struct diff_record *m;
	char line[80];
	struct rr rr;
	size_t i, t;

	differences_print(r->session, &r->diff, r->source);
	for (i = 0; i < r->diff.count; i++) {
		for (m = r->diff.names[i].metadata; m != NULL; m = m->next) {
			diff_record_read(m, &rr);
			if (m->wanted != m->targets)
				differences_print_rr("; invalid: ", &rr);
		}
	}
	TARGETS_FOREACH (t, r->wrong_markers)
		printf("; %s: its bookkeeping records are malformed, or come "
		       "from an unrelated set of name servers\n",
		    targets[t].name);
	printf("; names to change: %zu; %s has %zu\n", r->nnames,
	    targets[r->source].name, r->diff.nnames[r->source]);
	warn_of_source(r);
	if (fflush(stdout) != 0 || r->options->is_dry_run)
		return false;
	if (r->options->is_confirmed)
		return true;
	if (!isatty(STDIN_FILENO)) {
		(void)ctl_client_fail("nothing changed", "confirm with --yes");
		return false;
	}
	fputs("Apply these changes? [y/N] ", stderr);
	return fgets(line, sizeof(line), stdin) != NULL &&
	       (line[0] == 'y' || line[0] == 'Y');
}

/* Prints the result of a dry run as JSON, and returns status. */
static int
print_json(const struct reconcile *r, enum differences_status status)
{
	const struct conf_target *targets = r->session->conf->targets;
	struct json json = {.out = stdout};
	size_t t;

	json_begin_object(&json, NULL);
	json_string(&json, "source", targets[r->source].name);
	json_uint(&json, "names_to_change", r->nnames);
	json_uint(&json, "reverted_rrsets", r->nreverted);
	json_begin_array(&json, "wrong_markers");
	TARGETS_FOREACH (t, r->wrong_markers)
		json_string(&json, NULL, targets[t].name);
	json_end_array(&json);
	differences_print_json(
	    &json, "comparison", r->session, &r->diff, status);
	json_end_object(&json);
	return (int)status;
}

/* A version from the future that exists at the start is not a new update. */
static void
skip_future_versions(struct reconcile *r)
{
	uint64_t now = VERSION_OF_MS(wall_ms() + 1);
	size_t t;

	TARGETS_FOREACH (t, r->targets) {
		if (r->diff.newest[t] > now)
			r->start_version =
			    version_max(r->start_version, r->diff.newest[t]);
	}
}

/* Compares and writes once. Returns the exit status, or -1 to compare again. */
static int
attempt(struct reconcile *r, bool may_write)
{
	struct session *s = r->session;
	uint64_t settle_us = conf_max_timeout_us(s->conf);
	bool is_equal;
	size_t i;

	if (r->is_synced && settle_us > SETTLE_US)
		settle_us = SETTLE_US;
	if (differences_find(s, &r->diff, settle_us) == ZONE_FAILED)
		return r->is_json ? print_json(r, ZONE_FAILED) : ZONE_FAILED;
	if (r->ncomparisons == 0)
		skip_future_versions(r);
	if (r->is_synced)
		plan_markers(r);
	if (r->wrong_markers != 0 && r->options->name != NULL)
		return ctl_client_fail(
		    "the bookkeeping records are malformed, or come from an "
		    "unrelated set of name servers",
		    "sync the whole zone, without --name");
	for (i = 0; i < r->diff.count; i++)
		plan_name(r, &r->diff.names[i]);
	is_equal = r->nnames == 0 && r->wrong_markers == 0;
	if (r->is_json)
		return print_json(r, is_equal ? ZONE_EQUAL : ZONE_DIFFERENT);
	if (is_equal) {
		puts("; verified: no differences");
		return ZONE_EQUAL;
	}
	if (!may_write)
		(void)ctl_client_fail("differences remain",
		    "see \"ddns-muxctl compare\" and the servers' logs");
	if (!may_write || !confirm(r))
		return ZONE_DIFFERENT;
	write_plan(r);
	return r->is_refused || s->targets != r->targets ? ZONE_FAILED : -1;
}

/* Sets r->hash from --name. The owner of a stamp selects the stamp's name. */
static bool
parse_name(struct reconcile *r, const struct conf *conf)
{
	struct name name;

	if (!name_from_text(r->options->name, &name) ||
	    !name_is_subdomain(&name, &r->zone))
		return false;
	name_lower(&name);
	if (conf_is_sync_metadata(conf, &name) &&
	    metadata_parse_owner(&name, &r->zone, &r->hash))
		return true;
	return metadata_hash(&name, &r->hash);
}

int
cmd_sync_run(struct session *s, const char *zone,
    const struct cmd_sync_options *o, bool is_json)
{
	static const char verify[CONTROL_REQUEST_SIZE] = "verify";
	const struct conf_target *source = conf_find_target(s->conf, o->source);
	struct reconcile r = {.options = o,
	    .session = s,
	    .is_json = is_json,
	    .start_version = VERSION_OF_MS(wall_ms())};
	int status = -1;
	size_t i;

	if (!name_from_text(zone, &r.zone))
		return ctl_client_fail(zone, "invalid zone name");
	name_lower(&r.zone);
	if (source == NULL || !zone_set_covers(&source->zones, &r.zone))
		return ctl_client_fail(
		    o->source, "no such target for this zone");
	if (o->name != NULL && !parse_name(&r, s->conf))
		return ctl_client_fail(
		    o->name, "not a fully qualified name in the zone");
	r.source = (size_t)(source - s->conf->targets);
	r.targets = route_targets(s->conf, &r.zone);
	r.is_synced = conf_is_synced(s->conf, &r.zone);
	session_begin(s, &r.zone, r.targets);
	for (; status == -1; r.ncomparisons++) {
		struct reconcile fresh = r;

		status = attempt(&fresh, r.ncomparisons < ATTEMPTS);
		r.start_version = fresh.start_version;
		diff_free(&fresh.diff);
		if (r.is_synced && !o->is_dry_run)
			ctl_client_notify(s->conf->control_socket, verify);
	}
	TARGETS_FOREACH (i, r.targets)
		differences_warn(s, i, s->errors[i]);
	return status;
}
