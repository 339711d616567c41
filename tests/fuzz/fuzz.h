/* SPDX-License-Identifier: ISC */
/*
 * Utilities for the fuzz targets: keys, a configuration, signing options, and a
 * reference implementation (ref_*) of names, messages and TSIG verification
 * that is independent of src/lib/dns. Targets work with libFuzzer, AFL++ and
 * replay.c.
 */
#ifndef FUZZ_FUZZ_H
#define FUZZ_FUZZ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "../unit/signer.h"
#include "lib/conf/conf.h"

#define FUZZ_NOW BUILD_NOW
#define FUZZ_MSG_MAX 65535

#define FUZZ_CHECK(condition) \
	do { \
		if (!(condition)) \
			fuzz_fail(__FILE__, __LINE__, #condition); \
	} while (0)

extern const char fuzz_target_name[]; /* the corpus is in NAME.in */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

void fuzz_fail(const char *file, int line, const char *condition)
    __attribute__((noreturn));
bool fuzz_contains(const uint8_t *data, size_t len, const void *what,
    size_t what_len);

/*
 * Checks that the work per message is linear in its length. Work is the number
 * of function calls in libcounted.a, whose loops make a call per octet.
 * Counting requires -finstrument-functions. A name has at most 255 octets and
 * 127 pointers.
 */
#define FUZZ_WORK_NAME 2000
#define FUZZ_WORK_FIXED 10000
#define FUZZ_WORK_PER_OCTET 150

void fuzz_work_begin(void);
void fuzz_work_end(size_t limit);
#define FUZZ_WORK(len) (FUZZ_WORK_FIXED + FUZZ_WORK_PER_OCTET * (size_t)(len))

/* Test keys. The last one is not configured. */
#define FUZZ_KEYS 8
#define FUZZ_KEY_UNKNOWN (FUZZ_KEYS - 1)

struct fuzz_key {
	const char *name;
	const char *alg; /* as on the wire */
	const char *alg_text; /* as configured */
	size_t mac_len;
	size_t alg_min; /* RFC 8945 5.2.2.1 */
	size_t mac_min; /* configured minimum MAC length */
};

extern const struct fuzz_key fuzz_keys[FUZZ_KEYS];

void fuzz_secret(const struct fuzz_key *key, uint8_t secret[BUILD_SECRET_LEN]);
/* Describes a valid TSIG record for the key. */
struct tsig_spec fuzz_spec(const struct fuzz_key *key);
void fuzz_tsig(const struct fuzz_key *key, struct conf_tsig *tsig);
struct hmac *fuzz_hmac(const struct fuzz_key *key);

/*
 * A configuration with two targets and a client for each known key.
 * FUZZ_KEY_ZONE is restricted to example.test, and FUZZ_KEY_LOOPBACK to sources
 * in 127/8.
 */
#define FUZZ_KEY_ZONE 5
#define FUZZ_KEY_LOOPBACK 6
#define FUZZ_TARGETS 2

struct fuzz_env {
	struct conf conf;
	struct conf_client clients[FUZZ_KEYS - 1];
	struct hmac *hmacs[FUZZ_KEYS - 1]; /* one per client */
	const struct fuzz_key *target_keys[FUZZ_TARGETS];
	struct hmac *target_hmacs[FUZZ_TARGETS];
};

struct fuzz_env *fuzz_env(void);

/* TSIG and transport options, decoded from the first bytes of the input. */
#define FUZZ_OPTIONS_LEN 3

struct fuzz_options {
	bool is_tcp;
	bool is_loopback;
	bool is_other_request; /* the request MAC is not hashed */
	struct name key_name; /* for tsig */
	struct tsig_spec tsig;
};

void fuzz_options_read(const uint8_t data[FUZZ_OPTIONS_LEN],
    struct fuzz_options *opts);
/*
 * Returns a copy of body, signed if s requests it and the length allows.
 * request is the request MAC, or NULL. The caller frees the result.
 */
uint8_t *fuzz_sign(const uint8_t *body, size_t body_len,
    const struct tsig_spec *s, const struct mac *request, size_t *len);

/* The reference implementation. */
struct ref_name {
	size_t len;
	size_t steps; /* labels and pointers */
	uint8_t data[NAME_LEN_MAX];
};

struct ref_rr {
	struct ref_name owner;
	unsigned type;
	unsigned class;
	uint32_t ttl;
	size_t start;
	size_t rdata;
	size_t end;
};

struct ref_msg {
	size_t start[5]; /* offsets of the four sections and the end */
	size_t tsig; /* 0: none */
	size_t steps; /* total for all names outside RDATA */
};

struct ref_tsig {
	struct ref_name key; /* both in lower case */
	struct ref_name alg;
	uint64_t time_signed;
	unsigned fudge;
	const uint8_t *mac;
	size_t mac_len;
	unsigned original_id;
	unsigned error;
	const uint8_t *other;
	size_t other_len;
};

void ref_lower(struct ref_name *n);
bool ref_name_equal(const struct ref_name *a, const struct name *b);
/* The name and RR readers return the next offset, or 0 on error. */
size_t ref_read_name(const uint8_t *data, size_t pos, size_t end,
    struct ref_name *out);
size_t ref_read_rr(const uint8_t *data, size_t pos, size_t end,
    struct ref_rr *rr);
bool ref_read_msg(const uint8_t *data, size_t len, struct ref_msg *m);
/* Parses the TSIG record at start, which must end the message. */
bool ref_read_tsig(const uint8_t *data, size_t len, size_t start,
    struct ref_tsig *t);
/* Returns the key that signed the message, or NULL. Ignores the time. */
const struct fuzz_key *ref_signer(const uint8_t *data, size_t len,
    const struct mac *request, struct ref_tsig *t);

#endif
