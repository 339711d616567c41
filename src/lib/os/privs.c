/* SPDX-License-Identifier: ISC */
#include "lib/os/privs.h"

#include <sys/types.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"

bool
privs_protect_memory(void)
{
	const struct rlimit none = {0, 0};

	if (setrlimit(RLIMIT_CORE, &none) == -1 || !compat_disable_dump()) {
		log_error("cannot disable core dumps: %s", strerror(errno));
		return false;
	}
	return true;
}

bool
privs_raise_fd_limit(size_t count)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == -1) {
		log_error("cannot get the open file limit: %s",
		    strerror(errno));
		return false;
	}
	if (limit.rlim_cur >= (rlim_t)count)
		return true;
	limit.rlim_cur = (rlim_t)count;
	if (limit.rlim_max < (rlim_t)count)
		limit.rlim_max = (rlim_t)count;
	if (setrlimit(RLIMIT_NOFILE, &limit) == 0)
		return true;
	log_error("open file limit too low (need %zu); raise ulimit -n", count);
	return false;
}

/* Sets the groups while still privileged, then the user, and verifies that root
 * cannot be regained. */
static bool
switch_user(const struct passwd *pw)
{
	if (setgroups(1, &pw->pw_gid) == -1 ||
	    setresgid(pw->pw_gid, pw->pw_gid, pw->pw_gid) == -1 ||
	    setresuid(pw->pw_uid, pw->pw_uid, pw->pw_uid) == -1)
		return false;
	if (pw->pw_uid != 0 &&
	    (setuid(0) != -1 || seteuid(0) != -1 || getuid() != pw->pw_uid ||
		geteuid() != pw->pw_uid)) {
		errno = EPERM;
		return false;
	}
	return true;
}

bool
privs_make_dir(const char *path, mode_t mode, uid_t uid, gid_t gid)
{
	bool ok;
	int fd;

	if (mkdir(path, mode) == -1)
		return errno == EEXIST;
	if (geteuid() != 0)
		return true;
	/* The path may have been replaced by a symlink since mkdir(). */
	fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	ok = fd != -1 && fchown(fd, uid, gid) == 0;
	if (fd != -1)
		close(fd);
	return ok;
}

void
privs_make_state_dir(const char *path, const char *user)
{
	const struct passwd *pw = user[0] != '\0' ? getpwnam(user) : NULL;
	uid_t uid = pw != NULL ? pw->pw_uid : geteuid();
	gid_t gid = pw != NULL ? pw->pw_gid : getegid();

	/* Errors are reported later, when the lock file is opened. */
	(void)privs_make_dir(path, 0700, uid, gid);
}

bool
privs_drop(const char *user)
{
	const struct passwd *pw;

	if (geteuid() != 0) {
		if (user[0] != '\0')
			log_notice("running as uid %u", (unsigned)getuid());
		/* An earlier setegid() may have reset the dumpable flag. */
		return privs_protect_memory();
	}
	if (user[0] == '\0') {
		log_warn("running as root; set \"user\"");
		return true;
	}
	pw = getpwnam(user);
	if (pw == NULL) {
		log_error("user %s does not exist; create it", user);
		return false;
	}
	if (!switch_user(pw)) {
		log_error("cannot switch to user %s: %s", user,
		    strerror(errno));
		return false;
	}
	/* Changing the user may have reset the dumpable flag. */
	return privs_protect_memory();
}

bool
privs_is_out_of_reach(const char *path, const char *user)
{
	const struct passwd *pw = getpwnam(user);
	gid_t gid = getegid();
	bool is_denied;
	struct stat st;

	if (pw == NULL || setgroups(1, &pw->pw_gid) == -1 ||
	    setegid(pw->pw_gid) == -1)
		return false;
	is_denied = seteuid(pw->pw_uid) == 0 && lstat(path, &st) == -1 &&
		    errno == EACCES;
	/* The saved IDs are unchanged, so this cannot be refused. */
	if (seteuid(0) == -1 || setegid(gid) == -1)
		abort();
	return is_denied;
}

/* The type of resource fits both an int and the unsigned enum of glibc. */
static bool
set_limit(unsigned short resource, rlim_t count)
{
	const struct rlimit limit = {count, count};

	if (setrlimit(resource, &limit) == 0)
		return true;
	log_error("cannot set worker resource limit %d: %s", resource,
	    strerror(errno));
	return false;
}

bool
privs_set_rlimits(size_t max_fds)
{
	return set_limit(RLIMIT_CORE, 0) &&
	       set_limit(RLIMIT_NOFILE, (rlim_t)max_fds) &&
	       set_limit(RLIMIT_FSIZE, 0);
}

bool
privs_forbid_fork(void)
{
	return set_limit(RLIMIT_NPROC, 0);
}

void
privs_close_fds_except(const int *keep, size_t nkeep)
{
	int fd, last = 2;
	size_t i;

	for (i = 0; i < nkeep; i++) {
		if (keep[i] > last)
			last = keep[i];
	}
	for (fd = 3; fd <= last; fd++) {
		for (i = 0; i < nkeep && keep[i] != fd; i++)
			continue;
		if (i == nkeep)
			(void)close(fd);
	}
	closefrom(last + 1);
}
