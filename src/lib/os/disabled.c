/* SPDX-License-Identifier: ISC */
#include "lib/os/disabled.h"

#include <sys/file.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/out_file.h"

/* Returns false if there is no state_dir. */
static bool
file_path(const struct conf *conf, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/disabled", conf->state_dir);
	return conf->state_dir[0] != '\0';
}

/* Reads up to size bytes. Returns their number, or -1 after a warning. */
static ssize_t
read_file(const char *path, char *text, size_t size)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	ssize_t len;

	if (fd == -1 && (errno == ENOENT || errno == ENOTDIR))
		return 0;
	len = fd == -1 ? -1 : read(fd, text, size);
	if (len == -1)
		log_warn("%s: %s; all targets are enabled", path,
		    strerror(errno));
	if (fd != -1)
		close(fd);
	return len;
}

target_set
disabled_load(const struct conf *conf, bool *is_stale)
{
	char path[PATH_MAX], text[CONF_TARGETS_MAX * CONF_NAME_MAX + 1];
	const struct conf_target *target;
	unsigned number = 0, invalid = 0;
	target_set targets = TARGETS_EMPTY;
	char *line, *end;
	ssize_t len;

	*is_stale = false;
	if (!file_path(conf, path) ||
	    (len = read_file(path, text, sizeof(text) - 1)) <= 0)
		return TARGETS_EMPTY;
	text[len] = '\n';
	for (line = text; line < text + len; line = end + 1) {
		end = memchr(line, '\n', (size_t)(text + len + 1 - line));
		*end = '\0';
		number++;
		target = conf_find_target(conf, line);
		if (target != NULL) {
			targets_add(&targets, (size_t)(target - conf->targets));
			log_notice("target %s: still disabled", target->name);
		} else if (invalid == 0) {
			invalid = number;
		}
	}
	if (invalid != 0) {
		log_warn("%s:%u: not the name of a target; ignored", path,
		    invalid);
		*is_stale = true;
	}
	return targets;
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

int
disabled_save(const struct conf *conf, target_set targets)
{
	struct out_file file = {.is_durable = true};
	char path[PATH_MAX];
	FILE *out;
	size_t t;

	if (!file_path(conf, path))
		return 0;
	out = out_file_begin(path);
	if (out != NULL) {
		TARGETS_FOREACH (t, targets)
			fprintf(out, "%s\n", conf->targets[t].name);
	}
	out_file_end(&file, "state_dir", path, out);
	if (file.error == 0)
		sync_directory(conf->state_dir);
	return file.error;
}

bool
disabled_lock(const struct conf *conf, int *fd)
{
	char path[PATH_MAX];

	*fd = -1;
	if (conf->state_dir[0] == '\0')
		return true;
	snprintf(path, sizeof(path), "%s/lock", conf->state_dir);
	*fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (*fd == -1) {
		log_warn("%s: %s; \"ddns-muxctl disable\" needs a state_dir "
			 "that \"user\" can write",
		    path, strerror(errno));
	} else if (flock(*fd, LOCK_EX | LOCK_NB) == -1) {
		log_error("state_dir %s: in use by another ddns-mux; use one "
			  "directory per instance",
		    conf->state_dir);
		return false;
	}
	return true;
}
