/* SPDX-License-Identifier: ISC */
#include "fuzz.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../unit/conf_build.h"
#include "../unit/work.h"
#include "lib/base/compat.h"

#define RECORD_MAX 1024 /* upper bound on the length of a TSIG record */

void
fuzz_fail(const char *file, int line, const char *condition)
{
	fprintf(stderr, "%s:%d: check failed: %s\n", file, line, condition);
	abort();
}

bool
fuzz_contains(const uint8_t *data, size_t len, const void *what,
    size_t what_len)
{
	size_t i;

	for (i = 0; i + what_len <= len; i++) {
		if (data[i] == *(const uint8_t *)what &&
		    memcmp(data + i, what, what_len) == 0)
			return true;
	}
	return false;
}

static uint64_t work_began;

void
fuzz_work_begin(void)
{
	work_began = work;
}

void
fuzz_work_end(size_t limit)
{
	FUZZ_CHECK(work - work_began <= limit);
}

#define SHA256 "hmac-sha256", "hmac-sha256", 32, 16

const struct fuzz_key fuzz_keys[FUZZ_KEYS] = {
    {"key.example", SHA256, 32},
    {"trunc.example", SHA256, 16},
    {"sha512.example", "hmac-sha512", "hmac-sha512", 64, 32, 32},
    {"md5.example", "hmac-md5.sig-alg.reg.int", "hmac-md5", 16, 10, 10},
    {"n128.example", "hmac-sha256-128", "hmac-sha256-128", 16, 16, 16},
    {"example.test", SHA256, 32},
    {"near.example", SHA256, 32},
    {"unknown.example", SHA256, 32},
};

struct tsig_spec
fuzz_spec(const struct fuzz_key *key)
{
	return (struct tsig_spec){.key = key->name,
	    .alg = key->alg,
	    .secret_off = (uint8_t)(37 * (key - fuzz_keys))};
}

void
fuzz_secret(const struct fuzz_key *key, uint8_t secret[BUILD_SECRET_LEN])
{
	size_t i;

	for (i = 0; i < BUILD_SECRET_LEN; i++)
		secret[i] = (uint8_t)(i + fuzz_spec(key).secret_off);
}

void
fuzz_tsig(const struct fuzz_key *key, struct conf_tsig *tsig)
{
	memset(tsig, 0, sizeof(*tsig));
	build_name(key->name, &tsig->name);
	tsig->alg = hmac_alg_by_text(key->alg_text);
	FUZZ_CHECK(tsig->alg != NULL);
	tsig->mac_min = (uint8_t)key->mac_min;
}

struct hmac *
fuzz_hmac(const struct fuzz_key *key)
{
	uint8_t secret[BUILD_SECRET_LEN];
	const struct hmac_alg *alg = hmac_alg_by_text(key->alg_text);
	struct hmac *h;

	fuzz_secret(key, secret);
	h = hmac_new(alg->hash, secret, sizeof(secret));
	FUZZ_CHECK(h != NULL);
	return h;
}

static int
compare_clients(const void *a, const void *b)
{
	const struct conf_client *x = a, *y = b;

	return name_cmp(&x->tsig.name, &y->tsig.name);
}

static const struct fuzz_key *
key_of(const struct conf_tsig *tsig)
{
	const struct fuzz_key *key = fuzz_keys;
	struct name name;

	for (;; key++) {
		build_name(key->name, &name);
		if (name_eq(&name, &tsig->name))
			return key;
	}
}

static void
make_clients(struct fuzz_env *w)
{
	static struct name zone;
	static struct prefix near;
	size_t i;

	build_name("example.test", &zone);
	FUZZ_CHECK(prefix_parse("127.0.0.0/8", &near));
	for (i = 0; i < FUZZ_KEY_UNKNOWN; i++)
		fuzz_tsig(&fuzz_keys[i], &w->clients[i].tsig);
	w->clients[FUZZ_KEY_ZONE].zones = (struct zone_set){&zone, 1};
	w->clients[FUZZ_KEY_LOOPBACK].sources = (struct prefix_set){&near, 1};
	qsort(w->clients, FUZZ_KEY_UNKNOWN, sizeof(w->clients[0]),
	    compare_clients);
	for (i = 0; i < FUZZ_KEY_UNKNOWN; i++)
		w->hmacs[i] = fuzz_hmac(key_of(&w->clients[i].tsig));
}

static void
make_targets(struct fuzz_env *w)
{
	static struct name zones[2], zone;
	size_t i;

	build_name("arpa", &zones[0]);
	build_name("test", &zones[1]);
	build_name("example.test", &zone);
	w->target_keys[0] = &fuzz_keys[1];
	w->target_keys[1] = &fuzz_keys[2];
	for (i = 0; i < FUZZ_TARGETS; i++) {
		fuzz_tsig(w->target_keys[i], &w->conf.targets[i].tsig);
		w->target_hmacs[i] = fuzz_hmac(w->target_keys[i]);
	}
	w->conf.targets[0].zones = (struct zone_set){zones, 2};
	w->conf.targets[1].zones = (struct zone_set){&zone, 1};
}

struct fuzz_env *
fuzz_env(void)
{
	static struct fuzz_env env;

	if (env.conf.nclients == 0) {
		conf_build(&env.conf, FUZZ_TARGETS, env.clients,
		    NELEM(env.clients));
		make_clients(&env);
		make_targets(&env);
	}
	return &env;
}

/* Returns the tsig_spec.mac_len for choice number which, of eight. */
static int
mac_len_of(const struct fuzz_key *key, unsigned which)
{
	const int lens[] = {0, 0, 0, (int)key->mac_min, (int)key->mac_min - 1,
	    (int)key->alg_min, -1, (int)key->mac_len + 1};

	return lens[which];
}

void
fuzz_options_read(const uint8_t data[FUZZ_OPTIONS_LEN],
    struct fuzz_options *opts)
{
	static const long long shifts[] = {
	    0, 1, -300, 300, -301, 601, 3600, -FUZZ_NOW};
	static const int fudges[] = {300, 0, 65535, 3600};
	static const unsigned errors[] = {0, 0, 0, 16, 17, 18, 22, 1};
	static const char *const others[] = {"", "", "00006553f100", "00"};
	unsigned a = data[0], b = data[1], c = data[2];
	const struct fuzz_key *key = &fuzz_keys[a >> 3 & 7];
	struct tsig_spec *s = &opts->tsig;
	size_t i;

	*s = fuzz_spec(key);
	s->is_missing = (a & 1) == 0;
	opts->is_tcp = a & 2;
	opts->is_loopback = a & 4;
	build_name(key->name, &opts->key_name);
	for (i = 0; (a & 64) != 0 && i < opts->key_name.len; i++)
		opts->key_name.data[i] =
		    (uint8_t)toupper(opts->key_name.data[i]);
	s->key_name = &opts->key_name;
	s->is_mac_flipped = a & 128;
	s->time_off = shifts[b & 7];
	s->mac_len = mac_len_of(key, b >> 3 & 7);
	s->fudge_off = fudges[b >> 6] - 300;
	s->error = errors[c & 7];
	s->id_off = c & 8 ? 0x5a5a : 0;
	s->other = others[c >> 4 & 3];
	opts->is_other_request = c & 64;
	s->other_secret = c & 128;
}

uint8_t *
fuzz_sign(const uint8_t *body, size_t body_len, const struct tsig_spec *s,
    const struct mac *request, size_t *len)
{
	static uint8_t buf[FUZZ_MSG_MAX];
	struct build_out o = {buf, 0};
	struct mac mac;

	*len = body_len;
	if (body_len < DNS_HEADER_LEN || body_len > FUZZ_MSG_MAX - RECORD_MAX)
		return octets_dup(body, body_len);
	build_put(&o, body, body_len);
	build_sign(&o, s, request, &mac);
	*len = o.len;
	return octets_dup(o.data, o.len);
}
