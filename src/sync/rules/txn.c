/* SPDX-License-Identifier: ISC */
#include "sync/rules/txn.h"

#include <assert.h>

#include "lib/request/acl.h"

static const struct outcome no_result = {.class = OUTCOME_PENDING};

bool
txn_add_name(struct txn *txn, struct txn_name *name, const struct name *owner,
    struct stamp *stored)
{
	*name = (struct txn_name){.next = txn->names,
	    .may_delete = acl_allows_type(txn->req, owner, TYPE_ANY),
	    .stored = stored};
	txn->names = name;
	txn->nnames++;
	return metadata_hash(owner, &name->hash);
}

void
txn_add_record(const struct txn *txn, struct txn_name *name,
    enum msg_section section, const struct rr *rr)
{
	/* An RRset that is required by value, such as a DHCID, gets the version
	 * too, so it stays with the records it protects. */
	if (section == MSG_UPDATE)
		name->is_updated = true;
	else if (rr->class != CLASS_IN ||
		 !acl_allows_type(txn->req, &rr->owner, rr->type))
		return;
	if (!version_raise(&name->types, rr->type, 1))
		(void)version_raise(&name->types, TYPE_ANY, 1);
}

unsigned
txn_count_queries(const struct txn *txn)
{
	return 1 + txn->nnames;
}

unsigned
txn_count_requests(const struct txn *txn)
{
	bool has_dry_run = txn->req->msg.counts[MSG_PREREQ] > 0;

	return txn_count_queries(txn) + has_dry_run;
}

void
txn_begin_read(struct txn *txn)
{
	size_t t;

	txn->failed = txn->unparsed = TARGETS_EMPTY;
	txn->guards_failed = targets_without(txn->guards_failed, txn->suspects);
	txn->unchanged |= txn->suspects;
	TARGETS_FOREACH (t, targets_without(txn->req->targets, txn->suspects))
		txn->dry_runs[t] = no_result;
}

void
txn_build_query(const struct txn *txn, const struct txn_name *name,
    uint8_t *buf, struct request *query)
{
	struct name owner = metadata_owner(
	    &txn->req->msg.zone, name != NULL ? &name->hash : NULL);
	struct builder builder;

	builder_init(&builder, buf, OPCODE_QUERY, &owner,
	    name != NULL ? TYPE_CNAME : TYPE_TXT);
	(void)metadata_end_request(&builder, query);
}

/*
 * In an unmarked zone a wildcard may answer both queries (RFC 4592). So a
 * record that does not parse counts as absent here; the guard, to which
 * wildcards do not apply, fails if it really exists.
 */
void
txn_store_response(struct txn *txn, struct txn_name *name, size_t target,
    const uint8_t *response, size_t len)
{
	struct marker marker;
	struct stamp stamp;
	struct rr rr;
	enum msg_answer answer = msg_find_answer(response, len, &rr);
	bool exists = answer == MSG_ANSWER_FOUND, is_unchanged;

	if (answer == MSG_ANSWER_FAILED) {
		targets_add(&txn->failed, target);
		return;
	}
	if (name == NULL) {
		if (!exists || !metadata_parse_marker(rr.rdata, &marker))
			marker = (struct marker){.lineage = 0};
		is_unchanged = marker_equal(&marker, &txn->markers[target]);
		txn->markers[target] = marker;
	} else {
		if (!exists || !metadata_parse_stamp(rr.rdata, &stamp))
			stamp = (struct stamp){.count = 0};
		if (exists && stamp.count == 0)
			targets_add(&txn->unparsed, target);
		is_unchanged =
		    version_stamps_equal(&stamp, &name->stored[target]);
		name->stored[target] = stamp;
	}
	if (!is_unchanged)
		targets_remove(&txn->unchanged, target);
}

/* Sets txn->valid, txn->writable and txn->top. */
static void
classify_copies(struct txn *txn, target_set targets, target_set enabled,
    const struct marker *known)
{
	struct copies copies =
	    marker_classify(txn->markers, targets, enabled, known);
	size_t t;

	txn->valid = copies.current | copies.joining | copies.writable;
	TARGETS_FOREACH (t, txn->unparsed) {
		if (marker_exists(&txn->markers[t]))
			targets_remove(&txn->valid, t);
	}
	txn->writable = copies.writable & txn->valid;
	txn->top = copies.top;
}

/* The versions of a joining copy count, although it is no holder: it may have
 * lost only its marker, and have an update that the others are missing. */
void
txn_find_holders(struct txn *txn, target_set targets, target_set enabled,
    const struct marker *known)
{
	struct stamp held[CONF_TARGETS_MAX];
	struct txn_name *name;
	size_t t;

	assert(targets_contain_all(txn->req->targets, enabled));
	classify_copies(
	    txn, targets_without(targets, txn->failed), enabled, known);
	txn->missing = targets_without(enabled, txn->valid);
	txn->holders = txn->writable;
	txn->applied = txn->version != 0 && txn->req->msg.counts[MSG_UPDATE] > 0
			   ? txn->writable
			   : 0;
	for (name = txn->names; name != NULL; name = name->next) {
		TARGETS_FOREACH (t, txn->valid)
			held[t] = version_held(&name->stored[t],
			    txn->markers[t].synced, txn->top.purged);
		if (!version_max_stamps(held, txn->valid, &name->stamp))
			txn->holders = TARGETS_EMPTY;
		TARGETS_FOREACH (t, txn->writable) {
			if (!version_stamps_equal(&held[t], &name->stamp))
				targets_remove(&txn->holders, t);
			if (name->is_updated &&
			    (version_newest(&held[t]) != txn->version ||
				version_newest(&name->stamp) != txn->version))
				targets_remove(&txn->applied, t);
		}
	}
}

static bool
has_quorum(target_set targets, unsigned required)
{
	return targets_count(targets) >= required;
}

/* Returns whether a target is behind although no pass has found it so. */
static bool
is_unexpectedly_behind(const struct txn *txn, const struct txn_view *view)
{
	target_set not_holders = targets_without(txn->writable, txn->holders);

	return !targets_contain_all(view->behind, not_holders);
}

/*
 * Returns whether to send a deletion although there are too few holders. A
 * target that refuses a record stays behind until that record is deleted. The
 * client is confirmed only after a pass has repaired enough targets.
 */
static bool
deletion_unblocks_repair(const struct txn *txn, const struct txn_view *view)
{
	const struct update_forms *forms = &txn->req->forms;
	bool is_unconditional_deletion =
	    forms->prereqs == 0 && (forms->updates & UPDATE_ADD) == 0;

	return is_unconditional_deletion && txn->attempts == 0 &&
	       !targets_is_empty(txn->holders) &&
	       !is_unexpectedly_behind(txn, view);
}

static struct txn_step
step(enum txn_action action, target_set targets)
{
	return (struct txn_step){action, targets};
}

/* Returns the holder with the right to edit as a set, or the empty set unless
 * there is exactly one. */
static target_set
find_edit_source(const struct txn *txn)
{
	target_set entitled = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, txn->valid) {
		if (txn->markers[t].has_edit_right)
			targets_add(&entitled, t);
	}
	return targets_count(entitled) == 1 ? entitled & txn->holders : 0;
}

/* Returns the step for an update that has enough holders to be written. */
static struct txn_step
evaluate_dry_runs(const struct txn *txn, unsigned required)
{
	const struct outcome *results = txn->dry_runs;
	target_set cached = txn->guards_failed & txn->unchanged;
	target_set accepted = aggregate_in_class(
	    results, targets_without(txn->holders, cached), OUTCOME_APPLIED);
	target_set rejected = aggregate_in_class(results,
	    targets_without(txn->holders, cached), OUTCOME_PREREQUISITE);
	target_set failed =
	    aggregate_in_class(results, txn->holders, OUTCOME_REFUSED) |
	    aggregate_in_class(results, txn->holders, OUTCOME_FAILED);
	target_set source = find_edit_source(txn);
	bool is_disputed = !targets_is_empty(rejected) && accepted != 0;

	/* A dry run counts only if it is about the versions that were read.
	 * A restored PowerDNS, for one, still answers queries from its
	 * cache. */
	if (is_disputed && txn->suspects == 0)
		return step(TXN_READ, rejected | accepted);
	/* Only a later read tells a cache from a concurrent write. */
	if (targets_overlap(txn->suspects, txn->guards_failed))
		return step(TXN_READ, 0);
	if (targets_overlap(rejected, source))
		return step(TXN_REJECTED, source);
	if (!targets_is_empty(rejected) && !is_disputed)
		return step(TXN_REJECTED, rejected);
	/* One holder's RCODE would send an RFC 4703 client to its next step,
	 * which the other holder rejects, and so on without end. */
	if (is_disputed && !targets_overlap(accepted, source))
		return step(TXN_CONFLICT, 0);
	if (!targets_is_empty(failed) &&
	    !has_quorum(targets_without(txn->holders, failed), required))
		return step(TXN_AGGREGATE, 0);
	if (txn->attempts == TXN_ATTEMPTS_MAX)
		return step(TXN_CONTENDED, 0);
	return step(TXN_WRITE, targets_without(txn->holders, rejected));
}

/*
 * Rule 3 (Update). Test the prerequisites, and write to the holders. Fail if
 * the daemon remembers a higher version. If the holders disagree about the
 * prerequisites, the one with the right to edit decides. If there is none, the
 * update is refused.
 */
struct txn_step
txn_after_read(const struct txn *txn, const struct txn_view *view)
{
	assert(view->required > 0);
	assert(targets_contain_all(txn->writable, txn->holders));
	if (has_quorum(txn->applied, view->required))
		return step(TXN_CONFIRMED, 0);
	if (!has_quorum(txn->writable, view->required) || view->is_stale)
		return step(TXN_STALE, 0);

	if (!has_quorum(txn->holders, view->required)) {
		if (!deletion_unblocks_repair(txn, view))
			return step(TXN_WAIT, 0);
	} else if (view->may_wait && is_unexpectedly_behind(txn, view)) {
		/* Another mux's update may be in flight to that target. If it
		 * were left out, no guard there would stop that mux's next
		 * update from superseding this one. */
		return step(TXN_WAIT, 0);
	}
	return evaluate_dry_runs(txn, view->required);
}

struct txn_step
txn_after_write(const struct txn_results *results, unsigned required)
{
	target_set rejected = aggregate_in_class(
	    results->outcomes, results->sent, OUTCOME_PREREQUISITE);

	assert(required > 0);
	/* A guard may have failed, or a duplicate of this write may have been
	 * applied. The next read shows that, or else its dry run shows that the
	 * client's prerequisite has failed. */
	if (!targets_is_empty(rejected))
		return step(TXN_READ, 0);
	/* The others get it from a pass, and a later read shows that. */
	if (!has_quorum(results->sent, required))
		return step(TXN_READ, 0);
	if (has_quorum(results->applied, required))
		return step(TXN_CONFIRMED, 0);
	return step(TXN_AGGREGATE, 0);
}

/* Returns the version that the next one must exceed. */
static uint64_t
highest_seen(const struct txn *txn)
{
	uint64_t seen = version_max(txn->top.synced, txn->version);
	const struct txn_name *name;

	for (name = txn->names; name != NULL; name = name->next)
		seen = version_max(seen, version_newest(&name->stamp));
	return seen;
}

bool
txn_choose_version(struct txn *txn, uint64_t now_ms, uint32_t random)
{
	struct txn_name *name;
	size_t i;

	txn->attempts++;
	txn->version = version_next(now_ms, highest_seen(txn), random);
	for (name = txn->names; name != NULL; name = name->next) {
		for (i = 0; name->is_updated && i < name->types.count; i++) {
			if (!version_raise(&name->stamp, name->types.types[i],
				txn->version))
				(void)version_raise(
				    &name->stamp, TYPE_ANY, txn->version);
		}
		if (version_of(&name->stamp, TYPE_ANY) == txn->version &&
		    !name->may_delete)
			return false;
	}
	return true;
}

/* Encodes the records again, since the guards shift compression pointers. */
static void
copy_section(struct builder *builder, const struct request *req,
    enum msg_section section)
{
	struct rr rr;
	struct rd reader;
	unsigned i;

	rd_init(&reader, req->data, req->len);
	reader.pos = section == MSG_PREREQ ? req->msg.prereq_start
					   : req->msg.update_start;
	for (i = 0; i < req->msg.counts[section]; i++) {
		rr_read(&reader, &rr);
		builder_add(builder, section, &rr);
	}
}

/* Finishes a message that is counted, logged and transported as the client's.
 * Returns false if it is too large. */
static bool
end_client_request(
    const struct txn *txn, struct builder *builder, struct request *request)
{
	if (!metadata_end_request(builder, request))
		return false;
	request->id = txn->req->id;
	request->is_internal = false;
	request->is_tcp = txn->req->is_tcp;
	return true;
}

/* Adds the prerequisites that require what was read from a target. */
static void
add_guards(struct builder *builder, const struct txn *txn, size_t target,
    const struct marker *marker)
{
	const struct name *zone = &txn->req->msg.zone;
	const struct txn_name *name;

	metadata_add_marker(builder, MSG_PREREQ, zone, marker);
	for (name = txn->names; name != NULL; name = name->next)
		metadata_add_stamp(builder, MSG_PREREQ, zone, &name->hash,
		    &name->stored[target]);
}

bool
txn_build_dry_run(
    const struct txn *txn, size_t target, uint8_t *buf, struct request *dry_run)
{
	struct builder builder;

	builder_init(
	    &builder, buf, OPCODE_UPDATE, &txn->req->msg.zone, TYPE_SOA);
	if (targets_contain(txn->suspects, target))
		add_guards(&builder, txn, target, &txn->markers[target]);
	else
		copy_section(&builder, txn->req, MSG_PREREQ);
	if (!end_client_request(txn, &builder, dry_run))
		return false;
	dry_run->is_dry_run = true;
	return true;
}

void
txn_store_dry_run(struct txn *txn, size_t target, const struct outcome *outcome)
{
	/* A suspect's first result stands unless its guards fail. */
	if (!targets_contain(txn->suspects, target)) {
		txn->dry_runs[target] = *outcome;
	} else if (outcome->class == OUTCOME_PREREQUISITE) {
		txn->dry_runs[target] = no_result;
		targets_add(&txn->guards_failed, target);
	}
}

static bool
build_write(const struct txn *txn, size_t holder, const struct marker *marker,
    uint8_t *buf, struct request *update)
{
	const struct name *zone = &txn->req->msg.zone;
	const struct txn_name *name;
	struct builder builder;

	builder_init(&builder, buf, OPCODE_UPDATE, zone, TYPE_SOA);
	add_guards(&builder, txn, holder, marker);
	copy_section(&builder, txn->req, MSG_PREREQ);
	copy_section(&builder, txn->req, MSG_UPDATE);
	for (name = txn->names; name != NULL; name = name->next) {
		if (name->is_updated)
			metadata_add_stamp(&builder, MSG_UPDATE, zone,
			    &name->hash, &name->stamp);
	}
	return end_client_request(txn, &builder, update);
}

bool
txn_build_update(
    const struct txn *txn, size_t target, uint8_t *buf, struct request *update)
{
	return build_write(txn, target, &txn->markers[target], buf, update);
}

bool
txn_build_hint(const struct txn *txn, size_t holder, size_t target,
    bool is_edit_source, uint8_t *buf, struct request *update)
{
	struct marker marker = txn->markers[holder];

	/* A source that was not read most likely has the right to edit. */
	if (targets_contain(txn->valid, target))
		marker.has_edit_right = txn->markers[target].has_edit_right;
	else
		marker.has_edit_right = is_edit_source;
	return build_write(txn, holder, &marker, buf, update);
}

const char *
txn_action_text(enum txn_action action)
{
	static const char *const actions[] = {[TXN_READ] = "reading again",
	    [TXN_WAIT] = "waiting for a repair",
	    [TXN_WRITE] = "writing",
	    [TXN_CONFIRMED] = "confirmed",
	    [TXN_REJECTED] = "the prerequisites fail",
	    [TXN_CONFLICT] = "the holders disagree",
	    [TXN_AGGREGATE] = "too few targets accept it",
	    [TXN_STALE] = "too few targets are current",
	    [TXN_CONTENDED] = "its guards keep failing"};

	return actions[action];
}
