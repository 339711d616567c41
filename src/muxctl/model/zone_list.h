/* SPDX-License-Identifier: ISC */
/* The zones for which a command works. No I/O. */
#ifndef MUXCTL_MODEL_ZONE_LIST_H
#define MUXCTL_MODEL_ZONE_LIST_H

#include "lib/dns/name.h"

/* Distinct lowercase names. Unlike a struct zone_set, it keeps the order in
 * which the operator has given them. */
struct zone_list {
	struct name *names;
	size_t count;
};

#endif
