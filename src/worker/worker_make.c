/* SPDX-License-Identifier: ISC */
/* What a worker consists of, from its start to its end. */
#include "worker/worker.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "os/sandbox.h"
#include "worker/dispatch.h"

static bool
make_hmacs(struct worker *w)
{
	size_t i;

	w->hmacs = calloc(w->conf->nclients, sizeof(*w->hmacs));
	if (w->hmacs == NULL)
		return false;
	for (i = 0; i < w->conf->nclients; i++) {
		const struct conf_tsig *key = &w->conf->clients[i].tsig;

		w->hmacs[i] =
		    hmac_new(key->alg->hash, key->secret, key->secret_len);
		if (w->hmacs[i] == NULL) {
			log_error("no %s from libcrypto", key->alg->text);
			errno = ENOTSUP;
			return false;
		}
	}
	w->verifier = (struct verifier){.conf = w->conf, .hmacs = w->hmacs};
	return true;
}

static bool
make_targets(struct worker *w)
{
	struct target_setup setup = {.conf = w->conf,
	    .max_in_hand =
		ASKER_IN_FLIGHT_MAX + updater_requests(w->conf) + PROBER_MAX,
	    .worker_bell = &w->bell,
	    .id_prefix = w->id_prefix};
	size_t i;

	for (i = 0; i < w->conf->ntargets; i++) {
		setup.index = i;
		w->targets[i] = target_new(&setup);
		if (w->targets[i] == NULL)
			return false;
	}
	return true;
}

/* Jobs are numbered: the slots of queries, the updater's, then the prober's. */
static bool
make_updater(struct worker *w)
{
	struct updater_setup setup = {.conf = w->conf,
	    .targets = w->targets,
	    .first_slot = (uint32_t)w->slots.count,
	    .respond = dispatch_respond,
	    .release = dispatch_release,
	    .arg = w};

	w->prober.conf = w->conf;
	w->prober.targets = w->targets;
	w->prober.first_slot =
	    setup.first_slot + (uint32_t)updater_requests(w->conf);
	setup.sync = w->sync = sync_new(w->conf, w->setup->index,
	    w->setup->sync_status, w->setup->sync_cache);
	return w->sync != NULL && (w->updater = updater_new(&setup)) != NULL;
}

struct worker *
worker_new(const struct worker_setup *setup)
{
	const struct conf *conf = setup->conf;
	struct worker *w = calloc(1, sizeof(*w));
	struct replay_entry *seen;

	if (w == NULL) {
		log_error("no memory");
		return NULL;
	}
	w->setup = setup;
	w->conf = conf;
	arc4random_buf(w->refusals.secret, sizeof(w->refusals.secret));
	snprintf(w->id_prefix, sizeof(w->id_prefix), "%u.%zu.",
	    setup->generation, setup->index);
	w->bell.fds[0] = w->bell.fds[1] = -1;
	listen_share_all(
	    setup->listen, setup->index, conf->workers, &w->listen);
	w->pfds = calloc(WORKER_PFDS + w->listen.count + conf->tcp_clients,
	    sizeof(*w->pfds));
	w->udp = client_udp_new(
	    &w->stats, (uint64_t)conf->client_deadline_ms * 1000);
	w->tcp = client_tcp_new(conf, &w->stats, &w->now_us);
	w->carriers = carriers_new(conf);
	w->relay = relay_new(setup->relays, setup->index);
	/* Memory that is not touched costs nothing, and this fills slowly. */
	seen = calloc(setup->replay_sets * REPLAY_WAYS, sizeof(*seen));
	replay_init(&w->replay, setup->replay_sets, seen, setup->seen);
	if (w->pfds == NULL || w->udp == NULL || w->tcp == NULL ||
	    w->carriers == NULL || w->relay == NULL || seen == NULL ||
	    !slot_init(&w->slots, conf) ||
	    !worker_stats_init(&w->stats, conf, w->targets, &w->prober,
		&w->now_us, setup->stats_fd) ||
	    !bell_init(&w->bell) || !make_hmacs(w) || !make_targets(w) ||
	    !make_updater(w)) {
		log_error("cannot start: %s", strerror(errno));
		worker_free(w);
		return NULL;
	}
	return w;
}

void
worker_free(struct worker *w)
{
	size_t i;

	if (w == NULL)
		return;
	for (i = 0; i < w->conf->ntargets; i++) {
		if (w->targets[i] != NULL)
			target_stop(w->targets[i]);
		target_free(w->targets[i]);
	}
	/* No update is forwarded from here on: the next workers may serve. */
	if (w->setup->stats_fd != -1)
		close(w->setup->stats_fd);
	if (w->carriers != NULL)
		carriers_stop(w->carriers);
	carriers_free(w->carriers);
	sync_free(w->sync);
	updater_free(w->updater);
	for (i = 0; w->hmacs != NULL && i < w->conf->nclients; i++)
		hmac_free(w->hmacs[i]);
	free(w->hmacs);
	free(w->replay.own);
	free(w->pfds);
	free(w->relay);
	client_tcp_free(w->tcp);
	client_udp_free(w->udp);
	worker_stats_free(&w->stats);
	slot_free(&w->slots);
	bell_free(&w->bell);
	free(w);
}

bool
worker_start(struct worker *w)
{
	struct sandbox_fd fds[3 + (LISTENERS_MAX + 1) * CONF_WORKERS_MAX] = {
	    {w->setup->stats_fd, USE_WRITE}, {w->setup->lines_fd, USE_PACKETS},
	    {w->setup->msg_fd, USE_READ}};
	struct sandbox_worker sandbox = {
	    w->conf, worker_descriptors(w->conf), fds, 3};
	size_t i;

	for (i = 0; i < w->listen.count; i++)
		fds[sandbox.nfds++] = (struct sandbox_fd){w->listen.fds[i].fd,
		    w->listen.fds[i].is_tcp ? USE_TCP : USE_UDP};
	for (i = 0; i < w->conf->workers; i++)
		fds[sandbox.nfds++] = (struct sandbox_fd){
		    w->setup->relays->fds[i][i != w->setup->index],
		    USE_PACKETS};
	if (!sandbox_worker_early(&sandbox))
		return false;
	for (i = 0; i < w->conf->ntargets; i++) {
		if (!target_start(w->targets[i])) {
			log_error("no thread: %s", strerror(errno));
			return false;
		}
	}
	if (!sync_start(w->sync) || !carriers_start(w->carriers)) {
		log_error("no thread: %s", strerror(errno));
		return false;
	}
	return sandbox_worker(&sandbox);
}

/* Standard ones, pipes and bells; those of a target: a bell, a UDP socket and
 * two connections; those of a transfer: a bell and two connections; a few for
 * the C library. After a reload with fewer workers all sockets of a listener
 * may be one worker's. */
size_t
worker_descriptors(const struct conf *conf)
{
	return 20 + 4 * CARRIERS + conf->workers +
	       conf->nlisten_udp * CONF_WORKERS_MAX + conf->nlisten_tcp +
	       6 * conf->ntargets + conf->tcp_clients;
}
