/* SPDX-License-Identifier: ISC */
#include "sync/rules/metadata.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/sbuf.h"

#define METADATA_TTL 1
#define MARKER_PREFIX "ddns-mux1"
#define MARKER_EDITS " edits"
#define DUMP_NONCE 1
#define WRITE_TEST_VERSION 2 /* the lowest ordinary version */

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
metadata_parse_owner(const struct name *owner, const struct name *zone,
    struct name_hash *hash)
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
	struct wr writer;

	wr_init(&writer, owner.data, sizeof(owner.data));
	if (label != NULL) {
		wr_u8(&writer, label_len);
		wr_bytes(&writer, label, label_len);
	}
	wr_bytes(&writer, CONF_SYNC_LABEL, CONF_SYNC_LABEL_LEN);
	name_write(&writer, zone);
	owner.len = (uint8_t)writer.pos;
	return owner;
}

struct name
metadata_owner(const struct name *zone, const struct name_hash *hash)
{
	return make_owner(zone, hash, sizeof(*hash));
}

static void
encode_stamp(const struct stamp *stamp, struct name *rdata)
{
	char buf[NAME_LEN_MAX];
	struct sbuf text;
	size_t i;

	sbuf_init(&text, buf, sizeof(buf));
	for (i = 0; i < stamp->count; i++) {
		if (i == 0 || stamp->versions[i] != stamp->versions[i - 1])
			sbuf_addf(&text, "%s%016" PRIx64, i > 0 ? "." : "",
			    stamp->versions[i]);
		sbuf_addf(&text, "-%x", (unsigned)stamp->types[i]);
	}
	sbuf_add(&text, ".invalid."); /* RFC 6761 6.4 */
	/* STAMP_TYPES_MAX keeps the labels and the name within their limits. */
	(void)name_from_text(buf, rdata);
}

/* Returns the length of the RDATA. */
static size_t
encode_marker(const struct marker *marker, uint8_t rdata[METADATA_MARKER_SIZE])
{
	rdata[0] =
	    (uint8_t)snprintf((char *)rdata + 1, METADATA_MARKER_SIZE - 1,
		MARKER_PREFIX " %016" PRIx64 " %016" PRIx64 " %016" PRIx64
			      " %016" PRIx64 "%s",
		marker->lineage, marker->synced, marker->purged, marker->nonce,
		marker->has_edit_right ? MARKER_EDITS : "");
	return 1u + rdata[0];
}

/* Reads a hexadecimal number and the separator after it. The parsers detect all
 * errors by encoding the result again. */
static uint64_t
read_hex(struct rd *reader)
{
	const char *digit;
	uint64_t n = 0;

	while ((digit = memchr(digits, rd_u8(reader), 16)) != NULL)
		n = n << 4 | (uint64_t)(digit - digits);
	return n;
}

bool
metadata_parse_stamp(struct rd rdata, struct stamp *stamp)
{
	struct name name, encoded;
	struct rd labels, label;

	*stamp = (struct stamp){.count = 0};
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
			(void)version_raise(stamp, (uint16_t)read_hex(&label),
			    version);
	}
	if (stamp->count == 0)
		return false;
	/* Require the canonical form, since no guard would match another. */
	encode_stamp(stamp, &encoded);
	return name_eq(&name, &encoded) && version_newest(stamp) <= VERSION_MAX;
}

bool
metadata_parse_marker(struct rd rdata, struct marker *marker)
{
	size_t len = rdata.end - rdata.pos;
	const uint8_t *data = rd_bytes(&rdata, len);
	uint8_t encoded[METADATA_MARKER_SIZE];
	struct rd reader;

	if (data == NULL)
		return false;
	rd_init(&reader, data, len);
	rd_bytes(&reader, 1 + sizeof(MARKER_PREFIX));
	marker->lineage = read_hex(&reader);
	marker->synced = read_hex(&reader);
	marker->purged = read_hex(&reader);
	marker->nonce = read_hex(&reader);
	marker->has_edit_right = rd_ok(&reader);
	return encode_marker(marker, encoded) == len &&
	       memcmp(data, encoded, len) == 0 && marker_exists(marker) &&
	       marker->synced <= VERSION_MAX && marker->purged <= VERSION_MAX &&
	       marker->nonce <= VERSION_MAX;
}

struct rd
metadata_for_dump(struct rd rdata, uint8_t buf[METADATA_MARKER_SIZE])
{
	struct marker marker;

	if (!metadata_parse_marker(rdata, &marker) || !marker.has_edit_right)
		return rdata;
	marker.has_edit_right = false;
	marker.nonce = DUMP_NONCE;
	rd_init(&rdata, buf, encode_marker(&marker, buf));
	return rdata;
}

/* Without RDATA: "RRset does not exist" (RFC 2136 2.4.3), or "delete an RRset"
 * (2.5.2). */
static void
add_record(struct builder *builder, enum msg_section section,
    const struct name *owner, uint16_t type, const uint8_t *rdata, size_t len)
{
	struct rr rr = {.owner = *owner, .type = type, .class = CLASS_IN};

	rd_init(&rr.rdata, rdata, len);
	if (len == 0)
		rr.class = section == MSG_PREREQ ? CLASS_NONE : CLASS_ANY;
	else if (section == MSG_UPDATE)
		rr.ttl = METADATA_TTL;
	builder_add(builder, section, &rr);
}

void
metadata_add_stamp(struct builder *builder, enum msg_section section,
    const struct name *zone, const struct name_hash *hash,
    const struct stamp *stamp)
{
	struct name owner = metadata_owner(zone, hash), rdata = {.len = 0};

	if (stamp->count > 0)
		encode_stamp(stamp, &rdata);
	add_record(builder, section, &owner, TYPE_CNAME, rdata.data, rdata.len);
}

void
metadata_add_marker(struct builder *builder, enum msg_section section,
    const struct name *zone, const struct marker *marker)
{
	struct name owner = metadata_owner(zone, NULL);
	uint8_t rdata[METADATA_MARKER_SIZE];

	/* Delete the old marker, which a TXT record does not replace. */
	if (section == MSG_UPDATE || !marker_exists(marker))
		add_record(builder, section, &owner, TYPE_TXT, NULL, 0);
	if (marker_exists(marker))
		add_record(builder, section, &owner, TYPE_TXT, rdata,
		    encode_marker(marker, rdata));
}

void
metadata_add_marker_deletion(struct builder *builder, const struct name *zone,
    const struct marker *marker)
{
	struct rr rr = {.owner = metadata_owner(zone, NULL),
	    .type = TYPE_TXT,
	    .class = CLASS_NONE};
	uint8_t rdata[METADATA_MARKER_SIZE];

	rd_init(&rr.rdata, rdata, encode_marker(marker, rdata));
	builder_add(builder, MSG_UPDATE, &rr);
}

/* Returns a name beside the stamps that never has records. */
static struct name
probe_owner(const struct name *zone)
{
	static const char label[] = "probe";

	return make_owner(zone, label, sizeof(label) - 1);
}

void
metadata_add_permission_check(struct builder *builder, const struct name *zone)
{
	struct name owner = probe_owner(zone);

	add_record(builder, MSG_UPDATE, &owner, TYPE_CNAME, NULL, 0);
	add_record(builder, MSG_UPDATE, &owner, TYPE_TXT, NULL, 0);
}

/*
 * These requests count as having prerequisites. Otherwise the NXDOMAIN for a
 * name without a stamp, and the NXRRSET of a failed guard, would be classified
 * as refusals (lib/forward/aggregate.h).
 */
static const struct request own_request = {
    .forms.prereqs = PREREQ_OTHER, .is_internal = true};

bool
metadata_end_request(struct builder *builder, struct request *request)
{
	*request = own_request;
	request->data = builder->w.base;
	request->len = builder_end(builder, &request->msg);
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

/* Adds the record of a PROBE_WRITE or PROBE_ERASE. */
static void
add_write_test(struct builder *builder, enum probe_kind kind,
    const struct name *zone)
{
	struct stamp stamp = {.count = 0};
	struct name_hash hash;

	memset(hash.label, '0', sizeof(hash.label));
	if (kind == PROBE_WRITE)
		(void)version_raise(&stamp, TYPE_ANY, WRITE_TEST_VERSION);
	metadata_add_stamp(builder, MSG_UPDATE, zone, &hash, &stamp);
}

void
metadata_build_probe(struct probe *probe, enum probe_kind kind,
    const struct name *zone)
{
	struct name owner = probe_owner(zone);
	uint8_t buf[DNS_MSG_MAX];
	struct builder builder;

	if (kind == PROBE_UPDATE) {
		builder_init(&builder, buf, OPCODE_UPDATE, zone, TYPE_SOA);
		metadata_add_permission_check(&builder, zone);
	} else if (kind == PROBE_WRITE || kind == PROBE_ERASE) {
		builder_init(&builder, buf, OPCODE_UPDATE, zone, TYPE_SOA);
		add_write_test(&builder, kind, zone);
	} else {
		builder_init(&builder, buf, OPCODE_QUERY, &owner, TYPE_CNAME);
	}
	(void)metadata_end_request(&builder, &probe->req);
	probe->req.data = memcpy(probe->data, buf, probe->req.len);
}
