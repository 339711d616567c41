/* SPDX-License-Identifier: ISC */
/* OpenBSD: pledge(2) and unveil(2). */
#include "lib/os/sandbox.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/conf/conf.h"
#include "lib/os/privs.h"

const char sandbox_name[] = "pledge, unveil";

void
sandbox_init_privileged(void)
{
}

/* Makes dir writable, unless it is "". If it is missing, that is reported when
 * a file is written. */
static bool
unveil_directory(const char *dir)
{
	return dir[0] == '\0' || unveil(dir, "rwc") == 0 || errno == ENOENT ||
	       errno == ENOTDIR;
}

/* Makes the directory of file writable; file is an absolute path, or "" for
 * none. */
static bool
unveil_output(const char *file)
{
	char dir[PATH_MAX];
	char *slash;

	snprintf(dir, sizeof(dir), "%s", file);
	slash = strrchr(dir, '/');
	if (slash == NULL)
		return true;
	slash[slash == dir ? 1 : 0] = '\0';
	return unveil_directory(dir);
}

/* Restricts only writing: a reload may name included files and key files
 * anywhere, and nothing can be unveiled after pledge(). */
static bool
unveil_files(const struct conf *conf, const char *pidfile)
{
	return unveil("/", "r") == 0 && unveil("/dev/null", "rw") == 0 &&
	       (pidfile == NULL || unveil_output(pidfile)) &&
	       unveil_directory(conf->state_dir) &&
	       unveil_output(conf->control_socket) &&
	       unveil_output(conf->stats_file) &&
	       unveil_output(conf->status_page);
}

/* Children cannot add promises: "inet" is for the workers, and "dns" for the
 * lookups of host names, which any reload may introduce. */
bool
sandbox_parent(const struct conf *conf, const char *pidfile)
{
	if (!unveil_files(conf, pidfile))
		return sandbox_fail("unveil");
	if (pledge("stdio rpath wpath cpath fattr flock unix inet dns proc",
		NULL) == -1)
		return sandbox_fail("pledge");
	log_notice("sandbox: %s", sandbox_name);
	return true;
}

bool
sandbox_worker_early(const struct sandbox_worker *worker)
{
	return privs_set_rlimits(worker->descriptors);
}

/* These promises also revoke access to the unveiled paths. */
bool
sandbox_worker(const struct sandbox_worker *worker)
{
	(void)worker;
	if (!privs_forbid_fork())
		return false;
	return pledge("stdio inet", NULL) == 0 || sandbox_fail("pledge");
}

const char *
sandbox_advice(int signo)
{
	return signo == SIGABRT
		   ? " (possible pledge violation); please report the system "
		     "call that \"ddns-mux -d\" shows in a terminal"
		   : "";
}
