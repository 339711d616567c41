/* SPDX-License-Identifier: ISC */
/*
 * A client's update of a synced zone, as an optimistic transaction: read the
 * marker and the stamps from each target, choose the holders (the targets with
 * the highest version of every name in the message), and send them the update
 * with new stamps, guarded by prerequisites that require what was read.
 *
 * A read includes a dry run of the client's prerequisites, because holders can
 * differ by a direct edit. An update that only some of them accept would later
 * overwrite the records that made the others reject it.
 *
 * doc/design/SYNC.md 1 defines stamp, marker, lineage and floor. No I/O.
 */
#ifndef SYNC_RULES_TXN_H
#define SYNC_RULES_TXN_H

#include "lib/target/aggregate.h"
#include "sync/rules/metadata.h"

#define TXN_ATTEMPTS_MAX 3 /* guarded writes of one update */

/* One distinct owner name in the message. */
struct txn_name {
	struct txn_name *next;
	struct name_hash hash;
	bool is_updated;
	bool may_delete; /* the client's key may delete the whole name */
	/* The set of RR types that get the new version; .versions is dummy. */
	struct stamp types;
	struct stamp stamp; /* the new stamp */
	/* The stamp read from each target; the caller's array. */
	struct stamp *stored;
};

/* Zeroed before use, except for req. Sets of targets are bit masks. */
struct txn {
	const struct request *req;
	struct txn_name *names;
	unsigned nnames;
	/* Holders that disagreed about the prerequisites. For one read, their
	 * dry run tests only the guards. The caller sets this. */
	target_set suspects;
	/* Of the present and former suspects: those whose guards have failed,
	 * and those whose marker and stamps have read the same ever since the
	 * dispute. A target in both sets answers queries from a cache. */
	target_set guards_failed, unchanged;
	unsigned attempts; /* number of versions chosen */
	uint64_t version; /* version chosen for the last attempt; 0: none */
	struct marker markers[CONF_TARGETS_MAX];

	/* Results of the last read, as sets of targets. */
	target_set failed; /* no usable response */
	target_set unparsed; /* a stamp is invalid, or comes from a wildcard */
	/* By target; OUTCOME_PENDING without a response, or a dry run. */
	struct outcome dry_runs[CONF_TARGETS_MAX];

	/* Results of txn_find_holders(). */
	target_set valid; /* set of targets whose metadata is accepted */
	target_set writable; /* those of them that take updates */
	target_set missing; /* enabled, but not valid */
	target_set holders;
	/* Targets that have the last attempt's version, still the highest. */
	target_set applied;
	struct marker top; /* see struct copies */
};

/* What the worker knows, apart from the transaction's reads. */
struct txn_view {
	unsigned required; /* number of targets that must confirm */
	target_set behind; /* targets that a pass has found behind or failed */
	/* require_confirmation is "available", and the client's deadline leaves
	 * time for another read. */
	bool may_wait;
	/* A target that was not read may have an acknowledged update of one of
	 * the names that the others are missing. */
	bool is_stale;
};

/* The responses to a write. */
struct txn_results {
	const struct outcome *outcomes; /* by target */
	target_set sent;
	target_set applied; /* targets known to have applied the update */
};

/* What the caller does next. */
enum txn_action {
	TXN_READ, /* read again at once; the targets are the suspects */
	TXN_WAIT, /* read again after a delay, while a pass repairs the names */
	TXN_WRITE, /* choose a version, and send the update to the targets */

	/* These end the transaction. */
	TXN_CONFIRMED, /* enough targets have applied the update */
	TXN_REJECTED, /* the targets have rejected the client's prerequisites */
	TXN_CONFLICT, /* the holders disagree about the prerequisites */
	TXN_AGGREGATE, /* the confirmation strategy selects the RCODE */
	TXN_STALE, /* too few targets have the current version */
	TXN_CONTENDED /* the guards of every attempt have failed */
};

/* An action, and the set of targets that it refers to, if any. */
struct txn_step {
	enum txn_action action;
	target_set targets;
};

/* Adds an owner name; stored has one element for each target. Returns false
 * if libcrypto fails. */
bool txn_add_name(struct txn *txn, struct txn_name *name,
    const struct name *owner, struct stamp *stored);
/* Notes a record of the message, whose owner is name. */
void txn_add_record(const struct txn *txn, struct txn_name *name,
    enum msg_section section, const struct rr *rr);

/* Returns the number of queries per target in a read. */
unsigned txn_count_queries(const struct txn *txn);
/* Returns that number, plus one for a dry run if there are prerequisites. */
unsigned txn_count_requests(const struct txn *txn);
/* Discards the results of the previous read. */
void txn_begin_read(struct txn *txn);
/* Builds the query for the stamp of name, or for the marker if name is NULL, in
 * buf (DNS_MSG_MAX bytes). */
void txn_build_query(const struct txn *txn, const struct txn_name *name,
    uint8_t *buf, struct request *query);
/* Stores a target's authenticated response to that query; len is 0 if there was
 * none. */
void txn_store_response(struct txn *txn, struct txn_name *name, size_t target,
    const uint8_t *response, size_t len);
/* Builds an UPDATE of only prerequisites in buf (DNS_MSG_MAX bytes). Returns
 * false if it is too large. */
bool txn_build_dry_run(const struct txn *txn, size_t target, uint8_t *buf,
    struct request *dry_run);
/* Stores the result of a target's dry run. */
void txn_store_dry_run(
    struct txn *txn, size_t target, const struct outcome *outcome);

/*
 * Evaluates what was read from these targets, and sets each name's stamp to its
 * highest versions. The other arguments are those of marker_classify().
 */
void txn_find_holders(struct txn *txn, target_set targets, target_set enabled,
    const struct marker *known);
/* Returns the step that follows a read and txn_find_holders(). If it is
 * TXN_REJECTED, TXN_CONFLICT or TXN_AGGREGATE, the targets' results are those
 * of the holders' dry runs. */
struct txn_step txn_after_read(
    const struct txn *txn, const struct txn_view *view);
/* Returns the step that follows a write. required is as in struct txn_view. */
struct txn_step txn_after_write(
    const struct txn_results *results, unsigned required);
/* Chooses the version and raises the stamps to it. Returns false if a stamp
 * would have to cover types that the client's key may not change. */
bool txn_choose_version(struct txn *txn, uint64_t now_ms, uint32_t random);
/* Builds the guarded UPDATE for a holder in buf (DNS_MSG_MAX bytes). Returns
 * false if it is too large. */
bool txn_build_update(
    const struct txn *txn, size_t target, uint8_t *buf, struct request *update);
/* Builds the UPDATE that holder got for a target that has missed it. Their
 * markers differ if one of them is the edit source. Otherwise as above. */
bool txn_build_hint(const struct txn *txn, size_t holder, size_t target,
    bool is_edit_source, uint8_t *buf, struct request *update);
/* Returns a description of an action, for the debug log. */
const char *txn_action_text(enum txn_action action);

#endif
