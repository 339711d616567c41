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

/* Returns a cursor for the octets of a message from offset start up to offset
 * end, which is not below start. Names there can point to earlier octets. */
static inline struct rd
rd_range(const uint8_t *wire, size_t start, size_t end)
{
	return (struct rd){.base = wire, .pos = start, .end = end};
}

/* Starts reading len bytes at buf. */
static inline void
rd_init(struct rd *reader, const uint8_t *buf, size_t len)
{
	*reader = rd_range(buf, 0, len);
}

/* Returns whether all reads have succeeded. */
static inline bool
rd_ok(const struct rd *reader)
{
	return !reader->failed;
}

/* Returns whether all input was consumed without error. */
static inline bool
rd_at_end(const struct rd *reader)
{
	return !reader->failed && reader->pos == reader->end;
}

/* Marks the cursor as failed. */
static inline void
rd_fail(struct rd *reader)
{
	reader->failed = true;
}

/* Consumes len octets and returns a pointer to them. Returns NULL and sets
 * reader->failed if fewer are left, or if an earlier read has failed. */
static inline const uint8_t *
rd_bytes(struct rd *reader, size_t len)
{
	const uint8_t *data;

	if (reader->failed || len > reader->end - reader->pos) {
		reader->failed = true;
		return NULL;
	}
	data = reader->base + reader->pos;
	reader->pos += len;
	return data;
}

/* Reads an unsigned integer of len (at most 8) octets. On failure, sets
 * reader->failed and returns 0. */
static inline uint64_t
rd_uint(struct rd *reader, size_t len)
{
	const uint8_t *data = rd_bytes(reader, len);
	uint64_t v = 0;
	size_t i;

	if (data == NULL)
		return 0;
	for (i = 0; i < len; i++)
		v = v << 8 | data[i];
	return v;
}

/* Reads an 8-bit integer. On failure, sets reader->failed and returns 0. */
static inline uint8_t
rd_u8(struct rd *reader)
{
	return (uint8_t)rd_uint(reader, 1);
}

/* Reads a 16-bit integer. On failure, sets reader->failed and returns 0. */
static inline uint16_t
rd_u16(struct rd *reader)
{
	return (uint16_t)rd_uint(reader, 2);
}

/* Reads a 32-bit integer. On failure, sets reader->failed and returns 0. */
static inline uint32_t
rd_u32(struct rd *reader)
{
	return (uint32_t)rd_uint(reader, 4);
}

/* Reads a 48-bit integer. On failure, sets reader->failed and returns 0. */
static inline uint64_t
rd_u48(struct rd *reader)
{
	return rd_uint(reader, 6);
}

/* Consumes len octets and sets *child to a cursor over them. Both cursors fail
 * if fewer octets are left. */
static inline void
rd_sub(struct rd *reader, size_t len, struct rd *child)
{
	size_t start = reader->pos;

	rd_bytes(reader, len);
	*child = (struct rd){reader->base, start, reader->pos,
	    reader->steps_left, reader->failed};
}

/* Starts writing into buf (cap bytes). */
static inline void
wr_init(struct wr *writer, uint8_t *buf, size_t cap)
{
	writer->base = buf;
	writer->pos = 0;
	writer->end = cap;
	writer->failed = false;
}

/* Returns whether all writes have succeeded. */
static inline bool
wr_ok(const struct wr *writer)
{
	return !writer->failed;
}

/* Appends len octets. Sets writer->failed on overflow. */
static inline void
wr_bytes(struct wr *writer, const void *data, size_t len)
{
	if (writer->failed || len > writer->end - writer->pos) {
		writer->failed = true;
		return;
	}
	if (len > 0)
		memcpy(writer->base + writer->pos, data, len);
	writer->pos += len;
}

/* Appends value as len (at most 8) octets. Sets writer->failed if value is out
 * of range, or the buffer is full. */
static inline void
wr_uint(struct wr *writer, uint64_t value, size_t len)
{
	uint8_t *data;

	if (writer->failed || len > writer->end - writer->pos ||
	    (len < 8 && value >> (8 * len) != 0)) {
		writer->failed = true;
		return;
	}
	data = writer->base + writer->pos;
	writer->pos += len;
	for (; len > 0; value >>= 8)
		data[--len] = (uint8_t)value;
}

/* Appends an 8-bit integer, or sets writer->failed as wr_uint() does. */
static inline void
wr_u8(struct wr *writer, unsigned value)
{
	wr_uint(writer, value, 1);
}

/* Appends a 16-bit integer, or sets writer->failed as wr_uint() does. */
static inline void
wr_u16(struct wr *writer, unsigned value)
{
	wr_uint(writer, value, 2);
}

/* Appends a 32-bit integer, or sets writer->failed as wr_uint() does. */
static inline void
wr_u32(struct wr *writer, uint32_t value)
{
	wr_uint(writer, value, 4);
}

/* Appends a 48-bit integer, or sets writer->failed as wr_uint() does. */
static inline void
wr_u48(struct wr *writer, uint64_t value)
{
	wr_uint(writer, value, 6);
}

/* Overwrites a 16-bit integer previously written at offset pos. Sets
 * writer->failed if pos or value is out of range. */
static inline void
wr_patch_u16(struct wr *writer, size_t pos, unsigned value)
{
	if (writer->failed || value > 0xffff || writer->pos < 2 ||
	    pos > writer->pos - 2) {
		writer->failed = true;
		return;
	}
	writer->base[pos] = (uint8_t)(value >> 8);
	writer->base[pos + 1] = (uint8_t)value;
}

#endif
