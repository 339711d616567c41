/* SPDX-License-Identifier: ISC */
#include "lib/os/sandbox.h"

#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/syscall.h>

#include <linux/capability.h>

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/conf/conf.h"
#include "lib/os/landlock.h"
#include "lib/os/privs.h"
#include "lib/os/seccomp.h"

const char sandbox_name[] = SECCOMP_NAME "landlock, no capabilities";

/* Some containers forbid this; the other restrictions still apply there. */
void
sandbox_init_privileged(void)
{
	unsigned long cap = 0;

	while (prctl(PR_CAPBSET_DROP, cap, 0, 0, 0) == 0)
		cap++;
	if (errno != EINVAL)
		log_notice(
		    "sandbox: cannot drop the capability bounding set: %s",
		    strerror(errno));
}

/* Clears all capabilities, and thereby the ambient set. */
static bool
drop_capabilities(void)
{
	struct __user_cap_header_struct head = {
	    .version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3];

	memset(none, 0, sizeof(none));
	return syscall(SYS_capset, &head, none) == 0;
}

bool
sandbox_parent(const struct conf *conf, const char *pidfile)
{
	(void)conf;
	(void)pidfile;
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == -1)
		return sandbox_fail("no_new_privs");
	if (!drop_capabilities())
		return sandbox_fail("capabilities");
	if (!seccomp_parent())
		return sandbox_fail("seccomp");
	log_notice("sandbox: %sno capabilities, %s", SECCOMP_NAME,
	    landlock_describe(landlock_version()));
	return true;
}

bool
sandbox_worker_early(const struct sandbox_worker *worker)
{
	if (!privs_set_rlimits(worker->descriptors))
		return false;
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == -1)
		return sandbox_fail("no_new_privs");
	if (!drop_capabilities())
		return sandbox_fail("capabilities");
	if (!landlock_enter(worker->conf))
		return sandbox_fail("landlock");
	return true;
}

bool
sandbox_worker(const struct sandbox_worker *worker)
{
	unsigned char byte;

	if (!privs_forbid_fork())
		return false;
	if (!seccomp_worker(conf_has_source_address(worker->conf)))
		return sandbox_fail("seccomp");
	/* Unpredictable message IDs require getrandom() in the sandbox. */
	if (getrandom(&byte, sizeof(byte), 0) != sizeof(byte))
		return sandbox_fail("getrandom");
	return true;
}

const char *
sandbox_advice(int signo)
{
	return signo == SIGSYS ? " (sandbox violation); please report the "
				 "system call shown in the kernel log"
			       : "";
}
