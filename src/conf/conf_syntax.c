/* SPDX-License-Identifier: ISC */
/* libconfig names the line of a syntax error alone: what stands there, and what
 * is still open? */
#include "conf/conf_internal.h"

#include <sys/stat.h>

#include "base/sbuf.h"
#include "conf/conf_lexer.h"

#define DEPTH_MAX 16
#define LETTERS "abcdefghijklmnopqrstuvwxyz_"

struct syntax {
	struct lexer lex;
	enum { AT_NAME, AT_EQUALS, AT_VALUE, BEHIND_VALUE } state;
	struct {
		char mark;
		unsigned line;
	} open[DEPTH_MAX];
	size_t depth;
};

static bool
is_in_list(const struct syntax *s)
{
	return s->depth > 0 && s->open[s->depth - 1].mark != '{';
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

/* What closes that which the mark opens; NUL if it opens nothing. */
static char
closing(char mark)
{
	switch (mark) {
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

/* May it stand there? */
static bool
take(struct syntax *s, const struct token *t)
{
	char mark = ' ';

	if (t->kind == TOKEN_PUNCT)
		mark = *t->text;
	if (strchr("})]", mark) != NULL) {
		if (s->depth == 0 || s->state == AT_EQUALS ||
		    (s->state == AT_VALUE && !is_in_list(s)) ||
		    closing(s->open[s->depth - 1].mark) != mark)
			return false;
		s->depth--;
		s->state = BEHIND_VALUE;
		return true;
	}
	switch (s->state) {
	case AT_VALUE:
		if (closing(mark) != '\0') {
			if (s->depth == DEPTH_MAX)
				return false;
			s->open[s->depth].mark = mark;
			s->open[s->depth++].line = s->lex.line;
			s->state = mark == '{' ? AT_NAME : AT_VALUE;
			return true;
		}
		s->state = BEHIND_VALUE;
		return is_scalar(t);
	case AT_EQUALS:
		s->state = AT_VALUE;
		return mark == '=' || mark == ':';
	case BEHIND_VALUE:
		/* Strings in a row are one. */
		if (t->kind == TOKEN_STRING)
			return true;
		if (is_in_list(s)) {
			s->state = AT_VALUE;
			return mark == ',';
		}
		s->state = AT_NAME;
		if (mark == ';' || mark == ',')
			return true;
		break;
	case AT_NAME:
		break;
	}
	s->state = AT_EQUALS;
	return t->kind == TOKEN_WORD;
}

/* A word may be a secret that lacks its quotes. */
static void
describe(const struct syntax *s, const struct token *t, struct sbuf *out)
{
	if (t->kind == TOKEN_END)
		sbuf_add(out, " at the end of the file");
	else if (t->kind == TOKEN_PUNCT ||
		 (t->kind == TOKEN_WORD && strspn(t->text, LETTERS) == t->len))
		sbuf_addf(out, " at \"%.*s\"", (int)t->len, t->text);
	if (t->kind == TOKEN_WORD && s->state == BEHIND_VALUE)
		sbuf_add(out, ": strings must be quoted");
	else if (s->depth > 0)
		sbuf_addf(out, ": unclosed \"%c\" from line %u",
		    s->open[s->depth - 1].mark, s->open[s->depth - 1].line);
	else if (t->kind == TOKEN_PUNCT && *t->text == '[')
		sbuf_add(out, ": TOML is not supported; see doc/MIGRATION");
}

/* The whole file, with a NUL behind it; NULL if that is not possible. */
static char *
read_again(struct conf_ctx *ctx, const char *path)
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
		s.lex.at = read_again(ctx, path);
	if (s.lex.at == NULL) {
		conf_diag_error_at_line(ctx, path, line, error);
		return;
	}
	/* Up to what may not stand where it does. */
	for (;;) {
		t = lexer_next(&s.lex);
		/* "@include" and the name of the file are no setting. */
		if (t.kind == TOKEN_WORD && *t.text == '@')
			(void)lexer_next(&s.lex);
		else if (t.kind == TOKEN_END || t.kind == TOKEN_INVALID ||
			 !take(&s, &t))
			break;
	}
	if (s.lex.error != NULL && s.lex.error_line <= line) {
		conf_diag_error_at_line(
		    ctx, path, s.lex.error_line, s.lex.error);
		return;
	}
	sbuf_init(&out, buf, sizeof(buf));
	sbuf_add(&out, error);
	/* Elsewhere only libconfig sees what is wrong. */
	if (s.lex.line == line)
		describe(&s, &t, &out);
	conf_diag_error_at_line(ctx, path, line, buf);
}
