/* SPDX-License-Identifier: ISC */
#include "lib/dns/reverse.h"

#include "lib/base/sbuf.h"

#define NIBBLE_BITS 4
#define IPV6_NAME_LEN 74 /* 32 labels of one digit, and ip6.arpa */
#define DECIMAL 10
#define OCTET_BITS 8
#define IPV4_BITS 32
#define IPV6_BITS 128
#define IPV4_SUBNET_BITS 24
#define IPV6_SUBNET_BITS 64

struct name
reverse_name(const struct addr *address)
{
	const uint8_t *v4 = (const uint8_t *)&address->in.sin_addr;
	const uint8_t *v6 = address->in6.sin6_addr.s6_addr;
	size_t i = sizeof(address->in6.sin6_addr);
	char buf[NAME_TEXT_MAX];
	struct name name;
	struct sbuf text;

	sbuf_init(&text, buf, sizeof(buf));
	if (address->sa.sa_family == AF_INET) {
		sbuf_addf(&text, "%u.%u.%u.%u.in-addr.arpa", v4[3], v4[2],
		    v4[1], v4[0]);
	} else {
		while (i-- > 0)
			sbuf_addf(&text, "%x.%x.", v6[i] & 0xfu,
			    (unsigned)v6[i] >> NIBBLE_BITS);
		sbuf_add(&text, "ip6.arpa");
	}
	(void)name_from_text(buf, &name);
	return name;
}

/* Reads a label that is a decimal number or one hexadecimal digit. Any other
 * label gives an arbitrary result. */
static uint8_t
read_number(struct rd *labels)
{
	unsigned len = rd_u8(labels), number = 0;

	while (len-- > 0) {
		unsigned digit = rd_u8(labels);

		number *= DECIMAL;
		number += digit >= 'a' ? digit - 'a' + DECIMAL : digit - '0';
	}
	return (uint8_t)number;
}

bool
reverse_parse(const struct name *name, struct addr *address)
{
	bool is_ipv6 = name->len == IPV6_NAME_LEN;
	uint8_t *octets = is_ipv6 ? address->in6.sin6_addr.s6_addr
				  : (uint8_t *)&address->in.sin_addr;
	size_t i = is_ipv6 ? sizeof(struct in6_addr) : sizeof(struct in_addr);
	struct name expected;
	struct rd labels;

	memset(address, 0, sizeof(*address));
	address->sa.sa_family = is_ipv6 ? AF_INET6 : AF_INET;
	rd_init(&labels, name->data, name->len);
	while (i-- > 0) {
		octets[i] = read_number(&labels);
		if (is_ipv6)
			octets[i] |=
			    (uint8_t)(read_number(&labels) << NIBBLE_BITS);
	}
	/* Validate the labels and the suffix by converting back. */
	expected = reverse_name(address);
	return name_eq(name, &expected);
}

bool
reverse_is_zone(const struct name *zone)
{
	static const struct name v4 = {14, "\007in-addr\004arpa"};
	static const struct name v6 = {10, "\003ip6\004arpa"};

	return name_is_subdomain(zone, &v4) || name_is_subdomain(zone, &v6);
}

unsigned
reverse_label_bits(const struct addr *address)
{
	return address->sa.sa_family == AF_INET6 ? NIBBLE_BITS : OCTET_BITS;
}

struct name
reverse_zone(const struct addr *address, unsigned bits)
{
	unsigned left =
	    address->sa.sa_family == AF_INET6 ? IPV6_BITS : IPV4_BITS;
	struct name name = reverse_name(address);

	for (; left > bits; left -= reverse_label_bits(address))
		name_remove_label(&name);
	return name;
}

struct name
reverse_network(const struct addr *address)
{
	return reverse_zone(address, address->sa.sa_family == AF_INET6
					 ? IPV6_SUBNET_BITS
					 : IPV4_SUBNET_BITS);
}
