/* SPDX-License-Identifier: ISC */
#include "sync/rules/txn.h"

#include <assert.h>

#include "lib/request/acl.h"

static const struct outcome no_result = {.class = OUTCOME_PENDING};

bool
txn_add_name(struct txn *x, struct txn_name *n, const struct name *owner,
    struct stamp *stored)
{
	*n = (struct txn_name){.next = x->names,
	    .may_delete = acl_allows_type(x->req, owner, TYPE_ANY),
	    .stored = stored};
	x->names = n;
	x->nnames++;
	return metadata_hash(owner, &n->hash);
}

void
txn_add_record(const struct txn *x, struct txn_name *n,
    enum msg_section section, const struct rr *rr)
{
	/* An RRset that is required by value, such as a DHCID, gets the version
	 * too, so it stays with the records it protects. */
	if (section == MSG_UPDATE)
		n->is_updated = true;
	else if (rr->class != CLASS_IN ||
		 !acl_allows_type(x->req, &rr->owner, rr->type))
		return;
	if (!version_raise(&n->types, rr->type, 1))
		(void)version_raise(&n->types, TYPE_ANY, 1);
}

unsigned
txn_count_queries(const struct txn *x)
{
	return 1 + x->nnames;
}

unsigned
txn_count_requests(const struct txn *x)
{
	bool has_dry_run = x->req->msg.counts[MSG_PREREQ] > 0;

	return txn_count_queries(x) + has_dry_run;
}

void
txn_begin_read(struct txn *x)
{
	size_t t;

	x->failed = x->unparsed = 0;
	x->guards_failed &= ~x->suspects;
	x->unchanged |= x->suspects;
	TARGETS_FOREACH (t, x->req->targets & ~x->suspects)
		x->dry_runs[t] = no_result;
}

void
txn_build_query(const struct txn *x, const struct txn_name *n, uint8_t *buf,
    struct request *query)
{
	struct name owner =
	    metadata_owner(&x->req->msg.zone, n != NULL ? &n->hash : NULL);
	struct builder b;

	builder_init(
	    &b, buf, OPCODE_QUERY, &owner, n != NULL ? TYPE_CNAME : TYPE_TXT);
	(void)metadata_end_request(&b, query);
}

/*
 * In an unmarked zone a wildcard may answer both queries (RFC 4592). So a
 * record that does not parse counts as absent here; the guard, to which
 * wildcards do not apply, fails if it really exists.
 */
void
txn_store_response(struct txn *x, struct txn_name *n, size_t target,
    const uint8_t *response, size_t len)
{
	struct marker marker;
	struct stamp stamp;
	struct rr rr;
	enum msg_answer answer = msg_find_answer(response, len, &rr);
	bool exists = answer == MSG_ANSWER_FOUND, is_unchanged;

	if (answer == MSG_ANSWER_FAILED) {
		x->failed |= target_bit(target);
		return;
	}
	if (n == NULL) {
		if (!exists || !metadata_parse_marker(rr.rdata, &marker))
			marker = (struct marker){.lineage = 0};
		is_unchanged = marker_equal(&marker, &x->markers[target]);
		x->markers[target] = marker;
	} else {
		if (!exists || !metadata_parse_stamp(rr.rdata, &stamp))
			stamp = (struct stamp){.count = 0};
		if (exists && stamp.count == 0)
			x->unparsed |= target_bit(target);
		is_unchanged = version_stamps_equal(&stamp, &n->stored[target]);
		n->stored[target] = stamp;
	}
	if (!is_unchanged)
		x->unchanged &= ~target_bit(target);
}

/* Sets x->valid, x->writable and x->top. */
static void
classify_copies(struct txn *x, uint32_t targets, uint32_t enabled,
    const struct marker *known)
{
	struct copies c = marker_classify(x->markers, targets, enabled, known);
	size_t t;

	x->valid = c.current | c.joining | c.writable;
	TARGETS_FOREACH (t, x->unparsed) {
		if (marker_exists(&x->markers[t]))
			x->valid &= ~target_bit(t);
	}
	x->writable = c.writable & x->valid;
	x->top = c.top;
}

/* The versions of a joining copy count, although it is no holder: it may have
 * lost only its marker, and have an update that the others are missing. */
void
txn_find_holders(struct txn *x, uint32_t targets, uint32_t enabled,
    const struct marker *known)
{
	struct stamp held[CONF_TARGETS_MAX];
	struct txn_name *n;
	size_t t;

	assert((enabled & ~x->req->targets) == 0);
	classify_copies(x, targets & ~x->failed, enabled, known);
	x->missing = enabled & ~x->valid;
	x->holders = x->writable;
	x->applied = x->version != 0 && x->req->msg.counts[MSG_UPDATE] > 0
			 ? x->writable
			 : 0;
	for (n = x->names; n != NULL; n = n->next) {
		TARGETS_FOREACH (t, x->valid)
			held[t] = version_held(
			    &n->stored[t], x->markers[t].synced, x->top.purged);
		if (!version_join_stamps(held, x->valid, &n->stamp))
			x->holders = 0;
		TARGETS_FOREACH (t, x->writable) {
			if (!version_stamps_equal(&held[t], &n->stamp))
				x->holders &= ~target_bit(t);
			if (n->is_updated &&
			    (version_newest(&held[t]) != x->version ||
				version_newest(&n->stamp) != x->version))
				x->applied &= ~target_bit(t);
		}
	}
}

static bool
has_quorum(uint32_t targets, unsigned required)
{
	return targets_count(targets) >= required;
}

/* Returns whether a target is behind although no pass has found it so. */
static bool
is_unexpectedly_behind(const struct txn *x, const struct txn_view *view)
{
	uint32_t not_holders = x->writable & ~x->holders;

	return (not_holders & ~view->behind) != 0;
}

/*
 * Returns whether to send a deletion although there are too few holders. A
 * target that refuses a record stays behind until that record is deleted. The
 * client is confirmed only after a pass has repaired enough targets.
 */
static bool
deletion_unblocks_repair(const struct txn *x, const struct txn_view *view)
{
	const struct update_forms *forms = &x->req->forms;
	bool is_unconditional_deletion =
	    forms->prereqs == 0 && (forms->updates & UPDATE_ADD) == 0;

	return is_unconditional_deletion && x->attempts == 0 &&
	       x->holders != 0 && !is_unexpectedly_behind(x, view);
}

static struct txn_step
step(enum txn_action action, uint32_t targets)
{
	return (struct txn_step){action, targets};
}

/* Returns the holder with the right to edit as a set, or the empty set unless
 * there is exactly one. */
static uint32_t
find_edit_source(const struct txn *x)
{
	uint32_t entitled = 0;
	size_t t;

	TARGETS_FOREACH (t, x->valid) {
		if (x->markers[t].has_edit_right)
			entitled |= target_bit(t);
	}
	return targets_count(entitled) == 1 ? entitled & x->holders : 0;
}

/* Returns the step for an update that has enough holders to be written. */
static struct txn_step
evaluate_dry_runs(const struct txn *x, unsigned required)
{
	const struct outcome *results = x->dry_runs;
	uint32_t cached = x->guards_failed & x->unchanged;
	uint32_t accepted =
	    aggregate_in_class(results, x->holders & ~cached, OUTCOME_APPLIED);
	uint32_t rejected = aggregate_in_class(
	    results, x->holders & ~cached, OUTCOME_PREREQUISITE);
	uint32_t failed =
	    aggregate_in_class(results, x->holders, OUTCOME_REFUSED) |
	    aggregate_in_class(results, x->holders, OUTCOME_FAILED);
	uint32_t source = find_edit_source(x);
	bool is_disputed = rejected != 0 && accepted != 0;

	/* A dry run counts only if it is about the versions that were read.
	 * A restored PowerDNS, for one, still answers queries from its cache.
	 */
	if (is_disputed && x->suspects == 0)
		return step(TXN_READ, rejected | accepted);
	/* Only a later read tells a cache from a concurrent write. */
	if ((x->suspects & x->guards_failed) != 0)
		return step(TXN_READ, 0);
	if ((rejected & source) != 0)
		return step(TXN_REJECTED, source);
	if (rejected != 0 && !is_disputed)
		return step(TXN_REJECTED, rejected);
	/* One holder's RCODE would send an RFC 4703 client to its next step,
	 * which the other holder rejects, and so on without end. */
	if (is_disputed && (accepted & source) == 0)
		return step(TXN_CONFLICT, 0);
	if (failed != 0 && !has_quorum(x->holders & ~failed, required))
		return step(TXN_AGGREGATE, 0);
	if (x->attempts == TXN_ATTEMPTS_MAX)
		return step(TXN_CONTENDED, 0);
	return step(TXN_WRITE, x->holders & ~rejected);
}

/*
 * Rule 3 (Update). Test the prerequisites, and write to the holders. Fail if
 * the daemon remembers a higher version. If the holders disagree about the
 * prerequisites, the one with the right to edit decides. If there is none, the
 * update is refused.
 */
struct txn_step
txn_after_read(const struct txn *x, const struct txn_view *view)
{
	assert(view->required > 0);
	assert((x->holders & ~x->writable) == 0);
	if (has_quorum(x->applied, view->required))
		return step(TXN_CONFIRMED, 0);
	if (!has_quorum(x->writable, view->required) || view->is_stale)
		return step(TXN_STALE, 0);

	if (!has_quorum(x->holders, view->required)) {
		if (!deletion_unblocks_repair(x, view))
			return step(TXN_WAIT, 0);
	} else if (view->may_wait && is_unexpectedly_behind(x, view)) {
		/* Another mux's update may be in flight to that target. If it
		 * were left out, no guard there would stop that mux's next
		 * update from superseding this one. */
		return step(TXN_WAIT, 0);
	}
	return evaluate_dry_runs(x, view->required);
}

struct txn_step
txn_after_write(const struct txn_results *results, unsigned required)
{
	uint32_t rejected = aggregate_in_class(
	    results->outcomes, results->sent, OUTCOME_PREREQUISITE);

	assert(required > 0);
	/* A guard may have failed, or a duplicate of this write may have been
	 * applied. The next read shows that, or else its dry run shows that the
	 * client's prerequisite has failed. */
	if (rejected != 0)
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
highest_seen(const struct txn *x)
{
	uint64_t seen = version_max(x->top.synced, x->version);
	const struct txn_name *n;

	for (n = x->names; n != NULL; n = n->next)
		seen = version_max(seen, version_newest(&n->stamp));
	return seen;
}

bool
txn_choose_version(struct txn *x, uint64_t now_ms, uint32_t random)
{
	struct txn_name *n;
	size_t i;

	x->attempts++;
	x->version = version_next(now_ms, highest_seen(x), random);
	for (n = x->names; n != NULL; n = n->next) {
		for (i = 0; n->is_updated && i < n->types.count; i++) {
			if (!version_raise(
				&n->stamp, n->types.types[i], x->version))
				(void)version_raise(
				    &n->stamp, TYPE_ANY, x->version);
		}
		if (version_of(&n->stamp, TYPE_ANY) == x->version &&
		    !n->may_delete)
			return false;
	}
	return true;
}

/* Encodes the records again, since the guards shift compression pointers. */
static void
copy_section(
    struct builder *b, const struct request *req, enum msg_section section)
{
	struct rr rr;
	struct rd r;
	unsigned i;

	rd_init(&r, req->data, req->len);
	r.pos = section == MSG_PREREQ ? req->msg.prereq_start
				      : req->msg.update_start;
	for (i = 0; i < req->msg.counts[section]; i++) {
		rr_read(&r, &rr);
		builder_add(b, section, &rr);
	}
}

/* Finishes a message that is counted, logged and transported as the client's.
 * Returns false if it is too large. */
static bool
end_client_request(
    const struct txn *x, struct builder *b, struct request *request)
{
	if (!metadata_end_request(b, request))
		return false;
	request->id = x->req->id;
	request->is_internal = false;
	request->is_tcp = x->req->is_tcp;
	return true;
}

/* Adds the prerequisites that require what was read from a target. */
static void
add_guards(struct builder *b, const struct txn *x, size_t target,
    const struct marker *marker)
{
	const struct name *zone = &x->req->msg.zone;
	const struct txn_name *n;

	metadata_add_marker(b, MSG_PREREQ, zone, marker);
	for (n = x->names; n != NULL; n = n->next)
		metadata_add_stamp(
		    b, MSG_PREREQ, zone, &n->hash, &n->stored[target]);
}

bool
txn_build_dry_run(
    const struct txn *x, size_t target, uint8_t *buf, struct request *dry_run)
{
	struct builder b;

	builder_init(&b, buf, OPCODE_UPDATE, &x->req->msg.zone, TYPE_SOA);
	if (targets_contain(x->suspects, target))
		add_guards(&b, x, target, &x->markers[target]);
	else
		copy_section(&b, x->req, MSG_PREREQ);
	if (!end_client_request(x, &b, dry_run))
		return false;
	dry_run->is_dry_run = true;
	return true;
}

void
txn_store_dry_run(struct txn *x, size_t target, const struct outcome *outcome)
{
	/* A suspect's first result stands unless its guards fail. */
	if (!targets_contain(x->suspects, target)) {
		x->dry_runs[target] = *outcome;
	} else if (outcome->class == OUTCOME_PREREQUISITE) {
		x->dry_runs[target] = no_result;
		x->guards_failed |= target_bit(target);
	}
}

static bool
build_write(const struct txn *x, size_t holder, const struct marker *marker,
    uint8_t *buf, struct request *update)
{
	const struct name *zone = &x->req->msg.zone;
	const struct txn_name *n;
	struct builder b;

	builder_init(&b, buf, OPCODE_UPDATE, zone, TYPE_SOA);
	add_guards(&b, x, holder, marker);
	copy_section(&b, x->req, MSG_PREREQ);
	copy_section(&b, x->req, MSG_UPDATE);
	for (n = x->names; n != NULL; n = n->next) {
		if (n->is_updated)
			metadata_add_stamp(
			    &b, MSG_UPDATE, zone, &n->hash, &n->stamp);
	}
	return end_client_request(x, &b, update);
}

bool
txn_build_update(
    const struct txn *x, size_t target, uint8_t *buf, struct request *update)
{
	return build_write(x, target, &x->markers[target], buf, update);
}

bool
txn_build_hint(const struct txn *x, size_t holder, size_t target,
    bool is_edit_source, uint8_t *buf, struct request *update)
{
	struct marker marker = x->markers[holder];

	/* A source that was not read most likely has the right to edit. */
	if (targets_contain(x->valid, target))
		marker.has_edit_right = x->markers[target].has_edit_right;
	else
		marker.has_edit_right = is_edit_source;
	return build_write(x, holder, &marker, buf, update);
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
