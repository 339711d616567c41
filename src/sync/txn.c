/* SPDX-License-Identifier: ISC */
#include "sync/txn.h"

#include "request/acl.h"

bool
txn_add_name(struct txn *x, struct txn_name *n, const struct name *owner,
    struct stamp *stored)
{
	*n = (struct txn_name){.next = x->names,
	    .may_delete = acl_allows_type(x->req, owner, TYPE_ANY),
	    .stored = stored};
	x->names = n;
	return metadata_hash(owner, &n->hash);
}

void
txn_add_record(struct txn *x, struct txn_name *n, enum msg_section section,
    const struct rr *rr)
{
	if (section == MSG_UPDATE) {
		n->is_updated = true;
		if (rr->class != CLASS_ANY &&
		    version_of(&n->types, rr->type) == 0)
			n->depends_on_data = true;
	} else {
		n->depends_on_data = true;
		if (rr->class != CLASS_NONE)
			n->must_exist = true;
		if (rr->type != TYPE_ANY)
			x->prereq_rcodes |= rr->class == CLASS_NONE
						? 1u << RCODE_YXRRSET
						: 1u << RCODE_NXRRSET;
		/* An RRset that is required by value, such as a DHCID, gets the
		 * version too, so it stays with the records it protects. */
		if (rr->class != CLASS_IN ||
		    !acl_allows_type(x->req, &rr->owner, rr->type))
			return;
	}
	if (!version_raise(&n->types, rr->type, 1))
		(void)version_raise(&n->types, TYPE_ANY, 1);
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
    const uint8_t *response, size_t len, uint64_t now_ms)
{
	struct marker marker;
	struct stamp stamp;
	struct rr rr;
	enum msg_answer answer = msg_find_answer(response, len, &rr);
	bool is_same, exists = answer == MSG_ANSWER_FOUND;

	if (answer == MSG_ANSWER_FAILED) {
		x->failed |= target_bit(target);
		return;
	}
	if (n == NULL) {
		if (!exists ||
		    !metadata_parse_marker(rr.rdata, now_ms, &marker))
			marker = (struct marker){.lineage = 0};
		is_same = version_markers_equal(&x->markers[target], &marker);
		x->markers[target] = marker;
	} else {
		if (!exists || !metadata_parse_stamp(rr.rdata, now_ms, &stamp))
			stamp = (struct stamp){.count = 0};
		if (exists && stamp.count == 0)
			x->unparsed |= target_bit(target);
		is_same = version_stamps_equal(&n->stored[target], &stamp);
		n->stored[target] = stamp;
	}
	if (!is_same)
		x->changed |= target_bit(target);
}

/* Sets x->valid and x->top. */
static void
validate_metadata(struct txn *x, uint32_t targets, const struct marker *known)
{
	bool is_unanimous = targets == x->req->targets &&
			    version_join_markers(x->markers, targets, &x->top);
	size_t t;

	x->valid = targets;
	TARGETS_FOREACH (t, targets) {
		const struct marker *m = &x->markers[t];
		bool is_unrelated = !is_unanimous && known->purged != 0 &&
				    m->purged != 0 &&
				    m->lineage != known->lineage;

		if (is_unrelated ||
		    (m->lineage != 0 && targets_contain(x->unparsed, t)))
			x->valid &= ~target_bit(t);
	}
	if (!version_join_markers(x->markers, x->valid, &x->top))
		x->top.purged = 0;
	else if (!is_unanimous && known->purged > x->top.purged)
		x->top.purged = known->purged;
}

void
txn_find_holders(struct txn *x, uint32_t targets, const struct marker *known)
{
	struct stamp held[CONF_TARGETS_MAX];
	struct txn_name *n;
	size_t t;

	validate_metadata(x, targets & ~x->failed, known);
	x->holders = x->valid;
	x->applied = x->version != 0 && x->req->msg.counts[MSG_UPDATE] > 0
			 ? x->valid
			 : 0;
	for (n = x->names; n != NULL; n = n->next) {
		TARGETS_FOREACH (t, x->valid)
			held[t] = version_held(
			    &n->stored[t], &x->markers[t], x->top.purged);
		if (!version_join_stamps(held, x->valid, &n->stamp))
			x->holders = 0;
		/* A target that was not read may have all up to the floor. */
		if (x->valid != x->req->targets)
			(void)version_raise(&n->stamp, TYPE_ANY, x->top.purged);
		TARGETS_FOREACH (t, x->valid) {
			if (!version_stamps_equal(&held[t], &n->stamp))
				x->holders &= ~target_bit(t);
			if (n->is_updated &&
			    (version_newest(&held[t]) != x->version ||
				version_newest(&n->stamp) != x->version))
				x->applied &= ~target_bit(t);
		}
	}
}

bool
txn_requires_deleted_name(const struct txn *x)
{
	const struct txn_name *n;
	size_t t;

	for (n = x->names; n != NULL; n = n->next) {
		TARGETS_FOREACH (t, n->must_exist ? x->holders : 0) {
			if (n->stored[t].count == 1 &&
			    n->stored[t].types[0] == TYPE_ANY)
				return true;
		}
	}
	return false;
}

bool
txn_choose_version(struct txn *x, uint64_t now_ms, uint32_t random)
{
	uint64_t seen = x->top.synced > x->version ? x->top.synced : x->version;
	struct txn_name *n;
	size_t i;

	for (n = x->names; n != NULL; n = n->next) {
		if (version_newest(&n->stamp) > seen)
			seen = version_newest(&n->stamp);
	}
	x->version = version_next(now_ms, seen, random);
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

bool
txn_build_update(const struct txn *x, size_t target, bool is_dry_run,
    uint8_t *buf, struct request *update)
{
	const struct name *zone = &x->req->msg.zone;
	const struct txn_name *n;
	struct builder b;

	builder_init(&b, buf, OPCODE_UPDATE, zone, TYPE_SOA);
	metadata_add_marker(&b, MSG_PREREQ, zone, &x->markers[target]);
	for (n = x->names; n != NULL; n = n->next)
		metadata_add_stamp(
		    &b, MSG_PREREQ, zone, &n->hash, &n->stored[target]);
	copy_section(&b, x->req, MSG_PREREQ);
	if (is_dry_run)
		return metadata_end_request(&b, update);

	copy_section(&b, x->req, MSG_UPDATE);
	for (n = x->names; n != NULL; n = n->next) {
		if (n->is_updated)
			metadata_add_stamp(
			    &b, MSG_UPDATE, zone, &n->hash, &n->stamp);
	}
	if (!metadata_end_request(&b, update))
		return false;
	/* It is counted, logged and transported as the client's message. */
	update->id = x->req->id;
	update->targets = x->req->targets;
	update->is_tcp = x->req->is_tcp;
	return true;
}
