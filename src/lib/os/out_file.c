/* SPDX-License-Identifier: ISC */
#include "lib/os/out_file.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"

/* Builds the temporary file name. Sets errno and returns false if too long. */
static bool
temp_path(const char *path, char temp[PATH_MAX])
{
	int n = snprintf(temp, PATH_MAX, "%s.new", path);

	if (n > 0 && n < PATH_MAX)
		return true;
	errno = ENAMETOOLONG;
	return false;
}

FILE *
out_file_begin(const char *path)
{
	char temp[PATH_MAX];
	FILE *out = NULL;
	int fd;

	/* Never write to an existing file: it could be a link. */
	if (!temp_path(path, temp) || (unlink(temp) == -1 && errno != ENOENT))
		return NULL;
	fd = open(temp, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
	    0644);
	if (fd == -1)
		return NULL;
	/* Make the file world-readable regardless of the umask. */
	if (fchmod(fd, 0644) == 0)
		out = fdopen(fd, "w");
	if (out == NULL)
		close(fd);
	return out;
}

void
out_file_end(struct out_file *file, const char *setting, const char *path,
    FILE *out)
{
	char temp[PATH_MAX];
	bool is_complete;
	int error = 0;

	if (out == NULL || !temp_path(path, temp)) {
		error = errno;
	} else {
		is_complete = !ferror(out);
		if (file->is_durable)
			is_complete &=
			    fflush(out) == 0 && fsync(fileno(out)) == 0;
		/* Some file systems report ENOSPC only on close. */
		is_complete &= fclose(out) == 0;
		if (!is_complete || rename(temp, path) == -1) {
			error = errno;
			(void)unlink(temp);
		}
	}
	if (error == file->error)
		return;
	file->error = error;
	if (error == 0)
		log_notice("%s \"%s\": writable again", setting, path);
	else
		log_warn("%s \"%s\": %s; check that the service user can "
			 "write to the directory",
		    setting, path, strerror(error));
}
