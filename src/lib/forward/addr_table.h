/* SPDX-License-Identifier: ISC */
/*
 * The current address of each target. It differs from the configuration for a
 * target with a host name, and can then change at run time.
 * Ownership: a worker, or ddns-muxctl. Threads: any.
 */
#ifndef LIB_FORWARD_ADDR_TABLE_H
#define LIB_FORWARD_ADDR_TABLE_H

#include "lib/conf/conf.h"

/* The current address of each target, protected by a lock. */
struct addr_table;

/* Creates a table of the configured addresses. Returns NULL and sets errno on
 * failure. */
struct addr_table *addr_table_new(const struct conf *conf);
/* Frees the table, which may be NULL. */
void addr_table_free(struct addr_table *table);
/* Returns the address of a target, which is AF_UNSPEC if it has none. */
struct addr addr_table_get(struct addr_table *table, size_t target);
/* Sets the address of a target. Returns whether it has changed. */
bool addr_table_set(struct addr_table *table, size_t target,
    const struct addr *addr);

#endif
