/* SPDX-License-Identifier: ISC */
/*
 * Bounded cursors over wire data, to read (rd) and to write (wr).
 * Owner: values on the caller's stack; the octets are borrowed.
 * Threads: any.
 * Inline, since they are most of what reading a message costs.
 * Errors: sticky. After a failure reads give 0 or NULL and do not move,
 *   writes do nothing. Ask rd_ok/wr_ok once per logical unit, and before
 *   a value that was read decides anything.
 */
#ifndef DNS_WIRE_H
#define DNS_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct rd {
	const uint8_t *base; /* of the whole message, for pointers */
	size_t pos; /* from base */
	size_t end; /* from base; pos never passes it */
	unsigned *steps_left; /* for names; shared by copies; NULL: any */
	bool failed;
};

struct wr {
	uint8_t *base;
	size_t pos;
	size_t end; /* lowered to keep room for what must follow */
	bool failed;
};

static inline void
rd_init(struct rd *r, const uint8_t *buf, size_t len)
{
	r->base = buf;
	r->pos = 0;
	r->end = len;
	r->steps_left = NULL;
	r->failed = false;
}

static inline bool
rd_ok(const struct rd *r)
{
	return !r->failed;
}

static inline bool
rd_at_end(const struct rd *r)
{
	return !r->failed && r->pos == r->end;
}

static inline void
rd_fail(struct rd *r)
{
	r->failed = true;
}

/* The next len octets, or NULL. */
static inline const uint8_t *
rd_bytes(struct rd *r, size_t len)
{
	const uint8_t *data;

	if (r->failed || len > r->end - r->pos) {
		r->failed = true;
		return NULL;
	}
	data = r->base + r->pos;
	r->pos += len;
	return data;
}

static inline uint64_t
rd_uint(struct rd *r, size_t len)
{
	const uint8_t *data = rd_bytes(r, len);
	uint64_t v = 0;
	size_t i;

	if (data == NULL)
		return 0;
	for (i = 0; i < len; i++)
		v = v << 8 | data[i];
	return v;
}

static inline uint8_t
rd_u8(struct rd *r)
{
	return (uint8_t)rd_uint(r, 1);
}

static inline uint16_t
rd_u16(struct rd *r)
{
	return (uint16_t)rd_uint(r, 2);
}

static inline uint32_t
rd_u32(struct rd *r)
{
	return (uint32_t)rd_uint(r, 4);
}

static inline uint64_t
rd_u48(struct rd *r)
{
	return rd_uint(r, 6);
}

/* Carves the next len octets out as child, and passes them. */
static inline void
rd_sub(struct rd *r, size_t len, struct rd *child)
{
	size_t start = r->pos;

	rd_bytes(r, len);
	*child = (struct rd){r->base, start, r->pos, r->steps_left, r->failed};
}

static inline void
wr_init(struct wr *w, uint8_t *buf, size_t cap)
{
	w->base = buf;
	w->pos = 0;
	w->end = cap;
	w->failed = false;
}

static inline bool
wr_ok(const struct wr *w)
{
	return !w->failed;
}

static inline void
wr_bytes(struct wr *w, const void *data, size_t len)
{
	if (w->failed || len > w->end - w->pos) {
		w->failed = true;
		return;
	}
	if (len > 0)
		memcpy(w->base + w->pos, data, len);
	w->pos += len;
}

static inline void
wr_uint(struct wr *w, uint64_t v, size_t len)
{
	uint8_t *data;

	if (w->failed || len > w->end - w->pos ||
	    (len < 8 && v >> (8 * len) != 0)) {
		w->failed = true;
		return;
	}
	data = w->base + w->pos;
	w->pos += len;
	for (; len > 0; v >>= 8)
		data[--len] = (uint8_t)v;
}

static inline void
wr_u8(struct wr *w, unsigned v)
{
	wr_uint(w, v, 1);
}

/* Fails above 65535. */
static inline void
wr_u16(struct wr *w, unsigned v)
{
	wr_uint(w, v, 2);
}

static inline void
wr_u32(struct wr *w, uint32_t v)
{
	wr_uint(w, v, 4);
}

/* Fails at 2^48. */
static inline void
wr_u48(struct wr *w, uint64_t v)
{
	wr_uint(w, v, 6);
}

/* Overwrites the 16 bits at offset pos, already written. */
static inline void
wr_patch_u16(struct wr *w, size_t pos, unsigned v)
{
	if (w->failed || v > 0xffff || w->pos < 2 || pos > w->pos - 2) {
		w->failed = true;
		return;
	}
	w->base[pos] = (uint8_t)(v >> 8);
	w->base[pos + 1] = (uint8_t)v;
}

#endif
