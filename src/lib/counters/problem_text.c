/* SPDX-License-Identifier: ISC */
#include "lib/counters/problem_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/age.h"

/* The fields of an exported line, which are separated by tabs. */
enum field {
	FIELD_TIME,
	FIELD_COUNT,
	FIELD_CAUSE,
	FIELD_DHCID_TYPE,
	FIELD_NAME,
	FIELD_ADDRESS,
	FIELD_KEY,
	FIELD_REASON,
	FIELDS
};

/* Returns the text of the address, or NULL if there is none. */
static const char *
address_text(const struct problem_entry *e, char buf[ADDR_TEXT_MAX])
{
	return e->address.sa.sa_family != AF_UNSPEC
		   ? addr_host_text(&e->address, buf)
		   : NULL;
}

/* Returns the text of the key, or NULL if there is none. */
static const char *
key_text(const struct problem_entry *e, char buf[NAME_TEXT_MAX])
{
	return e->key.len > 0 ? name_text(&e->key, buf) : NULL;
}

void
problem_text_print(FILE *out, const struct problem_list *list, size_t max,
    void (*print)(FILE *out, const char *text))
{
	char buf[2 * NAME_TEXT_MAX + 2 * PROBLEM_REASON_SIZE];
	char name[NAME_TEXT_MAX], address[ADDR_TEXT_MAX], age[AGE_TEXT_MAX];
	struct sbuf text;
	size_t i;

	for (i = 0; i < list->count && i < max; i++) {
		const struct problem_entry *e = &list->entries[i];

		sbuf_init(&text, buf, sizeof(buf));
		sbuf_addf(&text, "%s ago", age_since(e->at_s, age));
		if (e->count > 1)
			sbuf_addf(&text, " (%" PRIu64 " times)", e->count);
		sbuf_addf(&text, ": %s", name_text(&e->name, name));
		if (address_text(e, address) != NULL)
			sbuf_addf(&text, " at %s", address);
		if (key_text(e, name) != NULL)
			sbuf_addf(&text, ", key %s", name);
		sbuf_addf(&text, ": %s", e->reason);
		print(out, text.text);
	}
}

void
problem_text_print_json(struct json *json, const struct problem_list *list)
{
	char text[NAME_TEXT_MAX];
	size_t i;

	json_begin_array(json, "problems");
	for (i = 0; i < list->count; i++) {
		const struct problem_entry *e = &list->entries[i];

		json_begin_object(json, NULL);
		json_uint(json, "at", e->at_s);
		json_uint(json, "count", e->count);
		json_string(json, "name", name_text(&e->name, text));
		json_string(json, "requested_address", address_text(e, text));
		json_string(json, "key", key_text(e, text));
		json_string(json, "cause", problem_cause_name(e->cause));
		json_string(json, "reason", e->reason);
		json_end_object(json);
	}
	json_end_array(json);
}

void
problem_text_export(FILE *out, const struct problem_list *list)
{
	char name[NAME_TEXT_MAX], address[ADDR_TEXT_MAX], key[NAME_TEXT_MAX];
	size_t i;

	for (i = 0; i < list->count; i++) {
		const struct problem_entry *e = &list->entries[i];

		fprintf(out,
		    "%" PRIu64 "\t%" PRIu64 "\t%s\t%" PRIu32
		    "\t%s\t%s\t%s\t%s\n",
		    e->at_s, e->count, problem_cause_name(e->cause),
		    e->dhcid_type, name_text(&e->name, name),
		    address_text(e, address) != NULL ? address : "",
		    key_text(e, key) != NULL ? key : "", e->reason);
	}
}

bool
problem_text_import(char *line, struct problem_entry *e)
{
	const char *fields[FIELDS];
	size_t i;

	for (i = 0; i < FIELDS; i++) {
		fields[i] = strsep(&line, "\t\n");
		if (fields[i] == NULL)
			return false;
	}
	*e = (struct problem_entry){
	    .at_s = strtoull(fields[FIELD_TIME], NULL, 10),
	    .count = strtoull(fields[FIELD_COUNT], NULL, 10),
	    .dhcid_type =
		(uint32_t)strtoul(fields[FIELD_DHCID_TYPE], NULL, 10)};
	/* Causes go by name: the daemon may be of another version. */
	while (e->cause <= PROBLEM_EDIT_UNDONE &&
	       strcmp(problem_cause_name(e->cause), fields[FIELD_CAUSE]) != 0)
		e->cause++;
	snprintf(e->reason, sizeof(e->reason), "%s", fields[FIELD_REASON]);
	return e->cause <= PROBLEM_EDIT_UNDONE &&
	       name_from_text(fields[FIELD_NAME], &e->name) &&
	       (fields[FIELD_ADDRESS][0] == '\0' ||
		   addr_parse_bare(fields[FIELD_ADDRESS], &e->address)) &&
	       (fields[FIELD_KEY][0] == '\0' ||
		   name_from_text(fields[FIELD_KEY], &e->key));
}
