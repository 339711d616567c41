/* SPDX-License-Identifier: ISC */
#include "parent/shared.h"

#include <sys/file.h>
#include <sys/mman.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/log.h"
#include "base/mono.h"
#include "parent/state_file.h"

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
		fd = state_file_open(conf, "replays", size, "replay cache");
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
