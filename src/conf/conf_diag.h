/* SPDX-License-Identifier: ISC */
/* Complaints about a configuration, on standard error. Threads: one. */
#ifndef CONF_CONF_DIAG_H
#define CONF_CONF_DIAG_H

#include "conf/conf.h"

extern const struct conf_sink complain_sink;
/* Where somebody else gives the warnings. */
extern const struct conf_sink complain_errors_sink;

#endif
