/* SPDX-License-Identifier: ISC */
/*
 * Internal interface of conf/. The tables in conf_table.c define the settings
 * and drive parsing, printing and comparison. The "block" is the memory that
 * holds a struct conf and all its data (conf.h).
 *
 * Ownership: conf_load() owns the context. Threads: no locking.
 * Errors: reported at the file and line of the parameter "at" (NULL: the whole
 * file). Loading continues, and fails at the end.
 */
#ifndef LIB_CONF_CONF_INTERNAL_H
#define LIB_CONF_CONF_INTERNAL_H

#include <sys/types.h>

#include <libconfig.h>
#include <limits.h>
#include <strings.h>

#include "lib/base/compat.h"
#include "lib/conf/conf.h"
#include "lib/conf/conf_key_file.h"

/* The def_text of a list that stays empty if it has only this word. */
#define CONF_UNSET_LIST "\"default\""

/* Printed instead of a secret: "secret not shown" in base64. */
#define CONF_PLACEHOLDER "c2VjcmV0IG5vdCBzaG93bg=="

/* The state of one conf_load() call. */
struct conf_ctx {
	struct conf *conf;
	const struct conf_sink *sink;
	const char *file; /* as passed by the caller */
	char *file_dir; /* directory part of file, or NULL */
	char dir[PATH_MAX]; /* absolute directory of file */
	const char *source; /* the file whose permissions were last checked */
	mode_t mode; /* permissions of source */
	bool is_mode_reported; /* source has had a permission error reported */
	config_t tree;
	bool has_error;
};

/* The syntax of a setting's value. */
enum conf_type {
	CONF_UINT,
	CONF_BOOL,
	CONF_KEYWORD, /* one of keywords, stored as an unsigned */
	CONF_KEYWORD_OR_UINT, /* a keyword or a number */
	CONF_STRING,
	CONF_GROUP, /* members are defined by table */
	CONF_STRINGS, /* a string, or a list of them */
	CONF_GROUPS /* a group, or a list of them */
};

/* A word that a setting accepts, and the number stored for it. */
struct conf_keyword {
	const char *text;
	unsigned value;
};

#define CONF_TEXT_MAX NAME_TEXT_MAX /* buffer size for text() */

/* The definition of a setting, and of the struct field that stores it. */
struct conf_setting {
	const char *name;
	enum conf_type type;
	bool is_required;
	bool requires_restart; /* a reload does not apply changes */
	/* Only the type is checked; conf_tsig_read() stores the value. */
	bool is_checked_only;
	bool is_inline; /* list: the field is an array, not a pointer */
	size_t offset; /* of the field in the group's struct */
	unsigned min, max; /* range of a number or of a list's length */
	unsigned def;
	/* Default string, or what is printed for an empty list. */
	const char *def_text;
	const struct conf_keyword *keywords; /* terminated by a NULL text */
	const struct conf_table *table; /* members of a group */
	/* Lists only: */
	size_t count_offset; /* of the field with the number of items */
	size_t item_size;
	/* Parses a string into the field. If NULL, the string is copied. */
	void (*read)(struct conf_ctx *ctx, const config_setting_t *value,
	    void *field);
	/* Formats the field, or returns NULL to omit the setting. */
	const char *(*text)(const void *field, char buf[CONF_TEXT_MAX]);
};

/* The definition of a group of settings. */
struct conf_table {
	const char *title; /* name of the group in diagnostics */
	const struct conf_setting *settings;
	size_t nsettings;
	/* Optional: handles interdependent settings after all are read. */
	void (*end)(struct conf_ctx *ctx, const config_setting_t *group,
	    void *base);
};

extern const struct conf_table conf_table_top; /* struct conf */
extern const struct conf_table conf_table_client; /* struct conf_client */
extern const struct conf_table conf_table_target; /* struct conf_target */
extern const struct conf_table conf_table_tsig; /* struct conf_tsig */

/* Returns whether a setting of this name, in any group, takes several strings.
 */
bool conf_table_is_list(const char *name);

/* The contents of a configuration file. */
struct conf_text {
	char *text; /* a string that is empty, or ends with a newline */
	size_t size; /* bytes allocated */
	mode_t mode; /* permissions of the file */
};

/* Reads up to max_len bytes from fd into text, and adds a NUL. Returns an error
 * message if that fails or the file has a NUL, and otherwise NULL. */
const char *conf_text_read(int fd, char *text, size_t max_len);
/* Reads and closes fd, the result of conf_open(). Returns an error message, or
 * NULL on success. Call conf_text_free() in either case. */
const char *conf_text_load(int fd, struct conf_text *out);
/* Erases and frees what conf_text_load() has allocated. */
void conf_text_free(struct conf_text *text);
/*
 * Checks a file that libconfig has accepted, and the files that it includes.
 * Returns false after reporting an unterminated comment or string, a missing
 * comma, or a number that has overflowed.
 */
bool conf_scan(struct conf_ctx *ctx, const struct conf_text *text);

/* Formats a diagnostic and passes it to the sink, with the location of the
 * setting "at" (NULL: the whole file). A CONF_ERROR makes the load fail. */
void conf_diag_report(struct conf_ctx *ctx, enum conf_severity severity,
    const config_setting_t *at, const char *fmt, ...) PRINTF_LIKE(4, 5);
#define conf_diag_error(ctx, at, ...) \
	conf_diag_report(ctx, CONF_ERROR, at, __VA_ARGS__)
/* Reports an error by line number. The message is not sanitised. */
void conf_diag_error_at_line(struct conf_ctx *ctx, const char *file,
    unsigned line, const char *message);
/*
 * Reports an error if the setting's file is group- or world-writable, or if
 * is_key and conf_diag_is_exposed().
 */
void conf_diag_check_mode(struct conf_ctx *ctx, const config_setting_t *at,
    bool is_key);
/* Returns whether a file of this mode is too widely readable for a secret. */
bool conf_diag_is_exposed(const struct conf_ctx *ctx, mode_t mode);
/* Returns the path for a libconfig source name (NULL: the main file). The
 * result is buf, source or ctx->file. */
const char *conf_diag_path(const struct conf_ctx *ctx, const char *source,
    char buf[PATH_MAX]);

/* Returns the definition of a group's setting, or NULL if there is none. */
const struct conf_setting *conf_setting_find(const struct conf_table *table,
    const char *name);
/* Parses a group into the zeroed struct at base, and applies defaults. Reports
 * each unknown, missing or invalid setting as an error. */
void conf_setting_read(struct conf_ctx *ctx, const config_setting_t *group,
    const struct conf_table *table, void *base);
/* Allocates count zeroed items of size bytes in the configuration's block.
 * Returns NULL, after reporting an error, if the block is full. */
void *conf_setting_alloc(struct conf_ctx *ctx, const config_setting_t *at,
    size_t count, size_t size);
/* Copies text into the configuration's block. Returns NULL, after reporting an
 * error, if the block is full. */
char *conf_setting_strdup(struct conf_ctx *ctx, const config_setting_t *at,
    const char *text);
/*
 * Copies a path into the configuration's block, and resolves it against
 * ctx->dir if it is relative. Returns NULL, after reporting an error, if the
 * path is too long or the block is full.
 */
char *conf_setting_path(struct conf_ctx *ctx, const config_setting_t *at,
    const char *name);
/*
 * Returns the nth element of a list, or the setting itself if it is not a list.
 * Indexes match those of the parsed field, invalid items included.
 */
const config_setting_t *conf_setting_item(const config_setting_t *setting,
    size_t nth);
/* Returns a member of a group or, if it is absent, the group itself. */
const config_setting_t *conf_setting_member(const config_setting_t *group,
    const char *name);
/* Returns the items of a list field in the struct at base, and sets *count. */
const void *conf_setting_items(const struct conf_setting *def, const void *base,
    size_t *count);
/* Returns a member's string value, or NULL if absent or not a string. */
const char *conf_setting_text(const config_setting_t *group, const char *name);

/*
 * Parses a key's name, algorithm and secret into a struct conf_tsig
 * (ddns-mux.conf(5), "Key settings"). Reports errors and warnings to the sink.
 */
void conf_tsig_read(struct conf_ctx *ctx, const config_setting_t *group,
    void *tsig);

/* Returns the algorithm as configured, or NULL if it was invalid. */
const struct hmac_alg *conf_tsig_algorithm(const struct conf_tsig *tsig);

/*
 * Reads the key called name from the file at path; "at" is the key_file
 * setting. Returns false after reporting an error. The caller erases *out in
 * either case.
 */
bool conf_key_file_read(struct conf_ctx *ctx, const config_setting_t *at,
    const char *path, const struct name *name, struct conf_key_file *out);

/* Removes the white space from a secret in base64, as BIND and Kea do. */
void conf_key_file_join(char *secret);

/* Validates constraints between settings, and sorts the client keys. Reports
 * errors and warnings to the sink. */
void conf_check(struct conf_ctx *ctx);

/* Prints the value of a setting in the struct at base, indented by depth. */
void conf_print_value(FILE *out, const struct conf_setting *def,
    const void *base, unsigned depth);

/* Sorts the set and removes prefixes that others contain. */
void prefix_set_sort(struct prefix_set *set);

#endif
