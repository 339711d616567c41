/* SPDX-License-Identifier: ISC */
/*
 * What the files of this folder share. The tables in conf_table.c say which
 * settings there are; reading, printing and comparing go by them.
 * Owner: conf_load owns the context and all that hangs on it.
 * Threads: one per context.
 * Errors: told to the sink through conf_diag_error*; loading goes on, and
 *   has_error refuses the result in the end.
 */
#ifndef CONF_CONF_INTERNAL_H
#define CONF_CONF_INTERNAL_H

#include <sys/types.h>

#include <libconfig.h>
#include <limits.h>
#include <strings.h>

#include "base/compat.h"
#include "conf/conf.h"

/* What conf_print shows in place of a secret: "secret not shown". */
#define CONF_PLACEHOLDER "c2VjcmV0IG5vdCBzaG93bg=="

struct conf_ctx {
	struct conf *conf;
	const struct conf_sink *sink;
	const char *file; /* as the caller named it */
	char *file_dir; /* its directory part; NULL without one */
	char dir[PATH_MAX]; /* its directory, absolute */
	const char *source; /* the last file that a setting came from, */
	mode_t mode; /* its mode, */
	bool is_mode_reported; /* and was there a complaint about that? */
	config_t tree;
	bool has_error;
};

enum conf_type {
	CONF_UINT,
	CONF_BOOL,
	CONF_KEYWORD, /* one of words, stored as an unsigned */
	CONF_KEYWORD_OR_UINT, /* the same, or a number */
	CONF_STRING,
	CONF_GROUP, /* of the settings in table */
	CONF_STRINGS, /* a string, or a list of them */
	CONF_GROUPS /* a group, or a list of them */
};

struct conf_keyword {
	const char *text;
	unsigned value;
};

#define CONF_TEXT_MAX NAME_TEXT_MAX /* of what a row's text function writes */

struct conf_setting {
	const char *name;
	enum conf_type type;
	bool is_required;
	bool requires_restart; /* a reload changes nothing */
	bool is_checked_only; /* conf_tsig_read takes the value */
	bool is_inline; /* of a list: the field is an array, not a pointer */
	size_t offset; /* of the field, in the struct of the group */
	unsigned min, max; /* of a number; of how many, for a list */
	unsigned def;
	const char *def_text; /* how an empty list is printed, for a list */
	const struct conf_keyword *keywords; /* up to one without text */
	const struct conf_table *table; /* of a group */
	/* Of a list: */
	size_t count_offset; /* of the field that counts its items */
	size_t item_size;
	/* Puts a string into the field, or complains. NULL: a copy of it. */
	void (*read)(
	    struct conf_ctx *ctx, const config_setting_t *value, void *field);
	/* The field as a string; NULL: not to be printed. */
	const char *(*text)(const void *field, char buf[CONF_TEXT_MAX]);
};

struct conf_table {
	const char *title; /* as complaints call the group */
	const struct conf_setting *settings;
	size_t nsettings;
	/* Takes what depends on several settings, once all were read. */
	void (*end)(
	    struct conf_ctx *ctx, const config_setting_t *group, void *base);
};

extern const struct conf_table conf_table_top; /* struct conf */
extern const struct conf_table conf_table_client; /* struct conf_client */
extern const struct conf_table conf_table_target; /* struct conf_target */
extern const struct conf_table conf_table_tsig; /* struct conf_tsig */

/* at: the setting that is wrong; NULL: the file as a whole. */
void conf_diag_report(struct conf_ctx *ctx, enum conf_severity severity,
    const config_setting_t *at, const char *fmt, ...) PRINTF_LIKE(4, 5);
#define conf_diag_error(ctx, at, ...) \
	conf_diag_report(ctx, CONF_ERROR, at, __VA_ARGS__)
/* Of a line that is no setting; the message quotes nothing. */
void conf_diag_error_at_line(
    struct conf_ctx *ctx, const char *file, unsigned line, const char *message);
/* If others may change the file that a setting stands in, or read it and the
 * setting is a key. */
void conf_diag_check_mode(
    struct conf_ctx *ctx, const config_setting_t *at, bool is_key);
/* The file a setting stands in, as complaints name it. */
const char *conf_diag_path(
    const struct conf_ctx *ctx, const char *source, char buf[PATH_MAX]);

/* Reads a whole group into the struct at base, which is zeroed. */
void conf_setting_read(struct conf_ctx *ctx, const config_setting_t *group,
    const struct conf_table *table, void *base);
/* Room for n items in the configuration's block; NULL after a complaint. */
void *conf_setting_alloc(
    struct conf_ctx *ctx, const config_setting_t *at, size_t n, size_t size);
/* A copy of text there; NULL after a complaint. */
char *conf_setting_strdup(
    struct conf_ctx *ctx, const config_setting_t *at, const char *text);
/* The same of a file's name, which may be relative to the configuration's
 * folder, as an absolute path. */
char *conf_setting_path(
    struct conf_ctx *ctx, const config_setting_t *at, const char *name);
/* The nth value of a list, or the value itself if it stands without one. Good
 * or bad, it became the nth item of the field. */
const config_setting_t *conf_setting_item(
    const config_setting_t *setting, size_t nth);
/* What a complaint about a setting points at: the group, if it has none. */
const config_setting_t *conf_setting_member(
    const config_setting_t *group, const char *name);
/* The first item of a list in the struct at base, and how many there are. */
const void *conf_setting_items(
    const struct conf_setting *row, const void *base, size_t *count);
/* The member of a group, if it is a string. */
const char *conf_setting_text(const config_setting_t *group, const char *name);

/* Takes key name, algorithm and secret, which depend on each other, into a
 * struct conf_tsig. */
void conf_tsig_read(
    struct conf_ctx *ctx, const config_setting_t *group, void *tsig);

/* As the configuration names it; NULL if that is unknown. */
const struct hmac_alg *conf_tsig_algorithm(const struct conf_tsig *tsig);

#define CONF_KEY_FILE_MAX 8192 /* octets */

/* What a key file says; wiped by who asked for it. */
struct conf_key_file {
	char text[CONF_KEY_FILE_MAX + 1];
	const char *algorithm; /* NULL if the file names none */
	const char *secret; /* in base64 */
};

/* Reads the key called name from the file at path, which the setting at names.
 * Returns false after reporting an error. */
bool conf_key_file_read(struct conf_ctx *ctx, const config_setting_t *at,
    const char *path, const struct name *name, struct conf_key_file *out);

/* What is wrong where libconfig stopped, as far as that can be told. */
void conf_syntax_report(struct conf_ctx *ctx);

/* What only shows in the configuration as a whole. */
void conf_check(struct conf_ctx *ctx);

/* The value of a setting in the struct at base, as it stands behind the "=";
 * nothing of one that is not to be printed. */
void conf_print_value(FILE *out, const struct conf_setting *row,
    const void *base, unsigned depth);

/* Sort, and drop what is there twice. */
void zone_set_sort(struct zone_set *set);
void prefix_set_sort(struct prefix_set *set);
/* Does the set hold this very name, in lower case? */
bool zone_set_contains(const struct zone_set *set, const struct name *name);

#endif
