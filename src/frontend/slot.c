/* SPDX-License-Identifier: ISC */
#include "frontend/slot.h"

#include <stdlib.h>
#include <string.h>

#include "dns/dns.h"

static bool
is_update(enum slot_state state)
{
	return state >= SLOT_WAITING;
}

/* The only place where a state changes. */
void
slot_set_state(struct slots *slots, struct slot *s, enum slot_state to)
{
	TAILQ_REMOVE(&slots->list[s->state], s, link);
	slots->in_state[s->state]--;
	slots->of_key[s->key] -= is_update(s->state);
	s->state = to;
	slots->of_key[s->key] += is_update(to);
	slots->in_state[to]++;
	/* The last one released comes first: its memory is in the cache. */
	if (to == SLOT_UNUSED)
		TAILQ_INSERT_HEAD(&slots->list[to], s, link);
	else
		TAILQ_INSERT_TAIL(&slots->list[to], s, link);
}

static void
take_spare(struct slots *slots)
{
	slots->spare = TAILQ_FIRST(&slots->list[SLOT_UNUSED]);
	slot_set_state(slots, slots->spare, SLOT_SPARE);
}

bool
slot_init(struct slots *slots, const struct conf *conf)
{
	size_t i, n = conf->updates_in_hand + SLOT_QUESTIONS + 1;

	for (i = 0; i < SLOT_STATES; i++)
		TAILQ_INIT(&slots->list[i]);
	slots->all = calloc(n, sizeof(*slots->all));
	/* Memory that is not touched costs nothing: most updates are short. */
	slots->octets = malloc(n * (DNS_MSG_OCTETS_MAX + 1));
	slots->of_key = calloc(conf->nclients, sizeof(*slots->of_key));
	if (slots->all == NULL || slots->octets == NULL ||
	    slots->of_key == NULL)
		return false;
	slots->count = n;
	for (i = 0; i < n; i++) {
		struct slot *s = &slots->all[i];

		s->index = (uint32_t)i;
		s->octets = slots->octets + i * (DNS_MSG_OCTETS_MAX + 1);
		TAILQ_INSERT_TAIL(&slots->list[SLOT_UNUSED], s, link);
	}
	slots->in_state[SLOT_UNUSED] = n;
	take_spare(slots);
	return true;
}

void
slot_free(struct slots *slots)
{
	free(slots->octets);
	free(slots->all);
	free(slots->of_key);
	slots->octets = NULL;
	slots->of_key = NULL;
	slots->all = NULL;
}

bool
slot_has_room(const struct slots *slots, const struct conf *conf, uint32_t key)
{
	return slot_in_hand(slots) < conf->updates_in_hand &&
	       (conf->nclients == 1 ||
		   slots->of_key[key] < conf->updates_in_hand / 2);
}

void
slot_put(struct slot *s, const uint8_t *octets, size_t len)
{
	memcpy(s->octets, octets, len);
	s->msg.octets = s->octets;
	s->msg.len = len;
	s->msg.is_tcp = s->reply_to.client != NULL;
	/* A message that is dropped unread has no key in the log. */
	s->msg.has_tsig = false;
	s->msg.id = 0;
	s->msg.client = NULL;
}

void
slot_keep_spare(struct slots *slots, enum slot_state state, uint32_t key)
{
	slots->spare->key = key;
	slot_set_state(slots, slots->spare, state);
	take_spare(slots);
}

size_t
slot_waiting(const struct slots *slots)
{
	return slots->in_state[SLOT_WAITING] + slots->in_state[SLOT_RELAYED];
}

size_t
slot_in_hand(const struct slots *slots)
{
	return slot_waiting(slots) + slots->in_state[SLOT_ANSWERED];
}
