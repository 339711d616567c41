/* SPDX-License-Identifier: ISC */
/*
 * One change of "ddns-muxctl record": whether servers would apply it, what it
 * does to each copy of its name, and its UPDATE (RFC 2136). No I/O.
 */
#ifndef MUXCTL_MODEL_CHANGE_H
#define MUXCTL_MODEL_CHANGE_H

#include "lib/dns/builder.h"
#include "muxctl/model/node.h"

#define CHANGE_TTL_DEFAULT_S 3600

/* The first operand of "ddns-muxctl record" (ddns-muxctl(8)). */
enum change_verb { CHANGE_ADD, CHANGE_REPLACE, CHANGE_DELETE };

/* What the operator has asked for. It must not move once it has data. */
struct change {
	enum change_verb verb;
	struct name zone; /* len 0: not known yet */
	/* The owner is in lower case. TYPE_ANY deletes the whole name. */
	struct rr rr;
	bool has_ttl, has_data; /* only a deletion can lack data */
	uint8_t data[DNS_MSG_MAX]; /* rr.rdata points here */
};

/* Returns whether the change is to the zone's own NS records, which sync does
 * not copy (doc/design/SYNC.md 6). */
bool change_is_apex_ns(const struct change *change);
/* Returns whether the change adds a record that Kea also writes, and so deletes
 * any DHCID record of its name, with the records of that lease. */
bool change_makes_static(const struct change *change);
/* Returns whether the functions below need the name's records of this type. */
bool change_depends_on(const struct change *change, uint16_t type);
/* Gives a change without a TTL that of its RRset, preferably on this target,
 * which may be TARGET_NONE. Without an RRset, it gets CHANGE_TTL_DEFAULT_S. */
void change_choose_ttl(struct change *change, const struct node *node,
    size_t preferred);
/* Sets "wanted" in the records of a node, and adds the new ones. Returns false
 * if node_add() fails. */
bool change_plan(const struct change *change, struct node *node);
/* Returns whether the update of a change can delete records. */
bool change_may_remove(const struct change *change, const struct node *node);
/* Returns whether a planned change removes records of a name that has a DHCID
 * which an earlier node of that name lacks. */
bool change_hits_new_client(const struct change *change,
    const struct node *node, const struct node *earlier);
/* Returns the targets whose copy a planned change alters. */
target_set change_find_affected(const struct node *node);
/* Returns why a change is never allowed, as a static text, or NULL. */
const char *change_check(const struct change *change);
/* Returns whether the name is an alias, and the change can only be meant for
 * the name to which that leads (RFC 1034 3.6.2). Sets *canonical to that name.
 */
bool change_find_alias(const struct change *change, const struct node *node,
    struct name *canonical);
/* Returns why a server would ignore some of a planned change, or remove more
 * than it says (RFC 2136 3.4.2), as a static text, or NULL. */
const char *change_check_plan(const struct change *change,
    const struct node *node);
/* Returns whether a node's copies are equal, and small enough for a message to
 * have their records twice. */
bool change_can_guard(const struct node *node);
/* Adds the prerequisites that the name is still as in such a node, as far as
 * the planned change depends on that (RFC 2136 2.4). */
void change_add_guards(const struct change *change, const struct node *node,
    struct builder *builder);
/* Adds the updates of a planned change (RFC 2136 2.5). is_guarded tells whether
 * the message has change_add_guards(). */
void change_add_updates(const struct change *change, const struct node *node,
    bool is_guarded, struct builder *builder);

#endif
