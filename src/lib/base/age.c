/* SPDX-License-Identifier: ISC */
#include "lib/base/age.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/mono.h"

const char *
age_text(uint64_t seconds, char text[AGE_TEXT_MAX])
{
	static const struct {
		uint64_t seconds;
		const char *name;
	} units[] = {
	    {86400, "day"}, {3600, "hour"}, {60, "minute"}, {1, "second"}};
	size_t i = 0;
	uint64_t n;

	while (seconds < units[i].seconds && units[i].seconds > 1)
		i++;
	n = seconds / units[i].seconds;
	snprintf(text, AGE_TEXT_MAX, "%" PRIu64 " %s%s", n, units[i].name,
	    n == 1 ? "" : "s");
	return text;
}

const char *
age_since(uint64_t then_s, char text[AGE_TEXT_MAX])
{
	uint64_t now_s = wall_s();

	/* The wall clock may have been set back. */
	return age_text(now_s > then_s ? now_s - then_s : 0, text);
}
