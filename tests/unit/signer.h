/* SPDX-License-Identifier: ISC */
/*
 * The TSIG signer of the unit tests and fuzz targets. It uses no code of
 * lib/dns/tsig or lib/dns/hmac, so that they are not tested against themselves,
 * and it can build invalid records. test_response.c compares its MACs with
 * dnspython's.
 */
#ifndef UNIT_SIGNER_H
#define UNIT_SIGNER_H

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <strings.h>

#include "lib/dns/dns.h"
#include "lib/dns/tsig.h"
#include "octets.h"

#define BUILD_NOW 1700000000
#define BUILD_SECRET_LEN 64
#define BUILD_LEN_MAX 66000 /* any message and a TSIG record */
#define BUILD_UNSIGNED_MAX 300000 /* octets between two signed messages */

/*
 * Writes the default secret (octets 00 to 3f) or, if is_other, a different one.
 */
static inline void
build_secret(bool is_other, uint8_t secret[BUILD_SECRET_LEN])
{
	size_t i;

	for (i = 0; i < BUILD_SECRET_LEN; i++)
		secret[i] = (uint8_t)(is_other ? 0xff - i : i);
}

static inline void
build_name(const char *text, struct name *n)
{
	if (!name_from_text(text, n)) {
		fprintf(stderr, "bad name in a test: %s\n", text);
		abort();
	}
}

struct build_alg {
	const char *name; /* as on the wire */
	const char *md;
	uint8_t mac_len;
};

/* Returns hmac-sha256 if name is NULL or unknown. */
static inline const struct build_alg *
build_alg(const char *name)
{
	static const struct build_alg algs[] = {
	    {"hmac-md5.sig-alg.reg.int", "MD5", 16},
	    {"hmac-sha1", "SHA1", 20},
	    {"hmac-sha224", "SHA224", 28},
	    {"hmac-sha256", "SHA256", 32},
	    {"hmac-sha256-128", "SHA256", 16},
	    {"hmac-sha384", "SHA384", 48},
	    {"hmac-sha384-192", "SHA384", 24},
	    {"hmac-sha512", "SHA512", 64},
	    {"hmac-sha512-256", "SHA512", 32},
	};
	size_t i;

	for (i = 0; name != NULL && i < NELEM(algs); i++) {
		if (strcasecmp(algs[i].name, name) == 0)
			return &algs[i];
	}
	return &algs[3];
}

/* Describes a TSIG record to build. All zeros gives a valid record. */
struct tsig_spec {
	bool is_missing;
	bool other_secret;
	uint8_t secret_off; /* added to each octet of the secret */
	const char *key; /* default: key.example */
	const char *alg; /* default: hmac-sha256 */
	const struct name *key_name; /* overrides key */
	bool is_lower; /* write both names in lower case */
	const char *key_hex; /* written in place of key; not hashed */
	const char *alg_hex; /* written in place of alg; not hashed */
	long long time_off; /* added to BUILD_NOW */
	int fudge_off; /* added to 300 */
	int id_off; /* Original ID minus header ID */
	bool is_header_id_hashed;
	int arcount_off; /* added to the hashed ARCOUNT */
	int mac_len; /* 0: full; -1: empty; an overlong MAC ends in zeros */
	bool is_mac_flipped;
	unsigned error;
	const char *other; /* Other Data in hex */
	const uint8_t *other_data; /* Other Data, if other is NULL */
	size_t other_len; /* of other_data */
	bool is_class_in, is_class_in_hashed;
	unsigned ttl, ttl_hashed;
	int rdlen_off, mac_len_off, other_len_off; /* added to the field */
	/*
	 * Only for a later message of a zone transfer: the unsigned messages
	 * since the previous MAC (RFC 8945 5.3.1).
	 */
	const struct build_out *between;
};

#define BUILD_NO_TSIG \
	{ \
		.is_missing = true \
	}

static inline void
build_tsig_names(const struct tsig_spec *s, struct name *key, struct name *alg)
{
	build_name(s->key != NULL ? s->key : "key.example", key);
	if (s->key_name != NULL)
		*key = *s->key_name;
	build_name(s->alg != NULL ? s->alg : "hmac-sha256", alg);
	if (!s->is_lower)
		return;
	name_lower(key);
	name_lower(alg);
}

static inline void
build_tsig_timers(struct build_out *o, const struct tsig_spec *s)
{
	build_uint(o, (uint64_t)(BUILD_NOW + s->time_off), 6);
	build_uint(o, (uint64_t)(300 + s->fudge_off), 2);
}

/* Appends Error, Other Len plus len_off, and Other Data. */
static inline void
build_tsig_error(struct build_out *o, const struct tsig_spec *s, int len_off)
{
	size_t len = s->other != NULL ? strlen(s->other) / 2 : s->other_len;

	build_uint(o, s->error, 2);
	build_uint(o, len + (size_t)len_off, 2);
	if (s->other != NULL)
		build_hex(o, s->other);
	else if (s->other_data != NULL)
		build_put(o, s->other_data, len);
}

/* Builds the digest input (RFC 8945 4.3). */
static inline void
build_digest_input(struct build_out *d, const uint8_t *msg, size_t len,
    const struct tsig_spec *s, const struct mac *request)
{
	unsigned id = build_u16_at(msg, 0);
	struct name key, alg;

	if (request != NULL && request->len > 0) {
		build_uint(d, request->len, 2);
		build_put(d, request->data, request->len);
	}
	if (s->between != NULL)
		build_put(d, s->between->data, s->between->len);
	build_uint(d, s->is_header_id_hashed ? id : id + (unsigned)s->id_off,
	    2);
	build_put(d, msg + 2, 8);
	build_uint(d, build_u16_at(msg, 10) + (unsigned)s->arcount_off, 2);
	build_put(d, msg + 12, len - 12);
	if (s->between != NULL) {
		build_tsig_timers(d, s);
		return;
	}
	build_tsig_names(s, &key, &alg);
	name_lower(&key);
	name_lower(&alg);
	build_put(d, key.data, key.len);
	build_uint(d, s->is_class_in_hashed ? CLASS_IN : CLASS_ANY, 2);
	build_uint(d, s->ttl_hashed, 4);
	build_put(d, alg.data, alg.len);
	build_tsig_timers(d, s);
	build_tsig_error(d, s, 0);
}

static inline size_t
build_mac_len(const struct tsig_spec *s)
{
	if (s->mac_len == 0)
		return build_alg(s->alg)->mac_len;
	return s->mac_len < 0 ? 0 : (size_t)s->mac_len;
}

/*
 * Computes the MAC of the len octets that precede the TSIG record. request is
 * the request MAC, or NULL.
 */
static inline void
build_mac(const uint8_t *msg, size_t len, const struct tsig_spec *s,
    const struct mac *request, struct mac *mac)
{
	static uint8_t input[BUILD_UNSIGNED_MAX + 2 * BUILD_LEN_MAX];
	struct build_out d = {input, 0};
	uint8_t secret[BUILD_SECRET_LEN];
	size_t i, mac_len = build_mac_len(s);

	memset(mac, 0, sizeof(*mac));
	build_secret(s->other_secret, secret);
	for (i = 0; i < sizeof(secret); i++)
		secret[i] = (uint8_t)(secret[i] + s->secret_off);
	build_digest_input(&d, msg, len, s, request);
	if (HMAC(EVP_get_digestbyname(build_alg(s->alg)->md), secret,
		sizeof(secret), d.data, d.len, mac->data, NULL) == NULL)
		abort();
	mac->len = (uint8_t)(mac_len < HMAC_MAC_MAX ? mac_len : HMAC_MAC_MAX);
	if (s->is_mac_flipped && mac->len > 0)
		mac->data[mac->len - 1] ^= 1;
}

static inline void
build_tsig_rdata(struct build_out *o, const struct tsig_spec *s,
    const struct name *alg, const struct mac *mac)
{
	size_t mac_len = build_mac_len(s);

	if (s->alg_hex != NULL)
		build_hex(o, s->alg_hex);
	else
		build_put(o, alg->data, alg->len);
	build_tsig_timers(o, s);
	build_uint(o, mac_len + (size_t)s->mac_len_off, 2);
	memset(o->data + o->len, 0, mac_len);
	memcpy(o->data + o->len, mac->data, mac->len);
	o->len += mac_len;
	build_uint(o, build_u16_at(o->data, 0) + (unsigned)s->id_off, 2);
	build_tsig_error(o, s, s->other_len_off);
}

/* Appends the TSIG record, increments ARCOUNT and stores the MAC in mac. */
static inline void
build_sign(struct build_out *o, const struct tsig_spec *s,
    const struct mac *request, struct mac *mac)
{
	struct name key, alg;
	size_t rdlen_at;

	mac->len = 0;
	if (s->is_missing)
		return;
	build_mac(o->data, o->len, s, request, mac);
	build_tsig_names(s, &key, &alg);
	if (s->key_hex != NULL)
		build_hex(o, s->key_hex);
	else
		build_put(o, key.data, key.len);
	build_uint(o, TYPE_TSIG, 2);
	build_uint(o, s->is_class_in ? CLASS_IN : CLASS_ANY, 2);
	build_uint(o, s->ttl, 4);
	rdlen_at = o->len;
	o->len += 2;
	build_tsig_rdata(o, s, &alg, mac);
	build_patch(o->data, rdlen_at,
	    (unsigned)((int)(o->len - rdlen_at - 2) + s->rdlen_off));
	build_patch(o->data, 10, build_u16_at(o->data, 10) + 1);
}

/* The MAC chain of a response that consists of several messages. */
struct build_stream {
	struct mac prior; /* at first, the request MAC */
	bool has_signed;
	uint8_t between[BUILD_UNSIGNED_MAX];
	size_t between_len;
};

static inline void
build_stream_init(struct build_stream *chain, const struct mac *request)
{
	chain->prior = *request;
	chain->has_signed = false;
	chain->between_len = 0;
}

/*
 * Adds the message in o, and signs it unless s.is_missing. Returns false if the
 * unsigned messages exceed BUILD_UNSIGNED_MAX.
 */
static inline bool
build_stream_add(struct build_stream *chain, struct build_out *o,
    struct tsig_spec s)
{
	struct build_out between = {chain->between, chain->between_len};
	struct mac prior = chain->prior;

	if (s.is_missing) {
		if (o->len > BUILD_UNSIGNED_MAX - between.len)
			return false;
		build_put(&between, o->data, o->len);
		chain->between_len = between.len;
		return true;
	}
	s.between = chain->has_signed ? &between : NULL;
	build_sign(o, &s, &prior, &chain->prior);
	chain->has_signed = true;
	chain->between_len = 0;
	return true;
}

#endif
