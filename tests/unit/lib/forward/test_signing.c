/* SPDX-License-Identifier: ISC */
/* The comparison of DNSSEC keys among targets A, B and C. */
#include "lib/forward/signing.h"

#include "check.h"

#define TARGETS 3
#define TIMES "02 00000e10 00000002 00000001"
#define FULL "2222222222222222"
#define UNSIGNED(a, b) "the zone is signed on " a ", but not on " b
#define LACKS(a, b) \
	"the zone is signed on " a " with a DNSSEC key that " b " lacks"
#define UNUSED(a) a " signs the zone with none of its DNSSEC keys"

/* The rows name each record by one character. */
static const struct named_record {
	char name;
	const char *owner;
	uint16_t type;
	const char *rdata;
} records[] = {
    /* Two keys and their signatures. Key 2 has an odd length, and a carry. */
    {'1', "test", TYPE_DNSKEY, "0101 03 0d 0001 0002"},
    {'a', "test", TYPE_RRSIG, "0006 0d" TIMES "0411 00"},
    {'2', "TEST", TYPE_DNSKEY, "0101 03 0d ff00 01"},
    {'b', "TEST", TYPE_RRSIG, "0006 0d" TIMES "040f 00"},
    /* The tag of key 1. */
    {'=', "test", TYPE_DNSKEY, "0101 03 0d 0002 0001"},
    /* Like 'a', with another algorithm, covered type or owner. */
    {'g', "test", TYPE_RRSIG, "0006 08" TIMES "0411 00"},
    {'t', "test", TYPE_RRSIG, "0030 0d" TIMES "0411 00"},
    {'o', "child.test", TYPE_RRSIG, "0006 0d" TIMES "0411 00"},
    {'c', "child.test", TYPE_DNSKEY, "0101 03 0d 0001 0002"},
    /* A stamp and its signature, and the same for an ordinary name. */
    {'m', "hash._DDNS-mux.test", TYPE_CNAME, "00"},
    {'M', "hash._ddns-mux.test", TYPE_RRSIG, "0005 0d" TIMES "0411 00"},
    {'n', "hash._ddns-mux.child.test", TYPE_CNAME, "00"},
    {'N', "www.test", TYPE_RRSIG, "0005 0d" TIMES "0411 00"},
    {'x', "hash._ddns-mux.test", TYPE_RRSIG, "002f 0d" TIMES "0411 00"},
    /* Truncated. */
    {'k', "test", TYPE_DNSKEY, "0101 03"},
    {'s', "test", TYPE_RRSIG, "0006 0d" TIMES "04"},
};

static const struct row {
	const char *name;
	const char *copies[TARGETS]; /* NULL: not read */
	target_set named;
	const char *warning;
} rows[] = {
    {"unsigned", {"", ""}, 0, ""},
    {"same key", {"1a", "a1", "1a"}, 0, ""},
    {"second does not sign", {"1a", ""}, 3, UNSIGNED("A", "B")},
    {"first does not sign", {"", "1a"}, 3, UNSIGNED("B", "A")},
    {"own key", {"1a", "1a", "2b"}, 5, LACKS("A", "C")},
    {"only publishes", {"1a", "1"}, 2, UNUSED("B")},
    {"signs with an unpublished key", {"1a", "1b"}, 2, UNUSED("B")},
    {"rollover: published on one", {"12a", "1a"}, 0, ""},
    {"rollover: two signatures", {"12ab", "1a"}, 0, ""},
    {"rollover: used too early", {"1a", "12b"}, 3, LACKS("B", "A")},
    {"rollover: removed too early", {"2b", "12a"}, 3, LACKS("B", "A")},
    {"rollover: removed on one", {"2b", "12b"}, 0, ""},
    {"separate keys of RFC 8901", {"12a", "21b"}, 0, ""},
    {"same tag, other key", {"1a", "=a"}, 3, LACKS("A", "B")},
    {"same tag on one server", {"=1a", "1a"}, 0, ""},
    {"other signatures", {"1a", "1gtos"}, 2, UNUSED("B")},
    {"other keys", {"", "ck"}, 0, ""},
    {"signed stamps", {"1amM", "1aMMmn"}, 0, ""},
    {"only old signatures", {"1amMmM", "1amMmNx"}, 2,
	"the zone is signed on B, but its new records are not"},
    {"stamps in an unsigned zone", {"m", "m"}, 0, ""},
    {"one is not read", {"1a", NULL, "1a"}, 0, ""},
    {"none is read", {NULL}, 0, ""},
    {"single server", {"1a"}, 0, ""},
    {"single server does not sign", {"1"}, 1, UNUSED("A")},
    {"most keys", {"1a", FULL "b"}, 3, LACKS("A", "B")},
    {"too many keys", {"1a", FULL "1a", ""}, 5, UNSIGNED("A", "C")},
    {"too many signatures", {"1a", "1bbbbbbbbbbbbbbbba"}, 0, ""},
};

static void
add_record(struct signing *signing, char name)
{
	const struct named_record *record = records;
	uint8_t rdata[64];
	struct name zone;
	struct rr rr;

	while (record->name != name)
		record++;
	assert_true(name_from_text("test", &zone));
	assert_true(name_from_text(record->owner, &rr.owner));
	rr.type = record->type;
	rd_init(&rr.rdata, rdata,
	    hex_octets(record->rdata, rdata, sizeof(rdata)));
	signing_add(signing, &zone, &rr);
}

static void
test_keys_are_compared(void **state)
{
	static const struct conf conf = {
	    .targets = {{.name = "A"}, {.name = "B"}, {.name = "C"}}};
	const struct row *row;
	const char *name;
	size_t t;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		struct signing copies[TARGETS] = {0};
		char warning[SIGNING_TEXT_SIZE] = "old";
		target_set read = TARGETS_EMPTY;

		for (t = 0; t < TARGETS; t++) {
			if (row->copies[t] == NULL)
				continue;
			targets_add(&read, t);
			for (name = row->copies[t]; *name != '\0'; name++)
				add_record(&copies[t], *name);
		}
		check_row_int(row->name,
		    signing_check(&conf, copies, read, warning), row->named);
		check_row_octets(row->name, warning, strcspn(warning, ";"),
		    row->warning, strlen(row->warning));
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_keys_are_compared),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
