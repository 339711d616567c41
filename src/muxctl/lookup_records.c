/* SPDX-License-Identifier: ISC */
#include "muxctl/lookup_records.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>

#include "lib/dns/rdata.h"
#include "lib/dns/text.h"
#include "muxctl/leases/array.h"

#define MS_PER_S 1000
#define DHCPD_TXT_DIGITS 34

/* Many servers do not return all types for ANY (RFC 8482). */
static const uint16_t types[] = {
    TYPE_A, TYPE_AAAA, TYPE_CNAME, TYPE_PTR, TYPE_TXT, TYPE_DHCID};
/* A server may refuse these, and yet be authoritative. */
static const uint16_t other_types[] = {TYPE_MX, TYPE_SRV, TYPE_SSHFP, TYPE_TLSA,
    TYPE_CAA, TYPE_HTTPS, TYPE_NAPTR, TYPE_HINFO, TYPE_DNAME};

static void
free_lines(struct record_lines *set)
{
	while (set->count > 0)
		free(set->lines[--set->count]);
	free(set->lines);
	set->lines = NULL;
}

/* Appends a copy of a line. Returns false if out of memory. */
static bool
add_line(struct record_lines *set, const char *line)
{
	char **grown = array_grow(set->lines, set->count, sizeof(*grown));

	if (grown == NULL)
		return false;
	set->lines = grown;
	grown[set->count] = strdup(line);
	if (grown[set->count] == NULL)
		return false;
	set->count++;
	return true;
}

/* Returns a record as a line of struct record_lines, in a static buffer. */
static const char *
format_line(const struct rr *rr)
{
	static char text[RR_TEXT_MAX];
	static uint8_t canonical[DNS_MSG_MAX];
	char type[TYPE_TEXT_MAX];
	struct sbuf line;
	struct wr writer;
	struct rd rdata;

	/* Not every server preserves the case of a name (RFC 4343 4). */
	wr_init(&writer, canonical, sizeof(canonical));
	rdata_write_canonical(&writer, rr->type, rr->rdata);
	rd_init(&rdata, canonical, writer.pos);
	sbuf_init(&line, text, sizeof(text));
	sbuf_addf(&line, "%u %s ", (unsigned)rr->ttl,
	    type_text(rr->type, type));
	rdata_add_text(&line, rr->type, rdata);
	return text;
}

uint16_t
lookup_records_line_type(const char *line)
{
	char text[TYPE_TEXT_MAX];
	uint16_t type = 0;
	bool is_valid =
	    sscanf(line, "%*s %9s", text) == 1 && type_from_text(text, &type);

	assert(is_valid);
	return is_valid ? type : 0;
}

bool
lookup_records_have_type(const struct record_lines *set, uint16_t type)
{
	size_t i;

	for (i = 0; i < set->count; i++) {
		if (lookup_records_line_type(set->lines[i]) == type)
			return true;
	}
	return false;
}

/* Returns whether a TXT record identifies a client of ISC dhcpd. In its update
 * style "interim", that is a type and an MD5 digest in hexadecimal. */
static bool
is_dhcpd_txt(struct rd rdata)
{
	size_t i;

	if (rd_u8(&rdata) != DHCPD_TXT_DIGITS)
		return false;
	for (i = 0; i < DHCPD_TXT_DIGITS; i++) {
		if (!isxdigit(rd_u8(&rdata)))
			return false;
	}
	return rd_at_end(&rdata);
}

/* Returns false if out of memory. */
static bool
add_address(struct lookup_records *records, const struct addr *address)
{
	struct addr *grown =
	    array_grow(records->addresses, records->naddresses, sizeof(*grown));

	if (grown == NULL)
		return false;
	records->addresses = grown;
	records->addresses[records->naddresses++] = *address;
	return true;
}

/* Returns false if out of memory. */
static bool
add_fact(struct lookup_records *records, struct rr *rr)
{
	struct addr address;

	records->last_type = rr->type;
	if (rr->type == TYPE_TXT)
		records->has_dhcpd_txt |= is_dhcpd_txt(rr->rdata);
	else if (rr->type == TYPE_DHCID)
		records->dhcid_type = rd_u16(&rr->rdata);
	else if (rr->type == TYPE_PTR)
		name_read(&rr->rdata, &records->ptr);
	else if (rr->type == TYPE_CNAME)
		name_read(&rr->rdata, &records->cname);
	else if (rdata_read_address(rr->type, rr->rdata, &address))
		return add_address(records, &address);
	return true;
}

/* Adds the answers in the session's last response that have this owner and type
 * to set, and to facts unless that is NULL. Returns false after an error. */
static bool
add_answers(struct session *session, size_t target, const struct name *owner,
    uint16_t type, struct record_lines *set, struct lookup_records *facts)
{
	bool is_opaque = *rdata_layout(type) == '\0';
	struct msg msg;
	struct rr rr;
	struct rd reader;

	(void)msg_parse(session->response, session->response_len, &msg);
	rd_init(&reader, session->response, msg.authority_start);
	reader.pos = msg.answer_start;
	while (!rd_at_end(&reader)) {
		rr_read(&reader, &rr);
		if (!rd_ok(&reader))
			break;
		if (rr.type != type || !name_eq(&rr.owner, owner))
			continue;
		/* Opaque RDATA can be shown even if it is malformed. */
		if (!is_opaque && !rdata_is_well_formed(type, rr.rdata))
			continue;
		if (!add_line(set, format_line(&rr)) ||
		    (facts != NULL && !add_fact(facts, &rr))) {
			session_fail(session, target, "out of memory");
			return false;
		}
	}
	return true;
}

static int
compare_lines(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Reads a target's records. Returns false if it is not authoritative. */
static bool
query_types(struct session *session, size_t target, const struct name *owner,
    struct record_lines *set, struct lookup_records *facts)
{
	struct rr rr;
	size_t i;

	for (i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		if (session_query(session, target, owner, types[i], &rr) ==
			MSG_ANSWER_FAILED ||
		    !add_answers(session, target, owner, types[i], set, facts))
			return false;
	}
	for (i = 0; i < sizeof(other_types) / sizeof(other_types[0]); i++) {
		if (session_query(session, target, owner, other_types[i],
			&rr) == MSG_ANSWER_FOUND &&
		    !add_answers(session, target, owner, other_types[i], set,
			facts))
			return false;
	}
	array_sort(set->lines, set->count, sizeof(set->lines[0]),
	    compare_lines);
	return true;
}

static bool
lines_equal(const struct record_lines *a, const struct record_lines *b)
{
	size_t i;

	for (i = 0; i < a->count && i < b->count; i++) {
		if (strcmp(a->lines[i], b->lines[i]) != 0)
			return false;
	}
	return a->count == b->count;
}

/* Returns whether a target has the same records at a random child of the name
 * that starts at this offset in records->name. */
static bool
is_repeated_below(struct session *session, size_t target,
    const struct lookup_records *records, size_t offset)
{
	struct record_lines child_set = {.count = 0};
	struct name child;
	char label[sizeof("01234567")];
	struct wr writer;
	bool is_repeated;

	snprintf(label, sizeof(label), "%08x", (unsigned)arc4random());
	wr_init(&writer, child.data, sizeof(child.data));
	wr_u8(&writer, sizeof(label) - 1);
	wr_bytes(&writer, label, sizeof(label) - 1);
	wr_bytes(&writer, records->name.data + offset,
	    records->name.len - offset);
	child.len = (uint8_t)writer.pos;
	is_repeated = wr_ok(&writer) &&
		      query_types(session, target, &child, &child_set, NULL) &&
		      lines_equal(&child_set, &records->targets[target]);
	free_lines(&child_set);
	return is_repeated;
}

/* Returns whether a wildcard supplies a target's records. It then also applies
 * beside the name, and below it, which a name that exists would prevent (RFC
 * 4592 2.2.1). */
static bool
is_from_wildcard(struct session *session, size_t target,
    const struct lookup_records *records)
{
	size_t parent = 1u + records->name.data[0];

	return !name_is_root(&records->name) &&
	       is_repeated_below(session, target, records, parent) &&
	       is_repeated_below(session, target, records, 0);
}

/* Returns the version of the last change in a stamp, or 0. A repair also writes
 * versions from the marker, which are not times of a change. */
static uint64_t
find_change(const struct stamp *stamp, const struct marker *marker)
{
	uint64_t version = version_newest(stamp);

	if (version <= version_after(marker->purged) ||
	    version == version_after(marker->synced))
		return 0;
	return version;
}

static bool
has_line(const struct record_lines *set, char *const *line)
{
	return set->count > 0 && bsearch(line, set->lines, set->count,
				     sizeof(*line), compare_lines) != NULL;
}

/* The bookkeeping records of a name on each target. */
struct bookkeeping {
	struct marker markers[CONF_TARGETS_MAX];
	struct stamp stamps[CONF_TARGETS_MAX];
	target_set editing; /* have the right to edit */
};

/* Returns the targets with the highest version of a type (doc/design/SYNC.md 2,
 * rule 1). There are none among unrelated copies. */
static target_set
find_newest(const struct bookkeeping *books, target_set targets, uint16_t type)
{
	target_set newest = TARGETS_EMPTY;
	uint64_t highest = VERSION_NONE;
	struct marker top;
	size_t t;

	if (!marker_max(books->markers, targets, &top))
		return TARGETS_EMPTY;
	TARGETS_FOREACH (t, targets) {
		struct stamp held = version_held(&books->stamps[t],
		    books->markers[t].synced, top.purged);
		uint64_t version = version_of(&held, type);

		if (version > highest)
			newest = TARGETS_EMPTY;
		highest = version_max(highest, version);
		if (version == highest)
			targets_add(&newest, t);
	}
	return newest;
}

/* Returns the targets that have a record. */
static target_set
find_having(const struct lookup_records *records, char *const *line)
{
	target_set having = TARGETS_EMPTY;
	size_t t;

	TARGETS_FOREACH (t, records->having) {
		if (has_line(&records->targets[t], line))
			targets_add(&having, t);
	}
	return having;
}

/* Judges a record that only some of the targets have. The newest targets have
 * the highest version of its type. */
static struct lookup_difference
judge_record(const struct bookkeeping *books, uint16_t type, target_set having,
    target_set newest)
{
	bool is_edit = targets_overlap(newest, having) &&
		       !targets_contain_all(having, newest);
	struct lookup_difference found = {.type = type, .is_edit = is_edit};

	found.winner =
	    targets_first(is_edit ? newest & books->editing : newest);
	found.holder = targets_first(is_edit ? newest & having : having);
	if (found.winner == TARGET_NONE)
		found.fate = FATE_CONFLICT;
	else if (targets_contain(having, found.winner))
		found.fate = FATE_COPIED;
	else
		found.fate = is_edit ? FATE_EDITED_AWAY : FATE_OUTDATED;
	return found;
}

/* Notes what becomes of a record. Returns false if out of memory. */
static bool
add_difference(struct lookup_records *records, const char *line,
    struct lookup_difference found)
{
	if (found.fate > records->difference.fate)
		records->difference = found;
	if (!found.is_edit || found.fate == FATE_CONFLICT ||
	    !targets_is_empty(records->pinned) || records->is_leased)
		return true;
	return add_line(found.fate == FATE_COPIED ? &records->added
						  : &records->removed,
	    line);
}

/* Judges the records that a target is the first to have. Returns false if out
 * of memory. */
static bool
find_differences(struct lookup_records *records,
    const struct bookkeeping *books, size_t target)
{
	const struct record_lines *set = &records->targets[target];
	size_t i;

	for (i = 0; i < set->count; i++) {
		target_set having = find_having(records, &set->lines[i]);
		uint16_t type = lookup_records_line_type(set->lines[i]);
		target_set newest;

		if (having == records->authoritative ||
		    targets_first(having) != target)
			continue;
		newest = find_newest(books, records->authoritative, type);
		records->stale_source |=
		    targets_without(books->editing, newest);
		if (!add_difference(records, set->lines[i],
			judge_record(books, type, having, newest)))
			return false;
	}
	return true;
}

static void
query_bookkeeping(struct session *session, struct lookup_records *records)
{
	struct bookkeeping books = {.editing = TARGETS_EMPTY};
	uint64_t version = 0;
	size_t t;

	session->zone =
	    zone_set_find(&session->conf->sync_zones, &records->name);
	if (session->zone == NULL)
		return;
	TARGETS_FOREACH (t, records->authoritative) {
		struct marker *marker = &books.markers[t];
		struct stamp *stamp = &books.stamps[t];

		if (!session_query_marker(session, t, marker)) {
			*marker = (struct marker){.lineage = 0};
			continue;
		}
		if (!session_query_stamp(session, t, &records->name, stamp))
			stamp->count = 0;
		if (version_is_pin(stamp))
			targets_add(&records->pinned, t);
		if (marker->has_edit_right)
			targets_add(&books.editing, t);
		version = version_max(version, find_change(stamp, marker));
	}
	records->is_edited = version_is_edit(version);
	if (!records->is_edited)
		records->changed_s =
		    (version >> VERSION_RANDOM_BITS) / MS_PER_S;
	TARGETS_FOREACH (t,
	    find_newest(&books, records->authoritative, TYPE_DHCID))
		records->is_leased |=
		    lookup_records_have_type(&records->targets[t], TYPE_DHCID);
	TARGETS_FOREACH (t, records->having) {
		if (!find_differences(records, &books, t))
			session_fail(session, t, "out of memory");
	}
}

void
lookup_records_query(struct session *session, struct lookup_records *records)
{
	size_t t;

	records->dhcid_type = PROBLEM_NO_DHCID;
	TARGETS_FOREACH (t, conf_zone_targets(session->conf, &records->name)) {
		struct record_lines *set = &records->targets[t];
		bool is_authoritative = query_types(session, t, &records->name,
		    set, targets_is_empty(records->having) ? records : NULL);

		if (is_authoritative)
			targets_add(&records->authoritative, t);
		if (!is_authoritative ||
		    (set->count > 0 && is_from_wildcard(session, t, records)))
			free_lines(set);
		if (set->count > 0)
			targets_add(&records->having, t);
		if (targets_is_empty(records->having)) {
			records->naddresses = records->ptr.len =
			    records->cname.len = 0;
			records->has_dhcpd_txt = false;
			records->dhcid_type = PROBLEM_NO_DHCID;
		}
	}
	assert(targets_contain_all(records->authoritative, records->having));
	query_bookkeeping(session, records);
}

void
lookup_records_free(struct lookup_records *records)
{
	size_t t;

	for (t = 0; t < CONF_TARGETS_MAX; t++)
		free_lines(&records->targets[t]);
	free_lines(&records->removed);
	free_lines(&records->added);
	free(records->addresses);
	memset(records, 0, sizeof(*records));
}

bool
lookup_records_are_equal(const struct lookup_records *records)
{
	size_t t, first = targets_first(records->authoritative);

	TARGETS_FOREACH (t, records->authoritative) {
		if (!lines_equal(&records->targets[t],
			&records->targets[first]))
			return false;
	}
	return true;
}

bool
lookup_records_have_address(const struct lookup_records *records,
    const struct addr *address)
{
	size_t i;

	for (i = 0; i < records->naddresses; i++) {
		if (addr_cmp(&records->addresses[i], address) == 0)
			return true;
	}
	return false;
}

bool
lookup_records_have_ptr(const struct lookup_records *records,
    const struct name *name)
{
	char text[NAME_TEXT_MAX], wanted[sizeof(" PTR ") + NAME_TEXT_MAX];
	size_t t, i;

	snprintf(wanted, sizeof(wanted), " PTR %s", name_text(name, text));
	TARGETS_FOREACH (t, records->having) {
		const struct record_lines *set = &records->targets[t];

		for (i = 0; i < set->count; i++) {
			size_t ttl_len = strcspn(set->lines[i], " ");

			if (strcmp(set->lines[i] + ttl_len, wanted) == 0)
				return true;
		}
	}
	return false;
}
