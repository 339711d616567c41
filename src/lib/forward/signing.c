/* SPDX-License-Identifier: ISC */
#include "lib/forward/signing.h"

#include <stdio.h>

#include "lib/base/siphash.h"

#define DNSKEY_ALGORITHM_OFFSET 3 /* RFC 4034 2.1 */
#define RRSIG_SKIPPED_LEN 13 /* from Labels to Inception: RFC 4034 3.1 */
#define ADVICE "; sign it with the same keys on all servers"

static uint32_t
make_id(uint32_t algorithm, uint16_t tag)
{
	return algorithm << 16 | tag;
}

/* Returns the key tag of a DNSKEY's RDATA (RFC 4034 appendix B). */
static uint16_t
key_tag(const uint8_t *rdata, size_t len)
{
	uint32_t sum = 0;
	size_t i;

	for (i = 0; i < len; i++)
		sum += i % 2 == 0 ? (uint32_t)rdata[i] << 8 : rdata[i];
	return (uint16_t)(sum + (sum >> 16));
}

static void
add_key(struct signing *signing, struct rd reader)
{
	const uint64_t seed[2] = {0, 0};
	size_t len = reader.end - reader.pos;
	const uint8_t *rdata = rd_bytes(&reader, len);

	if (rdata == NULL)
		return;
	if (signing->nkeys == SIGNING_KEYS_MAX)
		signing->has_overflowed = true;
	else if (len > DNSKEY_ALGORITHM_OFFSET)
		signing->keys[signing->nkeys++] =
		    (struct signing_key){make_id(rdata[DNSKEY_ALGORITHM_OFFSET],
					     key_tag(rdata, len)),
			siphash(seed, rdata, len)};
}

static void
add_signature(struct signing *signing, struct rd reader)
{
	uint16_t covered = rd_u16(&reader), tag;
	uint8_t algorithm = rd_u8(&reader);

	(void)rd_bytes(&reader, RRSIG_SKIPPED_LEN);
	tag = rd_u16(&reader);
	if (!rd_ok(&reader) || covered != TYPE_SOA)
		return;
	if (signing->nsignatures == SIGNING_KEYS_MAX)
		signing->has_overflowed = true;
	else
		signing->signatures[signing->nsignatures++] =
		    make_id(algorithm, tag);
}

void
signing_add(struct signing *signing, const struct name *zone,
    const struct rr *rr)
{
	struct rd reader = rr->rdata;
	bool signs_cname =
	    rr->type == TYPE_RRSIG && rd_u16(&reader) == TYPE_CNAME;

	if (rr->type == TYPE_DNSKEY && name_eq(&rr->owner, zone))
		add_key(signing, rr->rdata);
	else if (rr->type == TYPE_RRSIG && name_eq(&rr->owner, zone))
		add_signature(signing, rr->rdata);
	else if (rr->type == TYPE_CNAME &&
		 conf_is_metadata_of(zone, &rr->owner))
		signing->nstamps++;
	else if (signs_cname && conf_is_metadata_of(zone, &rr->owner))
		signing->nstamp_signatures++;
}

/* Returns whether publisher has one of the keys with which signer signs. */
static bool
publishes_key_of(const struct signing *publisher, const struct signing *signer)
{
	const struct signing_key *key;
	size_t i;

	for (key = signer->keys; key < signer->keys + signer->nkeys; key++) {
		bool is_used = false;

		for (i = 0; i < signer->nsignatures; i++)
			is_used |= signer->signatures[i] == key->id;
		for (i = 0; is_used && i < publisher->nkeys; i++) {
			if (publisher->keys[i].digest == key->digest)
				return true;
		}
	}
	return false;
}

target_set
signing_check(const struct conf *conf, const struct signing *copies,
    target_set targets, char warning[SIGNING_TEXT_SIZE])
{
	target_set compared = TARGETS_EMPTY;
	size_t a, b;

	TARGETS_FOREACH (a, targets) {
		if (!copies[a].has_overflowed)
			targets_add(&compared, a);
	}
	TARGETS_FOREACH (a, compared) {
		if (copies[a].nkeys == 0)
			continue;
		if (!publishes_key_of(&copies[a], &copies[a])) {
			snprintf(warning, SIGNING_TEXT_SIZE,
			    "%s signs the zone with none of its DNSSEC "
			    "keys" ADVICE,
			    conf->targets[a].name);
			return targets_only(a);
		}
		/* Test the stamps too, because a copy without the private key
		 * keeps the old signature of its SOA. */
		if (copies[a].nstamp_signatures < copies[a].nstamps) {
			snprintf(warning, SIGNING_TEXT_SIZE,
			    "the zone is signed on %s, but its new records are "
			    "not" ADVICE,
			    conf->targets[a].name);
			return targets_only(a);
		}
		TARGETS_FOREACH (b, compared) {
			if (publishes_key_of(&copies[b], &copies[a]))
				continue;
			snprintf(warning, SIGNING_TEXT_SIZE,
			    copies[b].nkeys == 0
				? "the zone is signed on %s, but not on "
				  "%s" ADVICE
				: "the zone is signed on %s with a DNSSEC key "
				  "that %s lacks" ADVICE,
			    conf->targets[a].name, conf->targets[b].name);
			return targets_only(a) | targets_only(b);
		}
	}
	warning[0] = '\0';
	return TARGETS_EMPTY;
}
