/* SPDX-License-Identifier: ISC */
/* Tests probes: their messages, results and diagnoses. */
#include "lib/forward/probe.h"

#include "mux_build.h"

static const struct {
	const char *name;
	enum probe_kind kind;
	const char *hex;
} messages[] = {
    {"query", PROBE_QUERY,
	"0000 0000 0001 0000 0000 0000 07 6578616d706c65 00 0006 0001"},
    {"update", PROBE_UPDATE,
	"0000 2800 0001 0001 0000 0000 07 6578616d706c65 00 0006 0001"
	"c00c 00ff 00ff 00000000 0000"},
};

static void
test_messages_are_well_formed(void **state)
{
	struct update_forms forms;
	uint8_t want[64];
	struct name zone;
	struct probe p;
	size_t i, len;

	(void)state;
	build_name("example", &zone);
	for (i = 0; i < NELEM(messages); i++) {
		probe_build(&p, messages[i].kind, &zone);
		len = hex_octets(messages[i].hex, want, sizeof(want));
		check_row_octets(messages[i].name, p.req.data, p.req.len, want,
		    len);
		check_row_int(messages[i].name, p.req.msg.additional_start,
		    len);
		check_row(messages[i].name, p.req.forms.prereqs != 0);
	}
	check_row_int("valid update",
	    update_check(p.data, &p.req.msg, &forms, &(size_t){0}),
	    RCODE_NOERROR);
	check_row_int("prerequisites", forms.prereqs, PREREQ_NAME_IN_USE);
	check_row_int("updates", forms.updates, 0);
}

static void
test_shortest_and_longest_zones_fit(void **state)
{
	struct name zone = {.len = 1};
	struct probe p;
	size_t i;

	(void)state;
	probe_build(&p, PROBE_UPDATE, &zone);
	check_row("the root", name_eq(&p.req.msg.zone, &zone));
	zone.len = NAME_LEN_MAX;
	for (i = 0; i < NAME_LEN_MAX - 1; i += 2) {
		zone.data[i] = 1;
		zone.data[i + 1] = 'x';
	}
	probe_build(&p, PROBE_UPDATE, &zone);
	check_row("the longest", name_eq(&p.req.msg.zone, &zone));
	check_row_int("its length", p.req.len, 12 + NAME_LEN_MAX + 4 + 12);
}

#define FAILED(why) \
	{ \
		.is_done = true, .cause = TSTAT_##why \
	}
#define SIGNED(code, ...) \
	{ \
		.is_done = true, .has_response = true, \
		.is_authenticated = true, .rcode = RCODE_##code, __VA_ARGS__ \
	}
#define UNSIGNED(code, ...) \
	{ \
		.is_done = true, .has_response = true, .rcode = RCODE_##code, \
		.cause = TSTAT_UNSIGNED, __VA_ARGS__ \
	}
#define IGNORED(why) \
	{ \
		.is_done = true, .has_response = true, .cause = TSTAT_##why \
	}
#define SKEW(seconds) \
	SIGNED(NOTAUTH, .cause = TSTAT_BADTIME, .error = 18, \
	    .has_clock = true, .offset_s = (seconds))
#define SOA SIGNED(NOERROR, .shows_zone = true)

/* The responses of BIND, Knot and PowerDNS, and other possible results. */
static const struct row {
	const char *name;
	struct probe_step steps[PROBE_STEPS];
	const char *diagnosis; /* expected prefix */
} diagnoses[] = {
    {"no zone", {{0}}, "no zone is known yet; specify one"},
    {"success", {SOA, SIGNED(NOERROR)}, "OK: updates are accepted"},
    {"success, queries refused", {SIGNED(REFUSED), SIGNED(NOERROR)}, "OK:"},
    {"BIND key",
	{UNSIGNED(NOTAUTH, .error = 17), UNSIGNED(NOTAUTH, .error = 17)},
	"unknown key or address;"},
    {"BIND secret",
	{UNSIGNED(NOTAUTH, .error = 16), UNSIGNED(NOTAUTH, .error = 16)},
	"wrong secret;"},
    {"secret, query lost", {UNSIGNED(REFUSED), UNSIGNED(NOTAUTH, .error = 16)},
	"wrong secret;"},
    {"BIND ACL", {SOA, SIGNED(REFUSED)}, "updates refused;"},
    {"PowerDNS secondary", {SOA, SIGNED(REFUSED)}, "updates refused;"},
    {"BIND zone", {SIGNED(REFUSED), SIGNED(NOTAUTH)}, "zone not served"},
    {"BIND below", {SIGNED(NXDOMAIN), SIGNED(NOTAUTH)}, "zone not served"},
    {"BIND clock", {SKEW(1000), SKEW(1000)},
	"clock skew of 1000 s: the server's clock is ahead of ours"},
    {"clock behind", {SKEW(-7), SKEW(-7)},
	"clock skew of 7 s: the server's clock is behind ours"},
    {"clock of the update", {SOA, SKEW(400)}, "clock skew of 400 s"},
    {"Knot ACL", {SOA, UNSIGNED(NOTAUTH, .error = 17)}, "updates refused;"},
    {"Knot 3.4 key", {UNSIGNED(NOTAUTH), UNSIGNED(NOTAUTH)},
	"unknown key or address;"},
    {"Knot zone", {UNSIGNED(REFUSED), UNSIGNED(NOTAUTH)}, "zone not served"},
    {"Knot below", {SIGNED(NXDOMAIN), UNSIGNED(NOTAUTH)}, "zone not served"},
    {"PowerDNS key", {UNSIGNED(NOTAUTH), UNSIGNED(REFUSED)},
	"our key is rejected"},
    {"PowerDNS address", {SOA, UNSIGNED(REFUSED)}, "updates refused;"},
    {"no updates", {SOA, SIGNED(NOTIMP)}, "updates refused (NOTIMP)"},
    {"a failure", {SOA, SIGNED(SERVFAIL)}, "update failed with SERVFAIL"},
    {"no apex", {SOA, SIGNED(NXDOMAIN)}, "update failed with NXDOMAIN"},
    {"other zone", {SOA, SIGNED(NOTZONE)}, "zone not served"},
    {"update times out", {SOA, FAILED(TIMEOUT)},
	"responds to queries but not to updates: timeout"},
    {"refused port", {FAILED(UNREACHABLE), {0}}, "unreachable;"},
    {"refused connection", {FAILED(CONNECT_FAILED), {0}}, "unreachable;"},
    {"no response", {FAILED(TIMEOUT), {0}}, "timeout;"},
    {"closes", {FAILED(CLOSED), {0}}, "target closed"},
    {"too many probes", {FAILED(OVERLOADED), {0}},
	"request not sent (too many"},
    {"both unsigned", {UNSIGNED(REFUSED), UNSIGNED(REFUSED)},
	"unsigned response (REFUSED)"},
    {"unsigned, then timeout", {UNSIGNED(REFUSED), FAILED(TIMEOUT)},
	"unsigned response (REFUSED)"},
    {"dnsmasq", {IGNORED(WRONG_MAC), UNSIGNED(REFUSED)},
	"invalid signature in the response; check the port"},
    {"Unbound", {UNSIGNED(FORMERR), IGNORED(WRONG_MAC)},
	"unsigned response (FORMERR); check the port"},
    {"other key", {IGNORED(WRONG_KEY), IGNORED(WRONG_KEY)},
	"response ignored (signed with a different key)"},
};

static void
test_results_are_diagnosed(void **state)
{
	char buf[PROBE_TEXT_MAX];
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(diagnoses); i++) {
		const struct row *row = &diagnoses[i];
		struct probe_result r = {.target = 0};
		const char *got;

		memcpy(r.steps, row->steps, sizeof(r.steps));
		got = probe_text(&r, buf);
		if (strncmp(got, row->diagnosis, strlen(row->diagnosis)) != 0)
			fail_msg("row \"%s\": %s", row->name, got);
		check_row_int(row->name, probe_is_ok(&r),
		    strncmp(got, "OK", 2) == 0);
		check_row(row->name, strpbrk(got, "\"\\\n") == NULL);
	}
}

/* Any result from a worker gives a non-empty, JSON-safe diagnosis. */
static void
test_every_cause_has_a_diagnosis(void **state)
{
	char buf[PROBE_TEXT_MAX];
	unsigned cause, flags;

	(void)state;
	for (cause = 0; cause < TSTAT_COUNT; cause++) {
		for (flags = 0; flags < 64; flags++) {
			struct probe_step q = {.is_done = (flags & 1) != 0,
			    .has_response = (flags & 2) != 0,
			    .is_authenticated = (flags & 4) != 0,
			    .cause = (flags & 8) != 0 ? (uint16_t)cause : 0};
			struct probe_step u = q;
			struct probe_result r = {.steps = {q, u}};
			const char *got;

			r.steps[PROBE_UPDATE].has_response = (flags & 16) != 0;
			r.steps[PROBE_UPDATE].cause =
			    (flags & 32) != 0 ? (uint16_t)cause : 0;
			got = probe_text(&r, buf);
			check_row("non-empty", got != NULL && got[0] != '\0');
			check_row("JSON-safe", strpbrk(got, "\"\\\n") == NULL);
		}
	}
}

static void
test_results_are_stored(void **state)
{
	static const struct outcome timed_out = {
	    .class = OUTCOME_FAILED, .cause = TSTAT_TIMEOUT, .ms = 9};
	static const struct outcome good = {.class = OUTCOME_APPLIED, .ms = 7};
	struct forward_response received = {.rcode = RCODE_REFUSED,
	    .error = 17,
	    .shows_zone = true,
	    .is_authenticated = true,
	    .target_time = 1};
	struct probe_step s;

	(void)state;
	probe_store_result(&s, &timed_out, NULL, 5);
	check_row("no response", s.is_done && !s.has_response && !s.has_clock &&
				     s.offset_s == 0 && s.ms == 9 &&
				     s.cause == TSTAT_TIMEOUT);
	check_row("timeout is fatal", probe_is_fatal(&s));
	probe_store_result(&s, &good, &received, -5);
	check_row("signed response",
	    s.has_response && s.is_authenticated && s.shows_zone &&
		s.has_clock && s.offset_s == -5 && s.rcode == RCODE_REFUSED &&
		s.error == 17 && s.cause == TSTAT_NO_CAUSE);
	check_row("response is not fatal", !probe_is_fatal(&s));
	received.is_authenticated = false;
	probe_store_result(&s, &timed_out, &received, -5);
	check_row("unsigned response", s.has_response && !s.has_clock &&
					   s.offset_s == 0 &&
					   !probe_is_fatal(&s));
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_messages_are_well_formed),
	    cmocka_unit_test(test_shortest_and_longest_zones_fit),
	    cmocka_unit_test(test_results_are_diagnosed),
	    cmocka_unit_test(test_every_cause_has_a_diagnosis),
	    cmocka_unit_test(test_results_are_stored),
	};

	return cmocka_run_group_tests_name("probe", tests, NULL, NULL);
}
