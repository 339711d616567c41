/* SPDX-License-Identifier: ISC */
/*
 * Makes Kea send the missing leases again, without overflowing the socket or
 * the queue of kea-dhcp-ddns. They cannot be read, but are served in order. A
 * lease that appears in DNS thus shows that those before it have left them.
 * Threads: one.
 */
#ifndef MUXCTL_LEASES_RESEND_H
#define MUXCTL_LEASES_RESEND_H

#include "muxctl/leases/survey.h"

/*
 * Sends each missing lease of the last survey at most once, and waits until a
 * survey finds them in DNS, or none has appeared for ten seconds. Returns
 * false, after an error, if a survey or a DHCP server fails, or memory runs
 * out.
 */
bool resend_run(struct survey *survey);

#endif
