/* SPDX-License-Identifier: ISC */
#include "muxctl/leases/rules/judge.h"

#include "muxctl/leases/rules/claim.h"
#include "muxctl/leases/rules/stale.h"
#include "muxctl/model/array.h"
#include "muxctl/model/kea_key.h"

bool
judge_prepare(struct judge *judge)
{
	const struct conf *conf = judge->conf;
	size_t i;

	judge->by_zone = calloc(judge->zones.count, sizeof(*judge->by_zone));
	if (judge->by_zone == NULL)
		return false;
	for (i = 0; i < judge->zones.count; i++) {
		const struct name *zone = &judge->zones.names[i];

		judge->by_zone[i].key = kea_key_next(conf, zone, NULL, NULL);
		judge->by_zone[i].targets =
		    judge->enabled & conf_zone_targets(conf, zone);
	}
	return true;
}

static int
compare_by_name(const void *left, const void *right)
{
	const struct lease *first = *(const struct lease *const *)left;
	const struct lease *second = *(const struct lease *const *)right;
	int order = name_cmp(&first->name, &second->name);

	if (order != 0)
		return order;
	if (first->renewed_s != second->renewed_s)
		return first->renewed_s > second->renewed_s ? -1 : 1;
	return addr_cmp(&first->address, &second->address);
}

static void
index_by_name(struct judge *judge)
{
	size_t i;

	free(judge->by_name);
	judge->by_name =
	    calloc(judge->leases.count + 1, sizeof(struct lease *));
	if (judge->by_name == NULL) {
		judge->has_failed = true;
		return;
	}
	for (i = 0; i < judge->leases.count; i++) {
		const struct lease *lease = &judge->leases.leases[i];

		if (lease->wants_address || lease->wants_ptr)
			judge->by_name[judge->nleases++] = lease;
	}
	array_sort(judge->by_name, judge->nleases, sizeof(struct lease *),
	    compare_by_name);
}

void
judge_all(struct judge *judge)
{
	judge->found.count = judge->nleases = judge->nunjudged = 0;
	index_by_name(judge);
	stale_judge_records(judge);
	claim_judge_leases(judge);
	finding_sort(&judge->found);
}

void
judge_free(struct judge *judge)
{
	snapshot_free(&judge->snapshot);
	free(judge->found.findings);
	free(judge->leases.leases);
	free(judge->config.scopes);
	free(judge->zones.names);
	free(judge->by_zone);
	free(judge->times.entries);
	free(judge->by_name);
}
