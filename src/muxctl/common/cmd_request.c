/* SPDX-License-Identifier: ISC */
/* The commands that the daemon runs, such as "status" and "reload". */
#include "muxctl/common/cmd.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "muxctl/common/ctl_client.h"

static bool
add_word(char request[CONTROL_REQUEST_SIZE], const char *word)
{
	return word[strcspn(word, " \t\n")] == '\0' && word[0] != '\0' &&
	       (request[0] == '\0' ||
		   strlcat(request, " ", CONTROL_REQUEST_SIZE) <
		       CONTROL_REQUEST_SIZE) &&
	       strlcat(request, word, CONTROL_REQUEST_SIZE) <
		   CONTROL_REQUEST_SIZE;
}

#define TIMEOUT_TEXT "no response from the daemon (timeout)"

/* Whether the timeout is also reported as JSON. */
static volatile sig_atomic_t is_json;

/* SIGALRM handler: exits if the daemon does not respond. */
static void
handle_timeout(int signo)
{
	static const char json[] = "{\"error\": \"" TIMEOUT_TEXT "\"}\n";
	static const char text[] = "ddns-muxctl: " TIMEOUT_TEXT "\n";

	(void)signo;
	if (is_json && write(STDOUT_FILENO, json, sizeof(json) - 1) == -1)
		_exit(EXIT_CTL_ERROR);
	if (write(STDERR_FILENO, text, sizeof(text) - 1) == -1)
		_exit(EXIT_CTL_ERROR);
	_exit(EXIT_CTL_ERROR);
}

/* Returns a timeout above the daemon's own for the command, or 0 for none. */
static unsigned
command_timeout_s(const char *command)
{
	if (strcmp(command, "wait") == 0)
		return 0;
	return strcmp(command, "reload") == 0 ? 240 : 15;
}

/* Sends the command, its operands and its options, in that order. */
static int
send_request(const struct invocation *invocation, const char *socket)
{
	char request[CONTROL_REQUEST_SIZE] = "";
	bool ok = add_word(request, invocation->command);
	size_t i;

	for (i = 0; i < invocation->noperands; i++)
		ok = ok && add_word(request, invocation->operands[i]);
	if (invocation->values[OPT_TIMEOUT] != NULL)
		ok = ok && add_word(request, "--timeout") &&
		     add_word(request, invocation->values[OPT_TIMEOUT]);
	if (invocation->has[OPT_JSON])
		ok = ok && add_word(request, "--json");
	if (invocation->has[OPT_PROMETHEUS])
		ok = ok && add_word(request, "--prometheus");
	if (invocation->has[OPT_VERBOSE])
		ok = ok && add_word(request, "-v");
	if (!ok)
		return ctl_client_fail(invocation->command,
		    "an argument is empty, too long (511 bytes in all), or "
		    "contains a space");
	is_json = invocation->has[OPT_JSON];
	(void)signal(SIGALRM, handle_timeout);
	(void)alarm(command_timeout_s(invocation->command));
	return ctl_client_run(socket, request);
}

/* Reads the configuration only for -f, or if the default socket is missing,
 * since not every user may read it. */
int
cmd_request(const struct invocation *invocation)
{
	bool may_have_moved =
	    !invocation->has[OPT_FILE] &&
	    access(invocation->values[OPT_SOCKET], F_OK) == -1 &&
	    (access(invocation->values[OPT_FILE], R_OK) == 0 ||
		errno == ENOENT);
	struct conf *conf;
	int status;

	if (invocation->has[OPT_SOCKET] ||
	    (!invocation->has[OPT_FILE] && !may_have_moved))
		return send_request(invocation, invocation->values[OPT_SOCKET]);
	conf = invocation_load_conf(invocation);
	if (conf == NULL)
		return EXIT_CTL_ERROR;
	if (conf->control_socket[0] == '\0')
		status = ctl_client_fail(invocation->values[OPT_FILE],
		    "control_socket is turned off");
	else
		status = send_request(invocation, conf->control_socket);
	conf_free(conf);
	return status;
}
