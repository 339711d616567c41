/* SPDX-License-Identifier: ISC */
#include "worker/frontend/admit.h"

#include "lib/request/lease_guard.h"
#include "worker/frontend/respond.h"

bool
admit_update(struct frontend *frontend, struct slot *slot, bool is_closed,
    target_set disabled)
{
	static const enum counter causes[] = {
	    [REPLAY_NEW] = STAT_NO_CAUSE,
	    [REPLAY_RESEND] = STAT_RETRANSMISSION,
	    [REPLAY_IGNORE] = STAT_DUPLICATE,
	    [REPLAY_WRONG_SOURCE] = STAT_REPLAY_DETECTED,
	    [REPLAY_TOO_OLD] = STAT_OUTSIDE_REPLAY_WINDOW,
	};
	struct response response = {.sign = RESPONSE_SIGNED, .has_zone = true};
	struct request *req = &slot->req;
	uint32_t key = (uint32_t)(req->client - frontend->conf->clients);
	const struct replay_entry *first;
	enum counter cause;

	if (req->client->static_only &&
	    !lease_guard_add(req, slot->data, frontend->guard_scratch)) {
		response.rcode = RCODE_REFUSED;
		respond_finish(frontend, slot, STAT_STATIC_TOO_LARGE, &response,
		    frontend->now_s);
		return false;
	}
	req->is_zone_failing =
	    !req->is_tcp && silence_has_ended(&frontend->silences[key],
				&req->msg.zone, frontend->now_us);
	/* Check these before replay_check() records the update, so that the
	 * client can retry it. */
	if (is_closed ||
	    !slot_is_available(&frontend->slots, frontend->conf, key))
		cause = STAT_INFLIGHT_LIMIT;
	else if (targets_contain_all(disabled, req->targets))
		cause = STAT_TARGETS_DISABLED;
	else
		cause = causes[replay_check(&frontend->replay, req,
		    &slot->origin.from, frontend->now_s, &first)];
	if (cause == STAT_RETRANSMISSION) {
		/* Signing with the original time reproduces the original
		 * response. */
		response.rcode = (enum rcode)first->rcode;
		respond_finish(frontend, slot, cause, &response,
		    first->ended_s);
		return false;
	}
	if (cause == STAT_DUPLICATE) {
		/* The response to the original goes to the same socket. */
		respond_drop(frontend, slot, cause);
		return false;
	}
	if (cause != STAT_NO_CAUSE) {
		respond_fail(frontend, slot, cause);
		return false;
	}
	req->id = ++frontend->last_id;
	slot_claim_spare(&frontend->slots, SLOT_WAITING, key);
	slot->start_us = frontend->now_us;
	return true;
}
