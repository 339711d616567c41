/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/leases.h"

void
leases_set_limit(struct leases *leases, unsigned limit_s, uint64_t now_us)
{
	if (leases->limit_s == 0)
		leases->since_us = now_us;
	leases->limit_s = limit_s;
}

void
leases_store(struct leases *leases, const struct repair_result *result,
    uint64_t now_us)
{
	char *next;

	leases->has_result = true;
	leases->result_us = now_us;
	leases->result = *result;
	if (result->has_succeeded)
		leases->since_us = now_us;
	/* The text is chosen by Kea's user, and is printed on a terminal.
	 * Nagios takes what follows a "|" for performance data. */
	leases->result.text[sizeof(result->text) - 1] = '\0';
	for (next = leases->result.text; *next != '\0'; next++) {
		if (*next < ' ' || *next > '~' || *next == '|')
			*next = '?';
	}
}

enum leases_state
leases_assess(const struct leases *leases, uint64_t now_us)
{
	uint64_t limit_us = leases->limit_s * UINT64_C(1000000);

	if (leases->limit_s == 0 || now_us - leases->since_us < limit_us)
		return LEASES_ON_TIME;
	if (now_us - leases->result_us < limit_us)
		return LEASES_FAILING;
	return LEASES_NOT_RUNNING;
}
