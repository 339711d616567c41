/* SPDX-License-Identifier: ISC */
#include "muxctl/setup/export_format.h"

#include <ctype.h>

#include "lib/dns/reverse.h"
#include "muxctl/model/advice.h"

#define FIXED_TEXT_MAX 32768 /* bytes, without the zones and the secret */
/* The bytes for one zone: its name, the key's name twice, their lines, and
 * Kea's dns-servers, which has up to 13 lines of less than 100 bytes. */
#define ZONE_TEXT_MAX (4 * SETUP_TEXT_NAME_MAX + 1300)
#define KEA_ATTEMPTS 3 /* for each entry of dns-servers */
#define KEA_OUTAGE_MS 60000 /* how long Kea should retry an update */

size_t
export_format_size(const struct export_data *data)
{
	return FIXED_TEXT_MAX + strlen(data->secret) +
	       data->zones.count * ZONE_TEXT_MAX;
}

/* Appends the addresses, without scope and port, with separator in between. */
static void
add_addrs(struct sbuf *out, const struct export_data *data,
    const char *separator)
{
	char text[ADDR_TEXT_MAX];
	size_t i;

	for (i = 0; i < data->naddrs; i++)
		sbuf_addf(out, "%s%s", i > 0 ? separator : "",
		    addr_host_text(&data->addrs[i], text));
}

/* Returns a name that needs no more escapes in the quotes of a shell, BIND or
 * Knot, and cannot be mistaken for an option. The next call overwrites it. */
static const char *
literal(const struct name *name)
{
	static char text[NAME_TEXT_MAX];

	return name_format(name, NAME_LITERAL, text);
}

/* PowerDNS */

void
export_format_powerdns(struct sbuf *out, const struct export_data *data)
{
	size_t i;

	sbuf_add(out, "#!/bin/sh\n"
		      "# Lets ddns-mux update and transfer its zones. Run this "
		      "as root on the\n"
		      "# PowerDNS server. It can be run again, and contains a "
		      "secret.\n"
		      "set -efu\n"
		      "{ # Nothing runs if the closing brace is cut off.\n\n");
	if (data->key->is_unsigned)
		sbuf_add(out, "key=\n");
	else
		sbuf_addf(out, "key='%s'\nalgorithm=%s\nsecret='%s'\n",
		    literal(&data->key->name), data->key->alg->text,
		    data->secret);
	sbuf_add(out, "addresses='");
	add_addrs(out, data, " ");
	sbuf_add(out, "'\nset --");
	for (i = 0; i < data->zones.count; i++)
		sbuf_addf(out, " \\\n  '%s'", literal(&data->zones.names[i]));
	sbuf_addf(out, "\n\n%s\nmain \"$@\" </dev/null\n}\n",
	    export_format_powerdns_sh);
}

/* BIND */

#define BIND_ADVICE \
	"# Keep the permissions that each zone has; ADOPTING.md 3.2 has an " \
	"example.\n" \
	"# - A zone cannot have both allow-update and update-policy. If it " \
	"has or\n" \
	"#   inherits one of them, add ddns-mux to that one.\n" \
	"# - A zone's list replaces the list in the options or the view, so " \
	"repeat\n" \
	"#   those entries. In BIND 9.18, allow-transfer is \"any\" by " \
	"default.\n" \
	"# Merge these lines into the zones in named.conf:\n"

static void
add_bind_zone(struct sbuf *out, const struct export_data *data,
    const struct name *zone)
{
	const struct name *key = &data->key->name;

	sbuf_addf(out, "#\n# zone \"%s\" {\n", literal(zone));
	if (data->key->is_unsigned) {
		sbuf_add(out, "#     allow-update { ");
		add_addrs(out, data, "; ");
		sbuf_add(out, "; };\n#     allow-transfer { ");
		add_addrs(out, data, "; ");
		sbuf_add(out, "; };\n");
	} else {
		sbuf_addf(out,
		    "#     update-policy { grant \"%s\" zonesub ANY; };\n",
		    literal(key));
		sbuf_addf(out, "#     allow-transfer { key \"%s\"; };\n",
		    literal(key));
	}
	sbuf_add(out, "#     check-integrity no;\n"
		      "#     check-names ignore;\n"
		      "# };\n");
}

void
export_format_bind(struct sbuf *out, const struct export_data *data)
{
	size_t i;

	if (!data->key->is_unsigned) {
		sbuf_add(out, "# Include this file in named.conf. Give it the "
			      "group of named, and mode 640.\n");
		sbuf_addf(out, "key \"%s\" {\n", literal(&data->key->name));
		sbuf_addf(out, "    algorithm %s;\n    secret \"%s\";\n};\n\n",
		    data->key->alg->text, data->secret);
	}
	sbuf_add(out, BIND_ADVICE);
	for (i = 0; i < data->zones.count; i++)
		add_bind_zone(out, data, &data->zones.names[i]);
}

/* Knot DNS */

#define KNOT_ADVICE \
	"# Keep the rules that each zone has; ADOPTING.md 3.3 has an " \
	"example.\n" \
	"# A zone's acl replaces that of its template, so repeat those " \
	"rules.\n" \
	"# Merge these lines into the zones in knot.conf:\n"

void
export_format_knot(struct sbuf *out, const struct export_data *data)
{
	char id[NAME_TEXT_MAX + sizeof("\"\"")] = "ddns-mux";
	size_t i;

	sbuf_add(out, "# Include this file in knot.conf, before the zones.\n");
	if (!data->key->is_unsigned) {
		/* Name the rule after its key, so that an old and a new one can
		 * coexist. */
		snprintf(id, sizeof(id), "\"%s\"", literal(&data->key->name));
		sbuf_add(out, "# Give it the group of Knot, and mode 640.\n");
		sbuf_addf(out,
		    "key:\n  - id: %s\n    algorithm: %s\n    secret: %s\n\n",
		    id, data->key->alg->text, data->secret);
	}
	sbuf_addf(out, "acl:\n  - id: %s\n    address: [", id);
	add_addrs(out, data, ", ");
	sbuf_add(out, "]\n");
	if (!data->key->is_unsigned)
		sbuf_addf(out, "    key: %s\n", id);
	sbuf_add(out,
	    "    action: [update, transfer]\n\n" KNOT_ADVICE "#\n# zone:\n");
	for (i = 0; i < data->zones.count; i++)
		sbuf_addf(out, "#   - domain: \"%s\"\n#     acl: %s\n",
		    literal(&data->zones.names[i]), id);
}

/* Kea */

#define KEA_REPEATED \
	"Kea tries each entry of dns-servers three times. Repeating the " \
	"entry lets updates survive an outage of about a minute."

/* Appends as many entries of dns-servers as cover KEA_OUTAGE_MS. */
static void
add_kea_servers(struct sbuf *out, const struct export_data *data)
{
	unsigned covered_ms = 0;

	do {
		sbuf_addf(out, "%s\n        { \"ip-address\": \"",
		    covered_ms > 0 ? "," : "");
		add_addrs(out, data, "");
		sbuf_addf(out, "\", \"port\": %u }",
		    (unsigned)addr_port(&data->addrs[0]));
		covered_ms +=
		    KEA_ATTEMPTS * (data->client_deadline_ms + KEA_MARGIN_MS);
	} while (covered_ms < KEA_OUTAGE_MS);
}

static void
add_kea_domains(struct sbuf *out, const struct export_data *data,
    bool of_reverse)
{
	const char *separator = "";
	size_t i;

	sbuf_addf(out, "  \"%s-ddns\": { \"ddns-domains\": [",
	    of_reverse ? "reverse" : "forward");
	for (i = 0; i < data->zones.count; i++) {
		if (reverse_is_zone(&data->zones.names[i]) != of_reverse)
			continue;
		sbuf_addf(out, "%s\n    { \"name\": ", separator);
		setup_text_add_name(out, &data->zones.names[i]);
		sbuf_add(out, ", \"key-name\": ");
		setup_text_add_name(out, &data->key->name);
		sbuf_add(out, ",\n      \"dns-servers\": [");
		add_kea_servers(out, data);
		sbuf_add(out, " ] }");
		separator = ",";
	}
	sbuf_add(out, "\n  ] },\n");
}

void
export_format_kea(struct sbuf *out, const struct export_data *data)
{
	const char *c;

	sbuf_addf(out,
	    "{ \"DhcpDdns\": {\n"
	    "  \"ip-address\": \"127.0.0.1\",\n"
	    "  \"port\": 53001,\n"
	    "  \"dns-server-timeout\": %u,\n"
	    "  \"tsig-keys\": [\n",
	    data->client_deadline_ms + KEA_MARGIN_MS);
	sbuf_add(out, "    { \"name\": ");
	setup_text_add_name(out, &data->key->name);
	sbuf_add(out, ", \"algorithm\": \"");
	for (c = data->key->alg->text; *c != '\0'; c++)
		sbuf_addf(out, "%c", toupper((unsigned char)*c));
	sbuf_add(out, "\",\n      ");
	if (data->secret_file != NULL)
		sbuf_addf(out, "\"secret-file\": \"%s\"", data->secret_file);
	else
		sbuf_addf(out, "\"secret\": \"%s\"", data->secret);
	sbuf_add(out, " }\n  ],\n");
	sbuf_addf(out, "  \"comment\": \"%s\",\n", KEA_REPEATED);
	add_kea_domains(out, data, false);
	add_kea_domains(out, data, true);
	sbuf_add(out,
	    "  \"loggers\": [\n"
	    "    { \"name\": \"kea-dhcp-ddns\", \"severity\": \"INFO\",\n"
	    "      \"output_options\": [ { \"output\": \"stdout\", "
	    "\"pattern\": \"%-5p %m\\n\" } ] }\n"
	    "  ]\n"
	    "} }\n");
}
