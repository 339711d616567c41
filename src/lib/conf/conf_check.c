/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

/* Returns the location, for diagnostics, of a member of a list's nth group. */
static const config_setting_t *
locate_setting(struct conf_ctx *ctx, const char *list, size_t nth,
    const char *name)
{
	return conf_setting_member(
	    conf_setting_item(config_lookup(&ctx->tree, list), nth), name);
}

static void
check_listeners(struct conf_ctx *ctx, const char *name,
    const struct addr *addrs, size_t count)
{
	char buf[ADDR_TEXT_MAX];
	size_t i, j;

	for (i = 1; i < count; i++) {
		/* Skip addresses that failed to parse. */
		if (addrs[i].sa.sa_family == AF_UNSPEC)
			continue;
		for (j = 0; j < i && !addr_eq(&addrs[j], &addrs[i]); j++)
			continue;
		if (j < i)
			conf_diag_error(ctx,
			    conf_setting_item(config_lookup(&ctx->tree, name),
				i),
			    "duplicate address %s in \"%s\"",
			    addr_text(&addrs[i], buf), name);
	}
}

/* Returns the listener that would receive traffic sent to target, or NULL. */
static const struct addr *
find_listener(const struct addr *target, const struct addr *addrs, size_t count)
{
	size_t i;

	for (i = 0; i < count; i++) {
		if (addrs[i].sa.sa_family == target->sa.sa_family &&
		    addr_port(&addrs[i]) == addr_port(target) &&
		    (addr_same_host(&addrs[i], target) ||
			(addr_is_wildcard(&addrs[i]) &&
			    addr_test_bind(target) == 0)))
			return &addrs[i];
	}
	return NULL;
}

const struct addr *
conf_find_listener(const struct conf *conf, const struct addr *addr)
{
	const struct addr *udp =
	    find_listener(addr, conf->listen_udp, conf->nlisten_udp);

	return udp != NULL
		   ? udp
		   : find_listener(addr, conf->listen_tcp, conf->nlisten_tcp);
}

/* Returns false for a secret that is missing, or may be a placeholder. */
static bool
is_same_key(const struct conf *conf, const struct conf_tsig *a,
    const struct conf_tsig *b)
{
	return !conf->is_masked && a->secret_len > 0 &&
	       a->secret_len == b->secret_len && name_eq(&a->name, &b->name) &&
	       memcmp(a->secret, b->secret, a->secret_len) == 0;
}

/*
 * Warns about targets that share a key. Suppose that two containers swap their
 * addresses. Each is mistaken for the other, and the source's edits are undone.
 * Test: test_check_warns_of_a_key_that_host_names_share.
 */
static void
warn_shared_key(struct conf_ctx *ctx, size_t nth)
{
	const struct conf_target *target = &ctx->conf->targets[nth], *other;

	/* After an error, the names of targets may be missing. */
	if (ctx->has_error || target->host[0] == '\0')
		return;
	for (other = ctx->conf->targets; other < target; other++) {
		bool can_swap = other->host[0] != '\0' &&
				strcasecmp(other->host, target->host) != 0;

		if (!can_swap ||
		    !is_same_key(ctx->conf, &target->tsig, &other->tsig))
			continue;
		conf_diag_report(ctx, CONF_WARNING,
		    locate_setting(ctx, "targets", nth, "tsig"),
		    "target %s has the same key; generate a separate key for "
		    "this target",
		    other->name);
		return;
	}
}

/* With a shared key, a forwarded update could be replayed as a client's. */
static void
check_key_reuse(struct conf_ctx *ctx, size_t nth)
{
	const struct conf_tsig *key = &ctx->conf->targets[nth].tsig;
	char buf[NAME_TEXT_MAX];
	size_t i;

	for (i = 0; key->name.len != 0 && i < ctx->conf->nclients; i++) {
		if (!is_same_key(ctx->conf, key, &ctx->conf->clients[i].tsig))
			continue;
		conf_diag_error(ctx,
		    locate_setting(ctx, "targets", nth, "tsig"),
		    "key \"%s\" is also a client key; generate a separate key "
		    "for this target",
		    name_text(&key->name, buf));
	}
}

static void
check_target(struct conf_ctx *ctx, size_t nth)
{
	const struct conf *conf = ctx->conf;
	const struct conf_target *target = &conf->targets[nth];
	const struct addr *listener;
	bool has_name = false, has_address = false;
	char target_text[CONF_ADDRESS_TEXT_MAX], listener_text[ADDR_TEXT_MAX];
	size_t i;

	for (i = 0; i < nth; i++) {
		has_name |=
		    strcasecmp(conf->targets[i].name, target->name) == 0;
		has_address |=
		    conf_is_same_address(&conf->targets[i], target) &&
		    conf_is_same_view(&conf->targets[i], target);
	}
	/* Names identify targets in the log. */
	if (has_name && target->name[0] != '\0')
		conf_diag_error(ctx,
		    locate_setting(ctx, "targets", nth, "name"),
		    "duplicate target name \"%s\"; set a unique \"name\"",
		    target->name);
	check_key_reuse(ctx, nth);
	warn_shared_key(ctx, nth);
	/* Skip an address that failed to parse. */
	if (addr_port(&target->addr) == 0)
		return;
	/* One server's confirmation would count twice. */
	if (has_address)
		conf_diag_error(ctx,
		    locate_setting(ctx, "targets", nth, "address"),
		    "another target has the same address %s, "
		    "key and source_address",
		    conf_target_address(target, target_text));
	/* The addresses of a host name are checked when it is resolved. */
	if (target->host[0] != '\0')
		return;
	if (target->source_address.sa.sa_family != AF_UNSPEC &&
	    target->source_address.sa.sa_family != target->addr.sa.sa_family)
		conf_diag_error(ctx,
		    locate_setting(ctx, "targets", nth, "source_address"),
		    "\"source_address\" and \"address\" have "
		    "different address families");
	listener = conf_find_listener(conf, &target->addr);
	if (listener != NULL)
		conf_diag_error(ctx,
		    locate_setting(ctx, "targets", nth, "address"),
		    "forwarding loop: target address %s "
		    "matches listen address %s",
		    addr_text(&target->addr, target_text),
		    addr_text(listener, listener_text));
}

static int
compare_clients(const void *a, const void *b)
{
	const struct conf_client *x = a, *y = b;

	return name_cmp(&x->tsig.name, &y->tsig.name);
}

static unsigned
count_targets(const struct conf *conf, const struct name *zone)
{
	return targets_count(conf_zone_targets(conf, zone));
}

/* The value and location of a require_confirmation setting. */
struct quorum {
	unsigned required; /* number of targets */
	const config_setting_t *at;
};

/* Checks that enough targets serve a zone; NULL means any unlisted zone. */
static void
check_zone_quorum(struct conf_ctx *ctx, const struct quorum *quorum,
    const struct name *zone)
{
	unsigned n = count_targets(ctx->conf, zone != NULL ? zone : &name_root);
	char buf[NAME_TEXT_MAX];

	if (n >= quorum->required)
		return;
	conf_diag_error(ctx, quorum->at,
	    "require_confirmation is %u, "
	    "but the number of targets for %s%s is %u",
	    quorum->required, zone != NULL ? "" : "any other zone",
	    zone != NULL ? name_text(zone, buf) : "", n);
}

static bool
was_checked(const struct conf *conf, size_t before, const struct name *zone)
{
	size_t i;

	for (i = 0; i < before; i++) {
		if (zone_set_contains(&conf->targets[i].zones, zone))
			return true;
	}
	return false;
}

static void
check_quorum(struct conf_ctx *ctx, const struct quorum *quorum)
{
	const struct conf *conf = ctx->conf;
	const struct zone_set *set;
	bool has_catch_all = false;
	size_t i, j;

	if (quorum->required > conf->ntargets) {
		conf_diag_error(ctx, quorum->at,
		    "require_confirmation is %u, "
		    "but the number of targets is %zu",
		    quorum->required, conf->ntargets);
		return;
	}
	/* After an error, the sets may contain invalid names. */
	if (ctx->has_error)
		return;
	for (i = 0; i < conf->ntargets; i++) {
		set = &conf->targets[i].zones;
		has_catch_all |= set->count == 0;
		for (j = 0; j < set->count; j++) {
			if (!was_checked(conf, i, &set->names[j]))
				check_zone_quorum(ctx, quorum, &set->names[j]);
		}
	}
	if (has_catch_all)
		check_zone_quorum(ctx, quorum, NULL);
}

static void
check_sync_zones(struct conf_ctx *ctx)
{
	const config_setting_t *at = config_lookup(&ctx->tree, "sync_zones");
	struct zone_set *set = &ctx->conf->sync_zones;
	char buf[NAME_TEXT_MAX];
	size_t i;

	/* After an error, the sets may contain invalid names. */
	if (ctx->has_error)
		return;
	zone_set_sort(set);
	for (i = 0; i < set->count; i++) {
		name_text(&set->names[i], buf);
		if (set->names[i].len > CONF_SYNC_ZONE_LEN_MAX)
			conf_diag_error(ctx, at,
			    "cannot sync %s: name longer than %d octets", buf,
			    (int)CONF_SYNC_ZONE_LEN_MAX);
		else if (count_targets(ctx->conf, &set->names[i]) == 0)
			conf_diag_error(ctx, at,
			    "cannot sync %s: "
			    "not in the \"zones\" of any target",
			    buf);
	}
}

static bool
is_confirmation_explicit(struct conf_ctx *ctx)
{
	size_t i;

	if (config_lookup(&ctx->tree, "require_confirmation") != NULL)
		return true;
	for (i = 0; i < ctx->conf->nclients; i++) {
		if (ctx->conf->clients[i].require_confirmation ==
		    CONFIRM_DEFAULT)
			return false;
	}
	return true;
}

/* Warns of settings that were probably forgotten when sync_zones was set. */
static void
warn_sync_zones(struct conf_ctx *ctx)
{
	const config_setting_t *at = config_lookup(&ctx->tree, "sync_zones");
	const struct zone_set *set = &ctx->conf->sync_zones;
	char buf[NAME_TEXT_MAX];
	size_t i;

	if (ctx->has_error || set->count == 0)
		return;
	for (i = 0; i < set->count; i++) {
		if (!conf_is_updatable(ctx->conf, &set->names[i]))
			conf_diag_report(ctx, CONF_WARNING, at,
			    "no key may update the synced zone %s; add it to "
			    "the \"zones\" of a key in \"incoming_tsig\"",
			    name_text(&set->names[i], buf));
	}
	if (!is_confirmation_explicit(ctx))
		conf_diag_report(ctx, CONF_WARNING, at,
		    "by default, updates fail while any name server is down; "
		    "set require_confirmation = \"available\"");
}

/* Returns the targets that are the edit source of a zone in sync_zones. */
static target_set
find_edit_sources(const struct conf *conf)
{
	target_set sources = TARGETS_EMPTY;
	size_t i;

	for (i = 0; i < conf->sync_zones.count; i++)
		targets_add(&sources,
		    conf_edit_source(conf, &conf->sync_zones.names[i]));
	return sources;
}

static void
check_sync_edits_from(struct conf_ctx *ctx)
{
	const config_setting_t *list =
	    config_lookup(&ctx->tree, "sync_edits_from");
	const struct conf *conf = ctx->conf;
	target_set sources, listed = TARGETS_EMPTY;
	size_t i;

	/* After an error, the names of targets may be missing. */
	if (ctx->has_error)
		return;
	sources = find_edit_sources(conf);
	for (i = 0; i < conf->nsync_edits_from; i++) {
		const config_setting_t *at = conf_setting_item(list, i);
		const char *name = conf->sync_edits_from[i];
		size_t t = conf_find_target(conf, name);

		if (t == TARGET_NONE) {
			conf_diag_error(ctx, at,
			    "unknown target \"%s\" in \"sync_edits_from\"",
			    name);
			continue;
		}
		if (targets_contain(listed, t))
			conf_diag_error(ctx, at,
			    "duplicate target \"%s\" in \"sync_edits_from\"",
			    name);
		else if (!targets_contain(sources, t))
			conf_diag_report(ctx, CONF_WARNING, at,
			    "\"%s\" in \"sync_edits_from\" is not the edit "
			    "source of any synced zone",
			    name);
		targets_add(&listed, t);
	}
}

/* Warns, and returns true, if a target can miss the key's updates of one of
 * these domains and no zone in that domain is in sync_zones. */
static bool
warn_unsynced(struct conf_ctx *ctx, const struct conf_client *key,
    const struct zone_set *domains)
{
	const struct zone_set *synced = &ctx->conf->sync_zones;
	unsigned strategy = key->require_confirmation;
	char buf[NAME_TEXT_MAX];
	size_t i, j;

	if (strategy == CONFIRM_DEFAULT)
		strategy = ctx->conf->require_confirmation;
	for (i = 0; i == 0 || i < domains->count; i++) {
		const struct name *name =
		    domains->count > 0 ? &domains->names[i] : &name_root;
		unsigned n = count_targets(ctx->conf, name);
		bool is_safe = conf_confirmations(strategy, n) >= n ||
			       !zone_set_covers(&key->zones, name) ||
			       zone_set_contains(synced, name);

		for (j = 0; !is_safe && j < synced->count; j++)
			is_safe = name_is_subdomain(&synced->names[j], name);
		if (is_safe)
			continue;
		conf_diag_report(ctx, CONF_WARNING, NULL,
		    "a target that misses updates of %s is never repaired; "
		    "list the zone in \"sync_zones\"",
		    name_is_root(name) ? "a zone" : name_text(name, buf));
		return true;
	}
	return false;
}

static void
check_unsynced(struct conf_ctx *ctx)
{
	const struct conf *conf = ctx->conf;
	bool is_done = ctx->has_error;
	size_t i, t;

	for (i = 0; !is_done && i < conf->nclients; i++) {
		const struct conf_client *key = &conf->clients[i];

		is_done = warn_unsynced(ctx, key, &key->zones);
		for (t = 0; !is_done && t < conf->ntargets; t++)
			is_done =
			    warn_unsynced(ctx, key, &conf->targets[t].zones);
	}
}

/* Builds conf->sources, which is used to reject unknown sources early. */
static void
merge_sources(struct conf_ctx *ctx)
{
	const struct conf *conf = ctx->conf;
	struct prefix_set all = {.count = 0};
	size_t i, count = 0;

	for (i = 0; i < conf->nclients && !ctx->has_error; i++) {
		if (conf->clients[i].sources.count == 0)
			return;
		count += conf->clients[i].sources.count;
	}
	if (count == 0)
		return;
	all.prefixes =
	    conf_setting_alloc(ctx, NULL, count, sizeof(*all.prefixes));
	for (i = 0; all.prefixes != NULL && i < conf->nclients; i++) {
		const struct prefix_set *set = &conf->clients[i].sources;

		memcpy(all.prefixes + all.count, set->prefixes,
		    set->count * sizeof(*set->prefixes));
		all.count += set->count;
	}
	prefix_set_sort(&all);
	ctx->conf->sources = all;
}

/* The repair sends its result over the control socket. */
static void
check_leases_overdue(struct conf_ctx *ctx)
{
	const struct conf *conf = ctx->conf;

	if (conf->leases_overdue_s > 0 && conf->control_socket != NULL &&
	    conf->control_socket[0] == '\0')
		conf_diag_error(ctx,
		    config_lookup(&ctx->tree, "leases_overdue_s"),
		    "\"leases_overdue_s\" requires \"control_socket\"");
}

/*
 * The exported timeout of Kea follows client_deadline_ms. If a slow target
 * outlasts it, Kea gives up on a removal, and leaves the PTR record.
 */
static void
warn_short_deadline(struct conf_ctx *ctx)
{
	const struct conf *conf = ctx->conf;
	size_t slowest = 0, t;
	unsigned timeout_ms;

	/* After an error, there may be no targets. */
	if (ctx->has_error)
		return;
	for (t = 1; t < conf->ntargets; t++) {
		if (conf->targets[t].timeout_ms >
		    conf->targets[slowest].timeout_ms)
			slowest = t;
	}
	timeout_ms = conf->targets[slowest].timeout_ms;
	if (timeout_ms <= CONF_TIMEOUT_DEFAULT_MS ||
	    conf->client_deadline_ms >= timeout_ms / 2)
		return;
	conf_diag_report(ctx, CONF_WARNING,
	    locate_setting(ctx, "targets", slowest, "timeout_ms"),
	    "this timeout_ms needs a longer deadline; set client_deadline_ms = "
	    "%u, and export Kea's file again",
	    timeout_ms / 2);
}

void
conf_check(struct conf_ctx *ctx)
{
	struct conf *conf = ctx->conf;
	struct conf_client *clients = conf->clients;
	struct quorum global = {conf->require_confirmation,
	    config_lookup(&ctx->tree, "require_confirmation")};
	struct quorum per_key = {.required = 0}; /* the largest of any key */
	char buf[NAME_TEXT_MAX];
	size_t i;

	if (config_lookup(&ctx->tree, "listen_udp") == NULL &&
	    config_lookup(&ctx->tree, "listen_tcp") == NULL)
		conf_diag_error(ctx, NULL,
		    "\"listen_udp\" or \"listen_tcp\" is missing");
	else if (conf->nlisten_udp + conf->nlisten_tcp == 0 && !ctx->has_error)
		conf_diag_error(ctx, NULL,
		    "no address in \"listen_udp\" or \"listen_tcp\"");
	check_listeners(ctx, "listen_udp", conf->listen_udp, conf->nlisten_udp);
	check_listeners(ctx, "listen_tcp", conf->listen_tcp, conf->nlisten_tcp);
	check_leases_overdue(ctx);

	for (i = 0; i < conf->nclients; i++) {
		unsigned required = clients[i].require_confirmation;

		if (clients[i].leases_only && clients[i].static_only)
			conf_diag_error(ctx,
			    locate_setting(ctx, "incoming_tsig", i,
				"static_only"),
			    "\"static_only\" excludes \"leases_only\"; give "
			    "Kea and the other client a key each");
		if (required > CONF_TARGETS_MAX || required <= per_key.required)
			continue;
		per_key.required = required;
		per_key.at = locate_setting(ctx, "incoming_tsig", i,
		    "require_confirmation");
	}
	/*
	 * Workers use binary search, so key names must be sorted and unique.
	 * From here on, indexes no longer match the order in the file.
	 */
	if (conf->nclients > 0)
		qsort(clients, conf->nclients, sizeof(*clients),
		    compare_clients);
	for (i = 1; i < conf->nclients; i++) {
		const struct name *name = &clients[i].tsig.name;

		if (name->len != 0 && name_eq(name, &clients[i - 1].tsig.name))
			conf_diag_error(ctx,
			    config_lookup(&ctx->tree, "incoming_tsig"),
			    "duplicate key name \"%s\"", name_text(name, buf));
	}
	merge_sources(ctx);

	for (i = 0; i < conf->ntargets; i++)
		check_target(ctx, i);
	if (global.required != CONFIRM_AVAILABLE)
		check_quorum(ctx, &global);
	check_quorum(ctx, &per_key);
	check_sync_zones(ctx);
	check_sync_edits_from(ctx);
	check_unsynced(ctx);
	warn_sync_zones(ctx);
	warn_short_deadline(ctx);
}
