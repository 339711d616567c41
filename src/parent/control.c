/* SPDX-License-Identifier: ISC */
#include "parent/control.h"

#include <sys/stat.h>

#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/compat.h"
#include "lib/base/log.h"
#include "lib/base/mono.h"
#include "lib/conf/conf.h"
#include "lib/net/sock.h"
#include "lib/os/privs.h"

#define IO_TIMEOUT_US 5000000 /* to read a request or write a response */
#define ACCEPT_RETRY_US 100000 /* after running out of descriptors */
#define RECHECK_US 20000 /* retry interval of a deferred command */
/* Reserve connections for administrators, so that they cannot be locked out. */
#define READ_ONLY_MAX (CONTROL_PEERS_MAX / 2)

/* FreeBSD refuses a connection if the backlog is full; Linux makes it wait. */
#define BACKLOG 128

struct identity {
	uid_t uid;
	gid_t gid;
};

static void
close_peer(struct peer *peer)
{
	close(peer->fd);
	free(peer->out);
	*peer = (struct peer){.state = PEER_UNUSED};
}

void
control_close(struct control *control)
{
	size_t i;

	for (i = 0; i < CONTROL_PEERS_MAX; i++) {
		if (control->peers[i].state != PEER_UNUSED)
			close_peer(&control->peers[i]);
	}
	if (control->fd == -1)
		return;
	/* If unlink() is not permitted, the next start removes the socket. */
	(void)unlink(control->path);
	close(control->fd);
	control->fd = -1;
}

void
control_prepare_poll(const struct control *control,
    struct pollfd pfd[CONTROL_PFDS_MAX])
{
	/* While all slots are in use, connections wait in the backlog. */
	bool may_accept = control_has_peer(control, PEER_UNUSED) &&
			  mono_us() >= control->accept_after_us;
	size_t i;

	pfd[0] = (struct pollfd){
	    .fd = may_accept ? control->fd : -1, .events = POLLIN};
	for (i = 0; i < CONTROL_PEERS_MAX; i++) {
		const struct peer *peer = &control->peers[i];

		pfd[1 + i] = (struct pollfd){
		    .fd = peer->state != PEER_UNUSED ? peer->fd : -1,
		    .events = peer->sent < peer->len ? POLLOUT : POLLIN};
	}
}

static size_t
count_read_only(const struct control *control)
{
	size_t n = 0, i;

	for (i = 0; i < CONTROL_PEERS_MAX; i++)
		n += control->peers[i].state != PEER_UNUSED &&
		     !control_is_admin(&control->peers[i]);
	return n;
}

static void
accept_peers(struct control *control)
{
	size_t i;
	gid_t gid;

	for (i = 0; i < CONTROL_PEERS_MAX; i++) {
		struct peer *peer = &control->peers[i];

		if (peer->state != PEER_UNUSED)
			continue;
		peer->fd = accept(control->fd, NULL, NULL);
		/* Back off, or poll() would spin while out of descriptors. */
		if (peer->fd == -1 && errno != EAGAIN)
			control->accept_after_us = mono_us() + ACCEPT_RETRY_US;
		if (peer->fd == -1)
			return;
		peer->state = PEER_READ_REQUEST;
		peer->until_us = mono_us() + IO_TIMEOUT_US;
		if (sock_set_flags(peer->fd) == -1 ||
		    getpeereid(peer->fd, &peer->uid, &gid) == -1)
			close_peer(peer);
		else if (!control_is_admin(peer) &&
			 count_read_only(control) > READ_ONLY_MAX)
			control_respond(peer, CONTROL_REFUSED,
			    "too many read-only control connections\n");
	}
}

/* Reads the request, or the result. Any other input closes the connection. */
static void
receive(struct peer *peer)
{
	bool is_result = peer->state == PEER_READ_RESULT;
	bool is_expected = is_result || peer->state == PEER_READ_REQUEST;
	char byte, *to = &byte;
	size_t capacity = 1;
	ssize_t n;

	if (is_expected) {
		to = peer->request + peer->nread;
		capacity = sizeof(peer->request) - peer->nread;
	}
	n = recv(peer->fd, to, capacity, 0);
	if (n == -1 && sock_is_transient(errno))
		return;
	if (n <= 0 || !is_expected) {
		close_peer(peer);
		return;
	}
	peer->nread += (size_t)n;
	if (peer->nread < sizeof(peer->request))
		return;
	peer->state = is_result ? PEER_RESULT_READY : PEER_REQUEST_READY;
	/* Discard the request if the client has disconnected. */
	if (recv(peer->fd, &byte, 1, MSG_PEEK) == 0)
		close_peer(peer);
}

/* Sends as much of the response as fits, and closes the connection after it. */
static void
flush(struct peer *peer)
{
	ssize_t n =
	    sock_send(peer->fd, peer->out + peer->sent, peer->len - peer->sent);

	if (n == -1 && sock_is_transient(errno))
		return;
	if (n <= 0 || peer->sent + (size_t)n == peer->len) {
		close_peer(peer);
		return;
	}
	peer->sent += (size_t)n;
	peer->until_us = mono_us() + IO_TIMEOUT_US;
}

void
control_handle_events(struct control *control,
    const struct pollfd pfd[CONTROL_PFDS_MAX])
{
	size_t i;

	for (i = 0; i < CONTROL_PEERS_MAX; i++) {
		struct peer *peer = &control->peers[i];

		/* The peer may have been closed since poll() returned. */
		if (pfd[1 + i].revents == 0 || peer->state == PEER_UNUSED)
			continue;
		if (peer->sent < peer->len)
			flush(peer);
		else
			receive(peer);
	}
	if (pfd[0].revents != 0)
		accept_peers(control);
}

uint64_t
control_tick(struct control *control)
{
	uint64_t now = mono_us(), due = MONO_NEVER;
	size_t i;

	if (now < control->accept_after_us)
		due = control->accept_after_us;
	for (i = 0; i < CONTROL_PEERS_MAX; i++) {
		struct peer *peer = &control->peers[i];

		if (peer->state == PEER_UNUSED)
			continue;
		if (peer->state == PEER_REQUEST_READY)
			due = mono_min(due, now + RECHECK_US);
		if (now < peer->until_us)
			due = mono_min(due, peer->until_us);
		else if (peer->state == PEER_RELOADING)
			control_respond(peer, CONTROL_REFUSED,
			    "timeout: no response from the workers\n");
		else
			close_peer(peer);
	}
	return due;
}

bool
control_is_admin(const struct peer *peer)
{
	return peer->uid == 0 || peer->uid == geteuid();
}

size_t
control_count_waiting(const struct control *control)
{
	size_t n = 0, i;

	for (i = 0; i < CONTROL_PEERS_MAX; i++)
		n += control->peers[i].is_waiting;
	return n;
}

bool
control_has_peer(const struct control *control, enum peer_state state)
{
	size_t i = 0;

	while (i < CONTROL_PEERS_MAX && control->peers[i].state != state)
		i++;
	return i < CONTROL_PEERS_MAX;
}

/* Responses */

void
control_respond(struct peer *peer, int status, const char *text)
{
	int len = asprintf(&peer->out, "%d\n%s",
	    text != NULL ? status : CONTROL_REFUSED,
	    text != NULL ? text : "out of memory\n");

	if (len == -1) {
		peer->out = NULL;
		close_peer(peer);
		return;
	}
	peer->len = (size_t)len;
	peer->state = PEER_WRITE_RESPONSE;
	peer->until_us = mono_us() + IO_TIMEOUT_US;
	flush(peer);
}

void
control_defer(struct peer *peer, enum peer_state state, unsigned timeout_ms)
{
	peer->state = state;
	peer->until_us = mono_us() + (uint64_t)timeout_ms * 1000;
}

void
control_await_result(struct control *control, struct peer *peer)
{
	size_t i;

	for (i = 0; i < CONTROL_PEERS_MAX; i++) {
		if (control->peers[i].state == PEER_READ_RESULT)
			close_peer(&control->peers[i]);
	}
	peer->state = PEER_READ_RESULT;
	peer->nread = 0;
	peer->until_us = MONO_NEVER;
}

/* Returns whether the process may switch to a group, as root or with Linux's
 * CAP_SETGID. */
static bool
can_switch_group(gid_t gid)
{
	gid_t own = getegid();

	return setegid(gid) == 0 && setegid(own) == 0;
}

/* Looks up the socket's owner and group. Runs only at start-up. */
static bool
resolve_identity(const struct conf *conf, struct identity *id)
{
	const struct passwd *pw = getpwnam(conf->user);
	const struct group *gr;

	*id = (struct identity){geteuid(), getegid()};
	if (id->uid == 0 && conf->user[0] != '\0') {
		if (pw == NULL) {
			log_error("user: unknown user %s; create it",
			    conf->user);
			return false;
		}
		*id = (struct identity){pw->pw_uid, pw->pw_gid};
	}
	if (conf->control_group[0] == '\0')
		return true;
	gr = getgrnam(conf->control_group);
	if (gr == NULL) {
		log_error("control_group: unknown group %s; create it",
		    conf->control_group);
		return false;
	}
	if (can_switch_group(gr->gr_gid))
		id->gid = gr->gr_gid;
	else
		log_warn("control_group: ignored (requires starting as root)");
	return true;
}

/* Removes a socket without a listener, left by a daemon that was killed. */
static bool
remove_stale(const struct sockaddr_un *sun)
{
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);
	struct stat st;
	bool is_stale;

	if (fd == -1)
		return false;
	is_stale =
	    lstat(sun->sun_path, &st) == 0 && S_ISSOCK(st.st_mode) &&
	    connect(fd, (const struct sockaddr *)sun, sizeof(*sun)) == -1 &&
	    errno == ECONNREFUSED;
	close(fd);
	return is_stale && unlink(sun->sun_path) == 0;
}

/* Binds as the socket's final owner and with its final mode. A later chown() or
 * chmod() by root could follow a link planted in the directory. */
static bool
bind_as(int fd, const struct sockaddr_un *sun, const struct identity *id)
{
	const struct sockaddr *sa = (const struct sockaddr *)sun;
	const struct identity own = {geteuid(), getegid()};
	mode_t saved = umask(0117);
	bool is_bound = false;
	int error;

	if (setegid(id->gid) == 0 && seteuid(id->uid) == 0)
		is_bound = bind(fd, sa, sizeof(*sun)) == 0 ||
			   (errno == EADDRINUSE && remove_stale(sun) &&
			       bind(fd, sa, sizeof(*sun)) == 0);
	/* On the BSDs, a new file inherits the group of its directory. */
	if (is_bound)
		is_bound = lchown(sun->sun_path, (uid_t)-1, id->gid) == 0;
	error = errno;
	(void)umask(saved);
	if (seteuid(own.uid) == -1 || setegid(own.gid) == -1)
		return false;
	errno = error;
	return is_bound;
}

bool
control_open(struct control *control, const struct conf *conf)
{
	const char *path = conf->control_socket;
	struct sockaddr_un sun = {.sun_family = AF_UNIX};
	char directory[sizeof(sun.sun_path)];
	struct identity id;
	bool is_required;

	control->fd = -1;
	if (path[0] == '\0')
		return true;
	if (strlcpy(sun.sun_path, path, sizeof(sun.sun_path)) >=
	    sizeof(sun.sun_path)) {
		log_error("control_socket: %s: path too long (limit %zu bytes)",
		    path, sizeof(sun.sun_path) - 1);
		return false;
	}
	if (!resolve_identity(conf, &id))
		return false;
	memcpy(control->path, sun.sun_path, sizeof(control->path));
	control->fd = socket(AF_UNIX, SOCK_STREAM, 0);
	if (control->fd != -1)
		control->fd = sock_set_flags(control->fd);
	/* Create the directory, since /run is empty after boot. */
	memcpy(directory, sun.sun_path, sizeof(directory));
	if (control->fd != -1 &&
	    privs_make_dir(dirname(directory), 0755, id.uid, id.gid) &&
	    bind_as(control->fd, &sun, &id) &&
	    listen(control->fd, BACKLOG) == 0)
		return true;
	/* Failure to create the default socket is not fatal. */
	is_required = strcmp(path, CONF_CONTROL_SOCKET_DEFAULT) != 0;
	log_line(is_required ? LEVEL_ERROR : LEVEL_NOTICE,
	    "control_socket %s: cannot listen: %s", path, strerror(errno));
	if (control->fd != -1)
		close(control->fd);
	control->fd = -1;
	return !is_required;
}
