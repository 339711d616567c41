/* SPDX-License-Identifier: ISC */
#include "worker/update/name_table.h"

#include <stdlib.h>

#include "lib/base/share.h"

/* Name entries besides those per update: enough for ten maximal messages. */
#define NAMES_EXTRA 49152
#define NAMES_PER_UPDATE 4

bool
name_table_init(struct name_table *table, const struct conf *conf)
{
	size_t nnames =
	    NAMES_EXTRA + NAMES_PER_UPDATE * (size_t)conf->max_inflight_updates;

	table->conf = conf;
	arc4random_buf(table->order.key, sizeof(table->order.key));
	table->order.capacity = nnames;
	table->key_entries =
	    calloc(conf->nclients, sizeof(*table->key_entries));
	table->order.entries = calloc(nnames, sizeof(*table->order.entries));
	if (table->key_entries == NULL || table->order.entries == NULL)
		return false;
	if (conf->sync_zones.count == 0)
		return true;
	table->names = calloc(nnames, sizeof(*table->names));
	table->stamps = calloc(nnames, conf->ntargets * sizeof(*table->stamps));
	return table->names != NULL && table->stamps != NULL;
}

void
name_table_free(struct name_table *table)
{
	free(table->order.entries);
	free(table->key_entries);
	free(table->names);
	free(table->stamps);
}

/* If there are several keys, reserves an entry of the table of names for each
 * record. Returns false if the key's share is used up. */
static bool
reserve_entries(struct name_table *table, struct update *update)
{
	size_t wanted = update_count_records(&update->req->msg);

	/* Do not limit a sole key, which has no other key to starve. */
	if (!conf_has_competing_keys(table->conf))
		return true;
	if (!share_allows(table->key_entries[update->key], wanted,
		table->order.capacity - table->entries))
		return false;
	update->nentries = wanted;
	table->key_entries[update->key] += wanted;
	table->entries += wanted;
	return true;
}

enum counter
name_table_add(struct name_table *table, struct update *update)
{
	const struct msg *msg = &update->req->msg;
	struct rd reader = rd_range(update->req->data, msg->prereq_start,
	    msg->additional_start);
	struct rr rr;

	if (!reserve_entries(table, update))
		return STAT_INFLIGHT_LIMIT;
	while (!rd_at_end(&reader)) {
		enum msg_section section =
		    reader.pos < msg->update_start ? MSG_PREREQ : MSG_UPDATE;
		const struct order_entry *head = update->names, *entry;
		bool is_new_name;
		size_t i;

		rr_read(&reader, &rr);
		entry = order_enqueue(&table->order, update, &rr.owner,
		    &update->names);
		if (entry == NULL)
			return STAT_INFLIGHT_LIMIT;
		if (update->zone == NULL)
			continue;
		i = (size_t)(entry - table->order.entries);
		is_new_name = update->names != head;
		if (is_new_name &&
		    !txn_add_name(&update->txn, &table->names[i], &rr.owner,
			&table->stamps[i * table->conf->ntargets]))
			return STAT_CRYPTO_ERROR;
		txn_add_record(&update->txn, &table->names[i], section, &rr);
	}
	return STAT_NO_CAUSE;
}

struct update *
name_table_find_original(const struct update *update)
{
	const struct order_entry *name, *previous;
	struct update *original = NULL;

	for (name = update->names; name != NULL; name = name->next) {
		previous = order_previous(name);
		if (previous == NULL)
			return NULL;
		/*
		 * Require the same predecessor at all names. Suppose that a
		 * client adds two names, deletes one, and adds both again. If
		 * the third update were a retry, the deletion would stand.
		 * Test: test_update_of_any_name_in_between_prevents_coalescing.
		 */
		if (original != NULL && previous->update != original)
			return NULL;
		original = previous->update;
	}
	/* A decided update would never wake its retry. */
	if (original == NULL || original->state == UPDATE_DECIDED)
		return NULL;
	/*
	 * Require the same host. Suppose that two hosts with one key create the
	 * same name: both would learn that they own it.
	 * Test: test_same_update_of_another_sender_gets_its_own_result.
	 */
	if (!addr_same_host(update->from, original->from))
		return NULL;
	return request_is_repetition(update->req, original->req) ? original
								 : NULL;
}

void
name_table_remove(struct name_table *table, const struct update *update)
{
	order_dequeue(&table->order, update->names);
	table->key_entries[update->key] -= update->nentries;
	table->entries -= update->nentries;
}
