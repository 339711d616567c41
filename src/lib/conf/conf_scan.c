/* SPDX-License-Identifier: ISC */
/* Finds the typing mistakes that libconfig accepts with another meaning. */
#include "lib/conf/conf_internal.h"

#include <ctype.h>

#include "lib/conf/conf_lexer.h"

#define WORD_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_@"
#define INCLUDE "@include"
#define INCLUDE_DEPTH_MAX 10 /* as in libconfig */

/* The state of conf_scan() in one file. */
struct scan {
	struct conf_ctx *ctx;
	struct conf_lexer lex;
	unsigned depth; /* of includes */
	char word[CONF_NAME_MAX]; /* the last one, such as a setting's name */
	bool follows_string;
};

static void check_file(struct conf_ctx *ctx, const char *path, char *text,
    unsigned depth);

/* Checks the file whose name has len characters. libconfig has read it. */
static void
check_include(const struct scan *scan, const char *name, size_t len)
{
	char source[PATH_MAX], buf[PATH_MAX];
	struct conf_text text;
	const char *path;

	snprintf(source, sizeof(source), "%.*s", (int)len, name);
	path = conf_diag_path(scan->ctx, source, buf);
	if (conf_text_load(conf_open(path), &text) == NULL)
		check_file(scan->ctx, path, text.text, scan->depth + 1);
	conf_text_free(&text);
}

/* libconfig joins adjacent strings, so a list would lose two of its values. */
static bool
check_string(struct scan *scan)
{
	const char *start = scan->lex.at + 1;

	if (scan->follows_string && conf_table_is_list(scan->word))
		return conf_lexer_fail(&scan->lex, scan->lex.line,
		    "a comma is missing; write a list as [ \"a\", \"b\" ]");
	if (!conf_lexer_skip_string(&scan->lex))
		return false;
	scan->follows_string = true;
	if (strcmp(scan->word, INCLUDE) == 0 && scan->depth < INCLUDE_DEPTH_MAX)
		check_include(scan, start, (size_t)(scan->lex.at - 1 - start));
	return true;
}

/* Skips a word or one other character. libconfig 1.5 reduces a number modulo
 * 2^32, unless it ends with "L". */
static bool
check_word(struct scan *scan)
{
	char *word = scan->lex.at, *end;
	size_t len = strspn(word, WORD_CHARS);
	int base = strncasecmp(word, "0x", 2) == 0 ? 16 : 10;

	scan->follows_string = false;
	scan->lex.at += len > 0 ? len : 1;
	if (len > 0)
		snprintf(scan->word, sizeof(scan->word), "%.*s", (int)len,
		    word);
	if (isdigit((unsigned char)*word) &&
	    strtoull(word, &end, base) > INT32_MAX && *end != 'L')
		return conf_lexer_fail(&scan->lex, scan->lex.line,
		    "number too large; see ddns-mux.conf(5) for its range");
	return true;
}

static void
check_file(struct conf_ctx *ctx, const char *path, char *text, unsigned depth)
{
	struct scan scan = {
	    .ctx = ctx, .lex = {.at = text, .line = 1}, .depth = depth};
	bool ok = true;

	while (ok && conf_lexer_skip_space(&scan.lex) && *scan.lex.at != '\0')
		ok = *scan.lex.at == '"' ? check_string(&scan)
					 : check_word(&scan);
	if (scan.lex.error != NULL)
		conf_diag_error_at_line(ctx, path, scan.lex.error_line,
		    scan.lex.error);
}

bool
conf_scan(struct conf_ctx *ctx, const struct conf_text *text)
{
	check_file(ctx, ctx->file, text->text, 0);
	return !ctx->has_error;
}
