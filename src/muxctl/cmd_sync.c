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
	target_set targets;
	size_t source;
	bool is_synced;
	bool is_json;
	uint64_t start_version; /* higher ones are newer than this command */
	size_t ncomparisons; /* before this one */

	/* Results of one comparison. */
	struct diff diff;
	struct marker marker; /* the valid one, or none */
	target_set wrong_markers; /* targets whose marker must be replaced */
	size_t nnames; /* names that differ or have invalid metadata */
	size_t nreverted; /* RRsets with a higher version than the source's */
	bool is_refused;
};

/* Keeps the source's lineage if it has one, or else that of another target. */
static void
plan_markers(struct reconcile *reconcile)
{
	const struct marker *markers = reconcile->diff.markers;
	size_t t;

	reconcile->wrong_markers = reconcile->diff.bad_markers;
	TARGETS_FOREACH (
	    t, targets_without(reconcile->targets, reconcile->wrong_markers)) {
		if (marker_is_final(&markers[t]) &&
		    (t == reconcile->source ||
			!marker_is_final(&reconcile->marker)))
			reconcile->marker = markers[t];
	}
	reconcile->marker.has_edit_right = false;
	TARGETS_FOREACH (t, reconcile->targets) {
		if (marker_is_final(&markers[t]) &&
		    markers[t].lineage != reconcile->marker.lineage)
			targets_add(&reconcile->wrong_markers, t);
	}
}

/* Gives each RRset that differs a version above all that the targets hold. */
static void
plan_stamp(struct reconcile *reconcile, struct diff_name *name,
    const struct stamp *stamps)
{
	bool fits =
	    version_max_stamps(stamps, reconcile->targets, &name->repair.stamp);
	uint64_t seen = reconcile->marker.synced, version, highest;
	const struct diff_record *rrset;
	size_t t;

	TARGETS_FOREACH (t, reconcile->targets)
		seen = version_max(seen, version_newest(&stamps[t]));
	version = version_next(wall_ms(), seen, arc4random());
	name->repair.targets = reconcile->targets;
	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		if (targets_is_empty(diff_rrset_changes(rrset)))
			continue;
		highest = version_of(&name->repair.stamp, rrset->type);
		fits &=
		    version_raise(&name->repair.stamp, rrset->type, version);
		if (highest <=
		    version_of(&stamps[reconcile->source], rrset->type))
			continue;
		/* An update that is newer than this command is not undone. */
		if (highest > reconcile->start_version)
			name->repair.targets = TARGETS_EMPTY;
		else
			reconcile->nreverted++;
	}
	if (!fits)
		(void)version_raise(&name->repair.stamp, TYPE_ANY, version);
}

/* Afterwards name->is_persistent means that the name is to be written. */
static void
plan_name(struct reconcile *reconcile, struct diff_name *name)
{
	struct stamp stamps[CONF_TARGETS_MAX] = {0};
	struct diff_record *rrset;
	bool is_invalid = false;
	size_t t;

	/* With equal stamps, an update in flight cannot be the cause. */
	name->is_persistent |= reconcile->is_synced && name->metadata != NULL &&
			       name->metadata->targets == reconcile->targets;
	name->is_persistent &=
	    reconcile->options->name == NULL ||
	    memcmp(&name->hash, &reconcile->hash, sizeof(reconcile->hash)) == 0;
	if (!name->is_persistent)
		return;
	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		diff_copy_rrset(rrset, reconcile->source, reconcile->targets);
		name->repair.targets |= diff_rrset_changes(rrset);
	}
	TARGETS_FOREACH (t, reconcile->is_synced ? reconcile->targets : 0) {
		if (diff_stamp(&reconcile->diff, name, t, &stamps[t]))
			continue;
		stamps[t].count = 0;
		is_invalid = true;
		for (rrset = name->metadata; rrset != NULL; rrset = rrset->next)
			targets_remove(&rrset->wanted, t);
	}
	reconcile->nnames +=
	    !targets_is_empty(name->repair.targets) || is_invalid;
	if (reconcile->is_synced && name->repair.targets != 0) {
		plan_stamp(reconcile, name, stamps);
		name->is_persistent = !targets_is_empty(name->repair.targets);
	}
}

/* Audits a change, and prints a removal. */
static void
report_change(const struct repair *repair, const struct rr *rr, bool is_added,
    bool is_certain)
{
	struct rr change = *rr;

	change.class = is_added ? CLASS_IN : CLASS_NONE;
	sync_audit_record(repair->session, repair->target, &change, is_certain);
	if (is_added)
		return;
	printf("; %s: ", repair->session->conf->targets[repair->target].name);
	differences_print_rr(
	    is_certain ? "removed: " : "possibly removed: ", rr);
}

/* The cursor returns to the start, so that the next line overwrites this. */
static void
print_progress(const struct repair *repair)
{
	const struct reconcile *reconcile = repair->arg;

	(void)fflush(stdout);
	if (isatty(STDERR_FILENO))
		fprintf(stderr, "%s: %zu of %zu names\r",
		    repair->session->conf->targets[repair->target].name,
		    repair->nwritten, reconcile->nnames);
}

/* Deletes a name's invalid metadata. The source's stamp is replaced instead:
 * without one, its records could lose against those of another target. */
static void
remove_invalid(
    struct reconcile *reconcile, struct repair *repair, struct diff_name *name)
{
	target_set bit = targets_only(repair->target);
	struct diff_record *record;
	struct builder *builder;
	struct rr rr;
	int rcode;

	for (record = name->metadata; record != NULL; record = record->next) {
		bool is_replaced = record->type == TYPE_CNAME &&
				   repair->target == reconcile->source &&
				   !targets_is_empty(name->repair.targets);

		if ((record->targets & ~record->wanted & bit) == 0)
			continue;
		builder = session_request(reconcile->session, OPCODE_UPDATE);
		diff_record_read(record, &rr);
		rr.ttl = 0;
		if (record->type == TYPE_CNAME)
			builder_add(builder, MSG_PREREQ, &rr);
		rr.class = CLASS_ANY;
		rr.rdata.pos = rr.rdata.end;
		if (is_replaced)
			metadata_add_stamp(builder, MSG_UPDATE,
			    &reconcile->zone, &name->hash, &name->repair.stamp);
		else
			builder_add(builder, MSG_UPDATE, &rr);
		rcode = session_exchange(reconcile->session, repair->target);
		if (rcode > RCODE_NOERROR && !metadata_is_guard_rcode(rcode))
			session_fail(reconcile->session, repair->target,
			    "cannot delete an invalid record below _ddns-mux "
			    "(%s); check the server's update policy",
			    rcode_text((unsigned)rcode));
		diff_record_read(record, &rr);
		if (rcode == RCODE_NOERROR || rcode == SESSION_FAILED)
			report_change(
			    repair, &rr, false, rcode == RCODE_NOERROR);
		if (rcode != RCODE_NOERROR)
			return;
		record->targets = targets_without(record->targets, bit);
		if (is_replaced)
			name->repair.written |= bit;
	}
}

/* Returns whether the target accepted everything. A name that the source has
 * not accepted is withdrawn from the plan. */
static bool
write_target(struct reconcile *reconcile, size_t target)
{
	struct repair repair = {.session = reconcile->session,
	    .diff = &reconcile->diff,
	    .target = target,
	    .kind = reconcile->is_synced ? REPAIR_RECORDS : REPAIR_PLAIN,
	    .changed = report_change,
	    .progress = print_progress,
	    .arg = reconcile};
	struct diff_name *names = reconcile->diff.names;
	bool is_complete = true;
	size_t i;

	for (i = 0; i < reconcile->diff.count; i++) {
		if (names[i].is_persistent)
			remove_invalid(reconcile, &repair, &names[i]);
	}
	repair_names(&repair);
	if (isatty(STDERR_FILENO))
		fputc('\n', stderr);
	differences_warn(reconcile->session, target, repair.refusal);
	reconcile->is_refused |= repair.nrefused > 0;
	for (i = 0; i < reconcile->diff.count; i++) {
		if (!repair_is_pending(&names[i].repair, target))
			continue;
		is_complete = false;
		if (target == reconcile->source) {
			names[i].repair.targets = TARGETS_EMPTY;
			names[i].is_persistent = false;
		}
	}
	return is_complete;
}

static void
write_plan(struct reconcile *reconcile)
{
	bool is_complete =
	    !reconcile->is_synced || write_target(reconcile, reconcile->source);
	size_t t;

	TARGETS_FOREACH (t, targets_without(reconcile->targets,
				targets_only(reconcile->source)))
		is_complete &= write_target(reconcile, t);
	TARGETS_FOREACH (t, is_complete ? reconcile->wrong_markers : 0) {
		bool is_invalid =
		    targets_contain(reconcile->diff.bad_markers, t);

		if (repair_marker(reconcile->session, t,
			is_invalid ? NULL : &reconcile->diff.markers[t],
			&reconcile->marker))
			sync_audit_marker(
			    reconcile->session, t, &reconcile->marker);
	}
}

/* Warns if the source is not a current copy of a synced zone. */
static void
warn_of_source(const struct reconcile *reconcile)
{
	const char *name =
	    reconcile->session->conf->targets[reconcile->source].name;
	const struct marker *own = &reconcile->diff.markers[reconcile->source];
	struct marker top;

	(void)marker_max(reconcile->diff.markers,
	    targets_without(reconcile->targets, reconcile->wrong_markers),
	    &top);
	if (reconcile->is_synced && !marker_covers(own, top.purged))
		printf("; warning: %s is %s: what it lacks would be deleted "
		       "everywhere\n",
		    name,
		    marker_is_unversioned(own)
			? "new, or has lost its bookkeeping records"
			: "restored from a backup");
	if (reconcile->nreverted > 0)
		printf("; warning: %s is behind; "
		       "RRsets whose last update would be undone: %zu\n",
		    name, reconcile->nreverted);
}

/* Prints the plan, and returns whether to apply it. */
static bool
confirm(const struct reconcile *reconcile)
{
	const struct conf_target *targets = reconcile->session->conf->targets;
	const struct diff_record *record;
	char line[80];
	struct rr rr;
	size_t i, t;

	differences_print(
	    reconcile->session, &reconcile->diff, reconcile->source);
	for (i = 0; i < reconcile->diff.count; i++) {
		for (record = reconcile->diff.names[i].metadata; record != NULL;
		     record = record->next) {
			diff_record_read(record, &rr);
			if (record->wanted != record->targets)
				differences_print_rr("; invalid: ", &rr);
		}
	}
	TARGETS_FOREACH (t, reconcile->wrong_markers)
		printf("; %s: its bookkeeping records are malformed, or come "
		       "from an unrelated set of name servers\n",
		    targets[t].name);
	printf("; names to change: %zu; %s has %zu\n", reconcile->nnames,
	    targets[reconcile->source].name,
	    reconcile->diff.nnames[reconcile->source]);
	warn_of_source(reconcile);
	if (fflush(stdout) != 0 || reconcile->options->is_dry_run)
		return false;
	if (reconcile->options->is_confirmed)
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
print_json(const struct reconcile *reconcile, enum differences_status status)
{
	const struct conf_target *targets = reconcile->session->conf->targets;
	struct json json = {.out = stdout};
	size_t t;

	json_begin_object(&json, NULL);
	json_string(&json, "source", targets[reconcile->source].name);
	json_uint(&json, "names_to_change", reconcile->nnames);
	json_uint(&json, "reverted_rrsets", reconcile->nreverted);
	json_begin_array(&json, "wrong_markers");
	TARGETS_FOREACH (t, reconcile->wrong_markers)
		json_string(&json, NULL, targets[t].name);
	json_end_array(&json);
	differences_print_json(
	    &json, "comparison", reconcile->session, &reconcile->diff, status);
	json_end_object(&json);
	return (int)status;
}

/* A version from the future that exists at the start is not a new update. */
static void
skip_future_versions(struct reconcile *reconcile)
{
	uint64_t now = VERSION_OF_MS(wall_ms() + 1);
	size_t t;

	TARGETS_FOREACH (t, reconcile->targets) {
		if (reconcile->diff.newest[t] > now)
			reconcile->start_version =
			    version_max(reconcile->start_version,
				reconcile->diff.newest[t]);
	}
}

/* Compares and writes once. Returns the exit status, or -1 to compare again. */
static int
attempt(struct reconcile *reconcile, bool may_write)
{
	struct session *session = reconcile->session;
	uint64_t settle_us = conf_max_timeout_us(session->conf);
	bool is_equal;
	size_t i;

	if (reconcile->is_synced && settle_us > SETTLE_US)
		settle_us = SETTLE_US;
	if (differences_find(session, &reconcile->diff, settle_us) ==
	    ZONE_FAILED)
		return reconcile->is_json ? print_json(reconcile, ZONE_FAILED)
					  : ZONE_FAILED;
	if (reconcile->ncomparisons == 0)
		skip_future_versions(reconcile);
	if (reconcile->is_synced)
		plan_markers(reconcile);
	if (!targets_is_empty(reconcile->wrong_markers) &&
	    reconcile->options->name != NULL)
		return ctl_client_fail(
		    "the bookkeeping records are malformed, or come from an "
		    "unrelated set of name servers",
		    "sync the whole zone, without --name");
	for (i = 0; i < reconcile->diff.count; i++)
		plan_name(reconcile, &reconcile->diff.names[i]);
	is_equal = reconcile->nnames == 0 && reconcile->wrong_markers == 0;
	if (reconcile->is_json)
		return print_json(
		    reconcile, is_equal ? ZONE_EQUAL : ZONE_DIFFERENT);
	if (is_equal) {
		puts("; verified: no differences");
		return ZONE_EQUAL;
	}
	if (!may_write)
		(void)ctl_client_fail("differences remain",
		    "see \"ddns-muxctl compare\" and the servers' logs");
	if (!may_write || !confirm(reconcile))
		return ZONE_DIFFERENT;
	write_plan(reconcile);
	return reconcile->is_refused || session->targets != reconcile->targets
		   ? ZONE_FAILED
		   : -1;
}

/* Sets reconcile->hash from --name. The owner of a stamp selects the stamp's
 * name. */
static bool
parse_name(struct reconcile *reconcile, const struct conf *conf)
{
	struct name name;

	if (!name_from_text(reconcile->options->name, &name) ||
	    !name_is_subdomain(&name, &reconcile->zone))
		return false;
	name_lower(&name);
	if (conf_is_sync_metadata(conf, &name) &&
	    metadata_parse_owner(&name, &reconcile->zone, &reconcile->hash))
		return true;
	return metadata_hash(&name, &reconcile->hash);
}

int
cmd_sync_run(struct session *session, const char *zone,
    const struct cmd_sync_options *options, bool is_json)
{
	static const char verify[CONTROL_REQUEST_SIZE] = "verify";
	const struct conf_target *source =
	    conf_find_target(session->conf, options->source);
	struct reconcile reconcile = {.options = options,
	    .session = session,
	    .is_json = is_json,
	    .start_version = VERSION_OF_MS(wall_ms())};
	int status = -1;
	size_t i;

	if (!name_from_text(zone, &reconcile.zone))
		return ctl_client_fail(zone, "invalid zone name");
	name_lower(&reconcile.zone);
	if (source == NULL || !zone_set_covers(&source->zones, &reconcile.zone))
		return ctl_client_fail(
		    options->source, "no such target for this zone");
	if (options->name != NULL && !parse_name(&reconcile, session->conf))
		return ctl_client_fail(
		    options->name, "not a fully qualified name in the zone");
	reconcile.source = (size_t)(source - session->conf->targets);
	reconcile.targets = route_targets(session->conf, &reconcile.zone);
	reconcile.is_synced = conf_is_synced(session->conf, &reconcile.zone);
	session_begin(session, &reconcile.zone, reconcile.targets);
	for (; status == -1; reconcile.ncomparisons++) {
		struct reconcile fresh = reconcile;

		status = attempt(&fresh, reconcile.ncomparisons < ATTEMPTS);
		reconcile.start_version = fresh.start_version;
		diff_free(&fresh.diff);
		if (reconcile.is_synced && !options->is_dry_run)
			ctl_client_notify(
			    session->conf->control_socket, verify);
	}
	TARGETS_FOREACH (i, reconcile.targets)
		differences_warn(session, i, session->errors[i]);
	return status;
}
