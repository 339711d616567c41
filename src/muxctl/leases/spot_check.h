/* SPDX-License-Identifier: ISC */
/*
 * Queries the targets about one missing lease. A long repair thus needs no
 * survey for each window of leases (doc/design/ARCHITECTURE.md 8).
 * Threads: one. Errors: not printed; the next survey finds them.
 */
#ifndef MUXCTL_LEASES_SPOT_CHECK_H
#define MUXCTL_LEASES_SPOT_CHECK_H

#include "muxctl/leases/survey.h"

/* Returns MSG_ANSWER_FOUND if all targets now have the record that a finding of
 * the last survey has as missing, and MSG_ANSWER_FAILED if a query fails. */
enum msg_answer spot_check_find(struct survey *survey,
    const struct finding *missing);
/* Returns whether the update of a missing lease would still replace no record
 * that the last survey has not seen. Returns false if a query fails. */
bool spot_check_is_as_surveyed(struct survey *survey,
    const struct lease *lease);

#endif
