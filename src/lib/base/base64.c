/* SPDX-License-Identifier: ISC */
#include "lib/base/base64.h"

#include <string.h>

#include <openssl/evp.h>

/* Decodes a group of four characters into at most cap bytes. Returns their
 * number, or 0 if encoding them again does not give the same group. */
static size_t
decode_group(const char text[4], uint8_t *out, size_t cap)
{
	size_t len = text[2] == '=' ? 1 : text[3] == '=' ? 2 : 3;
	char canonical[BASE64_TEXT_MAX(3)] = "";
	uint8_t data[3];

	if (len <= cap &&
	    EVP_DecodeBlock(data, (const unsigned char *)text, 4) >= (int)len)
		base64_encode(memcpy(out, data, len), len, canonical);
	if (canonical[0] == '\0' || memcmp(text, canonical, 4) != 0)
		len = 0;
	/* The text is usually a secret. */
	explicit_bzero(data, sizeof(data));
	explicit_bzero(canonical, sizeof(canonical));
	return len;
}

bool
base64_decode(const char *text, size_t text_len, uint8_t *out, size_t cap,
    size_t *out_len)
{
	size_t len = 0, i, n;

	if (text_len % 4 != 0)
		return false;
	for (i = 0; i < text_len; i += 4) {
		n = decode_group(text + i, out + len, cap - len);
		/* Only the last group may be padded. */
		if (n == 0 || (n < 3 && i + 4 < text_len))
			return false;
		len += n;
	}
	*out_len = len;
	return true;
}

void
base64_encode(const uint8_t *data, size_t len, char *out)
{
	(void)EVP_EncodeBlock((unsigned char *)out, data, (int)len);
}
