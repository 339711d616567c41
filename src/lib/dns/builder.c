/* SPDX-License-Identifier: ISC */
#include "lib/dns/builder.h"

#include "lib/dns/rdata.h"

#define POINTER 0xc000u
#define POINTER_OFFSET_MAX 0x3fffu
/* The longest key name, algorithm name and MAC, and the fixed fields. */
#define TSIG_SIZE_MAX (NAME_LEN_MAX + 26 + 64 + 26)

/* Returns the slot that has this suffix, or the empty one where it belongs.
 * Case is significant, so that compression preserves it. */
static uint16_t *
find_suffix(struct builder *builder, const uint8_t *suffix, size_t len)
{
	uint32_t hash = 2166136261; /* FNV-1a */
	struct name name;
	struct rd reader;
	size_t i;

	for (i = 0; i < len; i++)
		hash = (hash ^ suffix[i]) * 16777619;
	for (hash ^= hash >> 16;; hash++) {
		uint16_t *slot = &builder->suffixes[hash % BUILDER_SLOTS];

		if (*slot == 0)
			return slot;
		reader = rd_range(builder->w.base, *slot, builder->w.pos);
		name_read(&reader, &name);
		if (rd_ok(&reader) && name.len == len &&
		    memcmp(name.data, suffix, len) == 0)
			return slot;
	}
}

static void
write_name(struct builder *builder, const struct name *name)
{
	size_t at;

	for (at = 0; name->data[at] != 0; at += name->data[at] + 1u) {
		uint16_t *slot =
		    find_suffix(builder, name->data + at, name->len - at);

		if (*slot != 0) {
			wr_u16(&builder->w, POINTER | *slot);
			return;
		}
		if (builder->w.pos <= POINTER_OFFSET_MAX &&
		    builder->nsuffixes < BUILDER_SLOTS / 2) {
			*slot = (uint16_t)builder->w.pos;
			builder->nsuffixes++;
		}
		wr_bytes(&builder->w, name->data + at, name->data[at] + 1u);
	}
	wr_u8(&builder->w, 0);
}

void
builder_init(struct builder *builder, uint8_t *buf, unsigned opcode,
    const struct name *name, uint16_t type)
{
	*builder = (struct builder){.counts = {[MSG_ZONE] = 1}};
	wr_init(&builder->w, buf, DNS_MSG_MAX - TSIG_SIZE_MAX);
	wr_u16(&builder->w, 0);
	wr_u16(&builder->w, DNS_OPCODE_FLAGS(opcode));
	builder->w.pos = DNS_HEADER_LEN;
	write_name(builder, name);
	wr_u16(&builder->w, type);
	wr_u16(&builder->w, CLASS_IN);
}

void
builder_add(struct builder *builder, enum msg_section section,
    const struct rr *rr)
{
	struct rd rdata = rr->rdata;
	struct name name;
	size_t start;

	if (!wr_ok(&builder->w))
		return;
	builder->counts[section]++;
	write_name(builder, &rr->owner);
	wr_u16(&builder->w, rr->type);
	wr_u16(&builder->w, rr->class);
	wr_u32(&builder->w, rr->ttl);
	wr_u16(&builder->w, 0);
	if (rd_at_end(&rdata))
		return;
	start = builder->w.pos;
	if (rr->type == TYPE_CNAME || rr->type == TYPE_PTR) {
		name_read(&rdata, &name);
		if (rd_at_end(&rdata))
			write_name(builder, &name);
		else
			builder->w.failed = true;
	} else {
		rdata_write(&builder->w, rr->type, rdata);
	}
	wr_patch_u16(&builder->w, start - 2,
	    (unsigned)(builder->w.pos - start));
}

void
builder_copy_section(struct builder *builder, const uint8_t *wire,
    const struct msg *msg, enum msg_section section)
{
	struct rd records = msg_records(wire, msg, section);
	struct rr rr;

	while (rr_read(&records, &rr))
		builder_add(builder, section, &rr);
}

size_t
builder_end(struct builder *builder, struct msg *msg)
{
	size_t i;

	for (i = 0; i < 4; i++)
		wr_patch_u16(&builder->w, 4 + 2 * i, builder->counts[i]);
	if (!wr_ok(&builder->w) ||
	    msg_parse_trusted(builder->w.base, builder->w.pos, msg) != MSG_OK)
		return 0;
	return builder->w.pos;
}
