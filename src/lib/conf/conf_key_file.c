/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include <sys/stat.h>

#include <errno.h>

#include "lib/base/base64.h"
#include "lib/conf/conf_lexer.h"

#define PUNCTUATION "{};" /* single-character tokens */
#define BASE64_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="
#define UNKNOWN_FORMAT \
	"expected a key in the format of BIND or Knot, " \
	"ALGORITHM:NAME:SECRET, " \
	"or only a base64 secret, without a byte-order mark"

enum token_kind {
	TOKEN_WORD,
	TOKEN_STRING,
	TOKEN_PUNCT,
	TOKEN_END,
	TOKEN_INVALID
};

/* A token of a key clause. It points into the text of the file. */
struct token {
	enum token_kind kind;
	char *text; /* not NUL-terminated; excludes a string's quotes */
	size_t len;
};

/* The search for one key among those of a file. */
struct search {
	struct conf_lexer lex;
	const struct name *wanted; /* NULL: the only key */
	const char *other; /* the name of some other key, for the diagnostic */
	struct conf_key_file *out;
};

/* Returns the next token, skipping comments. TOKEN_INVALID sets lex->error. */
static struct token
lexer_next(struct conf_lexer *lex)
{
	struct token tok = {TOKEN_INVALID, NULL, 0};

	if (!conf_lexer_skip_space(lex))
		return tok;
	tok.text = lex->at;
	tok.len = 1;
	if (*lex->at == '\0') {
		tok.kind = TOKEN_END;
	} else if (*lex->at == '"') {
		if (!conf_lexer_skip_string(lex))
			return tok;
		tok.kind = TOKEN_STRING;
		tok.text++;
		tok.len = (size_t)(lex->at - 1 - tok.text);
	} else if (strchr(PUNCTUATION, *lex->at++) != NULL) {
		tok.kind = TOKEN_PUNCT;
	} else {
		tok.kind = TOKEN_WORD;
		while (strchr(CONF_BLANK PUNCTUATION "\"", *lex->at) == NULL)
			lex->at++;
		tok.len = (size_t)(lex->at - tok.text);
	}
	return tok;
}

void
conf_key_file_join(char *secret)
{
	char *end = secret;

	for (; *secret != '\0'; secret++) {
		if (strchr(CONF_BLANK, *secret) == NULL)
			*end++ = *secret;
	}
	*end = '\0';
}

/* Keeps a parsed key if it is the wanted one. Absent parts are NULL. */
static bool
add_key(struct search *search, const char *name, const char *algorithm,
    const char *secret)
{
	struct name parsed;

	if (secret == NULL)
		return conf_lexer_fail(&search->lex, search->lex.line,
		    "no secret in this key");
	if (search->wanted != NULL && (!name_from_text(name, &parsed) ||
					  !name_eq(&parsed, search->wanted))) {
		search->other = name;
		return true;
	}
	if (search->out->secret != NULL)
		return conf_lexer_fail(&search->lex, search->lex.line,
		    search->wanted != NULL ? "duplicate key name"
					   : "more than one key");
	search->out->name = name;
	search->out->algorithm = algorithm;
	search->out->secret = secret;
	return true;
}

static bool
expect_punct(struct conf_lexer *lex, char punct, const char *message)
{
	struct token tok = lexer_next(lex);

	if (tok.kind == TOKEN_PUNCT && *tok.text == punct)
		return true;
	return conf_lexer_fail(lex, lex->line, message);
}

static bool
expect_value(struct conf_lexer *lex, struct token *tok)
{
	*tok = lexer_next(lex);
	if (tok->kind == TOKEN_WORD || tok->kind == TOKEN_STRING)
		return true;
	return conf_lexer_fail(lex, lex->line, "a value is missing");
}

static bool
is_word(const struct token *tok, const char *word)
{
	return tok->kind == TOKEN_WORD && tok->len == strlen(word) &&
	       strncasecmp(tok->text, word, tok->len) == 0;
}

static char *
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
	struct conf_lexer *lex = &search->lex;
	unsigned start = lex->line;
	struct token tok, name, *value;
	struct token algorithm = {.text = NULL}, secret = {.text = NULL};

	if (!expect_value(lex, &name))
		return false;
	if (memchr(name.text, '\n', name.len) != NULL)
		return conf_lexer_fail(lex, start, CONF_UNTERMINATED_STRING);
	if (!expect_punct(lex, '{', "\"{\" is missing"))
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
			return conf_lexer_fail(lex, lex->line,
			    "\"algorithm\", \"secret\" or \"}\" expected");
		if (value->text != NULL)
			return conf_lexer_fail(lex, lex->line,
			    "duplicate statement in key clause");
		if (!expect_value(lex, value) ||
		    !expect_punct(lex, ';', "\";\" is missing"))
			return false;
	}
	if (secret.text != NULL)
		conf_key_file_join(terminate(&secret));
	return add_key(search, terminate(&name), terminate(&algorithm),
	    secret.text);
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
			return conf_lexer_fail(&search->lex, search->lex.line,
			    UNKNOWN_FORMAT);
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

/* The items of the current key in a file of Knot. Absent ones are NULL. */
struct knot_key {
	char *name, *algorithm, *secret;
};

/* Stores the algorithm or the secret. Knot requires the "id" first. */
static void
set_knot_item(struct conf_lexer *lex, const struct knot_key *key, char **item,
    char *value)
{
	if (key->name == NULL || *item != NULL)
		conf_lexer_fail(lex, lex->line,
		    "each key must begin with its \"id\"");
	*item = value;
}

/* Handles a line "item: value". */
static void
parse_knot_line(struct search *search, struct knot_key *key, char *line)
{
	struct conf_lexer *lex = &search->lex;
	const char *item;
	char *value;

	line[strcspn(line, "#")] = '\0';
	item = trim(strsep(&line, ":"), CONF_BLANK "-");
	value = line != NULL ? trim(line, CONF_BLANK "\"") : NULL;
	if (*item == '\0' || strcmp(item, "key") == 0 ||
	    strcmp(item, "comment") == 0)
		return;
	if (value == NULL) {
		conf_lexer_fail(lex, lex->line,
		    key->name != NULL ? "\":\" is missing" : UNKNOWN_FORMAT);
	} else if (strcmp(item, "id") == 0) {
		if (key->name != NULL)
			add_key(search, key->name, key->algorithm, key->secret);
		*key = (struct knot_key){.name = value};
	} else if (strcmp(item, "algorithm") == 0) {
		set_knot_item(lex, key, &key->algorithm, value);
	} else if (strcmp(item, "secret") == 0) {
		set_knot_item(lex, key, &key->secret, value);
	} else if (strncasecmp(item, "hmac", strlen("hmac")) == 0 &&
		   strchr(value, ':') != NULL) {
		const char *name = strsep(&value, ":");

		add_key(search, name, item, value);
	} else {
		conf_lexer_fail(lex, lex->line,
		    key->name != NULL
			? "\"id\", \"algorithm\" or \"secret\" expected"
			: UNKNOWN_FORMAT);
	}
}

/*
 * Parses knot.conf key sections ("keymgr -t") and knsupdate's
 * ALGORITHM:NAME:SECRET lines. Avoids lexer_next(), which would treat a secret
 * that begins with two slashes as a comment.
 */
static bool
parse_knot(struct search *search)
{
	struct conf_lexer *lex = &search->lex;
	struct knot_key key = {.name = NULL};

	while (lex->at != NULL && lex->error == NULL) {
		bool is_at_newline = lex->at[strcspn(lex->at, "\r\n")] == '\n';

		parse_knot_line(search, &key, strsep(&lex->at, "\r\n"));
		lex->line += is_at_newline;
	}
	return lex->error == NULL &&
	       (key.name == NULL ||
		   add_key(search, key.name, key.algorithm, key.secret));
}

/* Parses a file that has only a secret, like Kea's "secret-file". */
static bool
parse_bare(struct search *search)
{
	char *secret = trim(search->lex.at, CONF_BLANK);

	/* Kea reads one line, and up to version 3.0 only one word. */
	if (strpbrk(secret, CONF_BLANK) != NULL)
		return conf_lexer_fail(&search->lex, 0,
		    "Kea would read only the first part of this secret; write "
		    "it on one line, without spaces");
	search->out->secret = secret;
	return true;
}

static bool
parse_keys(struct search *search)
{
	const char *text = search->lex.at;

	if (text[strspn(text, BASE64_CHARS CONF_BLANK)] == '\0')
		return parse_bare(search);
	return strchr(text, '{') != NULL ? parse_bind(search)
					 : parse_knot(search);
}

/* Reads a file as a string. If ctx is NULL, the file may be world-readable.
 * Returns an error message, or NULL on success. */
static const char *
read_text(const struct conf_ctx *ctx, const char *path,
    char text[CONF_KEY_FILE_MAX + 1])
{
	int fd = conf_open(path);
	const char *error = NULL;
	struct stat st;

	if (fd == -1 || fstat(fd, &st) == -1)
		error = strerror(errno);
	else if (!S_ISREG(st.st_mode))
		error = "not a regular file";
	else if ((st.st_mode & (S_IWOTH | S_IWGRP)) != 0 ||
		 (ctx != NULL && conf_diag_is_exposed(ctx, st.st_mode)))
		error = "permissions are too open; run chmod 640";
	else if (st.st_size > CONF_KEY_FILE_MAX)
		error =
		    "larger than 8192 bytes; give the key a file of its own";
	else
		error = conf_text_read(fd, text, CONF_KEY_FILE_MAX);
	if (fd != -1)
		close(fd);
	if (error != NULL)
		return error;
	return text[strspn(text, CONF_BLANK)] == '\0' ? "empty" : NULL;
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

static bool
is_base64(const char *secret)
{
	uint8_t octets[CONF_KEY_FILE_MAX];
	size_t len;
	bool is_valid =
	    base64_decode(secret, strlen(secret), octets, sizeof(octets), &len);

	explicit_bzero(octets, sizeof(octets));
	return is_valid;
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
	if (!parse_keys(&search))
		return search.lex.error;
	if (out->secret == NULL)
		return UNKNOWN_FORMAT;
	return is_base64(out->secret) ? NULL : "the secret is not base64";
}
