/* SPDX-License-Identifier: ISC */
/*
 * Bounds-checked read (rd) and write (wr) cursors over a caller-owned buffer.
 * Integers are in network byte order. Inline, as they dominate parsing time.
 *
 * Threads: no locking.
 * Errors: sticky. After a failure, reads return 0 or NULL and writes do
 * nothing. Check rd_ok() or wr_ok() before relying on a result.
 */
#ifndef LIB_DNS_WIRE_H
#define LIB_DNS_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* A read cursor. */
struct rd {
	const uint8_t *base; /* start of the message, for decompression */
	size_t pos; /* offset from base */
	size_t end; /* offset from base; pos <= end */
	unsigned *steps_left; /* shared name_read() budget; NULL: unlimited */
	bool failed;
};

/* A write cursor. pos and end are offsets from base; pos <= end. */
struct wr {
	uint8_t *base;
	size_t pos;
	size_t end; /* may be lowered to reserve space */
	bool failed;
};

/* Starts reading len bytes at buf. */
static inline void
rd_init(struct rd *r, const uint8_t *buf, size_t len)
{
	r->base = buf;
	r->pos = 0;
	r->end = len;
	r->steps_left = NULL;
	r->failed = false;
}

/* Returns whether all reads have succeeded. */
static inline bool
rd_ok(const struct rd *r)
{
	return !r->failed;
}

/* Returns whether all input was consumed without error. */
static inline bool
rd_at_end(const struct rd *r)
{
	return !r->failed && r->pos == r->end;
}

/* Marks the cursor as failed. */
static inline void
rd_fail(struct rd *r)
{
	r->failed = true;
}

/* Consumes len octets and returns a pointer to them, or NULL. */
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

/* Reads an unsigned integer of len (at most 8) octets. */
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

/* Reads an 8-bit integer. */
static inline uint8_t
rd_u8(struct rd *r)
{
	return (uint8_t)rd_uint(r, 1);
}

/* Reads a 16-bit integer. */
static inline uint16_t
rd_u16(struct rd *r)
{
	return (uint16_t)rd_uint(r, 2);
}

/* Reads a 32-bit integer. */
static inline uint32_t
rd_u32(struct rd *r)
{
	return (uint32_t)rd_uint(r, 4);
}

/* Reads a 48-bit integer. */
static inline uint64_t
rd_u48(struct rd *r)
{
	return rd_uint(r, 6);
}

/* Consumes len octets and sets *child to a cursor over them. */
static inline void
rd_sub(struct rd *r, size_t len, struct rd *child)
{
	size_t start = r->pos;

	rd_bytes(r, len);
	*child = (struct rd){r->base, start, r->pos, r->steps_left, r->failed};
}

/* Starts writing into buf (cap bytes). */
static inline void
wr_init(struct wr *w, uint8_t *buf, size_t cap)
{
	w->base = buf;
	w->pos = 0;
	w->end = cap;
	w->failed = false;
}

/* Returns whether all writes have succeeded. */
static inline bool
wr_ok(const struct wr *w)
{
	return !w->failed;
}

/* Appends len octets. */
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

/* Appends v as len (at most 8) octets. Fails if v is out of range. */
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

/* Appends an 8-bit integer. */
static inline void
wr_u8(struct wr *w, unsigned v)
{
	wr_uint(w, v, 1);
}

/* Appends a 16-bit integer. */
static inline void
wr_u16(struct wr *w, unsigned v)
{
	wr_uint(w, v, 2);
}

/* Appends a 32-bit integer. */
static inline void
wr_u32(struct wr *w, uint32_t v)
{
	wr_uint(w, v, 4);
}

/* Appends a 48-bit integer. */
static inline void
wr_u48(struct wr *w, uint64_t v)
{
	wr_uint(w, v, 6);
}

/* Overwrites a 16-bit integer previously written at offset pos. */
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
