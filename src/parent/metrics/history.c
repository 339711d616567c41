/* SPDX-License-Identifier: ISC */
#include "parent/metrics/history.h"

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
advance(struct history *history, enum history_span span, uint64_t now_s)
{
	uint64_t last = history->sampled_s / intervals_s[span];
	uint64_t number = now_s / intervals_s[span], n;

	for (n = last + 1; n <= number && n <= last + HISTORY_POINTS; n++)
		history->points[span][n % HISTORY_POINTS] =
		    (struct history_point){0};
	return &history->points[span][number % HISTORY_POINTS];
}

void
history_sample(struct history *history, uint64_t now_s, uint8_t state,
    const uint64_t responses[RESPONSES_COUNT])
{
	uint64_t count = 0, sum_us = responses[RESPONSES_SUM_US];
	enum history_span span;
	unsigned i;

	for (i = 0; i < HISTOGRAM_BUCKETS; i++)
		count += responses[RESPONSES_BUCKET + i];
	for (span = HISTORY_HOUR; span < HISTORY_SPANS; span++) {
		struct history_point *point = advance(history, span, now_s);

		if (state > point->state)
			point->state = state;
		point->seconds += (uint32_t)(now_s - history->sampled_s);
		point->responses += counter_delta(count, history->responses);
		point->sum_us += counter_delta(sum_us, history->sum_us);
	}
	history->sampled_s = now_s;
	history->responses = count;
	history->sum_us = sum_us;
}

const struct history_point *
history_point(const struct history *history, enum history_span span, unsigned i)
{
	uint64_t newest = history->sampled_s / intervals_s[span];

	/* In the ring, the oldest point follows the newest. */
	return &history->points[span][(newest + 1 + i) % HISTORY_POINTS];
}
