/* SPDX-License-Identifier: ISC */
#include "limit.h"

#include "support.h"
#include "world.h"

static struct {
	const char *text;
	bool is_needed; /* in this run */
	unsigned long long nruns;
} limits[VERDICT_BROKEN] = {
#define X(name, id) [LIMIT_##name] = {.text = id},
    LIMITS(X)
#undef X
};

bool
limit_is_failure(enum verdict verdict)
{
	if (verdict == VERDICT_KEPT || verdict == VERDICT_BROKEN)
		return verdict == VERDICT_BROKEN;
	trace("LIMIT: %s", limits[verdict].text);
	limits[verdict].is_needed = true;
	return (world.is_ordinary && verdict != LIMIT_NEEDLESS_PIN) ||
	       (world.has_majority && verdict == LIMIT_OUTDATED);
}

unsigned long long
limit_count_runs(enum verdict limit)
{
	return limits[limit].nruns;
}

void
limit_end_run(void)
{
	unsigned i;

	for (i = VERDICT_KEPT + 1; i < VERDICT_BROKEN; i++) {
		limits[i].nruns += limits[i].is_needed;
		limits[i].is_needed = false;
	}
}

void
limit_print_totals(void)
{
	unsigned i;

	for (i = VERDICT_KEPT + 1; i < VERDICT_BROKEN; i++)
		printf(" %s %llu%c", limits[i].text, limits[i].nruns,
		    i + 1 < VERDICT_BROKEN ? ',' : '\n');
}
