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
lock_and_write(struct pid_file *file)
{
	struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
	char pid[24] = "";
	struct stat st;
	int len;

	/* Unlike flock(), fcntl() requires write access for a write lock. */
	if (fcntl(file->fd, F_SETLK, &whole) == -1) {
		if (errno != EACCES && errno != EAGAIN)
			log_error("PID file %s: cannot lock: %s", file->path,
			    strerror(errno));
		else if (pread(file->fd, pid, sizeof(pid) - 1, 0) > 0)
			log_error("%s: already running, pid %.*s", file->path,
			    (int)strcspn(pid, "\n"), pid);
		else
			log_error("%s: already running", file->path);
		return false;
	}
	/* A hard link could make us overwrite an unrelated file. No links means
	 * that the previous daemon has just removed the file. */
	if (fstat(file->fd, &st) == -1 || !S_ISREG(st.st_mode) ||
	    st.st_nlink != 1) {
		log_error("%s: not a regular file, or hard-linked; remove it",
		    file->path);
		return false;
	}
	file->is_locked = true;
	len = snprintf(pid, sizeof(pid), "%ld\n", (long)getpid());
	if (ftruncate(file->fd, 0) == -1 ||
	    pwrite(file->fd, pid, (size_t)len, 0) != len) {
		log_error("PID file %s: cannot write: %s", file->path,
		    strerror(errno));
		return false;
	}
	return true;
}

bool
pid_file_open(struct pid_file *file, const char *path)
{
	*file = (struct pid_file){.path = path, .fd = -1};
	if (path == NULL)
		return true;
	file->fd = open(path,
	    O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0644);
	if (file->fd == -1)
		log_error("PID file %s: cannot open: %s", path,
		    strerror(errno));
	return file->fd != -1 && lock_and_write(file);
}

void
pid_file_remove(struct pid_file *file)
{
	if (file->is_locked && unlink(file->path) == -1 &&
	    ftruncate(file->fd, 0) == -1)
		log_warn("PID file %s: cannot remove: %s", file->path,
		    strerror(errno));
	if (file->fd != -1)
		close(file->fd);
}
