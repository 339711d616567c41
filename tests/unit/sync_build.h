/* SPDX-License-Identifier: ISC */
/*
 * Inputs for the tests and fuzz targets of sync, in a short notation. A
 * letter is a type: a is A, c is CNAME, t is TXT, z is DHCID, * is ANY, and any
 * other one is the type with its ASCII code. In a stamp, such as "a50 *20", the
 * numbers are versions; each "+" after one gives the next edit version. In a
 * list of records, such as "a1 a2 T1", they are RDATA, and upper case means
 * another TTL.
 */
#ifndef UNIT_SYNC_BUILD_H
#define UNIT_SYNC_BUILD_H

#include <ctype.h>
#include <stdlib.h>

#include "lib/dns/rdata.h"
#include "sync/rules/diff.h"

#define SYNC_NOW_MS UINT64_C(1700000000000)
#define FUTURE "9000000000000000000" /* a version after SYNC_NOW_MS */
#define PIN "*1"
#define SYNC_TTL 60
#define NINE_TYPES "d50 e50 f50 g50 h50 i50 j50 k50 l50"

static const struct name sync_zone = {14, "\7example\4test"};
static const struct name sync_host = {16, "\1h\7example\4test"};

static inline struct name
name_of(const char *text)
{
	struct name name;

	if (!name_from_text(text, &name))
		abort();
	return name;
}

static inline uint16_t
type_of(char letter)
{
	switch (tolower(letter)) {
	case 'a':
		return TYPE_A;
	case 'c':
		return TYPE_CNAME;
	case 'z':
		return TYPE_DHCID;
	case 't':
		return TYPE_TXT;
	case '*':
		return TYPE_ANY;
	default:
		return (uint16_t)tolower(letter);
	}
}

/* The entries stay in the order of the text. */
static inline struct stamp
stamp_of(const char *text)
{
	struct stamp s = {.count = 0};
	char *end;

	for (; *text != '\0'; text = end + (*end == ' ')) {
		s.types[s.count] = type_of(*text);
		s.versions[s.count] = strtoull(text + 1, &end, 10);
		for (; *end == '+'; end++)
			s.versions[s.count] =
			    version_next_edit(s.versions[s.count]);
		s.count++;
	}
	return s;
}

static inline bool
stamp_is(const struct stamp *s, const char *text)
{
	struct stamp expected = stamp_of(text);

	return version_stamps_equal(s, &expected);
}

/* Returns a record that is valid until the next call. */
static inline struct rr
rr_of(const struct name *owner, const char *text)
{
	static uint8_t rdata[4] = "\2x?"; /* well-formed in all these types */
	struct rr rr = {.owner = *owner,
	    .type = type_of(*text),
	    .class = CLASS_IN,
	    .ttl = isupper((uint8_t)*text) ? 2 * SYNC_TTL : SYNC_TTL};

	rdata[2] = (uint8_t)text[1];
	rd_init(&rr.rdata, rdata, sizeof(rdata));
	return rr;
}

/* Returns the record of a name's stamp, or of the marker if name is NULL. It is
 * valid until the next call. */
static inline struct rr
metadata_rr(const struct name *name, const struct stamp *s,
    const struct marker *m)
{
	static uint8_t buf[DNS_MSG_MAX];
	struct name_hash hash;
	struct builder b;
	struct msg msg;
	struct rr rr;
	struct rd r;

	builder_init(&b, buf, OPCODE_UPDATE, &sync_zone, TYPE_SOA);
	if (name == NULL)
		metadata_add_marker(&b, MSG_PREREQ, &sync_zone, m);
	else if (metadata_hash(name, &hash))
		metadata_add_stamp(&b, MSG_PREREQ, &sync_zone, &hash, s);
	rd_init(&r, buf, builder_end(&b, &msg));
	r.pos = msg.prereq_start;
	rr_read(&r, &rr);
	return rr;
}

/* Adds a record to a comparison, as a transfer does. Returns the result of
 * diff_add(). */
static inline bool
try_transfer_rr(struct diff *d, size_t target, struct rr rr)
{
	uint8_t buf[1024];
	struct wr w;

	wr_init(&w, buf, sizeof(buf));
	name_write(&w, &rr.owner);
	wr_u16(&w, rr.type);
	wr_u32(&w, rr.ttl);
	rdata_write_canonical(&w, rr.type, rr.rdata);
	if (!wr_ok(&w))
		abort();
	return diff_add(d, target, &(struct record){.data = buf, .len = w.pos});
}

/* Like try_transfer_rr(), but aborts on failure. */
static inline void
transfer_rr(struct diff *d, size_t target, struct rr rr)
{
	if (!try_transfer_rr(d, target, rr))
		abort();
}

/* Returns the stamp record of a name; the text "!" gives a malformed one. */
static inline struct rr
stamp_rr(const struct name *name, const char *text)
{
	struct stamp s = stamp_of(text);
	struct rr rr = metadata_rr(name, &s, NULL);

	return *text == '!' ? rr_of(&rr.owner, "c1") : rr;
}

/* Adds the stamp and the records of sync_host to a comparison. */
static inline void
transfer_host(struct diff *d, size_t target, const char *stamp,
    const char *records)
{
	if (*stamp != '\0')
		transfer_rr(d, target, stamp_rr(&sync_host, stamp));
	for (; *records != '\0'; records += 2 + (records[2] == ' '))
		transfer_rr(d, target, rr_of(&sync_host, records));
}

#endif
