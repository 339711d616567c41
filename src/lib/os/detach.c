/* SPDX-License-Identifier: ISC */
#include "lib/os/detach.h"

#include <sys/types.h>

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"

static int ready_fd; /* pipe to the waiting foreground process */

bool
detach_begin(void)
{
	int fds[2];
	char byte;
	ssize_t n;
	pid_t pid;

	/* The pipe is blocking: the foreground process only waits on it. */
	if (pipe(fds) == -1 || (pid = fork()) == -1) {
		log_error("cannot detach: %s", strerror(errno));
		return false;
	}
	if (pid != 0) {
		close(fds[1]);
		do
			n = read(fds[0], &byte, 1);
		while (n == -1 && errno == EINTR);
		_exit(n == 1 ? 0 : 1);
	}
	close(fds[0]);
	ready_fd = fds[1];
	if (setsid() == -1 || chdir("/") == -1) {
		log_error("cannot detach: %s", strerror(errno));
		return false;
	}
	return true;
}

void
detach_ready(void)
{
	if (write(ready_fd, "", 1) == -1)
		log_warn("cannot notify the foreground process: %s",
		    strerror(errno));
	close(ready_fd);
	detach_redirect_stdio();
}

void
detach_open_stdio(void)
{
	int fd;

	do
		fd = open("/dev/null", O_RDWR);
	while (fd != -1 && fd <= STDERR_FILENO);
	if (fd != -1)
		close(fd);
}

bool
detach_replace_stdio(int fd)
{
	return dup2(fd, STDIN_FILENO) != -1 && dup2(fd, STDOUT_FILENO) != -1 &&
	       dup2(fd, STDERR_FILENO) != -1;
}

void
detach_redirect_stdio(void)
{
	int fd = open("/dev/null", O_RDWR);

	if (fd == -1)
		return;
	(void)detach_replace_stdio(fd);
	if (fd > STDERR_FILENO)
		close(fd);
}
