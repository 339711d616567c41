/* SPDX-License-Identifier: ISC */
/*
 * Decides when the failed UDP updates of a zone get SERVFAIL instead of silence
 * ("unconfirmed" in ddns-mux.conf(5)). Silence makes Kea retry through an
 * outage. But Kea works on only 32 leases at a time, so its retries for one
 * broken zone would starve the others.
 *
 * Silence ends for a zone that has failed for SILENCE_ZONE_US while another
 * zone of the same key works. Failures are known from the results of updates,
 * so that no cause is missed. Working zones are known from the parent's
 * reports, because a starved client sends no update that could succeed.
 *
 * No I/O. Times are those of mono_us(). Threads: no locking.
 */
#ifndef WORKER_FRONTEND_SILENCE_H
#define WORKER_FRONTEND_SILENCE_H

#include "lib/conf/targets.h"
#include "lib/dns/name.h"

#define SILENCE_ZONE_US UINT64_C(6000000)
/*
 * Replaces SILENCE_ZONE_US while the servers of all zones may be at fault, and
 * for this long after a total outage, from which the zones may return one by
 * one. Kea retries for a little longer.
 */
#define SILENCE_OUTAGE_US UINT64_C(55000000)
#define SILENCE_ZONES_MAX 256 /* per key; further zones stay silent */

/* The zones that a key can update, by the health checks of all workers. */
struct silence_report {
	uint32_t key; /* index into conf->clients */
	uint32_t nworking;
	uint32_t checksum; /* name_checksum() of one of them, if there is any */
	target_set targets; /* that can confirm an update of any of them */
	bool has_plain; /* one of them is not synced, and gets no write test */
};

/* How an update has failed. The last two may be faults of a whole server that
 * the checks of its other zones do not show. */
enum silence_fault {
	SILENCE_FAULT_OTHER,
	SILENCE_FAULT_TIMEOUT, /* as with a slow database */
	SILENCE_FAULT_WRITE /* as with a full disk */
};

/* A UDP update that has ended. */
struct silence_update {
	uint32_t zone; /* name_checksum() */
	target_set targets; /* of its zone */
	bool is_creation; /* of a name, so that a success proves a write */
	enum silence_fault fault; /* if it has failed */
};

/* A zone whose recent updates have all failed. */
struct silence_zone {
	struct silence_update first; /* that has failed */
	uint64_t first_failure_us;
	uint64_t expiry_us; /* unless another update fails before then */
	bool is_server_suspect; /* the last failure may concern all of its zones
				 */
	uint64_t suspicion_end_us; /* until when such a failure still counts */
};

/* The state of one key. Zeroed before use. */
struct silence {
	bool has_had_outage;
	uint64_t outage_us; /* the last report of a total outage */
	uint64_t report_us; /* the last report of any kind */
	struct silence_report working; /* that report */
	uint64_t written_us; /* when an update last created a name */
	size_t nzones;
	struct silence_zone zones[SILENCE_ZONES_MAX];
};

/* Notes that an update has failed. Its zone counts as failing until expiry_us,
 * which must allow for the failure of the client's retry. */
void silence_note_failure(struct silence *silence,
    const struct silence_update *update, uint64_t now_us, uint64_t expiry_us);
/* Notes that an update has been applied. */
void silence_note_success(struct silence *silence,
    const struct silence_update *update, uint64_t now_us);
/* Notes the parent's report on the key. Without reports, no silence ends. */
void silence_note_report(struct silence *silence,
    const struct silence_report *report, uint64_t now_us);
/* Returns whether a new update of a zone is to get SERVFAIL if it fails. */
bool silence_has_ended(struct silence *silence, const struct name *zone,
    uint64_t now_us);

#endif
