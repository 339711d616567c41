/* SPDX-License-Identifier: ISC */
#include "lib/forward/group.h"

#include <assert.h>
#include <string.h>

#include "lib/dns/builder.h"

/* Reads the next record of a message that the daemon has built. Returns false
 * after the last. */
static bool
next_record(struct rd *reader, struct rr *rr)
{
	if (rd_at_end(reader))
		return false;
	rr_read(reader, rr);
	assert(rd_ok(reader));
	return true;
}

void
group_mark_write(struct request *write)
{
	struct rd reader = msg_records(write->data, &write->msg, MSG_PREREQ);
	struct rr guard;

	rr_read(&reader, &guard);
	assert(rd_ok(&reader));
	write->guard_end = reader.pos;
	write->is_groupable = write->msg.counts[MSG_UPDATE] > 0;
}

static bool
has_same_guard(const struct request *one, const struct request *other)
{
	size_t start = one->msg.prereq_start;

	return one->guard_end == other->guard_end &&
	       memcmp(one->data + start, other->data + start,
		   one->guard_end - start) == 0;
}

bool
group_is_compatible(const struct request *one, const struct request *other)
{
	if (!one->is_groupable || !other->is_groupable)
		return false;
	if (one->msg.flags != other->msg.flags ||
	    one->msg.zone_type != other->msg.zone_type ||
	    !name_eq(&one->msg.zone, &other->msg.zone))
		return false;
	if (DNS_OPCODE(one->msg.flags) == OPCODE_QUERY)
		return true;
	/* Keep keys apart, so that the refusals of one delay no other. */
	if (one->client != other->client)
		return false;
	return has_same_guard(one, other);
}

void
group_measure(const struct request *write, struct group_size *size)
{
	struct rd reader = msg_records(write->data, &write->msg, MSG_UPDATE);
	struct rr rr;

	while (next_record(&reader, &rr))
		size->records[update_classify(&rr)]++;
}

void
group_init(struct group *group, const struct group_limit *limit)
{
	group->limit = limit;
	group->nmembers = 0;
	group->nowners = 0;
	group->size = (struct group_size){{0}};
}

/* Returns whether a name is at, above or below a name of a member. */
static bool
is_related(const struct group *group, const struct name *name)
{
	size_t i;

	for (i = 0; i < group->nowners; i++) {
		if (name_is_subdomain(name, &group->owners[i]) ||
		    name_is_subdomain(&group->owners[i], name))
			return true;
	}
	return false;
}

/* Returns whether the write has the same result in the group as alone. */
static bool
is_independent(const struct group *group, const struct request *write)
{
	struct rd reader = rd_range(write->data, write->guard_end, write->len);
	struct rr rr;

	while (next_record(&reader, &rr)) {
		/*
		 * Keep related names apart, including those below a delegation
		 * or DNAME. Suppose that two writes claim one name. All
		 * prerequisites are tested first (RFC 2136 3.2), so both would
		 * succeed.
		 * Test: test_members_are_independent, "same name".
		 * Test: test_members_are_independent, "below".
		 */
		if (is_related(group, &rr.owner))
			return false;
		/*
		 * Send an MX record alone. BIND checks that its mail server has
		 * an address, which a later member might add.
		 */
		if (rr.type == TYPE_MX)
			return false;
	}
	return true;
}

bool
group_add(struct group *group, const struct request *write)
{
	struct rd reader = rd_range(write->data, write->guard_end, write->len);
	struct group_size size = group->size;
	struct rr rr;

	assert(group->nmembers == 0 ||
	       group_is_compatible(group->members[0], write));
	if (group->nmembers == GROUP_MEMBERS_MAX ||
	    group->nowners + update_count_records(&write->msg) >
		GROUP_RECORDS_MAX)
		return false;
	group_measure(write, &size);
	if (!group_limit_allows(group->limit, &size) ||
	    !is_independent(group, write))
		return false;
	while (next_record(&reader, &rr))
		group->owners[group->nowners++] = rr.owner;
	group->members[group->nmembers++] = write;
	group->size = size;
	return true;
}

static void
copy_records(struct builder *builder, enum msg_section section,
    struct rd reader)
{
	struct rr rr;

	while (next_record(&reader, &rr))
		builder_add(builder, section, &rr);
}

const struct request *
group_build(struct group *group)
{
	struct builder builder;
	size_t i;

	assert(group->nmembers > 0);
	builder_init(&builder, group->buf, OPCODE_UPDATE,
	    &group->members[0]->msg.zone, TYPE_SOA);
	for (i = 0; i < group->nmembers; i++) {
		const struct request *member = group->members[i];
		/*
		 * Send the marker's guard once. PowerDNS and BIND respond with
		 * NXRRSET if it is repeated.
		 */
		size_t start =
		    i == 0 ? member->msg.prereq_start : member->guard_end;

		copy_records(&builder, MSG_PREREQ,
		    rd_range(member->data, start, member->msg.update_start));
	}
	for (i = 0; i < group->nmembers; i++)
		copy_records(&builder, MSG_UPDATE,
		    msg_records(group->members[i]->data,
			&group->members[i]->msg, MSG_UPDATE));
	group->req = (struct request){.data = group->buf};
	group->req.len = builder_end(&builder, &group->req.msg);
	return group->req.len > 0 ? &group->req : NULL;
}
