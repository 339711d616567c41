/* SPDX-License-Identifier: ISC */
/*
 * Parses the configuration in a child process and receives it through a pipe.
 * This isolates libconfig, which exits when out of memory or on an unreadable
 * include, blocks on an included FIFO, and frees secrets without wiping them.
 * Threads: the caller must be single-threaded.
 */
#ifndef LIB_OS_CONF_READER_H
#define LIB_OS_CONF_READER_H

#include "lib/conf/conf.h"

/*
 * Loads file (ddns-mux.conf(5)) in a child process, with a 5 s timeout.
 * Placeholder secrets from conf_print() are accepted only if is_check. Returns
 * a configuration that the caller frees with conf_free(), or NULL after
 * reporting the errors to sink.
 */
struct conf *conf_reader_load(const char *file, const struct conf_sink *sink,
    bool is_check);
/*
 * Loads file in order to check it, and accepts placeholder secrets. If the
 * caller is root and the configured user cannot reach file, loads it as that
 * user with conf_load_copy(). Returns a configuration that the caller frees
 * with conf_free(), or NULL after reporting the errors to sink.
 */
struct conf *conf_reader_check(const char *file, const struct conf_sink *sink);

#endif
