/* SPDX-License-Identifier: ISC */
/* Tests datagram I/O: contents, addresses and ICMP errors. */
#include "lib/net/dgram.h"

#include <sys/socket.h>

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "check.h"
#include "lib/net/sock.h"

/* By default, the BSDs send no UDP datagram that is much longer, in bytes. */
#define PORTABLE_LEN_MAX 9000

static uint8_t in[65535], out[65535];

/* Listens on an ephemeral port; returns -1 if the address is unavailable. */
static int
listen_on(const char *host, struct addr *local)
{
	int fd;

	assert_true(addr_parse(host, 1, local));
	addr_set_port(local, 0);
	fd = sock_listen_udp(local);
	if (fd != -1)
		assert_int_equal(sock_local_addr(fd, local), 0);
	return fd;
}

static ssize_t
receive(int fd, struct dgram_peer *peer)
{
	struct pollfd pfd = {.fd = fd, .events = POLLIN};

	assert_int_equal(poll(&pfd, 1, 5000), 1);
	return dgram_receive(fd, in, sizeof(in), peer);
}

/* Echoes datagrams that are sent to host. The connected client would drop a
 * response from any other address. */
static void
check_echo(const char *bound, const char *host)
{
	static const size_t lens[] = {0, 1, 100, PORTABLE_LEN_MAX, 65507};
	struct addr local, dest, from;
	struct dgram_peer peer;
	int fd = listen_on(bound, &local), client;
	size_t i;

	assert_true(addr_parse(host, addr_port(&local), &dest));
	client = sock_connect_udp(&dest, NULL);
	if (client == -1 && dest.sa.sa_family == AF_INET6)
		skip_because("no IPv6 on the loopback interface");
	assert_int_equal(sock_local_addr(client, &from), 0);
	for (i = 0; i < sizeof(out); i++)
		out[i] = (uint8_t)(i + i / 256);
	for (i = 0; i < NELEM(lens); i++) {
		if (!dgram_send(client, out + i, lens[i], NULL)) {
			assert_int_equal(errno, EMSGSIZE);
			assert_true(lens[i] > PORTABLE_LEN_MAX);
			continue;
		}
		assert_int_equal(receive(fd, &peer), lens[i]);
		assert_true(addr_eq(&peer.remote, &from));
		if (addr_is_wildcard(&local))
			assert_true(addr_same_host(&peer.local, &dest));
		else
			assert_int_equal(peer.local.sa.sa_family, AF_UNSPEC);
		assert_true(dgram_send(fd, in, lens[i], &peer));
		assert_int_equal(receive(client, &peer), lens[i]);
		assert_memory_equal(in, out + i, lens[i]);
	}
	assert_int_equal(dgram_receive(fd, in, sizeof(in), &peer), -1);
	assert_true(sock_is_transient(errno));
	close(client);
	close(fd);
}

static void
test_datagrams_arrive_intact(void **state)
{
	(void)state;
	check_echo("127.0.0.1", "127.0.0.1");
	check_echo("[::1]", "[::1]");
}

static void
test_response_source_matches_request(void **state)
{
	struct addr other;

	(void)state;
	/* On the BSDs, 127.0.0.1 is the only local address in its network. */
	assert_true(addr_parse_bare("127.0.0.5", &other));
	check_echo("0.0.0.0", addr_test_bind(&other) == EADDRNOTAVAIL
				  ? "127.0.0.1"
				  : "127.0.0.5");
	check_echo("[::]", "[::1]");
}

/* An ICMP error is reported once, by the next send or receive. */
static void
test_icmp_error_is_reported(void **state)
{
	struct dgram_peer peer;
	struct addr to;
	int listener = listen_on("127.0.0.1", &to);
	int fd = sock_connect_udp(&to, NULL);
	struct pollfd pfd = {.fd = fd, .events = POLLIN};

	(void)state;
	close(listener);
	assert_true(dgram_send(fd, out, 100, NULL));
	assert_int_equal(poll(&pfd, 1, 5000), 1);
	assert_false(dgram_send(fd, out, 100, NULL));
	assert_int_equal(errno, ECONNREFUSED);
	assert_true(dgram_send(fd, out, 100, NULL));
	assert_int_equal(receive(fd, &peer), -1);
	assert_int_equal(errno, ECONNREFUSED);
	close(fd);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_datagrams_arrive_intact),
	    cmocka_unit_test(test_response_source_matches_request),
	    cmocka_unit_test(test_icmp_error_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
