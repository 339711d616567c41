/* SPDX-License-Identifier: ISC */
#include "muxctl/sync_audit.h"

#include <stdlib.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/request/audit.h"

#define USER_MAX 64 /* bytes, including the NUL */

static char scratch[RDATA_TEXT_MAX], user[USER_MAX];
static struct audit audit;
static size_t nrecords;

static void
emit(void *arg, const char *line)
{
	(void)arg;
	syslog(LOG_NOTICE, "%s", line);
}

void
sync_audit_open(void)
{
	/* Unlike the user ID, the login name is not changed by sudo or su. */
	const char *login = getlogin();
	uint64_t id;

	if (login != NULL && login[0] != '\0' &&
	    strpbrk(login, " \t\n\"=") == NULL)
		snprintf(user, sizeof(user), "%s", login);
	else
		snprintf(user, sizeof(user), "%lu", (unsigned long)getuid());
	audit = (struct audit){.client = "ddns-muxctl",
	    .user = user,
	    .scratch = scratch,
	    .emit = emit};
	arc4random_buf(&id, sizeof(id));
	snprintf(
	    audit.id, sizeof(audit.id), "sync.%016llx", (unsigned long long)id);
	openlog("ddns-mux", LOG_PID, LOG_DAEMON);
}

void
sync_audit_record(const struct session *s, size_t target, const struct rr *rr,
    bool is_certain)
{
	struct audit a = audit;

	if (!s->conf->audit_log)
		return;
	a.zone = s->zone;
	a.conf = s->conf;
	a.results[target] =
	    is_certain ? rcode_text(RCODE_NOERROR) : "no_response";
	audit_record(&a, ++nrecords, rr);
}

void
sync_audit_marker(struct session *s, size_t target, const struct marker *marker)
{
	struct builder *b = session_request(s, OPCODE_UPDATE);
	struct msg msg;
	struct rr rr;
	struct rd r;

	metadata_add_marker(b, MSG_UPDATE, s->zone, marker);
	if (builder_end(b, &msg) == 0)
		return;
	rd_init(&r, b->w.base, msg.additional_start);
	for (r.pos = msg.update_start; r.pos < r.end;) {
		rr_read(&r, &rr);
		sync_audit_record(s, target, &rr, true);
	}
}
