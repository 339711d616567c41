/* SPDX-License-Identifier: ISC */
/* Sinks that print configuration diagnostics to stderr. Threads: one. */
#ifndef LIB_CONF_CONF_DIAG_H
#define LIB_CONF_CONF_DIAG_H

#include "lib/conf/conf.h"

/* Prints errors and warnings. */
extern const struct conf_sink conf_diag_stderr;
/* Prints errors only. */
extern const struct conf_sink conf_diag_stderr_errors;

#endif
