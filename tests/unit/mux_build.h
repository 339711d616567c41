/* SPDX-License-Identifier: ISC */
/* Builds keys and messages for unit tests; signer.h signs them. */
#ifndef UNIT_MUX_BUILD_H
#define UNIT_MUX_BUILD_H

#include "lib/conf/conf.h"
#include "lib/dns/dns.h"
#include "check.h"
#include "lib/request/request.h"
#include "signer.h"

/* Message fragments. GOLDEN, the reference update, adds h1.example.test. A. */
#define ZONE \
	"076578616d706c65047465737400" \
	"00060001"
#define H1 "026831076578616d706c65047465737400"
#define A_RDATA "0004c0000201"
#define ADD_A H1 "00010001 0000003c" A_RDATA
#define GOLDEN "beef2800 0001000000010000" ZONE ADD_A

/* Builds a subdomain of "test." that is len octets long. */
static inline void
build_long_name(size_t len, struct name *n)
{
	size_t at = 0, left = len - 6;

	while (left > 0) {
		size_t label = left > 65 ? 63 : left - 1;

		if (left == 65)
			label = 30;
		n->data[at] = (uint8_t)label;
		memset(n->data + at + 1, 'a', label);
		at += label + 1;
		left -= label + 1;
	}
	memcpy(n->data + at, "\004test", 6);
	n->len = (uint8_t)len;
}

/* Initialises a key. A mac_min of 0 requires the full MAC. */
static inline void
build_tsig(struct conf_tsig *t, const char *name, const char *alg,
    uint8_t mac_min)
{
	memset(t, 0, sizeof(*t));
	build_name(name, &t->name);
	t->alg = hmac_alg_by_text(alg);
	assert_non_null(t->alg);
	t->mac_min = mac_min != 0 ? mac_min : t->alg->mac_len;
}

static inline struct hmac *
build_hmac(const struct conf_tsig *t, bool is_other)
{
	uint8_t secret[BUILD_SECRET_LEN];
	struct hmac *h;

	build_secret(is_other, secret);
	h = hmac_new(t->alg->hash, secret, sizeof(secret));
	assert_non_null(h);
	return h;
}

static inline void
build_zones(struct zone_set *set, const char *text)
{
	set->names = malloc(sizeof(*set->names));
	assert_non_null(set->names);
	build_name(text, &set->names[0]);
	set->count = 1;
}

/* Builds an unsigned update of len octets with one opaque record. */
static inline void
build_large(struct build_out *o, size_t len)
{
	o->len = 0;
	build_hex(o, "beef2800 0001000000010000" ZONE "c00c ff000001 0000003c");
	build_uint(o, len - o->len - 2, 2);
	memset(o->data + o->len, 0xc0, len - o->len);
	o->len = len;
}

/*
 * Returns true if the MAC does not cover this bit: it is in the header ID, or
 * is the case bit of a letter in a TSIG name.
 */
static inline bool
build_is_harmless(const uint8_t *wire, size_t tsig_start, size_t bit)
{
	size_t at = bit / 8, label = tsig_start;
	size_t names;

	if (at < 2)
		return true;
	if (bit % 8 != 5 || at < tsig_start)
		return false;
	for (names = 0; names < 2; names++) {
		for (; wire[label] != 0; label += wire[label] + 1u) {
			uint8_t c = wire[at] | 0x20;

			if (at > label && at <= label + wire[label])
				return c >= 'a' && c <= 'z';
		}
		label += 11;
	}
	return false;
}

/* Fills req as verify_message() does for an accepted request. */
static inline void
build_request(struct request *req, const uint8_t *data, size_t len)
{
	memset(req, 0, sizeof(*req));
	req->data = data;
	req->len = len;
	assert_int_equal(msg_parse(data, len, &req->msg), MSG_OK);
	if (req->msg.tsig_start == 0)
		return;
	assert_true(tsig_parse(data, len, req->msg.tsig_start, &req->tsig));
	req->has_tsig = true;
	req->request_mac.len = (uint8_t)req->tsig.mac_len;
	memcpy(req->request_mac.data, req->tsig.mac, req->tsig.mac_len);
}

#endif
