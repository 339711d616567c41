/* SPDX-License-Identifier: ISC */
#include "worker/frontend/silence.h"

/* A write that ends this soon after a failure may have preceded it. */
#define IN_FLIGHT_US 1000000

static struct silence_zone *
find_zone(struct silence *silence, uint32_t checksum)
{
	size_t i;

	for (i = 0; i < silence->nzones; i++) {
		if (silence->zones[i].first.zone == checksum)
			return &silence->zones[i];
	}
	return NULL;
}

static void
remove_expired(struct silence *silence, uint64_t now_us)
{
	size_t i, nkept = 0;

	for (i = 0; i < silence->nzones; i++) {
		if (now_us < silence->zones[i].expiry_us)
			silence->zones[nkept++] = silence->zones[i];
	}
	silence->nzones = nkept;
}

void
silence_note_failure(struct silence *silence,
    const struct silence_update *update, uint64_t now_us, uint64_t expiry_us)
{
	struct silence_zone *failing;
	bool has_written, may_all_writes_fail;

	remove_expired(silence, now_us);
	failing = find_zone(silence, update->zone);
	if (failing == NULL && silence->nzones == SILENCE_ZONES_MAX)
		return;
	if (failing == NULL) {
		failing = &silence->zones[silence->nzones++];
		*failing = (struct silence_zone){
		    .first = *update, .first_failure_us = now_us};
	}
	failing->expiry_us = expiry_us;
	has_written =
	    silence->written_us >= failing->first_failure_us + IN_FLIGHT_US;
	may_all_writes_fail = update->fault == SILENCE_FAULT_WRITE &&
			      silence->working.has_plain && !has_written;
	failing->is_server_suspect =
	    update->fault == SILENCE_FAULT_TIMEOUT || may_all_writes_fail;
	if (failing->is_server_suspect)
		failing->suspicion_end_us = now_us + SILENCE_ZONE_US;
}

void
silence_note_success(struct silence *silence,
    const struct silence_update *update, uint64_t now_us)
{
	struct silence_zone *failing = find_zone(silence, update->zone);

	if (update->is_creation)
		silence->written_us = now_us;
	if (failing != NULL)
		*failing = silence->zones[--silence->nzones];
}

void
silence_note_report(struct silence *silence,
    const struct silence_report *report, uint64_t now_us)
{
	bool is_only_zone_failing;

	remove_expired(silence, now_us);
	/* A zone can pass its checks and fail updates, as on a full disk. */
	is_only_zone_failing = report->nworking == 1 &&
			       find_zone(silence, report->checksum) != NULL;
	if (report->nworking == 0 || is_only_zone_failing) {
		silence->has_had_outage = true;
		silence->outage_us = now_us;
	}
	silence->report_us = now_us;
	silence->working = *report;
}

bool
silence_has_ended(struct silence *silence, const struct name *zone,
    uint64_t now_us)
{
	const struct silence_zone *failing =
	    find_zone(silence, name_checksum(zone));
	/* Count only up to the last report: an outage may have begun since. */
	uint64_t known_us = silence->report_us;
	bool is_outage_recent =
	    silence->has_had_outage &&
	    known_us < silence->outage_us + SILENCE_OUTAGE_US;
	bool is_server_suspect, may_affect_all;

	if (failing == NULL || now_us >= failing->expiry_us)
		return false;
	is_server_suspect =
	    failing->is_server_suspect || known_us < failing->suspicion_end_us;
	may_affect_all =
	    is_server_suspect && targets_contain_all(failing->first.targets,
				     silence->working.targets);
	if (!is_outage_recent && !may_affect_all)
		return known_us >= failing->first_failure_us + SILENCE_ZONE_US;
	return known_us >= failing->first_failure_us + SILENCE_OUTAGE_US &&
	       known_us >= silence->outage_us + SILENCE_ZONE_US;
}
