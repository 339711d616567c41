/* SPDX-License-Identifier: ISC */
#include "lib/os/pid_file.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"

static bool
lock_and_write(struct pid_file *f)
{
	struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	char pid[24] = "";
	struct stat st;
	int len;

	/* Unlike flock(), fcntl() requires write access for a write lock. */
	if (fcntl(f->fd, F_SETLK, &whole) == -1) {
		if (errno != EACCES && errno != EAGAIN)
			log_error("PID file %s: cannot lock: %s", f->path,
			    strerror(errno));
		else if (pread(f->fd, pid, sizeof(pid) - 1, 0) > 0)
			log_error("%s: already running, pid %.*s", f->path,
			    (int)strcspn(pid, "\n"), pid);
		else
			log_error("%s: already running", f->path);
		return false;
	}
	/* A hard link could make us overwrite an unrelated file. No links means
	 * that the previous daemon has just removed the file. */
	if (fstat(f->fd, &st) == -1 || !S_ISREG(st.st_mode) ||
	    st.st_nlink != 1) {
		log_error("%s: not a regular file, or hard-linked; remove it",
		    f->path);
		return false;
	}
	f->is_locked = true;
	len = snprintf(pid, sizeof(pid), "%ld\n", (long)getpid());
	if (ftruncate(f->fd, 0) == -1 ||
	    pwrite(f->fd, pid, (size_t)len, 0) != len) {
		log_error(
		    "PID file %s: cannot write: %s", f->path, strerror(errno));
		return false;
	}
	return true;
}

bool
pid_file_open(struct pid_file *f, const char *path)
{
	*f = (struct pid_file){.path = path, .fd = -1};
	if (path == NULL)
		return true;
	f->fd = open(
	    path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0644);
	if (f->fd == -1)
		log_error(
		    "PID file %s: cannot open: %s", path, strerror(errno));
	return f->fd != -1 && lock_and_write(f);
}

void
pid_file_remove(struct pid_file *f)
{
	if (f->is_locked && unlink(f->path) == -1 && ftruncate(f->fd, 0) == -1)
		log_warn(
		    "PID file %s: cannot remove: %s", f->path, strerror(errno));
	if (f->fd != -1)
		close(f->fd);
}
