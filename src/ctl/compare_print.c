/* SPDX-License-Identifier: ISC */
#include "ctl/compare_print.h"

#include <inttypes.h>

#include "dns/text.h"

/* A record's fields as text. Names and RDATA are printable ASCII. */
struct fields {
	char name[NAME_TEXT_MAX];
	uint32_t ttl;
	const char *type;
	char type_octets[TYPE_TEXT_MAX];
	char rdata[RDATA_TEXT_MAX];
};

static const struct fields *
read_fields(const struct record *record)
{
	static struct fields f;
	struct name owner;
	struct sbuf rdata;
	uint16_t type;
	struct rd r;

	rd_init(&r, record->octets, record->len);
	name_read(&r, &owner);
	(void)name_text(&owner, f.name);
	type = rd_u16(&r);
	f.type = type_text(type, f.type_octets);
	f.ttl = rd_u32(&r);
	sbuf_init(&rdata, f.rdata, sizeof(f.rdata));
	rdata_add_text(&rdata, type, r);
	return &f;
}

static void
print_targets(FILE *out, const struct compare *c, uint32_t targets)
{
	size_t i;

	for (i = 0; i < c->ntargets; i++) {
		if ((targets >> i & 1) != 0)
			fprintf(out, " %s", c->targets[i]->name);
	}
}

/* A comment, in a line of its own: nsupdate knows no other. */
static void
print_head(FILE *out, const struct compare *c, size_t truth, uint32_t targets)
{
	char zone[NAME_TEXT_MAX];

	fprintf(out, "; %s: ", name_text(c->zone, zone));
	if (truth == COMPARE_NO_TRUTH) {
		fputs("on", out);
		print_targets(out, c, targets);
		fputs(", not on", out);
		print_targets(out, c, ~targets);
	} else {
		fputs("at", out);
		print_targets(
		    out, c, (targets >> truth & 1) != 0 ? ~targets : targets);
	}
	fputc('\n', out);
}

/* In which order groups come: what is deleted goes first, since a record that
 * differs in its TTL alone is deleted whatever the TTL. */
static uint64_t
place_of(uint32_t targets, size_t truth)
{
	bool is_added =
	    truth != COMPARE_NO_TRUTH && (targets >> truth & 1) != 0;

	return (uint64_t)is_added << 32 | targets;
}

void
compare_print(FILE *out, const struct compare *c, size_t truth)
{
	const struct diff_record *records = c->diff.records;
	uint64_t done = 0, next, place;
	const struct fields *f;
	size_t i;

	for (;; done = next) {
		next = UINT64_MAX;
		for (i = 0; i < c->diff.count; i++) {
			place = place_of(records[i].targets, truth);
			if (place > done && place < next)
				next = place;
		}
		if (next == UINT64_MAX)
			return;
		print_head(out, c, truth, (uint32_t)next);
		for (i = 0; i < c->diff.count; i++) {
			if (place_of(records[i].targets, truth) != next)
				continue;
			if (truth != COMPARE_NO_TRUTH)
				fprintf(out, "update %s ",
				    (records[i].targets >> truth & 1) != 0
					? "add"
					: "delete");
			f = read_fields(&records[i].record);
			fprintf(out, "%s %" PRIu32 " IN %s %s\n", f->name,
			    f->ttl, f->type, f->rdata);
		}
	}
}

/* Printable ASCII. */
static void
print_string(FILE *out, const char *text)
{
	fputc('"', out);
	for (; *text != '\0'; text++) {
		if (*text == '"' || *text == '\\')
			fputc('\\', out);
		fputc(*text, out);
	}
	fputc('"', out);
}

static void
print_names(FILE *out, const struct compare *c, uint32_t targets)
{
	const char *separator = "";
	size_t i;

	fputc('[', out);
	for (i = 0; i < c->ntargets; i++) {
		if ((targets >> i & 1) == 0)
			continue;
		fprintf(out, "%s\"%s\"", separator, c->targets[i]->name);
		separator = ", ";
	}
	fputc(']', out);
}

void
compare_print_json(
    FILE *out, const struct compare *c, enum compare_result result)
{
	static const char *const results[] = {"equal", "different", "failed"};
	const struct fields *f;
	char zone[NAME_TEXT_MAX];
	size_t i;

	fputs("{\"zone\": ", out);
	print_string(out, name_text(c->zone, zone));
	fprintf(out, ", \"result\": \"%s\", \"targets\": {", results[result]);
	for (i = 0; i < c->ntargets; i++) {
		fprintf(out,
		    "%s\"%s\": {\"names\": %zu, \"error\": ", i > 0 ? ", " : "",
		    c->targets[i]->name, c->nnames[i]);
		if (c->errors[i][0] != '\0')
			print_string(out, c->errors[i]);
		else
			fputs("null", out);
		fputc('}', out);
	}
	fputs("}, \"differences\": [", out);
	for (i = 0; i < c->diff.count; i++) {
		f = read_fields(&c->diff.records[i].record);
		fprintf(out, "%s{\"name\": ", i > 0 ? ",\n" : "\n");
		print_string(out, f->name);
		fprintf(out,
		    ", \"ttl\": %" PRIu32 ", \"type\": \"%s\", \"data\": ",
		    f->ttl, f->type);
		print_string(out, f->rdata);
		fputs(", \"on\": ", out);
		print_names(out, c, c->diff.records[i].targets);
		fputs(", \"not_on\": ", out);
		print_names(out, c, ~c->diff.records[i].targets);
		fputc('}', out);
	}
	fputs("]}", out);
}
