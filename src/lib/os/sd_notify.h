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

/* Connects to the manager, and removes its variables from the environment. */
void sd_notify_open(void);
/* Sends a notification of under 512 bytes, such as "READY=1\nSTATUS=...". */
void sd_notify_send(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* Reports the start of a reload. now_us is the value of mono_us(). */
void sd_notify_reloading(uint64_t now_us);
/* Resends notifications that failed, and sends WATCHDOG=1, if due. Returns when
 * to call it again (mono_us). */
uint64_t sd_notify_tick(uint64_t now_us);

#endif
