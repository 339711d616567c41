/* SPDX-License-Identifier: ISC */
#include "parent/service.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/os/detach.h"
#include "lib/os/disabled.h"
#include "lib/os/pid_file.h"
#include "lib/os/privs.h"
#include "lib/os/sandbox.h"
#include "lib/os/sd_notify.h"
#include "lib/os/signals.h"
#include "parent/command.h"
#include "parent/status/status_page.h"
#include "parent/supervisor/parent_stats.h"
#include "parent/supervisor/supervisor.h"

#define PFDS_MAX (1 + CONTROL_PFDS_MAX + SUPERVISOR_PFDS_MAX)

struct service {
	struct supervisor supervisor;
	struct control control;
	struct status_page page;
	struct pid_file pid_file;
	int lock_fd; /* of state_dir, or -1 */
	struct pollfd pfd[PFDS_MAX];
};

/* Start-up */

/* Detaches, catches signals and locks the PID file. */
static bool
prepare(struct service *svc, const struct service_options *options)
{
	sd_notify_open();
	if (options->is_daemon && !detach_begin())
		return false;
	if (!signals_open()) {
		log_error("cannot catch signals: %s", strerror(errno));
		return false;
	}
	return pid_file_open(&svc->pid_file, options->pid_file);
}

/* Opens privileged resources, drops privileges and forks the workers. */
static bool
start(struct service *svc, struct generation *first)
{
	struct supervisor *supervisor = &svc->supervisor;
	const struct conf *conf = first->conf;

	if (!control_open(&svc->control, conf))
		return false;
	if (geteuid() == 0)
		sandbox_init_privileged();
	if (conf->state_dir[0] != '\0')
		privs_make_state_dir(conf->state_dir, conf->user);
	/* Drop privileges first, so that the service user owns state files. */
	if (!privs_drop(conf->user) || !disabled_lock(conf, &svc->lock_fd) ||
	    !shared_open(&supervisor->env.shared, conf) ||
	    !sandbox_parent(conf, svc->pid_file.path))
		return false;
	setproctitle("parent");
	return generation_start(first, &supervisor->live_settings);
}

/* Main loop */

static void
handle_signals(struct supervisor *supervisor)
{
	int signo;

	while ((signo = signals_next()) != 0) {
		switch (signo) {
		case SIGTERM:
		case SIGINT:
			if (supervisor->state == SUPERVISOR_RUNNING)
				log_notice("stopping");
			supervisor_stop(supervisor, SUPERVISOR_STOPPING);
			break;
		case SIGHUP:
			supervisor->reload.is_requested = true;
			break;
		case SIGUSR1:
			parent_stats_log(supervisor);
			break;
		case SIGCHLD:
			supervisor_reap(supervisor);
			break;
		}
	}
}

/* Runs pending work. Returns the next deadline (mono_us). */
static uint64_t
tick(struct service *svc)
{
	struct supervisor *supervisor = &svc->supervisor;
	bool has_command = control_has_peer(&svc->control, PEER_REQUEST_READY);
	uint64_t due;

	/* A command must see the current states of the zones. */
	supervisor_advance(supervisor, has_command);
	command_tick(&svc->control, supervisor);
	status_page_tick(&svc->page, supervisor);
	due = supervisor_tick(supervisor);
	due = mono_min(due, control_tick(&svc->control));
	due = mono_min(due, sd_notify_tick(mono_us()));
	return mono_min(due, log_flush());
}

static int
run(struct service *svc, struct generation *first)
{
	struct supervisor *supervisor = &svc->supervisor;
	struct pollfd *signals = svc->pfd, *control = signals + 1,
		      *workers = control + CONTROL_PFDS_MAX;
	uint64_t due;
	size_t n;

	if (!start(svc, first))
		supervisor_stop(supervisor, SUPERVISOR_FAILED);
	while (due = tick(svc), !TAILQ_EMPTY(&supervisor->env.list)) {
		*signals =
		    (struct pollfd){.fd = signals_fd(), .events = POLLIN};
		control_prepare_poll(&svc->control, control);
		n = 1 + CONTROL_PFDS_MAX +
		    supervisor_prepare_poll(supervisor, workers);
		if (poll(svc->pfd, (nfds_t)n, mono_timeout_ms(due)) == -1)
			continue;
		supervisor_handle_events(supervisor, workers);
		control_handle_events(&svc->control, control);
		if (signals->revents != 0)
			handle_signals(supervisor);
	}
	control_close(&svc->control);
	return supervisor->state == SUPERVISOR_FAILED ? 1 : 0;
}

int
service_run(struct conf *conf, const struct service_options *options)
{
	static struct service service;
	struct service *svc = &service;
	struct generation *first;
	int status = 1;

	log_set_role("parent");
	svc->control.fd = svc->pid_file.fd = svc->lock_fd = -1;
	status_page_init(&svc->page);
	supervisor_init(&svc->supervisor, conf, options->min_level);
	svc->supervisor.env.is_daemon = options->is_daemon;
	if (prepare(svc, options)) {
		first = generation_new(&svc->supervisor.env, conf, NULL);
		conf = NULL; /* consumed by generation_new() */
		status = first != NULL ? run(svc, first) : 1;
	}
	conf_free(conf);
	/* A new daemon may start as soon as the PID file is gone. */
	if (svc->lock_fd != -1)
		close(svc->lock_fd);
	pid_file_remove(&svc->pid_file);
	return status;
}
