/* SPDX-License-Identifier: ISC */
#include "lib/request/lease_guard.h"

#include <string.h>

#include "lib/dns/builder.h"

/* Returns whether an update record of this type can change a lease. No key with
 * static_only may send a DHCID (acl.h). */
static bool
needs_guard(uint16_t type)
{
	return type == TYPE_A || type == TYPE_AAAA || type == TYPE_PTR ||
	       type == TYPE_CNAME || type == TYPE_ANY;
}

/* Returns the number of guards. Consecutive records of a name share one. */
static unsigned
add_guards(struct builder *builder, const struct request *req)
{
	struct rd updates = msg_records(req->data, &req->msg, MSG_UPDATE);
	struct rr guard = {.type = TYPE_DHCID, .class = CLASS_NONE}, rr;
	unsigned count = 0;

	while (rr_read(&updates, &rr)) {
		if (!needs_guard(rr.type) || name_eq(&rr.owner, &guard.owner))
			continue;
		guard.owner = rr.owner;
		builder_add(builder, MSG_PREREQ, &guard);
		count++;
	}
	return count;
}

bool
lease_guard_add(struct request *req, uint8_t *data, uint8_t *scratch)
{
	struct builder builder;
	struct msg guarded;
	unsigned count;
	size_t len;

	builder_init(&builder, scratch, OPCODE_UPDATE, &req->msg.zone,
	    TYPE_SOA);
	builder_copy_section(&builder, data, &req->msg, MSG_PREREQ);
	count = add_guards(&builder, req);
	if (count == 0)
		return true;
	builder_copy_section(&builder, data, &req->msg, MSG_UPDATE);
	len = builder_end(&builder, &guarded);
	if (len == 0)
		return false;
	/* The response needs these. */
	guarded.id = req->msg.id;
	guarded.opt = req->msg.opt;
	memcpy(data, scratch, len);
	req->len = len;
	req->msg = guarded;
	req->nlease_guards = count;
	req->forms.prereqs |= PREREQ_OTHER;
	return true;
}

struct rd
lease_guard_records(const struct request *req)
{
	struct rd prereqs = msg_records(req->data, &req->msg, MSG_PREREQ);
	struct rr rr;
	unsigned i;

	for (i = req->nlease_guards; i < req->msg.counts[MSG_PREREQ]; i++)
		rr_read(&prereqs, &rr);
	return prereqs;
}
