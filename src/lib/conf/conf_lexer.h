/* SPDX-License-Identifier: ISC */
/*
 * The white space, comments and strings that libconfig's files and BIND's key
 * clauses have in common. No I/O. Threads: no locking.
 * Errors: the first one is stored in the lexer.
 */
#ifndef LIB_CONF_CONF_LEXER_H
#define LIB_CONF_CONF_LEXER_H

#include <stdbool.h>

#define CONF_BLANK " \t\f\r\n"
#define CONF_UNTERMINATED_STRING "unterminated string; add the closing quote"

/* A position in the text of a file, which ends with a NUL. */
struct conf_lexer {
	char *at;
	unsigned line; /* from 1 */
	const char *error; /* a static text, or NULL */
	unsigned error_line;
};

/* Records an error unless there is one already. Always returns false. */
bool conf_lexer_fail(struct conf_lexer *lex, unsigned line,
    const char *message);
/* Skips white space and comments. Fails, and returns false, at a comment that
 * seems to extend further than was meant. */
bool conf_lexer_skip_space(struct conf_lexer *lex);
/* Skips the string at lex->at, including both quotes. Fails, and returns false,
 * if it has no end. */
bool conf_lexer_skip_string(struct conf_lexer *lex);

#endif
