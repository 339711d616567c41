/* SPDX-License-Identifier: ISC */
/*
 * SipHash-2-4: a hash under a secret key, so that nobody can choose octets
 * that collide. PURE. Threads: any.
 * Aumasson and Bernstein, https://www.aumasson.jp/siphash/siphash.pdf
 */
#ifndef BASE_SIPHASH_H
#define BASE_SIPHASH_H

#include <stddef.h>
#include <stdint.h>

uint64_t siphash(const uint64_t key[2], const uint8_t *data, size_t len);

#endif
