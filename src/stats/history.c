/* SPDX-License-Identifier: ISC */
#include "stats/history.h"

#include <string.h>

/* What has been counted since then; counters begin anew with a target that was
 * taken out of the configuration and has come back. */
static uint64_t
more(uint64_t now, uint64_t before)
{
	return now > before ? now - before : 0;
}

void
history_sample(struct history *d, uint64_t now_s, uint8_t state,
    const uint64_t responses[RESPONSES_COUNT])
{
	uint64_t number = now_s / HISTORY_INTERVAL_S, count = 0, sum_us;
	struct history_point *p = &d->points[number % HISTORY_POINTS];
	unsigned i;

	for (i = 0; i < HIST_BUCKETS; i++)
		count += responses[RESPONSES_BUCKET + i];
	if (number != d->newest) {
		/* Nothing was noted meanwhile. */
		if (number - d->newest > HISTORY_POINTS)
			d->newest = number - HISTORY_POINTS;
		while (d->newest != number)
			memset(&d->points[++d->newest % HISTORY_POINTS], 0,
			    sizeof(*p));
		d->started_s = now_s;
		d->responses = count;
		d->sum_us = responses[RESPONSES_SUM_US];
	}
	if (state > p->state)
		p->state = state;
	count = more(count, d->responses);
	sum_us = more(responses[RESPONSES_SUM_US], d->sum_us);
	p->responses = (uint32_t)count;
	p->seconds = (uint32_t)(now_s - d->started_s);
	p->mean_us = count == 0 ? 0 : (uint32_t)(sum_us / count);
}

const struct history_point *
history_point(const struct history *d, unsigned i)
{
	/* The one behind the newest is the oldest. */
	return &d->points[(d->newest + 1 + i) % HISTORY_POINTS];
}
