/* SPDX-License-Identifier: ISC */
#include "sink.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/compat.h"
#include "lib/base/mono.h"
#include "lib/dns/dns.h"

#define OPCODE_BITS 0x78
#define LABEL_DIGITS 8

/* The name of the first record begins with "h" and the serial in hex. */
static bool
serial_of(const uint8_t *data, size_t len, size_t at, uint32_t *serial)
{
	size_t i;

	if (at + 2 + LABEL_DIGITS > len || data[at] < 1 + LABEL_DIGITS)
		return false;
	*serial = 0;
	for (i = 0; i < LABEL_DIGITS; i++) {
		uint8_t c = data[at + 2 + i];

		*serial = *serial << 4 | ((c & 0xfu) + (c > 0x39 ? 9u : 0u));
	}
	return true;
}

size_t
sink_handle_request(struct sink_target *t, const uint8_t *data, size_t len,
    uint8_t response[SINK_RESPONSE_MAX])
{
	uint8_t request[SIGNER_MAC_LEN], mac[SIGNER_MAC_LEN];
	uint64_t now_s = wall_s();
	uint32_t serial;
	size_t zone;

	/* Respond to the health probes of ddns-mux. */
	if (len > t->signer.record_len && (data[2] & OPCODE_BITS) == 0 &&
	    signer_verify(&t->signer, data, len, now_s, NULL, request))
		return signer_sign(&t->signer, response,
		    bench_write_response(data, len - t->signer.record_len,
			response),
		    now_s, request, mac);
	zone = bench_zone_end(data, len);
	if (zone == 0 || !serial_of(data, len, zone, &serial) ||
	    !signer_verify(&t->signer, data, len, now_s, NULL, request)) {
		t->bad++;
		return 0;
	}
	if (bits_set(&t->got, serial))
		t->duplicates++;
	else
		t->fresh++;
	return signer_sign(&t->signer, response,
	    bench_write_response(data, zone, response), now_s, request, mac);
}

void
sink_target_init(struct sink_target *t, char *text)
{
	char *key = strsep(&text, ",");

	memset(t, 0, sizeof(*t));
	signer_init(&t->signer, key);
	bits_open(&t->got, text);
}

void
sink_target_print(const struct sink_target *t, bool is_last)
{
	printf("{\"fresh\": %llu, \"duplicates\": %llu, \"bad\": %llu}%s",
	    (unsigned long long)t->fresh, (unsigned long long)t->duplicates,
	    (unsigned long long)t->bad, is_last ? "]\n" : ", ");
}
