/* SPDX-License-Identifier: ISC */
/*
 * Base64 (RFC 4648 4), using libcrypto. Unlike its decoder alone, this rejects
 * white space, incorrect padding and non-zero pad bits. Threads: any.
 */
#ifndef LIB_BASE_BASE64_H
#define LIB_BASE_BASE64_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Decodes base64 text (RFC 4648 4) into out (cap bytes) and sets *out_len.
 * Returns false, leaving out undefined, if the text is invalid or the result
 * does not fit.
 */
bool base64_decode(const char *text, size_t text_len, uint8_t *out, size_t cap,
    size_t *out_len);

/* The size of the encoding of len bytes, including the NUL. */
#define BASE64_TEXT_MAX(len) (((len) + 2) / 3 * 4 + 1)
/* Encodes len bytes in base64 (RFC 4648 4), as a string in out, which has
 * BASE64_TEXT_MAX(len) bytes. */
void base64_encode(const uint8_t *data, size_t len, char *out);

#endif
