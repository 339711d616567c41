/* SPDX-License-Identifier: ISC */
#include "lib/os/conf_reader.h"

#include <sys/types.h>
#include <sys/wait.h>

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/net/sock.h"
#include "lib/os/detach.h"
#include "lib/os/privs.h"
#include "lib/os/signals.h"

#define TIMEOUT_US 5000000
#define USER_NAME_MAX 256

/* A message from the child. The configuration follows READER_CONF. */
struct reader_msg {
	enum { READER_DIAG, READER_CONF, READER_NO_CONF } kind;
	enum conf_severity severity;
	unsigned line;
	char file[PATH_MAX];
	char message[LOG_LINE_MAX];
};

/* Runs in the child and may block: the parent enforces the timeout. */

static bool
write_all(int fd, const void *data, size_t len)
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
send_diag(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	struct reader_msg msg = {READER_DIAG, severity, line, "", ""};
	const int *fd = arg;

	strlcpy(msg.file, file, sizeof(msg.file));
	strlcpy(msg.message, message, sizeof(msg.message));
	if (!write_all(*fd, &msg, sizeof(msg)))
		_exit(1);
}

/* The daemon could not reload a file that is out of its user's reach, so such a
 * file is taken to be a copy that will be installed as CONF_FILE_DEFAULT. */
static bool
load_in_place_or_as_copy(struct conf *conf, const char *file,
    const struct conf_sink *sink)
{
	char user[USER_NAME_MAX];
	int fd;

	conf_find_user(file, user, sizeof(user));
	if (!privs_is_out_of_reach(file, user) ||
	    privs_is_out_of_reach(CONF_FILE_DEFAULT, user) ||
	    (fd = conf_open(file)) == -1)
		return conf_load(conf, file, sink);
	sink->report(sink->arg, CONF_WARNING, file, 0,
	    "the daemon's user cannot enter its directory, so it is checked as "
	    "a copy of " CONF_FILE_DEFAULT);
	if (!privs_drop(user)) {
		close(fd);
		sink->report(sink->arg, CONF_ERROR, file, 0,
		    "cannot switch to that user");
		return false;
	}
	if (!conf_load_copy(conf, file, fd, sink))
		return false;
	if (strcmp(conf->user, user) == 0)
		return true;
	sink->report(sink->arg, CONF_ERROR, file, 0,
	    "the includes next to this copy change \"user\"; first install "
	    "them in " CONF_DIR_DEFAULT);
	return false;
}

static _Noreturn void
run_child(int fd, struct conf *conf, const char *file, bool may_be_copy)
{
	const struct conf_sink sink = {send_diag, &fd};
	struct reader_msg msg = {.kind = READER_NO_CONF};

	/* An orphaned child could keep inherited sockets open indefinitely. */
	(void)compat_set_pdeathsig(SIGKILL);
	/* Discard libconfig's fatal messages, which do not name the file. */
	detach_redirect_stdio();
	if (may_be_copy ? load_in_place_or_as_copy(conf, file, &sink)
			: conf_load(conf, file, &sink))
		msg.kind = READER_CONF;
	if (!write_all(fd, &msg, sizeof(msg)) ||
	    (msg.kind == READER_CONF && !write_all(fd, conf, conf->used_size)))
		_exit(1);
	conf_free(conf);
	_exit(0);
}

/* Parent process */

struct receiver {
	int fd;
	uint64_t until_us;
	int error; /* errno value; EPIPE: the child has exited */
};

static bool
read_all(struct receiver *receiver, void *data, size_t len)
{
	struct pollfd pfd = {.fd = receiver->fd, .events = POLLIN};
	char *at = data;
	int timeout_ms, ready;
	ssize_t n;

	while (len > 0 && receiver->error == 0) {
		timeout_ms = mono_timeout_ms(receiver->until_us);
		ready = timeout_ms > 0 ? poll(&pfd, 1, timeout_ms) : 0;
		if (ready == 0)
			receiver->error = ETIMEDOUT;
		else if (ready == -1 && errno != EINTR)
			receiver->error = errno;
		if (ready != 1)
			continue;
		n = read(receiver->fd, at, len);
		if (n > 0) {
			at += n;
			len -= (size_t)n;
		} else if (n == 0) {
			receiver->error = EPIPE;
		} else if (!sock_is_transient(errno)) {
			receiver->error = errno;
		}
	}
	return len == 0;
}

static const char *
error_text(int error)
{
	switch (error) {
	case EPIPE:
		return "cannot be read (parser exited); check for an included "
		       "directory";
	case ETIMEDOUT:
		return "cannot be read (timeout after 5 s); check for an "
		       "included FIFO";
	default:
		return strerror(error);
	}
}

/* conf has the same address in the child, so its pointers remain valid. */
static bool
receive_conf(int fd, struct conf *conf, const char *file,
    const struct conf_sink *sink)
{
	struct receiver receiver = {
	    .fd = fd, .until_us = mono_us() + TIMEOUT_US};
	struct reader_msg msg;

	while (read_all(&receiver, &msg, sizeof(msg)) &&
	       msg.kind == READER_DIAG)
		sink->report(sink->arg, msg.severity, msg.file, msg.line,
		    msg.message);
	if (receiver.error == 0 && msg.kind == READER_NO_CONF)
		return false;
	/* The struct comes first and contains the total size. */
	if (read_all(&receiver, conf, sizeof(*conf)) &&
	    read_all(&receiver, conf + 1, conf->used_size - sizeof(*conf))) {
		conf_shrink(conf);
		return true;
	}
	sink->report(sink->arg, CONF_ERROR, file, 0,
	    error_text(receiver.error));
	return false;
}

static struct conf *
load_in_child(const char *file, const struct conf_sink *sink, bool is_check,
    bool may_be_copy)
{
	struct conf *conf = conf_new();
	bool is_ok = false;
	char message[200];
	pid_t pid = -1;
	int fds[2] = {-1, -1};

	signals_block();
	if (conf != NULL && pipe(fds) != -1)
		pid = fork();
	if (pid == 0) {
		log_after_fork();
		/* Make writes fail if the parent exits. */
		close(fds[0]);
		run_child(fds[1], conf, file, may_be_copy);
	}
	if (fds[1] != -1)
		close(fds[1]);
	if (pid == -1) {
		snprintf(message, sizeof(message),
		    "cannot start the parser process: %s", strerror(errno));
		sink->report(sink->arg, CONF_ERROR, file, 0, message);
	} else {
		is_ok = receive_conf(fds[0], conf, file, sink);
		/* The child has finished or timed out. */
		(void)kill(pid, SIGKILL);
		while (waitpid(pid, NULL, 0) == -1 && errno == EINTR)
			;
	}
	if (fds[0] != -1)
		close(fds[0]);
	signals_unblock();
	if (is_ok && (is_check || !conf->is_masked))
		return conf;
	if (is_ok)
		sink->report(sink->arg, CONF_ERROR, conf->file, 0,
		    "keys are masked (output of -nv); insert the real secrets");
	conf_free(conf);
	return NULL;
}

struct conf *
conf_reader_load(const char *file, const struct conf_sink *sink, bool is_check)
{
	return load_in_child(file, sink, is_check, false);
}

struct conf *
conf_reader_check(const char *file, const struct conf_sink *sink)
{
	bool may_be_copy = geteuid() == 0;

	return load_in_child(file, sink, true, may_be_copy);
}
