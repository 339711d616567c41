/* SPDX-License-Identifier: ISC */
#include "lib/os/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

/* Returns false if there is no state_dir. */
static bool
file_path(const struct conf *conf, const char *name, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/%s", conf->state_dir, name);
	return conf->state_dir[0] != '\0';
}

FILE *
state_file_open(const struct conf *conf, const char *name)
{
	char path[PATH_MAX];
	FILE *in;
	int fd;

	if (!file_path(conf, name, path)) {
		errno = ENOENT;
		return NULL;
	}
	fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd == -1) {
		if (errno == ENOTDIR)
			errno = ENOENT;
		return NULL;
	}
	in = fdopen(fd, "r");
	if (in == NULL)
		close(fd);
	return in;
}

/* Makes a rename durable, on file systems that support this. */
static void
sync_directory(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd == -1)
		return;
	(void)fsync(fd);
	close(fd);
}

bool
state_file_write(struct out_file *file, const struct conf *conf,
    const char *name, void (*print)(FILE *out, const void *arg),
    const void *arg)
{
	char path[PATH_MAX];
	FILE *out;

	if (!file_path(conf, name, path))
		return true;
	file->is_durable = true;
	out = out_file_begin(path);
	if (out != NULL)
		print(out, arg);
	out_file_end(file, "state_dir", path, out);
	if (file->error == 0)
		sync_directory(conf->state_dir);
	return file->error == 0;
}
