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
find_suffix(struct builder *b, const uint8_t *suffix, size_t len)
{
	uint32_t hash = 2166136261; /* FNV-1a */
	struct name name;
	struct rd r;
	size_t i;

	for (i = 0; i < len; i++)
		hash = (hash ^ suffix[i]) * 16777619;
	for (hash ^= hash >> 16;; hash++) {
		uint16_t *slot = &b->suffixes[hash % BUILDER_SLOTS];

		if (*slot == 0)
			return slot;
		rd_init(&r, b->w.base, b->w.pos);
		r.pos = *slot;
		name_read(&r, &name);
		if (rd_ok(&r) && name.len == len &&
		    memcmp(name.data, suffix, len) == 0)
			return slot;
	}
}

static void
write_name(struct builder *b, const struct name *name)
{
	size_t at;

	for (at = 0; name->data[at] != 0; at += name->data[at] + 1u) {
		uint16_t *slot =
		    find_suffix(b, name->data + at, name->len - at);

		if (*slot != 0) {
			wr_u16(&b->w, POINTER | *slot);
			return;
		}
		if (b->w.pos <= POINTER_OFFSET_MAX &&
		    b->nsuffixes < BUILDER_SLOTS / 2) {
			*slot = (uint16_t)b->w.pos;
			b->nsuffixes++;
		}
		wr_bytes(&b->w, name->data + at, name->data[at] + 1u);
	}
	wr_u8(&b->w, 0);
}

void
builder_init(struct builder *b, uint8_t *buf, unsigned opcode,
    const struct name *name, uint16_t type)
{
	*b = (struct builder){.counts = {[MSG_ZONE] = 1}};
	wr_init(&b->w, buf, DNS_MSG_MAX - TSIG_SIZE_MAX);
	wr_u16(&b->w, 0);
	wr_u16(&b->w, DNS_OPCODE_FLAGS(opcode));
	b->w.pos = DNS_HEADER_LEN;
	write_name(b, name);
	wr_u16(&b->w, type);
	wr_u16(&b->w, CLASS_IN);
}

void
builder_add(struct builder *b, enum msg_section section, const struct rr *rr)
{
	struct rd rdata = rr->rdata;
	struct name name;
	size_t start;

	if (!wr_ok(&b->w))
		return;
	b->counts[section]++;
	write_name(b, &rr->owner);
	wr_u16(&b->w, rr->type);
	wr_u16(&b->w, rr->class);
	wr_u32(&b->w, rr->ttl);
	wr_u16(&b->w, 0);
	if (rd_at_end(&rdata))
		return;
	start = b->w.pos;
	if (rr->type == TYPE_CNAME || rr->type == TYPE_PTR) {
		name_read(&rdata, &name);
		if (rd_at_end(&rdata))
			write_name(b, &name);
		else
			b->w.failed = true;
	} else {
		rdata_write(&b->w, rr->type, rdata);
	}
	wr_patch_u16(&b->w, start - 2, (unsigned)(b->w.pos - start));
}

size_t
builder_end(struct builder *b, struct msg *m)
{
	size_t i;

	for (i = 0; i < 4; i++)
		wr_patch_u16(&b->w, 4 + 2 * i, b->counts[i]);
	if (!wr_ok(&b->w) ||
	    msg_parse_trusted(b->w.base, b->w.pos, m) != MSG_OK)
		return 0;
	return b->w.pos;
}
