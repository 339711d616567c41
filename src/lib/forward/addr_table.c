/* SPDX-License-Identifier: ISC */
#include "lib/forward/addr_table.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

struct addr_table {
	pthread_mutex_t lock;
	struct addr addrs[CONF_TARGETS_MAX];
};

struct addr_table *
addr_table_new(const struct conf *conf)
{
	struct addr_table *table = calloc(1, sizeof(*table));
	size_t i;
	int error;

	if (table == NULL)
		return NULL;
	error = pthread_mutex_init(&table->lock, NULL);
	if (error != 0) {
		free(table);
		errno = error;
		return NULL;
	}
	for (i = 0; i < conf->ntargets; i++)
		table->addrs[i] = conf->targets[i].addr;
	return table;
}

void
addr_table_free(struct addr_table *table)
{
	if (table == NULL)
		return;
	(void)pthread_mutex_destroy(&table->lock);
	free(table);
}

struct addr
addr_table_get(struct addr_table *table, size_t target)
{
	struct addr addr;

	(void)pthread_mutex_lock(&table->lock);
	addr = table->addrs[target];
	(void)pthread_mutex_unlock(&table->lock);
	return addr;
}

bool
addr_table_set(struct addr_table *table, size_t target, const struct addr *addr)
{
	bool has_changed;

	(void)pthread_mutex_lock(&table->lock);
	has_changed = !addr_eq(&table->addrs[target], addr);
	table->addrs[target] = *addr;
	(void)pthread_mutex_unlock(&table->lock);
	return has_changed;
}
