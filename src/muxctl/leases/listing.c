/* SPDX-License-Identifier: ISC */
#include "muxctl/leases/listing.h"

#include "lib/base/json.h"
#include "lib/dns/dns.h"
#include "lib/dns/text.h"

static const char *const verdict_names[] = {[VERDICT_STALE] = "stale",
    [VERDICT_MISSING] = "missing",
    [VERDICT_UNLEASED] = "unleased",
    [VERDICT_TAKEN] = "taken",
    [VERDICT_SKIPPED] = "skipped"};

/* The findings about one host. They have at most two types, of which the second
 * is PTR. */
struct line {
	const struct finding *first;
	enum finding_verdict verdict;
	bool has_second_type;
};

/* Reads the line at index *at, and advances that. Returns false at the end. */
static bool
next_line(const struct finding_list *list, size_t *at, struct line *line)
{
	if (*at == list->count)
		return false;
	line->first = &list->findings[*at];
	while (*at < list->count &&
	       finding_is_same_host(line->first, &list->findings[*at]))
		(*at)++;
	line->verdict = finding_verdict(line->first->reason);
	line->has_second_type =
	    list->findings[*at - 1].type != line->first->type;
	return true;
}

size_t
listing_count(const struct judge *judge, enum finding_verdict verdict)
{
	size_t count = 0, at = 0;
	struct line line;

	while (next_line(&judge->found, &at, &line))
		count += line.verdict == verdict;
	return count;
}

void
listing_print(const struct judge *judge)
{
	char text[NAME_TEXT_MAX];
	enum finding_verdict verdict;
	struct line line;
	size_t at = 0;

	while (next_line(&judge->found, &at, &line)) {
		const struct finding *first = line.first;

		printf("%-9s %s", verdict_names[line.verdict],
		    name_text(&first->host, text));
		if (first->type != TYPE_DHCID)
			printf(" %s", addr_host_text(&first->address, text));
		printf(" (%s%s): %s\n", type_text(first->type, text),
		    line.has_second_type ? ", PTR" : "",
		    finding_reason_text(first->reason));
	}
	for (verdict = 0; verdict < VERDICT_COUNT; verdict++)
		printf("%s%zu %s", verdict > 0 ? ", " : "",
		    listing_count(judge, verdict), verdict_names[verdict]);
	printf("; leases with DNS updates: %zu; records not judged: %zu\n",
	    judge->nleases, judge->nunjudged);
}

static void
print_line_json(struct json *json, const struct line *line)
{
	const struct finding *first = line->first;
	char text[NAME_TEXT_MAX];

	json_begin_object(json, NULL);
	json_text(json, "verdict", verdict_names[line->verdict]);
	json_text(json, "name", name_text(&first->host, text));
	json_text(json, "address",
	    first->type != TYPE_DHCID ? addr_host_text(&first->address, text)
				      : NULL);
	json_begin_array(json, "types");
	json_text(json, NULL, type_text(first->type, text));
	if (line->has_second_type)
		json_text(json, NULL, "PTR");
	json_end_array(json);
	json_text(json, "reason", finding_reason_text(first->reason));
	json_end_object(json);
}

void
listing_print_json(const struct judge *judge)
{
	struct json json = {.out = stdout};
	enum finding_verdict verdict;
	struct line line;
	size_t at = 0;

	json_begin_object(&json, NULL);
	json_begin_array(&json, "hosts");
	while (next_line(&judge->found, &at, &line))
		print_line_json(&json, &line);
	json_end_array(&json);
	json_begin_object(&json, "totals");
	for (verdict = 0; verdict < VERDICT_COUNT; verdict++)
		json_uint(&json, verdict_names[verdict],
		    listing_count(judge, verdict));
	json_uint(&json, "leases", judge->nleases);
	json_uint(&json, "unjudged", judge->nunjudged);
	json_end_object(&json);
	json_end_object(&json);
}
