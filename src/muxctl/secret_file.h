/* SPDX-License-Identifier: ISC */
/*
 * The file that "secret-file" names in kea-dhcp-ddns.conf. Kea takes its first
 * line as the secret of a TSIG key (src/lib/d2srv/d2_config.cc in Kea).
 * Threads: one.
 */
#ifndef MUXCTL_SECRET_FILE_H
#define MUXCTL_SECRET_FILE_H

#include <stdbool.h>

/*
 * Creates the file at path with a secret in base64, unless it already has that
 * secret. Only the owner and Kea's group can read a new file. An existing file
 * is never modified.
 *
 * Returns false, after printing the cause, if the file has other contents or
 * cannot be written, or if path is relative or would need escapes in JSON.
 */
bool secret_file_provide(const char *path, const char *secret);

#endif
