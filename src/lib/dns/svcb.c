/* SPDX-License-Identifier: ISC */
#include "lib/dns/svcb.h"

#include "lib/dns/dns.h"

#define IPV4_LEN 4
#define IPV6_LEN 16
#define ALPN_ID_LEN_MIN 2

/* SvcParamKeys (RFC 9460 14.3.2). Add a new one before a server learns it, or a
 * malformed value may keep that server from reading its own zone. */
enum svcb_key {
	KEY_MANDATORY,
	KEY_ALPN,
	KEY_NO_DEFAULT_ALPN,
	KEY_PORT,
	KEY_IPV4HINT,
	KEY_ECH,
	KEY_IPV6HINT,
	KEY_DOHPATH, /* RFC 9461 5 */
	KEY_OHTTP, /* RFC 9540 4 */
	KEY_TLS_SUPPORTED_GROUPS, /* draft-ietf-tls-key-share-prediction */
	KEY_DOCPATH, /* RFC 9953 */
	KEY_PVD /* draft-ietf-intarea-proxy-config */
};

/* Allows only ordinary identifiers. Knot and PowerDNS write some others as text
 * that they cannot read again. */
static bool
is_valid_alpn(struct rd value)
{
	do {
		struct rd id;

		rd_sub(&value, rd_u8(&value), &id);
		if (id.end - id.pos < ALPN_ID_LEN_MIN)
			return false;
		do {
			uint8_t octet = rd_u8(&id);
			bool is_separator = octet == '-' || octet == '.' ||
					    octet == '/' || octet == '_';

			if (!dns_is_letter_or_digit(octet) && !is_separator)
				return false;
		} while (!rd_at_end(&id));
	} while (!rd_at_end(&value));
	return true;
}

/* A path has zero or more segments, none of which is empty. */
static bool
is_valid_docpath(struct rd value)
{
	while (!rd_at_end(&value)) {
		uint8_t segment_len = rd_u8(&value);

		if (segment_len == 0 || rd_bytes(&value, segment_len) == NULL)
			return false;
	}
	return true;
}

/* Returns whether PowerDNS 4.7 would read part of a value as the syntax of a
 * zone file. */
static bool
has_special_character(struct rd value)
{
	size_t len = value.end - value.pos;

	return memchr(value.base + value.pos, '(', len) != NULL ||
	       memchr(value.base + value.pos, ')', len) != NULL ||
	       memchr(value.base + value.pos, ';', len) != NULL;
}

static bool
is_valid_value(uint16_t key, struct rd value)
{
	size_t len = value.end - value.pos;

	if (key >= KEY_DOHPATH && has_special_character(value))
		return false;
	switch (key) {
	case KEY_MANDATORY:
	case KEY_ECH:
	case KEY_DOHPATH:
		return len > 0;
	case KEY_ALPN:
		return is_valid_alpn(value);
	case KEY_NO_DEFAULT_ALPN:
	case KEY_OHTTP:
	case KEY_PVD:
		return len == 0;
	case KEY_PORT:
		return len == sizeof(uint16_t);
	case KEY_IPV4HINT:
		return len > 0 && len % IPV4_LEN == 0;
	case KEY_IPV6HINT:
		return len > 0 && len % IPV6_LEN == 0;
	case KEY_TLS_SUPPORTED_GROUPS:
		return len > 0 && len % sizeof(uint16_t) == 0;
	case KEY_DOCPATH:
		return is_valid_docpath(value);
	default:
		return true;
	}
}

void
svcb_read_params(struct rd *rdata)
{
	struct rd missing = {.base = NULL}; /* mandatory keys not yet seen */
	uint32_t min_key = 0;

	while (rd_ok(rdata) && !rd_at_end(rdata)) {
		struct rd value, rest = missing;
		uint16_t key = rd_u16(rdata);

		rd_sub(rdata, rd_u16(rdata), &value);
		if (key < min_key || !is_valid_value(key, value))
			rd_fail(rdata);
		min_key = key + 1u;
		/* Both lists of keys are in ascending order. */
		if (key == KEY_MANDATORY)
			missing = value;
		else if (rd_u16(&rest) == key)
			missing = rest;
	}
	if (!rd_at_end(&missing))
		rd_fail(rdata);
}
