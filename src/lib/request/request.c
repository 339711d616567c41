/* SPDX-License-Identifier: ISC */
#include "lib/request/request.h"

#include <string.h>

#define ID_LEN 2 /* the first field of the header (RFC 1035 4.1.1) */

bool
request_is_repetition(const struct request *a, const struct request *b)
{
	size_t len = a->msg.additional_start;

	if (a->is_tcp || b->is_tcp || a->client != b->client)
		return false;
	return len == b->msg.additional_start &&
	       memcmp(a->data + ID_LEN, b->data + ID_LEN, len - ID_LEN) == 0;
}
