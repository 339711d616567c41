/* SPDX-License-Identifier: ISC */
#include "sync/rules/metadata.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/sbuf.h"

#define METADATA_TTL 1
#define MARKER_PREFIX "ddns-mux1"
#define MARKER_EDITS " edits"
#define MARKER_SIZE 128 /* bytes for the RDATA and a NUL */

static const char digits[] = "0123456789abcdefghijklmnopqrstuv";

bool
metadata_hash(const struct name *name, struct name_hash *hash)
{
	uint8_t digest[HMAC_SHA256_LEN];
	struct name lower = *name;
	size_t i;

	name_lower(&lower);
	if (!hmac_plain_sha256(lower.data, lower.len, digest))
		return false;
	for (i = 0; i < sizeof(hash->label); i++) {
		const uint8_t *pair = digest + 5 * i / 8;

		hash->label[i] = (uint8_t)
		    digits[(pair[0] << 8 | pair[1]) >> (11 - 5 * i % 8) & 31];
	}
	return true;
}

bool
metadata_parse_owner(
    const struct name *owner, const struct name *zone, struct name_hash *hash)
{
	if (owner->data[0] != sizeof(hash->label) ||
	    owner->len !=
		1 + sizeof(hash->label) + CONF_SYNC_LABEL_LEN + zone->len)
		return false;
	memcpy(hash->label, owner->data + 1, sizeof(hash->label));
	return true;
}

static struct name
make_owner(const struct name *zone, const void *label, uint8_t label_len)
{
	struct name owner;
	struct wr w;

	wr_init(&w, owner.data, sizeof(owner.data));
	if (label != NULL) {
		wr_u8(&w, label_len);
		wr_bytes(&w, label, label_len);
	}
	wr_bytes(&w, CONF_SYNC_LABEL, CONF_SYNC_LABEL_LEN);
	name_write(&w, zone);
	owner.len = (uint8_t)w.pos;
	return owner;
}

struct name
metadata_owner(const struct name *zone, const struct name_hash *hash)
{
	return make_owner(zone, hash, sizeof(*hash));
}

static void
encode_stamp(const struct stamp *s, struct name *rdata)
{
	char buf[NAME_LEN_MAX];
	struct sbuf text;
	size_t i;

	sbuf_init(&text, buf, sizeof(buf));
	for (i = 0; i < s->count; i++) {
		if (i == 0 || s->versions[i] != s->versions[i - 1])
			sbuf_addf(&text, "%s%016" PRIx64, i > 0 ? "." : "",
			    s->versions[i]);
		sbuf_addf(&text, "-%x", (unsigned)s->types[i]);
	}
	sbuf_add(&text, ".invalid."); /* RFC 6761 6.4 */
	/* STAMP_TYPES_MAX keeps the labels and the name within their limits. */
	(void)name_from_text(buf, rdata);
}

/* Returns the length of the RDATA. */
static size_t
encode_marker(const struct marker *m, uint8_t rdata[MARKER_SIZE])
{
	rdata[0] = (uint8_t)snprintf((char *)rdata + 1, MARKER_SIZE - 1,
	    MARKER_PREFIX " %016" PRIx64 " %016" PRIx64 " %016" PRIx64
			  " %016" PRIx64 "%s",
	    m->lineage, m->synced, m->purged, m->nonce,
	    m->has_edit_right ? MARKER_EDITS : "");
	return 1u + rdata[0];
}

/* Reads a hexadecimal number and the separator after it. The parsers detect
 * all errors by encoding the result again: a guard must match exactly. */
static uint64_t
read_hex(struct rd *r)
{
	const char *digit;
	uint64_t n = 0;

	while ((digit = memchr(digits, rd_u8(r), 16)) != NULL)
		n = n << 4 | (uint64_t)(digit - digits);
	return n;
}

bool
metadata_parse_stamp(struct rd rdata, struct stamp *s)
{
	struct name name, encoded;
	struct rd labels, label;

	*s = (struct stamp){.count = 0};
	name_read(&rdata, &name);
	if (!rd_at_end(&rdata))
		return false;
	name_lower(&name);
	rd_init(&labels, name.data, name.len);
	while (!rd_at_end(&labels)) {
		uint64_t version;

		rd_sub(&labels, rd_u8(&labels), &label);
		version = read_hex(&label);
		while (rd_ok(&label))
			(void)version_raise(
			    s, (uint16_t)read_hex(&label), version);
	}
	if (s->count == 0)
		return false;
	encode_stamp(s, &encoded);
	return name_eq(&name, &encoded) && version_newest(s) <= VERSION_MAX;
}

bool
metadata_parse_marker(struct rd rdata, struct marker *m)
{
	size_t len = rdata.end - rdata.pos;
	const uint8_t *data = rd_bytes(&rdata, len);
	uint8_t encoded[MARKER_SIZE];
	struct rd r;

	if (data == NULL)
		return false;
	rd_init(&r, data, len);
	rd_bytes(&r, 1 + sizeof(MARKER_PREFIX));
	m->lineage = read_hex(&r);
	m->synced = read_hex(&r);
	m->purged = read_hex(&r);
	m->nonce = read_hex(&r);
	m->has_edit_right = rd_ok(&r);
	return encode_marker(m, encoded) == len &&
	       memcmp(data, encoded, len) == 0 && marker_exists(m) &&
	       m->synced <= VERSION_MAX && m->purged <= VERSION_MAX &&
	       m->nonce <= VERSION_MAX;
}

/* Without RDATA: "RRset does not exist" (RFC 2136 2.4.3), or "delete an RRset"
 * (2.5.2). */
static void
add_record(struct builder *b, enum msg_section section,
    const struct name *owner, uint16_t type, const uint8_t *rdata, size_t len)
{
	struct rr rr = {.owner = *owner, .type = type, .class = CLASS_IN};

	rd_init(&rr.rdata, rdata, len);
	if (len == 0)
		rr.class = section == MSG_PREREQ ? CLASS_NONE : CLASS_ANY;
	else if (section == MSG_UPDATE)
		rr.ttl = METADATA_TTL;
	builder_add(b, section, &rr);
}

void
metadata_add_stamp(struct builder *b, enum msg_section section,
    const struct name *zone, const struct name_hash *hash,
    const struct stamp *s)
{
	struct name owner = metadata_owner(zone, hash), rdata = {.len = 0};

	if (s->count > 0)
		encode_stamp(s, &rdata);
	add_record(b, section, &owner, TYPE_CNAME, rdata.data, rdata.len);
}

void
metadata_add_marker(struct builder *b, enum msg_section section,
    const struct name *zone, const struct marker *m)
{
	struct name owner = metadata_owner(zone, NULL);
	uint8_t rdata[MARKER_SIZE];

	if (section == MSG_UPDATE || !marker_exists(m))
		add_record(b, section, &owner, TYPE_TXT, NULL, 0);
	if (marker_exists(m))
		add_record(b, section, &owner, TYPE_TXT, rdata,
		    encode_marker(m, rdata));
}

void
metadata_add_permission_check(struct builder *b, const struct name *zone)
{
	struct name owner = make_owner(zone, "probe", 5);

	add_record(b, MSG_UPDATE, &owner, TYPE_CNAME, NULL, 0);
	add_record(b, MSG_UPDATE, &owner, TYPE_TXT, NULL, 0);
}

/* With this shape, NXDOMAIN and NXRRSET are results, not refusals. */
static const struct request own_request = {
    .forms.prereqs = PREREQ_OTHER, .is_internal = true};

bool
metadata_end_request(struct builder *b, struct request *request)
{
	*request = own_request;
	request->data = b->w.base;
	request->len = builder_end(b, &request->msg);
	return request->len > 0;
}

void
metadata_parse_request(const uint8_t *data, size_t len, struct request *request)
{
	*request = own_request;
	request->data = data;
	request->len = len;
	(void)msg_parse(data, len, &request->msg);
}

void
metadata_build_probe(struct probe *probe, const struct name *zone)
{
	uint8_t buf[DNS_MSG_MAX];
	struct builder b;

	builder_init(&b, buf, OPCODE_UPDATE, zone, TYPE_SOA);
	metadata_add_permission_check(&b, zone);
	(void)metadata_end_request(&b, &probe->req);
	probe->req.data = memcpy(probe->data, buf, probe->req.len);
}
