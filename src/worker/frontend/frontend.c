/* SPDX-License-Identifier: ISC */
#include "worker/frontend/frontend.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/net/dgram.h"

static bool
create_hmacs(struct frontend *fe)
{
	size_t i;

	fe->hmacs = calloc(fe->conf->nclients, sizeof(*fe->hmacs));
	if (fe->hmacs == NULL)
		return false;
	for (i = 0; i < fe->conf->nclients; i++) {
		const struct conf_tsig *key = &fe->conf->clients[i].tsig;

		fe->hmacs[i] =
		    hmac_new(key->alg->hash, key->secret, key->secret_len);
		if (fe->hmacs[i] == NULL) {
			log_error("incoming_tsig: libcrypto cannot provide %s; "
				  "choose another algorithm",
			    key->alg->text);
			errno = ENOTSUP;
			return false;
		}
	}
	fe->verifier = (struct verifier){.conf = fe->conf, .hmacs = fe->hmacs};
	return true;
}

bool
frontend_init(struct frontend *fe, const struct conf *conf, size_t replay_sets,
    struct replay_shared *shared)
{
	struct replay_entry *entries;

	fe->conf = conf;
	arc4random_buf(fe->rate_limit.secret, sizeof(fe->rate_limit.secret));
	fe->tcp = client_tcp_new(conf, &fe->stats, &fe->now_us);
	/* Untouched pages use no memory, and this table fills slowly. */
	entries = calloc(replay_sets * REPLAY_WAYS, sizeof(*entries));
	replay_init(&fe->replay, replay_sets, entries, shared);
	return fe->tcp != NULL && entries != NULL &&
	       slot_init(&fe->slots, conf) && create_hmacs(fe);
}

void
frontend_free(struct frontend *fe)
{
	size_t i;

	for (i = 0; fe->hmacs != NULL && i < fe->conf->nclients; i++)
		hmac_free(fe->hmacs[i]);
	free(fe->hmacs);
	free(fe->replay.local);
	client_tcp_free(fe->tcp);
	slot_free(&fe->slots);
}

void
frontend_set_time(struct frontend *fe, uint64_t now_us, uint64_t now_s)
{
	fe->now_us = now_us;
	fe->now_s = fe->verifier.now_s = now_s;
}

int
frontend_receive_udp(struct frontend *fe, int fd)
{
	static const struct request unparsed = {.is_tcp = false};
	struct slot *s = fe->slots.spare;
	struct dgram_peer peer;
	ssize_t len = dgram_receive(fd, s->data, DNS_MSG_MAX, &peer);

	/* No datagram, or an ICMP error for an earlier response. */
	if (len == -1)
		return -1;
	fe->stats.worker.count[STAT_RECEIVED_UDP]++;
	/* The client has timed out and may have retried elsewhere. Applying the
	 * update now could undo a later change. */
	if (peer.waited_us >= (uint64_t)fe->conf->client_deadline_ms * 1000) {
		worker_stats_count(
		    &fe->stats, STAT_STALE_REQUEST, &peer.remote, &unparsed);
		return 0;
	}
	s->origin = (struct request_origin){
	    .fd = fd, .from = peer.remote, .to = peer.local};
	slot_store(s, s->data, (size_t)len);
	return 1;
}

void
frontend_send_udp(struct frontend *fe, const struct request_origin *to,
    const uint8_t *wire, size_t len)
{
	struct dgram_peer peer = {.remote = to->from, .local = to->to};

	if (!dgram_send(to->fd, wire, len, &peer))
		fe->stats.worker.count[STAT_SEND_FAILED]++;
}
