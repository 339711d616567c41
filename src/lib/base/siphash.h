/* SPDX-License-Identifier: ISC */
/*
 * SipHash-2-4, a keyed hash that resists hash flooding. No I/O. Threads: any.
 * Aumasson and Bernstein, https://www.aumasson.jp/siphash/siphash.pdf
 */
#ifndef LIB_BASE_SIPHASH_H
#define LIB_BASE_SIPHASH_H

#include <stddef.h>
#include <stdint.h>

/* Returns the SipHash-2-4 of len bytes under a secret 128-bit key. */
uint64_t siphash(const uint64_t key[2], const uint8_t *data, size_t len);

#endif
