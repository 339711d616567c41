/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/shared.h"

#include <sys/mman.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"

static void *
map_shared(size_t size)
{
	void *mem = mmap(NULL, size, PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANON, -1, 0);

	if (mem != MAP_FAILED)
		return mem;
	log_error("cannot map shared memory: %s", strerror(errno));
	return NULL;
}

/* These are the daemon's first random numbers. If the system provides none,
 * arc4random() may kill the process without a message. */
static bool
generate_key(void *key, size_t size)
{
	if (getentropy(key, size) == 0)
		return true;
	log_error("cannot get random numbers: %s", strerror(errno));
	return false;
}

bool
shared_open(struct shared *shared, const struct conf *conf)
{
	shared->replay_sets = 1;
	while (shared->replay_sets * REPLAY_WAYS < conf->replay_cache_size)
		shared->replay_sets *= 2;
	shared->replay_table =
	    map_shared(replay_shared_size(shared->replay_sets));
	shared->sync_cache = map_shared(sizeof(*shared->sync_cache));
	shared->stamp_cache = map_shared(sizeof(*shared->stamp_cache));
	if (shared->replay_table == NULL || shared->sync_cache == NULL ||
	    shared->stamp_cache == NULL)
		return false;
	return generate_key(shared->sync_cache->key,
		   sizeof(shared->sync_cache->key)) &&
	       generate_key(shared->stamp_cache->key,
		   sizeof(shared->stamp_cache->key)) &&
	       generate_key(shared->replay_table->secret,
		   sizeof(shared->replay_table->secret));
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
	return map_shared(status_size(conf));
}

void
shared_status_free(struct sync_status *status, const struct conf *conf)
{
	if (status != NULL)
		(void)munmap(status, status_size(conf));
}
