/* SPDX-License-Identifier: ISC */
/*
 * One target's copy of an update, and what counts as its answer.
 * Threads: the target's own, with its own struct hmac.
 * RFC 2136 6, 8945 5.3 and 5.4, 5452 9.1.
 */
#ifndef TARGET_FORWARD_H
#define TARGET_FORWARD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "request/request.h"
#include "stats/stats.h"

/* What a copy was sent with, and its answer is matched against. */
struct forward_state {
	uint16_t id;
	uint64_t time_signed; /* seconds of Unix time */
	struct mac mac; /* set by forward_write */
};

/* Appends the TSIG of a target's key, as tsig_write does; nothing, and an empty
 * MAC, if the target has none. */
void forward_sign(struct wr *w, const struct conf_tsig *tsig, struct hmac *hmac,
    uint64_t time_signed, struct mac *mac);

/* Octets of the signed copy. */
size_t forward_len(const struct request *req, const struct conf_tsig *tsig);

/* Writes the copy with the ID and the time given; the same ones give the
 * same octets again. Returns its length; 0 if it is longer than a message
 * can be, or crypto fails. */
size_t forward_write(const struct request *req, const struct conf_tsig *tsig,
    struct hmac *hmac, struct forward_state *forward,
    uint8_t wire[DNS_MSG_MAX]);

enum forward_status {
	FORWARD_NO_RESPONSE, /* nothing has come */
	FORWARD_IGNORED, /* as if it had not come; cause says why */
	FORWARD_VALID, /* authentic, with rcode */
	FORWARD_FAILED, /* authentic, but this target has failed: cause */
	FORWARD_TRUNCATED, /* ask by TCP */
};

struct forward_response {
	enum forward_status kind;
	enum target_counter cause;
	unsigned rcode; /* of the header, authentic or not */
	unsigned error; /* of the TSIG, authentic or not */
	bool has_records; /* in the answer section, of a query */
	bool is_verified;
	uint64_t target_time; /* its clock, if authentic and not ignored */
};

struct forward_context {
	const struct request *req;
	const struct conf_tsig *tsig;
	struct hmac *hmac;
	const struct forward_state *forward;
	uint64_t now_s;
};

/* octets came on our socket, with the copy's ID. Of an unsigned target they
 * count if they answer our question, too: there is nothing else to go by. */
void forward_check_response(const struct forward_context *e,
    const uint8_t *wire, size_t len, struct forward_response *response);

#endif
