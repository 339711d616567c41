/* SPDX-License-Identifier: ISC */
/*
 * One message of a client, from its arrival to its answer.
 * Owner: a worker's slot, which holds the octets, too. An accepted update does
 *   not change any more: its targets read it until each has given its
 *   outcome.
 */
#ifndef REQUEST_REQUEST_H
#define REQUEST_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "conf/conf.h"
#include "dns/msg.h"
#include "dns/tsig.h"
#include "dns/update.h"

struct request {
	uint64_t id; /* of an accepted update, for the log */
	const uint8_t *data;
	size_t len;
	bool is_tcp;
	struct msg msg;
	bool has_tsig;
	struct tsig tsig; /* if has_tsig; points into octets */
	const struct conf_client *client; /* NULL while the key is unknown */
	struct mac request_mac; /* as received */
	size_t denied; /* offset of a record that the key may not change */
	struct update_forms forms; /* of an accepted update */
	uint32_t targets; /* that serve its zone: bit i is target i; 0: the
			   * message is our own */
};

#endif
