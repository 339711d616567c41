/* SPDX-License-Identifier: ISC */
/*
 * Domain names as an operator types them, in a setting or an argument. Any
 * octet is valid in DNS (RFC 2181 11), so a list or a stray space would pass as
 * a name that matches nothing. Here, unusual characters need an escape.
 * Threads: any.
 */
#ifndef LIB_DNS_TYPED_NAME_H
#define LIB_DNS_TYPED_NAME_H

#include "lib/dns/name.h"

/* What a name is used for. */
enum typed_name_kind {
	TYPED_ZONE, /* may also be a network, for its reverse zone */
	TYPED_OWNER /* may also have the label "*" */
};

/* The result of typed_name_parse(). */
enum typed_name_error {
	TYPED_OK,
	TYPED_LIST,
	TYPED_SPACE,
	TYPED_NOT_ASCII,
	TYPED_NETWORK, /* or an address, in place of a name */
	TYPED_UNALIGNED, /* a network whose prefix ends within a label */
	TYPED_WILDCARD_ZONE,
	TYPED_PARTIAL_WILDCARD,
	TYPED_CHARACTER,
	TYPED_MALFORMED
};

/*
 * Parses presentation format (RFC 1035 5.1) into a lowercase name. Only ASCII
 * letters, digits, "-", "_" and "/" (RFC 2317 4) need no escape. An address is
 * an error. *out is undefined after an error.
 */
enum typed_name_error typed_name_parse(const char *text,
    enum typed_name_kind kind, struct name *out);

#define TYPED_NAME_ADVICE_MAX 256

/* Returns what to write instead of a text that has this error, in buf or as a
 * static string. */
const char *typed_name_advice(enum typed_name_error error, const char *text,
    char buf[TYPED_NAME_ADVICE_MAX]);

/* Returns whether name_text() has an escape for this name. */
bool typed_name_needs_escape(const struct name *name);

#define TYPED_NAME_WORD_MAX (NAME_TEXT_MAX + sizeof("''"))

/* Formats a name as one word of a shell command. Returns buf. */
const char *typed_name_word(const struct name *name,
    char buf[TYPED_NAME_WORD_MAX]);

#endif
