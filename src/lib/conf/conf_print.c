/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include "lib/base/sbuf.h"

static void
indent(FILE *out, unsigned depth)
{
	while (depth-- > 0)
		fputc('\t', out);
}

static void
print_quoted(FILE *out, const char *text)
{
	const char *c;

	fputc('"', out);
	for (c = text; *c != '\0'; c++) {
		if (*c == '"' || *c == '\\')
			fprintf(out, "\\%c", *c);
		else if ((unsigned char)*c < 0x20 || *c == 0x7f)
			fprintf(out, "\\x%02x", (unsigned)*c);
		else
			fputc(*c, out);
	}
	fputc('"', out);
}

/* Returns the text of a field, or NULL if the setting is to be omitted. */
static const char *
format_field(const struct conf_setting *def, const void *field,
    char buf[CONF_TEXT_MAX])
{
	return def->text != NULL ? def->text(field, buf)
				 : *(char *const *)field;
}

static void print_group(FILE *out, const struct conf_table *table,
    const void *base, unsigned depth);

void
conf_print_value(FILE *out, const struct conf_setting *def, const void *base,
    unsigned depth)
{
	const void *field = (const char *)base + def->offset;
	const struct conf_keyword *keyword = def->keywords;
	char buf[CONF_TEXT_MAX];
	const char *text, *items;
	size_t i, n;

	switch (def->type) {
	case CONF_UINT:
	case CONF_KEYWORD:
	case CONF_KEYWORD_OR_UINT:
		while (keyword != NULL && keyword->text != NULL &&
		       keyword->value != *(const unsigned *)field)
			keyword++;
		if (keyword != NULL && keyword->text != NULL)
			print_quoted(out, keyword->text);
		else
			fprintf(out, "%u", *(const unsigned *)field);
		break;
	case CONF_BOOL:
		fputs(*(const bool *)field ? "true" : "false", out);
		break;
	case CONF_STRING:
		text = format_field(def, field, buf);
		if (text != NULL)
			print_quoted(out, text);
		break;
	case CONF_GROUP:
		print_group(out, def->table, field, depth);
		break;
	case CONF_STRINGS:
		items = conf_setting_items(def, base, &n);
		fputc('[', out);
		for (i = 0; i < n; i++) {
			fputs(i > 0 ? ", " : " ", out);
			print_quoted(out,
			    def->text(items + i * def->item_size, buf));
		}
		if (n == 0 && def->def_text != NULL)
			fprintf(out, " %s", def->def_text);
		fputs(" ]", out);
		break;
	case CONF_GROUPS:
		items = conf_setting_items(def, base, &n);
		fputs("(\n", out);
		for (i = 0; i < n; i++) {
			indent(out, depth + 1);
			print_group(out, def->table, items + i * def->item_size,
			    depth + 1);
			fputs(i + 1 < n ? ",\n" : "\n", out);
		}
		fputc(')', out);
		break;
	}
}

static void
print_settings(FILE *out, const struct conf_table *table, const void *base,
    unsigned depth)
{
	char buf[CONF_TEXT_MAX];
	size_t i;

	for (i = 0; i < table->nsettings; i++) {
		const struct conf_setting *def = &table->settings[i];

		if ((def->type == CONF_STRING || def->type == CONF_GROUP) &&
		    format_field(def, (const char *)base + def->offset, buf) ==
			NULL)
			continue;
		indent(out, depth);
		fprintf(out, "%s = ", def->name);
		conf_print_value(out, def, base, depth);
		fputs(";\n", out);
	}
}

static void
print_group(FILE *out, const struct conf_table *table, const void *base,
    unsigned depth)
{
	fputs("{\n", out);
	print_settings(out, table, base, depth + 1);
	indent(out, depth);
	fputc('}', out);
}

void
conf_print(const struct conf *conf, FILE *out)
{
	print_settings(out, &conf_table_top, conf, 0);
}

static void
add_listeners(struct sbuf *out, const struct addr *addrs, size_t count,
    const char *proto)
{
	char addr[ADDR_TEXT_MAX];
	size_t i;

	for (i = 0; i < count; i++)
		sbuf_addf(out, "%s%s/%s", out->len > 0 ? ", " : "",
		    addr_text(&addrs[i], addr), proto);
}

const char *
conf_summary(const struct conf *conf, char text[CONF_SUMMARY_MAX])
{
	char buf[CONF_SUMMARY_MAX - 100];
	struct sbuf listeners;

	sbuf_init(&listeners, buf, sizeof(buf));
	add_listeners(&listeners, conf->listen_udp, conf->nlisten_udp, "udp");
	add_listeners(&listeners, conf->listen_tcp, conf->nlisten_tcp, "tcp");
	snprintf(text, CONF_SUMMARY_MAX,
	    "%zu target%s, %zu client key%s, listening on %s%s", conf->ntargets,
	    conf->ntargets == 1 ? "" : "s", conf->nclients,
	    conf->nclients == 1 ? "" : "s", buf,
	    listeners.truncated ? " ..." : "");
	return text;
}
