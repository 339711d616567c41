/* SPDX-License-Identifier: ISC */
/* Finds the typing mistakes that libconfig accepts with another meaning. */
#include "lib/conf/conf_internal.h"

#include <ctype.h>

#include "lib/conf/conf_lexer.h"

#define WORD_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define INCLUDE "@include"
#define INCLUDE_DEPTH_MAX 10 /* as in libconfig */

/* The state of conf_scan(). An included file continues the text around it. */
struct scan {
	struct conf_ctx *ctx;
	struct conf_lexer lex; /* in the current file */
	unsigned depth; /* of includes */
	char word[CONF_NAME_MAX]; /* the last one, such as a setting's name */
	bool follows_string;
};

static void check_file(struct scan *scan, const char *path, char *text);

/* Skips a directive, and checks its file. libconfig has read that. */
static bool
check_include(struct scan *scan)
{
	char source[PATH_MAX], buf[PATH_MAX];
	struct conf_lexer outer;
	struct conf_text text;
	const char *name, *path;

	scan->lex.at += strcspn(scan->lex.at, "\"");
	if (*scan->lex.at == '\0')
		return false;
	name = scan->lex.at + 1;
	if (!conf_lexer_skip_string(&scan->lex))
		return false;
	outer = scan->lex;
	snprintf(source, sizeof(source), "%.*s", (int)(outer.at - 1 - name),
	    name);
	path = conf_diag_path(scan->ctx, source, buf);
	scan->depth++;
	if (conf_text_load(conf_open(path), &text) == NULL &&
	    scan->depth <= INCLUDE_DEPTH_MAX)
		check_file(scan, path, text.text);
	conf_text_free(&text);
	scan->depth--;
	scan->lex = outer;
	return true;
}

/* libconfig joins adjacent strings, so a list would lose two of its values. */
static bool
check_string(struct scan *scan)
{
	if (scan->follows_string && conf_table_is_list(scan->word))
		return conf_lexer_fail(&scan->lex, scan->lex.line,
		    "a comma is missing; write a list as [ \"a\", \"b\" ]");
	scan->follows_string = true;
	return conf_lexer_skip_string(&scan->lex);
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

static bool
check_token(struct scan *scan)
{
	if (strncmp(scan->lex.at, INCLUDE, strlen(INCLUDE)) == 0)
		return check_include(scan);
	return *scan->lex.at == '"' ? check_string(scan) : check_word(scan);
}

static void
check_file(struct scan *scan, const char *path, char *text)
{
	bool ok = true;

	scan->lex = (struct conf_lexer){.at = text, .line = 1};
	while (ok && conf_lexer_skip_space(&scan->lex) && *scan->lex.at != '\0')
		ok = check_token(scan);
	if (scan->lex.error != NULL)
		conf_diag_error_at_line(scan->ctx, path, scan->lex.error_line,
		    scan->lex.error);
}

bool
conf_scan(struct conf_ctx *ctx, const struct conf_text *text)
{
	struct scan scan = {.ctx = ctx};

	check_file(&scan, ctx->file, text->text);
	return !ctx->has_error;
}
