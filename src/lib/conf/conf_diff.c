/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include <stdarg.h>

#define FILL_HINT "fill zones outside sync_zones with \"ddns-muxctl sync\""

struct diff {
	void (*emit)(void *arg, const char *line);
	void *arg;
	char line[CONF_DIFF_LINE_MAX];
};

static void emit(struct diff *d, const char *fmt, ...) PRINTF_LIKE(2, 3);

static void
emit(struct diff *d, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(d->line, sizeof(d->line), fmt, ap);
	va_end(ap);
	d->emit(d->arg, d->line);
}

/* Returns a value's canonical text (caller frees), or NULL if out of memory. */
static char *
format_value(const struct conf_setting *def, const void *base)
{
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	if (out == NULL)
		return NULL;
	conf_print_value(out, def, base, 0);
	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}

/* Reports changed settings. prefix is "" or e.g. "target pdns-1: ". */
static void
compare_group(struct diff *d, const char *prefix,
    const struct conf_table *table, const void *old, const void *new)
{
	const struct conf_setting *def;
	char *a, *b;
	size_t i;

	for (i = 0; i < table->nsettings; i++) {
		def = &table->settings[i];
		if (def->type == CONF_GROUP || def->type == CONF_GROUPS)
			continue;
		a = format_value(def, old);
		b = format_value(def, new);
		if (a == NULL || b == NULL)
			emit(d, "%s%s: cannot compare (out of memory)", prefix,
			    def->name);
		else if (strcmp(a, b) != 0)
			emit(d, "%s%s: %s -> %s%s", prefix, def->name, a, b,
			    def->requires_restart ? " (requires a restart)"
						  : "");
		free(a);
		free(b);
	}
}

/* Secrets are masked in the canonical text, so compare them separately. */
static void
compare_secret(struct diff *d, const char *prefix, const struct conf_tsig *old,
    const struct conf_tsig *new)
{
	if (old->secret_len != new->secret_len ||
	    memcmp(old->secret, new->secret, old->secret_len) != 0)
		emit(d, "%ssecret changed", prefix);
}

static bool
has_new_zones(const struct zone_set *old, const struct zone_set *new)
{
	size_t i;

	for (i = 0; i < new->count; i++) {
		if (!zone_set_covers(old, &new->names[i]))
			return true;
	}
	return new->count == 0 && old->count > 0; /* empty: every zone */
}

static void
compare_targets(struct diff *d, const struct conf *old, const struct conf *new)
{
	char prefix[CONF_NAME_MAX + 32];
	size_t i;

	for (i = 0; i < old->ntargets; i++) {
		if (conf_find_target(new, old->targets[i].name) == NULL)
			emit(d, "target %s: removed", old->targets[i].name);
	}
	for (i = 0; i < new->ntargets; i++) {
		const struct conf_target *b = &new->targets[i];
		const struct conf_target *a = conf_find_target(old, b->name);

		if (a == NULL) {
			emit(d, "target %s: added: " FILL_HINT, b->name);
			continue;
		}
		snprintf(prefix, sizeof(prefix), "target %s: ", b->name);
		compare_group(d, prefix, &conf_table_target, a, b);
		if (has_new_zones(&a->zones, &b->zones))
			emit(d, "%snew zones: " FILL_HINT, prefix);
		if (a->tsig.is_unsigned || b->tsig.is_unsigned)
			continue;
		strlcat(prefix, "tsig ", sizeof(prefix));
		compare_group(d, prefix, &conf_table_tsig, &a->tsig, &b->tsig);
		compare_secret(d, prefix, &a->tsig, &b->tsig);
	}
}

static void
compare_clients(struct diff *d, const struct conf *old, const struct conf *new)
{
	char name[NAME_TEXT_MAX], prefix[NAME_TEXT_MAX + 16];
	size_t i;

	for (i = 0; i < old->nclients; i++) {
		const struct name *n = &old->clients[i].tsig.name;

		if (conf_find_client(new, n) == NULL)
			emit(d, "key %s: removed", name_text(n, name));
	}
	for (i = 0; i < new->nclients; i++) {
		const struct conf_client *b = &new->clients[i];
		const struct conf_client *a =
		    conf_find_client(old, &b->tsig.name);

		name_text(&b->tsig.name, name);
		if (a == NULL) {
			emit(d, "key %s: added", name);
			continue;
		}
		snprintf(prefix, sizeof(prefix), "key %s: ", name);
		compare_group(d, prefix, &conf_table_client, a, b);
		compare_secret(d, prefix, &a->tsig, &b->tsig);
	}
}

void
conf_diff(const struct conf *old, const struct conf *new,
    void (*line)(void *arg, const char *line), void *arg)
{
	struct diff d = {.emit = line, .arg = arg};

	compare_group(&d, "", &conf_table_top, old, new);
	compare_clients(&d, old, new);
	compare_targets(&d, old, new);
}
