/* SPDX-License-Identifier: ISC */
#include "parent/conf_reader.h"

#include <sys/types.h>
#include <sys/wait.h>

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/log.h"
#include "base/mono.h"
#include "net/sock.h"
#include "os/detach.h"
#include "os/signals.h"

#define PATIENCE_US 5000000

/* What goes through the pipe; a configuration follows a READER_CONF. */
struct reader_msg {
	enum { READER_COMPLAINT, READER_CONF, READER_NO_CONF } kind;
	enum conf_severity severity;
	unsigned line;
	char file[PATH_MAX];
	char message[LOG_LINE_MAX];
};

/* The child's side: it needs no clock, since the parent ends a child that takes
 * too long. */

static bool
send_octets(int fd, const void *data, size_t len)
{
	const char *at = data;
	ssize_t n;

	while (len > 0) {
		n = write(fd, at, len);
		if (n == -1 && !sock_is_transient(errno))
			return false;
		if (n > 0) {
			at += n;
			len -= (size_t)n;
		}
	}
	return true;
}

static void
send_complaint(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	struct reader_msg msg = {READER_COMPLAINT, severity, line, "", ""};
	const int *fd = arg;

	strlcpy(msg.file, file, sizeof(msg.file));
	strlcpy(msg.message, message, sizeof(msg.message));
	if (!send_octets(*fd, &msg, sizeof(msg)))
		_exit(1);
}

static _Noreturn void
run_child(int fd, struct conf *conf, const char *file)
{
	const struct conf_sink sink = {send_complaint, &fd};
	struct reader_msg msg = {.kind = READER_NO_CONF};

	/* Nobody else would end it, nor free the sockets that it has. */
	(void)compat_set_pdeathsig(SIGKILL);
	/* libconfig's last words name no file. */
	detach_redirect_stdio();
	if (conf_load(conf, file, &sink))
		msg.kind = READER_CONF;
	if (!send_octets(fd, &msg, sizeof(msg)) ||
	    (msg.kind == READER_CONF &&
		!send_octets(fd, conf, conf->used_size)))
		_exit(1);
	conf_free(conf);
	_exit(0);
}

/* The parent's side */

struct receiver {
	int fd;
	uint64_t until_us;
	int error; /* why it has failed; EPIPE: the child has ended */
};

static bool
receive_octets(struct receiver *r, void *data, size_t len)
{
	struct pollfd pfd = {.fd = r->fd, .events = POLLIN};
	char *at = data;
	int timeout_ms, ready;
	ssize_t n;

	while (len > 0 && r->error == 0) {
		timeout_ms = mono_timeout_ms(r->until_us);
		ready = timeout_ms > 0 ? poll(&pfd, 1, timeout_ms) : 0;
		if (ready == 0)
			r->error = ETIMEDOUT;
		else if (ready == -1 && errno != EINTR)
			r->error = errno;
		if (ready != 1)
			continue;
		n = read(r->fd, at, len);
		if (n > 0) {
			at += n;
			len -= (size_t)n;
		} else if (n == 0) {
			r->error = EPIPE;
		} else if (!sock_is_transient(errno)) {
			r->error = errno;
		}
	}
	return len == 0;
}

static const char *
reason(int error)
{
	switch (error) {
	case EPIPE:
		return "cannot be read (parser exited); check for an included "
		       "directory or low memory";
	case ETIMEDOUT:
		return "cannot be read (timeout after 5 s); check for an "
		       "included FIFO";
	default:
		return strerror(error);
	}
}

/* conf has the address that it has in the child, so what points into it holds.
 */
static bool
receive_conf(
    int fd, struct conf *conf, const char *file, const struct conf_sink *sink)
{
	struct receiver r = {.fd = fd, .until_us = mono_us() + PATIENCE_US};
	struct reader_msg msg;

	while (receive_octets(&r, &msg, sizeof(msg)) &&
	       msg.kind == READER_COMPLAINT)
		sink->report(
		    sink->arg, msg.severity, msg.file, msg.line, msg.message);
	if (r.error == 0 && msg.kind == READER_NO_CONF)
		return false;
	/* The struct comes first, and says how much follows. */
	if (receive_octets(&r, conf, sizeof(*conf)) &&
	    receive_octets(&r, conf + 1, conf->used_size - sizeof(*conf))) {
		conf_shrink(conf);
		return true;
	}
	sink->report(sink->arg, CONF_ERROR, file, 0, reason(r.error));
	return false;
}

struct conf *
conf_reader_load(const char *file, const struct conf_sink *sink, bool is_check)
{
	struct conf *conf = conf_new();
	bool is_good = false;
	char message[200];
	pid_t pid = -1;
	int fds[2] = {-1, -1};

	signals_block();
	if (conf != NULL && pipe(fds) != -1)
		pid = fork();
	if (pid == 0) {
		/* So that a write fails if the parent has ended. */
		close(fds[0]);
		run_child(fds[1], conf, file);
	}
	if (fds[1] != -1)
		close(fds[1]);
	if (pid == -1) {
		snprintf(message, sizeof(message),
		    "cannot be read: cannot start the parser process: %s",
		    strerror(errno));
		sink->report(sink->arg, CONF_ERROR, file, 0, message);
	} else {
		is_good = receive_conf(fds[0], conf, file, sink);
		/* It has nothing more to say. */
		(void)kill(pid, SIGKILL);
		while (waitpid(pid, NULL, 0) == -1 && errno == EINTR)
			;
	}
	if (fds[0] != -1)
		close(fds[0]);
	signals_unblock();
	if (is_good && (is_check || !conf->is_masked))
		return conf;
	if (is_good)
		sink->report(sink->arg, CONF_ERROR, conf->file, 0,
		    "keys are masked (output of -nv); insert the real secrets");
	conf_free(conf);
	return NULL;
}
