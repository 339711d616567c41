/* SPDX-License-Identifier: ISC */
/*
 * libconfig reports only the line of a syntax error. This file parses the text
 * again to find the offending token and any unclosed bracket.
 *
 *   AT_NAME      word -> AT_EQUALS
 *   AT_EQUALS    "=", ":" -> AT_VALUE
 *   AT_VALUE     scalar -> AFTER_VALUE; "{" -> AT_NAME; "(", "[" -> AT_VALUE
 *   AFTER_VALUE  separator -> AT_NAME (in a list: AT_VALUE); word -> AT_EQUALS
 *
 * A matching closing bracket leads to AFTER_VALUE.
 */
#include "conf/conf_internal.h"

#include <sys/stat.h>

#include "base/sbuf.h"
#include "conf/conf_lexer.h"

#define DEPTH_MAX 16
#define LETTERS "abcdefghijklmnopqrstuvwxyz_"

struct syntax {
	struct lexer lex;
	enum { AT_NAME, AT_EQUALS, AT_VALUE, AFTER_VALUE } state;
	struct {
		char punct;
		unsigned line;
	} open[DEPTH_MAX];
	size_t depth;
};

static bool
is_in_list(const struct syntax *s)
{
	return s->depth > 0 && s->open[s->depth - 1].punct != '{';
}

static bool
is_scalar(const struct token *t)
{
	return t->kind == TOKEN_STRING ||
	       (t->kind == TOKEN_WORD &&
		   (strchr("+-.0123456789", *t->text) != NULL ||
		       (t->len == 4 && strncasecmp(t->text, "true", 4) == 0) ||
		       (t->len == 5 && strncasecmp(t->text, "false", 5) == 0)));
}

/* Returns the match of an opening bracket, or NUL for other characters. */
static char
closing_bracket(char punct)
{
	switch (punct) {
	case '{':
		return '}';
	case '(':
		return ')';
	case '[':
		return ']';
	default:
		return '\0';
	}
}

/* Advances the state machine. Returns false if the token is unexpected. */
static bool
accept_token(struct syntax *s, const struct token *t)
{
	char punct = ' ';

	if (t->kind == TOKEN_PUNCT)
		punct = *t->text;
	if (strchr("})]", punct) != NULL) {
		if (s->depth == 0 || s->state == AT_EQUALS ||
		    (s->state == AT_VALUE && !is_in_list(s)) ||
		    closing_bracket(s->open[s->depth - 1].punct) != punct)
			return false;
		s->depth--;
		s->state = AFTER_VALUE;
		return true;
	}
	switch (s->state) {
	case AT_VALUE:
		if (closing_bracket(punct) != '\0') {
			if (s->depth == DEPTH_MAX)
				return false;
			s->open[s->depth].punct = punct;
			s->open[s->depth++].line = s->lex.line;
			s->state = punct == '{' ? AT_NAME : AT_VALUE;
			return true;
		}
		s->state = AFTER_VALUE;
		return is_scalar(t);
	case AT_EQUALS:
		s->state = AT_VALUE;
		return punct == '=' || punct == ':';
	case AFTER_VALUE:
		/* Adjacent strings are concatenated. */
		if (t->kind == TOKEN_STRING)
			return true;
		if (is_in_list(s)) {
			s->state = AT_VALUE;
			return punct == ',';
		}
		s->state = AT_NAME;
		if (punct == ';' || punct == ',')
			return true;
		break;
	case AT_NAME:
		break;
	}
	s->state = AT_EQUALS;
	return t->kind == TOKEN_WORD;
}

/* Quotes only lowercase words: any other word may be an unquoted secret. */
static void
describe_error(const struct syntax *s, const struct token *t, struct sbuf *out)
{
	if (t->kind == TOKEN_END)
		sbuf_add(out, " at the end of the file");
	else if (t->kind == TOKEN_PUNCT ||
		 (t->kind == TOKEN_WORD && strspn(t->text, LETTERS) == t->len))
		sbuf_addf(out, " at \"%.*s\"", (int)t->len, t->text);
	if (t->kind == TOKEN_WORD && s->state == AFTER_VALUE)
		sbuf_add(out, ": strings must be quoted");
	else if (s->depth > 0)
		sbuf_addf(out, ": unclosed \"%c\" from line %u",
		    s->open[s->depth - 1].punct, s->open[s->depth - 1].line);
	else if (t->kind == TOKEN_PUNCT && *t->text == '[')
		sbuf_add(out, ": TOML is not supported; see doc/MIGRATION");
}

/* Reads a file as a string into the configuration's block, or returns NULL. */
static char *
read_file(struct conf_ctx *ctx, const char *path)
{
	FILE *in = fopen(path, "r");
	char *text = NULL;
	struct stat st;

	if (in == NULL)
		return NULL;
	setvbuf(in, NULL, _IONBF, 0);
	if (fstat(fileno(in), &st) == 0 && S_ISREG(st.st_mode))
		text = conf_setting_alloc(ctx, NULL, (size_t)st.st_size + 1, 1);
	if (text != NULL)
		text[fread(text, 1, (size_t)st.st_size, in)] = '\0';
	fclose(in);
	return text;
}

void
conf_syntax_report(struct conf_ctx *ctx)
{
	char path_buf[PATH_MAX], buf[200];
	const char *path =
	    conf_diag_path(ctx, config_error_file(&ctx->tree), path_buf);
	const char *error = config_error_text(&ctx->tree);
	unsigned line = (unsigned)config_error_line(&ctx->tree);
	struct syntax s = {
	    .lex = {.punctuation = "{}()[]=:;,", .line = 1}, .state = AT_NAME};
	struct token t;
	struct sbuf out;

	if (strcmp(error, "syntax error") == 0)
		s.lex.at = read_file(ctx, path);
	if (s.lex.at == NULL) {
		conf_diag_error_at_line(ctx, path, line, error);
		return;
	}
	/* Find the first unexpected token. */
	for (;;) {
		t = lexer_next(&s.lex);
		/* Skip "@include" and its file name. */
		if (t.kind == TOKEN_WORD && *t.text == '@')
			(void)lexer_next(&s.lex);
		else if (t.kind == TOKEN_END || t.kind == TOKEN_INVALID ||
			 !accept_token(&s, &t))
			break;
	}
	if (s.lex.error != NULL && s.lex.error_line <= line) {
		conf_diag_error_at_line(
		    ctx, path, s.lex.error_line, s.lex.error);
		return;
	}
	sbuf_init(&out, buf, sizeof(buf));
	sbuf_add(&out, error);
	/* Add details only if both parsers stopped on the same line. */
	if (s.lex.line == line)
		describe_error(&s, &t, &out);
	conf_diag_error_at_line(ctx, path, line, buf);
}
