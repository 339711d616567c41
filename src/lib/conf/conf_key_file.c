/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>

#define BLANK " \t\r\n"
#define PUNCTUATION "{};" /* single-character tokens */

/* A tokeniser for key clauses. Tokens point into the text of the file. */
struct lexer {
	char *at;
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

/* The search for one key among those of a file. */
struct search {
	struct lexer lex;
	const struct name *wanted; /* NULL: the only key */
	const char *other; /* the name of some other key, for the diagnostic */
	struct conf_key_file *out;
};

/* Records an error unless there is one already. Always returns false. */
static bool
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
				return lexer_fail(lex, start,
				    "unterminated comment");
			lex->at += 2;
		} else {
			return true;
		}
	}
}

/* Returns the next token, skipping comments. TOKEN_INVALID sets lex->error. */
static struct token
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
	} else if (strchr(PUNCTUATION, *lex->at++) != NULL) {
		tok.kind = TOKEN_PUNCT;
	} else {
		tok.kind = TOKEN_WORD;
		while (strchr(BLANK PUNCTUATION "\"", *lex->at) == NULL)
			lex->at++;
		tok.len = (size_t)(lex->at - tok.text);
	}
	return tok;
}

/* Keeps a parsed key if it is the wanted one. Absent parts are NULL. */
static bool
add_key(struct search *search, const char *name, const char *algorithm,
    const char *secret)
{
	struct name parsed;

	if (secret == NULL)
		return lexer_fail(&search->lex, search->lex.line,
		    "no secret in this key");
	if (search->wanted != NULL && (!name_from_text(name, &parsed) ||
					  !name_eq(&parsed, search->wanted))) {
		search->other = name;
		return true;
	}
	if (search->out->secret != NULL)
		return lexer_fail(&search->lex, search->lex.line,
		    search->wanted != NULL ? "duplicate key name"
					   : "more than one key");
	search->out->name = name;
	search->out->algorithm = algorithm;
	search->out->secret = secret;
	return true;
}

static bool
expect_punct(struct lexer *lex, char punct, const char *message)
{
	struct token tok = lexer_next(lex);

	if (tok.kind == TOKEN_PUNCT && *tok.text == punct)
		return true;
	return lexer_fail(lex, lex->line, message);
}

static bool
expect_value(struct lexer *lex, struct token *tok)
{
	*tok = lexer_next(lex);
	if (tok->kind == TOKEN_WORD || tok->kind == TOKEN_STRING)
		return true;
	return lexer_fail(lex, lex->line, "a value is missing");
}

static bool
is_word(const struct token *tok, const char *word)
{
	return tok->kind == TOKEN_WORD && tok->len == strlen(word) &&
	       strncasecmp(tok->text, word, tok->len) == 0;
}

static const char *
terminate(struct token *tok)
{
	if (tok->text != NULL)
		tok->text[tok->len] = '\0';
	return tok->text;
}

/* Parses: NAME { algorithm WORD; secret WORD; } */
static bool
parse_clause(struct search *search)
{
	struct lexer *lex = &search->lex;
	struct token tok, name, *value;
	struct token algorithm = {.text = NULL}, secret = {.text = NULL};

	if (!expect_value(lex, &name) ||
	    !expect_punct(lex, '{', "\"{\" is missing"))
		return false;
	for (;;) {
		tok = lexer_next(lex);
		if (tok.kind == TOKEN_PUNCT && *tok.text == '}')
			break;
		if (is_word(&tok, "algorithm"))
			value = &algorithm;
		else if (is_word(&tok, "secret"))
			value = &secret;
		else
			return lexer_fail(lex, lex->line,
			    "\"algorithm\", \"secret\" or \"}\" expected");
		if (value->text != NULL)
			return lexer_fail(lex, lex->line,
			    "duplicate statement in key clause");
		if (!expect_value(lex, value) ||
		    !expect_punct(lex, ';', "\";\" is missing"))
			return false;
	}
	return add_key(search, terminate(&name), terminate(&algorithm),
	    terminate(&secret));
}

/* Parses key clauses. BIND ends each with a semicolon; dhcpd does not. */
static bool
parse_bind(struct search *search)
{
	struct token tok;

	while ((tok = lexer_next(&search->lex)).kind != TOKEN_END) {
		if (tok.kind == TOKEN_PUNCT && *tok.text == ';')
			continue;
		if (!is_word(&tok, "key"))
			return lexer_fail(&search->lex, search->lex.line,
			    "key clause expected");
		if (!parse_clause(search))
			return false;
	}
	return true;
}

/* Removes the characters of set from both ends of text. */
static char *
trim(char *text, const char *set)
{
	char *end = text + strlen(text);

	while (end > text && strchr(set, end[-1]) != NULL)
		*--end = '\0';
	return text + strspn(text, set);
}

/*
 * Parses knot.conf key sections ("keymgr -t") and knsupdate's
 * ALGORITHM:NAME:SECRET lines. Avoids lexer_next(), which would treat a secret
 * that begins with two slashes as a comment.
 */
static bool
parse_knot(struct search *search)
{
	char *name = NULL, *algorithm = NULL, *secret = NULL, *item, *value;
	struct lexer *lex = &search->lex;

	for (lex->line = 0; lex->at != NULL && lex->error == NULL;) {
		lex->line++;
		value = strsep(&lex->at, "\n");
		value[strcspn(value, "#")] = '\0';
		item = trim(strsep(&value, ":"), BLANK "-");
		if (*item == '\0' || strcmp(item, "key") == 0 ||
		    strcmp(item, "comment") == 0)
			continue;
		if (value == NULL)
			return lexer_fail(lex, lex->line, "\":\" is missing");
		value = trim(value, BLANK "\"");
		if (strcmp(item, "id") == 0) {
			if (name != NULL)
				add_key(search, name, algorithm, secret);
			name = value;
			algorithm = secret = NULL;
		} else if (strcmp(item, "algorithm") == 0) {
			algorithm = value;
		} else if (strcmp(item, "secret") == 0) {
			secret = value;
		} else if (strchr(value, ':') != NULL) {
			const char *id = strsep(&value, ":");

			add_key(search, id, item, value);
		} else {
			lexer_fail(lex, lex->line,
			    "\"id\", \"algorithm\" or \"secret\" expected");
		}
	}
	return lex->error == NULL &&
	       (name == NULL || add_key(search, name, algorithm, secret));
}

static bool
is_bare_secret(const char *text)
{
	return strpbrk(text, "{:") == NULL;
}

static bool
parse_keys(struct search *search)
{
	return strchr(search->lex.at, '{') != NULL ? parse_bind(search)
						   : parse_knot(search);
}

/* Reads a file as a string. If ctx is NULL, the file may be world-readable.
 * Returns an error message, or NULL on success. */
static const char *
read_text(const struct conf_ctx *ctx, const char *path,
    char text[CONF_KEY_FILE_MAX + 1])
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
	const char *error = NULL;
	struct stat st;
	size_t len = 0;
	ssize_t n = -1;

	if (fd == -1 || fstat(fd, &st) == -1)
		error = strerror(errno);
	else if (!S_ISREG(st.st_mode))
		error = "not a regular file";
	else if ((st.st_mode & (S_IWOTH | S_IWGRP)) != 0 ||
		 (ctx != NULL && conf_diag_is_exposed(ctx, st.st_mode)))
		error = "permissions are too open; run chmod 640";
	else if (st.st_size > CONF_KEY_FILE_MAX)
		error = "file too large";
	while (error == NULL && n != 0) {
		n = read(fd, text + len, CONF_KEY_FILE_MAX - len);
		if (n > 0)
			len += (size_t)n;
		else if (n == -1 && errno != EINTR)
			error = strerror(errno);
	}
	if (fd != -1)
		close(fd);
	if (error != NULL)
		return error;
	text[len] = '\0';
	if (strlen(text) != len)
		return "file contains a NUL byte";
	return text[strspn(text, BLANK)] == '\0' ? "empty" : NULL;
}

/* Returns whether a key file was not found beside the installed configuration.
 * It may still exist beside the copy that is being checked. */
static bool
is_missing_for_copy(const struct conf_ctx *ctx, const config_setting_t *at,
    const char *path)
{
	struct stat st;

	return ctx->conf->is_copy && config_setting_get_string(at)[0] != '/' &&
	       stat(path, &st) == -1 && errno == ENOENT;
}

bool
conf_key_file_read(struct conf_ctx *ctx, const config_setting_t *at,
    const char *path, const struct name *name, struct conf_key_file *out)
{
	struct search search = {.lex = {.at = out->text, .line = 1},
	    .wanted = name,
	    .other = "none",
	    .out = out};
	const char *error = read_text(ctx, path, out->text);
	char buf[NAME_TEXT_MAX];

	out->name = out->algorithm = out->secret = NULL;
	if (error != NULL && is_missing_for_copy(ctx, at, path))
		error = "not in " CONF_DIR_DEFAULT "; install it there";
	if (error != NULL) {
		conf_diag_error(ctx, at, "key_file \"%s\": %s",
		    config_setting_get_string(at), error);
		return false;
	}
	if (is_bare_secret(out->text)) {
		out->secret = trim(out->text, BLANK);
		return true;
	}
	if (!parse_keys(&search)) {
		conf_diag_error_at_line(ctx, path, search.lex.error_line,
		    search.lex.error);
		return false;
	}
	if (out->secret == NULL)
		conf_diag_error(ctx, at,
		    "key_file \"%s\": no key \"%s\" (found: %s)",
		    config_setting_get_string(at), name_text(name, buf),
		    search.other);
	return out->secret != NULL;
}

const char *
conf_key_file_read_single(const char *path, struct conf_key_file *out)
{
	struct search search = {
	    .lex = {.at = out->text, .line = 1}, .out = out};
	const char *error = read_text(NULL, path, out->text);

	out->name = out->algorithm = out->secret = NULL;
	if (error != NULL)
		return error;
	if (is_bare_secret(out->text))
		out->secret = trim(out->text, BLANK);
	else if (!parse_keys(&search))
		return search.lex.error;
	return out->secret == NULL ? "no key in this file" : NULL;
}
