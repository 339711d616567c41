/* SPDX-License-Identifier: ISC */
#include "parent/out_file.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"

/* The name that it has until it is whole. */
static bool
name_new(const char *path, char new[PATH_MAX])
{
	int n = snprintf(new, PATH_MAX, "%s.new", path);

	if (n > 0 && n < PATH_MAX)
		return true;
	errno = ENAMETOOLONG;
	return false;
}

FILE *
out_file_begin(const char *path)
{
	char new[PATH_MAX];
	FILE *out = NULL;
	int fd;

	/* Whatever has this name is not written into. */
	if (!name_new(path, new) || (unlink(new) == -1 && errno != ENOENT))
		return NULL;
	fd = open(
	    new, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
	if (fd == -1)
		return NULL;
	/* Readable by all, whatever the umask is. */
	if (fchmod(fd, 0644) == 0)
		out = fdopen(fd, "w");
	if (out == NULL)
		close(fd);
	return out;
}

void
out_file_end(
    struct out_file *f, const char *setting, const char *path, FILE *out)
{
	char new[PATH_MAX];
	bool is_whole;
	int error = 0;

	if (out == NULL || !name_new(path, new)) {
		error = errno;
	} else {
		is_whole = !ferror(out);
		/* Some file systems say only now that they are full. */
		is_whole &= fclose(out) == 0;
		if (!is_whole || rename(new, path) == -1) {
			error = errno;
			(void)unlink(new);
		}
	}
	if (error == f->error)
		return;
	f->error = error;
	if (error == 0)
		log_notice("%s \"%s\": writable again", setting, path);
	else
		log_warn("%s \"%s\": %s; check that the service user can write "
			 "to the directory",
		    setting, path, strerror(error));
}
