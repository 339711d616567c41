/* SPDX-License-Identifier: ISC */
#include "parent/shared.h"

#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/log.h"
#include "base/mono.h"

/* Extends a file with zeros, so that a full disk is detected now and not by
 * SIGBUS. Returns 0, or an errno value after restoring the original size. */
static int
zero_fill(int fd, off_t from, off_t to)
{
	static const char zeros[65536];
	int error = 0;
	ssize_t n;
	off_t at;

	for (at = from; at < to && error == 0; at += n) {
		n = pwrite(fd, zeros,
		    to - at < (off_t)sizeof(zeros) ? (size_t)(to - at)
						   : sizeof(zeros),
		    at);
		if (n <= 0)
			error = n == 0 ? ENOSPC : errno;
	}
	if (error != 0 && ftruncate(fd, from) == -1)
		log_warn(
		    "state_dir: cannot truncate the incomplete replay file: %s",
		    strerror(errno));
	return error;
}

/* Opens or creates the replay cache's file with at least size bytes. Returns
 * its descriptor, or -1 after a warning. */
static int
open_replay_file(const struct conf *conf, size_t size)
{
	char path[PATH_MAX];
	struct stat st;
	int fd, error;

	snprintf(path, sizeof(path), "%s/replays", conf->state_dir);
	fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd == -1 || fstat(fd, &st) == -1)
		error = errno;
	else if (!S_ISREG(st.st_mode))
		error = EINVAL;
	else
		error = zero_fill(fd, st.st_size, (off_t)size);
	if (error == 0)
		return fd;
	log_warn("%s: %s; replay cache is not persisted%s", path,
	    strerror(error),
	    error == EACCES ? "; make \"user\" the owner of state_dir" : "");
	if (fd != -1)
		close(fd);
	return -1;
}

/* Maps the file fd, or anonymous memory if fd is -1. */
static void *
map_shared(size_t size, int fd)
{
	void *mem = mmap(NULL, size, PROT_READ | PROT_WRITE,
	    MAP_SHARED | (fd == -1 ? MAP_ANON : 0), fd, 0);

	if (mem != MAP_FAILED)
		return mem;
	log_error("cannot map shared memory: %s", strerror(errno));
	return NULL;
}

bool
shared_open(struct shared *shared, const struct conf *conf)
{
	uint64_t secret[2], now_s = wall_s();
	size_t size;
	int fd = -1;

	shared->replay_sets = 1;
	while (shared->replay_sets * REPLAY_WAYS < conf->replay_cache_size)
		shared->replay_sets *= 2;
	size = replay_shared_size(shared->replay_sets);
	/* Persist the cache, so that a restart does not allow replays. */
	if (conf->state_dir[0] != '\0')
		fd = open_replay_file(conf, size);
	shared->replay_table = map_shared(size, fd);
	shared->lock_fd = fd;
	shared->sync_cache = map_shared(sizeof(*shared->sync_cache), -1);
	if (shared->replay_table == NULL || shared->sync_cache == NULL)
		return false;
	arc4random_buf(
	    shared->sync_cache->key, sizeof(shared->sync_cache->key));
	arc4random_buf(secret, sizeof(secret));
	replay_shared_init(shared->replay_table, shared->replay_sets, secret,
	    now_s - mono_us() / 1000000, now_s);
	return true;
}

bool
shared_lock(const struct shared *shared)
{
	return shared->lock_fd == -1 ||
	       flock(shared->lock_fd, LOCK_EX | LOCK_NB) == 0;
}

/* Includes a spare entry, because mmap() rejects a size of 0. */
static size_t
status_size(const struct conf *conf)
{
	return (conf->sync_zones.count * conf->ntargets + 1) *
	       sizeof(struct sync_status);
}

struct sync_status *
shared_status_new(const struct conf *conf)
{
	return map_shared(status_size(conf), -1);
}

void
shared_status_free(struct sync_status *status, const struct conf *conf)
{
	if (status != NULL)
		(void)munmap(status, status_size(conf));
}
