/* SPDX-License-Identifier: ISC */
#include "lib/request/failure.h"

#include "lib/dns/rdata.h"
#include "lib/request/route.h"

enum counter
failure_find_cause(const struct request *req, enum rcode rcode)
{
	enum update_kind kind = route_classify(&req->forms);

	if (rcode == RCODE_NOERROR)
		return STAT_NO_CAUSE;
	if (rcode == RCODE_SERVFAIL)
		return STAT_UNCONFIRMED;
	if (!dns_is_prereq_failure(rcode) || kind == KIND_PLAIN)
		return STAT_TARGET_REJECTED;
	if (kind == KIND_REPLACE && rcode == RCODE_NXRRSET)
		return STAT_NAME_TAKEN;
	if (kind == KIND_OTHER && (req->forms.updates & UPDATE_ADD) != 0)
		return STAT_PREREQUISITE_FAILED;
	/* The client goes on to its next step, or had nothing to remove. */
	return STAT_NO_CAUSE;
}

bool
failure_describe(const struct request *req, struct problem *problem)
{
	struct rd reader = rd_range(req->data, req->msg.prereq_start,
	    req->msg.additional_start);
	struct rr rr;

	if (!update_first_name(req->data, req->len, &req->msg, &problem->name))
		return false;
	if (counters_has(problem->cause, CAUSE_LOGS_RECORD)) {
		struct rd denied = rd_range(req->data, req->denied, req->len);

		name_read(&denied, &problem->name);
	}
	problem->dhcid_type = PROBLEM_NO_DHCID;
	/* The update's address would be mistaken for that of the lease. */
	if (problem->cause == STAT_NAME_LEASED)
		return true;
	while (rd_ok(&reader) && !rd_at_end(&reader)) {
		bool is_update = reader.pos >= req->msg.update_start;

		if (!rr_read(&reader, &rr) || rr.class != CLASS_IN ||
		    !name_eq(&rr.owner, &problem->name))
			continue;
		if (rr.type == TYPE_DHCID)
			problem->dhcid_type = rd_u16(&rr.rdata);
		else if (is_update)
			(void)rdata_read_address(rr.type, rr.rdata,
			    &problem->address);
	}
	return true;
}
