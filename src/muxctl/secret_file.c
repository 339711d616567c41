/* SPDX-License-Identifier: ISC */
#include "muxctl/secret_file.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdio.h>

#include "lib/base/compat.h"
#include "lib/conf/conf_key_file.h"
#include "lib/dns/hmac.h"
#include "muxctl/ctl_client.h"
#include "muxctl/setup_text.h"

#define KEA_GROUP "_kea" /* of Debian's packages */

/* Returns why Kea's configuration cannot name this path, or NULL if it can. */
static const char *
check_path(const char *path)
{
	const char *at;

	if (path[0] != '/')
		return "give an absolute path, because Kea runs in another "
		       "directory";
	for (at = path; *at != '\0'; at++) {
		if (*at < ' ' || *at > '~' || *at == '"' || *at == '\\')
			return "give a path of printable ASCII characters, "
			       "without quotes and backslashes";
	}
	return NULL;
}

static bool
has_only_secret(const struct conf_key_file *file, const char *secret)
{
	size_t len = strlen(secret);

	return file->name == NULL && strlen(file->secret) == len &&
	       hmac_is_equal(
		   (const uint8_t *)file->secret, (const uint8_t *)secret, len);
}

/*
 * Returns why an existing file cannot be used, or NULL if it has the secret.
 *
 * An operator exports a new key to the file of the old one, and Kea then keeps
 * its old configuration, for example because the new one has an error. If the
 * file had been replaced, Kea would sign with the old name and the new secret
 * after its next restart. Test: test_secret_file_is_never_modified.
 */
static const char *
check_existing(const char *path, const char *secret)
{
	struct conf_key_file file;
	const char *error = conf_key_file_read_single(path, &file);

	if (error == NULL && !has_only_secret(&file, secret))
		error = "it has other contents, which Kea may be using";
	explicit_bzero(&file, sizeof(file));
	return error;
}

static bool
keep_existing(const char *path, const char *secret)
{
	const char *error = check_existing(path, secret);
	struct stat st;

	if (error != NULL) {
		fprintf(stderr,
		    "ddns-muxctl: %s: cannot use the existing file (%s); give "
		    "--secret-file the name of a new file\n",
		    path, error);
		return false;
	}
	if (stat(path, &st) == 0 && (st.st_mode & S_IROTH) != 0)
		fprintf(stderr,
		    "ddns-muxctl: warning: %s is world-readable; give it Kea's "
		    "group, and mode 640\n",
		    path);
	return true;
}

/* Returns false and sets errno on failure. */
static bool
write_secret(int fd, const char *secret)
{
	char buf[CONF_KEY_FILE_MAX];
	struct sbuf line;
	bool is_written;

	sbuf_init(&line, buf, sizeof(buf));
	sbuf_addf(&line, "%s\n", secret);
	is_written = setup_text_write(fd, &line);
	explicit_bzero(buf, sizeof(buf));
	return is_written && fsync(fd) == 0;
}

/* A failure is only a warning, because Kea may run as the file's owner. */
static void
let_kea_read(int fd, const char *path)
{
	const struct group *group = getgrnam(KEA_GROUP);

	if (group == NULL || fchown(fd, (uid_t)-1, group->gr_gid) == -1 ||
	    fchmod(fd, S_IRUSR | S_IWUSR | S_IRGRP) == -1)
		fprintf(stderr,
		    "ddns-muxctl: warning: only you can read %s; if Kea runs "
		    "as another user, give the file Kea's group, and mode "
		    "640\n",
		    path);
}

bool
secret_file_provide(const char *path, const char *secret)
{
	const char *error = check_path(path);
	bool is_written;
	int fd;

	if (error != NULL) {
		(void)ctl_client_fail(path, error);
		return false;
	}
	fd = open(
	    path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd == -1 && errno == EEXIST)
		return keep_existing(path, secret);
	if (fd == -1) {
		(void)ctl_client_fail(path, strerror(errno));
		return false;
	}
	is_written = write_secret(fd, secret);
	if (is_written) {
		let_kea_read(fd, path);
	} else {
		(void)ctl_client_fail(path, strerror(errno));
		(void)unlink(path);
	}
	close(fd);
	return is_written;
}
