/* SPDX-License-Identifier: ISC */
#include "bench.h"

#include <sys/mman.h>

#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "lib/base/compat.h"
#include "lib/dns/dns.h"
#include "lib/net/sock.h"

/* Not a power of two, so that the buffers map to different cache sets. */
#define BATCH_STRIDE (DNS_MSG_MAX + 1 + 832)

uint64_t
bench_ns(void)
{
	struct timespec ts;

	if (clock_gettime(CLOCK_MONOTONIC, &ts) == -1)
		err(1, "clock_gettime");
	return (uint64_t)ts.tv_sec * NS_PER_S + (uint64_t)ts.tv_nsec;
}

uint64_t
bench_number(const char *text, uint64_t max, const char *what)
{
	const char *why;
	long long n = strtonum(text, 0, (long long)max, &why);

	if (why != NULL)
		errx(2, "%s: %s is %s", what, text, why);
	return (uint64_t)n;
}

struct addr
bench_addr(const char *text)
{
	struct addr a;

	if (!addr_parse(text, 0, &a))
		errx(2, "invalid address: %s", text);
	return a;
}

void
bits_open(struct bits *b, const char *path)
{
	size_t len = SERIALS_MAX / 8;
	int fd = -1;

	if (path != NULL) {
		fd = open(path, O_RDWR | O_CREAT, 0600);
		if (fd == -1 || ftruncate(fd, (off_t)len) == -1)
			err(1, "%s", path);
	}
	b->data = mmap(NULL, len, PROT_READ | PROT_WRITE,
	    path != NULL ? MAP_SHARED : MAP_PRIVATE | MAP_ANON, fd, 0);
	if (b->data == MAP_FAILED)
		err(1, "mmap");
	if (fd != -1)
		close(fd);
}

bool
bits_set(struct bits *b, uint32_t serial)
{
	uint8_t *octet = &b->data[serial % SERIALS_MAX / 8];
	uint8_t bit = (uint8_t)(1u << (serial & 7));
	bool was_set = (*octet & bit) != 0;

	*octet |= bit;
	return was_set;
}

size_t
bench_zone_end(const uint8_t *data, size_t len)
{
	size_t at = DNS_HEADER_LEN;

	while (at < len && data[at] != 0)
		at += (size_t)data[at] + 1;
	return at + 5 < len && at + 5 <= BENCH_HEAD_MAX ? at + 5 : 0;
}

size_t
bench_write_response(const uint8_t *request, size_t zone_end, uint8_t *response)
{
	memcpy(response, request, zone_end);
	response[2] |= 0x80;
	response[3] = RCODE_NOERROR;
	memset(response + 6, 0, 6);
	return zone_end;
}

void
batch_init(struct batch *b)
{
	size_t i;

	memset(b, 0, sizeof(*b));
	b->data = calloc(BATCH, BATCH_STRIDE);
	if (b->data == NULL)
		err(1, "out of memory");
	for (i = 0; i < BATCH; i++) {
		b->iov[i].iov_base = batch_at(b, i);
		b->hdrs[i].msg_hdr.msg_iov = &b->iov[i];
		b->hdrs[i].msg_hdr.msg_iovlen = 1;
	}
}

uint8_t *
batch_at(struct batch *b, size_t i)
{
	return b->data + i * BATCH_STRIDE;
}

size_t
batch_len(const struct batch *b, size_t i)
{
	return b->hdrs[i].msg_len;
}

size_t
batch_receive(struct batch *b, int fd, size_t max, int flags)
{
	size_t i;
	int n;

	for (i = 0; i < max; i++) {
		b->iov[i].iov_len = DNS_MSG_MAX;
		b->hdrs[i].msg_hdr.msg_name = &b->peers[i];
		b->hdrs[i].msg_hdr.msg_namelen = sizeof(b->peers[i]);
	}
	n = recvmmsg(fd, b->hdrs, (unsigned)max, flags, NULL);
	return n > 0 ? (size_t)n : 0;
}

void
batch_put(struct batch *b, size_t i, size_t len, const struct addr *to)
{
	struct msghdr *h = &b->hdrs[i].msg_hdr;

	b->iov[i].iov_len = len;
	h->msg_name = NULL;
	h->msg_namelen = 0;
	if (to == NULL)
		return;
	b->peers[i] = *to;
	h->msg_name = &b->peers[i];
	h->msg_namelen = addr_len(to);
}

size_t
batch_send(struct batch *b, int fd, size_t n)
{
	size_t sent = 0, failed = 0;

	while (sent + failed < n) {
		int done = sendmmsg(fd, b->hdrs + sent + failed,
		    (unsigned)(n - sent - failed), MSG_NOSIGNAL);

		/* Skip the datagram that reported the error. */
		if (done <= 0)
			failed++;
		else
			sent += (size_t)done;
	}
	return sent;
}
