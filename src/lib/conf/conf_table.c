/* SPDX-License-Identifier: ISC */
/* The definitions of all settings: type, range, default, parser, formatter. */
#include "lib/conf/conf_internal.h"

#include <ctype.h>

#include "lib/dns/text.h"
#include "lib/dns/typed_name.h"

#define NAME_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" \
	"0123456789._-:[]%"
#define NO_BREAK_SPACE "\xc2\xa0" /* U+00A0 in UTF-8 */

/* A link-local address is ambiguous without its interface (RFC 4007 11). */
static void
check_scope(struct conf_ctx *ctx, const config_setting_t *value,
    const struct addr *addr, const char *example)
{
	if (addr->sa.sa_family == AF_INET6 && addr->in6.sin6_scope_id == 0 &&
	    IN6_IS_ADDR_LINKLOCAL(&addr->in6.sin6_addr))
		conf_diag_error(ctx, value,
		    "the link-local address \"%s\" needs its interface, as in "
		    "\"%s\"",
		    config_setting_get_string(value), example);
}

static void
read_listener(struct conf_ctx *ctx, const config_setting_t *value, void *field)
{
	const char *text = config_setting_get_string(value);
	const char *examples = "\"192.0.2.1:53\" or \"[2001:db8::1]:53\"";
	char host[ADDR_HOST_SIZE];
	struct addr unused;

	if (addr_parse(text, 0, field))
		addr_unmap(field);
	else if (*text == '*')
		conf_diag_error(ctx, value,
		    "invalid address \"%s\": the wildcard addresses are "
		    "\"0.0.0.0%s\" and \"[::]%s\"",
		    text, text + 1, text + 1);
	else if (addr_parse_host_name(text, 0, host, &unused))
		conf_diag_error(ctx, value,
		    "invalid address \"%s\"; use an IP address, e.g. %s", text,
		    examples);
	else
		conf_diag_error(ctx, value,
		    "invalid address \"%s\": expected e.g. %s", text, examples);
	check_scope(ctx, value, field, "[fe80::1%eth0]:53");
}

/* Sets host and addr; the field is the whole struct conf_target. */
static void
read_target_address(struct conf_ctx *ctx, const config_setting_t *value,
    void *field)
{
	const char *text = config_setting_get_string(value);
	struct conf_target *target = field;
	struct addr addr;

	if (!addr_parse(text, CONF_PORT_DEFAULT, &addr) &&
	    !addr_parse_host_name(text, CONF_PORT_DEFAULT, target->host,
		&addr)) {
		conf_diag_error(ctx, value,
		    "invalid address \"%s\": expected e.g. \"192.0.2.1\", "
		    "\"[2001:db8::1]:53\" or \"ns1.example.org\"",
		    text);
		return;
	}
	addr_unmap(&addr);
	check_scope(ctx, value, &addr, "[fe80::2%eth0]");
	if (addr_port(&addr) == 0)
		conf_diag_error(ctx, value, "invalid target port 0");
	else if (target->host[0] == '\0' && addr_is_wildcard(&addr))
		conf_diag_error(ctx, value,
		    "invalid target address \"%s\": wildcard not allowed",
		    text);
	else
		target->addr = addr;
}

static const char *
target_address_text(const void *field, char buf[CONF_TEXT_MAX])
{
	return conf_target_address(field, buf);
}

static const char *
address_text(const void *field, char buf[CONF_TEXT_MAX])
{
	return addr_text(field, buf);
}

static void
read_target_source(struct conf_ctx *ctx, const config_setting_t *value,
    void *field)
{
	const char *text = config_setting_get_string(value);
	struct addr addr;

	if (text[0] == '\0')
		return;
	if (!addr_parse_bare(text, &addr) || addr_is_wildcard(&addr))
		conf_diag_error(ctx, value,
		    "invalid source_address \"%s\": expected e.g. "
		    "\"192.0.2.10\" or \"2001:db8::10\"",
		    text);
	else
		memcpy(field, &addr, sizeof(addr));
	check_scope(ctx, value, field, "fe80::1%eth0");
}

static const char *
target_source_text(const void *field, char buf[CONF_TEXT_MAX])
{
	const struct addr *addr = field;
	char host[ADDR_TEXT_MAX];

	if (addr->sa.sa_family == AF_UNSPEC)
		return "";
	if (addr->sa.sa_family == AF_INET || addr->in6.sin6_scope_id == 0)
		return addr_host_text(addr, buf);
	snprintf(buf, CONF_TEXT_MAX, "%s%%%u", addr_host_text(addr, host),
	    (unsigned)addr->in6.sin6_scope_id);
	return buf;
}

static void
read_target_name(struct conf_ctx *ctx, const config_setting_t *value,
    void *field)
{
	const char *text = config_setting_get_string(value);
	size_t len = strlen(text);

	if (len == 0 || len >= CONF_NAME_MAX || text[strspn(text, NAME_CHARS)])
		conf_diag_error(ctx, value,
		    "invalid target name \"%s\": expected 1 to %d letters, "
		    "digits or characters of \"._-:[]%%\"",
		    text, CONF_NAME_MAX - 1);
	else
		memcpy(field, text, len + 1);
}

static const char *
target_name_text(const void *field, char buf[CONF_TEXT_MAX])
{
	(void)buf;
	return field;
}

/* Leaves the field empty after an error. */
static void
read_name(struct conf_ctx *ctx, const config_setting_t *value,
    enum typed_name_kind kind, struct name *field)
{
	const char *text = config_setting_get_string(value);
	enum typed_name_error error = typed_name_parse(text, kind, field);
	char advice[TYPED_NAME_ADVICE_MAX];

	if (error == TYPED_OK)
		return;
	field->len = 0;
	conf_diag_error(ctx, value, "invalid domain name \"%.300s\": %s", text,
	    typed_name_advice(error, text, advice));
}

static void
read_zone(struct conf_ctx *ctx, const config_setting_t *value, void *field)
{
	read_name(ctx, value, TYPED_ZONE, field);
}

static const char *
zone_text(const void *field, char buf[CONF_TEXT_MAX])
{
	return name_format(field, NAME_LITERAL, buf);
}

static const char *
any_name_text(const void *field, char buf[CONF_TEXT_MAX])
{
	return name_text(field, buf);
}

static void
read_pattern(struct conf_ctx *ctx, const config_setting_t *value, void *field)
{
	struct name *pattern = field;
	size_t at = 0;
	unsigned stars = 0;

	read_name(ctx, value, TYPED_OWNER, pattern);
	for (; at + 1 < pattern->len; at += (size_t)pattern->data[at] + 1)
		stars += memcmp(pattern->data + at, "\1*", 2) == 0;
	if (stars > 1)
		conf_diag_error(ctx, value,
		    "\"%s\" has more than one label \"*\"",
		    config_setting_get_string(value));
}

static void
read_type(struct conf_ctx *ctx, const config_setting_t *value, void *field)
{
	const char *text = config_setting_get_string(value);

	if (strcmp(text, "default") == 0)
		*(uint16_t *)field = CONF_TYPES_DEFAULT;
	else if (!type_from_text(text, field))
		conf_diag_error(ctx, value,
		    "unknown record type \"%s\": expected \"default\" or e.g. "
		    "\"A\" or \"TYPE65280\"",
		    text);
}

static const char *
record_type_text(const void *field, char buf[CONF_TEXT_MAX])
{
	uint16_t type = *(const uint16_t *)field;

	return type == CONF_TYPES_DEFAULT ? "default" : type_text(type, buf);
}

static void
read_source(struct conf_ctx *ctx, const config_setting_t *value, void *field)
{
	const char *text = config_setting_get_string(value);
	struct prefix *out = field;

	if (!prefix_parse(text, out)) {
		conf_diag_error(ctx, value,
		    "invalid prefix \"%s\": expected e.g. \"192.0.2.0/24\" or "
		    "\"2001:db8::1\"",
		    text);
		return;
	}
	/* prefix_contains() would ignore the scope, and allow every link. */
	if (strchr(text, '%') != NULL) {
		conf_diag_error(ctx, value,
		    "invalid prefix \"%s\": \"sources\" cannot select an "
		    "interface",
		    text);
		return;
	}
	/* Client addresses are unmapped, so unmap ::ffff:a.b.c.d here too. */
	if (out->bits >= 96 && out->addr.sa.sa_family == AF_INET6) {
		addr_unmap(&out->addr);
		if (out->addr.sa.sa_family == AF_INET)
			out->bits -= 96;
	}
}

static const char *
source_text(const void *field, char buf[CONF_TEXT_MAX])
{
	return prefix_text(field, buf);
}

static bool
ends_with_space(const char *text)
{
	size_t len = strlen(text), nbsp_len = strlen(NO_BREAK_SPACE);

	if (len >= nbsp_len &&
	    strcmp(text + len - nbsp_len, NO_BREAK_SPACE) == 0)
		return true;
	return len > 0 && isspace((unsigned char)text[len - 1]);
}

static void
read_path(struct conf_ctx *ctx, const config_setting_t *value, void *field)
{
	const char *text = config_setting_get_string(value);

	if (*text != '\0' && *text != '/')
		conf_diag_error(ctx, value,
		    "\"%s\" must be an absolute path, not \"%s\"",
		    config_setting_name(value), text);
	else if (ends_with_space(text))
		conf_diag_error(ctx, value,
		    "\"%s\" ends with white space; remove it",
		    config_setting_name(value));
	else
		*(char **)field = conf_setting_strdup(ctx, value, text);
}

static const char *
algorithm_text(const void *field, char buf[CONF_TEXT_MAX])
{
	(void)buf;
	return conf_tsig_algorithm(field)->text;
}

static const char *
key_text(const void *field, char buf[CONF_TEXT_MAX])
{
	const struct conf_tsig *tsig = field;

	(void)buf;
	return tsig->key_file == NULL ? CONF_PLACEHOLDER : NULL;
}

static void
finish_client(struct conf_ctx *ctx, const config_setting_t *group, void *base)
{
	struct conf_client *client = base;

	conf_tsig_read(ctx, group, &client->tsig);
	zone_set_sort(&client->zones);
	zone_set_sort(&client->names);
	prefix_set_sort(&client->sources);
}

static const char *
target_key_text(const void *field, char buf[CONF_TEXT_MAX])
{
	const struct conf_tsig *tsig = field;

	return tsig->is_unsigned ? NULL : name_text(&tsig->name, buf);
}

/* Names a target after its address. */
static void
set_default_name(struct conf_ctx *ctx, const config_setting_t *group,
    struct conf_target *target)
{
	const config_setting_t *address = conf_setting_member(group, "address");

	if (strlen(config_setting_get_string(address)) >= CONF_NAME_MAX)
		conf_diag_error(ctx, address,
		    "the address is too long to name the target (limit %d); "
		    "set \"name\"",
		    CONF_NAME_MAX - 1);
	else
		read_target_name(ctx, address, target->name);
}

static void
finish_target(struct conf_ctx *ctx, const config_setting_t *group, void *base)
{
	const config_setting_t *tsig = config_setting_get_member(group, "tsig");
	const config_setting_t *at = conf_setting_member(group, "unsigned");
	struct conf_target *target = base;

	if (config_setting_get_member(group, "name") == NULL &&
	    addr_port(&target->addr) != 0)
		set_default_name(ctx, group, target);
	zone_set_sort(&target->zones);
	if (!target->tsig.is_unsigned) {
		if (tsig == NULL)
			conf_diag_error(ctx, group,
			    "\"tsig\" or \"unsigned\" "
			    "is missing in this target");
		return;
	}
	/* Without TSIG, only TCP protects against off-path spoofing. */
	if (tsig != NULL)
		conf_diag_error(ctx, at,
		    "\"tsig\" and \"unsigned\" are mutually exclusive");
	else if (target->transport == TRANSPORT_UDP)
		conf_diag_error(ctx, conf_setting_member(group, "transport"),
		    "an unsigned target requires TCP");
	else
		conf_diag_report(ctx, CONF_WARNING, at,
		    "target %s is unsigned, so its requests and responses can "
		    "be forged",
		    target->name);
	target->transport = TRANSPORT_TCP;
}

static const struct conf_keyword max_records_words[] = {
    {"default", CONF_RECORDS_DEFAULT},
    {NULL, 0},
};

/* Only a key accepts "default", so the global settings omit the first row. */
static const struct conf_keyword confirmations[] = {
    {"default", CONFIRM_DEFAULT},
    {"all", CONFIRM_ALL},
    {"available", CONFIRM_AVAILABLE},
    {"any", CONFIRM_ANY},
    {NULL, 0},
};

static const struct conf_keyword unconfirmed_words[] = {
    {"default", UNCONFIRMED_DEFAULT},
    {"silent", UNCONFIRMED_SILENT},
    {"servfail", UNCONFIRMED_SERVFAIL},
    {NULL, 0},
};

static const struct conf_keyword unsigned_queries_words[] = {
    {"clients", UNSIGNED_QUERIES_CLIENTS},
    {"any", UNSIGNED_QUERIES_ANY},
    {"none", UNSIGNED_QUERIES_NONE},
    {NULL, 0},
};

static const struct conf_keyword transports[] = {
    {"auto", TRANSPORT_AUTO},
    {"tcp", TRANSPORT_TCP},
    {"udp", TRANSPORT_UDP},
    {NULL, 0},
};

static const struct conf_keyword log_levels[] = {
    {"error", LEVEL_ERROR},
    {"warning", LEVEL_WARNING},
    {"notice", LEVEL_NOTICE},
    {"info", LEVEL_INFO},
    {"debug", LEVEL_DEBUG},
    {NULL, 0},
};

_Static_assert(sizeof(enum conf_unconfirmed) == sizeof(unsigned) &&
		   sizeof(enum log_level) == sizeof(unsigned) &&
		   sizeof(enum conf_unsigned_queries) == sizeof(unsigned) &&
		   sizeof(enum conf_transport) == sizeof(unsigned),
    "keywords are stored as unsigned");

/* Initialisers that locate a setting's field in the struct of its group. */
#define FIELD(group, field) .offset = offsetof(struct group, field)
#define ITEMS(group, array, count) \
	FIELD(group, array), \
	    .count_offset = offsetof(struct group, count), \
	    .item_size = sizeof(((struct group *)NULL)->array[0])
/* Initialisers for a value that is stored in a field of the same name. */
#define NUMBER(group, field, lowest, highest, default_value) \
	.name = #field, .type = CONF_UINT, FIELD(group, field), \
	.min = (lowest), .max = (highest), .def = (default_value)

#define TEXT(group, field, default_value) \
	.name = #field, .type = CONF_STRING, FIELD(group, field), \
	.def_text = default_value

#define KEYWORD(group, field, words, default_value) \
	.name = #field, .type = CONF_KEYWORD, FIELD(group, field), \
	.keywords = (words), .def = (default_value)

#define KEYWORD_OR_COUNT(group, field, words, highest, default_value) \
	.name = #field, .type = CONF_KEYWORD_OR_UINT, FIELD(group, field), \
	.keywords = (words), .min = 1, .max = (highest), \
	.def = (default_value)

#define LISTENERS(field) \
	.name = #field, .type = CONF_STRINGS, ITEMS(conf, field, n##field), \
	.is_inline = true, .max = CONF_LISTEN_MAX, .read = read_listener, \
	.text = address_text

static const struct conf_setting top[] = {
    /* General */
    {LISTENERS(listen_udp)},
    {LISTENERS(listen_tcp)},
    {KEYWORD_OR_COUNT(conf, require_confirmation, &confirmations[1],
	CONF_TARGETS_MAX, CONFIRM_ALL)},
    {.name = "sync_zones",
	.type = CONF_STRINGS,
	ITEMS(conf, sync_zones.names, sync_zones.count),
	.max = UINT_MAX,
	.read = read_zone,
	.text = zone_text},
    {.name = "sync_edits_from",
	.type = CONF_STRINGS,
	ITEMS(conf, sync_edits_from, nsync_edits_from),
	.is_inline = true,
	.max = CONF_TARGETS_MAX,
	.read = read_target_name,
	.text = target_name_text},
    {NUMBER(conf, client_deadline_ms, 10, 60000, 400)},
    {KEYWORD(conf, unconfirmed, &unconfirmed_words[1], UNCONFIRMED_SILENT)},
    {TEXT(conf, user, CONF_USER_DEFAULT), .requires_restart = true},
    {TEXT(conf, state_dir, STATE_DIR), .requires_restart = true,
	.read = read_path},
    {TEXT(conf, control_socket, CONF_CONTROL_SOCKET_DEFAULT),
	.requires_restart = true, .read = read_path},
    {TEXT(conf, control_group, ""), .requires_restart = true},
    {TEXT(conf, stats_file, ""), .read = read_path},
    {TEXT(conf, status_page, ""), .read = read_path},
    {NUMBER(conf, leases_overdue_s, 0, 604800, 0)},
    {.name = "allow_world_readable_secrets",
	.type = CONF_BOOL,
	FIELD(conf, allow_world_readable_secrets)},
    {KEYWORD(conf, log_level, log_levels, LEVEL_NOTICE)},
    {.name = "audit_log", .type = CONF_BOOL, FIELD(conf, audit_log)},
    /* Capacity */
    {NUMBER(conf, workers, 1, CONF_WORKERS_MAX, 1)},
    {NUMBER(conf, max_inflight_updates, 2, 65536, 1024)},
    {NUMBER(conf, max_tcp_clients, 1, 10000, 100)},
    {NUMBER(conf, replay_cache_size, 1024, 4194304, 65536),
	.requires_restart = true},
    /* Abuse protection */
    {KEYWORD(conf, allow_unsigned_queries, unsigned_queries_words,
	UNSIGNED_QUERIES_CLIENTS)},
    {NUMBER(conf, rate_limit, 1, 1000000, 100)},
    {NUMBER(conf, max_tcp_clients_per_source, 1, 10000, 10)},
    /* Keys and targets: printed last, because they are long */
    {.name = "incoming_tsig",
	.type = CONF_GROUPS,
	ITEMS(conf, clients, nclients),
	.is_required = true,
	.min = 1,
	.max = UINT_MAX,
	.table = &conf_table_client},
    {.name = "targets",
	.type = CONF_GROUPS,
	ITEMS(conf, targets, ntargets),
	.is_inline = true,
	.is_required = true,
	.min = 1,
	.max = CONF_TARGETS_MAX,
	.table = &conf_table_target},
};

#define ZONES(group) \
	{ \
		.name = "zones", .type = CONF_STRINGS, \
		ITEMS(group, zones.names, zones.count), .min = 1, \
		.max = UINT_MAX, .def_text = "\".\"", .read = read_zone, \
		.text = zone_text \
	}

/* The settings of a key; at is the offset of its struct conf_tsig. */
#define TSIG_SETTINGS(at) \
	{.name = "name", \
	    .type = CONF_STRING, \
	    .is_required = true, \
	    .is_checked_only = true, \
	    .offset = (at) + offsetof(struct conf_tsig, name), \
	    .text = any_name_text}, \
	    {.name = "algorithm", \
		.type = CONF_STRING, \
		.is_checked_only = true, \
		.offset = (at), \
		.text = algorithm_text}, \
	    {.name = "key", \
		.type = CONF_STRING, \
		.is_checked_only = true, \
		.offset = (at), \
		.text = key_text}, \
	{ \
		.name = "key_file", .type = CONF_STRING, \
		.is_checked_only = true, \
		.offset = (at) + offsetof(struct conf_tsig, key_file) \
	}

static const struct conf_setting client[] = {
    TSIG_SETTINGS(offsetof(struct conf_client, tsig)),
    ZONES(conf_client),
    {.name = "names",
	.type = CONF_STRINGS,
	ITEMS(conf_client, names.names, names.count),
	.min = 1,
	.max = UINT_MAX,
	.def_text = "\"*.\"",
	.read = read_pattern,
	.text = any_name_text},
    {.name = "types",
	.type = CONF_STRINGS,
	ITEMS(conf_client, types.types, types.count),
	.min = 1,
	.max = UINT_MAX,
	.def_text = CONF_UNSET_LIST,
	.read = read_type,
	.text = record_type_text},
    {.name = "leases_only", .type = CONF_BOOL, FIELD(conf_client, leases_only)},
    {.name = "static_only", .type = CONF_BOOL, FIELD(conf_client, static_only)},
    {.name = "sources",
	.type = CONF_STRINGS,
	ITEMS(conf_client, sources.prefixes, sources.count),
	.min = 1,
	.max = UINT_MAX,
	.def_text = CONF_UNSET_LIST,
	.read = read_source,
	.text = source_text},
    {KEYWORD_OR_COUNT(conf_client, max_records, max_records_words, UINT16_MAX,
	CONF_RECORDS_DEFAULT)},
    {KEYWORD_OR_COUNT(conf_client, require_confirmation, confirmations,
	CONF_TARGETS_MAX, CONFIRM_DEFAULT)},
    {KEYWORD(conf_client, unconfirmed, unconfirmed_words, UNCONFIRMED_DEFAULT)},
};

static const struct conf_setting target[] = {
    {.name = "name",
	.type = CONF_STRING,
	FIELD(conf_target, name),
	.read = read_target_name,
	.text = target_name_text},
    {.name = "address",
	.type = CONF_STRING,
	.is_required = true,
	.read = read_target_address,
	.text = target_address_text},
    {.name = "source_address",
	.type = CONF_STRING,
	FIELD(conf_target, source_address),
	.read = read_target_source,
	.text = target_source_text},
    {.name = "tsig",
	.type = CONF_GROUP,
	FIELD(conf_target, tsig),
	.table = &conf_table_tsig,
	.text = target_key_text},
    {.name = "unsigned",
	.type = CONF_BOOL,
	FIELD(conf_target, tsig.is_unsigned)},
    {NUMBER(conf_target, timeout_ms, 10, 60000, CONF_TIMEOUT_DEFAULT_MS)},
    {KEYWORD(conf_target, transport, transports, TRANSPORT_AUTO)},
    ZONES(conf_target),
};

static const struct conf_setting tsig[] = {TSIG_SETTINGS(0)};

#define SETTINGS(settings) settings, sizeof(settings) / sizeof((settings)[0])

const struct conf_table conf_table_top = {
    "the configuration", SETTINGS(top), NULL};
const struct conf_table conf_table_client = {
    "this group of incoming_tsig", SETTINGS(client), finish_client};
const struct conf_table conf_table_target = {
    "this target", SETTINGS(target), finish_target};
const struct conf_table conf_table_tsig = {
    "this tsig group", SETTINGS(tsig), conf_tsig_read};

bool
conf_table_is_list(const char *name)
{
	const struct conf_table *const tables[] = {
	    &conf_table_top, &conf_table_client, &conf_table_target};
	size_t i;

	for (i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		const struct conf_setting *def =
		    conf_setting_find(tables[i], name);

		if (def != NULL && def->type == CONF_STRINGS)
			return true;
	}
	return false;
}
