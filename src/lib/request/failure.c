/* SPDX-License-Identifier: ISC */
#include "lib/request/failure.h"

#include "lib/dns/rdata.h"
#include "lib/request/route.h"

enum counter
failure_find_cause(const struct request *req, enum rcode rcode)
{
	enum update_kind kind = route_classify(&req->forms);
	bool is_rejected = rcode == RCODE_YXDOMAIN || rcode == RCODE_NXDOMAIN ||
			   rcode == RCODE_YXRRSET || rcode == RCODE_NXRRSET;

	if (rcode == RCODE_NOERROR)
		return STAT_ACCEPTED;
	if (rcode == RCODE_SERVFAIL)
		return STAT_UNCONFIRMED;
	if (!is_rejected || kind == KIND_PLAIN)
		return STAT_TARGET_REJECTED;
	if (kind == KIND_REPLACE && rcode == RCODE_NXRRSET)
		return STAT_NAME_TAKEN;
	if (kind == KIND_OTHER && (req->forms.updates & UPDATE_ADD) != 0)
		return STAT_PREREQUISITE_FAILED;
	/* The client goes on to its next step, or had nothing to remove. */
	return STAT_ACCEPTED;
}

bool
failure_describe(const struct request *req, struct problem *p)
{
	struct rr rr;
	struct rd r;

	if (!update_first_name(req->data, req->len, &req->msg, &p->name))
		return false;
	p->dhcid_type = PROBLEM_NO_DHCID;
	rd_init(&r, req->data, req->msg.additional_start);
	r.pos = req->msg.prereq_start;
	while (rd_ok(&r) && !rd_at_end(&r)) {
		bool is_update = r.pos >= req->msg.update_start;

		rr_read(&r, &rr);
		if (!rd_ok(&r) || rr.class != CLASS_IN ||
		    !name_eq(&rr.owner, &p->name))
			continue;
		if (rr.type == TYPE_DHCID)
			p->dhcid_type = rd_u16(&rr.rdata);
		else if (is_update)
			(void)rdata_read_address(
			    rr.type, rr.rdata, &p->address);
	}
	return true;
}
