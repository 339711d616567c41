/* SPDX-License-Identifier: ISC */
#include "lib/request/audit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/dns/rdata.h"
#include "lib/dns/update.h"

/* Ends a line that the next part continues. */
#define MORE " more=yes"
/* Characters of a line's fields. The rest is for a closing quote and MORE. */
#define FIELDS_LEN_MAX (LOG_LINE_MAX - 1 - sizeof(MORE))
#define ESCAPE_LEN_MAX 5 /* the longest result of escape() */

/* The lines of one record. */
struct writer {
	const struct audit *audit;
	size_t number;
	unsigned part; /* of the current line, from 1 */
	struct sbuf line;
	char buf[LOG_LINE_MAX];
};

static void
begin_line(struct writer *writer)
{
	sbuf_init(&writer->line, writer->buf, sizeof(writer->buf));
	sbuf_addf(&writer->line, "audit id=%s record=%zu", writer->audit->id,
	    writer->number);
	if (++writer->part > 1)
		sbuf_addf(&writer->line, " part=%u", writer->part);
}

static void
break_line(struct writer *writer)
{
	sbuf_add(&writer->line, MORE);
	writer->audit->emit(writer->audit->arg, writer->line.text);
	begin_line(writer);
}

static size_t
space_left(const struct writer *writer)
{
	return FIELDS_LEN_MAX - writer->line.len;
}

/* Adds an unquoted field. Only a value of more than half a line, which has to
 * be a name full of escapes, may be split: its key is then repeated. */
static void
add_field(struct writer *writer, const char *key, const char *value)
{
	size_t key_len = strlen(key) + 2, len; /* with " " and "=" */

	do {
		len = strlen(value);
		if (len > FIELDS_LEN_MAX / 2)
			len = FIELDS_LEN_MAX / 2;
		if (key_len + len > space_left(writer))
			break_line(writer);
		len = strlen(value);
		if (len > space_left(writer) - key_len)
			len = space_left(writer) - key_len;
		sbuf_addf(&writer->line, " %s=%.*s", key, (int)len, value);
		value += len;
	} while (*value != '\0');
}

/*
 * Returns the form of a character of RDATA text within quotes, or NULL if it is
 * unchanged. "=" becomes the equivalent \061 (RFC 1035 5.1), so that a search
 * for key=value cannot match inside a string. In base64 it is only padding.
 */
static const char *
escape(char c, uint16_t type)
{
	if (c == '"')
		return "\\\"";
	if (c == '\\')
		return "\\\\";
	return c == '=' && type != TYPE_DHCID ? "\\\\061" : NULL;
}

/* Adds the quoted RDATA, in as many lines as it needs. */
static void
add_data(struct writer *writer, const struct rr *rr)
{
	static const char start[] = " data=\"";
	const char *c, *escaped;
	struct sbuf text;

	sbuf_init(&text, writer->audit->scratch, RDATA_TEXT_MAX);
	rdata_add_text(&text, rr->type, rr->rdata);
	c = text.text;
	do {
		if (space_left(writer) < sizeof(start) + ESCAPE_LEN_MAX)
			break_line(writer);
		sbuf_add(&writer->line, start);
		for (; *c != '\0' && space_left(writer) > ESCAPE_LEN_MAX; c++) {
			escaped = escape(*c, rr->type);
			if (escaped != NULL)
				sbuf_add(&writer->line, escaped);
			else
				sbuf_add_len(&writer->line, c, 1);
		}
		sbuf_add(&writer->line, "\"");
	} while (*c != '\0');
}

static const char *const operation_names[OPERATION_COUNT] = {
    [OPERATION_ADD] = "add",
    [OPERATION_DELETE_RR] = "delete",
    [OPERATION_DELETE_RRSET] = "delete-rrset",
    [OPERATION_DELETE_NAME] = "delete-name"};

static void
add_results(struct writer *writer)
{
	const struct audit *audit = writer->audit;
	char key[sizeof("target.") + CONF_NAME_MAX];
	size_t t;

	if (audit->rcode != NULL)
		add_field(writer, "rcode", audit->rcode);
	for (t = 0; t < audit->conf->ntargets; t++) {
		if (audit->results[t] == NULL)
			continue;
		snprintf(key, sizeof(key), "target.%s",
		    audit->conf->targets[t].name);
		add_field(writer, key, audit->results[t]);
	}
}

void
audit_record(const struct audit *audit, size_t number, const struct rr *rr)
{
	struct writer writer = {.audit = audit, .number = number};
	char text[NAME_TEXT_MAX];
	struct name owner = rr->owner;

	begin_line(&writer);
	add_field(&writer, "client", audit->client);
	if (audit->user != NULL)
		add_field(&writer, "user", audit->user);
	if (audit->key != NULL)
		add_field(&writer, "key", name_text(audit->key, text));
	add_field(&writer, "zone", name_text(audit->zone, text));
	add_field(&writer, "op", operation_names[update_classify(rr)]);
	/* A client cannot evade a search by changing the case. */
	name_lower(&owner);
	add_field(&writer, "name", name_text(&owner, text));
	add_field(&writer, "type", type_text(rr->type, text));
	snprintf(text, sizeof(text), "%" PRIu32, rr->ttl);
	add_field(&writer, "ttl", text);
	add_results(&writer);
	/* Last, so that long data displaces nothing from the first line. */
	if (rr->class != CLASS_ANY)
		add_data(&writer, rr);
	audit->emit(audit->arg, writer.line.text);
}

/* Returns the characters of the fields that all records of a have in common. */
static size_t
measure_common(const struct audit *audit)
{
	size_t len = sizeof(" client= user= key= zone= rcode=") +
		     strlen(audit->client),
	       t;
	char text[NAME_TEXT_MAX];

	len += strlen(name_text(audit->zone, text));
	len += audit->user != NULL ? strlen(audit->user) : 0;
	len += audit->key != NULL ? strlen(name_text(audit->key, text)) : 0;
	len += audit->rcode != NULL ? strlen(audit->rcode) : 0;
	for (t = 0; t < audit->conf->ntargets; t++) {
		if (audit->results[t] != NULL)
			len += sizeof(" target.=") +
			       strlen(audit->conf->targets[t].name) +
			       strlen(audit->results[t]);
	}
	return len;
}

/* Returns at least the characters of the other fields of a record. */
static size_t
bound_fields(const struct audit *audit, const struct rr *rr)
{
	size_t len =
	    sizeof(" op=delete-rrset name= type=OPENPGPKEY ttl=4294967295") +
	    NAME_ESCAPE_LEN * (size_t)rr->owner.len;
	struct wr expanded;

	if (rr->class == CLASS_ANY)
		return len;
	wr_init(&expanded, (uint8_t *)audit->scratch, RDATA_TEXT_MAX);
	rdata_write(&expanded, rr->type, rr->rdata);
	return len + sizeof(" data=\"\\\\# 65535 \"") +
	       ESCAPE_LEN_MAX * expanded.pos;
}

size_t
audit_bound_size(const struct audit *audit, struct rd records)
{
	size_t start_len = sizeof("audit id= record=65535") + strlen(audit->id);
	size_t break_len = sizeof(MORE " part=65535 data=\"\"") + start_len;
	/* A line is broken only if it is about half full. */
	size_t line_len_min = FIELDS_LEN_MAX / 2 - sizeof(" zone=") - break_len;
	size_t common_len = measure_common(audit), size = 0, len;
	struct rr rr;

	while (rr_read(&records, &rr)) {
		len = common_len + bound_fields(audit, &rr);
		size += LOG_LINE_OVERHEAD + start_len + len +
			len / line_len_min * (LOG_LINE_OVERHEAD + break_len);
	}
	return size;
}
