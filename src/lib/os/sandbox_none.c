/* SPDX-License-Identifier: ISC */
/* Stubs for unsupported systems and for --disable-sandbox. */
#include "lib/os/sandbox.h"

const char sandbox_name[] = "none";

void
sandbox_init_privileged(void)
{
}

bool
sandbox_parent(const struct conf *conf, const char *pidfile)
{
	(void)conf;
	(void)pidfile;
	return true;
}

bool
sandbox_worker_early(const struct sandbox_worker *worker)
{
	(void)worker;
	return true;
}

bool
sandbox_worker(const struct sandbox_worker *worker)
{
	(void)worker;
	return true;
}

const char *
sandbox_advice(int signo)
{
	(void)signo;
	return "";
}
