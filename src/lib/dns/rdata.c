/* SPDX-License-Identifier: ISC */
#include "lib/dns/rdata.h"

#include <stddef.h>

#include "lib/dns/dns.h"
#include "lib/dns/name.h"
#include "lib/dns/svcb.h"

/* The types for private use (RFC 6895 3.1) that no server interprets. PowerDNS
 * and BIND use some of the higher ones. */
#define TYPE_PRIVATE_FIRST 65280
#define TYPE_PRIVATE_LAST 65399

/* LOC (RFC 1876 2). Angles are in thousandths of a second of arc. */
#define LOC_VERSION 0
#define LOC_SIZES 3 /* SIZE, HORIZ PRE and VERT PRE */
#define LOC_DIGIT_MAX 9
#define LOC_ORIGIN 0x80000000u
#define LOC_LATITUDE_MAX (90u * 3600000)
#define LOC_LONGITUDE_MAX (180u * 3600000)

struct type_layout {
	uint16_t type;
	const char *layout;
};

/* Senders may compress names in these types (RFC 3597 4). */
static const struct type_layout types[] = {
    {1, "i"}, /* A */
    {2, "n"}, /* NS */
    {3, "n"}, /* MD */
    {4, "n"}, /* MF */
    {5, "n"}, /* CNAME */
    {6, "nn44444"}, /* SOA */
    {7, "n"}, /* MB */
    {8, "n"}, /* MG */
    {9, "n"}, /* MR */
    {12, "n"}, /* PTR */
    {13, "ss"}, /* HINFO */
    {14, "nn"}, /* MINFO */
    {15, "2n"}, /* MX */
    {16, "t"}, /* TXT */
    {17, "nn"}, /* RP */
    {18, "2n"}, /* AFSDB */
    {21, "2n"}, /* RT */
    {26, "2nn"}, /* PX */
    {28, "I"}, /* AAAA */
    {33, "222n"}, /* SRV */
    {35, "22sssn"}, /* NAPTR */
    {36, "2n"}, /* KX */
    {39, "n"}, /* DNAME */
};

/*
 * These types are checked, but are copied and printed as opaque data. Their
 * layouts have further characters: '1': one octet; 'u': uncompressed name; '*':
 * all remaining octets; '+': the same, but at least one; 'c': the tag of CAA;
 * 'l', 'v': all fields of LOC, SVCB.
 */
static const struct type_layout opaque_types[] = {
    {25, "211+"}, /* KEY, RFC 2535 3.1 */
    {29, "l"}, /* LOC, RFC 1876 2 */
    {37, "221+"}, /* CERT, RFC 4398 2 */
    {43, "211+"}, /* DS, RFC 4034 5.1 */
    {44, "11+"}, /* SSHFP, RFC 4255 3.1 */
    {48, "211+"}, /* DNSKEY, RFC 4034 2.1 */
    {49, "21+"}, /* DHCID, RFC 4701 3.1 */
    {52, "111+"}, /* TLSA, RFC 6698 2.1 */
    {53, "111+"}, /* SMIMEA, RFC 8162 2 */
    {59, "211+"}, /* CDS, RFC 7344 3.1 */
    {60, "211+"}, /* CDNSKEY, RFC 7344 3.2 */
    {61, "+"}, /* OPENPGPKEY, RFC 7929 2.1 */
    {64, "v"}, /* SVCB, RFC 9460 2.2 */
    {65, "v"}, /* HTTPS, RFC 9460 9 */
    {99, "t"}, /* SPF, RFC 4408 3.1.1 */
    {104, "244"}, /* NID, RFC 6742 2.1 */
    {105, "24"}, /* L32, RFC 6742 2.2 */
    {106, "244"}, /* L64, RFC 6742 2.3 */
    {107, "2u"}, /* LP, RFC 6742 2.4 */
    {108, "24"}, /* EUI48, RFC 7043 3.1 */
    {109, "44"}, /* EUI64, RFC 7043 4.1 */
    {256, "22+"}, /* URI, RFC 7553 4.5 */
    {257, "1c*"}, /* CAA, RFC 8659 4.1 */
    {65401, "u"}, /* ALIAS of PowerDNS */
};

/* Returns "" if the type is not in the table. */
static const char *
find_layout(const struct type_layout *table, size_t count, uint16_t type)
{
	size_t i;

	for (i = 0; i < count; i++) {
		if (table[i].type == type)
			return table[i].layout;
	}
	return "";
}

const char *
rdata_layout(uint16_t type)
{
	return find_layout(types, sizeof(types) / sizeof(types[0]), type);
}

/* Returns the layout against which RDATA is checked, or "" if there is none. */
static const char *
find_checked_layout(uint16_t type)
{
	const char *layout = rdata_layout(type);

	if (*layout != '\0')
		return layout;
	if (type >= TYPE_PRIVATE_FIRST && type <= TYPE_PRIVATE_LAST)
		return "*";
	return find_layout(opaque_types,
	    sizeof(opaque_types) / sizeof(opaque_types[0]), type);
}

/* Rejects pointers, which would be wrong in a copy of opaque RDATA. */
static void
read_uncompressed_name(struct rd *rdata)
{
	size_t start = rdata->pos;
	struct name name;

	/* A pointer has two octets, and no name has that length. */
	name_read(rdata, &name);
	if (rdata->pos - start != name.len)
		rd_fail(rdata);
}

static void
read_svcb(struct rd *rdata)
{
	uint16_t priority = rd_u16(rdata);

	read_uncompressed_name(rdata);
	/* An alias ends here: PowerDNS reads its SvcParams as a new record. */
	if (priority != SVCB_ALIAS_MODE)
		svcb_read_params(rdata);
}

/* Requires letters and digits. PowerDNS does not escape a tag, so one with a
 * newline would add a record to a backup. */
static void
read_caa_tag(struct rd *rdata)
{
	struct rd tag;

	rd_sub(rdata, rd_u8(rdata), &tag);
	do {
		if (!dns_is_letter_or_digit(rd_u8(&tag)))
			rd_fail(rdata);
	} while (rd_ok(rdata) && !rd_at_end(&tag));
}

static void
read_angle(struct rd *rdata, uint32_t max)
{
	uint32_t angle = rd_u32(rdata);

	if (angle < LOC_ORIGIN - max || angle > LOC_ORIGIN + max)
		rd_fail(rdata);
}

/* Checks the ranges too, because Knot would not load its zone file again. */
static void
read_loc(struct rd *rdata)
{
	size_t i;

	if (rd_u8(rdata) != LOC_VERSION)
		rd_fail(rdata);
	for (i = 0; i < LOC_SIZES; i++) {
		uint8_t size = rd_u8(rdata);
		unsigned base = size >> 4, exponent = size & 0xf;

		if (base > LOC_DIGIT_MAX || exponent > LOC_DIGIT_MAX)
			rd_fail(rdata);
	}
	read_angle(rdata, LOC_LATITUDE_MAX);
	read_angle(rdata, LOC_LONGITUDE_MAX);
	rd_u32(rdata); /* ALTITUDE */
}

static void
read_field(char field, struct rd *rdata)
{
	struct name name;

	switch (field) {
	case '1':
		rd_bytes(rdata, 1);
		break;
	case '2':
		rd_bytes(rdata, 2);
		break;
	case '4':
	case 'i':
		rd_bytes(rdata, 4);
		break;
	case 'I':
		rd_bytes(rdata, 16);
		break;
	case 'n':
		name_read(rdata, &name);
		break;
	case 'u':
		read_uncompressed_name(rdata);
		break;
	case 'v':
		read_svcb(rdata);
		break;
	case 'c':
		read_caa_tag(rdata);
		break;
	case 'l':
		read_loc(rdata);
		break;
	case '+':
		rd_u8(rdata);
		rd_bytes(rdata, rdata->end - rdata->pos);
		break;
	case '*':
		rd_bytes(rdata, rdata->end - rdata->pos);
		break;
	default:
		do
			rd_bytes(rdata, rd_u8(rdata));
		while (field == 't' && rd_ok(rdata) && !rd_at_end(rdata));
	}
}

bool
rdata_is_well_formed(uint16_t type, struct rd rdata)
{
	const char *field = find_checked_layout(type);

	if (*field == '\0')
		return rd_ok(&rdata);
	for (; *field != '\0'; field++)
		read_field(*field, &rdata);
	return rd_at_end(&rdata);
}

bool
rdata_is_checked(uint16_t type)
{
	return *find_checked_layout(type) != '\0';
}

bool
rdata_corrupts_zone_file(uint16_t type, struct rd rdata)
{
	const char *field;
	struct name name;

	for (field = find_checked_layout(type); *field != '\0'; field++) {
		if (strchr("nuv", *field) == NULL) {
			read_field(*field, &rdata);
			continue;
		}
		if (*field == 'v')
			rd_u16(&rdata); /* SvcPriority */
		name_read(&rdata, &name);
		if (name_corrupts_zone_file(&name))
			return true;
	}
	return false;
}

bool
rdata_is_meta_type(uint16_t type)
{
	return type == 0 || type == TYPE_OPT ||
	       (type >= TYPE_TKEY && type <= TYPE_ANY);
}

bool
rdata_is_server_generated(uint16_t type)
{
	switch (type) {
	case TYPE_SOA:
	case TYPE_RRSIG:
	case TYPE_NSEC:
	case TYPE_DNSKEY:
	case TYPE_NSEC3:
	case TYPE_NSEC3PARAM:
	case TYPE_CDS:
	case TYPE_CDNSKEY:
	case TYPE_ZONEMD:
	case 65534: /* BIND's signing state */
		return true;
	default:
		return false;
	}
}

/* Sets writer->failed if the RDATA is malformed. */
static void
write_fields(struct wr *writer, uint16_t type, struct rd rdata,
    bool is_canonical)
{
	const char *field = rdata_layout(type);
	bool is_opaque = *field == '\0';
	struct name name;

	for (; *field != '\0'; field++) {
		size_t start = rdata.pos;

		if (*field == 'n') {
			name_read(&rdata, &name);
			if (is_canonical)
				name_lower(&name);
			name_write(writer, &name);
		} else {
			read_field(*field, &rdata);
			wr_bytes(writer, rdata.base + start, rdata.pos - start);
		}
	}
	if (is_opaque && rd_ok(&rdata))
		wr_bytes(writer, rdata.base + rdata.pos, rdata.end - rdata.pos);
	else if (!rd_at_end(&rdata))
		writer->failed = true;
}

void
rdata_write(struct wr *writer, uint16_t type, struct rd rdata)
{
	write_fields(writer, type, rdata, false);
}

void
rdata_write_canonical(struct wr *writer, uint16_t type, struct rd rdata)
{
	write_fields(writer, type, rdata, true);
}

bool
rdata_read_address(uint16_t type, struct rd rdata, struct addr *out)
{
	size_t len = rdata.end - rdata.pos;
	const uint8_t *data = rd_bytes(&rdata, len);

	if (data != NULL && type == TYPE_A && len == sizeof(out->in.sin_addr)) {
		*out = (struct addr){.in.sin_family = AF_INET};
		memcpy(&out->in.sin_addr, data, len);
		return true;
	}
	if (data != NULL && type == TYPE_AAAA &&
	    len == sizeof(out->in6.sin6_addr)) {
		*out = (struct addr){.in6.sin6_family = AF_INET6};
		memcpy(&out->in6.sin6_addr, data, len);
		return true;
	}
	return false;
}
