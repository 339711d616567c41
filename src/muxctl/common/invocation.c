/* SPDX-License-Identifier: ISC */
#include "muxctl/common/invocation.h"

#include <getopt.h>
#include <signal.h>
#include <unistd.h>

#include "lib/base/sbuf.h"
#include "lib/conf/conf_diag.h"
#include "lib/os/conf_reader.h"
#include "lib/os/detach.h"
#include "lib/os/privs.h"
#include "muxctl/common/argument.h"
#include "muxctl/common/ctl_client.h"
#include "muxctl/common/ctl_resolve.h"

#define ZONE_OPTIONS_MAX 1024
#define TIMEOUTS_MAX 3 /* in a row, before a server is skipped */
#define LONG_OPTION 256 /* plus its index, from getopt_long() */
#define SYNTAX_SIZE 32

/* An option of one letter is also in the string for getopt_long(). Its hyphen
 * makes that function return each other word in its place, as PLAIN_WORD. */
#define LETTERS "-f:hs:Vv"
#define PLAIN_WORD 1

static const struct {
	char letter; /* or NUL */
	const char *name, *argument; /* or NULL */
	const char *help;
} options[OPT_COUNT] = {
    [OPT_FILE] = {'f', NULL, "file", "use this configuration file"},
    [OPT_SOCKET] = {'s', NULL, "socket", "connect to this control socket"},
    [OPT_VERBOSE] = {'v', NULL, NULL, "list every synced zone"},
    [OPT_JSON] = {0, "json", NULL, "print JSON"},
    [OPT_PROMETHEUS] = {0, "prometheus", NULL, "print Prometheus metrics"},
    [OPT_TIMEOUT] = {0, "timeout", "seconds", "fail after this time"},
    [OPT_FROM] = {0, "from", "target", "copy from this target"},
    [OPT_NAME] = {0, "name", "name", "change only this fully qualified name"},
    [OPT_DRY_RUN] = {0, "dry-run", NULL,
	"print the changes without applying them"},
    [OPT_REPAIR] = {0, "repair", NULL,
	"delete stale records, and add missing ones"},
    [OPT_FORCE] = {0, "force", NULL,
	"also delete records whose lease Kea does not know"},
    [OPT_YES] = {0, "yes", NULL, "do not ask for confirmation"},
    [OPT_ZONE] = {0, "zone", "zone",
	"use this zone or network; may be repeated"},
    [OPT_NO_SYNC] = {0, "no-sync", NULL,
	"configure a plain fan-out, without sync"},
    [OPT_KEY_FILE] = {0, "key-file", "file",
	"use the key that Kea already has"},
    [OPT_SECRET_FILE] = {0, "secret-file", "file",
	"put Kea's secret there, as Kea 3.2 requires"},
    [OPT_WRITE] = {0, "write", NULL,
	"create name.key beside the configuration"},
    [OPT_VERSION] = {'V', "version", NULL, "print the version"},
    [OPT_HELP] = {'h', "help", NULL, "print the help"},
};

const char *
invocation_option_syntax(enum invocation_option option)
{
	static char buf[SYNTAX_SIZE];
	struct sbuf text;

	sbuf_init(&text, buf, sizeof(buf));
	if (options[option].name != NULL)
		sbuf_addf(&text, "--%s", options[option].name);
	else
		sbuf_addf(&text, "-%c", options[option].letter);
	if (options[option].argument != NULL)
		sbuf_addf(&text, " %s", options[option].argument);
	return buf;
}

const char *
invocation_option_help(enum invocation_option option)
{
	return options[option].help;
}

/* Adds the argument of --zone, unless it is a duplicate. Prints an error and
 * returns false on failure. */
static bool
store_zone(struct zone_list *zones, const char *text)
{
	static struct name names[ZONE_OPTIONS_MAX];
	struct name name;
	size_t i;

	if (!argument_parse_zone(text, &name))
		return false;
	for (i = 0; i < zones->count; i++) {
		if (name_eq(&names[i], &name))
			return true;
	}
	if (name_is_root(&name))
		return ctl_client_refuse(text,
		    "invalid zone name; expected e.g. example.org");
	if (zones->count == ZONE_OPTIONS_MAX)
		return ctl_client_refuse(text,
		    "too many zones; give at most 1024");
	names[zones->count++] = name;
	zones->names = names;
	return true;
}

/* Fills a zeroed list for getopt_long(). */
static void
list_long_options(struct option list[OPT_COUNT])
{
	int i;

	for (i = 0; i < OPT_COUNT; i++) {
		int has_arg = options[i].argument != NULL ? required_argument
							  : no_argument;

		if (options[i].name != NULL)
			*list++ = (struct option){
			    options[i].name, has_arg, NULL, LONG_OPTION + i};
	}
}

/* Stores a result of getopt_long(). Returns false if it is invalid. */
static bool
store_option(struct invocation *invocation, int result)
{
	int i;

	for (i = 0; i < OPT_COUNT; i++) {
		if (result != LONG_OPTION + i && result != options[i].letter)
			continue;
		invocation->has[i] = true;
		invocation->values[i] = optarg;
		return i != OPT_ZONE || store_zone(&invocation->zones, optarg);
	}
	return false;
}

/* Returns whether an argument is "--", or exactly the name of an option. */
static bool
is_spelt_as_option(const char *argument)
{
	bool is_long = strncmp(argument, "--", 2) == 0;
	int i;

	for (i = 0; i < OPT_COUNT; i++) {
		const char short_form[] = {'-', options[i].letter, '\0'};

		if (options[i].letter != '\0' &&
		    strcmp(argument, short_form) == 0)
			return true;
		if (is_long && options[i].name != NULL &&
		    strcmp(argument + 2, options[i].name) == 0)
			return true;
	}
	return strcmp(argument, "--") == 0;
}

/*
 * Returns whether an argument after these words is a name or data of "record",
 * which may begin with a hyphen. Our own options never are. Suppose that
 * "record replace NAME TXT --help" were carried out: it would remove records.
 * Test: test_own_option_is_never_data.
 */
static bool
is_record_data(char *const *words, size_t nwords, const char *argument)
{
	return nwords > 1 && strcmp(words[0], "record") == 0 &&
	       !is_spelt_as_option(argument);
}

bool
invocation_parse(struct invocation *invocation, int argc, char **argv)
{
	static char file[] = CONF_FILE_DEFAULT;
	static char socket[] = CONF_CONTROL_SOCKET_DEFAULT;
	struct option list[OPT_COUNT] = {{NULL, 0, NULL, 0}};
	char **words = argv + 1; /* they overwrite what has been read */
	size_t nwords = 0;
	int result;

	*invocation = (struct invocation){
	    .values = {[OPT_FILE] = file, [OPT_SOCKET] = socket}};
	list_long_options(list);
	while (optind < argc) {
		if (is_record_data(words, nwords, argv[optind])) {
			words[nwords++] = argv[optind++];
			continue;
		}
		result = getopt_long(argc, argv, LETTERS, list, NULL);
		if (result == -1)
			break;
		if (result == PLAIN_WORD)
			words[nwords++] = optarg;
		else if (!store_option(invocation, result))
			return false;
	}
	while (optind < argc)
		words[nwords++] = argv[optind++];
	words[nwords] = NULL;
	invocation->command = words[0];
	invocation->noperands = nwords > 0 ? nwords - 1 : 0;
	invocation->operands = words + nwords - invocation->noperands;
	return true;
}

struct conf *
invocation_load_conf(const struct invocation *invocation)
{
	struct conf *conf;

	detach_open_stdio();
	(void)signal(SIGPIPE, SIG_IGN);
	log_init(LEVEL_ERROR, FORMAT_PLAIN);
	if (!privs_protect_memory()) {
		(void)ctl_client_fail(invocation->command,
		    "cannot protect the keys");
		return NULL;
	}
	if (conf_is_blank(invocation->values[OPT_FILE])) {
		(void)ctl_client_fail(invocation->values[OPT_FILE],
		    "no configuration; run \"ddns-muxctl init\", or name "
		    "another file with -f");
		return NULL;
	}
	conf = conf_reader_load(invocation->values[OPT_FILE],
	    &conf_diag_stderr_errors, false);
	if (conf == NULL && invocation->has[OPT_JSON])
		(void)ctl_client_fail(invocation->values[OPT_FILE],
		    "cannot load the configuration");
	return conf;
}

int
invocation_run_in_session(struct invocation *invocation,
    int (*run)(const struct invocation *invocation))
{
	struct addr_table *addrs = NULL;
	struct conf *conf = invocation->conf;
	int status;

	/* Drop privileges before parsing responses from targets. */
	if (geteuid() == 0 && !privs_drop(conf->user)) {
		status = ctl_client_fail(invocation->command,
		    "cannot drop privileges");
	} else if (!conf_list_zones(conf, &invocation->all_zones) ||
		   (addrs = ctl_resolve_targets(conf)) == NULL ||
		   (invocation->session = session_new(conf, addrs)) == NULL) {
		status = ctl_client_fail(invocation->command,
		    "out of memory, or libcrypto failed");
	} else {
		invocation->session->timeouts_max = TIMEOUTS_MAX;
		status = run(invocation);
	}
	if (!ctl_client_flush())
		status = EXIT_CTL_ERROR;
	session_free(invocation->session);
	addr_table_free(addrs);
	free(invocation->all_zones.names);
	return status;
}
