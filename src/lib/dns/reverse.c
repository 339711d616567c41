/* SPDX-License-Identifier: ISC */
#include "lib/dns/reverse.h"

#include "lib/base/sbuf.h"

#define NIBBLE_BITS 4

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
