/* SPDX-License-Identifier: ISC */
#include "lib/base/json.h"

#include <assert.h>
#include <inttypes.h>

static void
put_string(FILE *out, const char *text)
{
	fputc('"', out);
	for (; *text != '\0'; text++) {
		if (*text < ' ' || *text > '~')
			fprintf(out, "\\u%04x", (unsigned char)*text);
		else if (*text == '"' || *text == '\\')
			fprintf(out, "\\%c", *text);
		else
			fputc(*text, out);
	}
	fputc('"', out);
}

static void
begin_value(struct json *j, const char *name)
{
	if (j->needs_comma)
		fputs(", ", j->out);
	j->needs_comma = true;
	if (name != NULL) {
		put_string(j->out, name);
		fputs(": ", j->out);
	}
}

static void
begin_container(struct json *j, const char *name, char bracket)
{
	begin_value(j, name);
	fputc(bracket, j->out);
	j->depth++;
	j->needs_comma = false;
}

static void
end_container(struct json *j, char bracket)
{
	assert(j->depth > 0);
	fputc(bracket, j->out);
	j->needs_comma = --j->depth > 0;
	if (j->depth == 0)
		fputc('\n', j->out);
}

void
json_begin_object(struct json *j, const char *name)
{
	begin_container(j, name, '{');
}

void
json_end_object(struct json *j)
{
	end_container(j, '}');
}

void
json_begin_array(struct json *j, const char *name)
{
	begin_container(j, name, '[');
}

void
json_end_array(struct json *j)
{
	end_container(j, ']');
}

void
json_string(struct json *j, const char *name, const char *text)
{
	begin_value(j, name);
	if (text != NULL)
		put_string(j->out, text);
	else
		fputs("null", j->out);
}

void
json_number(struct json *j, const char *name, const char *text)
{
	begin_value(j, name);
	fputs(text != NULL ? text : "null", j->out);
}

void
json_uint(struct json *j, const char *name, uint64_t value)
{
	begin_value(j, name);
	fprintf(j->out, "%" PRIu64, value);
}

void
json_bool(struct json *j, const char *name, bool value)
{
	begin_value(j, name);
	fputs(value ? "true" : "false", j->out);
}
