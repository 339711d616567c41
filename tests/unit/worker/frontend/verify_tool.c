/* SPDX-License-Identifier: ISC */
/*
 * Verifies requests without sockets and at a fixed time, for differential tests
 * against other implementations.
 *
 * Usage: verify_tool FILE NOW
 *
 * FILE is a configuration and NOW a Unix time in seconds. Standard input
 * contains messages, each with a two-octet length prefix. For each, one line is
 * printed: the counter's name, the response in hex ("-" for none), and the
 * update forwarded to each target.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/compat.h"
#include "lib/dns/dns.h"
#include "lib/forward/forward.h"
#include "worker/frontend/verify.h"

static struct hmac *client_hmacs[64];
static struct hmac *target_hmacs[CONF_TARGETS_MAX];

static void
print_diagnostic(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	(void)arg;
	if (severity == CONF_ERROR)
		fprintf(stderr, "%s:%u: %s\n", file, line, message);
}

static struct hmac *
make_hmac(const struct conf_tsig *tsig)
{
	struct hmac *h =
	    hmac_new(tsig->alg->hash, tsig->secret, tsig->secret_len);

	if (h == NULL)
		abort();
	return h;
}

static struct conf *
load(const char *file)
{
	struct conf_sink sink = {.report = print_diagnostic};
	struct conf *conf = conf_new();
	size_t i;

	if (conf == NULL || !conf_load(conf, file, &sink) ||
	    conf->nclients > 64)
		exit(1);
	for (i = 0; i < conf->nclients; i++)
		client_hmacs[i] = make_hmac(&conf->clients[i].tsig);
	for (i = 0; i < conf->ntargets; i++)
		target_hmacs[i] = make_hmac(&conf->targets[i].tsig);
	return conf;
}

static void
unload(struct conf *conf)
{
	size_t i;

	for (i = 0; i < conf->nclients; i++)
		hmac_free(client_hmacs[i]);
	for (i = 0; i < conf->ntargets; i++)
		hmac_free(target_hmacs[i]);
	conf_free(conf);
}

static void
put_hex(const uint8_t *wire, size_t len)
{
	size_t i;

	putchar(' ');
	if (len == 0)
		putchar('-');
	for (i = 0; i < len; i++)
		printf("%02x", wire[i]);
}

static void
put_forwarded(const struct verifier *v, const struct request *req)
{
	static uint8_t wire[DNS_MSG_MAX];
	size_t i;

	for (i = 0; i < v->conf->ntargets; i++) {
		struct forward_state forward = {
		    .id = (uint16_t)~req->msg.id, .time_signed = v->now_s};

		if ((req->targets >> i & 1) != 0)
			put_hex(wire,
			    forward_write(req, &v->conf->targets[i].tsig,
				target_hmacs[i], &forward, wire));
	}
}

static void
process_message(const struct verifier *v, const uint8_t *message, size_t len)
{
	struct request req = {.data = message, .len = len};
	uint8_t wire[RESPONSE_LEN_MAX];
	struct response response;
	enum counter cause;
	enum action action;
	struct addr from;
	size_t n = 0;

	addr_parse("127.0.0.1:53", 0, &from);
	action = verify_message(v, &from, &req, &response, &cause);
	if (action != ACTION_DROP)
		n = response_write(&req, &response,
		    response.sign == RESPONSE_SIGNED
			? verify_hmac(v, req.client)
			: NULL,
		    v->now_s, response_limit(&req, &response), wire);
	fputs(cause == STAT_NO_CAUSE ? "accepted" : counters_name(cause),
	    stdout);
	put_hex(wire, n);
	if (action == ACTION_UPDATE)
		put_forwarded(v, &req);
	putchar('\n');
}

int
main(int argc, char **argv)
{
	static uint8_t buf[DNS_MSG_MAX];
	struct verifier v = {.hmacs = client_hmacs};
	struct conf *conf;
	uint8_t size[2];

	if (argc != 3)
		return 1;
	v.conf = conf = load(argv[1]);
	v.now_s = strtoumax(argv[2], NULL, 10);
	while (fread(size, 1, 2, stdin) == 2) {
		size_t len = (size_t)size[0] << 8 | size[1];
		/* An exact-size block lets ASan detect overreads. */
		uint8_t *message = malloc(len > 0 ? len : 1);

		if (message == NULL || fread(buf, 1, len, stdin) != len)
			abort();
		memcpy(message, buf, len);
		process_message(&v, message, len);
		free(message);
	}
	unload(conf);
	return 0;
}
