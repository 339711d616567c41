/* SPDX-License-Identifier: ISC */
/*
 * A libFuzzer mutator for DNS messages: changes one field of one RR, fixes the
 * lengths and counts, and re-signs half of the time. Malformed input goes to
 * the default mutator.
 */
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"

#define RECORDS_MAX 64
#define RDATA_MAX 300
#define HEADER 12

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max,
    unsigned seed);

struct record {
	unsigned section;
	struct ref_rr rr;
	const uint8_t *rdata;
	size_t len;
};

struct message {
	uint8_t head[HEADER];
	const uint8_t *zone; /* raw zone section */
	size_t zone_len;
	struct ref_name apex;
	struct record records[RECORDS_MAX];
	size_t count;
};

static uint64_t state;

static unsigned
random_below(unsigned n)
{
	state = state * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)((state >> 33) % n);
}

static bool
read_message(const uint8_t *data, size_t len, struct message *d)
{
	struct ref_msg m;
	unsigned section = 1;
	size_t pos;

	if (!ref_read_msg(data, len, &m))
		return false;
	memcpy(d->head, data, HEADER);
	d->zone = data + HEADER;
	d->zone_len = m.start[1] - HEADER;
	if (build_u16_at(data, 4) != 1 ||
	    ref_read_name(data, HEADER, len, &d->apex) == 0)
		d->apex.len = 0;
	d->count = 0;
	for (pos = m.start[1]; pos < len;) {
		struct record *r = &d->records[d->count++];

		while (section < 3 && pos >= m.start[section + 1])
			section++;
		pos = ref_read_rr(data, pos, len, &r->rr);
		r->section = section;
		r->rdata = data + r->rr.rdata;
		r->len = r->rr.end - r->rr.rdata;
		if (d->count == RECORDS_MAX)
			return false;
	}
	return d->count > 0;
}

/* Writes an owner name, in full or compressed against the zone name. */
static size_t
put_owner(uint8_t *out, const struct ref_name *n, const struct ref_name *apex)
{
	size_t head = 0;

	/* A pointer can only replace whole labels. */
	while (n->data[head] != 0 && n->len - head > apex->len)
		head += n->data[head] + 1u;
	if (apex->len < 2 || n->len - head != apex->len ||
	    memcmp(n->data + head, apex->data, apex->len) != 0 ||
	    random_below(4) == 0) {
		memcpy(out, n->data, n->len);
		return n->len;
	}
	memcpy(out, n->data, head);
	memcpy(out + head, "\300\014", 2);
	return head + 2;
}

static void
put_u16(uint8_t *out, size_t v)
{
	out[0] = (uint8_t)(v >> 8);
	out[1] = (uint8_t)v;
}

/* Checks that the RR counts match the content, without trailing data. */
static void
check_well_formed(const struct message *d, const uint8_t *data, size_t len)
{
	size_t pos = HEADER + d->zone_len, i;
	struct ref_rr rr;

	for (i = 0; i < d->count; i++) {
		pos = ref_read_rr(data, pos, len, &rr);
		FUZZ_CHECK(pos != 0);
	}
	FUZZ_CHECK(pos == len && d->count == build_u16_at(data, 6) +
						 build_u16_at(data, 8) +
						 build_u16_at(data, 10));
}

/* Encodes the message. Returns its length, or 0 if it exceeds max. */
static size_t
write_message(const struct message *d, uint8_t *out, size_t max)
{
	size_t at = HEADER + d->zone_len, i, counts[4] = {0};
	unsigned section;

	if (at > max)
		return 0;
	memcpy(out, d->head, HEADER);
	memcpy(out + HEADER, d->zone, d->zone_len);
	for (section = 1; section <= 3; section++) {
		for (i = 0; i < d->count; i++) {
			const struct record *r = &d->records[i];

			if (r->section != section)
				continue;
			if (max - at < r->rr.owner.len + 10 + r->len)
				return 0;
			at += put_owner(out + at, &r->rr.owner, &d->apex);
			put_u16(out + at, r->rr.type);
			put_u16(out + at + 2, r->rr.class);
			put_u16(out + at + 4, r->rr.ttl >> 16);
			put_u16(out + at + 6, r->rr.ttl & 0xffff);
			put_u16(out + at + 8, r->len);
			memcpy(out + at + 10, r->rdata, r->len);
			at += 10 + r->len;
			counts[section]++;
		}
		put_u16(out + 4 + 2 * section, counts[section]);
	}
	check_well_formed(d, out, at);
	return at;
}

static void
change_owner(struct message *d, struct record *r)
{
	struct ref_name *n = &r->rr.owner;

	switch (random_below(4)) {
	case 0:
		*n = d->records[random_below((unsigned)d->count)].rr.owner;
		break;
	case 1:
		if (d->apex.len > 0)
			*n = d->apex;
		break;
	case 2:
		/* An octet of the first label. */
		if (n->data[0] != 0)
			n->data[1 + random_below(n->data[0])] =
			    (uint8_t)random_below(256);
		break;
	default:
		if (n->len + 2u > sizeof(n->data))
			break;
		memmove(n->data + 2, n->data, n->len);
		memcpy(n->data, "\001x", 2);
		n->len += 2;
	}
}

static void
change_rdata(struct message *d, struct record *r)
{
	static uint8_t scratch[RDATA_MAX];
	const struct record *other =
	    &d->records[random_below((unsigned)d->count)];

	switch (random_below(4)) {
	case 0:
		r->len = 0;
		break;
	case 1:
		r->rdata = other->rdata;
		r->len = other->len;
		break;
	default:
		if (r->len > RDATA_MAX)
			break;
		memcpy(scratch, r->rdata, r->len);
		r->rdata = scratch;
		r->len = LLVMFuzzerMutate(scratch, r->len, RDATA_MAX);
	}
}

static void
change_order(struct message *d, size_t i)
{
	struct record was = d->records[i];
	size_t j = random_below((unsigned)d->count);

	switch (random_below(4)) {
	case 0:
		d->records[i] = d->records[j];
		d->records[j] = was;
		break;
	case 1:
		d->records[i].section = 1 + random_below(3);
		break;
	case 2:
		d->records[i] = d->records[--d->count];
		break;
	default:
		if (d->count < RECORDS_MAX)
			d->records[d->count++] = was;
	}
}

static void
change(struct message *d)
{
	static const unsigned types[] = {0, 1, 2, 5, 6, 12, 14, 15, 16, 24, 28,
	    33, 35, 39, 41, 49, 249, 250, 251, 252, 255, 65280};
	static const unsigned classes[] = {1, 1, 254, 254, 255, 255, 3, 0};
	size_t i = random_below((unsigned)d->count);
	struct record *r = &d->records[i];

	switch (random_below(7)) {
	case 0:
		r->rr.type =
		    types[random_below(sizeof(types) / sizeof(types[0]))];
		break;
	case 1:
		r->rr.class = classes[random_below(8)];
		break;
	case 2:
		r->rr.ttl = random_below(2) ? 0 : random_below(0x7fffffff);
		break;
	case 3:
		change_owner(d, r);
		break;
	case 4:
		change_rdata(d, r);
		break;
	case 5:
		change_order(d, i);
		break;
	default:
		d->head[random_below(4)] ^= (uint8_t)(1u << random_below(8));
	}
}

/* Encodes the message with a new, valid TSIG record. */
static size_t
write_signed(struct message *d, uint8_t *out, size_t max)
{
	struct tsig_spec s = fuzz_spec(&fuzz_keys[0]);
	uint8_t *data;
	size_t len;

	while (d->count > 0 && d->records[d->count - 1].rr.type == TYPE_TSIG)
		d->count--;
	len = write_message(d, out, max);
	if (len == 0)
		return 0;
	data = fuzz_sign(out, len, &s, NULL, &len);
	if (len <= max)
		memcpy(out, data, len);
	free(data);
	return len <= max ? len : 0;
}

/*
 * Mutates an input. Leading signing options are reset to valid ones half of the
 * time.
 */
size_t
LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max, unsigned seed)
{
	static uint8_t out[FUZZ_MSG_MAX];
	size_t skip =
	    strcmp(fuzz_target_name, "verify") == 0 ? FUZZ_OPTIONS_LEN : 0;
	bool is_msg = strcmp(fuzz_target_name, "msg") == 0;
	static struct message d;
	size_t len;

	state = seed;
	if (size < skip || max > sizeof(out) || random_below(4) == 0 ||
	    !read_message(data + skip, size - skip, &d))
		return LLVMFuzzerMutate(data, size, max);
	change(&d);
	if (is_msg && random_below(2) == 0)
		len = write_signed(&d, out, max);
	else
		len = write_message(&d, out, max - skip);
	if (len == 0)
		return LLVMFuzzerMutate(data, size, max);
	if (skip > 0 && random_below(2) == 0)
		memcpy(data, "\1\0\0", skip);
	memcpy(data + skip, out, len);
	return skip + len;
}
