/* SPDX-License-Identifier: ISC */
/*
 * Divides a pool, such as slots or buffer space, among the client keys. No I/O.
 * Threads: any.
 */
#ifndef LIB_BASE_SHARE_H
#define LIB_BASE_SHARE_H

#include <stdbool.h>
#include <stddef.h>

/*
 * Returns whether a key that holds this much of a pool may take more. It may
 * not hold more than is unused, so one key gets about half of the pool, two get
 * a third each, and something is left for the next. This is the dynamic
 * threshold of Choudhury and Hahne, IEEE/ACM Trans. Networking 6(2), 1998.
 */
static inline bool
share_allows(size_t held, size_t wanted, size_t unused)
{
	return held + wanted <= unused;
}

#endif
