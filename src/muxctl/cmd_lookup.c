/* SPDX-License-Identifier: ISC */
#include "muxctl/cmd_lookup.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/age.h"
#include "lib/base/mono.h"
#include "lib/counters/problem_text.h"
#include "lib/dns/text.h"
#include "lib/request/route.h"
#include "muxctl/ctl_client.h"
#include "muxctl/lookup_verdict.h"

/* For a target, or the daemon, that does not respond. */
#define TIMEOUT_MS 2000
#define LINE_SIZE (3 * NAME_TEXT_MAX)
#define NIBBLE_BITS 4

static const char *const verdict_names[] = {[HOST_REGISTERED] = "registered",
    [HOST_TAKEN_BY_STATIC] = "taken_by_static_record",
    [HOST_TAKEN_BY_CLIENT] = "taken_by_client",
    [HOST_REJECTED] = "rejected",
    [HOST_FAILED] = "failed",
    [HOST_NO_ZONE] = "no_zone",
    [HOST_NO_KEY] = "no_key",
    [HOST_UNKNOWN] = "unknown"};

struct host_lookup {
	struct session *session;
	struct problem_list history; /* of all hosts */
	struct host host;
};

/* Collecting the evidence */

/* Returns the owner of an address's PTR record (RFC 1035 3.5, RFC 3596 2.5). */
static struct name
make_reverse_name(const struct addr *address)
{
	const uint8_t *v4 = (const uint8_t *)&address->in.sin_addr;
	const uint8_t *v6 = address->in6.sin6_addr.s6_addr;
	size_t i = sizeof(address->in6.sin6_addr);
	char buf[NAME_TEXT_MAX];
	struct name name;
	struct sbuf text;

	sbuf_init(&text, buf, sizeof(buf));
	if (address->sa.sa_family == AF_INET) {
		sbuf_addf(&text, "%u.%u.%u.%u.in-addr.arpa", v4[3], v4[2],
		    v4[1], v4[0]);
	} else {
		while (i-- > 0)
			sbuf_addf(&text, "%x.%x.", v6[i] & 0xfu,
			    (unsigned)v6[i] >> NIBBLE_BITS);
		sbuf_add(&text, "ip6.arpa");
	}
	(void)name_from_text(buf, &name);
	return name;
}

static void
remove_self_reference(char *reason)
{
	char *reference = strstr(reason, STATS_SEE_LOOKUP);

	if (reference != NULL)
		*reference = '\0';
}

static void
read_history(struct host_lookup *l)
{
	static const char request[CONTROL_REQUEST_SIZE] = "problems";
	struct problem_list *list = &l->history;
	FILE *daemon = ctl_client_open(
	    l->session->conf->control_socket, request, TIMEOUT_MS);
	char line[LINE_SIZE];

	if (daemon == NULL)
		return;
	l->host.has_history = true;
	while (list->count < PROBLEMS_MAX &&
	       fgets(line, sizeof(line), daemon) != NULL) {
		if (problem_text_import(line, &list->entries[list->count]))
			remove_self_reference(
			    list->entries[list->count++].reason);
	}
	(void)fclose(daemon);
}

static bool
is_about_address(const struct problem_entry *e, const struct addr *address)
{
	return e->address.sa.sa_family != AF_UNSPEC &&
	       address->sa.sa_family != AF_UNSPEC &&
	       addr_cmp(&e->address, address) == 0;
}

static void
query_reverse(struct host_lookup *l, struct name name)
{
	struct lookup_records *reverse = &l->host.reverses[l->host.nreverses++];

	reverse->name = name;
	name_lower(&reverse->name);
	lookup_records_query(l->session, reverse);
}

static void
query_by_name(struct host_lookup *l)
{
	struct lookup_records *forward = &l->host.forward;
	size_t i;

	name_lower(&forward->name);
	lookup_records_query(l->session, forward);
	for (i = 0; i < forward->naddresses && i < HOST_REVERSES_MAX; i++)
		query_reverse(l, make_reverse_name(&forward->addresses[i]));
}

/* Kea writes no PTR record for an address that did not get its name. That name
 * then comes from the history. */
static void
query_by_address(struct host_lookup *l)
{
	struct host *h = &l->host;
	size_t i;

	query_reverse(l, make_reverse_name(&h->address));
	/* A classless delegation uses an alias (RFC 2317 4). */
	if (h->reverses[0].cname.len > 0)
		query_reverse(l, h->reverses[0].cname);
	h->forward.name = h->reverses[h->nreverses - 1].ptr;
	for (i = 0; i < l->history.count && h->forward.name.len == 0; i++) {
		if (is_about_address(&l->history.entries[i], &h->address))
			h->forward.name = l->history.entries[i].name;
	}
	if (h->forward.name.len == 0)
		return;
	name_lower(&h->forward.name);
	lookup_records_query(l->session, &h->forward);
}

static void
select_problems(struct host_lookup *l)
{
	struct host *h = &l->host;
	size_t i, k;

	for (i = 0; i < l->history.count; i++) {
		const struct problem_entry *e = &l->history.entries[i];
		bool is_selected = name_eq(&e->name, &h->forward.name) ||
				   is_about_address(e, &h->address);

		for (k = 0; k < h->nreverses; k++)
			is_selected |= name_eq(&e->name, &h->reverses[k].name);
		if (is_selected)
			h->problems.entries[h->problems.count++] = *e;
	}
}

/* Output */

/* Returns why a target has no say about a name, or NULL if it has. */
static const char *
find_error(
    const struct session *s, const struct lookup_records *r, size_t target)
{
	if (targets_contain(r->authoritative, target))
		return NULL;
	return s->errors[target][0] != '\0' ? s->errors[target]
					    : "it does not have the zone";
}

static void
print_records(const struct session *s, const struct lookup_records *r)
{
	char name[NAME_TEXT_MAX];
	size_t t, i;

	if (r->name.len == 0)
		return;
	puts(name_text(&r->name, name));
	TARGETS_FOREACH (t, route_targets(s->conf, &r->name)) {
		const struct record_lines *set = &r->targets[t];
		const char *target = s->conf->targets[t].name;

		if (find_error(s, r, t) != NULL)
			printf("  %-11s unknown: %s\n", target,
			    find_error(s, r, t));
		else if (set->count == 0)
			printf("  %-11s no records\n", target);
		for (i = 0; i < set->count; i++)
			printf("  %-11s %s\n", i == 0 ? target : "",
			    set->lines[i]);
	}
}

static void
print_problem(FILE *out, const char *text)
{
	fprintf(out, "problem       %s\n", text);
}

static void
print_text(const struct host_lookup *l, const char *sentence)
{
	const struct host *h = &l->host;
	const struct lookup_records *subject = lookup_verdict_subject(h);
	char age[AGE_TEXT_MAX];
	size_t i;

	print_records(l->session, &h->forward);
	for (i = 0; i < h->nreverses; i++)
		print_records(l->session, &h->reverses[i]);
	printf("\nname servers  %s%s\n",
	    lookup_verdict_is_equal(h) ? "agree" : "DIFFER",
	    h->silent != 0 ? ", as far as they have responded" : "");
	if (h->forward.having != 0 && h->forward.dhcid_type == PROBLEM_NO_DHCID)
		puts("owner         static: it has no DHCID record");
	else if (h->forward.having != 0)
		printf("owner         a DHCP client, known by its %s\n",
		    lookup_verdict_dhcid_text(h->forward.dhcid_type));
	if (subject->is_edited)
		puts("last change   a direct edit");
	else if (subject->changed_s != 0)
		printf("last change   %s ago\n",
		    age_since(subject->changed_s, age));
	if (!h->has_history)
		puts("problems      unknown: ddns-mux does not respond");
	problem_text_print(
	    stdout, &h->problems, PROBLEMS_ON_PAGE, print_problem);
	printf("\n%s.\n", sentence);
}

static void
print_records_json(
    struct json *json, const struct session *s, const struct lookup_records *r)
{
	char name[NAME_TEXT_MAX];
	size_t t, i;

	if (r->name.len == 0)
		return;
	json_begin_object(json, NULL);
	json_string(json, "name", name_text(&r->name, name));
	json_begin_array(json, "targets");
	TARGETS_FOREACH (t, route_targets(s->conf, &r->name)) {
		json_begin_object(json, NULL);
		json_string(json, "name", s->conf->targets[t].name);
		json_string(json, "error", find_error(s, r, t));
		json_begin_array(json, "records");
		for (i = 0; i < r->targets[t].count; i++)
			json_string(json, NULL, r->targets[t].lines[i]);
		json_end_array(json);
		json_end_object(json);
	}
	json_end_array(json);
	json_end_object(json);
}

static void
print_json(const struct host_lookup *l, enum lookup_verdict verdict,
    const char *sentence)
{
	const struct host *h = &l->host;
	const char *owner =
	    h->forward.dhcid_type == PROBLEM_NO_DHCID ? "static" : "client";
	struct json json = {.out = stdout};
	size_t i;

	json_begin_object(&json, NULL);
	json_string(&json, "verdict", verdict_names[verdict]);
	json_string(&json, "summary", sentence);
	json_bool(&json, "equal", lookup_verdict_is_equal(h) && h->silent == 0);
	json_string(&json, "owner", h->forward.having != 0 ? owner : NULL);
	json_uint(&json, "changed_at", lookup_verdict_subject(h)->changed_s);
	json_begin_array(&json, "names");
	print_records_json(&json, l->session, &h->forward);
	for (i = 0; i < h->nreverses; i++)
		print_records_json(&json, l->session, &h->reverses[i]);
	json_end_array(&json);
	json_bool(&json, "has_history", h->has_history);
	problem_text_print_json(&json, &h->problems);
	json_end_object(&json);
}

static int
fail(const char *subject, const char *reason)
{
	(void)ctl_client_fail(subject, reason);
	return HOST_LOOKUP_ERROR;
}

static int
look_up(struct host_lookup *l, const char *operand, bool is_json)
{
	struct session *s = l->session;
	uint32_t targets = UINT32_MAX >> (CONF_TARGETS_MAX - s->conf->ntargets),
		 silent;
	struct host *h = &l->host;
	enum lookup_verdict verdict;
	char buf[LINE_SIZE];
	struct sbuf sentence;

	if (!addr_parse_bare(operand, &h->address) &&
	    !name_from_text(operand, &h->forward.name))
		return fail(operand, "neither a host name nor an IP address");
	read_history(l);
	session_begin(s, NULL, targets);
	s->timeout_max_ms = TIMEOUT_MS;
	if (h->forward.name.len > 0)
		query_by_name(l);
	else
		query_by_address(l);
	select_problems(l);
	h->silent = targets & ~s->targets;
	h->now_s = wall_s();
	silent = h->silent &
		 route_targets(s->conf, &lookup_verdict_subject(h)->name);
	if (lookup_verdict_subject(h)->authoritative == 0 && silent != 0)
		return fail(s->conf->targets[targets_next(silent, 0)].name,
		    s->errors[targets_next(silent, 0)]);

	sbuf_init(&sentence, buf, sizeof(buf));
	verdict = lookup_verdict_judge(h, s->conf, &sentence);
	if (is_json)
		print_json(l, verdict, sentence.text);
	else
		print_text(l, sentence.text);
	return verdict == HOST_REGISTERED && lookup_verdict_is_equal(h) &&
		       h->silent == 0
		   ? HOST_LOOKUP_OK
		   : HOST_LOOKUP_NOT_OK;
}

int
cmd_lookup_run(struct session *s, const char *operand, bool is_json)
{
	struct host_lookup *l = calloc(1, sizeof(*l));
	int status;

	if (l == NULL)
		return fail("lookup", "out of memory");
	l->session = s;
	status = look_up(l, operand, is_json);
	free(l);
	return status;
}
