/* SPDX-License-Identifier: ISC */
/* Tells Kea's keys from the other ordinary keys (lib/conf/conf.h). No I/O. */
#ifndef MUXCTL_MODEL_KEA_KEY_H
#define MUXCTL_MODEL_KEA_KEY_H

#include "lib/conf/conf.h"

/* How well a key fits Kea's updates, from worst to best. */
enum kea_key_fit {
	KEY_UNFIT, /* it cannot update a DHCID */
	KEY_GENERAL, /* it has the default types */
	KEY_FOR_LEASES /* it has leases_only, or lists the type DHCID */
};

/* Returns whether "types" and "static_only" let a key update a type that is
 * among the default ones, as those of a lease are (ddns-mux.conf(5)). */
bool kea_key_allows_type(const struct conf_client *key, uint16_t type);
/* Returns how well a key fits, whatever its "zones" and "names". */
enum kea_key_fit kea_key_fit(const struct conf_client *key);
/* Returns the best fit of any key for a zone, or for any zone if that is NULL.
 */
enum kea_key_fit kea_key_best_fit(const struct conf *conf,
    const struct name *zone);
/*
 * Iterates over the keys that have the best fit for a zone, and whose "names"
 * allow an owner in it, unless that is NULL. Returns the first if last is NULL,
 * and NULL at the end.
 */
const struct conf_client *kea_key_next(const struct conf *conf,
    const struct name *zone, const struct name *owner,
    const struct conf_client *last);
/* Returns the key with the best fit for any zone, or NULL if there are several.
 */
const struct conf_client *kea_key_find_sole(const struct conf *conf);

#endif
