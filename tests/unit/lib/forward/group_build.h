/* SPDX-License-Identifier: ISC */
/*
 * Guarded writes for the tests of group commit. A write is a list of records,
 * such as "?host +host". Each is an operation and a name relative to the zone:
 * "?" requires that the name is not in use, "+" adds an address, "-" deletes
 * it, "=" deletes its RRset, "!" deletes the name, and ">" deletes the MX
 * RRset. "*" adds a TXT record that fills half of a message.
 */
#ifndef UNIT_GROUP_BUILD_H
#define UNIT_GROUP_BUILD_H

#include "check.h"
#include "lib/forward/group.h"
#include "sync_build.h"

#define WRITES_MAX 64

static const struct marker first_marker = {7, 30, 20, 0, false};

static inline void
add_operation(struct builder *builder, char operation, const struct name *owner)
{
	static const uint8_t empty_strings[DNS_MSG_MAX / 2];
	struct rr rr = rr_of(owner, "a1");

	if (operation == '*') {
		rr.type = TYPE_TXT;
		rd_init(&rr.rdata, empty_strings, sizeof(empty_strings));
	} else if (operation != '+') {
		rr.class =
		    strchr("?-", operation) != NULL ? CLASS_NONE : CLASS_ANY;
		rr.ttl = 0;
	}
	if (strchr("+-*", operation) == NULL)
		rr.rdata.end = 0;
	if (strchr("?!", operation) != NULL)
		rr.type = TYPE_ANY;
	if (operation == '>')
		rr.type = TYPE_MX;
	builder_add(builder, operation == '?' ? MSG_PREREQ : MSG_UPDATE, &rr);
}

/* Returns a write that is valid for WRITES_MAX calls. */
static inline struct request *
write_in(const char *zone_text, const struct marker *marker,
    const char *records)
{
	static uint8_t bufs[WRITES_MAX][DNS_MSG_MAX];
	static struct request writes[WRITES_MAX];
	static size_t count;
	struct name zone = name_of(zone_text);
	size_t i = count++ % WRITES_MAX;
	struct builder builder;

	builder_init(&builder, bufs[i], OPCODE_UPDATE, &zone, TYPE_SOA);
	metadata_add_marker(&builder, MSG_PREREQ, &zone, marker);
	while (*records != '\0') {
		int len = (int)strcspn(records, " ");
		char text[NAME_TEXT_MAX];
		struct name owner;

		snprintf(text, sizeof(text), "%.*s%s%s", len - 1, records + 1,
		    len > 1 ? "." : "", zone_text);
		owner = name_of(text);
		add_operation(&builder, records[0], &owner);
		records += len + (records[len] == ' ');
	}
	assert_true(metadata_end_request(&builder, &writes[i]));
	writes[i].is_internal = false;
	group_mark_write(&writes[i]);
	return &writes[i];
}

static inline struct request *
write_of(const char *records)
{
	return write_in("example.test", &first_marker, records);
}

/* Returns a write with one record, at a name that no other write has. */
static inline struct request *
unique_write(char operation)
{
	static unsigned count;
	char text[sizeof("+h4294967295")];

	snprintf(text, sizeof(text), "%ch%u", operation, count++);
	return write_of(text);
}

#endif
