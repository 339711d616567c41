/* SPDX-License-Identifier: ISC */
#include "worker/pass/pass_internal.h"

#include "lib/base/siphash.h"
#include "sync/io/repair.h"

void
pass_marker_check_progress(struct run *run, size_t t)
{
	const uint64_t key[2] = {0, 0};
	const struct marker *marker = &run->diff.markers[t];
	const uint64_t fields[] = {marker->lineage, marker->synced,
	    marker->purged, marker->nonce, marker->has_edit_right};

	run->samples[t] = siphash(key, (const uint8_t *)fields, sizeof(fields));
	/*
	 * The previous pass replaced this very marker, and it is still there.
	 * BIND, for example, ignores a TXT record beside a CNAME, and responds
	 * with NOERROR. Unless the target fails, every pass starts over, no
	 * other target is repaired, and the status gives no reason.
	 * Test: test_marker_that_a_server_ignores_stops_no_other_repair.
	 */
	if (run->samples[t] == run->pass->memory->samples[t])
		session_fail(run->session, t,
		    "the bookkeeping record at _ddns-mux does not change when "
		    "it is updated; see the server's log");
}

bool
pass_marker_write(struct run *run, size_t t, const struct marker *new)
{
	bool ok = repair_marker(run->session, t, &run->diff.markers[t], new);
	bool is_source = t == run->plan.edit_source;

	/*
	 * We remove the right to edit, and another mux grants it again before
	 * our next transfer. If we waited for a transfer without the flag, the
	 * two would undo each other's marker without end.
	 * Test: test_right_that_another_mux_has_granted_again_is_kept.
	 */
	if (ok && is_source && !new->has_edit_right)
		edit_note_revoked(run->plan.edits);
	/*
	 * The server refuses the marker, and the operator then grants the
	 * permission. If the refused write were noted, the first successful one
	 * would fail the target for a marker that "does not change".
	 * Test: test_marker_that_was_refused_is_not_stuck.
	 */
	if (targets_contain(run->session->targets, t))
		pass_marker_check_progress(run, t);
	return ok && targets_contain(run->session->targets, t);
}
