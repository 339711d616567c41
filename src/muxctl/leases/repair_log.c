/* SPDX-License-Identifier: ISC */
#include "muxctl/leases/repair_log.h"

#include <stdio.h>

#include "lib/base/log.h"
#include "lib/dns/text.h"

static void
emit(const char *action, const char *subject, const char *reason)
{
	char text[LOG_LINE_MAX];
	struct sbuf line;

	sbuf_init(&line, text, sizeof(text));
	sbuf_addf(&line, "leases: %s %s; %s", action, subject, reason);
	log_record(text);
	log_drain();
}

static void
emit_record(const char *action, const struct rr *rr, const char *reason)
{
	char text[LOG_LINE_MAX];
	struct sbuf subject;

	sbuf_init(&subject, text, sizeof(text));
	rr_add_text(&subject, rr);
	emit(action, text, reason);
}

void
repair_log_record(const struct snapshot *snapshot,
    const struct finding *finding, const char *action, const char *reason)
{
	struct rr rr = finding_record(finding);
	const struct snapshot_record *record =
	    snapshot_match(snapshot_find(snapshot, &rr.owner), rr.type,
		rr.rdata.base, rr.rdata.end);

	if (record != NULL)
		rr.ttl = record->ttl;
	emit_record(action, &rr, reason);
}

/* Logs the other records of the RRset to which a finding's record is added. */
static void
emit_replaced(const struct snapshot *snapshot, const struct finding *finding)
{
	struct rr rr = finding_record(finding);
	struct snapshot node = snapshot_find(snapshot, &rr.owner);
	const struct snapshot_record *own =
	    snapshot_match(node, rr.type, rr.rdata.base, rr.rdata.end);
	size_t i;

	for (i = 0; i < node.count; i++) {
		const struct snapshot_record *record = &node.records[i];

		if (record->type != rr.type || record == own)
			continue;
		rr.ttl = record->ttl;
		rd_init(&rr.rdata, record->rdata, record->rdata_len);
		emit_record("replacing", &rr,
		    finding_reason_text(finding->reason));
	}
}

void
repair_log_lease(const struct snapshot *snapshot,
    const struct finding_list *list, const struct lease *lease)
{
	const struct finding *first = finding_of_lease(list, lease),
			     *next = first;
	const struct finding *end = list->findings + list->count;
	char name[NAME_TEXT_MAX], address[ADDR_TEXT_MAX];
	char subject[sizeof(name) + sizeof(address)];

	snprintf(subject, sizeof(subject), "%s %s",
	    name_text(&lease->name, name),
	    addr_host_text(&lease->address, address));
	emit("sending", subject, finding_reason_text(first->reason));
	while (next < end && finding_is_same_host(first, next))
		emit_replaced(snapshot, next++);
}
