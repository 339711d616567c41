/* SPDX-License-Identifier: ISC */
#include "lib/net/wakeup.h"

#include "lib/net/sock.h"

bool
wakeup_init(struct wakeup *w)
{
	atomic_init(&w->is_sleeping, false);
	atomic_init(&w->is_stopping, false);
	if (sock_pipe(w->fds) == -1) {
		w->fds[0] = w->fds[1] = -1;
		return false;
	}
	return true;
}

void
wakeup_free(struct wakeup *w)
{
	if (w->fds[0] != -1) {
		sock_close(w->fds[0]);
		sock_close(w->fds[1]);
	}
	w->fds[0] = w->fds[1] = -1;
}

void
wakeup_signal(struct wakeup *w)
{
	/* If the write fails, restore the flag so that the next call retries. A
	 * full pipe is already readable. */
	if (atomic_exchange(&w->is_sleeping, false) &&
	    sock_write(w->fds[1], "", 1) == -1)
		atomic_store(&w->is_sleeping, true);
}

void
wakeup_stop(struct wakeup *w)
{
	atomic_store(&w->is_stopping, true);
	/* EAGAIN is harmless: a full pipe is already readable. */
	(void)sock_write(w->fds[1], "", 1);
}

/* No wakeup is lost: either queue_push() precedes this store and the consumer's
 * queue_is_empty() sees the item, or it follows and the producer sees
 * is_sleeping. All four accesses are sequentially consistent. */
void
wakeup_begin_wait(struct wakeup *w)
{
	atomic_store(&w->is_sleeping, true);
}

void
wakeup_end_wait(struct wakeup *w, bool is_readable)
{
	char drain[16];

	atomic_store(&w->is_sleeping, false);
	while (is_readable &&
	       sock_read(w->fds[0], drain, sizeof(drain)) == sizeof(drain))
		continue;
}
