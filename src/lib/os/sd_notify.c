/* SPDX-License-Identifier: ISC */
#include "lib/os/sd_notify.h"

#include <sys/socket.h>

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/net/sock.h"

#define SEND_TIMEOUT_MS 100 /* also the retry interval */

static struct {
	int fd; /* -1 without a service manager */
	uint64_t interval_us; /* 0: no watchdog */
	uint64_t next_us;
	bool is_busy; /* the last send failed: do not block again */
	char unsent[512]; /* the last notification, if it must be retried */
} state = {-1, 0, 0, false, ""};

/* Returns whether text is this process's PID. */
static bool
is_our_pid(const char *text)
{
	const char *error;

	return strtonum(text, 1, INT64_MAX, &error) == (long long)getpid();
}

void
sd_notify_open(void)
{
	const char *path = getenv("NOTIFY_SOCKET");
	const char *usec = getenv("WATCHDOG_USEC");
	const char *pid = getenv("WATCHDOG_PID"), *error;

	if (path != NULL) {
		state.fd = sock_connect_unix(path, SOCK_DGRAM);
		if (state.fd == -1 ||
		    (state.fd = sock_set_flags(state.fd)) == -1)
			log_warn("cannot reach NOTIFY_SOCKET %s: %s", path,
			    strerror(errno));
	}
	/* Notify at half the timeout, as sd_watchdog_enabled(3) advises. */
	if (usec != NULL && (pid == NULL || is_our_pid(pid)))
		state.interval_us =
		    (uint64_t)strtonum(usec, 2, INT64_MAX, &error) / 2;
	(void)unsetenv("NOTIFY_SOCKET");
	(void)unsetenv("WATCHDOG_USEC");
	(void)unsetenv("WATCHDOG_PID");
}

/* Sends with a short timeout: all services share the manager's small queue. */
static bool
try_send(const char *text)
{
	struct pollfd pfd = {.fd = state.fd, .events = POLLOUT};

	(void)poll(&pfd, 1, state.is_busy ? 0 : SEND_TIMEOUT_MS);
	state.is_busy = sock_send(state.fd, text, strlen(text)) == -1;
	if (state.is_busy)
		log_debug("cannot send to NOTIFY_SOCKET");
	return !state.is_busy;
}

void
sd_notify_send(const char *fmt, ...)
{
	char text[512];
	va_list ap;
	int len;

	if (state.fd == -1)
		return;
	va_start(ap, fmt);
	len = vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (len > 0 && (size_t)len < sizeof(text))
		strlcpy(state.unsent, try_send(text) ? "" : text,
		    sizeof(state.unsent));
}

void
sd_notify_reloading(uint64_t now_us)
{
	sd_notify_send("RELOADING=1\nMONOTONIC_USEC=%llu",
	    (unsigned long long)now_us);
}

uint64_t
sd_notify_tick(uint64_t now_us)
{
	if (state.unsent[0] != '\0' && try_send(state.unsent))
		state.unsent[0] = '\0';
	if (state.fd != -1 && state.interval_us != 0 &&
	    now_us >= state.next_us && try_send("WATCHDOG=1"))
		state.next_us = now_us + state.interval_us;
	if (state.is_busy)
		return now_us + SEND_TIMEOUT_MS * 1000;
	return state.fd == -1 || state.interval_us == 0 ? MONO_NEVER
							: state.next_us;
}
