/* SPDX-License-Identifier: ISC */
#include "worker/frontend/frontend.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/net/dgram.h"

static bool
init_verifier(struct verifier *verifier, const struct conf *conf)
{
	size_t i;

	verifier->conf = conf;
	verifier->hmacs = calloc(conf->nclients, sizeof(*verifier->hmacs));
	if (verifier->hmacs == NULL)
		return false;
	for (i = 0; i < conf->nclients; i++) {
		const struct conf_tsig *key = &conf->clients[i].tsig;

		if (!conf_tsig_hmac(key, &verifier->hmacs[i])) {
			log_error("incoming_tsig: libcrypto cannot provide %s; "
				  "choose another algorithm",
			    key->alg->text);
			errno = ENOTSUP;
			return false;
		}
	}
	return true;
}

bool
frontend_init(struct frontend *frontend, const struct conf *conf,
    size_t replay_sets, struct replay_shared *shared)
{
	struct replay_entry *entries;

	frontend->conf = conf;
	arc4random_buf(frontend->rate_limit.secret,
	    sizeof(frontend->rate_limit.secret));
	frontend->tcp =
	    client_tcp_new(conf, &frontend->stats, &frontend->now_us);
	/* Untouched pages use no memory, and this table fills slowly. */
	entries = calloc(replay_sets * REPLAY_WAYS, sizeof(*entries));
	replay_init(&frontend->replay, replay_sets, entries, shared);
	frontend->silences =
	    calloc(conf->nclients, sizeof(*frontend->silences));
	return frontend->tcp != NULL && entries != NULL &&
	       frontend->silences != NULL &&
	       slot_init(&frontend->slots, conf) &&
	       init_verifier(&frontend->verifier, conf);
}

void
frontend_free(struct frontend *frontend)
{
	struct hmac **hmacs = frontend->verifier.hmacs;
	size_t i;

	for (i = 0; hmacs != NULL && i < frontend->conf->nclients; i++)
		hmac_free(hmacs[i]);
	free(hmacs);
	free(frontend->replay.local);
	free(frontend->silences);
	client_tcp_free(frontend->tcp);
	slot_free(&frontend->slots);
}

void
frontend_set_time(struct frontend *frontend, uint64_t now_us, uint64_t now_s)
{
	frontend->now_us = now_us;
	frontend->now_s = frontend->verifier.now_s = now_s;
}

bool
frontend_receive_udp(struct frontend *frontend, int fd)
{
	struct slot *slot = frontend->slots.spare;
	struct dgram_peer peer;
	ssize_t len = dgram_receive(fd, slot->data, DNS_MSG_MAX, &peer);

	/* No datagram, or an ICMP error for an earlier response. */
	if (len == -1)
		return false;
	frontend->stats.worker.count[STAT_RECEIVED_UDP]++;
	slot->origin = (struct request_origin){
	    .fd = fd, .from = peer.remote, .to = peer.local};
	slot_store(slot, slot->data, (size_t)len);
	return true;
}

void
frontend_send_udp(struct frontend *frontend, const struct request_origin *to,
    const uint8_t *wire, size_t len)
{
	struct dgram_peer peer = {.remote = to->from, .local = to->to};

	if (!dgram_send(to->fd, wire, len, &peer))
		frontend->stats.worker.count[STAT_SEND_FAILED]++;
}
