/* SPDX-License-Identifier: ISC */
#include "parent/state_file.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/log.h"

/* Allocates disk space now, to detect a full disk early. Returns 0, or an errno
 * value after restoring the original size. */
static int
preallocate(int fd, off_t from, off_t to)
{
	static const char zeros[65536];
	int error = compat_fallocate(fd, from, to - from);
	off_t at = from;
	ssize_t n = 1;

	/* ZFS cannot preallocate and returns either error; write zeros. */
	if (error == EINVAL || error == EOPNOTSUPP) {
		while (at < to && n > 0) {
			n = pwrite(fd, zeros,
			    to - at < (off_t)sizeof(zeros) ? (size_t)(to - at)
							   : sizeof(zeros),
			    at);
			at += n;
		}
		error = n > 0 ? 0 : errno;
	}
	if (error != 0 && ftruncate(fd, from) == -1)
		log_warn("state_dir: cannot truncate a partly allocated file");
	return error;
}

int
state_file_open(
    const struct conf *conf, const char *name, size_t size, const char *what)
{
	char path[PATH_MAX];
	struct stat st = {.st_size = 0};
	int fd, error = 0;

	snprintf(path, sizeof(path), "%s/%s", conf->state_dir, name);
	fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd == -1 || fstat(fd, &st) == -1)
		error = errno;
	else if (!S_ISREG(st.st_mode))
		error = EINVAL;
	if (error == 0 && (uint64_t)st.st_size < size)
		error = preallocate(fd, st.st_size, (off_t)size);
	if (error == 0)
		return fd;
	log_warn("%s: %s; %s is not persisted", path, strerror(error), what);
	if (fd != -1)
		close(fd);
	return -1;
}
