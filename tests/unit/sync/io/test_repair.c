/* SPDX-License-Identifier: ISC */
/*
 * The messages of a repair, given the target's responses. In a transcript, "-a"
 * deletes an RRset, "!a" requires that it does not exist, "+a1" adds a record
 * (see sync_build.h), "=" writes the stamp, "?" tests the permissions, and ";"
 * ends a message.
 */
#include "sync/io/repair.h"

#include "lib/base/sbuf.h"
#include "fake_clock.h"
#include "check.h"
#include "session_script.h"
#include "sync_build.h"

enum { HOLDER, STALE };

static const struct marker current = {.lineage = 7, .synced = 30, .purged = 20};
static const struct marker filling = {.lineage = 7, .purged = 20, .nonce = 1};

static struct {
	struct session session;
	struct diff diff;
	struct repair repair;
	const char *script;
	struct stamp stamp; /* of sync_host on the target */
	bool omits_marker; /* messages must not have its guard */
	struct sbuf sent;
	char buf[256];
	unsigned nmessages, nadditions, nremovals;
	uint64_t slept_us;
} x;

void
session_sleep(struct session *s, uint64_t duration_us)
{
	(void)s;
	x.slept_us += duration_us;
}

static void
transcribe(const struct rr *rr)
{
	const char *letter = "act";

	while (type_of(*letter) != rr->type)
		letter++;
	if (rr->class == CLASS_ANY)
		sbuf_addf(&x.sent, "-%c", *letter);
	else if (rr->class == CLASS_NONE)
		sbuf_addf(&x.sent, "!%c", *letter);
	else
		sbuf_addf(&x.sent, "+%c%c", *letter,
		    rr->rdata.base[rr->rdata.pos + 2]);
}

/* Also checks that each message has its guards. */
int
session_exchange(struct session *s, size_t target)
{
	struct name stamp_owner = stamp_rr(&sync_host, "a1").owner;
	struct name marker_owner = metadata_owner(&sync_zone, NULL);
	struct name probe_owner = name_of("probe._ddns-mux.example.test.");
	int rcode = script_respond(s, target, &x.script);
	bool is_guarded = false;
	struct msg msg;
	struct rr rr;
	struct rd r;

	rd_init(&r, s->request, builder_end(&s->builder, &msg));
	r.pos = msg.prereq_start;
	rr_read(&r, &rr);
	assert_int_equal(name_eq(&rr.owner, &marker_owner), !x.omits_marker);
	r.pos = msg.prereq_start;
	while (r.pos < r.end) {
		bool is_prereq = r.pos < msg.update_start;
		struct stamp stamp = {.count = 0};

		rr_read(&r, &rr);
		if (name_eq(&rr.owner, &sync_host))
			transcribe(&rr);
		if (name_eq(&rr.owner, &probe_owner) && rr.type == TYPE_TXT)
			sbuf_add(&x.sent, "?");
		if (!name_eq(&rr.owner, &stamp_owner))
			continue;
		if (rr.class == CLASS_IN)
			assert_true(metadata_parse_stamp(rr.rdata, &stamp));
		if (is_prereq) {
			is_guarded = version_stamps_equal(&stamp, &x.stamp);
			continue;
		}
		assert_true(is_guarded);
		sbuf_add(&x.sent, "=");
		if (rcode == RCODE_NOERROR)
			x.stamp = stamp;
	}
	sbuf_add(&x.sent, ";");
	x.nmessages++;
	clock_us += SECOND;
	return rcode;
}

static void
count_change(const struct repair *repair, const struct rr *rr, bool is_added,
    bool is_certain)
{
	(void)repair;
	(void)rr;
	(void)is_certain;
	x.nadditions += is_added;
	x.nremovals += !is_added;
}

static void
set_up(const char *script)
{
	diff_free(&x.diff);
	memset(&x, 0, sizeof(x));
	x.script = script;
	x.session.zone = x.diff.zone = &sync_zone;
	x.session.targets = targets_below(2);
	x.diff.markers[STALE] = current;
	x.repair = (struct repair){.session = &x.session,
	    .diff = &x.diff,
	    .target = STALE,
	    .changed = count_change};
	sbuf_init(&x.sent, x.buf, sizeof(x.buf));
}

/* Ends the second transfer, and copies all names from the holder. */
static void
repair_all(const char *stamp)
{
	struct diff_record *rrset;
	size_t i;

	diff_end_second(&x.diff, x.session.targets);
	for (i = 0; i < x.diff.count; i++) {
		struct diff_name *name = &x.diff.names[i];

		name->repair.targets = targets_only(STALE);
		name->repair.stamp = stamp_of(stamp);
		for (rrset = name->records; rrset != NULL;
		     rrset = diff_next_rrset(rrset))
			diff_copy_rrset(rrset, HOLDER, targets_only(STALE));
	}
	repair_names(&x.repair);
}

static void
repair_host(const char *has, const char *wanted, const char *planned)
{
	transfer_host(&x.diff, HOLDER, "", wanted);
	transfer_host(&x.diff, STALE, "", has);
	assert_true(diff_end_first(&x.diff, x.session.targets));
	transfer_host(&x.diff, HOLDER, "", wanted);
	transfer_host(&x.diff, STALE, "", has);
	repair_all(planned);
}

static void
test_repair_of_a_name(void **state)
{
	static const struct {
		const char *name;
		const struct marker *marker;
		const char *has, *wanted, *planned, *script;
		const char *sent, *stamp;
		unsigned nremovals;
		bool is_failed;
	} rows[] = {
	    {"new RRset", &current, "", "a1", "a50", "", "+a1=;", "a50", 0,
		false},
	    {"no response", &current, "a1", "a2", "a50", "T", "-a+a2=;", "", 1,
		true},
	    {"guard fails", &current, "a1", "a2", "a50", "G", "-a+a2=;?;", "",
		0, false},
	    {"too large is no reason to test permissions", &current, "",
		"a1 t1", "*50", "L", "+a1+t1=;+a1=;+t1=;=;", "*50", 0, false},
	    {"CNAME is deleted in one message", &current, "c1", "", "c50", "",
		"-c=;", "c50", 1, false},
	    {"guard of a deletion fails", &current, "a1", "t1", "*50", "LG",
		"-a+t1=;-a=;", "", 0, false},
	    {"TTL of an address", &current, "a1", "A1", "a50", "L",
		"-a+a1=;-a+a1=;=;", "a50", 1, false},
	    {"new CNAME", &current, "", "c1", "c50", "", "+c1=;", "c50", 0,
		false},
	    {"other CNAME", &current, "c1", "c2", "c50", "", "+c2=;=;", "c50",
		1, false},
	    {"TTL of a CNAME", &current, "c1", "C1", "c50", "", "-c;!c+c1=;=;",
		"c50", 1, false},
	    {"CNAME is back", &current, "c1", "C1", "c50", ".G", "-c;!c+c1=;",
		"", 1, false},
	    {"address to CNAME", &current, "a1", "c1", "*50", "",
		"-a=;!c+c1=;=;", "*50", 1, false},
	    {"CNAME to address", &current, "c1", "a1", "*50", "", "-c=;+a1=;=;",
		"*50", 1, false},
	    {"CNAME is blocked", &current, "a1", "c1", "*50", "R", "-a=;", "",
		0, false},
	    {"stamp refused", &current, "c1", "c2", "c50", ".R", "+c2=;=;",
		"c50", 1, true},
	    {"addition refused", &current, "", "a1 t1", "*50", "R.R.R.R",
		"+a1+t1=;?;+a1=;+t1=;+a1=;?;+a1=;", "t50", 0, false},
	    {"deletion refused", &current, "a1", "t1", "*50", "R.R.R.R",
		"-a+t1=;?;-a=;+t1=;-a=;?;-a=;", "t50", 0, false},
	    {"other version", &current, "t1", "a1 t1", "a50 t50", "R.R",
		"+a1=;?;+a1=;=;", "t50", 0, false},
	    {"ANY withheld", &current, "", "a1", "a50 *40", "R.R",
		"+a1=;?;+a1=;", "", 0, false},
	    {"ANY for a fill", &filling, "", "a1", "a50 *20", "R.R",
		"+a1=;?;+a1=;=;", "*20", 0, false},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		set_up(rows[i].script);
		x.diff.markers[STALE] = *rows[i].marker;
		repair_host(rows[i].has, rows[i].wanted, rows[i].planned);
		if (strcmp(x.sent.text, rows[i].sent) != 0)
			fail_msg("row \"%s\": sent %s", rows[i].name,
			    x.sent.text);
		check_row(rows[i].name, stamp_is(&x.stamp, rows[i].stamp));
		check_row_int(rows[i].name, x.nremovals, rows[i].nremovals);
		check_row_int(rows[i].name, x.repair.noverlapped, 0);
		check_row_int(rows[i].name,
		    !targets_contain(x.session.targets, STALE),
		    rows[i].is_failed);
	}
}

/* Replaces the addresses of three names by wanted, or by nothing if NULL. */
static void
repair_three_names(const char *wanted)
{
	struct name name = name_of("1.example.test.");
	unsigned transfer;

	for (transfer = 0; transfer < 2; transfer++) {
		for (name.data[1] = '1'; name.data[1] <= '3'; name.data[1]++) {
			transfer_rr(&x.diff, STALE, rr_of(&name, "a1"));
			if (wanted != NULL)
				transfer_rr(&x.diff, HOLDER,
				    rr_of(&name, wanted));
		}
		if (transfer == 0)
			assert_true(diff_end_first(&x.diff, x.session.targets));
	}
	repair_all("*50");
}

/* The first batch has one name, and the second has two. */
static void
test_failed_batch(void **state)
{
	static const struct {
		const char *name, *script;
		unsigned nmessages, nwritten, nremovals;
	} rows[] = {
	    {"no failure", "", 2, 3, 3},
	    {"marker has changed", "GG", 2, 0, 0},
	    {"one stamp has changed", ".G.G.", 5, 2, 2},
	    {"timeout", ".T", 2, 1, 3},
	    {"no second half after a timeout", ".G.T", 4, 1, 2},
	    {"second round", "R.R", 6, 3, 3},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		set_up(rows[i].script);
		repair_three_names(NULL);
		check_row_int(rows[i].name, x.nmessages, rows[i].nmessages);
		check_row_int(rows[i].name, x.repair.nwritten,
		    rows[i].nwritten);
		check_row_int(rows[i].name, x.nremovals, rows[i].nremovals);
		check_row_int(rows[i].name, x.repair.nrefused, 0);
	}
}

static void
test_only_changed_records_are_reported(void **state)
{
	(void)state;
	set_up("");
	repair_host("a1 a2", "a1 a3", "a50");
	assert_true(x.nadditions == 1 && x.nremovals == 1);
	set_up("");
	repair_host("c1", "C1", "c50");
	assert_true(x.nadditions == 1 && x.nremovals == 1);
	assert_string_equal(x.repair.refusal, "");
}

static void
test_first_refusal_is_reported(void **state)
{
	(void)state;
	set_up("R.RN.NN.N");
	repair_three_names(NULL);
	assert_int_equal(x.repair.nrefused, 3);
	assert_non_null(strstr(x.repair.refusal, "(REFUSED)"));
}

static void
test_no_round_follows_a_timeout(void **state)
{
	(void)state;
	set_up("R.R.T");
	repair_three_names(NULL);
	assert_int_equal(x.repair.nrefused, 1);
}

static void
test_timeout_does_not_excuse_a_busy_name(void **state)
{
	(void)state;
	set_up("T");
	transfer_host(&x.diff, HOLDER, "", "a1");
	assert_true(diff_end_first(&x.diff, x.session.targets));
	transfer_host(&x.diff, HOLDER, "", "a2");
	transfer_host(&x.diff, STALE, "", "a1");
	repair_all("a50");
	assert_int_equal(x.repair.noverlapped, 0);
}

static void
test_repair_pauses_between_batches(void **state)
{
	(void)state;
	set_up("");
	repair_three_names(NULL);
	assert_int_equal(x.slept_us, BATCH_US);
}

static void
test_purge_is_guarded(void **state)
{
	(void)state;
	set_up("");
	x.diff.expiry = current.purged;
	x.stamp = stamp_of("a10");
	transfer_host(&x.diff, STALE, "a10", "");
	assert_true(repair_purge_batch(&x.repair));
	assert_false(repair_purge_batch(&x.repair));
	assert_int_equal(x.stamp.count, 0);
}

static void
test_marker_needs_the_permission_for_stamps(void **state)
{
	(void)state;
	set_up("");
	assert_true(repair_marker(&x.session, STALE, &filling, &current));
	assert_string_equal(x.sent.text, "?;");
}

static void
test_lost_race_for_a_marker_is_no_failure(void **state)
{
	(void)state;
	set_up("G");
	assert_false(repair_marker(&x.session, STALE, &filling, &current));
	assert_true(targets_contain(x.session.targets, STALE));
}

static void
test_truncated_soa_is_not_written(void **state)
{
	struct rr soa = rr_of(&sync_zone, "c1");

	(void)state;
	set_up("");
	assert_int_equal(repair_serial(&x.session, STALE, &soa, 1),
	    RCODE_FORMERR);
}

/* Each name needs three messages. The second batch has two names. */
static void
test_no_name_is_tried_after_a_timeout(void **state)
{
	(void)state;
	set_up("...T");
	repair_three_names("c1");
	assert_int_equal(x.nmessages, 4);
}

static void
test_malformed_marker_is_no_guard(void **state)
{
	(void)state;
	set_up("");
	x.diff.bad_markers = targets_only(STALE);
	x.omits_marker = true;
	repair_three_names(NULL);
	assert_int_equal(x.repair.nwritten, 3);
}

static void
test_plain_repair_needs_no_marker_or_permission_for_stamps(void **state)
{
	(void)state;
	set_up("R");
	x.repair.kind = REPAIR_PLAIN;
	x.omits_marker = true;
	repair_three_names(NULL);
	assert_int_equal(x.repair.nwritten, 3);
	assert_null(strchr(x.sent.text, '?'));
}

static void
test_failed_target_is_not_purged(void **state)
{
	(void)state;
	set_up("");
	x.diff.expiry = current.purged;
	x.stamp = stamp_of("a10");
	transfer_host(&x.diff, STALE, "a10", "");
	session_fail(&x.session, STALE, "timeout");
	assert_false(repair_purge_batch(&x.repair));
}

static void
test_notauth_is_reported_as_a_refusal(void **state)
{
	(void)state;
	set_up("N");
	assert_false(repair_marker(&x.session, STALE, &filling, &current));
	assert_non_null(strstr(x.session.errors[STALE], "refused (NOTAUTH)"));
	set_up("R");
	assert_false(repair_marker(&x.session, STALE, &filling, &current));
	assert_non_null(strstr(x.session.errors[STALE], "refused (REFUSED)"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_repair_of_a_name),
	    cmocka_unit_test(test_failed_batch),
	    cmocka_unit_test(test_only_changed_records_are_reported),
	    cmocka_unit_test(test_first_refusal_is_reported),
	    cmocka_unit_test(test_no_round_follows_a_timeout),
	    cmocka_unit_test(test_timeout_does_not_excuse_a_busy_name),
	    cmocka_unit_test(test_repair_pauses_between_batches),
	    cmocka_unit_test(test_purge_is_guarded),
	    cmocka_unit_test(test_marker_needs_the_permission_for_stamps),
	    cmocka_unit_test(test_lost_race_for_a_marker_is_no_failure),
	    cmocka_unit_test(test_truncated_soa_is_not_written),
	    cmocka_unit_test(test_no_name_is_tried_after_a_timeout),
	    cmocka_unit_test(test_malformed_marker_is_no_guard),
	    cmocka_unit_test(
		test_plain_repair_needs_no_marker_or_permission_for_stamps),
	    cmocka_unit_test(test_failed_target_is_not_purged),
	    cmocka_unit_test(test_notauth_is_reported_as_a_refusal),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
