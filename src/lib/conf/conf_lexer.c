/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_lexer.h"

#include <string.h>

#define LINE_SEPARATOR "\xe2\x80\xa8" /* U+2028 in UTF-8 */

bool
conf_lexer_fail(struct conf_lexer *lex, unsigned line, const char *message)
{
	if (lex->error == NULL) {
		lex->error = message;
		lex->error_line = line;
	}
	return false;
}

static bool
is_at(const struct conf_lexer *lex, const char *text)
{
	return strncmp(lex->at, text, strlen(text)) == 0;
}

/* The lexer is not at the end. */
static void
advance(struct conf_lexer *lex)
{
	if (*lex->at++ == '\n')
		lex->line++;
}

/* Only a newline ends the comment. It would hide the text after another line
 * end, which an editor shows as a line of its own. */
static bool
skip_line_comment(struct conf_lexer *lex)
{
	bool seems_ended = false;

	while (*lex->at != '\n' && *lex->at != '\0') {
		if (is_at(lex, LINE_SEPARATOR)) {
			seems_ended = true;
			lex->at += strlen(LINE_SEPARATOR);
			continue;
		}
		if (seems_ended && strchr(CONF_BLANK, *lex->at) == NULL)
			return conf_lexer_fail(lex, lex->line,
			    "only a newline ends this comment; save the file "
			    "with Unix line ends");
		seems_ended |= *lex->at++ == '\r';
	}
	return true;
}

/* A comment that lacks its end would extend to the end of the next one. It then
 * has a setting or a value, followed by the start of a comment. */
static bool
skip_block_comment(struct conf_lexer *lex)
{
	unsigned start = lex->line;
	bool has_value = false;

	for (lex->at += strlen("/*"); !is_at(lex, "*/"); advance(lex)) {
		bool is_at_next = is_at(lex, "/*") && !is_at(lex, "/*/") &&
				  strchr(CONF_BLANK ";,", lex->at[-1]) != NULL;

		if (*lex->at == '\0')
			return conf_lexer_fail(lex, start,
			    "unterminated comment; end it with \"*/\"");
		if (has_value && is_at_next)
			return conf_lexer_fail(lex, start,
			    "this comment extends over another \"/*\"; end it "
			    "with \"*/\", or remove the inner \"/*\"");
		has_value |= strchr("=;\"", *lex->at) != NULL;
	}
	lex->at += strlen("*/");
	return true;
}

bool
conf_lexer_skip_space(struct conf_lexer *lex)
{
	bool ok = true;

	while (ok && *lex->at != '\0') {
		if (strchr(CONF_BLANK, *lex->at) != NULL)
			advance(lex);
		else if (*lex->at == '#' || is_at(lex, "//"))
			ok = skip_line_comment(lex);
		else if (is_at(lex, "/*"))
			ok = skip_block_comment(lex);
		else
			break;
	}
	return ok;
}

bool
conf_lexer_skip_string(struct conf_lexer *lex)
{
	unsigned start = lex->line;

	for (lex->at++; *lex->at != '"'; advance(lex)) {
		if (*lex->at == '\0')
			return conf_lexer_fail(lex, start,
			    CONF_UNTERMINATED_STRING);
		if (*lex->at == '\\' && lex->at[1] != '\0')
			lex->at++;
	}
	lex->at++;
	return true;
}
