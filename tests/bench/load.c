/* SPDX-License-Identifier: ISC */
/*
 * Load generator: sends distinct signed updates and verifies the responses.
 *
 *   load -a address:port [-q outstanding] [-d milliseconds] [-z zones]
 *       [-s first] [-b file]
 *
 * -q  number of outstanding updates
 * -d  duration
 * -z  number of zones, used round-robin
 * -s  first serial number
 * -b  bitmap file that records the updates acknowledged with NOERROR
 *
 * Prints one line of JSON.
 */
#include "load.h"

#include <sys/resource.h>

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/compat.h"
#include "lib/base/mono.h"

#define KEY_NAME "client."
#define ZONES_MAX 10000
#define NS_PER_MS 1000000u
#define POLL_MS 10

static struct flow flows[LOAD_FLOWS];

static void
parse_options(struct load *l, int argc, char **argv)
{
	int option;

	while ((option = getopt(argc, argv, "a:b:d:q:s:z:")) != -1) {
		switch (option) {
		case 'a':
			l->server = bench_addr(optarg);
			break;
		case 'b':
			bits_open(&l->responses, optarg);
			break;
		case 'd':
			l->duration_ns =
			    bench_number(optarg, UINT32_MAX, "-d") * NS_PER_MS;
			break;
		case 'q':
			l->outstanding = bench_number(optarg, LOAD_SLOTS, "-q");
			break;
		case 's':
			l->first = (uint32_t)bench_number(optarg,
			    SERIALS_MAX - 1, "-s");
			break;
		case 'z':
			l->nzones =
			    (unsigned)bench_number(optarg, ZONES_MAX, "-z");
			break;
		default:
			errx(2, "invalid arguments; see load.c for usage");
		}
	}
	if (optind != argc || l->server.sa.sa_family == AF_UNSPEC ||
	    l->nzones == 0)
		errx(2, "invalid arguments; see load.c for usage");
	if (l->responses.data == NULL)
		bits_open(&l->responses, NULL);
}

static size_t
count_busy(void)
{
	size_t i, n = 0;

	for (i = 0; i < LOAD_FLOWS; i++)
		n += flows[i].busy;
	return n;
}

static void
run(struct load *l)
{
	struct pollfd pfd[LOAD_FLOWS];
	uint64_t now;
	size_t i;

	for (i = 0; i < LOAD_FLOWS; i++) {
		flow_init(&flows[i], l, i);
		pfd[i] = (struct pollfd){.fd = flows[i].fd, .events = POLLIN};
	}
	l->start_ns = now = bench_ns();
	l->end_ns = l->start_ns + l->duration_ns;
	while (now < l->end_ns || count_busy() > 0) {
		for (i = 0; i < LOAD_FLOWS; i++) {
			flow_expire(&flows[i], now);
			flow_fill(&flows[i], l, now);
		}
		if (poll(pfd, LOAD_FLOWS, POLL_MS) == -1 && errno != EINTR)
			err(1, "poll");
		for (i = 0; i < LOAD_FLOWS; i++) {
			if (pfd[i].revents != 0)
				flow_receive(&flows[i], l);
		}
		now = bench_ns();
	}
}

static void
print(const struct load *l)
{
	struct rusage u;
	int i;

	getrusage(RUSAGE_SELF, &u);
	printf("{\"sent\": %llu, \"responses\": %llu, \"failed\": %llu, "
	       "\"lost\": %llu, \"bad\": %llu, \"stray\": %llu, "
	       "\"in_time\": %llu, \"seconds\": %.6f, \"cpu_s\": %.6f, "
	       "\"rcodes\": {",
	    (unsigned long long)load_stats.sent,
	    (unsigned long long)load_stats.responses,
	    (unsigned long long)load_stats.failed,
	    (unsigned long long)load_stats.lost,
	    (unsigned long long)load_stats.bad,
	    (unsigned long long)load_stats.stray,
	    (unsigned long long)load_stats.in_time,
	    (double)(bench_ns() - l->start_ns) / NS_PER_S,
	    (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
		(double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6);
	for (i = 0; i < 16; i++)
		printf("%s\"%d\": %llu", i > 0 ? ", " : "", i,
		    (unsigned long long)load_stats.rcodes[i]);
	printf("}}\n");
}

int
main(int argc, char **argv)
{
	struct load l = {
	    .outstanding = 64, .duration_ns = NS_PER_S, .nzones = 1};

	parse_options(&l, argc, argv);
	signer_init(&l.key, KEY_NAME);
	load_msg_init();
	run(&l);
	print(&l);
	return 0;
}
