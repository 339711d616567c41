/* SPDX-License-Identifier: ISC */
#include "parent/status/history.h"

static const unsigned intervals_s[HISTORY_SPANS] = {
    [HISTORY_HOUR] = 3600 / HISTORY_POINTS,
    [HISTORY_DAY] = 86400 / HISTORY_POINTS};

/* Returns the increase of a counter, or 0 if it was reset because its target
 * was removed from the configuration and added again. */
static uint64_t
counter_delta(uint64_t now, uint64_t before)
{
	return now > before ? now - before : 0;
}

/* Returns the point for now_s. Clears it if it is new, and any skipped ones. */
static struct history_point *
advance(struct history *d, enum history_span span, uint64_t now_s)
{
	uint64_t last = d->sampled_s / intervals_s[span];
	uint64_t number = now_s / intervals_s[span], n;

	for (n = last + 1; n <= number && n <= last + HISTORY_POINTS; n++)
		d->points[span][n % HISTORY_POINTS] = (struct history_point){0};
	return &d->points[span][number % HISTORY_POINTS];
}

void
history_sample(struct history *d, uint64_t now_s, uint8_t state,
    const uint64_t responses[RESPONSES_COUNT])
{
	uint64_t count = 0, sum_us = responses[RESPONSES_SUM_US];
	enum history_span span;
	unsigned i;

	for (i = 0; i < HISTOGRAM_BUCKETS; i++)
		count += responses[RESPONSES_BUCKET + i];
	for (span = HISTORY_HOUR; span < HISTORY_SPANS; span++) {
		struct history_point *p = advance(d, span, now_s);

		if (state > p->state)
			p->state = state;
		p->seconds += (uint32_t)(now_s - d->sampled_s);
		p->responses += counter_delta(count, d->responses);
		p->sum_us += counter_delta(sum_us, d->sum_us);
	}
	d->sampled_s = now_s;
	d->responses = count;
	d->sum_us = sum_us;
}

const struct history_point *
history_point(const struct history *d, enum history_span span, unsigned i)
{
	uint64_t newest = d->sampled_s / intervals_s[span];

	/* In the ring, the oldest point follows the newest. */
	return &d->points[span][(newest + 1 + i) % HISTORY_POINTS];
}
