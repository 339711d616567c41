/* SPDX-License-Identifier: ISC */
#include "muxctl/lookup_verdict.h"

#include "conf_build.h"
#include "expected.h"
#include "mux_build.h"

#define TARGETS 2
#define ALL_TARGETS (targets_only(TARGETS) - 1)
#define NOW_S 1800000000
#define DHCID_CLIENT_ID 1 /* RFC 4701 3.3 */
#define HOST_NAME "pc.example.org"
#define OWN_ADDRESS "192.0.2.1:0"
#define OTHER_ADDRESS "192.0.2.2:0"
#define CLASSLESS_NAME "1.0/25.2.0.192.in-addr.arpa." /* RFC 2317 4 */

/* What the name servers have at the name. */
enum content { NO_ZONE, ABSENT, STATIC, LEASE, DHCID_ONLY };
/* What they have at the reverse name of its address. */
enum reverse { REVERSE_PTR, REVERSE_ABSENT, REVERSE_ALIAS };

/* The sentence for each row is in expected/lookup. */
static const struct row {
	const char *name;
	enum content content;
	enum lookup_verdict verdict;
	const char *failed; /* the address of a failed update, or NULL */
	enum counter cause;
	uint64_t age_s; /* of that failure */
	bool is_changed_since;
	const char *key_zone, *key_name; /* NULL: any */
	bool a_differs, ptr_differs;
	const char *ptr; /* on all targets, instead of the host's name */
	enum reverse reverse;
	bool is_reverse_failure; /* the failed update was of the reverse name */
} rows[] = {
    {"lease", LEASE, .verdict = HOST_REGISTERED},
    {"static", STATIC, .verdict = HOST_REGISTERED},
    {"absent", ABSENT, .verdict = HOST_UNKNOWN},
    {"only a DHCID", DHCID_ONLY, .verdict = HOST_UNKNOWN},
    {"no zone", NO_ZONE, .verdict = HOST_NO_ZONE},
    {"A differs", LEASE, HOST_REGISTERED, .a_differs = true},
    {"PTR differs", LEASE, HOST_REGISTERED, .ptr_differs = true},
    {"PTR of another host", LEASE, HOST_BAD_PTR, .ptr = "tv.example.org."},
    {"static, with that PTR", STATIC, HOST_REGISTERED,
	.ptr = "tv.example.org."},
    {"that PTR is not ours", LEASE, HOST_REGISTERED, .key_zone = "example.org",
	.ptr = "tv.example.org."},
    {"no PTR", LEASE, HOST_BAD_PTR, .reverse = REVERSE_ABSENT},
    {"no PTR, rejected", LEASE, HOST_BAD_PTR, OWN_ADDRESS, STAT_TARGET_REJECTED,
	.reverse = REVERSE_ABSENT, .is_reverse_failure = true},
    {"RFC 2317 alias", LEASE, HOST_REGISTERED, .reverse = REVERSE_ALIAS},
    {"RFC 2317 alias, rejected", LEASE, HOST_REGISTERED, OWN_ADDRESS,
	STAT_TARGET_REJECTED, .reverse = REVERSE_ALIAS,
	.is_reverse_failure = true},
    {"key of the zone", ABSENT, HOST_UNKNOWN, .key_zone = "example.org"},
    {"key of another zone", ABSENT, HOST_NO_KEY, .key_zone = "example.net"},
    {"key of another name", ABSENT, HOST_NO_KEY, .key_name = "tv.example.org"},
    {"denied", ABSENT, HOST_NO_KEY, OWN_ADDRESS, .cause = STAT_NAME_DENIED},
    {"rejected", ABSENT, HOST_REJECTED, OWN_ADDRESS,
	.cause = STAT_TARGET_REJECTED},
    {"rejected, then changed", ABSENT, HOST_UNKNOWN, OWN_ADDRESS,
	STAT_TARGET_REJECTED, .is_changed_since = true},
    {"taken by a record", STATIC, HOST_TAKEN_BY_STATIC, OTHER_ADDRESS,
	.cause = STAT_NAME_TAKEN},
    {"taken, then renewed", LEASE, HOST_TAKEN_BY_CLIENT, OTHER_ADDRESS,
	STAT_NAME_TAKEN, .is_changed_since = true},
    {"taken, then released", ABSENT, HOST_FAILED, OTHER_ADDRESS,
	.cause = STAT_NAME_TAKEN},
    {"taken, then obtained", LEASE, HOST_REGISTERED, OWN_ADDRESS,
	.cause = STAT_NAME_TAKEN},
    {"about to expire", LEASE, HOST_TAKEN_BY_CLIENT, OTHER_ADDRESS,
	STAT_NAME_TAKEN, .age_s = HOST_PROBLEM_AGE_MAX_S - 1},
    {"expired", LEASE, HOST_REGISTERED, OTHER_ADDRESS, STAT_NAME_TAKEN,
	.age_s = HOST_PROBLEM_AGE_MAX_S},
};

/* Gives each target one record. The last has "other", unless that is NULL. */
static void
set_lines(struct lookup_records *records, const char *line, const char *other)
{
	size_t i;

	records->authoritative = records->having = ALL_TARGETS;
	for (i = 0; i < TARGETS; i++) {
		char **lines = malloc(sizeof(*lines));

		assert_non_null(lines);
		lines[0] =
		    strdup(other != NULL && i == TARGETS - 1 ? other : line);
		records->targets[i].lines = lines;
		records->targets[i].count = 1;
	}
}

static void
set_reverse(struct lookup_records *reverse, const struct row *row)
{
	const char *ptr = row->ptr != NULL ? row->ptr : HOST_NAME ".";
	char line[NAME_TEXT_MAX];

	build_name("1.2.0.192.in-addr.arpa", &reverse->name);
	switch (row->reverse) {
	case REVERSE_PTR:
		build_name(ptr, &reverse->ptr);
		snprintf(line, sizeof(line), "60 PTR %s", ptr);
		set_lines(reverse, line,
		    row->ptr_differs ? "60 PTR tv.example.org." : NULL);
		break;
	case REVERSE_ABSENT:
		reverse->authoritative = ALL_TARGETS;
		break;
	case REVERSE_ALIAS:
		build_name(CLASSLESS_NAME, &reverse->cname);
		set_lines(reverse, "60 CNAME " CLASSLESS_NAME, NULL);
		break;
	}
}

static void
add_records(struct host *host, const struct row *row)
{
	struct lookup_records *forward = &host->forward;

	build_name(HOST_NAME, &forward->name);
	forward->authoritative = row->content == NO_ZONE ? 0 : ALL_TARGETS;
	forward->dhcid_type = PROBLEM_NO_DHCID;
	if (row->content == LEASE || row->content == DHCID_ONLY) {
		forward->dhcid_type = DHCID_CLIENT_ID;
		forward->having = ALL_TARGETS;
	}
	if (row->content != LEASE && row->content != STATIC)
		return;
	forward->addresses = malloc(sizeof(*forward->addresses));
	assert_non_null(forward->addresses);
	assert_true(addr_parse(OWN_ADDRESS, 0,
	    &forward->addresses[forward->naddresses++]));
	set_lines(forward, "60 A 192.0.2.1",
	    row->a_differs ? "60 A 192.0.2.2" : NULL);
	set_reverse(&host->reverses[host->nreverses++], row);
}

static void
add_failure(struct host *host, const struct row *row)
{
	struct problem_entry *entry =
	    &host->problems.entries[host->problems.count++];

	*entry = (struct problem_entry){.at_s = NOW_S - row->age_s,
	    .cause = row->cause,
	    .dhcid_type = DHCID_CLIENT_ID,
	    .name = host->forward.name,
	    .reason = "REASON"};
	assert_true(addr_parse(row->failed, 0, &entry->address));
	if (row->is_reverse_failure)
		entry->name = host->reverses[0].name;
	if (row->is_changed_since)
		host->forward.changed_s = entry->at_s + 1;
}

static enum lookup_verdict
judge(const struct row *row, struct sbuf *out)
{
	static struct host host;
	enum lookup_verdict verdict;
	struct conf_client client;
	struct conf conf;

	conf_build(&conf, TARGETS, &client, 1);
	if (row->key_zone != NULL)
		build_zones(&client.zones, row->key_zone);
	if (row->key_name != NULL)
		build_zones(&client.names, row->key_name);
	memset(&host, 0, sizeof(host));
	host.now_s = NOW_S;
	host.has_history = true;
	add_records(&host, row);
	if (row->failed != NULL)
		add_failure(&host, row);
	verdict = lookup_verdict_judge(&host, &conf, out);
	free(client.zones.names);
	free(client.names.names);
	check_row_int(row->name, lookup_verdict_is_equal(&host),
	    !row->a_differs && !row->ptr_differs);
	lookup_records_free(&host.forward);
	lookup_records_free(&host.reverses[0]);
	return verdict;
}

static void
test_verdict_follows_the_evidence(void **state)
{
	char text[EXPECTED_SIZE];
	const struct row *row;
	struct sbuf out;

	(void)state;
	sbuf_init(&out, text, sizeof(text));
	for (row = rows; row < rows + NELEM(rows); row++) {
		sbuf_addf(&out, "%s: ", row->name);
		check_row_int(row->name, judge(row, &out), row->verdict);
		sbuf_add(&out, "\n");
	}
	expected_check("muxctl", "lookup", text);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_verdict_follows_the_evidence),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
