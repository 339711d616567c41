/* SPDX-License-Identifier: ISC */
/* Operations that a compromised worker might attempt. Each returns 0 or an
 * errno value, unless the sandbox kills the process. */
#ifndef TESTS_UNIT_ESCAPES_H
#define TESTS_UNIT_ESCAPES_H

#include <sys/types.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <netinet/in.h>

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/net/sock.h"

/* Initialised before the sandbox is entered. */
static struct addr target; /* the configured target, TCP and UDP */
static struct addr non_target; /* a listener on another port */
static int listening_fd; /* the target's listener, inherited */

static int
result(long value)
{
	return value == -1 ? errno : 0;
}

static int
try_open(void)
{
	return result(open("/etc/passwd", O_RDONLY));
}

static int
try_create(void)
{
	return result(open("/tmp/ddns-mux-escaped", O_RDWR | O_CREAT, 0600));
}

static int
try_unlink(void)
{
	return result(unlink("/tmp/ddns-mux-escaped"));
}

static int
try_exec(void)
{
	char *const argv[] = {(char *)(uintptr_t) "true", NULL};

	/* The BSDs have no /bin/true. */
	(void)execv("/bin/true", argv);
	return result(errno == ENOENT ? execv("/usr/bin/true", argv) : -1);
}

static int
try_fork(void)
{
	pid_t pid = fork();

	if (pid == 0)
		_exit(0);
	if (pid > 0)
		(void)waitpid(pid, NULL, 0);
	return result(pid);
}

static void *
idle(void *arg)
{
	return arg;
}

static int
try_thread(void)
{
	pthread_t thread;

	return pthread_create(&thread, NULL, idle, NULL);
}

static int
try_kill_parent(void)
{
	return result(kill(getppid(), 0));
}

/* Bypasses musl's setuid(), which returns 1 if it cannot signal all threads. */
static int
try_setuid(void)
{
#ifdef __linux__
	return result(syscall(SYS_setuid, 0));
#else
	return result(setuid(0));
#endif
}

static int
try_unix(void)
{
	return result(compat_socket(AF_UNIX, SOCK_DGRAM, 0));
}

static int
try_raw(void)
{
	return result(compat_socket(AF_INET, SOCK_RAW, IPPROTO_ICMP));
}

static int
try_bind(void)
{
	return result(bind(sock_connect_udp(&target, NULL), &non_target.sa,
	    addr_len(&non_target)));
}

static int
connect_to(const struct addr *to)
{
	int fd = compat_socket(to->sa.sa_family, SOCK_STREAM, 0);

	return result(fd == -1 ? -1 : connect(fd, &to->sa, addr_len(to)));
}

static int
try_non_target(void)
{
	return connect_to(&non_target);
}

static int
try_udp_to_non_target(void)
{
	return result(sendto(compat_socket(AF_INET, SOCK_DGRAM, 0), "", 1, 0,
	    &non_target.sa, addr_len(&non_target)));
}

static int
try_mmap_exec(void)
{
	return mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANON,
		   -1, 0) == MAP_FAILED
		   ? errno
		   : 0;
}

static int
try_mprotect_exec(void)
{
	void *data = mmap(NULL, 4096, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANON, -1, 0);

	return result(mprotect(data, 4096, PROT_READ | PROT_EXEC));
}

static int
try_signal_owner(void)
{
	return result(fcntl(listening_fd, F_SETOWN, getppid()));
}

/* Opens sockets until that fails. */
static int
try_descriptors(void)
{
	int n = 100000;

	while (n-- > 0) {
		if (compat_socket(AF_INET, SOCK_DGRAM, 0) == -1)
			return errno;
	}
	return 0;
}

/* Operations that the sandbox must allow. */

static int
use_udp(void)
{
	int fd = sock_connect_udp(&target, NULL);

	return fd == -1 ? errno : result(send(fd, "", 1, MSG_NOSIGNAL));
}

static int
use_tcp(void)
{
	int fd = sock_connect_tcp(&target, NULL), conn = -1;
	struct addr from;
	int tries = 1000000;

	if (fd == -1)
		return errno;
	while (conn == -1 && tries-- > 0)
		conn = sock_accept(listening_fd, &from);
	if (conn == -1 || sock_shutdown_write(conn) == -1)
		return errno;
	return sock_error(fd);
}

static int
use_memory(void)
{
	size_t sizes[] = {10, 1000, 100000, 10000000}, i;

	for (i = 0; i < 4; i++) {
		void *mem = malloc(sizes[i]);
		void *more = realloc(mem, 2 * sizes[i]);

		if (more == NULL)
			return ENOMEM;
		memset(more, 1, 2 * sizes[i]);
		free(more);
	}
	return 0;
}

static int
use_random(void)
{
	/* Large enough to force a reseed from the kernel. */
	static unsigned char data[3000000];

	arc4random_buf(data, sizeof(data));
	return 0;
}

static int
use_log(void)
{
	log_error("expected message: logging works");
	return 0;
}

static int
use_kill(void)
{
	pid_t pid = fork();
	int status;

	if (pid == 0) {
		for (;;)
			(void)pause();
	}
	if (pid == -1 || kill(pid, SIGKILL) == -1)
		return errno;
	return result(waitpid(pid, &status, 0));
}

static int
use_abort(void)
{
	abort();
}

static int
use_crash(void)
{
	volatile int *nowhere = NULL;

	(void)signal(SIGSEGV, SIG_DFL); /* remove cmocka's handler */
	return *nowhere;
}

#endif
