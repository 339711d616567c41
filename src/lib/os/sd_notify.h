/* SPDX-License-Identifier: ISC */
/*
 * Service manager notifications: the protocol of sd_notify(3), without
 * libsystemd. Nothing is sent unless NOTIFY_SOCKET is set.
 * Ownership: the parent. Threads: one. Errors: never fatal, not returned.
 */
#ifndef LIB_OS_SD_NOTIFY_H
#define LIB_OS_SD_NOTIFY_H

#include <stdint.h>

#include "lib/base/compat.h"

/* Connects to the service manager (sd_notify(3)), and removes its variables
 * from the environment. On failure, logs a warning; nothing is then sent. */
void sd_notify_open(void);
/*
 * Sends a notification of under 512 bytes, such as "READY=1\nSTATUS=...". A
 * longer one is discarded. May block for 100 ms. If the send fails,
 * sd_notify_tick() retries it.
 */
void sd_notify_send(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* Reports the start of a reload to the service manager (sd_notify(3)). now_us
 * is the value of mono_us(). */
void sd_notify_reloading(uint64_t now_us);
/*
 * Resends the last notification if it has failed, and sends WATCHDOG=1 if that
 * is due. Returns the time of the next call (mono_us), or MONO_NEVER for none.
 */
uint64_t sd_notify_tick(uint64_t now_us);

#endif
