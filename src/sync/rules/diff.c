/* SPDX-License-Identifier: ISC */
#include "sync/rules/diff.h"

#include <stdlib.h>

#include "lib/base/siphash.h"
#include "lib/dns/rdata.h"

/* Bytes that count against DIFF_SIZE_MAX, apart from the records themselves. */
#define MALLOC_OVERHEAD 16
#define NAME_SIZE (sizeof(struct diff_name) + 2 * sizeof(struct name_sum))

static bool
parse_stamp(const struct diff *d, const struct rr *rr, struct stamp *stamp)
{
	struct name_hash hash;

	return rr->type == TYPE_CNAME &&
	       metadata_parse_owner(&rr->owner, d->zone, &hash) &&
	       metadata_parse_stamp(rr->rdata, stamp);
}

static void
add_marker(struct diff *d, size_t target, const struct rr *rr)
{
	struct marker *m =
	    d->is_second ? &d->second_markers[target] : &d->markers[target];

	if (marker_exists(m) || !metadata_parse_marker(rr->rdata, m))
		d->bad_markers |= target_bit(target);
	else
		d->newest[target] = version_max(d->newest[target], m->synced);
}

static bool
add_expired(struct diff *d, size_t target, const struct stamp *stamp)
{
	struct diff_expired **list = &d->expired[target];

	if (*list == NULL)
		*list = calloc(DIFF_EXPIRED_MAX, sizeof(**list));
	if (*list != NULL && d->nexpired[target] < DIFF_EXPIRED_MAX)
		(*list)[d->nexpired[target]++] =
		    (struct diff_expired){d->last_hash, *stamp};
	return *list != NULL;
}

static int
compare_data(const struct diff_record *a, const struct diff_record *b)
{
	int order = memcmp(a->data, b->data, a->len < b->len ? a->len : b->len);

	return order != 0 ? order : (a->len > b->len) - (a->len < b->len);
}

static int
compare_records(const struct diff_record *a, const struct diff_record *b)
{
	int order = compare_data(a, b);

	return order != 0 ? order : (a->ttl > b->ttl) - (a->ttl < b->ttl);
}

/* Merges two sorted lists. Equal records become one, which is that of a. */
static struct diff_record *
merge_records(struct diff_record *a, struct diff_record *b)
{
	struct diff_record *first = NULL, **end = &first, **from, *r;

	while (a != NULL && b != NULL) {
		int order = compare_records(a, b);

		from = order < 0 ? &a : &b;
		r = *from;
		*from = r->next;
		if (order == 0) {
			a->targets |= r->targets;
			a->wanted = a->targets;
			free(r);
		} else {
			*end = r;
			end = &r->next;
		}
	}
	*end = a != NULL ? a : b;
	return first;
}

/* Merge sort: a target can send any number of records for one name. Of equal
 * records, the last in the list remains, which was received first. */
static struct diff_record *
sort_records(struct diff_record *list)
{
	struct diff_record *middle = list, *ahead, *rest;

	if (list == NULL || list->next == NULL)
		return list;
	for (ahead = list->next->next; ahead != NULL && ahead->next != NULL;
	     ahead = ahead->next->next)
		middle = middle->next;
	rest = middle->next;
	middle->next = NULL;
	return merge_records(sort_records(rest), sort_records(list));
}

/* Puts a copy of a record at the start of a list. */
static bool
push_record(struct diff *d, struct diff_record **list, size_t target,
    const struct rr *rr, struct rd received)
{
	size_t rdata_len = rr->rdata.end - rr->rdata.pos;
	size_t len = rr->owner.len + 2u + rdata_len;
	size_t size = sizeof(struct diff_record) + len + rdata_len;
	struct diff_record *r;
	struct wr w;

	d->sizes[target] += size + MALLOC_OVERHEAD;
	if (d->sizes[target] > DIFF_SIZE_MAX) {
		d->too_large |= target_bit(target);
		return false;
	}
	r = calloc(1, size);
	if (r == NULL)
		return false;
	r->targets = r->wanted = target_bit(target);
	r->ttl = rr->ttl;
	r->type = rr->type;
	r->len = (uint32_t)len;
	wr_init(&w, r->data, len + rdata_len);
	name_write(&w, &rr->owner);
	wr_u16(&w, rr->type);
	wr_bytes(&w, rr->rdata.base + rr->rdata.pos, rdata_len);
	rdata_write(&w, rr->type, received.base != NULL ? received : rr->rdata);
	r->next = *list;
	*list = r;
	return true;
}

static bool
add_sum(struct diff *d, size_t target, uint64_t id, uint64_t digest)
{
	struct name_sums *sums = &d->sums[d->is_second][target];

	if (name_sums_add(sums, id, digest))
		return true;
	if (sums->capacity == NAME_SUMS_MAX)
		d->too_large |= target_bit(target);
	return false;
}

static int
compare_id(const void *id, const void *name)
{
	uint64_t a = *(const uint64_t *)id;
	uint64_t b = ((const struct diff_name *)name)->id;

	return (a > b) - (a < b);
}

/* Adds a record of the name whose hash is d->last_hash. */
static bool
add_record(struct diff *d, size_t target, const struct rr *rr,
    struct rd received, uint64_t digest, bool is_metadata)
{
	uint64_t id =
	    siphash(d->key, d->last_hash.label, sizeof(d->last_hash.label));
	struct diff_name *n;

	if (!d->is_second) {
		/* Servers send the records of a name together. */
		if (!is_metadata && id != d->last_ids[target]) {
			d->nowners[target]++;
			d->last_ids[target] = id;
		}
		return add_sum(d, target, id, digest);
	}
	n = bsearch(&id, d->names, d->count, sizeof(*n), compare_id);
	if (n == NULL)
		return true;
	/* If two names collide, the next comparison has another key. */
	if ((n->records != NULL || n->metadata != NULL) &&
	    memcmp(&n->hash, &d->last_hash, sizeof(n->hash)) != 0)
		return false;
	n->hash = d->last_hash;
	return add_sum(d, target, id, digest) &&
	       push_record(d, is_metadata ? &n->metadata : &n->records, target,
		   rr, received);
}

bool
diff_add(struct diff *d, size_t target, const struct record *record)
{
	uint64_t digest = siphash(d->key, record->data, record->len);
	struct name marker = metadata_owner(d->zone, NULL);
	struct stamp stamp;
	bool is_metadata;
	struct rr rr;

	rd_init(&rr.rdata, record->data, record->len);
	name_read(&rr.rdata, &rr.owner);
	rr.type = rd_u16(&rr.rdata);
	rr.ttl = rd_u32(&rr.rdata);
	if (rr.type == TYPE_NS && !d->has_apex_ns &&
	    rr.owner.len == d->zone->len)
		return true;
	is_metadata = d->zone->len <= CONF_SYNC_ZONE_LEN_MAX &&
		      name_is_subdomain(&rr.owner, &marker);
	if (is_metadata && rr.type == TYPE_TXT && rr.owner.len == marker.len) {
		add_marker(d, target, &rr);
		return true;
	}

	/* A stamp is filed under the name that it belongs to. */
	if (!name_eq(&rr.owner, &d->last_owner) &&
	    !(is_metadata &&
		metadata_parse_owner(&rr.owner, d->zone, &d->last_hash)) &&
	    !metadata_hash(&rr.owner, &d->last_hash))
		return false;
	d->last_owner = rr.owner;
	if (!is_metadata)
		return add_record(d, target, &rr, record->rdata, digest, false);

	/* Invalid metadata is a difference even if all targets have it. */
	if (!parse_stamp(d, &rr, &stamp)) {
		digest += target;
	} else if (!d->is_second) {
		d->newest[target] =
		    version_max(d->newest[target], version_newest(&stamp));
		if (version_newest(&stamp) <= d->expiry &&
		    !add_expired(d, target, &stamp))
			return false;
	}
	return add_record(d, target, &rr, record->rdata, digest, true);
}

/* Removes the names on which the targets agree from their first transfers. */
static void
keep_different(struct diff *d, uint32_t targets)
{
	struct name_sums tables[CONF_TARGETS_MAX];
	size_t t, n = 0;

	TARGETS_FOREACH (t, targets)
		tables[n++] = d->sums[0][t];
	if (n > 0)
		(void)name_sums_keep_different(tables, n);
	n = 0;
	TARGETS_FOREACH (t, targets)
		d->sums[0][t] = tables[n++];
}

/* Charges the targets for their names that differ. Returns the one with the
 * most, as a set, if it exceeds the limit, and otherwise 0. */
static uint32_t
charge_names(struct diff *d, uint32_t targets)
{
	size_t t, largest = DIFF_SIZE_MAX;
	uint32_t found = 0;

	TARGETS_FOREACH (t, targets) {
		d->sizes[t] = d->sums[0][t].count * NAME_SIZE;
		if (d->sizes[t] > largest) {
			largest = d->sizes[t];
			found = target_bit(t);
		}
	}
	return found;
}

/* Moves one of the first transfers into the baseline if all are equal. Returns
 * whether it has. */
static bool
renew_baseline(struct diff *d, uint32_t targets)
{
	struct name_sums *first;
	size_t t;

	if (d->baseline == NULL || targets != d->baseline->targets)
		return false;
	first = &d->sums[0][targets_next(targets, 0)];
	TARGETS_FOREACH (t, targets) {
		if (!name_sums_equal(first, &d->sums[0][t]))
			return false;
	}
	name_sums_free(&d->baseline->sums);
	d->baseline->sums = *first;
	d->baseline->is_set = true;
	*first = (struct name_sums){.count = 0};
	return true;
}

bool
diff_end_first(struct diff *d, uint32_t targets)
{
	struct name_sums all = {.count = 0};
	uint32_t excluded;
	bool ok = true;
	size_t t, i;

	TARGETS_FOREACH (t, targets) {
		name_sums_finish(&d->sums[0][t]);
		d->nnames[t] = d->sums[0][t].count;
	}
	d->is_second = true;
	if (renew_baseline(d, targets))
		return true;
	do {
		keep_different(d, targets);
		excluded = charge_names(d, targets);
		d->too_large |= excluded;
		targets &= ~excluded;
	} while (excluded != 0);

	TARGETS_FOREACH (t, targets) {
		for (i = 0; ok && i < d->sums[0][t].count; i++)
			ok = name_sums_add(&all, d->sums[0][t].sums[i].name, 0);
	}
	if (ok && all.count == 0)
		return true;
	name_sums_finish(&all);
	if (ok)
		d->names = calloc(all.count, sizeof(*d->names));
	for (; d->names != NULL && d->count < all.count; d->count++)
		d->names[d->count].id = all.sums[d->count].name;
	name_sums_free(&all);
	return d->names != NULL;
}

/* Returns whether a target did not change between the transfers, and differed
 * from some other target in both. */
static bool
is_persistent(const struct diff *d, uint64_t id, uint32_t targets)
{
	size_t t, other;

	TARGETS_FOREACH (t, targets) {
		uint64_t sum = name_sums_get(&d->sums[0][t], id);

		if (name_sums_get(&d->sums[1][t], id) != sum)
			continue;
		TARGETS_FOREACH (other, targets) {
			if (name_sums_get(&d->sums[0][other], id) != sum &&
			    name_sums_get(&d->sums[1][other], id) != sum)
				return true;
		}
	}
	return false;
}

void
diff_end_second(struct diff *d, uint32_t targets)
{
	size_t t, i;

	TARGETS_FOREACH (t, targets) {
		name_sums_finish(&d->sums[1][t]);
		if (!marker_equal(&d->markers[t], &d->second_markers[t]))
			d->changed_markers |= target_bit(t);
	}
	for (i = 0; i < d->count; i++) {
		struct diff_name *n = &d->names[i];

		n->records = sort_records(n->records);
		n->metadata = sort_records(n->metadata);
		n->is_persistent = is_persistent(d, n->id, targets);
	}
}

static void
free_records(struct diff_record *r)
{
	struct diff_record *next;

	for (; r != NULL; r = next) {
		next = r->next;
		free(r);
	}
}

void
diff_free(struct diff *d)
{
	size_t i;

	for (i = 0; i < d->count; i++) {
		free_records(d->names[i].records);
		free_records(d->names[i].metadata);
	}
	free(d->names);
	for (i = 0; i < CONF_TARGETS_MAX; i++) {
		name_sums_free(&d->sums[0][i]);
		name_sums_free(&d->sums[1][i]);
		free(d->expired[i]);
	}
}

bool
diff_is_unchanged(
    const struct diff *d, const struct diff_name *n, size_t target)
{
	return d->baseline != NULL && d->baseline->is_set &&
	       name_sums_get(&d->baseline->sums, n->id) ==
		   name_sums_get(&d->sums[1][target], n->id);
}

void
diff_record_read(const struct diff_record *record, struct rr *rr)
{
	rd_init(&rr->rdata, record->data, record->len);
	name_read(&rr->rdata, &rr->owner);
	rr->type = rd_u16(&rr->rdata);
	rr->class = CLASS_IN;
	rr->ttl = record->ttl;
}

struct name
diff_owner(const struct diff_name *n)
{
	struct rr rr;

	diff_record_read(n->records != NULL ? n->records : n->metadata, &rr);
	return rr.owner;
}

void
diff_record_read_original(const struct diff_record *record, struct rr *rr)
{
	diff_record_read(record, rr);
	rd_init(&rr->rdata, record->data + record->len,
	    rr->rdata.end - rr->rdata.pos);
}

bool
diff_same_data(const struct diff_record *a, const struct diff_record *b)
{
	return compare_data(a, b) == 0;
}

struct diff_record *
diff_next_rrset(const struct diff_record *rrset)
{
	struct diff_record *r = rrset->next;

	while (r != NULL && r->type == rrset->type)
		r = r->next;
	return r;
}

uint32_t
diff_rrset_targets(const struct diff_record *rrset)
{
	const struct diff_record *r;
	uint32_t targets = 0;

	for (r = rrset; r != NULL && r->type == rrset->type; r = r->next)
		targets |= r->targets;
	return targets;
}

uint32_t
diff_rrset_changes(const struct diff_record *rrset)
{
	const struct diff_record *r;
	uint32_t targets = 0;

	for (r = rrset; r != NULL && r->type == rrset->type; r = r->next)
		targets |= r->targets ^ r->wanted;
	return targets;
}

uint32_t
diff_rrset_differing(const struct diff_record *rrset, size_t source)
{
	const struct diff_record *r;
	uint32_t targets = 0;

	for (r = rrset; r != NULL && r->type == rrset->type; r = r->next) {
		if (targets_contain(r->targets, source))
			targets |= ~r->targets;
		else
			targets |= r->targets;
	}
	return targets;
}

void
diff_copy_rrset(struct diff_record *rrset, size_t source, uint32_t targets)
{
	struct diff_record *r;

	for (r = rrset; r != NULL && r->type == rrset->type; r = r->next)
		r->wanted = targets_contain(r->targets, source)
				? r->targets | targets
				: r->targets & ~targets;
}

bool
diff_stamp(const struct diff *d, const struct diff_name *n, size_t target,
    struct stamp *stamp)
{
	const struct diff_record *r;
	struct rr rr;

	*stamp = (struct stamp){.count = 0};
	for (r = n->metadata; r != NULL; r = r->next) {
		if (!targets_contain(r->targets, target))
			continue;
		diff_record_read(r, &rr);
		if (stamp->count > 0 || !parse_stamp(d, &rr, stamp))
			return false;
	}
	return true;
}

void
diff_read_versions(const struct diff *d, const struct diff_name *n,
    uint32_t targets, uint64_t floor, struct diff_versions *versions)
{
	struct stamp stored;
	size_t t;

	versions->malformed = 0;
	TARGETS_FOREACH (t, targets) {
		if (diff_stamp(d, n, t, &stored))
			versions->held[t] =
			    version_held(&stored, d->markers[t].synced, floor);
		else
			versions->malformed |= target_bit(t);
	}
	versions->valid = targets & ~versions->malformed;
}

uint32_t
diff_find_newest(const struct diff_versions *versions, uint16_t type)
{
	uint64_t highest = 0;
	uint32_t newest = 0;
	size_t t;

	TARGETS_FOREACH (t, versions->valid) {
		uint64_t version = version_of(&versions->held[t], type);

		if (version > highest) {
			highest = version;
			newest = 0;
		}
		if (version == highest)
			newest |= target_bit(t);
	}
	return newest;
}
