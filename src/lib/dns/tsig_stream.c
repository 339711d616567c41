/* SPDX-License-Identifier: ISC */
#include "lib/dns/tsig_stream.h"

#include <string.h>

#define TIMERS_LEN 8 /* Time Signed, Fudge */

static void
save_prior_mac(struct tsig_stream *stream, const struct tsig *tsig)
{
	stream->prior.len = (uint8_t)tsig->mac_len;
	memcpy(stream->prior.data, tsig->mac, tsig->mac_len);
	stream->nunsigned = 0;
}

void
tsig_stream_init_verify(struct tsig_stream *stream, struct hmac *hmac,
    const struct tsig *first)
{
	stream->hmac = hmac;
	save_prior_mac(stream, first);
}

void
tsig_stream_init_sign(struct tsig_stream *stream, struct hmac *hmac,
    const struct mac *first)
{
	*stream = (struct tsig_stream){.hmac = hmac, .prior = *first};
}

/* Starts the next MAC with the prior MAC, unless it is already started. */
static bool
begin_mac(struct tsig_stream *stream)
{
	return stream->nunsigned > 0 ||
	       tsig_begin_mac(stream->hmac, &stream->prior);
}

enum tsig_result
tsig_stream_add_unsigned(struct tsig_stream *stream, const uint8_t *wire,
    size_t len)
{
	if (stream->nunsigned == TSIG_UNSIGNED_MAX)
		return TSIG_BADSIG;
	if (!begin_mac(stream) || !hmac_add(stream->hmac, wire, len))
		return TSIG_FAILED;
	stream->nunsigned++;
	return TSIG_OK;
}

/* Finishes the MAC. header replaces the first 12 octets of wire. */
static bool
compute_mac(struct tsig_stream *stream, const uint8_t header[DNS_HEADER_LEN],
    const uint8_t *wire, size_t len, uint64_t time_signed, uint16_t fudge_s,
    uint8_t mac[HMAC_MAC_MAX])
{
	uint8_t timers[TIMERS_LEN];
	struct wr writer;

	wr_init(&writer, timers, sizeof(timers));
	wr_u48(&writer, time_signed);
	wr_u16(&writer, fudge_s);
	return begin_mac(stream) &&
	       hmac_add(stream->hmac, header, DNS_HEADER_LEN) &&
	       hmac_add(stream->hmac, wire + DNS_HEADER_LEN,
		   len - DNS_HEADER_LEN) &&
	       hmac_add(stream->hmac, timers, sizeof(timers)) &&
	       hmac_end(stream->hmac, mac);
}

void
tsig_stream_write(struct tsig_stream *stream, struct wr *writer,
    const struct tsig_params *params)
{
	if (!wr_ok(writer) || writer->pos < DNS_HEADER_LEN ||
	    !compute_mac(stream, writer->base, writer->base, writer->pos,
		params->time_signed, params->fudge_s, stream->prior.data)) {
		writer->failed = true;
		return;
	}
	tsig_write_record(writer, params, &stream->prior);
}

enum tsig_result
tsig_stream_verify(struct tsig_stream *stream, const uint8_t *wire,
    size_t start, const struct tsig *tsig)
{
	uint8_t header[DNS_HEADER_LEN], mac[HMAC_MAC_MAX];

	if (tsig->mac_len != stream->prior.len)
		return TSIG_BADSIG;
	tsig_signed_header(wire, tsig, header);
	if (!compute_mac(stream, header, wire, start, tsig->time_signed,
		tsig->fudge_s, mac))
		return TSIG_FAILED;
	if (!hmac_is_equal(mac, tsig->mac, tsig->mac_len))
		return TSIG_BADSIG;
	save_prior_mac(stream, tsig);
	return TSIG_OK;
}
