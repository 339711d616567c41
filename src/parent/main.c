/* SPDX-License-Identifier: ISC */
#include <sys/stat.h>

#include <getopt.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/conf/conf.h"
#include "lib/conf/conf_diag.h"
#include "lib/os/conf_reader.h"
#include "lib/os/detach.h"
#include "lib/os/privs.h"
#include "lib/os/sandbox.h"
#include "lib/os/signals.h"
#include "parent/service.h"
#include "parent/supervisor/supervisor.h"

#define DEFAULT_PID_FILE RUNSTATEDIR "/ddns-mux.pid"

struct options {
	struct service_options service;
	const char *file;
	bool is_check;
	bool has_help;
	bool has_version;
	unsigned verbosity;
};

static const char help[] =
    "\n"
    "Forwards DNS UPDATE messages to several name servers.\n"
    "\n"
    "  -d             run in the foreground and log to standard error\n"
    "  -f file        read this configuration file; the -f may be omitted\n"
    "  -h, --help     print this help\n"
    "  -n             check the configuration; with -v, print it\n"
    "  -p pidfile     write the PID to this file\n"
    "  -v             log each update; twice: also debug messages\n"
    "  -V, --version  print the version and the sandbox type\n"
    "\n"
    "Default configuration: " CONF_FILE_DEFAULT "\n"
    "See ddns-mux(8) and ddns-mux.conf(5).\n";

static void
print_usage(FILE *out)
{
	fprintf(out, "usage: ddns-mux [-dnvV] [-f file] [-p pidfile]\n");
}

static bool
parse_options(int argc, char **argv, struct options *options)
{
	static const struct option long_options[] = {
	    {"help", no_argument, NULL, 'h'},
	    {"version", no_argument, NULL, 'V'},
	    {NULL, 0, NULL, 0},
	};
	int c;

	*options = (struct options){.service.is_daemon = true};
	while ((c = getopt_long(argc, argv, "df:hnp:vV", long_options, NULL)) !=
	       -1) {
		switch (c) {
		case 'd':
			options->service.is_daemon = false;
			break;
		case 'f':
			options->file = optarg;
			break;
		case 'h':
			options->has_help = true;
			break;
		case 'n':
			options->is_check = true;
			break;
		case 'p':
			options->service.pid_file = optarg;
			break;
		case 'v':
			options->verbosity++;
			break;
		case 'V':
			options->has_version = true;
			break;
		default:
			return false;
		}
	}
	/* One operand is taken as the configuration file. */
	if (optind < argc && options->file == NULL)
		options->file = argv[optind++];
	if (options->file == NULL)
		options->file = CONF_FILE_DEFAULT;
	/* The default pid file is optional in the foreground, and for users
	 * who cannot write it. */
	if (options->service.is_daemon && options->service.pid_file == NULL &&
	    (access(RUNSTATEDIR, W_OK) == 0 ||
		access(DEFAULT_PID_FILE, W_OK) == 0))
		options->service.pid_file = DEFAULT_PID_FILE;
	options->service.min_level = options->verbosity == 0   ? LEVEL_ERROR
				     : options->verbosity == 1 ? LEVEL_INFO
							       : LEVEL_DEBUG;
	return optind == argc;
}

/* Returns the exit status: 1 if any output could not be written. */
static int
flush_stdout(void)
{
	if (fflush(stdout) == 0 && ferror(stdout) == 0)
		return 0;
	perror("ddns-mux: standard output");
	return 1;
}

/* Returns whether standard error is connected to the journal
 * (systemd.exec(5)). */
static bool
is_journal(void)
{
	const char *stream = getenv("JOURNAL_STREAM");
	char device[64];
	struct stat st;

	if (stream == NULL || fstat(STDERR_FILENO, &st) == -1)
		return false;
	snprintf(device, sizeof(device), "%ju:%ju", (uintmax_t)st.st_dev,
	    (uintmax_t)st.st_ino);
	return strcmp(stream, device) == 0;
}

/* Makes a path independent of the working directory, which the daemon changes.
 * Returns NULL on failure. */
static const char *
absolute_path(const char *path)
{
	char *cwd, *result = NULL;

	if (path == NULL || path[0] == '/')
		return path;
	cwd = getcwd(NULL, 0);
	if (cwd == NULL || asprintf(&result, "%s/%s", cwd, path) == -1) {
		perror("ddns-mux: cannot resolve the PID file path");
		result = NULL;
	}
	free(cwd);
	return result;
}

/* Starts the daemon's log. Returns the sink for configuration diagnostics: in
 * the journal they are log messages, so that they have a priority. */
static const struct conf_sink *
open_log(void)
{
	static const struct conf_sink to_log = {supervisor_log_diag, NULL};
	bool has_journal = is_journal();

	log_init(LEVEL_NOTICE, has_journal ? FORMAT_JOURNAL : FORMAT_TIMESTAMP);
	return has_journal ? &to_log : &conf_diag_stderr;
}

/* Returns the exit status. Log messages may still be queued. */
static int
run_daemon(struct options *options)
{
	struct conf *conf;

	signals_exit_if_init();
	if (options->service.pid_file != NULL) {
		options->service.pid_file =
		    absolute_path(options->service.pid_file);
		if (options->service.pid_file == NULL)
			return 1;
	}
	conf = conf_reader_load(options->file, open_log(), false);
	return conf != NULL ? service_run(conf, &options->service) : 1;
}

static int
check_conf(const struct conf *conf, const struct options *options)
{
	char summary[CONF_SUMMARY_MAX];
	struct conf *reread;

	if (options->verbosity > 0) {
		conf_print(conf, stdout);
		return flush_stdout();
	}
	/* A reload reads the files as the service user, who has already read
	 * those of a copy. */
	if (geteuid() == 0 && conf->user[0] != '\0' && !conf->is_copy) {
		if (!privs_drop(conf->user))
			return 1;
		reread = conf_reader_load(conf->file, &conf_diag_stderr_errors,
		    true);
		if (reread == NULL) {
			fprintf(stderr,
			    "ddns-mux: user %s cannot read the configuration; "
			    "check the group and mode of its files and "
			    "directories\n",
			    conf->user);
			return 1;
		}
		conf_free(reread);
	}
	printf("OK: %s\n", conf_summary(conf, summary));
	return flush_stdout();
}

int
main(int argc, char **argv)
{
	struct options options;
	struct conf *conf;
	int status;

	detach_open_stdio();
	if (!parse_options(argc, argv, &options)) {
		print_usage(stderr);
		return 1;
	}
	if (options.has_help) {
		print_usage(stdout);
		fputs(help, stdout);
		return flush_stdout();
	}
	if (options.has_version) {
		printf("ddns-mux %s\nsandbox: %s\n", PACKAGE_VERSION,
		    sandbox_name);
		return flush_stdout();
	}
	if (!privs_protect_memory())
		return 1;
	if (!options.is_check) {
		status = run_daemon(&options);
		log_drain();
		return status;
	}
	conf = options.verbosity > 0
		   ? conf_reader_load(options.file, &conf_diag_stderr, true)
		   : conf_reader_check(options.file, &conf_diag_stderr);
	if (conf == NULL)
		return 1;
	status = check_conf(conf, &options);
	conf_free(conf);
	return status;
}
