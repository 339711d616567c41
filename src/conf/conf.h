/* SPDX-License-Identifier: ISC */
/*
 * One configuration as an immutable value, from a libconfig file. It is one
 * block of memory: struct conf, and behind it all that it points at. So a child
 * can fill a block that was made before the fork, and send its octets back:
 * every address in them holds in the parent, too.
 * Owner: the caller of conf_new; conf_free wipes and frees all of it. Nothing
 *   changes once it is loaded, so any thread may read it.
 * Errors: complaints, all of them in one run, through the callback.
 */
#ifndef CONF_CONF_H
#define CONF_CONF_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/addr.h"
#include "dns/hmac.h"
#include "dns/name.h"

#define CONF_TARGETS_MAX 32
#define CONF_WORKERS_MAX 64
#define CONF_LISTEN_MAX 64
#define CONF_NAME_MAX 64 /* a target's name, with the NUL */

/* A set of targets has a bit for each. */
static inline uint32_t
target_bit(size_t i)
{
	return UINT32_C(1) << i;
}

/* Are there any from number i on? A shift by all 32 bits would not be
 * defined. */
static inline bool
targets_any_from(uint32_t set, size_t i)
{
	return (uint64_t)set >> i != 0;
}

/* Returns whether target i is in the set. */
static inline bool
targets_contain(uint32_t set, size_t i)
{
	return (set >> i & 1) != 0;
}

/* Returns the first target in the set from number i on, or CONF_TARGETS_MAX. */
static inline size_t
targets_next(uint32_t set, size_t i)
{
	for (; i < CONF_TARGETS_MAX && set >> i != 0; i++) {
		if (targets_contain(set, i))
			return i;
	}
	return CONF_TARGETS_MAX;
}

/* Iterates over a set, which is evaluated again for each step. */
#define TARGETS_FOREACH(t, set) \
	for ((t) = 0; ((t) = targets_next((set), (t))) < CONF_TARGETS_MAX; \
	     (t)++)

static inline unsigned
targets_count(uint32_t set)
{
	unsigned n = 0;

	for (; set != 0; set &= set - 1)
		n++;
	return n;
}

/* Names in lower case, sorted by name_cmp. */
struct zone_set {
	struct name *names;
	size_t count;
};

#define CONF_TYPES_DEFAULT 0 /* no record has that type */

struct type_set {
	uint16_t *types;
	size_t count;
};

/* None inside of another, sorted. */
struct prefix_set {
	struct prefix *prefixes;
	size_t count;
};

struct conf_tsig {
	bool is_unsigned; /* a target without a key: the rest is not set */
	struct name name; /* in lower case */
	const struct hmac_alg *alg;
	/* The same with a length in its name, if it was given so, or NULL. */
	const struct hmac_alg *short_alg;
	uint8_t *secret;
	size_t secret_len;
	uint8_t mac_min; /* octets; shorter MACs are BADTRUNC */
	char *key_file; /* absolute; NULL if the secret stood in place */
};

/* The key as one thread uses it: NULL if there is none. false: libcrypto does
 * not have its algorithm, or no memory. */
static inline bool
conf_tsig_hmac(const struct conf_tsig *tsig, struct hmac **hmac)
{
	*hmac = tsig->is_unsigned
		    ? NULL
		    : hmac_new(tsig->alg->hash, tsig->secret, tsig->secret_len);
	return tsig->is_unsigned || *hmac != NULL;
}

/* require_confirmation is a number of targets (1 is "any"), or one of these. */
#define CONFIRM_ALL 0 /* every target that is not disabled */
#define CONFIRM_AVAILABLE (UINT_MAX - 1) /* those that are up; at least one */
#define CONFIRM_DEFAULT UINT_MAX /* of a key: as for all */

/* Returns the confirmations that a strategy needs of so many enabled targets.
 */
static inline unsigned
conf_confirmations(unsigned strategy, unsigned enabled)
{
	if (strategy == CONFIRM_ALL)
		return enabled > 0 ? enabled : 1;
	return strategy == CONFIRM_AVAILABLE ? 1 : strategy;
}

/* The label, in wire format, below which a synced zone holds its metadata. */
#define CONF_SYNC_LABEL "\011_ddns-mux"
#define CONF_SYNC_LABEL_LEN (sizeof(CONF_SYNC_LABEL) - 1)
/* The longest zone name that leaves space for it and a stamp's label. */
#define CONF_SYNC_ZONE_LEN_MAX (NAME_LEN_MAX - CONF_SYNC_LABEL_LEN - 25)

enum conf_unconfirmed {
	UNCONFIRMED_SILENT,
	UNCONFIRMED_SERVFAIL,
	UNCONFIRMED_DEFAULT /* of a key: as for all */
};

struct conf_client {
	struct conf_tsig tsig;
	struct zone_set zones; /* empty: every zone */
	/* What it may change or require there: request/acl.h. Patterns, in
	 * which one label may be "*"; empty: every name. */
	struct zone_set names;
	struct type_set types; /* empty: CONF_TYPES_DEFAULT alone */
	struct prefix_set sources; /* empty: every address */
	unsigned require_confirmation;
	enum conf_unconfirmed unconfirmed;
};

enum conf_transport { TRANSPORT_AUTO, TRANSPORT_TCP, TRANSPORT_UDP };

struct conf_target {
	char name[CONF_NAME_MAX];
	struct addr addr;
	struct addr source_address; /* AF_UNSPEC: the system chooses */
	struct conf_tsig tsig;
	unsigned timeout_ms;
	enum conf_transport transport;
	struct zone_set zones; /* empty: every zone */
};

/* Whose questions are answered without a TSIG. */
enum conf_unsigned_queries {
	UNSIGNED_QUERIES_CLIENTS,
	UNSIGNED_QUERIES_ANY,
	UNSIGNED_QUERIES_NONE
};

#define CONF_CONTROL_SOCKET_DEFAULT RUNSTATEDIR "/ddns-mux/control.sock"
#define CONF_USER_DEFAULT SERVICE_USER /* by configure */

struct conf {
	size_t used_size; /* of the block, in use from its start on */
	size_t block_size;
	char *file;
	struct addr listen_udp[CONF_LISTEN_MAX];
	size_t nlisten_udp;
	struct addr listen_tcp[CONF_LISTEN_MAX];
	size_t nlisten_tcp;
	unsigned require_confirmation;
	unsigned client_deadline_ms;
	struct zone_set sync_zones; /* exact names; empty: none */
	enum conf_unconfirmed unconfirmed;
	enum conf_unsigned_queries allow_unsigned_queries;
	unsigned replay_cache_size; /* entries */
	/* Of each worker: */
	unsigned max_inflight_updates;
	unsigned rate_limit; /* unsigned, by UDP, in a second */
	unsigned max_tcp_clients;
	unsigned max_tcp_clients_per_source;
	unsigned workers;
	char *user; /* "" : do not change the identity */
	char *control_socket; /* an absolute path; "": none */
	char *control_group; /* "": the group of user */
	char *state_dir; /* an absolute path; "": none */
	char *stats_file; /* an absolute path; "": none */
	char *status_page; /* an absolute path; "": none */
	struct conf_client *clients; /* sorted by the name of their key */
	size_t nclients;
	struct prefix_set sources; /* of all of them */
	struct conf_target targets[CONF_TARGETS_MAX];
	size_t ntargets;
	bool is_masked; /* a secret is the one that conf_print shows */
};

enum conf_severity { CONF_WARNING, CONF_ERROR };

/* line is 0 where no line can be named. message has no newline. */
struct conf_sink {
	void (*report)(void *arg, enum conf_severity severity, const char *file,
	    unsigned line, const char *message);
	void *arg;
};

struct conf *conf_new(void); /* NULL without memory */
/* false after at least one CONF_ERROR: conf is then of no use. */
bool conf_load(
    struct conf *conf, const char *file, const struct conf_sink *sink);
/* Gives back the part of the block that is not used. */
void conf_shrink(struct conf *conf);
void conf_free(struct conf *conf);
/* As unique as names of targets are: without case. NULL: there is none. */
const struct conf_target *conf_find_target(
    const struct conf *conf, const char *name);

/* Does any target have to see a certain address of ours? */
bool conf_has_source_address(const struct conf *conf);

/* The canonical form: every setting, secrets masked; parses again and
 * then prints the same. */
void conf_print(const struct conf *conf, FILE *out);

#define CONF_SUMMARY_MAX 400

/* "2 targets, 1 client key, listening on ..." */
const char *conf_summary(const struct conf *conf, char text[CONF_SUMMARY_MAX]);

/* What is different in new, a line for each setting, key and target; no
 * secret is in any line. A longer line is cut. */
#define CONF_DIFF_LINE_MAX 1000
void conf_diff(const struct conf *old, const struct conf *new,
    void (*line)(void *arg, const char *line), void *arg);

/* Returns the longest timeout_ms of any target, in microseconds. */
uint64_t conf_max_timeout_us(const struct conf *conf);
/* Returns whether the zone is one of sync_zones. */
bool conf_is_synced(const struct conf *conf, const struct name *zone);
/* Returns whether name is at or below _ddns-mux in a synced zone. */
bool conf_is_sync_metadata(const struct conf *conf, const struct name *name);

/* Returns the innermost zone of the set that contains name, or NULL. */
const struct name *zone_set_find(
    const struct zone_set *set, const struct name *name);
/* Does the set hold name, or a zone above it? An empty set holds all. */
bool zone_set_covers(const struct zone_set *set, const struct name *name);
bool prefix_set_covers(const struct prefix_set *set, const struct addr *addr);

#endif
