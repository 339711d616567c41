/* SPDX-License-Identifier: ISC */
#include "muxctl/cmd_disable.h"

#include <string.h>
#include <unistd.h>

#include "lib/os/disabled.h"
#include "lib/os/privs.h"
#include "muxctl/ctl_client.h"

int
cmd_disable_store(const struct conf *conf, const char *name, bool is_disabled)
{
	const struct conf_target *target = conf_find_target(conf, name);
	target_set disabled;
	int error, lock_fd;
	bool is_stale;

	if (target == NULL)
		return ctl_client_fail(name, "no such target");
	if (conf->state_dir[0] == '\0')
		return ctl_client_fail(
		    name, "ddns-mux is not running, and state_dir is not set");
	privs_make_state_dir(conf->state_dir, conf->user);
	if (!privs_drop(conf->user) || !disabled_lock(conf, &lock_fd))
		return ctl_client_fail(name, "nothing changed");
	if (lock_fd == -1)
		return ctl_client_fail(conf->state_dir,
		    "cannot open the lock file; check the permissions");

	disabled = disabled_load(conf, &is_stale);
	if (is_disabled)
		targets_add(&disabled, (size_t)(target - conf->targets));
	else
		targets_remove(&disabled, (size_t)(target - conf->targets));
	error = disabled_save(conf, disabled, "");
	close(lock_fd);
	if (error != 0)
		return ctl_client_fail(conf->state_dir, strerror(error));
	printf("%s: this takes effect when ddns-mux starts\n",
	    is_disabled ? "disabled" : "enabled");
	return 0;
}
