/* SPDX-License-Identifier: ISC */
#include "lib/base/addr.h"

#include <arpa/inet.h>
#include <net/if.h> /* if_nametoindex() */

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/compat.h"

#define DIGITS "0123456789"
#define LABEL_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_" DIGITS

/* Accepts digits only; strtonum() alone also accepts spaces and signs. */
static bool
parse_number(const char *text, unsigned max, unsigned *out)
{
	const char *errstr;

	if (*text < '0' || *text > '9')
		return false;
	*out = (unsigned)strtonum(text, 0, max, &errstr);
	return errstr == NULL;
}

/* Parses an address without a port. IPv6 may have a %scope suffix. */
static bool
parse_host(const char *text, size_t len, struct addr *out)
{
	char host[ADDR_TEXT_MAX], *scope;
	unsigned id;

	if (len >= sizeof(host))
		return false;
	memcpy(host, text, len);
	host[len] = '\0';
	scope = strchr(host, '%');
	if (scope != NULL)
		*scope++ = '\0';
	memset(out, 0, sizeof(*out));
	if (scope == NULL && inet_pton(AF_INET, host, &out->in.sin_addr) == 1) {
		out->in.sin_family = AF_INET;
		return true;
	}
	if (inet_pton(AF_INET6, host, &out->in6.sin6_addr) != 1)
		return false;
	out->in6.sin6_family = AF_INET6;
	if (scope == NULL)
		return true;
	/* The scope is an interface name or index (RFC 4007 11). */
	id = if_nametoindex(scope);
	if (id == 0 && !parse_number(scope, INT_MAX, &id))
		return false;
	out->in6.sin6_scope_id = id;
	return id != 0;
}

bool
addr_parse(const char *text, uint16_t default_port, struct addr *out)
{
	bool has_brackets = text[0] == '[';
	const char *start = text + has_brackets, *end, *colon;
	unsigned port = default_port;
	struct addr a;

	end = has_brackets ? strchr(start, ']') : start + strcspn(start, ":");
	if (end == NULL)
		return false;
	colon = end + has_brackets;
	if (*colon != ':' && (*colon != '\0' || default_port == 0))
		return false;
	if (*colon == ':' && !parse_number(colon + 1, 65535, &port))
		return false;
	if (!parse_host(start, (size_t)(end - start), &a) ||
	    (a.sa.sa_family == AF_INET6) != has_brackets)
		return false;
	addr_set_port(&a, (uint16_t)port);
	*out = a;
	return true;
}

/* Rejects "192.0.2", "192.0.2.l" and "0xc0000201" as mistyped addresses. */
static bool
is_host_name(const char *label, const char *end)
{
	size_t nlabels = 0, nnumeric = 0, len;
	bool is_numeric = true;

	for (; label < end; label += len + 1) {
		len = strspn(label, LABEL_CHARS);
		if (len == 0 || len > 63 || label[0] == '-' ||
		    label[len - 1] == '-' ||
		    (label + len < end && label[len] != '.'))
			return false;
		is_numeric = strspn(label, DIGITS) == len ||
			     strncmp(label, "0x", 2) == 0;
		nnumeric += is_numeric;
		nlabels++;
	}
	return !is_numeric && (nlabels < 3 || nnumeric < nlabels - 1);
}

bool
addr_parse_host_name(const char *text, uint16_t default_port,
    char host[ADDR_HOST_SIZE], struct addr *out)
{
	size_t len = strcspn(text, ":");
	unsigned port = default_port;

	if (len >= ADDR_HOST_SIZE || !is_host_name(text, text + len) ||
	    (text[len] == ':' && !parse_number(text + len + 1, 65535, &port)))
		return false;
	memcpy(host, text, len);
	host[len] = '\0';
	memset(out, 0, sizeof(*out));
	addr_set_port(out, (uint16_t)port);
	return true;
}

bool
prefix_parse(const char *text, struct prefix *out)
{
	const char *slash = strchr(text, '/');
	size_t len = slash != NULL ? (size_t)(slash - text) : strlen(text);
	uint8_t *data;
	struct prefix p;
	unsigned max, i;

	if (!parse_host(text, len, &p.addr))
		return false;
	max = p.addr.sa.sa_family == AF_INET ? 32 : 128;
	p.bits = max;
	if (slash != NULL && !parse_number(slash + 1, max, &p.bits))
		return false;
	data = max == 32 ? (uint8_t *)&p.addr.in.sin_addr
			 : p.addr.in6.sin6_addr.s6_addr;
	for (i = p.bits; i < max; i++)
		data[i / 8] &= (uint8_t) ~(0x80u >> i % 8);
	*out = p;
	return true;
}

socklen_t
addr_len(const struct addr *a)
{
	return a->sa.sa_family == AF_INET ? sizeof(a->in) : sizeof(a->in6);
}

uint16_t
addr_port(const struct addr *a)
{
	return ntohs(
	    a->sa.sa_family == AF_INET ? a->in.sin_port : a->in6.sin6_port);
}

void
addr_set_port(struct addr *a, uint16_t port)
{
	if (a->sa.sa_family == AF_INET)
		a->in.sin_port = htons(port);
	else
		a->in6.sin6_port = htons(port);
}

static const uint8_t *
host_bytes(const struct addr *a, size_t *len)
{
	if (a->sa.sa_family == AF_INET) {
		*len = 4;
		return (const uint8_t *)&a->in.sin_addr;
	}
	*len = 16;
	return (const uint8_t *)&a->in6.sin6_addr;
}

int
addr_cmp(const struct addr *a, const struct addr *b)
{
	const uint8_t *x, *y;
	size_t xlen, ylen;

	x = host_bytes(a, &xlen);
	y = host_bytes(b, &ylen);
	return xlen != ylen ? (int)xlen - (int)ylen : memcmp(x, y, xlen);
}

static bool
is_same_link(const struct addr *a, const struct addr *b)
{
	return a->sa.sa_family == b->sa.sa_family &&
	       (a->sa.sa_family != AF_INET6 ||
		   a->in6.sin6_scope_id == b->in6.sin6_scope_id);
}

bool
addr_same_host(const struct addr *a, const struct addr *b)
{
	return is_same_link(a, b) && addr_cmp(a, b) == 0;
}

bool
addr_same_source(const struct addr *a, const struct addr *b)
{
	return addr_same_host(a, b) ||
	       (a->sa.sa_family == AF_INET6 && is_same_link(a, b) &&
		   memcmp(&a->in6.sin6_addr, &b->in6.sin6_addr, 8) == 0);
}

bool
addr_eq(const struct addr *a, const struct addr *b)
{
	return addr_same_host(a, b) && addr_port(a) == addr_port(b);
}

bool
addr_is_wildcard(const struct addr *a)
{
	if (a->sa.sa_family == AF_INET)
		return a->in.sin_addr.s_addr == htonl(INADDR_ANY);
	return IN6_IS_ADDR_UNSPECIFIED(&a->in6.sin6_addr);
}

void
addr_unmap(struct addr *a)
{
	struct in6_addr six;
	in_port_t port;

	if (a->sa.sa_family != AF_INET6 ||
	    !IN6_IS_ADDR_V4MAPPED(&a->in6.sin6_addr))
		return;
	six = a->in6.sin6_addr;
	port = a->in6.sin6_port;
	memset(a, 0, sizeof(*a));
	a->in.sin_family = AF_INET;
	a->in.sin_port = port;
	memcpy(&a->in.sin_addr, six.s6_addr + 12, 4);
}

bool
prefix_contains(const struct prefix *p, const struct addr *a)
{
	const uint8_t *x, *y;
	size_t xlen, ylen, whole = p->bits / 8;
	unsigned rest = p->bits % 8;

	if (p->addr.sa.sa_family != a->sa.sa_family)
		return false;
	x = host_bytes(&p->addr, &xlen);
	y = host_bytes(a, &ylen);
	if (memcmp(x, y, whole) != 0)
		return false;
	return rest == 0 || (x[whole] ^ y[whole]) >> (8 - rest) == 0;
}

static const char *
host_text(const struct addr *a, char buf[INET6_ADDRSTRLEN])
{
	size_t len;

	if (a->sa.sa_family != AF_INET && a->sa.sa_family != AF_INET6)
		return "unknown";
	return inet_ntop(
	    a->sa.sa_family, host_bytes(a, &len), buf, INET6_ADDRSTRLEN);
}

const char *
addr_text(const struct addr *a, char buf[ADDR_TEXT_MAX])
{
	char host[INET6_ADDRSTRLEN];
	char scope[12] = "";

	if (a->sa.sa_family != AF_INET6) {
		snprintf(buf, ADDR_TEXT_MAX, "%s:%u", host_text(a, host),
		    addr_port(a));
		return buf;
	}
	if (a->in6.sin6_scope_id != 0)
		snprintf(scope, sizeof(scope), "%%%u",
		    (unsigned)a->in6.sin6_scope_id);
	snprintf(buf, ADDR_TEXT_MAX, "[%s%s]:%u", host_text(a, host), scope,
	    addr_port(a));
	return buf;
}

const char *
addr_host_text(const struct addr *a, char buf[ADDR_TEXT_MAX])
{
	return host_text(a, buf);
}

bool
addr_parse_bare(const char *text, struct addr *out)
{
	struct addr a;

	if (!parse_host(text, strlen(text), &a))
		return false;
	*out = a;
	return true;
}

const char *
prefix_text(const struct prefix *p, char buf[ADDR_TEXT_MAX])
{
	char host[INET6_ADDRSTRLEN];

	snprintf(
	    buf, ADDR_TEXT_MAX, "%s/%u", host_text(&p->addr, host), p->bits);
	return buf;
}
