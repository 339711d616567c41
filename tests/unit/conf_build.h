/* SPDX-License-Identifier: ISC */
/*
 * Builds configurations for the unit tests, the fuzzers and the simulator. Each
 * setting starts with its default from conf_table.c. Allocates nothing.
 */
#ifndef UNIT_CONF_BUILD_H
#define UNIT_CONF_BUILD_H

#include "lib/conf/conf_internal.h"

/* Resets a group of size bytes to its defaults. The strings are read-only. */
static inline void
conf_build_group(const struct conf_table *table, void *group, size_t size)
{
	size_t i;

	memset(group, 0, size);
	for (i = 0; i < table->nsettings; i++) {
		const struct conf_setting *setting = &table->settings[i];
		void *field = (char *)group + setting->offset;

		if (setting->type == CONF_STRING && setting->def_text != NULL)
			memcpy(field, &setting->def_text, sizeof(char *));
		else if (setting->type == CONF_BOOL)
			*(bool *)field = setting->def != 0;
		else if (setting->def != 0)
			*(unsigned *)field = setting->def;
	}
}

/* Resets conf, its clients, and all targets, so that ntargets may be raised
 * later. Names, addresses and TSIG keys are left empty. */
static inline void
conf_build(struct conf *conf, size_t ntargets, struct conf_client *clients,
    size_t nclients)
{
	size_t i;

	conf_build_group(&conf_table_top, conf, sizeof(*conf));
	for (i = 0; i < CONF_TARGETS_MAX; i++)
		conf_build_group(&conf_table_target, &conf->targets[i],
		    sizeof(conf->targets[i]));
	for (i = 0; i < nclients; i++)
		conf_build_group(&conf_table_client, &clients[i],
		    sizeof(clients[i]));
	conf->ntargets = ntargets;
	conf->clients = clients;
	conf->nclients = nclients;
}

#endif
