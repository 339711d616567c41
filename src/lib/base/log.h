/* SPDX-License-Identifier: ISC */
/*
 * Non-blocking logging to stderr, syslog or the parent process, with one write
 * per line. While the reader is busy, lines wait in a preallocated queue of
 * 4 MiB, which the process's event loop empties with log_flush(). Another 4 MiB
 * can be reserved for lines that must not be dropped.
 *
 * Ownership: one process-wide sink, set up before threads start. Threads: any.
 * Errors: if the queue is full or a write fails, lines are dropped, and their
 * number is logged later. errno is preserved.
 */
#ifndef LIB_BASE_LOG_H
#define LIB_BASE_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/compat.h"

/* Severities, from the most severe to the most verbose. */
enum log_level {
	LEVEL_ERROR,
	LEVEL_WARNING,
	LEVEL_NOTICE,
	LEVEL_INFO,
	LEVEL_DEBUG
};

/* What each line on stderr begins with. */
enum log_format {
	FORMAT_PLAIN, /* the program name */
	FORMAT_TIMESTAMP, /* the time and the program name */
	FORMAT_JOURNAL /* the priority (sd-daemon(3)); journald adds the rest */
};

/* Rate limiter for one kind of message. Initially zeroed; not thread-safe. */
struct log_rate {
	uint64_t next_us;
	unsigned suppressed;
};

#define LOG_LINE_MAX 1024 /* bytes, including the NUL */

/* A log message from a worker to the parent. The NUL is not sent. */
struct log_packet {
	uint8_t kind; /* enum log_level, LOG_RECORD or LOG_DROPPED */
	char text[LOG_LINE_MAX];
};

#define LOG_RECORD 0x81 /* see log_record() */
#define LOG_DROPPED 0x82 /* the number of messages dropped, in decimal */

/*
 * Copies the text of a packet of len bytes, replacing anything but printable
 * ASCII with "?". Returns false if the packet is invalid.
 */
bool log_packet_text(const struct log_packet *packet, size_t len,
    char text[LOG_LINE_MAX]);

/* Starts logging to stderr, for levels up to max. */
void log_init(enum log_level max, enum log_format format);
/* Sets the most verbose level that is logged. */
void log_set_level(enum log_level max);
/* Parses a level name, such as "warning". Returns false if it is unknown. */
bool log_level_parse(const char *text, enum log_level *level);
/* In a new process: discards the inherited queue and counters. */
void log_after_fork(void);
/* Redirects the log to syslog, facility LOG_DAEMON. Calls log_drain() first. If
 * syslog cannot be reached, later lines count as dropped. */
void log_to_syslog(void);
/*
 * Redirects a new process's log to the parent through socket fd. A sandboxed
 * worker cannot reach a restarted syslogd, and must not be able to fill the
 * disk.
 */
void log_to_channel(int fd);
/* Logs a change to a resource record as a notice, whatever the log level. The
 * parent relays more of these lines per interval than of others. */
void log_record(const char *text);

#define LOG_RESERVATION_MAX ((size_t)2 << 20) /* bytes */
/* Bytes to reserve for a line besides its text. */
#define LOG_LINE_OVERHEAD 32

/*
 * In a worker: reserves size bytes of the queue, at most LOG_RESERVATION_MAX.
 * account is any number that identifies the client. Returns false if its
 * reservations and queued lines would exceed its share (lib/base/share.h).
 */
bool log_reserve(size_t account, size_t size);
/* Logs a change to a resource record as a notice, whatever the log level, in
 * space that the account has reserved with log_reserve(). */
void log_record_reserved(size_t account, const char *text);
/* Releases size bytes that log_reserve() has reserved. The lines that were
 * queued meanwhile count for the account until they are written. */
void log_unreserve(size_t account, size_t size);

/* In the parent: logs a line received from the worker with this index. kind is
 * a level, LOG_RECORD, or LOG_DROPPED, which adds to the parent's count. */
void log_relay(unsigned kind, const char *text, size_t index);
/* Sets the prefix of each line, e.g. "parent". The string is copied. */
void log_set_role(const char *role);
/* Returns whether messages of this level are logged. */
bool log_is_enabled(enum log_level level);
/* Logs a message, given without a newline and truncated to LOG_LINE_MAX. */
void log_line(enum log_level level, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Writes the queued lines that the reader accepts now. Returns when to call it
 * again (mono_us), or MONO_NEVER if nothing is left. */
uint64_t log_flush(void);
/* Waits up to 5 s for the queue to empty, unless the reader has stalled. Call
 * only while no other thread runs. */
void log_drain(void);
/* Returns whether a backlog of unreserved lines has built up. A source of many
 * lines that can wait should then do so. In a worker this is false if nothing
 * has been accepted for a second: it does not wait for a stalled reader. */
bool log_is_congested(void);
/* Adds to log_dropped() a message that the caller discards and reports. */
void log_count_suppressed(void);
/* Returns the number of messages dropped by this process and its workers. */
uint64_t log_dropped(void);

/*
 * Returns true at most once in 10 seconds, and then sets *suppressed to the
 * number of calls denied since the last success.
 */
bool log_rate_allow(struct log_rate *rate, uint64_t now_us,
    unsigned *suppressed);

/* Shorthands for log_line() at each level. */
#define log_error(...) log_line(LEVEL_ERROR, __VA_ARGS__)
#define log_warn(...) log_line(LEVEL_WARNING, __VA_ARGS__)
#define log_notice(...) log_line(LEVEL_NOTICE, __VA_ARGS__)
#define log_info(...) log_line(LEVEL_INFO, __VA_ARGS__)
#define log_debug(...) log_line(LEVEL_DEBUG, __VA_ARGS__)

#endif
