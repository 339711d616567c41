/* SPDX-License-Identifier: ISC */
#include "stray.h"

#include "support.h"
#include "daemon.h"

/* A mux ignores connections that are closed more often. */
#define FREQUENT_CLOSING_US (30 * SECOND)

/* The times of the last events at one name. 0 is never. */
static struct events {
	uint64_t changed_us; /* by anything, on any target */
	uint64_t written_us; /* by a mux */
	uint64_t edited_us[SERVERS];
	uint64_t equal_us[DAEMONS]; /* the start of a pass that found it so */
	/* The same for all names of its group in a summary. */
	uint64_t group_equal_us[DAEMONS];
	/* When a mux last changed the records that a summary has of it. */
	uint64_t summary_written_us[SERVERS];
	bool was_known; /* see is_known(), before its last edit */
	bool was_stray; /* it was ever edited elsewhere than on the source */
	/* The one target whose records must stay, or NULL. */
	const struct server *protected;
} events[ZONES][NAMES];

static struct damage {
	uint64_t any_us;
	uint64_t running_us[SERVERS]; /* without a restart of the server */
} damages[ZONES];

void
stray_reset(void)
{
	memset(events, 0, sizeof(events));
	memset(damages, 0, sizeof(damages));
}

static bool
is_equal(unsigned zone, unsigned name)
{
	const struct server *s;

	SERVERS_FOREACH (s, zone) {
		if (!zone_nodes_eq(&s->zones[zone].nodes[name],
			&servers[0].zones[zone].nodes[name]))
			return false;
	}
	return true;
}

/* Returns when a mux began its last pass, if that has compared all targets and
 * left nothing to repair. Otherwise returns 0. */
static uint64_t
find_complete_pass(const struct daemon *d, unsigned zone)
{
	uint64_t pass_us = daemon_status(d, zone, 0)->pass_us;
	const struct server *s;

	SERVERS_FOREACH (s, zone) {
		const struct sync_status *status;

		if (!daemon_has_target(d, s->index))
			return 0;
		status = daemon_status(d, zone, s->index);
		if (status->pass_us != pass_us ||
		    (status->state != SYNC_IN_SYNC &&
			status->state != SYNC_CONFLICT))
			return 0;
	}
	return pass_us;
}

/* Returns true if two names have one digest in a summary. */
static bool
share_group(unsigned zone, unsigned one, unsigned other)
{
	return zone_name(zone, STAMPS + one)->data[1] ==
	       zone_name(zone, STAMPS + other)->data[1];
}

/* Returns true if a mux's pass has found all names of a group equal. */
static bool
is_group_equal(unsigned daemon, unsigned zone, unsigned name, uint64_t pass_us)
{
	unsigned other;

	for (other = 0; other < NAMES; other++) {
		if (share_group(zone, name, other) &&
		    events[zone][other].equal_us[daemon] != pass_us)
			return false;
	}
	return true;
}

static void
note_pass(const struct daemon *d, unsigned zone)
{
	uint64_t pass_us = find_complete_pass(d, zone);
	unsigned name;

	for (name = 0; name < NAMES; name++) {
		struct events *at = &events[zone][name];

		if (pass_us > at->changed_us &&
		    pass_us > at->equal_us[d->index] && is_equal(zone, name))
			at->equal_us[d->index] = pass_us;
	}
	for (name = 0; name < NAMES; name++) {
		uint64_t *since_us =
		    &events[zone][name].group_equal_us[d->index];

		if (pass_us > *since_us &&
		    is_group_equal(d->index, zone, name, pass_us))
			*since_us = pass_us;
	}
}

void
stray_note_passes(void)
{
	unsigned i, zone;

	for (i = 0; i < world.ndaemons; i++) {
		for (zone = 0; zone < world.nzones; zone++) {
			if (zone != PLAIN_ZONE)
				note_pass(&daemons[i], zone);
		}
	}
}

/* Returns the targets that have a DHCID record at a name. */
static target_set
find_leased(unsigned zone, unsigned name)
{
	target_set leased = TARGETS_EMPTY;
	const struct server *s;

	SERVERS_FOREACH (s, zone) {
		if (s->zones[zone].nodes[name].rrsets[RRSET_DHCID].values != 0)
			targets_add(&leased, s->index);
	}
	return leased;
}

/* Returns true if each mux has found a name equal since it last changed. */
static bool
is_known(const struct events *at)
{
	unsigned i;

	for (i = 0; i < world.ndaemons; i++) {
		if (at->equal_us[i] <= at->changed_us)
			return false;
	}
	return true;
}

/* A write or damage ends the promise for a name (L6). */
static void
note_change(unsigned zone, unsigned name)
{
	events[zone][name].changed_us = clock_now.now_us;
	events[zone][name].protected = NULL;
}

void
stray_note_edit(const struct history *h, const struct server *s,
    const struct server *source)
{
	struct events *at = &events[h->zone][h->name];
	bool is_stray =
	    source != NULL && s != source && history_data(h, s).values != 0;
	/* With a third target, an edit of the source can get a version while
	 * the stray record cannot be read. */
	bool may_overtake = s != at->protected && world.nservers > 2;

	/* An edit can have several RRsets. */
	if (at->changed_us != clock_now.now_us)
		at->was_known = is_known(at);
	if (may_overtake)
		at->protected = NULL;
	if (is_stray && at->was_known && !world_has(FAULT_SOURCE))
		at->protected = s;
	if (!targets_is_empty(find_leased(h->zone, h->name)))
		at->protected = NULL;
	at->changed_us = at->edited_us[s->index] = clock_now.now_us;
	at->was_stray |= s != source;
}

void
stray_note_damage(const struct server *s, unsigned zone)
{
	unsigned name;

	damages[zone].any_us = clock_now.now_us;
	if (s->is_running)
		damages[zone].running_us[s->index] = clock_now.now_us;
	for (name = 0; name < NAMES; name++)
		note_change(zone, name);
}

void
stray_note_decision(unsigned zone, unsigned name)
{
	note_change(zone, name);
}

/* Returns true if new lacks a record of a target that no other has. */
static bool
deletes_own_record(const struct server *s, unsigned zone, unsigned name,
    const struct zone_node *new)
{
	const struct server *other;
	const struct history *h;

	TYPES_FOREACH (h, zone, name) {
		unsigned own = history_data(h, s).values;

		SERVERS_FOREACH (other, zone) {
			if (other != s)
				own &= ~(unsigned)history_data(h, other).values;
		}
		if ((own & ~(unsigned)new->rrsets[h->rrset].values) != 0)
			return true;
	}
	return false;
}

/* Returns true if a write has a client's update, or purges the stamp. */
static bool
is_update_or_purge(const struct zone_node *old, const struct zone_node *new)
{
	uint64_t newest = zone_newest(new);

	return new->stamp.len == 0 ||
	       (newest > zone_newest(old) && newest % 2 == 0);
}

/* Returns true if a summary has the same records of both nodes. */
static bool
have_same_summary(const struct zone_node *a, const struct zone_node *b)
{
	static const struct zone_node none;

	if (a->rrsets[RRSET_DHCID].values != 0)
		a = &none;
	if (b->rrsets[RRSET_DHCID].values != 0)
		b = &none;
	return memcmp(a->rrsets, b->rrsets, sizeof(a->rrsets)) == 0;
}

void
stray_check_write(const struct server *s, unsigned zone, unsigned name,
    const struct zone_node *new)
{
	struct events *at = &events[zone][name];
	const struct server *protected = at->protected;
	bool is_excuse = is_update_or_purge(&s->zones[zone].nodes[name], new);

	note_change(zone, name);
	at->written_us = clock_now.now_us;
	if (!have_same_summary(&s->zones[zone].nodes[name], new))
		at->summary_written_us[s->index] = clock_now.now_us;
	/* An edit version, or its repair, excuses nothing. */
	if (is_excuse || protected == NULL)
		return;
	at->protected = protected;
	if (s == protected && deletes_own_record(s, zone, name, new))
		fail("a stray record is deleted: %c%u on target %u", 'a' + zone,
		    name, s->index);
}

static bool
is_edited_since(const struct events *at, uint64_t since_us)
{
	size_t i;

	for (i = 0; i < SERVERS; i++) {
		if (at->edited_us[i] > since_us)
			return true;
	}
	return false;
}

/* Returns true if a target's copy of a name has changed since a time, or if two
 * other copies have, which can renew the summary without it. */
static bool
may_differ_from_summary(const struct events *at, const struct server *s,
    uint64_t since_us)
{
	target_set changed = TARGETS_EMPTY;
	size_t i;

	for (i = 0; i < SERVERS; i++) {
		if (at->summary_written_us[i] > since_us ||
		    at->edited_us[i] > since_us)
			targets_add(&changed, i);
	}
	return targets_contain(changed, s->index) || targets_count(changed) > 1;
}

/* Returns true if a mux may have no digest that shows a target's copy of a name
 * to be unchanged: it has lost its baseline, and the summary does not match. */
static bool
lacks_digest(const struct daemon *d, const struct server *s, unsigned zone,
    unsigned name)
{
	uint64_t since_us = events[zone][name].group_equal_us[d->index];
	unsigned other;

	if (d->changed_us <= events[zone][name].equal_us[d->index])
		return false;
	for (other = 0; other < NAMES; other++) {
		if (share_group(zone, name, other) &&
		    may_differ_from_summary(&events[zone][other], s, since_us))
			return true;
	}
	return since_us == 0 || d->forgot_us > since_us ||
	       damages[zone].any_us > since_us;
}

/* Returns true if a mux may have lost a connection to its source. */
static bool
was_source_interrupted(const struct daemon *d, unsigned zone, uint64_t since_us)
{
	const struct server *s;

	SERVERS_FOREACH (s, zone) {
		if (daemon_names(d, s->index, zone) &&
		    !fault_is_steady(d->index, s->index, since_us))
			return true;
	}
	return d->changed_us > since_us;
}

/* Returns true if a mux has written a name, and the baseline then cannot show
 * which side was edited. */
static bool
is_change_ambiguous(const struct daemon *d, const struct server *s,
    unsigned zone, unsigned name)
{
	uint64_t equal_us = events[zone][name].equal_us[d->index];
	bool is_purged = s->zones[zone].nodes[name].stamp.len == 0;

	return events[zone][name].written_us > equal_us &&
	       (is_purged || damages[zone].any_us > equal_us ||
		   was_source_interrupted(d, zone, equal_us));
}

/* Returns true if a target has missed a write of a name. */
static bool
is_behind(const struct server *s, unsigned zone, unsigned name)
{
	const struct history *h;

	TYPES_FOREACH (h, zone, name) {
		if (history_is_behind(h, s))
			return true;
	}
	return false;
}

/* Returns true if a mux lacks the evidence that a target's records of a name
 * may be removed (L13). */
static bool
lacks_evidence(const struct daemon *d, const struct server *s, unsigned zone,
    unsigned name)
{
	const struct events *at = &events[zone][name];
	uint64_t equal_us = at->equal_us[d->index];
	bool is_edited = is_edited_since(at, equal_us);

	if (!daemon_names(d, s->index, zone))
		return is_edited && (lacks_digest(d, s, zone, name) ||
					is_change_ambiguous(d, s, zone, name));
	/* The source has missed a lease. */
	return !targets_is_empty(find_leased(zone, name)) &&
	       is_behind(s, zone, name) && lacks_digest(d, s, zone, name);
}

/* Returns true if a mux has a source, and that has no right to edit. */
static bool
lacks_right(const struct daemon *d, unsigned zone)
{
	const struct server *s;

	SERVERS_FOREACH (s, zone) {
		if (daemon_names(d, s->index, zone))
			return !s->zones[zone].has_right;
	}
	return false;
}

/* Judges a pin on a source that is a joining copy. */
static enum verdict
judge_old_source(const struct server *s, unsigned zone)
{
	/* A zone file has been loaded into the running source. */
	if (damages[zone].running_us[s->index] != 0)
		return LIMIT_NO_VERSION;
	/* Its restart may have looked like the end of an idle connection. */
	return s->idle_us < FREQUENT_CLOSING_US ? LIMIT_NEEDLESS_PIN
						: VERDICT_BROKEN;
}

enum verdict
stray_judge_pin(unsigned daemon, const struct server *s, unsigned zone,
    unsigned name)
{
	const struct events *at = &events[zone][name];
	uint64_t equal_us = at->equal_us[daemon];
	bool is_source = daemon_names(&daemons[daemon], s->index, zone);
	bool is_damaged = damages[zone].any_us > equal_us;
	target_set leased = find_leased(zone, name);

	/* A pinned copy would not follow its lease. */
	if (targets_contain(leased, s->index))
		return VERDICT_BROKEN;
	if (!server_is_current(s, zone))
		return is_source ? judge_old_source(s, zone) : VERDICT_BROKEN;
	if (at->edited_us[s->index] > equal_us &&
	    (!is_source || !targets_is_empty(leased)))
		return VERDICT_KEPT;
	/* Without the right, an edit is a conflict anyway. */
	if (lacks_right(&daemons[daemon], zone) &&
	    is_edited_since(at, equal_us))
		return VERDICT_KEPT;
	/* A restore can bring back what an edit on that target had deleted. */
	if (is_damaged && at->was_stray)
		return VERDICT_KEPT;
	if (lacks_evidence(&daemons[daemon], s, zone, name))
		return LIMIT_NEEDLESS_PIN;
	return is_damaged ? LIMIT_NO_VERSION : VERDICT_BROKEN;
}
