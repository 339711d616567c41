/* SPDX-License-Identifier: ISC */
/* The parameters of one run, which sim.c derives from the seed. */
#ifndef SIM_WORLD_H
#define SIM_WORLD_H

#include "lib/conf/conf.h"
#include "fault.h"
#include "zone.h"

#define DAEMONS 2
#define SERVERS 4
#define EDITED_ZONE 0 /* the only one that is edited by hand */
#define PLAIN_ZONE 1 /* the others are in sync_zones */

#define SECOND UINT64_C(1000000)
#define UPDATE_LIMIT_US (11 * SECOND) /* in a mux, queued or in flight */
#define WALL_START_MS UINT64_C(1700000000000)
/* KEEP (settings.h) must exceed the TSIG fudge plus the clock skew. */
#define KEEP_US (SYNC_KEEP_MS * UINT64_C(1000))
#define FUDGE_S (SYNC_KEEP_MS / 2000)
#define SKEW_MAX_MS 5000
#define AHEAD_MAX_MS (7 * SYNC_KEEP_MS)

struct world {
	struct conf conf;
	bool is_ordinary; /* see fault.h */
	bool has_majority; /* see CLASS_MAJORITY */
	bool takes_turns; /* one mux at a time updates a name */
	bool loses_summaries; /* together with the power */
	uint64_t faults; /* a bit for each enum fault */
	enum zone_flavour flavour;
	unsigned ndaemons, nservers, nzones;
	unsigned nhosts; /* that clients use */
	bool has_aliases, has_many_types; /* in the clients' updates */
	unsigned skew_ms[DAEMONS]; /* how far each clock is ahead */
	/* The same for FAULT_CLOCK. It affects versions, but not TSIG, so that
	 * a mux can write its wrong time to every target. */
	unsigned ahead_ms[DAEMONS];
};

extern struct world world;

static inline bool
world_has(enum fault fault)
{
	return (world.faults >> fault & 1) != 0;
}

/* Converts a version to the time scale of traces. */
static inline double
world_version_s(uint64_t version)
{
	if (version == 0)
		return 0;
	return (double)(int64_t)(version - (WALL_START_MS << 22)) / (1 << 22) /
	       1000;
}

#endif
