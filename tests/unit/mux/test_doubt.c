/* SPDX-License-Identifier: ISC */
/* Records of names that may differ: found, healed in order, and forgotten only
 * when nothing can differ any more. */
#include "mux/doubt.h"

#include "dns/dns.h"
#include "hex.h"

#define MAX 64
#define NBUCKETS 16
#define NOW 1700000000u
#define SERVED 7u /* three targets */
#define TYPE_TXT 16

static struct doubt records[MAX];
static struct doubt_entry entries[MAX];
static struct doubt_copies copies[MAX * 3];
static uint32_t heap[MAX], buckets[NBUCKETS];
static _Atomic uint32_t ever_used;
static struct doubts ds;
static struct name zone;

static void
begin(void)
{
	memset(entries, 0, sizeof(entries));
	ds = (struct doubts){.record = records,
	    .entry = entries,
	    .copies = copies,
	    .heap = heap,
	    .bucket = buckets,
	    .ever_used = &ever_used,
	    .ntargets = 3,
	    .max = MAX,
	    .nbuckets = NBUCKETS};
	doubts_init(&ds);
}

static int
setup(void **state)
{
	(void)state;
	memset(records, 0, sizeof(records));
	ever_used = 0;
	begin();
	assert_true(name_from_text("example.test.", &zone));
	return 0;
}

static struct name
make_name(const char *text)
{
	struct name n;

	assert_true(name_from_text(text, &n));
	return n;
}

static uint32_t
add(const char *text)
{
	struct name n = make_name(text);
	uint32_t i = doubts_add(&ds, &zone, &n, SERVED);

	assert_int_not_equal(i, DOUBT_NONE);
	doubt_add_type(&records[i], TYPE_A);
	return i;
}

static void
test_find(void **state)
{
	struct name upper = make_name("H1.Example.TEST."), below, got, got_zone;
	struct name sub = make_name("sub.example.test.");
	uint32_t i = add("h1.example.test."), other;

	(void)state;
	assert_int_equal(doubts_find(&ds, &zone, &upper), i);
	/* A name at a zone cut is one in each of the two zones. */
	other = doubts_add(&ds, &sub, &sub, SERVED);
	assert_int_equal(doubts_find(&ds, &zone, &sub), DOUBT_NONE);
	assert_int_equal(doubts_find(&ds, &sub, &sub), other);
	doubt_name(&records[i], &got, &got_zone);
	assert_true(name_eq(&got, &upper) && name_eq(&got_zone, &zone));
	doubts_remove(&ds, i);
	assert_int_equal(doubts_find(&ds, &zone, &upper), DOUBT_NONE);
	assert_int_equal(doubts_find(&ds, &sub, &sub), other);
	below = make_name("h2.example.test.");
	assert_int_equal(doubts_find(&ds, &zone, &below), DOUBT_NONE);
}

/* What keeps a record? */
static const struct {
	const char *name;
	uint32_t holders;
	uint64_t flags;
	bool is_late, is_claimed, has_errand;
	bool is_settled;
} settled[] = {
    {"all are alike", SERVED, 0, false, false, false, true},
    {"of all types", SERVED, DOUBT_WHOLE, false, false, false, true},
    {"one target lacks it", 5, 0, false, false, false, false},
    {"nobody knows", SERVED, DOUBT_TORN, false, false, false, false},
    {"a copy may come", SERVED, 0, true, false, false, false},
    {"an update has it", SERVED, 0, false, true, false, false},
    {"the healer has it", SERVED, 0, false, false, true, false},
};

static void
test_settle(void **state)
{
	size_t row;

	(void)state;
	for (row = 0; row < NELEM(settled); row++) {
		uint32_t i = add("h1.example.test.");

		doubt_set(
		    &records[i], settled[row].holders, settled[row].flags);
		records[i].until_s[1] = settled[row].is_late ? NOW : 0;
		entries[i].is_claimed = settled[row].is_claimed;
		entries[i].has_errand = settled[row].has_errand;
		check_row_int(settled[row].name, doubts_settle(&ds, i),
		    settled[row].is_settled);
		check_row_int(
		    settled[row].name, ds.count, !settled[row].is_settled);
		if (ds.count > 0)
			doubts_remove(&ds, i);
	}
}

/* What updates have only required something of can't differ. */
static void
test_required(void **state)
{
	uint32_t i = add("h1.example.test.");

	(void)state;
	records[i].ntypes = 0;
	doubt_set(&records[i], 0, DOUBT_TORN);
	assert_true(doubts_settle(&ds, i));
}

/* Of targets that are configured no more nothing counts: if none is left that
 * holds the name, any may be right. */
static void
test_adopt_without_holders(void **state)
{
	uint32_t i = add("h1.example.test.");

	(void)state;
	doubts_sent(&ds, i, 4, NOW);
	doubt_set(&records[i], 4, 0);
	begin();
	doubts_adopt(&ds, i, 3);
	assert_int_equal(doubt_holders(&records[i]), 3);
	assert_true(doubt_is(&records[i], DOUBT_TORN));
	assert_int_equal(doubt_late(&records[i]), 0);
}

/* A copy may be carried out until its TSIG expires, unless it is answered. What
 * a lost one has left behind, only a write puts right. */
static void
test_copies(void **state)
{
	uint32_t i = add("h1.example.test.");

	(void)state;
	doubts_sent(&ds, i, 5, NOW);
	doubts_sent(&ds, i, 1, NOW + 1);
	assert_int_equal(doubt_late(&records[i]), 5);
	assert_int_equal(entry_awaited(&entries[i]), 5);
	doubts_answered(&ds, i, 2, 0);
	doubts_answered(&ds, i, 0, 0);
	assert_int_equal(doubt_late(&records[i]), 1);
	doubts_lost(&ds, i, 0);
	assert_int_equal(entry_awaited(&entries[i]), 0);
	assert_int_equal(doubt_late(&records[i]), 1);
	doubts_looked(&ds, i, 0, NOW + 2 + DOUBT_LATE_S);
	assert_int_equal(doubt_late(&records[i]), 1);
	assert_int_equal(doubts_expired(&ds, i, NOW + 1 + DOUBT_LATE_S), 0);
	assert_int_equal(doubts_expired(&ds, i, NOW + 2 + DOUBT_LATE_S), 1);
	doubts_sent(&ds, i, 1, NOW + 2 + DOUBT_LATE_S);
	doubts_answered(&ds, i, 0, 0);
	assert_int_equal(doubt_late(&records[i]), 0);
	assert_true(doubts_settle(&ds, i));
}

/* By UDP an answered copy may come once more: one look is enough for that. */
static void
test_twice(void **state)
{
	uint32_t i = add("h1.example.test.");

	(void)state;
	doubts_sent(&ds, i, 1, NOW);
	doubts_answered(&ds, i, 0, NOW + 5);
	doubts_looked(&ds, i, 0, NOW + 5);
	assert_false(doubts_settle(&ds, i));
	doubts_looked(&ds, i, 0, NOW + 6);
	assert_true(doubts_settle(&ds, i));
}

/* A later answer does not make good for a copy that was lost. */
static void
test_lost_and_answered(void **state)
{
	uint32_t i = add("h1.example.test.");

	(void)state;
	doubts_sent(&ds, i, 1, NOW);
	doubts_lost(&ds, i, 0);
	doubts_sent(&ds, i, 1, NOW + 5);
	doubts_answered(&ds, i, 0, 0);
	assert_int_equal(records[i].until_s[0], NOW + DOUBT_LATE_S);
	assert_false(doubts_settle(&ds, i));
}

/* The one that is due next, among many that come, go and change. */
static void
test_order(void **state)
{
	uint64_t seed = 1;
	char text[32];
	size_t step;
	uint32_t i;

	(void)state;
	for (step = 0; step < 20000; step++) {
		uint64_t due = UINT64_MAX;

		seed = seed * 6364136223846793005u + 1442695040888963407u;
		i = (uint32_t)(seed >> 40) % MAX;
		if (!doubt_is(&records[i], DOUBT_USED)) {
			snprintf(
			    text, sizeof(text), "h%zu.example.test.", step);
			i = add(text);
		} else if ((seed >> 33) % 4 == 0) {
			doubts_remove(&ds, i);
			continue;
		}
		doubts_schedule(&ds, i, (seed >> 33) % 1000);
		for (i = 0; i < MAX; i++) {
			if (doubt_is(&records[i], DOUBT_USED) &&
			    entries[i].due_us < due)
				due = entries[i].due_us;
		}
		assert_int_equal(entries[doubts_next(&ds)].due_us, due);
	}
}

static void
test_full(void **state)
{
	struct name more = make_name("more.example.test.");
	char text[32];
	uint32_t i;

	(void)state;
	doubt_set(&records[20], 1, 0); /* another worker's */
	for (i = 1; i < MAX; i++) {
		snprintf(text, sizeof(text), "h%u.example.test.", i);
		(void)add(text);
	}
	assert_int_equal(doubts_add(&ds, &zone, &more, SERVED), DOUBT_NONE);
	doubts_remove(&ds, 17);
	assert_int_equal(doubts_add(&ds, &zone, &more, SERVED), 17);
	/* That one does not tell that it needs its own no more. */
	more = make_name("last.example.test.");
	assert_int_equal(doubts_add(&ds, &zone, &more, SERVED), DOUBT_NONE);
	atomic_store(&records[20].state, 0);
	for (i = 0; doubts_add(&ds, &zone, &more, SERVED) == DOUBT_NONE; i++)
		assert_true(i <= MAX / 16);
}

/* However many names come, in whatever order they are settled. */
static void
test_same_memory(void **state)
{
	const char *names[] = {
	    "a.example.test.", "b.example.test.", "c.example.test."};
	uint32_t i[3], round;

	(void)state;
	for (round = 0; round < MAX; round++) {
		i[0] = add(names[0]);
		i[1] = add(names[1]);
		i[2] = add(names[2]);
		doubts_remove(&ds, i[round % 3]);
		doubts_remove(&ds, i[(round + 2) % 3]);
		doubts_remove(&ds, i[(round + 1) % 3]);
	}
	assert_int_equal(ever_used, 3);
}

/* The next worker finds what its predecessor knew of the targets, and takes
 * copies without an answer for lost. */
static void
test_adopt(void **state)
{
	struct name host = make_name("h1.example.test.");
	uint32_t i = add("h1.example.test.");

	(void)state;
	doubt_add_type(&records[i], TYPE_A);
	doubts_sent(&ds, i, 3, NOW);
	doubt_set(&records[i], 3, DOUBT_TORN);
	begin();
	assert_true(doubt_is_sound(&records[i]));
	doubts_adopt(&ds, i, 6); /* the first target has gone */
	assert_int_equal(doubts_find(&ds, &zone, &host), i);
	assert_int_equal(doubt_holders(&records[i]), 2);
	assert_true(doubt_is(&records[i], DOUBT_TORN));
	assert_int_equal(doubts_to_look(&ds, i, NOW) & 2, 2);
	assert_false(doubts_settle(&ds, i));
}

/* What a disk may have made of a record. */
static void
test_damage(void **state)
{
	struct doubt sound;
	uint32_t i = add("h1.example.test.");

	(void)state;
	memcpy(&sound, &records[i], sizeof(sound));
	assert_true(doubt_is_sound(&sound));
	records[i].name_octets--;
	assert_false(doubt_is_sound(&records[i]));
	records[i].name_octets++;
	records[i].text[0] = 0xff;
	assert_false(doubt_is_sound(&records[i]));
	records[i].text[0] = sound.text[0];
	records[i].zone_at++;
	assert_false(doubt_is_sound(&records[i]));
	records[i].zone_at--;
	records[i].ntypes = DOUBT_TYPES_MAX + 1;
	assert_false(doubt_is_sound(&records[i]));
	records[i].ntypes = 0;
	records[i].content_octets = DOUBT_TEXT_OCTETS;
	assert_false(doubt_is_sound(&records[i]));
	records[i].content_octets = 0;
	assert_true(doubt_is_sound(&records[i]));
	/* No more types are known than there are. */
	records[i].ncovered = records[i].ntypes + 1u;
	assert_false(doubt_is_sound(&records[i]));
	records[i].ncovered = DOUBT_COVERS_ALL;
	assert_true(doubt_is_sound(&records[i]));
}

/* It is known of the types that may differ, and no longer when there is one
 * more, or no room. */
static void
test_content(void **state)
{
	uint8_t octets[DOUBT_TEXT_OCTETS] = "content", got[DOUBT_TEXT_OCTETS];
	struct content c = {octets, 7, sizeof(octets)};
	struct content out = {got, 0, sizeof(got)};
	uint32_t i = add("h1.example.test.");
	struct doubt *d = &records[i];

	(void)state;
	doubt_add_type(d, TYPE_A);
	doubt_keep_content(d, &c);
	assert_true(doubt_is(d, DOUBT_KNOWN));
	doubt_copy_content(d, &out);
	check_row_octets("kept", out.octets, out.len, c.octets, c.len);
	c.len = DOUBT_TEXT_OCTETS - d->name_octets + 1u;
	doubt_keep_content(d, &c);
	assert_false(doubt_is(d, DOUBT_KNOWN));
	c.len--;
	doubt_keep_content(d, &c);
	assert_true(doubt_is(d, DOUBT_KNOWN));
	/* After an update that has changed nothing it holds again. */
	doubt_set(d, SERVED, 0);
	doubt_keep_former(d);
	assert_true(doubt_is(d, DOUBT_KNOWN));
	doubt_set(d, SERVED, 0);
	doubt_add_type(d, TYPE_A + 1);
	doubt_keep_former(d);
	assert_false(doubt_is(d, DOUBT_KNOWN));
}

/* A worker was killed while it wrote down what it had found: that does not
 * count yet. */
static void
test_adopt_torn(void **state)
{
	uint8_t octets[DOUBT_TEXT_OCTETS] = "content";
	struct content c = {octets, 7, sizeof(octets)};
	uint32_t i = add("h1.example.test.");

	(void)state;
	doubt_set(&records[i], SERVED, DOUBT_TORN);
	doubt_keep_content(&records[i], &c);
	begin();
	doubts_adopt(&ds, i, SERVED);
	assert_true(doubt_is(&records[i], DOUBT_TORN));
	assert_false(doubt_is(&records[i], DOUBT_KNOWN));
	assert_int_equal(records[i].ncovered, 0);
}

/* An update that was rejected everywhere leaves nothing behind, whatever types
 * it named. */
static void
test_go_back(void **state)
{
	uint8_t octets[DOUBT_TEXT_OCTETS] = "content";
	struct content c = {octets, 7, sizeof(octets)};
	uint32_t i = add("h1.example.test.");
	struct doubt *d = &records[i];

	(void)state;
	doubt_set(d, 3, 0);
	doubt_keep_content(d, &c);
	doubts_tear(&ds, i);
	assert_true(doubt_is(d, DOUBT_TORN));
	assert_false(doubt_is(d, DOUBT_KNOWN));
	doubt_add_type(d, TYPE_A + 1);
	doubt_add_type(d, TYPE_ANY);
	doubts_go_back(&ds, i, 4);
	assert_false(doubt_is(d, DOUBT_TORN | DOUBT_WHOLE));
	assert_true(doubt_is(d, DOUBT_KNOWN));
	assert_int_equal(doubt_holders(d), 3);
	assert_int_equal(d->ntypes, 1);
}

/* One type is known, and the update named another one, too: that has to be
 * read. */
static void
test_part(void **state)
{
	/* An A record, and a TXT record. */
	uint8_t octets[DOUBT_TEXT_OCTETS] = {0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2,
	    1, 0, 16, 0, 0, 0, 60, 0, 2, 1, 'x'};
	struct content c = {octets, 12, sizeof(octets)};
	uint8_t got[DOUBT_TEXT_OCTETS];
	struct content out = {got, 0, sizeof(got)};
	uint32_t i = add("h1.example.test.");
	struct doubt *d = &records[i];

	(void)state;
	doubt_keep_content(d, &c);
	doubts_tear(&ds, i);
	doubt_add_type(d, TYPE_TXT);
	c.len = 22;
	doubt_keep_part(d, &c);
	doubt_copy_content(d, &out);
	check_row_octets("the A record", out.octets, out.len, octets, 12);
	assert_false(doubt_is(d, DOUBT_KNOWN));
	assert_int_equal(d->ncovered, 1);
	/* A CNAME may be in the way of the other records. */
	doubt_add_type(d, TYPE_CNAME);
	doubt_keep_part(d, &c);
	assert_int_equal(d->ncovered, 0);
}

static void
test_types(void **state)
{
	uint32_t i = add("h1.example.test.");
	uint16_t type;

	(void)state;
	for (type = 1; type <= DOUBT_TYPES_MAX; type++) {
		doubt_add_type(&records[i], type);
		doubt_add_type(&records[i], type);
		assert_int_equal(records[i].ntypes, type);
	}
	assert_false(doubt_is(&records[i], DOUBT_WHOLE));
	doubt_add_type(&records[i], type);
	assert_true(doubt_is(&records[i], DOUBT_WHOLE));
}

/* An operator says that one target is right. */
static void
test_given(void **state)
{
	const uint16_t types[] = {TYPE_A};
	struct doubt_given g = {.zone = zone,
	    .name = make_name("h1.example.test."),
	    .types = types,
	    .ntypes = 1,
	    .source = 2};
	uint32_t i = add("h1.example.test."), given = 1;

	(void)state;
	assert_true(doubts_give(&ds, &g));
	assert_true(doubt_is(&records[given], DOUBT_GIVEN));
	entries[i].is_claimed = true;
	assert_false(doubts_take_given(&ds, given, SERVED, 5));
	entries[i].is_claimed = false;
	assert_true(doubts_take_given(&ds, given, SERVED, 5));
	assert_false(doubt_is(&records[given], DOUBT_USED));
	assert_int_equal(doubt_holders(&records[i]), 4);
	assert_int_equal(records[i].types[0], TYPE_A);
	assert_int_equal(entries[i].due_us, 5);
	/* Of a name that has no record yet it becomes the record. */
	doubts_remove(&ds, i);
	g.ntypes = 0;
	assert_true(doubts_give(&ds, &g));
	i = records[0].state != 0 ? 0 : 1;
	assert_true(doubts_take_given(&ds, i, SERVED, 5));
	assert_int_equal(doubts_find(&ds, &zone, &g.name), i);
	assert_true(doubt_is(&records[i], DOUBT_WHOLE));
	assert_false(doubt_is(&records[i], DOUBT_GIVEN));
}

/* Only one target is to be changed: others are left as they are, but for those
 * that lack the name already. */
static void
test_given_others(void **state)
{
	struct doubt_given g = {.zone = zone,
	    .name = make_name("h1.example.test."),
	    .source = 0,
	    .others = SERVED & ~2u};
	uint32_t i = add("h1.example.test."), given = 1;

	(void)state;
	assert_true(doubts_give(&ds, &g));
	assert_true(doubts_take_given(&ds, given, SERVED, 5));
	assert_int_equal(doubt_holders(&records[i]), SERVED & ~2u);
	assert_int_equal(records[i].source, 1);
	doubt_set(&records[i], 3, 0);
	assert_true(doubts_give(&ds, &g));
	assert_true(doubts_take_given(&ds, given, SERVED, 5));
	assert_int_equal(doubt_holders(&records[i]), 1);
	doubt_set(&records[i], SERVED, DOUBT_TORN);
	assert_true(doubts_give(&ds, &g));
	assert_true(doubts_take_given(&ds, given, SERVED, 5));
	assert_int_equal(doubt_holders(&records[i]), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_find, setup),
	    cmocka_unit_test_setup(test_settle, setup),
	    cmocka_unit_test_setup(test_required, setup),
	    cmocka_unit_test_setup(test_adopt_without_holders, setup),
	    cmocka_unit_test_setup(test_copies, setup),
	    cmocka_unit_test_setup(test_twice, setup),
	    cmocka_unit_test_setup(test_lost_and_answered, setup),
	    cmocka_unit_test_setup(test_order, setup),
	    cmocka_unit_test_setup(test_full, setup),
	    cmocka_unit_test_setup(test_same_memory, setup),
	    cmocka_unit_test_setup(test_adopt, setup),
	    cmocka_unit_test_setup(test_damage, setup),
	    cmocka_unit_test_setup(test_content, setup),
	    cmocka_unit_test_setup(test_adopt_torn, setup),
	    cmocka_unit_test_setup(test_go_back, setup),
	    cmocka_unit_test_setup(test_part, setup),
	    cmocka_unit_test_setup(test_types, setup),
	    cmocka_unit_test_setup(test_given, setup),
	    cmocka_unit_test_setup(test_given_others, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
