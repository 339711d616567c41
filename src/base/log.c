/* SPDX-License-Identifier: ISC */
#include "base/log.h"

#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <syslog.h>
#include <time.h>

#include "base/mono.h"
#include "base/sbuf.h"

#define RATE_INTERVAL_US 10000000

enum sink_kind { SINK_STDERR, SINK_SYSLOG, SINK_CHANNEL };

static struct {
	_Atomic uint32_t max; /* changed while threads run */
	_Atomic unsigned dropped; /* lines since the last successful write */
	enum sink_kind kind;
	enum log_format format;
	int fd;
	char role[32];
} sink = {LEVEL_NOTICE, 0, SINK_STDERR, FORMAT_TIMESTAMP, STDERR_FILENO, ""};

static const struct {
	int priority;
	const char *name;
} levels[] = {
    [LEVEL_ERROR] = {LOG_ERR, "error"},
    [LEVEL_WARNING] = {LOG_WARNING, "warning"},
    [LEVEL_NOTICE] = {LOG_NOTICE, "notice"},
    [LEVEL_INFO] = {LOG_INFO, "info"},
    [LEVEL_DEBUG] = {LOG_DEBUG, "debug"},
};

void
log_init(enum log_level max, enum log_format format)
{
	const char *terminal = ttyname(STDERR_FILENO);
	int fd = -1;

	log_set_level(max);
	sink.format = format;
	/* Load the time zone now; the sandbox prevents it later. */
	tzset();
	/*
	 * A terminal can block in the middle of a line. Reopen it, so that
	 * O_NONBLOCK does not affect the shell's file description.
	 */
	if (terminal != NULL)
		fd = open(
		    terminal, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd != -1)
		sink.fd = fd;
}

void
log_set_level(enum log_level max)
{
	atomic_store_explicit(&sink.max, max, memory_order_relaxed);
}

bool
log_level_parse(const char *text, enum log_level *level)
{
	size_t i;

	for (i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
		if (strcmp(levels[i].name, text) == 0) {
			*level = (enum log_level)i;
			return true;
		}
	}
	return false;
}

void
log_to_syslog(void)
{
	if (sink.fd != STDERR_FILENO)
		close(sink.fd);
	sink.kind = SINK_SYSLOG;
	sink.fd = socket(AF_UNIX, SOCK_DGRAM, 0);
	if (sink.fd != -1)
		(void)fcntl(sink.fd, F_SETFD, FD_CLOEXEC);
}

void
log_to_channel(int fd)
{
	sink.kind = SINK_CHANNEL;
	sink.fd = fd;
}

void
log_set_role(const char *role)
{
	snprintf(sink.role, sizeof(sink.role), "%s: ", role);
}

bool
log_is_enabled(enum log_level level)
{
	return level <= atomic_load_explicit(&sink.max, memory_order_relaxed);
}

/* The write functions never block; they return false if the line is dropped. */

static bool
write_stderr(enum log_level level, const char *role, const char *text)
{
	struct pollfd pfd = {.fd = sink.fd, .events = POLLOUT};
	char buf[LOG_LINE_MAX + 176], when[32];
	struct timespec now;
	struct sbuf line;
	struct tm tm;

	sbuf_init(&line, buf, sizeof(buf));
	if (sink.format == FORMAT_TIMESTAMP) {
		wall_timespec(&now);
		gmtime_r(&now.tv_sec, &tm);
		strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%S", &tm);
		sbuf_addf(&line, "%s.%03ldZ ", when, now.tv_nsec / 1000000);
	}
	if (sink.format == FORMAT_JOURNAL)
		sbuf_addf(&line, "<%d>", levels[level].priority);
	else
		sbuf_addf(&line, "ddns-mux: ");
	sbuf_addf(&line, "%s%s: %s\n", role, levels[level].name, text);
	buf[line.len - 1] = '\n'; /* even if truncated */
	/* A writable pipe or socket has space for a whole line. */
	while (poll(&pfd, 1, 0) == -1 && errno == EINTR)
		continue;
	return (pfd.revents & POLLOUT) != 0 &&
	       write(sink.fd, buf, line.len) != -1;
}

/* Avoids syslog(3), which blocks if syslogd stalls. */
static bool
write_syslog(enum log_level level, const char *role, const char *text)
{
	char buf[LOG_LINE_MAX + 176], when[32];
	time_t now = (time_t)wall_s();
	struct sbuf line;
	struct tm tm;

	localtime_r(&now, &tm);
	strftime(when, sizeof(when), "%b %e %T", &tm);
	sbuf_init(&line, buf, sizeof(buf));
	sbuf_addf(&line, "<%d>%s ddns-mux[%ld]: %s%s",
	    LOG_DAEMON | levels[level].priority, when, (long)getpid(), role,
	    text);
	return compat_send_to_syslog(sink.fd, line.text, line.len);
}

static bool
write_channel(int fd, unsigned kind, const char *text)
{
	struct log_packet packet = {.kind = (uint8_t)kind};
	size_t len = strlcpy(packet.text, text, sizeof(packet.text));

	if (len >= sizeof(packet.text))
		len = sizeof(packet.text) - 1;
	return send(fd, &packet, offsetof(struct log_packet, text) + len, 0) !=
	       -1;
}

static bool
write_to_sink(enum log_level level, const char *role, const char *text)
{
	switch (sink.kind) {
	case SINK_STDERR:
		return write_stderr(level, role, text);
	case SINK_SYSLOG:
		return write_syslog(level, role, text);
	case SINK_CHANNEL:
		return write_channel(sink.fd, level, text);
	}
	return false;
}

/* Writes a line, preceded by the number of dropped lines, if any. */
static void
emit_line(enum log_level level, const char *role, const char *text)
{
	int saved = errno;
	unsigned dropped = atomic_exchange(&sink.dropped, 0);
	char note[64];

	snprintf(note, sizeof(note), "%u log messages dropped", dropped);
	if (dropped > 0 && write_to_sink(LEVEL_WARNING, sink.role, note))
		dropped = 0;
	if (dropped > 0 || !write_to_sink(level, role, text))
		atomic_fetch_add(&sink.dropped, dropped + 1);
	errno = saved;
}

void
log_line(enum log_level level, const char *fmt, ...)
{
	char text[LOG_LINE_MAX];
	va_list ap;

	if (!log_is_enabled(level))
		return;
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	emit_line(level, sink.role, text);
}

void
log_watch(int fd, const char *text)
{
	(void)write_channel(fd, LOG_WATCH, text);
}

bool
log_record(const char *text)
{
	return write_channel(sink.fd, LOG_RECORD, text);
}

bool
log_packet_text(
    const struct log_packet *packet, size_t len, char text[LOG_LINE_MAX])
{
	size_t i, n = len - offsetof(struct log_packet, text);

	if (len <= offsetof(struct log_packet, text) || n >= LOG_LINE_MAX ||
	    (packet->kind > LEVEL_DEBUG && packet->kind != LOG_WATCH &&
		packet->kind != LOG_RECORD))
		return false;
	for (i = 0; i < n; i++) {
		unsigned char c = (unsigned char)packet->text[i];

		text[i] = packet->text[i];
		if (c < 0x20 || c >= 0x7f)
			text[i] = '?';
	}
	text[n] = '\0';
	return true;
}

void
log_relay(enum log_level level, const char *text, size_t index)
{
	char role[32];

	snprintf(role, sizeof(role), "worker %zu: ", index);
	emit_line(level, role, text);
}

bool
log_rate_allow(struct log_rate *rate, uint64_t now_us, unsigned *suppressed)
{
	if (now_us < rate->next_us) {
		rate->suppressed++;
		return false;
	}
	rate->next_us = now_us + RATE_INTERVAL_US;
	*suppressed = rate->suppressed;
	rate->suppressed = 0;
	return true;
}
