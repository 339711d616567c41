/* SPDX-License-Identifier: ISC */
/*
 * Reads a configuration in a child, which hands it over by a pipe. libconfig
 * ends the process where memory is short or an included file can't be read,
 * waits for ever on an included FIFO, and frees keys without wiping them: all
 * that ends with the child.
 * Owner: the caller owns the configuration. Threads: the caller has only one.
 * Errors: complaints, as of conf_load.
 */
#ifndef PARENT_CONF_READER_H
#define PARENT_CONF_READER_H

#include "conf/conf.h"

/* As conf_load; returns within 5 s or so, whatever the file is like.
 * is_check: nobody is to serve with it, so its keys may be masked. */
struct conf *conf_reader_load(
    const char *file, const struct conf_sink *sink, bool is_check);

#endif
