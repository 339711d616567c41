/* SPDX-License-Identifier: ISC */
#include "lib/request/audit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/dns/rdata.h"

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
begin_line(struct writer *w)
{
	sbuf_init(&w->line, w->buf, sizeof(w->buf));
	sbuf_addf(&w->line, "audit id=%s record=%zu", w->audit->id, w->number);
	if (++w->part > 1)
		sbuf_addf(&w->line, " part=%u", w->part);
}

static void
break_line(struct writer *w)
{
	sbuf_add(&w->line, MORE);
	w->audit->emit(w->audit->arg, w->line.text);
	begin_line(w);
}

static size_t
space_left(const struct writer *w)
{
	return FIELDS_LEN_MAX - w->line.len;
}

/* Adds an unquoted field. Only a value of more than half a line, which has to
 * be a name full of escapes, may be split: its key is then repeated. */
static void
add_field(struct writer *w, const char *key, const char *value)
{
	size_t key_len = strlen(key) + 2, len; /* with " " and "=" */

	do {
		len = strlen(value);
		if (len > FIELDS_LEN_MAX / 2)
			len = FIELDS_LEN_MAX / 2;
		if (key_len + len > space_left(w))
			break_line(w);
		len = strlen(value);
		if (len > space_left(w) - key_len)
			len = space_left(w) - key_len;
		sbuf_addf(&w->line, " %s=%.*s", key, (int)len, value);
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
add_data(struct writer *w, const struct rr *rr)
{
	static const char start[] = " data=\"";
	const char *c, *escaped;
	struct sbuf text;

	sbuf_init(&text, w->audit->scratch, RDATA_TEXT_MAX);
	rdata_add_text(&text, rr->type, rr->rdata);
	c = text.text;
	do {
		if (space_left(w) < sizeof(start) + ESCAPE_LEN_MAX)
			break_line(w);
		sbuf_add(&w->line, start);
		for (; *c != '\0' && space_left(w) > ESCAPE_LEN_MAX; c++) {
			escaped = escape(*c, rr->type);
			if (escaped != NULL)
				sbuf_add(&w->line, escaped);
			else
				sbuf_add_len(&w->line, c, 1);
		}
		sbuf_add(&w->line, "\"");
	} while (*c != '\0');
}

static const char *
operation_text(const struct rr *rr)
{
	if (rr->class == CLASS_IN)
		return "add";
	if (rr->class == CLASS_NONE)
		return "delete";
	return rr->type == TYPE_ANY ? "delete-name" : "delete-rrset";
}

static void
add_results(struct writer *w)
{
	const struct audit *a = w->audit;
	char key[sizeof("target.") + CONF_NAME_MAX];
	size_t t;

	if (a->rcode != NULL)
		add_field(w, "rcode", a->rcode);
	for (t = 0; t < a->conf->ntargets; t++) {
		if (a->results[t] == NULL)
			continue;
		snprintf(
		    key, sizeof(key), "target.%s", a->conf->targets[t].name);
		add_field(w, key, a->results[t]);
	}
}

void
audit_record(const struct audit *a, size_t number, const struct rr *rr)
{
	struct writer w = {.audit = a, .number = number};
	char text[NAME_TEXT_MAX];
	struct name owner = rr->owner;

	begin_line(&w);
	add_field(&w, "client", a->client);
	if (a->user != NULL)
		add_field(&w, "user", a->user);
	if (a->key != NULL)
		add_field(&w, "key", name_text(a->key, text));
	add_field(&w, "zone", name_text(a->zone, text));
	add_field(&w, "op", operation_text(rr));
	/* A client cannot evade a search by changing the case. */
	name_lower(&owner);
	add_field(&w, "name", name_text(&owner, text));
	add_field(&w, "type", type_text(rr->type, text));
	snprintf(text, sizeof(text), "%" PRIu32, rr->ttl);
	add_field(&w, "ttl", text);
	add_results(&w);
	/* Last, so that long data displaces nothing from the first line. */
	if (rr->class != CLASS_ANY)
		add_data(&w, rr);
	a->emit(a->arg, w.line.text);
}

/* Returns the characters of the fields that all records of a have in common. */
static size_t
measure_common(const struct audit *a)
{
	size_t len = sizeof(" client= user= key= zone= rcode=") +
		     strlen(a->client),
	       t;
	char text[NAME_TEXT_MAX];

	len += strlen(name_text(a->zone, text));
	len += a->user != NULL ? strlen(a->user) : 0;
	len += a->key != NULL ? strlen(name_text(a->key, text)) : 0;
	len += a->rcode != NULL ? strlen(a->rcode) : 0;
	for (t = 0; t < a->conf->ntargets; t++) {
		if (a->results[t] != NULL)
			len += sizeof(" target.=") +
			       strlen(a->conf->targets[t].name) +
			       strlen(a->results[t]);
	}
	return len;
}

/* Returns at least the characters of the other fields of a record. */
static size_t
bound_fields(const struct audit *a, const struct rr *rr)
{
	size_t len =
	    sizeof(" op=delete-rrset name= type=OPENPGPKEY ttl=4294967295") +
	    NAME_ESCAPE_LEN * (size_t)rr->owner.len;
	struct wr expanded;

	if (rr->class == CLASS_ANY)
		return len;
	wr_init(&expanded, (uint8_t *)a->scratch, RDATA_TEXT_MAX);
	rdata_write(&expanded, rr->type, rr->rdata);
	return len + sizeof(" data=\"\\\\# 65535 \"") +
	       ESCAPE_LEN_MAX * expanded.pos;
}

size_t
audit_bound_size(const struct audit *a, struct rd records)
{
	size_t start_len = sizeof("audit id= record=65535") + strlen(a->id);
	size_t break_len = sizeof(MORE " part=65535 data=\"\"") + start_len;
	/* A line is broken only if it is about half full. */
	size_t line_len_min = FIELDS_LEN_MAX / 2 - sizeof(" zone=") - break_len;
	size_t common_len = measure_common(a), size = 0, len;
	struct rr rr;

	while (rd_ok(&records) && !rd_at_end(&records)) {
		rr_read(&records, &rr);
		len = common_len + bound_fields(a, &rr);
		size += LOG_LINE_OVERHEAD + start_len + len +
			len / line_len_min * (LOG_LINE_OVERHEAD + break_len);
	}
	return size;
}
