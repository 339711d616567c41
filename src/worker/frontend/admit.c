/* SPDX-License-Identifier: ISC */
#include "worker/frontend/admit.h"

#include "worker/frontend/respond.h"

bool
admit_update(
    struct frontend *fe, struct slot *s, bool is_closed, uint32_t disabled)
{
	static const enum counter causes[] = {
	    [REPLAY_NEW] = STAT_ACCEPTED,
	    [REPLAY_RESEND] = STAT_RETRANSMISSION,
	    [REPLAY_IGNORE] = STAT_DUPLICATE,
	    [REPLAY_WRONG_SOURCE] = STAT_REPLAY_DETECTED,
	    [REPLAY_TOO_OLD] = STAT_OUTSIDE_REPLAY_WINDOW,
	};
	struct response cached = {.sign = RESPONSE_SIGNED, .has_zone = true};
	struct request *req = &s->req;
	uint32_t key = (uint32_t)(req->client - fe->conf->clients);
	const struct replay_entry *first;
	enum counter cause;

	/* Check these before replay_check() records the update, so that the
	 * client can retry it. */
	if (is_closed || !slot_is_available(&fe->slots, fe->conf, key))
		cause = STAT_INFLIGHT_LIMIT;
	else if ((req->targets & ~disabled) == 0)
		cause = STAT_TARGETS_DISABLED;
	else
		cause = causes[replay_check(
		    &fe->replay, req, &s->origin.from, fe->now_s, &first)];
	if (cause == STAT_RETRANSMISSION) {
		/* Signing with the original time reproduces the original
		 * response. */
		cached.rcode = (enum rcode)first->rcode;
		respond_finish(fe, s, cause, &cached, first->ended_s);
		return false;
	}
	if (cause == STAT_DUPLICATE) {
		/* The response to the original goes to the same socket. */
		respond_drop(fe, s, cause);
		return false;
	}
	if (cause != STAT_ACCEPTED) {
		respond_fail(fe, s, cause);
		return false;
	}
	req->id = ++fe->last_id;
	worker_stats_count_accepted(&fe->stats, s);
	slot_claim_spare(&fe->slots, SLOT_WAITING, key);
	s->start_us = fe->now_us;
	return true;
}
