/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/child.h"

#include <sys/socket.h>

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/net/sock.h"
#include "lib/os/detach.h"
#include "lib/os/privs.h"
#include "lib/os/signals.h"

#define BACKOFF_US 100000
#define BACKOFF_MAX_US 30000000
#define HEALTHY_US 60000000
/* Maximum lines or frames per read from one worker, for fairness. */
#define READ_BATCH_MAX 256
/* Log rate limit for each worker, at level notice and above. */
#define LINES_MAX 1000
#define LINES_INTERVAL_US 60000000
/*
 * The volume of each worker's log is limited by a leaky bucket, which loses one
 * byte per microsecond. The thresholds are its level in bytes. Above the first,
 * info and debug lines are suppressed. Above the second, lines wait in the
 * worker, which slows down its repairs. The rest is for the queue of a worker
 * that has to exit.
 */
#define VOLUME_VERBOSE_MAX 28000000
#define VOLUME_PAUSE 56000000
#define VOLUME_MAX 64000000
/* How far lines that are suppressed may take the count beyond VOLUME_MAX. */
#define VOLUME_DEBT_MAX 1000000
#define LINE_PREFIX_MAX 64 /* bytes that the parent adds to a line */

_Static_assert(sizeof(struct log_packet) <= SOCK_PACKET_MAX, "line too long");

void
child_init(struct child *c, size_t index)
{
	*c = (struct child){
	    .index = index, .stats_fd = -1, .log_fd = -1, .msg_fd = -1};
}

static void
close_fd(int *fd)
{
	if (*fd != -1)
		close(*fd);
	*fd = -1;
}

static bool
open_pipes(struct child *c, struct worker_setup *setup)
{
	int fds[2];

	setup->stats_fd = setup->log_fd = setup->msg_fd = -1;
	if (sock_pipe(fds) == -1)
		return false;
	c->stats_fd = fds[0];
	setup->stats_fd = fds[1];
	if (sock_packet_pair(fds) == -1)
		return false;
	c->log_fd = fds[0];
	setup->log_fd = fds[1];
	if (sock_pipe(fds) == -1)
		return false;
	setup->msg_fd = fds[0];
	c->msg_fd = fds[1];
	return true;
}

pid_t
child_fork(struct child *c, struct worker_setup *setup)
{
	pid_t pid = -1;
	size_t t;

	if (open_pipes(c, setup)) {
		signals_block();
		pid = fork();
		if (pid == 0)
			return 0;
		signals_unblock();
	}
	if (pid == -1)
		log_error(
		    "worker %zu: cannot start: %s", c->index, strerror(errno));
	close_fd(&setup->stats_fd);
	close_fd(&setup->log_fd);
	close_fd(&setup->msg_fd);
	if (pid == -1) {
		child_close(c);
		return -1;
	}
	c->pid = pid;
	c->is_ready = false;
	for (t = 0; t < CONF_TARGETS_MAX; t++)
		c->health[t] = (struct probe_health){.state = PROBE_CHECKING};
	c->has_settings = true;
	c->started_us = c->last_seen_us = mono_us();
	return pid;
}

void
child_run(const struct worker_setup *setup)
{
	int keep[3 + (LISTENERS_MAX + 1) * CONF_WORKERS_MAX];
	size_t n = 0, i;

	keep[n++] = setup->stats_fd;
	keep[n++] = setup->log_fd;
	keep[n++] = setup->msg_fd;
	for (i = 0; i < setup->conf->workers; i++)
		keep[n++] = setup->relays->fds[i][i != setup->index];
	for (i = 0; i < setup->listen->count; i++)
		n += listen_worker_fds(&setup->listen->listeners[i],
		    setup->index, setup->conf->workers, keep + n);
	privs_close_fds_except(keep, n);
	/* The inherited descriptors would bypass the limits of may_log(). */
	if (!detach_replace_stdio(setup->log_fd)) {
		log_to_channel(setup->log_fd);
		log_error("cannot redirect stderr: %s", strerror(errno));
		_exit(1);
	}
	signals_reset_in_worker();
	signals_unblock();
	setproctitle("worker %zu", setup->index);
	_exit(worker_run(setup));
}

void
child_drain(struct child *c)
{
	close_fd(&c->msg_fd);
}

void
child_kill(struct child *c)
{
	if (c->pid != 0)
		(void)kill(c->pid, SIGKILL);
}

void
child_close(struct child *c)
{
	c->pid = 0;
	close_fd(&c->stats_fd);
	close_fd(&c->log_fd);
	close_fd(&c->msg_fd);
}

void
child_schedule_restart(struct child *c)
{
	uint64_t now = mono_us(), delay = BACKOFF_MAX_US;

	if (now - c->started_us >= HEALTHY_US)
		c->failures = 0;
	if (c->failures < 9)
		delay = (uint64_t)BACKOFF_US << c->failures;
	if (delay > BACKOFF_MAX_US)
		delay = BACKOFF_MAX_US;
	c->failures++;
	c->restart_us = now + delay;
	log_notice("worker %zu: restarting in %llu ms", c->index,
	    (unsigned long long)(delay / 1000));
}

/* Kills a worker that sent an invalid message: it is faulty or compromised. */
static void
kill_sender(struct child *c, int *fd)
{
	log_error(
	    "worker %zu: killed after sending an invalid message", c->index);
	child_kill(c);
	close_fd(fd);
}

/* Starts a new interval of the rate limit, and reports on the last one. */
static void
reset_rate_limit(struct child *c)
{
	if (c->nsuppressed > 0)
		log_warn("worker %zu: %u log messages suppressed (rate limit)",
		    c->index, c->nsuppressed);
	c->nlines = c->nsuppressed = 0;
	c->lines_until_us = mono_us() + LINES_INTERVAL_US;
}

/* Returns the level of the leaky bucket, in bytes. */
static uint64_t
log_volume(const struct child *c)
{
	uint64_t now = mono_us();

	return c->log_empty_us > now ? c->log_empty_us - now : 0;
}

/* Limits the log rate of a worker, which may be compromised. Lines that are
 * logged for every update are limited only by their volume. */
static bool
may_log(struct child *c, unsigned kind, size_t len)
{
	bool is_verbose = kind == LEVEL_INFO || kind == LEVEL_DEBUG;
	uint64_t volume = log_volume(c) + LINE_PREFIX_MAX + len;
	bool is_allowed;

	if (is_verbose && !log_is_enabled((enum log_level)kind))
		return false;
	if (is_verbose)
		is_allowed = volume <= VOLUME_VERBOSE_MAX;
	else if (kind == LOG_RECORD)
		is_allowed = volume <= VOLUME_MAX;
	else
		is_allowed = volume <= VOLUME_MAX && ++c->nlines <= LINES_MAX;

	if (is_allowed) {
		c->log_empty_us = mono_us() + volume;
	} else {
		c->nsuppressed++;
		log_count_suppressed();
	}
	return is_allowed;
}

uint64_t
child_log_due(const struct child *c)
{
	if (log_volume(c) <= VOLUME_PAUSE)
		return UINT64_MAX;
	return c->log_empty_us - VOLUME_PAUSE;
}

/* Returns whether to leave the worker's lines in its own queue for now, which
 * slows down its repairs. A worker that has to exit cannot wait. */
static bool
is_log_paused(const struct child *c)
{
	return c->msg_fd != -1 &&
	       (log_is_congested() || log_volume(c) > VOLUME_PAUSE);
}

/* A worker's stderr is its log socket. If the packet of len bytes is text that
 * was written there, such as a failed assertion, converts it to an error
 * message. Returns the new length. */
static size_t
convert_stderr(struct log_packet *packet, size_t len)
{
	bool is_text = packet->kind == '\n' ||
		       (packet->kind >= ' ' && packet->kind <= '~');

	if (!is_text)
		return len;
	if (len > LOG_LINE_MAX - 1)
		len = LOG_LINE_MAX - 1;
	memmove(packet->text, packet, len);
	packet->kind = LEVEL_ERROR;
	if (len > 1 && packet->text[len - 1] == '\n')
		len--;
	return offsetof(struct log_packet, text) + len;
}

/* Relays a batch of log lines. Returns whether there may be more. */
static bool
read_lines(struct child *c)
{
	struct log_packet packet;
	char text[LOG_LINE_MAX];
	ssize_t n;
	int i;

	if (mono_us() >= c->lines_until_us)
		reset_rate_limit(c);
	for (i = 0; i < READ_BATCH_MAX; i++) {
		if (c->log_fd == -1 ||
		    (n = recv(c->log_fd, &packet, sizeof(packet), 0)) <= 0)
			return false;
		if (!log_packet_text(
			&packet, convert_stderr(&packet, (size_t)n), text))
			kill_sender(c, &c->log_fd);
		else if (packet.kind == LOG_DROPPED ||
			 may_log(c, packet.kind, strlen(text)))
			log_relay(packet.kind, text, c->index);
	}
	return true;
}

/* A new state of a target makes the parent log a line. That counts as this
 * worker's, and if the worker has no volume left, child_is_flooding() holds. */
static void
store_health(struct child *c, const struct probe_health *health)
{
	struct probe_health *stored = &c->health[health->result.target];

	if (health->state != stored->state)
		c->log_empty_us =
		    mono_us() +
		    mono_min(log_volume(c) + LINE_PREFIX_MAX + LOG_LINE_MAX,
			VOLUME_MAX + VOLUME_DEBT_MAX);
	*stored = *health;
}

bool
child_is_flooding(const struct child *c)
{
	return log_volume(c) > VOLUME_MAX;
}

/* Returns false if the frame is invalid. */
static bool
handle_frame(struct child *c, const struct stats_frame *f)
{
	struct probe_health health;

	switch (f->type) {
	case FRAME_READY:
		c->is_ready = true;
		return true;
	case FRAME_HEALTH:
		if (!probe_decode_health(f, c->totals->ntargets, &health))
			return false;
		store_health(c, &health);
		return true;
	case FRAME_MISSED:
		return counters_add_missed(f, c->missed, c->totals->ntargets);
	case FRAME_PROBLEM:
		return problem_list_add(c->problems, f, c->conf, wall_s());
	default:
		return totals_store_frame(c->totals, f);
	}
}

void
child_read(struct child *c)
{
	int frames = READ_BATCH_MAX;
	struct stats_frame f;
	ssize_t n;

	while (c->stats_fd != -1 && frames-- > 0 &&
	       (n = read(c->stats_fd, &f, sizeof(f))) != -1) {
		/* Only read() shows the end of file alike on all systems. */
		if (n == 0) {
			close_fd(&c->stats_fd);
			break;
		}
		/* Frame writes are atomic, so a short read is an error. */
		if ((size_t)n != sizeof(f) || !handle_frame(c, &f)) {
			kill_sender(c, &c->stats_fd);
			break;
		}
		c->last_seen_us = mono_us();
	}
	if (!is_log_paused(c))
		(void)read_lines(c);
}

void
child_read_remaining(struct child *c)
{
	child_read(c);
	while (read_lines(c))
		continue;
	reset_rate_limit(c);
}

void
child_prepare_poll(const struct child *c, struct pollfd pfd[CHILD_PFDS])
{
	pfd[0] = (struct pollfd){.fd = c->stats_fd, .events = POLLIN};
	pfd[1] = (struct pollfd){
	    .fd = is_log_paused(c) ? -1 : c->log_fd, .events = POLLIN};
}

void
child_handle_events(struct child *c, const struct pollfd pfd[CHILD_PFDS])
{
	if ((pfd[0].revents | pfd[1].revents) != 0)
		child_read(c);
	/* Close the socket at EOF, or poll() would spin until SIGCHLD. */
	if ((pfd[1].revents & (POLLIN | POLLHUP)) == POLLHUP)
		close_fd(&c->log_fd);
}
