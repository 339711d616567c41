/* SPDX-License-Identifier: ISC */
#include "muxctl/cmd_compare.h"

#include "lib/request/route.h"
#include "muxctl/ctl_client.h"

struct compare {
	struct session *session;
	uint32_t targets;
	bool is_json;
	struct json json; /* opened at the first zone */
	size_t nzones; /* compared so far */
	enum differences_status status; /* worst result so far */
};

static void
compare_zone(struct compare *c, const struct name *zone)
{
	struct diff diff = {.has_apex_ns = true};
	struct session *s = c->session;
	enum differences_status status;
	size_t t;

	session_begin(s, zone, c->targets & route_targets(s->conf, zone));
	if (targets_count(s->targets) < 2)
		return;
	status = differences_find(s, &diff, conf_max_timeout_us(s->conf));
	if (c->is_json) {
		if (c->nzones == 0) {
			json_begin_object(&c->json, NULL);
			json_begin_array(&c->json, "zones");
		}
		differences_print_json(&c->json, NULL, s, &diff, status);
	} else if (status == ZONE_FAILED) {
		TARGETS_FOREACH (t, c->targets)
			differences_warn(s, t, s->errors[t]);
	} else {
		differences_print(s, &diff, DIFFERENCES_NO_SOURCE);
	}
	c->nzones++;
	c->status = status > c->status ? status : c->status;
	diff_free(&diff);
}

/* Lowers *next to the set's first zone after last. The root is a wildcard. */
static void
find_next(const struct zone_set *set, const struct name *last,
    const struct name **next)
{
	size_t i;

	for (i = 0; i < set->count; i++) {
		const struct name *zone = &set->names[i];

		if (!name_is_root(zone) &&
		    (last == NULL || name_cmp(zone, last) > 0) &&
		    (*next == NULL || name_cmp(zone, *next) < 0))
			*next = zone;
	}
}

const struct name *
cmd_compare_next_zone(const struct conf *conf, const struct name *last)
{
	const struct name *next = NULL;
	size_t i;

	find_next(&conf->sync_zones, last, &next);
	for (i = 0; i < conf->ntargets; i++)
		find_next(&conf->targets[i].zones, last, &next);
	for (i = 0; i < conf->nclients; i++)
		find_next(&conf->clients[i].zones, last, &next);
	return next;
}

int
cmd_compare_run(struct session *s, char **words, bool is_json)
{
	struct compare c = {
	    .session = s, .is_json = is_json, .json.out = stdout};
	const struct conf_target *target;
	const struct name *zone = NULL;
	struct name named = {.len = 0};

	/* The first word is a zone, unless it is the name of a target. */
	if (*words != NULL && conf_find_target(s->conf, *words) == NULL) {
		if (!name_from_text(*words, &named))
			return ctl_client_fail(*words, "invalid zone name");
		name_lower(&named);
		words++;
	}
	for (c.targets = *words == NULL ? UINT32_MAX : 0; *words != NULL;
	     words++) {
		target = conf_find_target(s->conf, *words);
		if (target == NULL)
			return ctl_client_fail(
			    *words, "no such target in the configuration");
		c.targets |= target_bit((size_t)(target - s->conf->targets));
	}
	if (named.len > 0)
		compare_zone(&c, &named);
	while (named.len == 0 &&
	       (zone = cmd_compare_next_zone(s->conf, zone)) != NULL)
		compare_zone(&c, zone);
	if (c.nzones == 0)
		return ctl_client_fail("nothing to compare",
		    "name a zone that two of the targets have, or list it in "
		    "\"sync_zones\" or \"zones\"");
	if (is_json) {
		json_end_array(&c.json);
		json_end_object(&c.json);
	}
	return (int)c.status;
}
