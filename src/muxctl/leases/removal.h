/* SPDX-License-Identifier: ISC */
/* Deletes obsolete records through the daemon, as Kea would. Threads: one. */
#ifndef MUXCTL_LEASES_REMOVAL_H
#define MUXCTL_LEASES_REMOVAL_H

#include "muxctl/leases/survey.h"

/*
 * Deletes the obsolete records of the last survey (RFC 4703 5.5). If the daemon
 * does not accept a deletion, prints an error and continues. Returns false,
 * after an error, if a DHCP server fails or memory runs out.
 */
bool removal_run(struct survey *survey);

#endif
