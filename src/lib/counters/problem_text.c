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
address_text(const struct problem_entry *entry, char buf[ADDR_TEXT_MAX])
{
	return entry->address.sa.sa_family != AF_UNSPEC
		   ? addr_host_text(&entry->address, buf)
		   : NULL;
}

/* Returns the text of the key, or NULL if there is none. */
static const char *
key_text(const struct problem_entry *entry, char buf[NAME_TEXT_MAX])
{
	return entry->key.len > 0 ? name_text(&entry->key, buf) : NULL;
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
		const struct problem_entry *entry = &list->entries[i];

		sbuf_init(&text, buf, sizeof(buf));
		sbuf_addf(&text, "%s ago", age_since(entry->at_s, age));
		if (entry->count > 1)
			sbuf_addf(&text, " (%" PRIu64 " times)", entry->count);
		sbuf_addf(&text, ": %s", name_text(&entry->name, name));
		if (address_text(entry, address) != NULL)
			sbuf_addf(&text, " at %s", address);
		if (key_text(entry, name) != NULL)
			sbuf_addf(&text, ", key %s", name);
		sbuf_addf(&text, ": %s", entry->reason);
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
		const struct problem_entry *entry = &list->entries[i];

		json_begin_object(json, NULL);
		json_uint(json, "at", entry->at_s);
		json_uint(json, "count", entry->count);
		json_text(json, "name", name_text(&entry->name, text));
		json_text(json, "requested_address", address_text(entry, text));
		json_text(json, "key", key_text(entry, text));
		json_text(json, "cause", counters_name(entry->cause));
		json_text(json, "reason", entry->reason);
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
		const struct problem_entry *entry = &list->entries[i];

		fprintf(out,
		    "%" PRIu64 "\t%" PRIu64 "\t%s\t%" PRIu32
		    "\t%s\t%s\t%s\t%s\n",
		    entry->at_s, entry->count, counters_name(entry->cause),
		    entry->dhcid_type, name_text(&entry->name, name),
		    address_text(entry, address) != NULL ? address : "",
		    key_text(entry, key) != NULL ? key : "", entry->reason);
	}
}

bool
problem_text_import(char *line, struct problem_entry *entry)
{
	const char *fields[FIELDS];
	size_t i;

	for (i = 0; i < FIELDS; i++) {
		fields[i] = strsep(&line, "\t\n");
		if (fields[i] == NULL)
			return false;
	}
	*entry = (struct problem_entry){
	    .at_s = strtoull(fields[FIELD_TIME], NULL, 10),
	    .count = strtoull(fields[FIELD_COUNT], NULL, 10),
	    .dhcid_type =
		(uint32_t)strtoul(fields[FIELD_DHCID_TYPE], NULL, 10)};
	/* Causes go by name: the daemon may be of another version. */
	while (entry->cause < STAT_COUNT &&
	       strcmp(counters_name(entry->cause), fields[FIELD_CAUSE]) != 0)
		entry->cause++;
	snprintf(entry->reason, sizeof(entry->reason), "%s",
	    fields[FIELD_REASON]);
	return entry->cause < STAT_COUNT &&
	       name_from_text(fields[FIELD_NAME], &entry->name) &&
	       (fields[FIELD_ADDRESS][0] == '\0' ||
		   addr_parse_bare(fields[FIELD_ADDRESS], &entry->address)) &&
	       (fields[FIELD_KEY][0] == '\0' ||
		   name_from_text(fields[FIELD_KEY], &entry->key));
}
