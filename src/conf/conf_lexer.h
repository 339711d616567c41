/* SPDX-License-Identifier: ISC */
/*
 * Words, strings and marks of a text with comments, as key files and the
 * configuration are written. Tokens point into the text.
 * Threads: one per lexer. Errors: the first one stays, with its line.
 */
#ifndef CONF_CONF_LEXER_H
#define CONF_CONF_LEXER_H

#include <stdbool.h>
#include <stddef.h>

struct lexer {
	char *at;
	const char *punctuation; /* characters that are tokens of their own */
	unsigned line;
	const char *error; /* what was wrong first; NULL: nothing */
	unsigned error_line;
};

enum token_kind {
	TOKEN_WORD,
	TOKEN_STRING,
	TOKEN_PUNCT,
	TOKEN_END,
	TOKEN_INVALID
};

struct token {
	enum token_kind kind;
	char *text; /* of a string: what is between the quotes */
	size_t len;
};

/* TOKEN_INVALID: see the lexer's error. */
struct token lexer_next(struct lexer *lex);
/* Always false. */
bool lexer_fail(struct lexer *lex, unsigned line, const char *message);

#endif
