/* SPDX-License-Identifier: ISC */
/* Complaints about a configuration, on standard error. Threads: one. */
#ifndef CONF_CONF_DIAG_H
#define CONF_CONF_DIAG_H

#include "conf/conf.h"

extern const struct conf_sink conf_diag_stderr;
/* Where somebody else gives the warnings. */
extern const struct conf_sink conf_diag_stderr_errors;

#endif
