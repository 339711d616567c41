/* SPDX-License-Identifier: ISC */
/*
 * Tokeniser for key files and the configuration. Tokens point into the caller's
 * text. Threads: no locking. Errors: the first one is kept.
 */
#ifndef CONF_CONF_LEXER_H
#define CONF_CONF_LEXER_H

#include <stdbool.h>
#include <stddef.h>

struct lexer {
	char *at;
	const char *punctuation; /* single-character tokens */
	unsigned line;
	const char *error; /* the first error, or NULL */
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
	char *text; /* not NUL-terminated; excludes a string's quotes */
	size_t len;
};

/* Returns the next token, skipping comments. TOKEN_INVALID sets lex->error. */
struct token lexer_next(struct lexer *lex);
/* Records an error unless there is one already. Always returns false. */
bool lexer_fail(struct lexer *lex, unsigned line, const char *message);

#endif
