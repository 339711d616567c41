/* SPDX-License-Identifier: ISC */
#include "lib/dns/rdata.h"

#include <stddef.h>

#include "lib/dns/dns.h"
#include "lib/dns/name.h"

/* Senders may compress names in these types (RFC 3597 4). */
static const struct {
	uint16_t type;
	const char *layout;
} types[] = {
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

const char *
rdata_layout(uint16_t type)
{
	size_t i;

	for (i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		if (types[i].type == type)
			return types[i].layout;
	}
	return "";
}

static void
read_field(char field, struct rd *rdata)
{
	struct name name;

	switch (field) {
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
	default:
		do
			rd_bytes(rdata, rd_u8(rdata));
		while (field == 't' && rd_ok(rdata) && !rd_at_end(rdata));
	}
}

bool
rdata_is_well_formed(uint16_t type, struct rd rdata)
{
	const char *field = rdata_layout(type);

	if (*field == '\0')
		return rd_ok(&rdata);
	for (; *field != '\0'; field++)
		read_field(*field, &rdata);
	return rd_at_end(&rdata);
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
write_fields(
    struct wr *writer, uint16_t type, struct rd rdata, bool is_canonical)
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
