/* SPDX-License-Identifier: ISC */
#include "muxctl/leases/rules/snapshot.h"

#include "lib/dns/dns.h"
#include "muxctl/model/array.h"

#define ADDED_SIZE_MAX (512 << 20) /* bytes */

bool
snapshot_add(struct snapshot *snapshot, size_t target, const struct rr *rr)
{
	struct snapshot_record record = {.owner_len = rr->owner.len,
	    .rdata_len = rr->rdata.end - rr->rdata.pos,
	    .ttl = rr->ttl,
	    .type = rr->type,
	    .targets = targets_only(target)};
	struct snapshot_record *grown =
	    array_grow(snapshot->records, snapshot->count, sizeof(*grown));
	size_t len = record.owner_len + record.rdata_len;

	if (grown == NULL)
		return false;
	snapshot->records = grown;
	snapshot->added_size += sizeof(record) + len;
	if (snapshot->added_size > ADDED_SIZE_MAX)
		return false;
	record.owner = malloc(len);
	if (record.owner == NULL)
		return false;
	record.rdata = record.owner + record.owner_len;
	memcpy(record.owner, rr->owner.data, record.owner_len);
	memcpy(record.rdata, rr->rdata.base + rr->rdata.pos, record.rdata_len);
	snapshot->records[snapshot->count++] = record;
	return true;
}

static int
compare_octets(const void *first, size_t first_len, const void *second,
    size_t second_len)
{
	if (first_len != second_len)
		return first_len < second_len ? -1 : 1;
	return memcmp(first, second, first_len);
}

static int
compare_records(const void *left, const void *right)
{
	const struct snapshot_record *first = left, *second = right;
	int order = compare_octets(first->owner, first->owner_len,
	    second->owner, second->owner_len);

	if (order != 0)
		return order;
	if (first->type != second->type)
		return first->type - second->type;
	return compare_octets(first->rdata, first->rdata_len, second->rdata,
	    second->rdata_len);
}

void
snapshot_sort(struct snapshot *snapshot)
{
	struct snapshot_record *records = snapshot->records;
	size_t count = 0, i;

	array_sort(records, snapshot->count, sizeof(*records), compare_records);
	for (i = 0; i < snapshot->count; i++) {
		if (count > 0 &&
		    compare_records(&records[count - 1], &records[i]) == 0) {
			records[count - 1].targets |= records[i].targets;
			free(records[i].owner);
		} else {
			records[count++] = records[i];
		}
	}
	snapshot->count = count;
}

void
snapshot_truncate(struct snapshot *snapshot, size_t count)
{
	while (snapshot->count > count)
		free(snapshot->records[--snapshot->count].owner);
}

void
snapshot_free(struct snapshot *snapshot)
{
	snapshot_truncate(snapshot, 0);
	free(snapshot->records);
	*snapshot = (struct snapshot){.records = NULL};
}

static int
compare_owner(const void *key, const void *element)
{
	const struct snapshot_record *record = element;
	const struct name *owner = key;

	return compare_octets(owner->data, owner->len, record->owner,
	    record->owner_len);
}

struct snapshot
snapshot_find(const struct snapshot *snapshot, const struct name *owner)
{
	struct snapshot_record *records = snapshot->records;
	size_t first = array_find(owner, records, snapshot->count,
	    sizeof(*records), compare_owner);
	size_t end = first;

	while (end < snapshot->count &&
	       compare_owner(owner, &records[end]) == 0)
		end++;
	if (end == first)
		return (struct snapshot){0};
	return (struct snapshot){
	    .records = &records[first], .count = end - first};
}

static bool
matches(const struct snapshot_record *record, size_t target, uint16_t type)
{
	return (record->type == type || type == TYPE_ANY) &&
	       targets_contain(record->targets, target) &&
	       !targets_contain(record->obsolete, target);
}

size_t
snapshot_count(struct snapshot node, size_t target, uint16_t type)
{
	size_t count = 0, i;

	for (i = 0; i < node.count; i++)
		count += matches(&node.records[i], target, type);
	return count;
}

struct snapshot_record *
snapshot_sole(struct snapshot node, size_t target, uint16_t type)
{
	struct snapshot_record *found = NULL;
	size_t i;

	for (i = 0; i < node.count; i++) {
		if (!matches(&node.records[i], target, type))
			continue;
		if (found != NULL)
			return NULL;
		found = &node.records[i];
	}
	return found;
}

const struct snapshot_record *
snapshot_match(struct snapshot snapshot, struct rr rr)
{
	struct snapshot node = snapshot_find(&snapshot, &rr.owner);
	size_t len = rr.rdata.end - rr.rdata.pos, i;

	for (i = 0; i < node.count; i++) {
		const struct snapshot_record *record = &node.records[i];

		if (record->type == rr.type &&
		    compare_octets(rr.rdata.base + rr.rdata.pos, len,
			record->rdata, record->rdata_len) == 0)
			return record;
	}
	return NULL;
}

bool
snapshot_has(struct snapshot snapshot, size_t target, struct rr rr)
{
	const struct snapshot_record *record = snapshot_match(snapshot, rr);

	return record != NULL && matches(record, target, rr.type);
}
