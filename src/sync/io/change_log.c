/* SPDX-License-Identifier: ISC */
#include "sync/io/change_log.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/dns/text.h"
#include "lib/net/sock.h"
#include "lib/request/audit.h"

#define LOG_RETRY_US 5000
#define LOG_PART_LEN 700 /* characters of a record per line */

bool
change_log_init(struct change_log *log, const struct session *session)
{
	log->session = session;
	log->text = malloc(RR_TEXT_MAX);
	return log->text != NULL;
}

void
change_log_free(struct change_log *log)
{
	free(log->text);
}

void
change_log_emit(void *arg, const char *line)
{
	(void)arg;
	log_record(line);
}

/*
 * Lets the log's reader catch up, unless it has stalled or the worker is
 * stopping. Suppose that a repair removes thousands of records: the log's queue
 * would overflow, and drop their only remaining copy.
 */
static void
wait_for_reader(const struct session *session)
{
	while (log_is_congested() && !targets_is_empty(session->usable)) {
		sock_poll(NULL, 0, mono_us() + LOG_RETRY_US);
		(void)log_flush();
	}
}

void
change_log_text(struct change_log *log, const char *subject, const char *event,
    const struct rr *rr)
{
	char buf[LOG_LINE_MAX], zone[NAME_TEXT_MAX];
	struct sbuf text, line;
	const char *c;
	size_t end;

	sbuf_init(&text, log->text, RR_TEXT_MAX);
	rr_add_text(&text, rr);
	for (c = text.text; *c != '\0'; event = "continued") {
		sbuf_init(&line, buf, sizeof(buf));
		sbuf_addf(&line, "zone %.200s: %s: %s: ",
		    name_text(log->session->zone, zone), subject, event);
		end = line.len + LOG_PART_LEN;
		while (*c != '\0' && line.len < end) {
			/*
			 * Escape "=", so that no record can forge an audit
			 * line. A DHCID must remain valid base64.
			 */
			if (*c == '=' && rr->type != TYPE_DHCID) {
				sbuf_add(&line, "\\061");
				c++;
			} else {
				c = text_add_inert(&line, c);
			}
		}
		log_record(line.text);
	}
}

static void
log_removed(struct change_log *log, size_t target, const struct rr *rr,
    bool is_certain)
{
	char subject[sizeof("target ") + CONF_NAME_MAX];

	snprintf(subject, sizeof(subject), "target %s",
	    log->session->conf->targets[target].name);
	change_log_text(log, subject,
	    is_certain ? "removed" : "possibly removed", rr);
}

static void
audit_change(struct change_log *log, size_t target, struct rr rr, bool is_added,
    bool is_certain)
{
	struct audit audit = {.client = "sync",
	    .zone = log->session->zone,
	    .conf = log->session->conf,
	    .scratch = log->text,
	    .emit = change_log_emit};

	if (log->naudited == 0)
		arc4random_buf(&log->audit_id, sizeof(log->audit_id));
	snprintf(audit.id, sizeof(audit.id), "sync.%016llx",
	    (unsigned long long)log->audit_id);
	audit.results[target] =
	    is_certain ? rcode_text(RCODE_NOERROR) : "no_response";
	rr.class = is_added ? CLASS_IN : CLASS_NONE;
	audit_record(&audit, ++log->naudited, &rr);
}

void
change_log_record(struct change_log *log, size_t target, const struct rr *rr,
    bool is_added, bool is_certain)
{
	wait_for_reader(log->session);
	if (!is_added)
		log_removed(log, target, rr, is_certain);
	if (log->session->conf->audit_log)
		audit_change(log, target, *rr, is_added, is_certain);
}

void
change_log_edit(const struct change_log *log, const struct diff_name *name,
    size_t source)
{
	const struct conf_target *targets = log->session->conf->targets;
	char buf[LOG_LINE_MAX], name_buf[NAME_TEXT_MAX], type[TYPE_TEXT_MAX];
	struct name owner = diff_owner(name);
	const struct diff_record *rrset;
	struct sbuf line;
	size_t t;

	for (rrset = name->records; rrset != NULL;
	     rrset = diff_next_rrset(rrset)) {
		if (targets_is_empty(rrset->edited))
			continue;
		sbuf_init(&line, buf, sizeof(buf));
		sbuf_addf(&line, "zone %.200s: edit by hand: ",
		    name_text(log->session->zone, name_buf));
		sbuf_addf(&line, "%.400s %s differs on",
		    name_text(&owner, name_buf), type_text(rrset->type, type));
		TARGETS_FOREACH (t, rrset->edited)
			sbuf_addf(&line, " %s", targets[t].name);
		sbuf_addf(&line, "; copying from %s", targets[source].name);
		wait_for_reader(log->session);
		log_record(line.text);
	}
}
