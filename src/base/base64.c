/* SPDX-License-Identifier: ISC */
#include "base/base64.h"

#include <string.h>

#include <openssl/evp.h>

/* Decodes a group of four characters. Returns the number of bytes, or 0 if
 * encoding them again does not give the same group. */
static size_t
decode_group(const char text[4], uint8_t data[3])
{
	size_t len = text[2] == '=' ? 1 : text[3] == '=' ? 2 : 3;
	char canonical[BASE64_TEXT_MAX(3)];

	if (EVP_DecodeBlock(data, (const unsigned char *)text, 4) < (int)len)
		return 0;
	base64_encode(data, len, canonical);
	return memcmp(text, canonical, 4) == 0 ? len : 0;
}

bool
base64_decode(const char *text, size_t text_len, uint8_t *out, size_t cap,
    size_t *out_len)
{
	size_t len = 0, i, n;
	uint8_t data[3];

	if (text_len % 4 != 0)
		return false;
	for (i = 0; i < text_len; i += 4) {
		n = decode_group(text + i, data);
		/* Only the last group may be padded. */
		if (n == 0 || (n < 3 && i + 4 < text_len) || n > cap - len)
			return false;
		memcpy(out + len, data, n);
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
