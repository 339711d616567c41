/* SPDX-License-Identifier: ISC */
#include "ctl/ask.h"

#include <sys/socket.h>
#include <sys/time.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/compat.h"
#include "net/sock.h"

bool
ask_more(FILE *daemon, const char request[CONTROL_REQUEST_OCTETS])
{
	size_t done = 0;
	ssize_t n;

	while (done < CONTROL_REQUEST_OCTETS) {
		n = send(fileno(daemon), request + done,
		    CONTROL_REQUEST_OCTETS - done, MSG_NOSIGNAL);
		if (n == -1 && errno != EINTR)
			return false;
		if (n > 0)
			done += (size_t)n;
	}
	return true;
}

FILE *
ask_begin(const char *path, const char request[CONTROL_REQUEST_OCTETS])
{
	int fd = sock_connect_local(path, SOCK_STREAM);
	FILE *daemon = fd != -1 ? fdopen(fd, "r") : NULL;

	/* A daemon that reads no request has said why, and closed. */
	if (daemon != NULL && (ask_more(daemon, request) || errno == EPIPE))
		return daemon;
	fprintf(stderr, "ddns-muxctl: %s: %s%s\n", path, strerror(errno),
	    errno == ENOENT || errno == ECONNREFUSED ? ": is ddns-mux running?"
						     : "");
	if (daemon != NULL)
		(void)fclose(daemon);
	return NULL;
}

/* The status line, then text until the end. */
int
ask_end(FILE *daemon)
{
	char line[8192];
	int status;

	if (fgets(line, sizeof(line), daemon) == NULL || line[0] < '0' ||
	    line[0] > '9' || line[1] != '\n') {
		fprintf(stderr, "ddns-muxctl: no answer from the daemon\n");
		return EXIT_TROUBLE;
	}
	status = line[0] - '0';
	while (fgets(line, sizeof(line), daemon) != NULL) {
		fputs(line, status == EXIT_TROUBLE ? stderr : stdout);
		(void)fflush(stdout);
	}
	(void)fclose(daemon);
	if (ferror(stdout)) {
		perror("ddns-muxctl: standard output");
		return EXIT_TROUBLE;
	}
	return status;
}

void
ask_tell(const char *path, const char request[CONTROL_REQUEST_OCTETS])
{
	const struct timeval patience = {.tv_sec = 15};
	int fd = sock_connect_local(path, SOCK_STREAM);
	char octet;

	if (fd == -1)
		return;
	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience,
		sizeof(patience)) == 0 &&
	    send(fd, request, CONTROL_REQUEST_OCTETS, MSG_NOSIGNAL) ==
		CONTROL_REQUEST_OCTETS)
		(void)recv(fd, &octet, sizeof(octet), 0);
	close(fd);
}
