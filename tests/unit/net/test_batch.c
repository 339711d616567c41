/* SPDX-License-Identifier: ISC */
/* Batched datagrams arrive intact, once and in order, with or without GSO. */
#include "net/batch.h"

#include <sys/socket.h>

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "hex.h"
#include "net/sock.h"

static struct batch_out *out;
static struct batch_in *in;
static int listener, connected;
static struct addr to;

/* Listens on an ephemeral port; returns -1 if the address is unavailable. */
static int
listen_on(const char *host, struct addr *local)
{
	int fd;

	assert_true(addr_parse(host, 1, local));
	addr_set_port(local, 0);
	fd = sock_listen_udp(local, false);
	if (fd != -1)
		assert_int_equal(sock_local_addr(fd, local), 0);
	return fd;
}

static void
open_pair(const char *host)
{
	listener = listen_on(host, &to);
	if (listener == -1)
		return;
	connected = sock_connect_udp(&to, NULL);
	assert_int_not_equal(connected, -1);
}

static int
set_up(void **state)
{
	(void)state;
	out = calloc(1, sizeof(*out));
	in = calloc(1, sizeof(*in));
	open_pair("127.0.0.1");
	return listener == -1;
}

static int
tear_down(void **state)
{
	(void)state;
	close(listener);
	close(connected);
	free(in);
	free(out);
	return 0;
}

static uint8_t
pattern_byte(size_t serial, size_t at)
{
	return (uint8_t)(serial * 31 + at + at / 256);
}

static void
add(size_t serial, size_t len)
{
	uint8_t *data = batch_reserve(out);
	size_t i;

	assert_non_null(data);
	for (i = 0; i < len; i++)
		data[i] = pattern_byte(serial, i);
	batch_add(out, len);
}

static void
send_all(const struct batch_peer *peers)
{
	size_t i = 0;
	int n;

	while (i < out->count) {
		n = batch_send(connected, out, i, peers);
		assert_in_range(n, 1, out->count - i);
		i += (size_t)n;
	}
	batch_clear(out);
}

/* Receives and checks one batch, from datagram first on; returns its size. */
static size_t
receive(size_t first, const size_t *lens)
{
	struct pollfd pfd = {.fd = listener, .events = POLLIN};
	int n, i;
	size_t k;

	assert_int_equal(poll(&pfd, 1, 5000), 1);
	n = batch_receive(listener, in, NULL);
	assert_in_range(n, 1, batch_max);
	for (i = 0; i < n; i++) {
		assert_int_equal(in->lens[i], lens[first + (size_t)i]);
		for (k = 0; k < in->lens[i]; k++)
			assert_int_equal(
			    in->data[i][k], pattern_byte(first + (size_t)i, k));
	}
	return (size_t)n;
}

static void
check_transfer(const size_t *lens, size_t n)
{
	size_t sent, got = 0;

	for (sent = 0; sent < n; sent++) {
		if (batch_reserve(out) == NULL)
			send_all(NULL);
		add(sent, lens[sent]);
	}
	send_all(NULL);
	while (got < n)
		got += receive(got, lens);
	assert_int_equal(batch_receive(listener, in, NULL), -1);
	assert_true(sock_is_transient(errno));
}

static const size_t mixed[] = {0, 100, 100, 100, 99, 100, 100, 101, 1, 1, 0, 0,
    1200, 1200, 1201, 1201, 4000, 4000, 200, 199, 198, 200, 200, 200, 12, 13,
    13, 12};

static void
test_mixed_lengths_arrive(void **state)
{
	(void)state;
	check_transfer(mixed, NELEM(mixed));
}

static void
test_mixed_lengths_arrive_over_ipv6(void **state)
{
	(void)state;
	close(listener);
	close(connected);
	open_pair("[::1]");
	if (listener == -1)
		skip();
	check_transfer(mixed, NELEM(mixed));
}

static void
test_multiple_batches_arrive(void **state)
{
	size_t lens[3 * BATCH_MAX + 1], i;

	(void)state;
	for (i = 0; i < NELEM(lens); i++)
		lens[i] = 193;
	check_transfer(lens, NELEM(lens));
}

static void
test_largest_datagrams_arrive(void **state)
{
	static const size_t lens[] = {65507, 300, 65507, 300};

	(void)state;
	check_transfer(lens, NELEM(lens));
}

/* batch_reserve() returns space for a maximum-size datagram, or NULL. */
static void
test_reserve_stays_in_bounds(void **state)
{
	size_t n;

	(void)state;
	for (n = 0; batch_reserve(out) != NULL; n++) {
		assert_in_range(n, 0, batch_max - 1);
		assert_true(batch_reserve(out) + BATCH_ITEM_SIZE <=
			    out->data + sizeof(out->data));
		add(n, 9000);
	}
	batch_clear(out);
	assert_non_null(batch_reserve(out));
}

#ifdef SO_NO_CHECK
/* The kernel rejects GSO without checksums; it must then stay disabled. */
static void
test_rejected_gso_is_disabled(void **state)
{
	int on = 1;

	(void)state;
	assert_int_equal(
	    setsockopt(connected, SOL_SOCKET, SO_NO_CHECK, &on, sizeof(on)), 0);
	check_transfer(mixed, NELEM(mixed));
	assert_int_equal(out->is_gso_disabled, batch_max > 1);
	check_transfer(mixed, NELEM(mixed));
}
#endif

/* An ICMP error is reported once, by the next send or receive. */
static void
test_icmp_error_is_reported(void **state)
{
	struct pollfd pfd = {.fd = connected, .events = POLLIN};

	(void)state;
	close(listener);
	listener = -1;
	add(0, 100);
	send_all(NULL);
	assert_int_equal(poll(&pfd, 1, 5000), 1);
	add(1, 100);
	assert_int_equal(batch_send(connected, out, 0, NULL), -1);
	assert_int_equal(errno, ECONNREFUSED);
	assert_int_equal(batch_send(connected, out, 0, NULL), 1);
	batch_clear(out);
	assert_int_equal(poll(&pfd, 1, 5000), 1);
	assert_int_equal(batch_receive(connected, in, NULL), -1);
	assert_int_equal(errno, ECONNREFUSED);
}

/* Checks that a wildcard socket reports both addresses, and responds from the
 * request's destination. The connected peers would drop any other source. */
static void
check_response_source(const char *wildcard, const char *const hosts[2])
{
	struct batch_peer peers[BATCH_MAX], response[BATCH_MAX];
	struct pollfd pfd = {.events = POLLIN};
	struct addr local, dest[2], from;
	int fd = listen_on(wildcard, &local), peer[2], sent;
	size_t i;

	if (fd == -1)
		return;
	for (i = 0; i < 2; i++) {
		assert_true(addr_parse(hosts[i], addr_port(&local), &dest[i]));
		peer[i] = sock_connect_udp(&dest[i], NULL);
		assert_int_equal(send(peer[i], "one", 3, 0), 3);
		pfd.fd = fd;
		assert_int_equal(poll(&pfd, 1, 5000), 1);
		assert_int_equal(batch_receive(fd, in, peers), 1);
		assert_int_equal(in->lens[0], 3);
		assert_int_equal(sock_local_addr(peer[i], &from), 0);
		assert_true(addr_eq(&peers[0].remote, &from));
		response[i] = peers[0];
		addr_set_port(&peers[0].local, addr_port(&local));
		assert_true(addr_eq(&peers[0].local, &dest[i]));
	}
	for (i = 0; i < 2; i += (size_t)sent) {
		size_t k, n = batch_max < 2 ? 1 : 2;

		for (k = 0; k < n; k++)
			add(i + k, 77);
		sent = batch_send(fd, out, 0, response + i);
		assert_int_equal(sent, n);
		batch_clear(out);
	}
	for (i = 0; i < 2; i++) {
		pfd.fd = peer[i];
		if (poll(&pfd, 1, 5000) != 1)
			fail_msg("nothing from %s", hosts[i]);
		assert_int_equal(batch_receive(peer[i], in, NULL), 1);
		assert_int_equal(in->data[0][0], pattern_byte(i, 0));
		close(peer[i]);
	}
	close(fd);
}

static void
test_response_source_matches_request(void **state)
{
	static const char *const v4[] = {"127.0.0.5", "127.0.0.6"};
	static const char *const v6[] = {"[::1]", "[::1]"};

	(void)state;
	check_response_source("0.0.0.0", v4);
	check_response_source("[::]", v6);
}

/* Each datagram of a batch reaches its own destination. */
static void
test_batch_reaches_multiple_peers(void **state)
{
	struct batch_peer peers[BATCH_MAX];
	int fds[4];
	size_t i;

	(void)state;
	memset(peers, 0, sizeof(peers));
	for (i = 0; i < NELEM(fds) && batch_reserve(out) != NULL; i++) {
		fds[i] = listen_on("127.0.0.1", &peers[i].remote);
		add(i, 100 + i % 2);
	}
	i = 0;
	while (i < out->count) {
		int n = batch_send(listener, out, i, peers);

		assert_true(n > 0);
		i += (size_t)n;
	}
	for (i = 0; i < out->count; i++) {
		struct pollfd pfd = {.fd = fds[i], .events = POLLIN};

		assert_int_equal(poll(&pfd, 1, 5000), 1);
		assert_int_equal(batch_receive(fds[i], in, NULL), 1);
		assert_int_equal(in->lens[0], 100 + i % 2);
		assert_int_equal(in->data[0][0], pattern_byte(i, 0));
		close(fds[i]);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		test_mixed_lengths_arrive, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(
		test_mixed_lengths_arrive_over_ipv6, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(
		test_multiple_batches_arrive, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(
		test_largest_datagrams_arrive, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(
		test_reserve_stays_in_bounds, set_up, tear_down),
#ifdef SO_NO_CHECK
	    cmocka_unit_test_setup_teardown(
		test_rejected_gso_is_disabled, set_up, tear_down),
#endif
	    cmocka_unit_test_setup_teardown(
		test_icmp_error_is_reported, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(
		test_response_source_matches_request, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(
		test_batch_reaches_multiple_peers, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
