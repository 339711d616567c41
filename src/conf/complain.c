/* SPDX-License-Identifier: ISC */
#include "conf/conf_diag.h"

static void
complain(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	(void)arg;
	if (line != 0)
		fprintf(stderr, "%s:%u: ", file, line);
	else
		fprintf(stderr, "%s: ", file);
	fprintf(stderr, "%s%s\n", severity == CONF_WARNING ? "warning: " : "",
	    message);
}

static void
complain_of_errors(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	if (severity == CONF_ERROR)
		complain(arg, severity, file, line, message);
}

const struct conf_sink complain_sink = {complain, NULL};
const struct conf_sink complain_errors_sink = {complain_of_errors, NULL};
