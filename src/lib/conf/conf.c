/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf.h"

#include <sys/mman.h>

#include "lib/base/shell.h"
#include "lib/conf/conf_internal.h"

#define ARENA_SIZE ((size_t)64 << 20) /* enough for over 100,000 keys */

struct conf *
conf_new(void)
{
	struct conf *conf = mmap(NULL, ARENA_SIZE, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANON, -1, 0);

	if (conf == MAP_FAILED)
		return NULL;
	conf->used_size = sizeof(*conf);
	conf->block_size = ARENA_SIZE;
	return conf;
}

void
conf_shrink(struct conf *conf)
{
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	size_t kept = (conf->used_size + page - 1) / page * page;

	if (munmap((char *)conf + kept, conf->block_size - kept) == 0)
		conf->block_size = kept;
}

void
conf_free(struct conf *conf)
{
	size_t block_size;

	if (conf == NULL)
		return;
	block_size = conf->block_size;
	explicit_bzero(conf, conf->used_size);
	(void)munmap(conf, block_size);
}

static int
compare_names(const void *a, const void *b)
{
	return name_cmp(a, b);
}

void
zone_set_sort(struct zone_set *set)
{
	size_t i, kept = 0;

	if (set->count == 0)
		return;
	qsort(set->names, set->count, sizeof(*set->names), compare_names);
	for (i = 1; i < set->count; i++) {
		if (!name_eq(&set->names[kept], &set->names[i]))
			set->names[++kept] = set->names[i];
	}
	set->count = kept + 1;
}

bool
zone_set_contains(const struct zone_set *set, const struct name *name)
{
	return set->count > 0 &&
	       bsearch(name, set->names, set->count, sizeof(*set->names),
		   compare_names) != NULL;
}

const struct name *
zone_set_find(const struct zone_set *set, const struct name *name)
{
	struct name lower = *name, suffix;
	const struct name *found;
	size_t at = 0;

	if (set->count == 0)
		return NULL;
	name_lower(&lower);
	/* Skip suffixes longer than the set's longest (last) name. */
	while (lower.len - at > set->names[set->count - 1].len)
		at += (size_t)lower.data[at] + 1;
	for (;;) {
		suffix.len = (uint8_t)(lower.len - at);
		memcpy(suffix.data, lower.data + at, suffix.len);
		found = bsearch(&suffix, set->names, set->count,
		    sizeof(*set->names), compare_names);
		if (found != NULL || lower.data[at] == 0)
			return found;
		at += (size_t)lower.data[at] + 1;
	}
}

bool
zone_set_covers(const struct zone_set *set, const struct name *name)
{
	return set->count == 0 || zone_set_find(set, name) != NULL;
}

/* Returns the sets of zones in the configuration one by one, and then NULL. */
static const struct zone_set *
configured_set(const struct conf *conf, size_t index)
{
	if (index < conf->nclients)
		return &conf->clients[index].zones;
	index -= conf->nclients;
	if (index < conf->ntargets)
		return &conf->targets[index].zones;
	return index == conf->ntargets ? &conf->sync_zones : NULL;
}

bool
conf_list_zones(const struct conf *conf, struct zone_set *zones)
{
	const struct zone_set *set;
	size_t i, k, capacity = 1; /* calloc(0) may return NULL */

	for (i = 0; (set = configured_set(conf, i)) != NULL; i++)
		capacity += set->count;
	zones->count = 0;
	zones->names = calloc(capacity, sizeof(*zones->names));
	if (zones->names == NULL)
		return false;
	for (i = 0; (set = configured_set(conf, i)) != NULL; i++) {
		for (k = 0; k < set->count; k++) {
			if (!name_is_root(&set->names[k]))
				zones->names[zones->count++] = set->names[k];
		}
	}
	zone_set_sort(zones);
	return true;
}

static const struct name record_key_name = {
    sizeof(CONF_RECORD_KEY) + 1, "\013" CONF_RECORD_KEY};

const struct conf_client *
conf_find_record_key(const struct conf *conf)
{
	return conf_find_client(conf, &record_key_name);
}

const struct conf_client *
conf_next_ordinary_key(const struct conf *conf, const struct name *zone,
    const struct conf_client *last)
{
	size_t i = last != NULL ? (size_t)(last - conf->clients) + 1 : 0;

	for (; i < conf->nclients; i++) {
		const struct conf_client *key = &conf->clients[i];

		if (!name_eq(&key->tsig.name, &record_key_name) &&
		    (zone == NULL || zone_set_covers(&key->zones, zone)))
			return key;
	}
	return NULL;
}

bool
conf_has_competing_keys(const struct conf *conf)
{
	const struct conf_client *first =
	    conf_next_ordinary_key(conf, NULL, NULL);

	return first != NULL &&
	       conf_next_ordinary_key(conf, NULL, first) != NULL;
}

bool
conf_is_updatable(const struct conf *conf, const struct name *zone)
{
	return conf_next_ordinary_key(conf, zone, NULL) != NULL;
}

bool
conf_lists_zone(const struct conf *conf, const struct name *zone)
{
	const struct zone_set *set;
	size_t i;

	for (i = 0; (set = configured_set(conf, i)) != NULL; i++) {
		if (zone_set_contains(set, zone))
			return true;
	}
	return false;
}

bool
conf_lists_zone_below(const struct conf *conf, const struct name *domain)
{
	const struct zone_set *set;
	size_t i, k;

	for (i = 0; (set = configured_set(conf, i)) != NULL; i++) {
		for (k = 0; k < set->count; k++) {
			if (set->names[k].len > domain->len &&
			    name_is_subdomain(&set->names[k], domain))
				return true;
		}
	}
	return false;
}

bool
conf_is_synced(const struct conf *conf, const struct name *zone)
{
	const struct name *found = zone_set_find(&conf->sync_zones, zone);

	return found != NULL && found->len == zone->len;
}

static bool
has_unsynced_zone(const struct conf *conf, const struct zone_set *zones)
{
	size_t i;

	for (i = 0; i < zones->count; i++) {
		if (!conf_is_synced(conf, &zones->names[i]))
			return true;
	}
	return false;
}

bool
conf_has_unsynced_zones(const struct conf *conf)
{
	const struct conf_client *key;
	size_t i;

	ORDINARY_KEYS_FOREACH (key, conf, NULL) {
		/* Without "zones", it may update every zone. */
		if (key->zones.count == 0 ||
		    has_unsynced_zone(conf, &key->zones))
			return true;
	}
	for (i = 0; i < conf->ntargets; i++) {
		if (has_unsynced_zone(conf, &conf->targets[i].zones))
			return true;
	}
	return false;
}

target_set
conf_zone_targets(const struct conf *conf, const struct name *zone)
{
	target_set catch_all = TARGETS_EMPTY, closest = TARGETS_EMPTY;
	size_t i, closest_len = 0;

	for (i = 0; i < conf->ntargets; i++) {
		const struct zone_set *listed = &conf->targets[i].zones;
		const struct name *match = zone_set_find(listed, zone);

		/* The root is the documented default, and is sorted first. */
		if (listed->count == 0 || name_is_root(&listed->names[0]))
			targets_add(&catch_all, i);
		if (match == NULL || match->len < closest_len)
			continue;
		if (match->len > closest_len)
			closest = TARGETS_EMPTY;
		closest_len = match->len;
		targets_add(&closest, i);
	}
	return catch_all | closest;
}

bool
conf_serves_zone(const struct conf *conf, size_t target,
    const struct name *zone)
{
	return targets_contain(conf_zone_targets(conf, zone), target);
}

size_t
conf_edit_source(const struct conf *conf, const struct name *zone)
{
	size_t i;

	for (i = 0; i < conf->nsync_edits_from; i++) {
		size_t t = conf_find_target(conf, conf->sync_edits_from[i]);

		if (conf_serves_zone(conf, t, zone))
			return t;
	}
	return TARGET_NONE;
}

bool
conf_is_sync_metadata(const struct conf *conf, const struct name *name)
{
	const struct name *zone = zone_set_find(&conf->sync_zones, name);

	return zone != NULL && conf_is_metadata_of(zone, name);
}

bool
conf_is_metadata_of(const struct name *zone, const struct name *name)
{
	struct name marker = {.data = CONF_SYNC_LABEL};

	if (zone->len > CONF_SYNC_ZONE_LEN_MAX)
		return false;
	memcpy(marker.data + CONF_SYNC_LABEL_LEN, zone->data, zone->len);
	marker.len = (uint8_t)(CONF_SYNC_LABEL_LEN + zone->len);
	return name_is_subdomain(name, &marker);
}

uint64_t
conf_max_timeout_us(const struct conf *conf)
{
	uint64_t longest_ms = 0;
	size_t i;

	for (i = 0; i < conf->ntargets; i++) {
		if (conf->targets[i].timeout_ms > longest_ms)
			longest_ms = conf->targets[i].timeout_ms;
	}
	return longest_ms * 1000;
}

static int
compare_prefixes(const void *a, const void *b)
{
	const struct prefix *x = a, *y = b;
	int order = addr_cmp(&x->addr, &y->addr);

	return order != 0 ? order : (int)x->bits - (int)y->bits;
}

void
prefix_set_sort(struct prefix_set *set)
{
	size_t i, kept = 0;

	if (set->count == 0)
		return;
	qsort(set->prefixes, set->count, sizeof(*set->prefixes),
	    compare_prefixes);
	/* A prefix sorts before the prefixes that it contains. */
	for (i = 1; i < set->count; i++) {
		if (!prefix_contains(&set->prefixes[kept],
			&set->prefixes[i].addr))
			set->prefixes[++kept] = set->prefixes[i];
	}
	set->count = kept + 1;
}

static int
compare_to_prefix(const void *addr, const void *element)
{
	const struct prefix *prefix = element;

	return prefix_contains(prefix, addr) ? 0
					     : addr_cmp(addr, &prefix->addr);
}

bool
prefix_set_covers(const struct prefix_set *set, const struct addr *addr)
{
	struct addr plain = *addr;

	addr_unmap(&plain);
	return set->count == 0 ||
	       bsearch(&plain, set->prefixes, set->count,
		   sizeof(*set->prefixes), compare_to_prefix) != NULL;
}

static int
compare_to_client(const void *name, const void *client)
{
	return name_cmp(name, &((const struct conf_client *)client)->tsig.name);
}

const struct conf_client *
conf_find_client(const struct conf *conf, const struct name *name)
{
	return bsearch(name, conf->clients, conf->nclients,
	    sizeof(*conf->clients), compare_to_client);
}

size_t
conf_find_target(const struct conf *conf, const char *name)
{
	size_t i;

	for (i = 0; i < conf->ntargets; i++) {
		if (strcasecmp(conf->targets[i].name, name) == 0)
			return i;
	}
	return TARGET_NONE;
}

size_t
conf_select_target(const struct conf *conf, const char *text)
{
	size_t found = conf_find_target(conf, text);
	struct addr addr;
	size_t i;

	if (found != TARGET_NONE || !addr_parse(text, CONF_PORT_DEFAULT, &addr))
		return found;
	for (i = 0; i < conf->ntargets; i++) {
		if (!addr_eq(&conf->targets[i].addr, &addr))
			continue;
		if (found != TARGET_NONE)
			return TARGET_NONE;
		found = i;
	}
	return found;
}

const char *
conf_target_word(const struct conf_target *target,
    char buf[CONF_TARGET_WORD_MAX])
{
	return shell_quote(target->name, buf, CONF_TARGET_WORD_MAX);
}

const char *
conf_target_address(const struct conf_target *target,
    char buf[CONF_ADDRESS_TEXT_MAX])
{
	if (target->host[0] == '\0')
		return addr_text(&target->addr, buf);
	snprintf(buf, CONF_ADDRESS_TEXT_MAX, "%s:%u", target->host,
	    addr_port(&target->addr));
	return buf;
}

bool
conf_is_same_view(const struct conf_target *a, const struct conf_target *b)
{
	return addr_cmp(&a->source_address, &b->source_address) == 0 &&
	       name_eq(&a->tsig.name, &b->tsig.name);
}

bool
conf_is_same_address(const struct conf_target *a, const struct conf_target *b)
{
	return addr_eq(&a->addr, &b->addr) && strcasecmp(a->host, b->host) == 0;
}

bool
conf_has_source_address(const struct conf *conf)
{
	size_t i = 0;

	while (i < conf->ntargets &&
	       conf->targets[i].source_address.sa.sa_family == AF_UNSPEC)
		i++;
	return i < conf->ntargets;
}
