/* SPDX-License-Identifier: ISC */
/* Reads TSIG key files in the formats of BIND and Knot. Threads: any. */
#ifndef LIB_CONF_CONF_KEY_FILE_H
#define LIB_CONF_CONF_KEY_FILE_H

#define CONF_KEY_FILE_MAX 8192 /* bytes */

/* A parsed key file. The caller erases it after use. */
struct conf_key_file {
	char text[CONF_KEY_FILE_MAX + 1];
	const char *name; /* NULL if the file has only a secret */
	const char *algorithm; /* NULL if the file names none */
	const char *secret; /* in base64 */
};

/*
 * Reads a file that has exactly one key, or only a secret. Does not validate
 * the name or the algorithm. Returns NULL on success. Returns an error message
 * if the file is unreadable, too large, group- or world-writable, or malformed.
 */
const char *conf_key_file_read_single(const char *path,
    struct conf_key_file *out);

#endif
