/* SPDX-License-Identifier: ISC */
/* What the tests have in common that play the targets in place of session.c. */
#ifndef UNIT_SYNC_IO_SESSION_SCRIPT_H
#define UNIT_SYNC_IO_SESSION_SCRIPT_H

#include <stdarg.h>

#include "sync/io/session.h"

void
session_fail(struct session *s, size_t target, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(s->errors[target], SESSION_ERROR_SIZE, fmt, ap);
	va_end(ap);
	targets_remove(&s->targets, target);
}

struct builder *
session_request(struct session *s, unsigned opcode)
{
	builder_init(&s->builder, s->request, opcode, s->zone, TYPE_SOA);
	return &s->builder;
}

/*
 * Consumes one letter of a script, and returns its result: R is REFUSED, N
 * NOTAUTH, G a failed guard, L a request that is too large, and T a timeout. A
 * dot and the end of the script are NOERROR.
 */
static int
script_respond(struct session *s, size_t target, const char **script)
{
	switch (**script != '\0' ? *(*script)++ : '.') {
	case 'R':
		return RCODE_REFUSED;
	case 'N':
		return RCODE_NOTAUTH;
	case 'L':
		return SESSION_TOO_LARGE;
	case 'G':
		return RCODE_NXRRSET;
	case 'T':
		session_fail(s, target, "timeout");
		return SESSION_FAILED;
	default:
		return RCODE_NOERROR;
	}
}

#endif
