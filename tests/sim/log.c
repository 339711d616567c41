/* SPDX-License-Identifier: ISC */
/*
 * Writes the product's log to the trace. Messages are always formatted, so that
 * tracing does not change a run.
 */
#include "lib/base/log.h"

#include <stdarg.h>
#include <string.h>

#include "support.h"
#include "oracle.h"

void
log_line(enum log_level level, const char *fmt, ...)
{
	char text[LOG_LINE_MAX];
	va_list ap;

	(void)level;
	if (!simulation.is_verbose)
		return;
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	trace_line("    mux %u: %s", process_current->host, text);
}

void
log_record(const char *text)
{
	log_notice("%s", text);
	oracle_log(text);
}

bool
log_reserve(size_t account, size_t size)
{
	(void)account;
	(void)size;
	return true;
}

void
log_record_reserved(size_t account, const char *text)
{
	(void)account;
	log_record(text);
}

void
log_unreserve(size_t account, size_t size)
{
	(void)account;
	(void)size;
}

uint64_t
log_flush(void)
{
	return UINT64_MAX;
}

void
log_drain(void)
{
}

bool
log_is_congested(void)
{
	return false;
}

bool
log_is_enabled(enum log_level level)
{
	(void)level;
	return true;
}

bool
log_rate_allow(struct log_rate *rate, uint64_t now_us, unsigned *suppressed)
{
	(void)rate;
	(void)now_us;
	*suppressed = 0;
	return true;
}

void
log_set_level(enum log_level max)
{
	(void)max;
}

void
log_set_role(const char *role)
{
	(void)role;
}

void
log_to_channel(int fd)
{
	(void)fd;
}
