/* SPDX-License-Identifier: ISC */
#include "lib/counters/histogram.h"

#include <stddef.h>

static const struct {
	uint64_t us;
	const char *seconds;
} bounds[HISTOGRAM_BUCKETS] = {
    {100, "0.0001"},
    {200, "0.0002"},
    {500, "0.0005"},
    {1000, "0.001"},
    {2000, "0.002"},
    {5000, "0.005"},
    {10000, "0.01"},
    {20000, "0.02"},
    {50000, "0.05"},
    {100000, "0.1"},
    {200000, "0.2"},
    {500000, "0.5"},
    {1000000, "1"},
    {2000000, "2"},
    {5000000, "5"},
    {UINT64_MAX, "+Inf"},
};

unsigned
histogram_bucket(uint64_t us)
{
	unsigned i = 0;

	while (bounds[i].us < us)
		i++;
	return i;
}

const char *
histogram_bound(unsigned bucket)
{
	return bounds[bucket].seconds;
}

/* Counts from a compromised worker can overflow the sums, so the search is also
 * bounded by the number of buckets. */
const char *
histogram_quantile(const uint64_t buckets[HISTOGRAM_BUCKETS], unsigned percent)
{
	uint64_t count = 0, below;
	unsigned i;

	for (i = 0; i < HISTOGRAM_BUCKETS; i++)
		count += buckets[i];
	if (count == 0)
		return NULL;
	below = buckets[0];
	for (i = 0; i < HISTOGRAM_BUCKETS - 1 &&
		    below < count - count * (100 - percent) / 100;
	     i++)
		below += buckets[i + 1];
	return bounds[i].seconds;
}
