/* SPDX-License-Identifier: ISC */
/*
 * Imitates FreeBSD: the descriptor rights of rights(4), for the calls listed
 * here, and the limits of sockets. A missing right is fatal, as with the
 * sysctl kern.trap_enotcap.
 */
#include <sys/capsicum.h>
#include <sys/file.h>
#include <sys/procctl.h>
#include <sys/socket.h>

#include <poll.h>
#include <stdarg.h>

#include "../shim.h"

#define FDS_MAX 65536
#define DATAGRAM_MAX 2048 /* net.local.dgram.maxdgram */
#define UDP_MAX 9216 /* net.inet.udp.maxdgram */

static struct descriptor {
	cap_rights_t lost_rights;
	unsigned lost_fcntls;
	bool is_datagram_pair;
} table[FDS_MAX];

static bool
has_rights(int fd, cap_rights_t rights)
{
	return fd < 0 || (table[fd].lost_rights & rights) == 0;
}

#define NEEDS(fd, rights) require(has_rights(fd, rights), __func__)

int
procctl(idtype_t type, id_t id, int command, void *data)
{
	return 0;
}

void
cap_rights_init_list(cap_rights_t *rights, ...)
{
	cap_rights_t right;
	va_list ap;

	va_start(ap, rights);
	for (*rights = 0; (right = va_arg(ap, cap_rights_t)) != 0;)
		*rights |= right;
	va_end(ap);
}

int
cap_rights_limit(int fd, const cap_rights_t *rights)
{
	if (fcntl(fd, F_GETFD) == -1)
		return -1;
	NEEDS(fd, *rights);
	table[fd].lost_rights = ~*rights;
	return 0;
}

int
cap_fcntls_limit(int fd, unsigned commands)
{
	NEEDS(fd, CAP_FCNTL);
	table[fd].lost_fcntls |= ~commands;
	return 0;
}

int
close(int fd)
{
	if (fd >= 0)
		table[fd] = (struct descriptor){0};
	return REAL(close)(fd);
}

/* A connection inherits the rights of its listener. */
int
accept(int fd, struct sockaddr *from, socklen_t *len)
{
	int conn;

	NEEDS(fd, CAP_ACCEPT);
	conn = REAL(accept)(fd, from, len);
	if (conn != -1)
		table[conn] = table[fd];
	return conn;
}

int
bind(int fd, const struct sockaddr *addr, socklen_t len)
{
	NEEDS(fd, CAP_BIND);
	return bsd_bind(fd, addr, len);
}

/* A UNIX domain socket with a full backlog refuses, where Linux would wait. */
int
connect(int fd, const struct sockaddr *addr, socklen_t len)
{
	int flags, result;

	NEEDS(fd, CAP_CONNECT);
	if (addr->sa_family != AF_UNIX)
		return REAL(connect)(fd, addr, len);
	flags = REAL(fcntl)(fd, F_GETFL);
	REAL(fcntl)(fd, F_SETFL, flags | O_NONBLOCK);
	result = REAL(connect)(fd, addr, len);
	if (result == -1 && errno == EAGAIN)
		errno = ECONNREFUSED;
	REAL(fcntl)(fd, F_SETFL, flags);
	return result;
}

int
poll(struct pollfd *fds, nfds_t n, int timeout_ms)
{
	nfds_t i;

	for (i = 0; i < n; i++)
		NEEDS(fds[i].fd, CAP_EVENT);
	return REAL(poll)(fds, n, timeout_ms);
}

int
fcntl(int fd, int command, ...)
{
	unsigned bit = command == F_GETFL   ? CAP_FCNTL_GETFL
		       : command == F_SETFL ? CAP_FCNTL_SETFL
					    : 0;
	va_list ap;
	void *arg;

	va_start(ap, command);
	arg = va_arg(ap, void *);
	va_end(ap);
	if (bit != 0 && fd >= 0) {
		NEEDS(fd, CAP_FCNTL);
		require((table[fd].lost_fcntls & bit) == 0, __func__);
	}
	return REAL(fcntl)(fd, command, arg);
}

/* FreeBSD 15 keeps SOCK_SEQPACKET records neither apart nor whole. */
int
socketpair(int family, int type, int protocol, int fds[2])
{
	if (REAL(socketpair)(family,
		type == SOCK_SEQPACKET ? SOCK_STREAM : type, protocol,
		fds) == -1)
		return -1;
	table[fds[0]].is_datagram_pair = type == SOCK_DGRAM;
	table[fds[1]].is_datagram_pair = type == SOCK_DGRAM;
	return 0;
}

/* Sets errno if the result is false. */
static bool
fits_udp(int fd, size_t len)
{
	socklen_t size = sizeof(int);
	int protocol = 0;

	if (len > UDP_MAX)
		REAL(getsockopt)(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &size);
	if (protocol == IPPROTO_UDP)
		errno = EMSGSIZE;
	return protocol != IPPROTO_UDP;
}

static size_t
total_len(const struct msghdr *msg)
{
	size_t len = 0, i;

	for (i = 0; i < msg->msg_iovlen; i++)
		len += msg->msg_iov[i].iov_len;
	return len;
}

static bool
fits(int fd, size_t len)
{
	if (!fits_udp(fd, len))
		return false;
	return require(fd < 0 || !table[fd].is_datagram_pair ||
			   len <= DATAGRAM_MAX,
	    "a long datagram");
}

static cap_rights_t
send_rights(const void *to)
{
	return to != NULL ? CAP_SEND | CAP_CONNECT : CAP_SEND;
}

/* clang-format off */
GUARD(ssize_t, read, (int fd, void *data, size_t len),
    (fd, data, len), NEEDS(fd, CAP_READ))
GUARD(ssize_t, recv, (int fd, void *data, size_t len, int flags),
    (fd, data, len, flags), NEEDS(fd, CAP_RECV))
GUARD(ssize_t, recvmsg, (int fd, struct msghdr *msg, int flags),
    (fd, msg, flags), NEEDS(fd, CAP_RECV))
GUARD(ssize_t, pread, (int fd, void *data, size_t len, off_t at),
    (fd, data, len, at), NEEDS(fd, CAP_READ | CAP_SEEK))
GUARD(ssize_t, write, (int fd, const void *data, size_t len),
    (fd, data, len), NEEDS(fd, CAP_WRITE))
GUARD(ssize_t, send, (int fd, const void *data, size_t len, int flags),
    (fd, data, len, flags), NEEDS(fd, CAP_SEND) && fits(fd, len))
GUARD(ssize_t, sendto, (int fd, const void *data, size_t len, int flags,
    const struct sockaddr *to, socklen_t size),
    (fd, data, len, flags, to, size), NEEDS(fd, send_rights(to)))
GUARD(ssize_t, sendmsg, (int fd, const struct msghdr *msg, int flags),
    (fd, msg, flags),
    NEEDS(fd, send_rights(msg->msg_name)) && fits(fd, total_len(msg)))
GUARD(ssize_t, pwrite, (int fd, const void *data, size_t len, off_t at),
    (fd, data, len, at), NEEDS(fd, CAP_WRITE | CAP_SEEK))
GUARD(int, ftruncate, (int fd, off_t len), (fd, len), NEEDS(fd, CAP_FTRUNCATE))
GUARD(int, flock, (int fd, int how), (fd, how), NEEDS(fd, CAP_FLOCK))
GUARD(int, listen, (int fd, int n), (fd, n), NEEDS(fd, CAP_LISTEN))
GUARD(int, shutdown, (int fd, int how), (fd, how), NEEDS(fd, CAP_SHUTDOWN))
GUARD(int, getsockname, (int fd, struct sockaddr *addr, socklen_t *len),
    (fd, addr, len), NEEDS(fd, CAP_GETSOCKNAME))
GUARD(int, getpeername, (int fd, struct sockaddr *addr, socklen_t *len),
    (fd, addr, len), NEEDS(fd, CAP_GETPEERNAME))
GUARD(int, getsockopt, (int fd, int level, int name, void *to, socklen_t *len),
    (fd, level, name, to, len), NEEDS(fd, CAP_GETSOCKOPT))
GUARD(int, setsockopt,
    (int fd, int level, int name, const void *value, socklen_t len),
    (fd, level, name, value, len), NEEDS(fd, CAP_SETSOCKOPT))
/* clang-format on */
