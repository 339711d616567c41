/* SPDX-License-Identifier: ISC */
#include "lib/os/disabled.h"

#include <sys/file.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/state_file.h"

#define FILE_NAME "disabled"

/* Reads up to size bytes, and returns their number. Warns of an error. */
static size_t
read_file(const struct conf *conf, char *text, size_t size)
{
	FILE *in = state_file_open(conf, FILE_NAME);
	size_t len = in != NULL ? fread(text, 1, size, in) : 0;

	if (in != NULL ? ferror(in) : errno != ENOENT) {
		log_warn("%s/" FILE_NAME ": %s; all targets are enabled",
		    conf->state_dir, strerror(errno));
		len = 0;
	}
	if (in != NULL)
		(void)fclose(in);
	return len;
}

target_set
disabled_load(const struct conf *conf, bool *is_stale)
{
	char text[CONF_TARGETS_MAX * CONF_NAME_MAX + 1];
	unsigned number = 0, invalid = 0;
	target_set targets = TARGETS_EMPTY;
	char *line, *end;
	size_t len = read_file(conf, text, sizeof(text) - 1);

	*is_stale = false;
	text[len] = '\n';
	for (line = text; line < text + len; line = end + 1) {
		size_t target;

		end = memchr(line, '\n', (size_t)(text + len + 1 - line));
		*end = '\0';
		number++;
		target = conf_find_target(conf, line);
		if (target != TARGET_NONE) {
			targets_add(&targets, target);
			log_notice("target %s: still disabled",
			    conf->targets[target].name);
		} else if (invalid == 0) {
			invalid = number;
		}
	}
	if (invalid != 0) {
		log_warn("%s/" FILE_NAME
			 ":%u: not the name of a target; ignored",
		    conf->state_dir, invalid);
		*is_stale = true;
	}
	return targets;
}

/* The contents of the file. */
struct contents {
	const struct conf *conf;
	target_set targets;
};

static void
print_names(FILE *out, const void *arg)
{
	const struct contents *contents = arg;
	size_t t;

	TARGETS_FOREACH (t, contents->targets)
		fprintf(out, "%s\n", contents->conf->targets[t].name);
}

int
disabled_save(const struct conf *conf, target_set targets)
{
	struct contents contents = {conf, targets};
	struct out_file file = {0};

	(void)state_file_write(&file, conf, FILE_NAME, print_names, &contents);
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
