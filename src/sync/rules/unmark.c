/* SPDX-License-Identifier: ISC */
#include "sync/rules/unmark.h"

#include <string.h>

bool
unmark_parse(const struct name *zone, size_t target, const struct rr *rr,
    struct unmark_record *record)
{
	struct name marker_owner = metadata_owner(zone, NULL);
	struct stamp stamp;

	*record =
	    (struct unmark_record){.target = target, .step = UNMARK_MARKERS};
	if (name_eq(&rr->owner, &marker_owner))
		return rr->type == TYPE_TXT &&
		       metadata_parse_marker(rr->rdata, &record->marker);
	if (rr->type != TYPE_CNAME ||
	    !metadata_parse_owner(&rr->owner, zone, &record->hash) ||
	    !metadata_parse_stamp(rr->rdata, &stamp))
		return false;
	record->step = UNMARK_NEWEST_STAMPS;
	record->version = version_newest(&stamp);
	return true;
}

static int
order_hashes(const struct unmark_record *a, const struct unmark_record *b)
{
	return memcmp(&a->hash, &b->hash, sizeof(a->hash));
}

int
unmark_order_versions(const void *first, const void *second)
{
	const struct unmark_record *a = first, *b = second;

	if (order_hashes(a, b) != 0)
		return order_hashes(a, b);
	return (a->version < b->version) - (a->version > b->version);
}

int
unmark_order_deletions(const void *first, const void *second)
{
	const struct unmark_record *a = first, *b = second;

	if (a->step != b->step)
		return (int)a->step - (int)b->step;
	return (int)a->target - (int)b->target;
}

void
unmark_find_older(struct unmark_record *records, size_t count)
{
	const struct unmark_record *newest = records;
	size_t i;

	for (i = 0; i < count; i++) {
		if (records[i].step == UNMARK_MARKERS)
			continue;
		if (order_hashes(&records[i], newest) != 0)
			newest = &records[i];
		if (records[i].version < newest->version)
			records[i].step = UNMARK_OLDER_STAMPS;
	}
}
