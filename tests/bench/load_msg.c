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

#include "lib/base/mono.h"
#include "lib/dns/dns.h"
#include "lib/dns/wire.h"

#define DHCID_LEN 35
#define TTL 300
#define LABEL "h00000000"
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
write_updates(struct wr *w)
{
	static const uint8_t dhcid[DHCID_LEN] = {0, 2, 1, 'b', 'e', 'n'};

	write_record(w, TYPE_A, CLASS_IN, 4);
	address_at = w->pos;
	wr_u32(w, 0);
	write_record(w, TYPE_DHCID, CLASS_IN, sizeof(dhcid));
	wr_bytes(w, dhcid, sizeof(dhcid));
}

/* Writes "name is not in use". The other RRs point to its owner. */
static void
write_prerequisite(struct wr *w)
{
	label_at = w->pos + 1;
	wr_u8(w, sizeof(LABEL) - 1);
	wr_bytes(w, LABEL, sizeof(LABEL) - 1);
	wr_u16(w, POINTER | DNS_HEADER_LEN);
	wr_u16(w, TYPE_ANY);
	wr_u16(w, CLASS_NONE);
	wr_u32(w, 0);
	wr_u16(w, 0);
}

void
load_msg_init(void)
{
	struct name zone;
	struct wr w;

	if (!name_from_text("z0000.bench.", &zone))
		errx(1, "invalid zone name");
	wr_init(&w, pattern, sizeof(pattern) - SIGNER_RECORD_MAX);
	wr_u16(&w, 0);
	wr_u16(&w, DNS_OPCODE_FLAGS(OPCODE_UPDATE));
	wr_u16(&w, 1);
	wr_u16(&w, 1);
	wr_u16(&w, 2);
	wr_u16(&w, 0);
	name_write(&w, &zone);
	wr_u16(&w, TYPE_SOA);
	wr_u16(&w, CLASS_IN);
	write_prerequisite(&w);
	write_updates(&w);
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

size_t
load_msg_write(const struct load *l, uint8_t *data, uint16_t id,
    uint32_t serial)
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
	return pattern_len;
}
