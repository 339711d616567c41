/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include <errno.h>

#include "lib/base/sbuf.h"

static bool
is_list(const config_setting_t *setting)
{
	return config_setting_is_list(setting) ||
	       config_setting_is_array(setting);
}

/* Parses one of def->keywords. */
static void
read_keyword(struct conf_ctx *ctx, const struct conf_setting *def,
    const config_setting_t *value, unsigned *field)
{
	const char *text = config_setting_get_string(value);
	bool has_number = def->type == CONF_KEYWORD_OR_UINT;
	const struct conf_keyword *keyword;
	char buf[128];
	struct sbuf words;

	sbuf_init(&words, buf, sizeof(buf));
	for (keyword = def->keywords; keyword->text != NULL; keyword++) {
		if (strcmp(keyword->text, text) == 0) {
			*field = keyword->value;
			return;
		}
		if (keyword > def->keywords)
			sbuf_add(&words, keyword[1].text != NULL || has_number
					     ? ", "
					     : " or ");
		sbuf_addf(&words, "\"%s\"", keyword->text);
	}
	conf_diag_error(ctx, value, "\"%s\" must be %s%s, not \"%s\"",
	    def->name, buf, has_number ? " or a number" : "", text);
}

/* Parses a single value or one element of a list. */
static void
read_value(struct conf_ctx *ctx, const struct conf_setting *def,
    const config_setting_t *value, void *field)
{
	static const struct {
		int type;
		const char *text;
	} expected[] = {
	    [CONF_UINT] = {CONFIG_TYPE_INT, "an integer"},
	    [CONF_BOOL] = {CONFIG_TYPE_BOOL, "true or false"},
	    [CONF_KEYWORD] = {CONFIG_TYPE_STRING, "a string"},
	    [CONF_KEYWORD_OR_UINT] = {CONFIG_TYPE_STRING,
		"a string or an integer"},
	    [CONF_STRING] = {CONFIG_TYPE_STRING, "a string"},
	    [CONF_GROUP] = {CONFIG_TYPE_GROUP, "a group"},
	    [CONF_STRINGS] = {CONFIG_TYPE_STRING,
		"a string or a list of strings"},
	    [CONF_GROUPS] = {CONFIG_TYPE_GROUP, "a group or a list of groups"},
	};
	int type = config_setting_type(value);
	long long n;

	if (type == CONFIG_TYPE_INT64)
		type = CONFIG_TYPE_INT;
	if (type != expected[def->type].type &&
	    (type != CONFIG_TYPE_INT || def->type != CONF_KEYWORD_OR_UINT)) {
		conf_diag_error(ctx, value, "\"%s\" must be %s", def->name,
		    expected[def->type].text);
	} else if (type == CONFIG_TYPE_INT) {
		n = config_setting_get_int64(value);
		if (n >= def->min && n <= def->max)
			*(unsigned *)field = (unsigned)n;
		else
			conf_diag_error(ctx, value,
			    "\"%s\" must be %u to %u, not %lld", def->name,
			    def->min, def->max, n);
	} else if (def->keywords != NULL) {
		read_keyword(ctx, def, value, field);
	} else if (def->type == CONF_BOOL) {
		*(bool *)field = config_setting_get_bool(value);
	} else if (def->table != NULL) {
		conf_setting_read(ctx, value, def->table, field);
	} else if (def->read != NULL) {
		def->read(ctx, value, field);
	} else if (!def->is_checked_only) {
		*(char **)field = conf_setting_strdup(ctx, value,
		    config_setting_get_string(value));
	}
}

const config_setting_t *
conf_setting_item(const config_setting_t *setting, size_t nth)
{
	return is_list(setting)
		   ? config_setting_get_elem(setting, (unsigned)nth)
		   : setting;
}

const config_setting_t *
conf_setting_member(const config_setting_t *group, const char *name)
{
	const config_setting_t *member = config_setting_get_member(group, name);

	return member != NULL ? member : group;
}

const void *
conf_setting_items(const struct conf_setting *def, const void *base,
    size_t *count)
{
	const char *field = (const char *)base + def->offset;
	const void *items = field;

	memcpy(count, (const char *)base + def->count_offset, sizeof(*count));
	if (!def->is_inline)
		memcpy(&items, field, sizeof(items));
	return items;
}

/* Returns whether a list has only the word that stands for an unset one. */
static bool
is_unset(const struct conf_setting *def, const config_setting_t *value,
    size_t count)
{
	const char *text;

	if (count != 1 || def->def_text == NULL ||
	    strcmp(def->def_text, CONF_UNSET_LIST) != 0)
		return false;
	text = config_setting_get_string(conf_setting_item(value, 0));
	return text != NULL && strcmp(text, "default") == 0;
}

static void
read_list(struct conf_ctx *ctx, const struct conf_setting *def,
    const config_setting_t *value, void *base)
{
	size_t i, n = is_list(value) ? (size_t)config_setting_length(value) : 1;
	char *items = (char *)base + def->offset;

	if (n < def->min)
		conf_diag_error(ctx, value, "\"%s\" is empty", def->name);
	if (n > def->max)
		conf_diag_error(ctx, value,
		    "\"%s\" has %zu values, more than %u", def->name, n,
		    def->max);
	if (n == 0 || n > def->max || is_unset(def, value, n))
		return;
	if (!def->is_inline) {
		char *array = conf_setting_alloc(ctx, value, n, def->item_size);

		if (array == NULL)
			return;
		memcpy(items, &array, sizeof(array));
		items = array;
	}
	memcpy((char *)base + def->count_offset, &n, sizeof(n));
	for (i = 0; i < n; i++)
		read_value(ctx, def, conf_setting_item(value, i),
		    items + i * def->item_size);
}

static void
set_default(struct conf_ctx *ctx, const struct conf_setting *def, void *field)
{
	switch (def->type) {
	case CONF_UINT:
	case CONF_KEYWORD:
	case CONF_KEYWORD_OR_UINT:
		*(unsigned *)field = def->def;
		break;
	case CONF_BOOL:
		*(bool *)field = def->def != 0;
		break;
	case CONF_STRING:
		if (def->def_text != NULL)
			*(char **)field =
			    conf_setting_strdup(ctx, NULL, def->def_text);
		break;
	case CONF_GROUP:
	case CONF_STRINGS:
	case CONF_GROUPS:
		break;
	}
}

const struct conf_setting *
conf_setting_find(const struct conf_table *table, const char *name)
{
	size_t i;

	for (i = 0; i < table->nsettings; i++) {
		if (strcmp(table->settings[i].name, name) == 0)
			return &table->settings[i];
	}
	return NULL;
}

void
conf_setting_read(struct conf_ctx *ctx, const config_setting_t *group,
    const struct conf_table *table, void *base)
{
	unsigned i, n = (unsigned)config_setting_length(group);
	const struct conf_setting *def;

	for (i = 0; i < table->nsettings; i++) {
		def = &table->settings[i];
		if (config_setting_get_member(group, def->name) != NULL)
			continue;
		if (def->is_required)
			conf_diag_error(ctx, group, "\"%s\" is missing in %s",
			    def->name, table->title);
		set_default(ctx, def, (char *)base + def->offset);
	}
	/* Iterate in file order, so that diagnostics are sorted by line. */
	for (i = 0; i < n; i++) {
		const config_setting_t *value =
		    config_setting_get_elem(group, i);

		conf_diag_check_mode(ctx, value, false);
		def = conf_setting_find(table, config_setting_name(value));
		if (def == NULL)
			conf_diag_error(ctx, value,
			    "unknown setting \"%s\" in %s",
			    config_setting_name(value), table->title);
		else if (def->type == CONF_STRINGS || def->type == CONF_GROUPS)
			read_list(ctx, def, value, base);
		else
			read_value(ctx, def, value, (char *)base + def->offset);
	}
	if (table->end != NULL)
		table->end(ctx, group, base);
}

void *
conf_setting_alloc(struct conf_ctx *ctx, const config_setting_t *at,
    size_t count, size_t size)
{
	struct conf *conf = ctx->conf;
	size_t align = _Alignof(max_align_t);
	size_t start = (conf->used_size + align - 1) / align * align;

	if (start > conf->block_size ||
	    count > (conf->block_size - start) / size) {
		conf_diag_error(ctx, at,
		    "configuration too large (memory limit %zu MB)",
		    conf->block_size >> 20);
		return NULL;
	}
	conf->used_size = start + count * size;
	return (char *)conf + start;
}

char *
conf_setting_strdup(struct conf_ctx *ctx, const config_setting_t *at,
    const char *text)
{
	size_t len = strlen(text) + 1;
	char *copy = conf_setting_alloc(ctx, at, len, 1);

	return copy != NULL ? memcpy(copy, text, len) : NULL;
}

char *
conf_setting_path(struct conf_ctx *ctx, const config_setting_t *at,
    const char *name)
{
	const char *dir = name[0] == '/' ? "" : ctx->dir;
	const char *slash = name[0] == '/' || strcmp(dir, "/") == 0 ? "" : "/";
	char path[PATH_MAX];

	if ((size_t)snprintf(path, sizeof(path), "%s%s%s", dir, slash, name) <
	    sizeof(path))
		return conf_setting_strdup(ctx, at, path);
	conf_diag_error(ctx, at, "\"%s\": %s", name, strerror(ENAMETOOLONG));
	return NULL;
}

const char *
conf_setting_text(const config_setting_t *group, const char *name)
{
	const config_setting_t *member = config_setting_get_member(group, name);

	return member != NULL ? config_setting_get_string(member) : NULL;
}
