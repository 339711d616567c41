/* SPDX-License-Identifier: ISC */
/*
 * Builds updates like those with which kea-dhcp-ddns adds a host: if the name
 * is not in use, add its address and DHCID. The serial number, zone, address
 * and ID are patched into a template.
 */
#include "load.h"

#include <err.h>
#include <stdio.h>
#include <string.h>

#include "base/mono.h"
#include "dns/dns.h"
#include "dns/wire.h"

#define DHCID_LEN 35
#define TTL 300
#define TYPE_PRIVATE 65280
#define LABEL "h00000000"
#define MIXED_LENGTHS 16
#define PADDING_MIN 12 /* length of an RR with empty RDATA */
#define POINTER 0xc000u

static uint8_t pattern[DNS_MSG_MAX];
static size_t pattern_len, label_at, address_at;
#define ZONE_DIGITS_AT (DNS_HEADER_LEN + 2)

static void
write_record(struct wr *w, unsigned type, unsigned class, size_t len)
{
	wr_u16(w, (unsigned)(POINTER | (label_at - 1)));
	wr_u16(w, type);
	wr_u16(w, class);
	wr_u32(w, class == CLASS_IN ? TTL : 0);
	wr_u16(w, (unsigned)len);
}

static void
write_padding(struct wr *w, size_t size)
{
	static const uint8_t zeros[DNS_MSG_MAX];

	write_record(w, TYPE_PRIVATE, CLASS_IN, size);
	wr_bytes(w, zeros, size);
}

static void
write_updates(struct wr *w, const struct load *l)
{
	static const uint8_t dhcid[DHCID_LEN] = {0, 2, 1, 'b', 'e', 'n'};
	size_t whole;

	write_record(w, TYPE_A, CLASS_IN, 4);
	address_at = w->pos;
	wr_u32(w, 0);
	write_record(w, TYPE_DHCID, CLASS_IN, sizeof(dhcid));
	wr_bytes(w, dhcid, sizeof(dhcid));
	whole = w->pos + l->keys[0].record_len + PADDING_MIN;
	if (l->size > whole) {
		write_padding(w, l->size - whole);
		wr_patch_u16(w, 8, 3 + !l->has_prereq);
	}
}

/*
 * Writes the first RR, to whose owner the others point: the prerequisite "name
 * is not in use", or else a deletion of the A RRset.
 */
static void
write_first(struct wr *w, const struct load *l)
{
	label_at = w->pos + 1;
	wr_u8(w, sizeof(LABEL) - 1);
	wr_bytes(w, LABEL, sizeof(LABEL) - 1);
	wr_u16(w, POINTER | DNS_HEADER_LEN);
	wr_u16(w, l->has_prereq ? TYPE_ANY : TYPE_A);
	wr_u16(w, l->has_prereq ? CLASS_NONE : CLASS_ANY);
	wr_u32(w, 0);
	wr_u16(w, 0);
}

void
load_msg_init(const struct load *l)
{
	struct name zone;
	struct wr w;

	if (!name_from_text("z0000.bench.", &zone))
		errx(1, "invalid zone name");
	wr_init(
	    &w, pattern, sizeof(pattern) - SIGNER_RECORD_MAX - MIXED_LENGTHS);
	wr_u16(&w, 0);
	wr_u16(&w, DNS_OPCODE_FLAGS(OPCODE_UPDATE));
	wr_u16(&w, 1);
	wr_u16(&w, l->has_prereq);
	wr_u16(&w, 2 + !l->has_prereq);
	wr_u16(&w, 0);
	name_write(&w, &zone);
	wr_u16(&w, TYPE_SOA);
	wr_u16(&w, CLASS_IN);
	write_first(&w, l);
	write_updates(&w, l);
	if (!wr_ok(&w))
		errx(2, "update size %zu is too large", l->size);
	pattern_len = w.pos;
}

static void
put_digits(uint8_t *at, unsigned n, int count, unsigned base)
{
	while (count-- > 0) {
		at[count] = (uint8_t) "0123456789abcdef"[n % base];
		n /= base;
	}
}

/* Extends the owner's first label. Returns the number of octets added. */
static size_t
lengthen(uint8_t *data, uint32_t serial)
{
	size_t more = serial * 2654435761u >> 16 & (MIXED_LENGTHS - 1);
	size_t end = label_at + sizeof(LABEL) - 1;

	memmove(data + end + more, data + end, pattern_len - end);
	memset(data + end, 'x', more);
	data[label_at - 1] += (uint8_t)more;
	return more;
}

size_t
load_msg_write(
    const struct load *l, uint8_t *data, uint16_t id, uint32_t serial)
{
	memcpy(data, pattern, pattern_len);
	data[0] = (uint8_t)(id >> 8);
	data[1] = (uint8_t)id;
	put_digits(data + ZONE_DIGITS_AT, serial % l->nzones, 4, 10);
	put_digits(data + label_at + 1, serial, 8, 16);
	data[address_at] = 10;
	data[address_at + 1] = (uint8_t)(serial >> 16);
	data[address_at + 2] = (uint8_t)(serial >> 8);
	data[address_at + 3] = (uint8_t)serial;
	return pattern_len + (l->is_mixed ? lengthen(data, serial) : 0);
}
