/* SPDX-License-Identifier: ISC */
#include "lib/base/log.h"

#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>
#include <time.h>

#include "lib/base/mono.h"
#include "lib/base/ring.h"
#include "lib/base/sbuf.h"
#include "lib/base/share.h"

#define RATE_INTERVAL_US 10000000
#define OUTPUT_MAX (LOG_LINE_MAX + 176) /* bytes of a line with its prefix */
#define QUEUE_SIZE (4 << 20) /* bytes; about 20000 lines */
#define RESERVABLE_SIZE (2 * LOG_RESERVATION_MAX) /* in addition to that */
/* Account numbers that are equal modulo this share an account. */
#define ACCOUNTS 1024
#define CONGESTED_SIZE (QUEUE_SIZE / 4)
/* The queue is retried on a timer: syslog's socket cannot be polled. */
#define RETRY_US 1000
#define STALLED_US 1000000 /* without a write, the reader counts as stalled */
#define STALLED_RETRY_US 100000
#define REPORT_INTERVAL_US 1000000 /* between reports of dropped messages */
#define DRAIN_US 5000000

enum sink_kind { SINK_STDERR, SINK_SYSLOG, SINK_CHANNEL };

static struct {
	_Atomic uint32_t max; /* changed while threads run */
	enum sink_kind kind;
	enum log_format format;
	int fd;
	char role[32];
} sink = {LEVEL_NOTICE, SINK_STDERR, FORMAT_TIMESTAMP, STDERR_FILENO, ""};

/* Precedes each formatted line in the queue. */
struct entry {
	size_t len;
	uint64_t reported; /* the dropped messages that the line reports */
	size_t *account; /* the element of queue.accounts that pays, or NULL */
};

_Static_assert(sizeof(struct entry) + offsetof(struct log_packet, text) <=
		   LOG_LINE_OVERHEAD,
    "reservations are too small");

static uint8_t queue_data[QUEUE_SIZE + RESERVABLE_SIZE];

/* The lines that the sink has not accepted yet. Times are from mono_us(). */
static struct {
	pthread_mutex_t lock;
	struct ring ring;
	size_t written; /* bytes of the first line; a terminal takes parts */
	uint64_t progress_us; /* when the first line became the first */
	uint64_t dropped; /* messages, in total */
	uint64_t unreported; /* dropped messages that no line reports yet */
	uint64_t report_us; /* earliest time of the next report */
	size_t accounts[ACCOUNTS]; /* bytes that each has reserved or queued */
	size_t accounted; /* their sum */
	size_t unaccounted; /* bytes of the other queued lines */
} queue = {.lock = PTHREAD_MUTEX_INITIALIZER,
    .ring = {.data = queue_data, .size = sizeof(queue_data)}};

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
		fd = open(terminal,
		    O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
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
log_after_fork(void)
{
	ring_pop(&queue.ring, queue.ring.len);
	queue.written = queue.unaccounted = 0;
	queue.dropped = queue.unreported = 0;
}

void
log_to_syslog(void)
{
	log_drain(); /* the queued lines are formatted for stderr */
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
	log_after_fork();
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

/* Formatting. kind is that of struct log_packet. */

static enum log_level
level_of(unsigned kind)
{
	return kind == LOG_RECORD ? LEVEL_NOTICE : (enum log_level)kind;
}

static void
format_stderr(struct sbuf *line, enum log_level level, const char *role,
    const char *text)
{
	struct timespec now;
	char when[32];
	struct tm tm;

	if (sink.format == FORMAT_TIMESTAMP) {
		wall_timespec(&now);
		gmtime_r(&now.tv_sec, &tm);
		strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%S", &tm);
		sbuf_addf(line, "%s.%03ldZ ", when, now.tv_nsec / 1000000);
	}
	if (sink.format == FORMAT_JOURNAL)
		sbuf_addf(line, "<%d>", levels[level].priority);
	else
		sbuf_addf(line, "ddns-mux: ");
	sbuf_addf(line, "%s%s: %s\n", role, levels[level].name, text);
	line->text[line->len - 1] = '\n'; /* even if truncated */
}

static void
format_syslog(struct sbuf *line, enum log_level level, const char *role,
    const char *text)
{
	time_t now = (time_t)wall_s();
	char when[32];
	struct tm tm;

	localtime_r(&now, &tm);
	strftime(when, sizeof(when), "%b %e %T", &tm);
	sbuf_addf(line, "<%d>%s ddns-mux[%ld]: %s%s",
	    LOG_DAEMON | levels[level].priority, when, (long)getpid(), role,
	    text);
}

/* Builds a struct log_packet. */
static void
format_packet(struct sbuf *line, unsigned kind, const char *text)
{
	sbuf_addf(line, "%c%.*s", (int)kind, LOG_LINE_MAX - 1, text);
}

/* Output. The caller holds queue.lock. */

/* Writes without blocking. Returns as write(2) does. */
static ssize_t
write_to_sink(const char *data, size_t len)
{
	struct pollfd pfd = {.fd = sink.fd, .events = POLLOUT};

	switch (sink.kind) {
	case SINK_STDERR:
		/* A writable pipe or socket has space for a whole line. */
		if (poll(&pfd, 1, 0) == 1)
			return write(sink.fd, data, len);
		errno = EAGAIN;
		break;
	case SINK_SYSLOG:
		/* Avoid syslog(3), which blocks if syslogd stalls. */
		if (compat_send_to_syslog(sink.fd, data, len))
			return (ssize_t)len;
		break;
	case SINK_CHANNEL:
		return send(sink.fd, data, len, 0);
	}
	return -1;
}

static void
count_dropped(uint64_t count)
{
	queue.dropped += count;
	queue.unreported += count;
}

/* Adds bytes to an account, or to the other lines if it is NULL. */
static void
charge(size_t *account, size_t size)
{
	if (account == NULL) {
		queue.unaccounted += size;
		return;
	}
	*account += size;
	queue.accounted += size;
}

/* Undoes charge(). */
static void
refund(size_t *account, size_t size)
{
	if (account == NULL) {
		queue.unaccounted -= size;
		return;
	}
	*account -= size;
	queue.accounted -= size;
}

/* Returns whether a line fits. The parent has no accounts, and uses their space
 * for the records of a worker that has to exit. */
static bool
has_space(unsigned kind, const struct entry *entry)
{
	size_t size = sizeof(*entry) + entry->len;
	bool is_relayed_record =
	    kind == LOG_RECORD && sink.kind != SINK_CHANNEL;

	if (size > queue.ring.size - queue.ring.len)
		return false;
	return entry->account != NULL || is_relayed_record ||
	       queue.unaccounted + size <= QUEUE_SIZE;
}

/* Formats a line and queues it with an entry, whose len is set here. Returns
 * false if the queue is full. */
static bool
enqueue(unsigned kind, const char *role, const char *text, struct entry entry)
{
	char buf[OUTPUT_MAX];
	struct sbuf line;

	sbuf_init(&line, buf, sizeof(buf));
	if (sink.kind == SINK_STDERR)
		format_stderr(&line, level_of(kind), role, text);
	else if (sink.kind == SINK_SYSLOG)
		format_syslog(&line, level_of(kind), role, text);
	else
		format_packet(&line, kind, text);
	entry.len = line.len;
	if (!has_space(kind, &entry))
		return false;
	charge(entry.account, sizeof(entry) + entry.len);
	if (queue.ring.len == 0)
		queue.progress_us = mono_us();
	ring_push(&queue.ring, &entry, sizeof(entry));
	ring_push(&queue.ring, buf, entry.len);
	return true;
}

/* Writes queued lines until the sink is full. Other errors drop the line. */
static void
write_queued(void)
{
	char buf[OUTPUT_MAX];
	struct entry entry;
	ssize_t n;

	while (queue.ring.len > 0) {
		ring_peek(&queue.ring, 0, &entry, sizeof(entry));
		ring_peek(&queue.ring, sizeof(entry), buf, entry.len);
		buf[entry.len] = '\0';
		n = write_to_sink(buf + queue.written,
		    entry.len - queue.written);
		if (n == -1 &&
		    (errno == EAGAIN || errno == ENOBUFS || errno == EINTR))
			return;
		if (n != -1 && (queue.written += (size_t)n) < entry.len)
			return;
		if (n == -1 && entry.reported == 0)
			count_dropped(1);
		else if (n == -1)
			queue.unreported += entry.reported;
		refund(entry.account, sizeof(entry) + entry.len);
		ring_pop(&queue.ring, sizeof(entry) + entry.len);
		queue.written = 0;
		queue.progress_us = mono_us();
	}
}

/* Queues the number of dropped messages, if that is due and there is space. A
 * worker leaves the line to the parent, where it could itself be dropped. */
static void
report_dropped(void)
{
	bool is_worker = sink.kind == SINK_CHANNEL;
	char text[64];

	if (queue.unreported == 0 || mono_us() < queue.report_us)
		return;
	snprintf(text, sizeof(text), "%llu%s",
	    (unsigned long long)queue.unreported,
	    is_worker ? "" : " log messages dropped");
	if (!enqueue(is_worker ? LOG_DROPPED : LEVEL_WARNING, sink.role, text,
		(struct entry){.reported = queue.unreported}))
		return;
	queue.unreported = 0;
	queue.report_us = mono_us() + REPORT_INTERVAL_US;
}

static bool
is_stalled(void)
{
	return mono_us() >= queue.progress_us + STALLED_US;
}

/* The remaining functions take queue.lock where they need it. */

uint64_t
log_flush(void)
{
	uint64_t due_us = MONO_NEVER;

	(void)pthread_mutex_lock(&queue.lock);
	write_queued();
	report_dropped();
	if (queue.ring.len > 0)
		due_us =
		    mono_us() + (is_stalled() ? STALLED_RETRY_US : RETRY_US);
	else if (queue.unreported > 0)
		due_us = queue.report_us;
	(void)pthread_mutex_unlock(&queue.lock);
	return due_us;
}

void
log_drain(void)
{
	uint64_t until_us = mono_us() + DRAIN_US;

	queue.report_us = 0;
	/* A parent that has paused reads again once the worker has to exit. */
	if (sink.kind == SINK_CHANNEL)
		queue.progress_us = mono_us();
	while (log_flush() != MONO_NEVER && queue.ring.len > 0 &&
	       !is_stalled() && mono_us() < until_us)
		(void)poll(NULL, 0, RETRY_US / 1000);
}

bool
log_is_congested(void)
{
	bool is_congested;

	(void)pthread_mutex_lock(&queue.lock);
	is_congested = queue.unaccounted > CONGESTED_SIZE;
	if (sink.kind == SINK_CHANNEL && is_stalled())
		is_congested = false;
	(void)pthread_mutex_unlock(&queue.lock);
	return is_congested;
}

void
log_count_suppressed(void)
{
	(void)pthread_mutex_lock(&queue.lock);
	queue.dropped++;
	(void)pthread_mutex_unlock(&queue.lock);
}

uint64_t
log_dropped(void)
{
	uint64_t dropped;

	(void)pthread_mutex_lock(&queue.lock);
	dropped = queue.dropped;
	(void)pthread_mutex_unlock(&queue.lock);
	return dropped;
}

static void
emit_line(unsigned kind, const char *role, const char *text, size_t *account)
{
	int saved = errno;

	(void)pthread_mutex_lock(&queue.lock);
	report_dropped();
	if (!enqueue(kind, role, text, (struct entry){.account = account}))
		count_dropped(1);
	write_queued();
	(void)pthread_mutex_unlock(&queue.lock);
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
	emit_line(level, sink.role, text, NULL);
}

void
log_record(const char *text)
{
	emit_line(LOG_RECORD, sink.role, text, NULL);
}

bool
log_reserve(size_t account, size_t size)
{
	size_t *held = &queue.accounts[account % ACCOUNTS];
	bool is_allowed;

	(void)pthread_mutex_lock(&queue.lock);
	is_allowed =
	    queue.accounted <= RESERVABLE_SIZE &&
	    share_allows(*held, size, RESERVABLE_SIZE - queue.accounted);
	if (is_allowed)
		charge(held, size);
	(void)pthread_mutex_unlock(&queue.lock);
	return is_allowed;
}

void
log_record_reserved(size_t account, const char *text)
{
	emit_line(LOG_RECORD, sink.role, text,
	    &queue.accounts[account % ACCOUNTS]);
}

void
log_unreserve(size_t account, size_t size)
{
	(void)pthread_mutex_lock(&queue.lock);
	refund(&queue.accounts[account % ACCOUNTS], size);
	(void)pthread_mutex_unlock(&queue.lock);
}

bool
log_packet_text(const struct log_packet *packet, size_t len,
    char text[LOG_LINE_MAX])
{
	size_t i, n = len - offsetof(struct log_packet, text);

	if (len <= offsetof(struct log_packet, text) || n >= LOG_LINE_MAX ||
	    (packet->kind > LEVEL_DEBUG && packet->kind != LOG_RECORD &&
		packet->kind != LOG_DROPPED))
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
log_relay(unsigned kind, const char *text, size_t index)
{
	char role[32];

	if (kind == LOG_DROPPED) {
		(void)pthread_mutex_lock(&queue.lock);
		count_dropped((uint64_t)strtonum(text, 0, UINT32_MAX, NULL));
		(void)pthread_mutex_unlock(&queue.lock);
		return;
	}
	snprintf(role, sizeof(role), "worker %zu: ", index);
	emit_line(kind, role, text, NULL);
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
