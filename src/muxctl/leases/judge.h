/* SPDX-License-Identifier: ISC */
/*
 * The rules that compare DNS with the leases (doc/design/ARCHITECTURE.md 8).
 * No I/O.
 */
#ifndef MUXCTL_LEASES_JUDGE_H
#define MUXCTL_LEASES_JUDGE_H

#include "lib/conf/conf.h"
#include "muxctl/leases/finding.h"
#include "muxctl/leases/snapshot.h"

/* One comparison. Its arrays are from malloc(), or NULL. */
struct judge {
	/* The input. */
	const struct conf *conf;
	struct zone_set zones; /* that were transferred; at least one */
	target_set enabled;
	bool is_forced; /* a repair deletes unleased records too */
	struct snapshot snapshot; /* sorted */
	struct lease_config config;
	struct lease_list leases; /* sorted */

	/* The results of judge_all(). */
	struct finding_list found; /* sorted */
	/* The leases that want a record, by name, and then the newest first. */
	const struct lease **by_name;
	size_t nleases;
	size_t nunjudged; /* A, AAAA and PTR records beside a DHCID record */
	bool has_failed; /* memory or libcrypto; sticky */
};

/*
 * Judges the records, and marks those that are obsolete. Then judges the leases
 * as if those records were deleted. The results are invalid if has_failed.
 */
void judge_all(struct judge *judge);
/*
 * Judges the sole A, AAAA or PTR record beside a DHCID record by the leases of
 * its address, of which there may be none. Ignores record->reason. Returns
 * REASON_UNKNOWN if has_failed. Call it only after judge_all().
 */
enum finding_reason judge_record(struct judge *judge,
    const struct finding *record, struct lease_list leases);
/* Frees all arrays of a comparison, including those of its input. */
void judge_free(struct judge *judge);

#endif
