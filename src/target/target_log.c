/* SPDX-License-Identifier: ISC */
/* What is counted and logged of a target. */
#include "target/target_internal.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/sbuf.h"
#include "dns/text.h"

#define NAME_SHOWN 200 /* octets of one in the log */

void
target_count(struct target *t, enum target_counter s)
{
	atomic_fetch_add_explicit(&t->stats.count[s], 1, memory_order_relaxed);
}

void
target_count_answer(struct target *t, unsigned rcode, uint64_t us)
{
	_Atomic uint64_t *answers = t->stats.answers;

	atomic_fetch_add_explicit(&answers[rcode], 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&answers[ANSWERS_BUCKET + hist_bucket(us)], 1,
	    memory_order_relaxed);
	atomic_fetch_add_explicit(
	    &answers[ANSWERS_SUM_US], us, memory_order_relaxed);
}

/* The parent says when a target is down, and when it is back: what each update
 * meets there meanwhile is for who looks closer. */
static enum log_level
level_of(enum target_counter cause)
{
	return cause == TSTAT_FAIL_TIMEOUT || cause == TSTAT_FAIL_ICMP ||
		       cause == TSTAT_FAIL_CONNECT || cause == TSTAT_FAIL_CLOSED
		   ? LEVEL_INFO
		   : LEVEL_WARNING;
}

static void
log_failure(const struct target *t, const struct client_msg *in,
    enum target_counter cause, const char *what, unsigned suppressed)
{
	char addr[ADDR_TEXT_MAX], name_buf[NAME_TEXT_MAX], buf[LOG_LINE_MAX];
	struct sbuf line;
	struct name name;

	sbuf_init(&line, buf, sizeof(buf));
	sbuf_addf(&line, "target %s %s: %s%s%s", t->target->name,
	    addr_text(&t->target->addr, addr), what,
	    what[0] != '\0' ? ": " : "", stats_target_hint(cause));
	/* Which update it is about, for who looks for it in a zone. */
	if (in != NULL && in->id != 0) {
		sbuf_addf(&line, " (update id=%s%llu zone=%.*s", t->id_prefix,
		    (unsigned long long)in->id, NAME_SHOWN,
		    name_text(&in->msg.zone, name_buf));
		if (update_first_name(in->octets, in->len, &in->msg, &name))
			sbuf_addf(&line, " name=%.*s", NAME_SHOWN,
			    name_text(&name, name_buf));
		sbuf_add(&line, ")");
	}
	if (suppressed > 0)
		sbuf_addf(&line, " (%u more suppressed)", suppressed);
	log_line(level_of(cause), "%s", buf);
}

void
target_warn(struct target *t, const struct pending *p,
    enum target_counter cause, const char *fmt, ...)
{
	unsigned suppressed;
	char what[256];
	va_list ap;

	if (!log_is_on(level_of(cause)) ||
	    !log_rate_due(&t->rates[cause], t->now_us, &suppressed))
		return;
	va_start(ap, fmt);
	vsnprintf(what, sizeof(what), fmt, ap);
	va_end(ap);
	log_failure(t, p != NULL ? p->in : NULL, cause, what, suppressed);
}
