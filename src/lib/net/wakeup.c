/* SPDX-License-Identifier: ISC */
#include "lib/net/wakeup.h"

#include "lib/net/sock.h"

bool
wakeup_init(struct wakeup *wakeup)
{
	atomic_init(&wakeup->is_sleeping, false);
	atomic_init(&wakeup->is_stopping, false);
	wakeup->is_open = sock_pipe(wakeup->fds) != -1;
	return wakeup->is_open;
}

void
wakeup_free(struct wakeup *wakeup)
{
	if (wakeup->is_open) {
		sock_close(wakeup->fds[0]);
		sock_close(wakeup->fds[1]);
	}
	wakeup->is_open = false;
}

void
wakeup_signal(struct wakeup *wakeup)
{
	/* If the write fails, restore the flag so that the next call retries. A
	 * full pipe is already readable. */
	if (atomic_exchange(&wakeup->is_sleeping, false) &&
	    sock_write(wakeup->fds[1], "", 1) == -1)
		atomic_store(&wakeup->is_sleeping, true);
}

void
wakeup_stop(struct wakeup *wakeup)
{
	atomic_store(&wakeup->is_stopping, true);
	/* EAGAIN is harmless: a full pipe is already readable. */
	(void)sock_write(wakeup->fds[1], "", 1);
}

/* No wakeup is lost: either queue_push() precedes this store and the consumer's
 * queue_is_empty() sees the item, or it follows and the producer sees
 * is_sleeping. All four accesses are sequentially consistent. */
void
wakeup_begin_wait(struct wakeup *wakeup)
{
	atomic_store(&wakeup->is_sleeping, true);
}

void
wakeup_end_wait(struct wakeup *wakeup, bool is_readable)
{
	char drain[16];

	atomic_store(&wakeup->is_sleeping, false);
	while (is_readable &&
	       sock_read(wakeup->fds[0], drain, sizeof(drain)) == sizeof(drain))
		continue;
}
