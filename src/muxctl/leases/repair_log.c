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
	const struct snapshot_record *record = snapshot_match(*snapshot, rr);

	if (record != NULL)
		rr.ttl = record->ttl;
	emit_record(action, &rr, reason);
}

void
repair_log_lease(const struct snapshot *snapshot, const struct finding *finding)
{
	char name[NAME_TEXT_MAX], address[ADDR_TEXT_MAX];
	char subject[sizeof(name) + sizeof(address)];
	const char *reason = finding_reason_text(finding->reason);
	struct rr rr = finding_record(finding);
	struct snapshot node = snapshot_find(snapshot, &rr.owner);
	const struct snapshot_record *own = snapshot_match(node, rr);
	size_t i;

	snprintf(subject, sizeof(subject), "%s %s",
	    name_text(&finding->host, name),
	    addr_host_text(&finding->address, address));
	emit("sending", subject, reason);
	for (i = 0; i < node.count; i++) {
		const struct snapshot_record *record = &node.records[i];

		if (record->type != rr.type || record == own)
			continue;
		rr.ttl = record->ttl;
		rd_init(&rr.rdata, record->rdata, record->rdata_len);
		emit_record("replacing", &rr, reason);
	}
}
