/* SPDX-License-Identifier: ISC */
/*
 * ddns-muxctl: most commands are one request to the daemon's control socket,
 * see control/control.h, and its answer on standard output. Keys are made and
 * zones compared here.
 */
#include <getopt.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ctl/ask.h"
#include "base/compat.h"
#include "ctl/compare.h"
#include "ctl/genkey.h"

#define DEFAULT_FILE SYSCONFDIR "/ddns-mux/ddns-mux.conf"
#define DEFAULT_SOCKET RUNSTATEDIR "/ddns-mux/control.sock"

struct options {
	const char *socket; /* NULL: the default */
	bool has_help;
	bool has_version;
	const char *form; /* of the answer: a word that the daemon knows */
	const char *from; /* target that is right: for "heal" */
	const char *timeout; /* seconds, for "wait" */
	struct compare_options compare; /* for "compare" and "copy" */
};

static void
print_usage(FILE *out)
{
	fprintf(out,
	    "usage: ddns-muxctl [-s socket] [--json | -v] [status]\n"
	    "       ddns-muxctl [-s socket] [--prometheus] stats\n"
	    "       ddns-muxctl [-s socket] [--json] probe target [zone]\n"
	    "       ddns-muxctl [-s socket] disable target | enable target\n"
	    "       ddns-muxctl [-s socket] log-level level | reload | watch\n"
	    "       ddns-muxctl [-s socket] wait [--timeout seconds] "
	    "[target]\n"
	    "       ddns-muxctl [-s socket] doubts [target]\n"
	    "       ddns-muxctl [-s socket] heal name --from target\n"
	    "       ddns-muxctl [-f file] [--json] compare [zone] [target "
	    "...]\n"
	    "       ddns-muxctl [-f file] [--dry-run | --yes] "
	    "compare --heal from [zone] [target ...]\n"
	    "       ddns-muxctl [-f file] [--dry-run | --yes] "
	    "copy zone from to\n"
	    "       ddns-muxctl genkey name [algorithm]\n"
	    "       ddns-muxctl -V\n");
}

static int
usage(void)
{
	print_usage(stderr);
	return EXIT_TROUBLE;
}

static bool
parse_options(int argc, char **argv, struct options *o)
{
	static const struct option longer[] = {
	    {"dry-run", no_argument, NULL, 'n'},
	    {"from", required_argument, NULL, 'F'},
	    {"help", no_argument, NULL, 'h'},
	    {"heal", required_argument, NULL, 'H'},
	    {"json", no_argument, NULL, 'j'},
	    {"prometheus", no_argument, NULL, 'P'},
	    {"timeout", required_argument, NULL, 'T'},
	    {"version", no_argument, NULL, 'V'},
	    {"yes", no_argument, NULL, 'y'},
	    {NULL, 0, NULL, 0},
	};
	int c;

	while ((c = getopt_long(argc, argv, "f:hs:Vv", longer, NULL)) != -1) {
		switch (c) {
		case 'f':
			o->compare.file = optarg;
			break;
		case 'h':
			o->has_help = true;
			break;
		case 's':
			o->socket = optarg;
			break;
		case 'V':
			o->has_version = true;
			break;
		case 'v':
			o->form = "-v";
			break;
		case 'F':
			o->from = optarg;
			break;
		case 'T':
			o->timeout = optarg;
			break;
		case 'H':
			o->compare.from = optarg;
			break;
		case 'j':
			o->form = "--json";
			break;
		case 'n':
			o->compare.is_dry = true;
			break;
		case 'y':
			o->compare.is_sure = true;
			break;
		case 'P':
			o->form = "--prometheus";
			break;
		default:
			return false;
		}
	}
	return !o->has_version || optind == argc;
}

static bool
add_word(char request[CONTROL_REQUEST_OCTETS], const char *word)
{
	return word[strcspn(word, " \t\n")] == '\0' && word[0] != '\0' &&
	       (request[0] == '\0' ||
		   strlcat(request, " ", CONTROL_REQUEST_OCTETS) <
		       CONTROL_REQUEST_OCTETS) &&
	       strlcat(request, word, CONTROL_REQUEST_OCTETS) <
		   CONTROL_REQUEST_OCTETS;
}

static bool
has_compare_options(const struct options *o)
{
	const struct compare_options *c = &o->compare;

	return c->file != NULL || c->from != NULL || c->is_dry || c->is_sure;
}

/* The daemon stands still. */
static void
give_up(int signo)
{
	static const char text[] =
	    "ddns-muxctl: no answer from the daemon in time\n";

	(void)signo;
	if (write(STDERR_FILENO, text, sizeof(text) - 1) == -1)
		_exit(EXIT_TROUBLE);
	_exit(EXIT_TROUBLE);
}

/* Longer than the daemon takes for any answer; 0: it takes as long as it likes.
 */
static unsigned
patience_s(const char *command)
{
	if (strcmp(command, "watch") == 0 || strcmp(command, "wait") == 0)
		return 0;
	return strcmp(command, "probe") == 0 || strcmp(command, "reload") == 0
		   ? 240
		   : 15;
}

/* The request is the command and its operands, then options: they may have
 * stood anywhere. */
static int
run_request(const char *command, int argc, char **argv, const struct options *o)
{
	char request[CONTROL_REQUEST_OCTETS] = "";
	FILE *daemon;
	int i;

	if (has_compare_options(o) || !add_word(request, command))
		return usage();
	for (i = optind + 1; i < argc; i++) {
		if (!add_word(request, argv[i]))
			return usage();
	}
	if (o->from != NULL &&
	    (!add_word(request, "--from") || !add_word(request, o->from)))
		return usage();
	if (o->timeout != NULL &&
	    (!add_word(request, "--timeout") || !add_word(request, o->timeout)))
		return usage();
	if (o->form != NULL && !add_word(request, o->form))
		return usage();
	(void)signal(SIGALRM, give_up);
	(void)alarm(patience_s(command));
	daemon =
	    ask_begin(o->socket != NULL ? o->socket : DEFAULT_SOCKET, request);
	return daemon != NULL ? ask_end(daemon) : EXIT_TROUBLE;
}

static int
run_genkey(int argc, char **argv, const struct options *o)
{
	int nwords = argc - optind - 1;

	if (o->socket != NULL || o->form != NULL || o->from != NULL ||
	    o->timeout != NULL || has_compare_options(o) || nwords < 1 ||
	    nwords > 2)
		return usage();
	/* NULL stands behind the last word. */
	return genkey_print(argv[optind + 1], argv[optind + 2]) ? 0
								: EXIT_TROUBLE;
}

/* "copy zone from to" is "compare --heal from zone from to". */
static int
run_compare(int argc, char **argv, const struct options *o)
{
	struct compare_options compare = o->compare;
	char **words = argv + optind;

	if (compare.file == NULL)
		compare.file = DEFAULT_FILE;
	if (strcmp(words[0], "copy") == 0) {
		if (argc - optind != 4 || compare.from != NULL)
			return usage();
		compare.has_zone = true;
		compare.from = words[2];
	}
	compare.is_json = o->form != NULL && strcmp(o->form, "--json") == 0;
	if (o->socket != NULL || o->from != NULL || o->timeout != NULL ||
	    (o->form != NULL && (!compare.is_json || compare.from != NULL)) ||
	    (compare.from == NULL && (compare.is_dry || compare.is_sure)))
		return usage();
	return usage(); /* XXX interim */
}

int
main(int argc, char **argv)
{
	struct options o = {.socket = NULL};
	const char *command;

	if (!parse_options(argc, argv, &o))
		return usage();
	if (o.has_help) {
		print_usage(stdout);
		return 0;
	}
	if (o.has_version) {
		printf("ddns-muxctl %s\n", PACKAGE_VERSION);
		return 0;
	}
	command = optind < argc ? argv[optind] : "status";
	if (strcmp(command, "genkey") == 0)
		return run_genkey(argc, argv, &o);
	if (strcmp(command, "compare") == 0 || strcmp(command, "copy") == 0)
		return run_compare(argc, argv, &o);
	return run_request(command, argc, argv, &o);
}
