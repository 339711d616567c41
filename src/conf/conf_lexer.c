/* SPDX-License-Identifier: ISC */
#include "conf/conf_lexer.h"

#include <string.h>

#define BLANK " \t\r\n"

bool
lexer_fail(struct lexer *lex, unsigned line, const char *message)
{
	if (lex->error == NULL) {
		lex->error = message;
		lex->error_line = line;
	}
	return false;
}

static void
skip_until(struct lexer *lex, const char *end)
{
	while (*lex->at != '\0' && strncmp(lex->at, end, strlen(end)) != 0) {
		if (*lex->at++ == '\n')
			lex->line++;
	}
}

/* Skips white space and comments. Returns false on an unterminated comment. */
static bool
skip_space(struct lexer *lex)
{
	unsigned start;

	for (;;) {
		while (*lex->at != '\0' && strchr(BLANK, *lex->at) != NULL)
			if (*lex->at++ == '\n')
				lex->line++;
		if (*lex->at == '#' || strncmp(lex->at, "//", 2) == 0) {
			skip_until(lex, "\n");
		} else if (strncmp(lex->at, "/*", 2) == 0) {
			start = lex->line;
			lex->at += 2;
			skip_until(lex, "*/");
			if (*lex->at == '\0')
				return lexer_fail(
				    lex, start, "unterminated comment");
			lex->at += 2;
		} else {
			return true;
		}
	}
}

struct token
lexer_next(struct lexer *lex)
{
	struct token tok = {TOKEN_INVALID, NULL, 0};
	char *end;

	if (!skip_space(lex))
		return tok;
	tok.text = lex->at;
	tok.len = 1;
	if (*lex->at == '\0') {
		tok.kind = TOKEN_END;
	} else if (*lex->at == '"') {
		end = ++tok.text;
		while (*end != '"' && *end != '\n' && *end != '\0')
			end += end[0] == '\\' && end[1] == '"' ? 2 : 1;
		if (*end != '"') {
			lexer_fail(lex, lex->line, "unterminated string");
			return tok;
		}
		tok.kind = TOKEN_STRING;
		tok.len = (size_t)(end - tok.text);
		lex->at = end + 1;
	} else if (strchr(lex->punctuation, *lex->at++) != NULL) {
		tok.kind = TOKEN_PUNCT;
	} else {
		tok.kind = TOKEN_WORD;
		while (strchr(BLANK "\"", *lex->at) == NULL &&
		       strchr(lex->punctuation, *lex->at) == NULL)
			lex->at++;
		tok.len = (size_t)(lex->at - tok.text);
	}
	return tok;
}
