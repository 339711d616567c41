/* SPDX-License-Identifier: ISC */
/*
 * Tests lib/dns/update and lib/dns/rdata against RFC 2136 3.2 and 3.4.1, and
 * with the messages of kea-dhcp-ddns.
 */
#include "check.h"

#include "lib/dns/rdata.h"
#include "lib/dns/update.h"

#define MSG_MAX 1024

#define ZONE "076578616d706c65 0474657374 00 0006 0001" /* example.test */
#define H1 "026831 c00c "
#define OUTSIDE "0161 056f74686572 c014 " /* a.other.test */

/* Records: owner, type, class, TTL, RDLENGTH, RDATA. */
#define ADD_A H1 "0001 0001 0000003c 0004 c0000201"
#define ADD_AAAA H1 "001c 0001 0000003c 0010 20010db8000000000000000000000001"
#define ADD_DHCID H1 "0031 0001 0000003c 0004 00010203"
#define ADD_PTR H1 "000c 0001 0000003c 0002 c00c"
#define DEL_A_RR H1 "0001 00fe 00000000 0004 c0000201"
#define DEL_A H1 "0001 00ff 00000000 0000"
#define DEL_AAAA H1 "001c 00ff 00000000 0000"
#define DEL_DHCID H1 "0031 00ff 00000000 0000"
#define DEL_PTR H1 "000c 00ff 00000000 0000"
#define DEL_NAME H1 "00ff 00ff 00000000 0000"
#define NAME_IN_USE H1 "00ff 00ff 00000000 0000"
#define NAME_NOT_IN_USE H1 "00ff 00fe 00000000 0000"
#define DHCID_EQUALS H1 "0031 0001 00000000 0004 00010203"
#define DHCID_EXISTS H1 "0031 00ff 00000000 0000"
#define NO_A H1 "0001 00fe 00000000 0000"
#define NO_AAAA H1 "001c 00fe 00000000 0000"
#define PTR_EQUALS H1 "000c 0001 00000000 0002 c00c"

/*
 * Builds an UPDATE from hex; counts is PRCOUNT and UPCOUNT. Returns its length.
 */
static size_t
message(const char *counts, const char *prereqs, const char *updates,
    uint8_t *buf)
{
	size_t len = hex_octets("beef 2800 0001", buf, MSG_MAX);

	len += hex_octets(counts, buf + len, 4);
	len += hex_octets("0000" ZONE, buf + len, MSG_MAX - len);
	len += hex_octets(prereqs, buf + len, MSG_MAX - len);
	return len + hex_octets(updates, buf + len, MSG_MAX - len);
}

/* Checks an exact-size heap copy, so that ASan detects overreads. */
static enum rcode
check(const char *row, const uint8_t *wire, size_t len,
    struct update_forms *forms)
{
	uint8_t *copy = octets_dup(wire, len);
	enum rcode rcode;
	struct msg m;

	check_row_int(row, msg_parse(copy, len, &m), MSG_OK);
	rcode = update_check(copy, &m, forms, &(size_t){0});
	free(copy);
	return rcode;
}

/* The cases that test_rcodes_match_rfc2136_model() does not generate. */
static const struct {
	const char *name, *counts, *prereqs, *updates;
	enum rcode want;
} rows[] = {
    {"golden", "0000 0001", "", ADD_A, RCODE_NOERROR},
    {"empty", "0000 0000", "", "", RCODE_NOERROR},
    {"prerequisite TTL: TTL, highest bit", "0001 0000",
	H1 "00ff 00ff 80000000 0000", "", RCODE_FORMERR},
    {"above the zone", "0000 0001", "", "c014 0001 0001 0000003c 0004 c0000201",
	RCODE_NOTZONE},
    {"same suffix, no label boundary", "0000 0001", "",
	"08786578616d706c65 c014 0001 0001 0000003c 0004 c0000201",
	RCODE_NOTZONE},
    {"apex", "0000 0001", "", "c00c 0001 0001 0000003c 0004 c0000201",
	RCODE_NOERROR},
    {"other case", "0000 0001", "",
	"0161 074558414d504c45 0454455354 00 0001 0001 0000003c 0004"
	"c0000201",
	RCODE_NOERROR},
    {"prerequisites first", "0001 0001", OUTSIDE "00ff 00ff 00000000 0000",
	H1 "0001 0003 00000000 0004 c0000201", RCODE_NOTZONE},
    {"prerequisites first, the other way", "0001 0001",
	H1 "00ff 00ff 00000005 0000",
	OUTSIDE "0001 0001 0000003c 0004 c0000201", RCODE_FORMERR},
    {"first bad prerequisite counts", "0002 0000",
	H1 "00ff 00ff 00000005 0000" OUTSIDE "00ff 00ff 00000000 0000", "",
	RCODE_FORMERR},
    {"first bad update counts", "0000 0002", "",
	OUTSIDE "0001 0001 0000003c 0004 c0000201" H1
		"0001 0003 00000000 0004 c0000201",
	RCODE_NOTZONE},
    {"bad after good", "0001 0002", NAME_NOT_IN_USE,
	ADD_A H1 "0001 0003 00000000 0004 c0000201", RCODE_FORMERR},
    {"last bad prerequisite", "0003 0001",
	NAME_IN_USE DHCID_EQUALS OUTSIDE "0001 00fe 00000000 0000", ADD_A,
	RCODE_NOTZONE},
    {"A of 3 octets", "0000 0001", "", H1 "0001 0001 0000003c 0003 c00002",
	RCODE_FORMERR},
    {"A of 3 octets, class NONE", "0000 0001", "",
	H1 "0001 00fe 00000000 0003 c00002", RCODE_FORMERR},
    {"A of 5 octets as prerequisite", "0001 0000",
	H1 "0001 0001 00000000 0005 c000020100", "", RCODE_FORMERR},
    {"PTR to past the end", "0000 0001", "", H1 "000c 0001 0000003c 0002 ffff",
	RCODE_FORMERR},
    {"PTR to the zone", "0000 0001", "", ADD_PTR, RCODE_NOERROR},
    {"SRV to the zone", "0000 0001", "",
	H1 "0021 0001 0000003c 0008 000100020003 c00c", RCODE_NOERROR},
    {"highest TTL", "0000 0001", "", H1 "0001 0001 ffffffff 0004 c0000201",
	RCODE_NOERROR},
};

static void
test_records_are_validated(void **state)
{
	struct update_forms forms;
	uint8_t buf[MSG_MAX];
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		size_t len = message(rows[i].counts, rows[i].prereqs,
		    rows[i].updates, buf);

		check_row_int(rows[i].name,
		    check(rows[i].name, buf, len, &forms), rows[i].want);
	}
}

/*
 * A model of RFC 2136: each rule below is one condition of its pseudocode, in
 * the same order. The first rule that matches gives the RCODE.
 */
enum { IN = 1, ANY = 2, NONE = 4, OTHER = 8, EVERY_CLASS = 15 };
enum {
	DATA = 1, /* opaque */
	FOUR_OCTETS = 2, /* valid with 4 octets, but not with none */
	OTHER_FIELDS = 4, /* both test RDATAs are malformed */
	TYPE_IS_ANY = 8,
	META = 16, /* meta-types other than ANY */
	EVERY_TYPE = 31
};
enum { NO = 1, YES = 2, EITHER = 3 };

struct rule {
	unsigned classes, types, has_ttl, has_rdata, is_outside;
	enum rcode want;
};

/* RFC 2136 3.2. The last rule follows from 2.4: no RRset has a meta-type. */
static const struct rule prereq_rules[] = {
    {EVERY_CLASS, EVERY_TYPE, YES, EITHER, EITHER, RCODE_FORMERR},
    {EVERY_CLASS, EVERY_TYPE, NO, EITHER, YES, RCODE_NOTZONE},
    {ANY | NONE, EVERY_TYPE, NO, YES, NO, RCODE_FORMERR},
    {ANY | NONE, DATA | FOUR_OCTETS | OTHER_FIELDS | TYPE_IS_ANY, NO, NO, NO,
	RCODE_NOERROR},
    {IN, DATA, NO, EITHER, NO, RCODE_NOERROR},
    {IN, FOUR_OCTETS, NO, YES, NO, RCODE_NOERROR},
    {IN, FOUR_OCTETS | OTHER_FIELDS, NO, EITHER, NO, RCODE_FORMERR},
    {OTHER, EVERY_TYPE, NO, EITHER, NO, RCODE_FORMERR},
    {EVERY_CLASS, META | TYPE_IS_ANY, NO, EITHER, NO, RCODE_FORMERR},
};

/* RFC 2136 3.4.1. */
static const struct rule update_rules[] = {
    {EVERY_CLASS, EVERY_TYPE, EITHER, EITHER, YES, RCODE_NOTZONE},
    {IN | NONE, TYPE_IS_ANY | META, EITHER, EITHER, NO, RCODE_FORMERR},
    {ANY, EVERY_TYPE, YES, EITHER, NO, RCODE_FORMERR},
    {ANY, EVERY_TYPE, NO, YES, NO, RCODE_FORMERR},
    {ANY, META, NO, NO, NO, RCODE_FORMERR},
    {ANY, EVERY_TYPE, NO, NO, NO, RCODE_NOERROR},
    {NONE, EVERY_TYPE, YES, EITHER, NO, RCODE_FORMERR},
    {OTHER, EVERY_TYPE, EITHER, EITHER, NO, RCODE_FORMERR},
    {IN | NONE, DATA, EITHER, EITHER, NO, RCODE_NOERROR},
    {IN | NONE, FOUR_OCTETS, EITHER, YES, NO, RCODE_NOERROR},
    {IN | NONE, FOUR_OCTETS | OTHER_FIELDS, EITHER, EITHER, NO, RCODE_FORMERR},
};

struct cell {
	unsigned number, kind;
};

static const struct cell classes[] = {{1, IN}, {255, ANY}, {254, NONE},
    {3, OTHER}, {4, OTHER}, {0, OTHER}, {2, OTHER}, {256, OTHER},
    {65535, OTHER}};

static const struct cell types[] = {{1, FOUR_OCTETS}, {2, OTHER_FIELDS},
    {5, OTHER_FIELDS}, {6, OTHER_FIELDS}, {12, OTHER_FIELDS},
    {15, OTHER_FIELDS}, {16, OTHER_FIELDS}, {24, DATA}, {25, OTHER_FIELDS},
    {28, OTHER_FIELDS}, {33, OTHER_FIELDS}, {35, OTHER_FIELDS},
    {39, OTHER_FIELDS}, {43, OTHER_FIELDS}, {46, DATA}, {49, FOUR_OCTETS},
    {248, DATA}, {256, OTHER_FIELDS}, {65280, DATA}, {65535, DATA},
    {255, TYPE_IS_ANY}, {0, META}, {41, META}, {249, META}, {251, META},
    {252, META}, {253, META}, {254, META}};

static const struct rule *
find_rule(const struct rule *rules, size_t n, const struct rule *cell)
{
	size_t i;

	for (i = 0; i < n; i++) {
		if ((rules[i].classes & cell->classes) != 0 &&
		    (rules[i].types & cell->types) != 0 &&
		    (rules[i].has_ttl & cell->has_ttl) != 0 &&
		    (rules[i].has_rdata & cell->has_rdata) != 0 &&
		    (rules[i].is_outside & cell->is_outside) != 0)
			return &rules[i];
	}
	return NULL;
}

/*
 * Checks one record against the model. bits: 1 non-zero TTL, 2 has RDATA, 4
 * outside the zone, 8 in the update section.
 */
static void
check_cell(const struct cell *class, const struct cell *type, unsigned bits)
{
	struct rule cell = {class->kind, type->kind, bits & 1 ? YES : NO,
	    bits & 2 ? YES : NO, bits & 4 ? YES : NO, RCODE_NOERROR};
	const struct rule *rule =
	    bits & 8 ? find_rule(update_rules, NELEM(update_rules), &cell)
		     : find_rule(prereq_rules, NELEM(prereq_rules), &cell);
	char row[96], rr[96];
	uint8_t buf[MSG_MAX];
	struct update_forms forms;
	size_t len;

	snprintf(row, sizeof(row), "%s class %u type %u%s%s%s",
	    bits & 8 ? "update" : "prerequisite", class->number, type->number,
	    bits & 1 ? " TTL" : "", bits & 2 ? " RDATA" : "",
	    bits & 4 ? " outside" : "");
	check_row(row, rule != NULL);
	snprintf(rr, sizeof(rr), "%s%04x %04x 0000000%u %s",
	    bits & 4 ? OUTSIDE : H1, type->number, class->number,
	    bits & 1 ? 5 : 0, bits & 2 ? "0004 c0000201" : "0000");
	len = message(bits & 8 ? "0000 0001" : "0001 0000", rr, "", buf);
	check_row_int(row, check(row, buf, len, &forms), rule->want);
}

static void
test_rcodes_match_rfc2136_model(void **state)
{
	size_t c, t;
	unsigned bits;

	(void)state;
	for (c = 0; c < NELEM(classes); c++) {
		for (t = 0; t < NELEM(types); t++) {
			for (bits = 0; bits < 16; bits++)
				check_cell(&classes[c], &types[t], bits);
		}
	}
}

static const struct {
	const char *name, *counts, *prereqs, *updates;
	unsigned want_prereqs, want_updates;
} form_rows[] = {
    {"check-with-dhcid: add", "0001 0002", NAME_NOT_IN_USE, ADD_A ADD_DHCID,
	PREREQ_NAME_NOT_IN_USE, UPDATE_ADD},
    {"check-with-dhcid: replace", "0002 0002", NAME_IN_USE DHCID_EQUALS,
	DEL_A ADD_A, PREREQ_NAME_IN_USE | PREREQ_DHCID_EQUALS,
	UPDATE_DELETE_RRSET | UPDATE_ADD},
    {"check-with-dhcid: remove 1", "0001 0001", DHCID_EQUALS, DEL_A_RR,
	PREREQ_DHCID_EQUALS, UPDATE_DELETE_RR},
    {"check-with-dhcid: remove 2", "0003 0001", DHCID_EQUALS NO_A NO_AAAA,
	DEL_NAME, PREREQ_DHCID_EQUALS | PREREQ_NO_ADDRESS, UPDATE_DELETE_NAME},
    {"check-exists-with-dhcid: add, IPv6", "0001 0002", NAME_NOT_IN_USE,
	ADD_AAAA ADD_DHCID, PREREQ_NAME_NOT_IN_USE, UPDATE_ADD},
    {"check-exists-with-dhcid: replace", "0001 0004", DHCID_EXISTS,
	DEL_A DEL_DHCID ADD_A ADD_DHCID, PREREQ_DHCID_EXISTS,
	UPDATE_DELETE_RRSET | UPDATE_ADD},
    {"check-exists-with-dhcid: remove 1", "0001 0001", DHCID_EXISTS, DEL_A_RR,
	PREREQ_DHCID_EXISTS, UPDATE_DELETE_RR},
    {"check-exists-with-dhcid: remove 2", "0002 0001", NO_A NO_AAAA, DEL_DHCID,
	PREREQ_NO_ADDRESS, UPDATE_DELETE_RRSET},
    {"no-check-with-dhcid: add", "0000 0004", "",
	DEL_A DEL_DHCID ADD_A ADD_DHCID, 0, UPDATE_DELETE_RRSET | UPDATE_ADD},
    {"no-check-with-dhcid: remove", "0000 0002", "", DEL_AAAA DEL_DHCID, 0,
	UPDATE_DELETE_RRSET},
    {"no-check-without-dhcid: add", "0000 0002", "", DEL_A ADD_A, 0,
	UPDATE_DELETE_RRSET | UPDATE_ADD},
    {"no-check-without-dhcid: remove", "0000 0001", "", DEL_A, 0,
	UPDATE_DELETE_RRSET},
    {"reverse: replace", "0000 0004", "", DEL_PTR DEL_DHCID ADD_PTR ADD_DHCID,
	0, UPDATE_DELETE_RRSET | UPDATE_ADD},
    {"reverse, check: remove", "0001 0001", PTR_EQUALS, DEL_NAME,
	PREREQ_PTR_EQUALS, UPDATE_DELETE_NAME},
    {"reverse, no check: remove", "0000 0002", "", DEL_PTR DEL_DHCID, 0,
	UPDATE_DELETE_RRSET},

    {"empty", "0000 0000", "", "", 0, 0},
    {"prerequisite only", "0001 0000", NAME_IN_USE, "", PREREQ_NAME_IN_USE, 0},
    {"delete an A and a name", "0000 0002", "", DEL_A_RR DEL_NAME, 0,
	UPDATE_DELETE_RR | UPDATE_DELETE_NAME},
    {"PTR exists", "0001 0000", H1 "000c 00ff 00000000 0000", "", PREREQ_OTHER,
	0},
    {"no DHCID", "0001 0000", H1 "0031 00fe 00000000 0000", "", PREREQ_OTHER,
	0},
    {"A exists", "0001 0000", H1 "0001 00ff 00000000 0000", "", PREREQ_OTHER,
	0},
    {"A equals", "0001 0000", H1 "0001 0001 00000000 0004 c0000201", "",
	PREREQ_OTHER, 0},
    {"no TXT", "0001 0000", H1 "0010 00fe 00000000 0000", "", PREREQ_OTHER, 0},
    {"other and known", "0002 0000", NAME_IN_USE H1 "0010 00fe 00000000 0000",
	"", PREREQ_OTHER | PREREQ_NAME_IN_USE, 0},
};

static void
test_update_forms_are_detected(void **state)
{
	uint8_t buf[MSG_MAX];
	size_t i, len;

	(void)state;
	for (i = 0; i < NELEM(form_rows); i++) {
		const char *name = form_rows[i].name;
		struct update_forms forms = {0xa5a5, 0xa5a5};

		len = message(form_rows[i].counts, form_rows[i].prereqs,
		    form_rows[i].updates, buf);
		check_row_int(name, check(name, buf, len, &forms),
		    RCODE_NOERROR);
		check_row_int(name, forms.prereqs, form_rows[i].want_prereqs);
		check_row_int(name, forms.updates, form_rows[i].want_updates);
	}
}

/* Captured from kea-dhcp-ddns 2.2.0. The additional section is not checked. */
static void
test_captured_kea_add_is_accepted(void **state)
{
	static const char hex[] =
	    "6de328000001000100020001076578616d706c65047465737400000600010a"
	    "686f737473696c656e74c00c00ff00fe000000000000c01e00010001000005"
	    "140004c000024dc01e00310001000005140008010203040a7f8e3d046b3235"
	    "360000fa00ff00000000003d0b686d61632d7368613235360000006b0369a7"
	    "012c00201c7f706fa83ff10421cf4d77d2fac348b97978544a42cfcf23d7b1"
	    "bf2a0c2480cbbc00000000";
	uint8_t buf[MSG_MAX];
	size_t len = hex_octets(hex, buf, sizeof(buf));
	struct update_forms forms;

	(void)state;
	assert_int_equal(check("captured", buf, len, &forms), RCODE_NOERROR);
	assert_int_equal(forms.prereqs, PREREQ_NAME_NOT_IN_USE);
	assert_int_equal(forms.updates, UPDATE_ADD);
}

/* Well-formed RDATA; names may point to example.test at offset 12. */
static const struct {
	const char *name;
	uint16_t type;
	const char *hex;
} valid[] = {
    {"A", 1, "c0000201"},
    {"NS", 2, "036e7331 c00c"},
    {"MD", 3, "c00c"},
    {"MF", 4, "c00c"},
    {"CNAME", 5, "0161 00"},
    {"CNAME to the root", 5, "00"},
    {"SOA", 6,
	"c00c 0161 c00c 00000001 00000002 00000003 00000004"
	"00000005"},
    {"MB", 7, "c00c"},
    {"MG", 8, "c00c"},
    {"MR", 9, "c00c"},
    {"PTR", 12, "c00c"},
    {"HINFO", 13, "03414243 0144"},
    {"HINFO, empty strings", 13, "0000"},
    {"MINFO", 14, "c00c c014"},
    {"MX", 15, "000a 046d61696c c00c"},
    {"RP", 17, "c00c 00"},
    {"AFSDB", 18, "0001 c00c"},
    {"RT", 21, "0001 c00c"},
    {"PX", 26, "0001 c00c 0162 c014"},
    {"AAAA", 28, "20010db8000000000000000000000001"},
    {"SRV", 33, "0001 0002 0035 c00c"},
    {"SRV to the root", 33, "0000 0000 0000 00"},
    {"NAPTR", 35, "0001 0002 0155 0353495000 c00c"},
    {"KX", 36, "0001 c00c"},
    {"DNAME", 39, "c00c"},
    {"LOC", 29, "00121613 8b287200 80dbba00 00989680"},
    {"SVCB alias", 64, "0000 016100"},
    {"HTTPS alias", 65, "0000 00"},
    {"NID", 104, "0001 0001000200030004"},
    {"L32", 105, "0001 c0000201"},
    {"L64", 106, "0001 0001000200030004"},
    {"LP", 107, "0001 016100"},
    {"EUI48", 108, "00005e005301"},
    {"EUI64", 109, "00005eef10000001"},
    {"ALIAS", 65401, "016100"},
};

/*
 * Checks RDATA that follows the zone section and precedes 40 zero octets. more
 * is added to RDLENGTH.
 */
static bool
is_well_formed(const char *row, uint16_t type, const char *hex, int more)
{
	uint8_t buf[MSG_MAX] = {0}, *copy;
	size_t len = message("0000 0000", hex, "", buf);
	struct rd rdata;
	bool ok;

	check_row(row, (int)len + more >= 30);
	copy = octets_dup(buf, len + 40);
	rd_init(&rdata, copy, len + 40);
	rdata.pos = 30;
	rdata.end = (size_t)((int)len + more);
	ok = rdata_is_well_formed(type, rdata);
	free(copy);
	return ok;
}

/* Only the exact RDLENGTH is valid; names must not extend past it. */
static void
test_rdata_needs_exact_length(void **state)
{
	uint8_t buf[MSG_MAX];
	int more, len;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(valid); i++) {
		const char *name = valid[i].name;

		len = (int)hex_octets(valid[i].hex, buf, sizeof(buf));
		for (more = -len; more <= 40; more++)
			check_row_int(name,
			    is_well_formed(name, valid[i].type, valid[i].hex,
				more),
			    more == 0);
	}
}

static const struct {
	const char *name;
	uint16_t type;
	const char *hex;
	bool want;
} edge_cases[] = {
    {"PTR to itself", 12, "c01e", false},
    {"PTR forward", 12, "c020", false},
    {"PTR into the header", 12, "c002", false},
    {"PTR label type 01", 12, "416100", false},
    {"MX to itself", 15, "000a c020", false},
    {"MX into its own preference", 15, "0000 c01e", true},
    {"MINFO, second to first", 14, "0161 00 c01e", true},
    {"MINFO, first to second", 14, "c020 0161 00", false},
    {"SOA, names only", 6, "c00c c00c", false},
    {"HINFO, one string", 13, "03414243", false},
    {"HINFO, three strings", 13, "0141 0142 0143", false},
    {"NAPTR without its name", 35, "0001 0002 0155 0153 00", false},
    {"NULL is opaque", 10, "c0", true},
    {"TXT, a string too long", 16, "05", false},
    {"TXT without a string", 16, "", false},
    {"TXT, an empty string", 16, "00", true},
    {"TXT, two strings", 16, "0141 00", true},
    {"TXT, the second too long", 16, "0141 02", false},
    {"DHCID is opaque", 49, "000101 c01e", true},
    {"SPF, a string too long", 99, "05", false},
    {"CAA, the tag too long", 257, "00 0261", false},
    {"CAA without a value", 257, "00 06617a415a3039", true},
    {"CAA with a value", 257, "00 0161 0a", true},
    {"CAA, empty tag", 257, "00 00 61", false},
    {"CAA, newline in the tag", 257, "00 02610a", false},
    {"LOC, north-east limit", 29, "00999999 934fd900 a69fb200 ffffffff", true},
    {"LOC, south-west limit", 29, "00000000 6cb02700 59604e00 00000000", true},
    {"LOC, too far north", 29, "00000000 934fd901 80000000 00000000", false},
    {"LOC, too far west", 29, "00000000 80000000 59604dff 00000000", false},
    {"LOC, version 1", 29, "01000000 80000000 80000000 00000000", false},
    {"LOC, base 10", 29, "00a00000 80000000 80000000 00000000", false},
    {"LOC, exponent 10", 29, "0000000a 80000000 80000000 00000000", false},
    {"LP, compressed", 107, "0001 c00c", false},
    {"LP, pointer to the root", 107, "0000 c01e", false},
    {"ALIAS, compressed", 65401, "0161 c00c", false},
    {"SVCB, compressed", 64, "0001 c00c", false},
    {"SVCB without parameters", 64, "0001 00", true},
    {"SVCB, all kinds of value", 64,
	"0001 00 0000 0002 0003 0001 0006 026832 026833 0002 0000 0003 0002 "
	"01bb"
	"0004 0004 c0000201 0006 0010 20010db8000000000000000000000001"
	"ff00 0001 c0",
	true},
    {"SVCB, alias with a parameter", 64, "0000 00 ff00 0000", false},
    {"SVCB, key without a length", 64, "0001 00 ff00", false},
    {"SVCB, value too long", 64, "0001 00 ff00 0002 00", false},
    {"SVCB, empty mandatory", 64, "0001 00 0000 0000", false},
    {"SVCB, odd mandatory", 64, "0001 00 0000 0001 00", false},
    {"SVCB, mandatory key missing", 64, "0001 00 0000 0002 0003 ff00 0000",
	false},
    {"SVCB, mandatory lists itself", 64, "0001 00 0000 0002 0000", false},
    {"SVCB, duplicate key", 64, "0001 00 ffff 0000 ffff 0000", false},
    {"SVCB, empty ech", 64, "0001 00 0005 0000", false},
    {"SVCB, dohpath", 64, "0001 00 0007 0007 2f7b3f646e737d", true},
    {"HTTPS, empty dohpath", 65, "0001 00 0007 0000", false},
    {"SVCB, semicolon in dohpath", 64, "0001 00 0007 0002 2f3b", false},
    {"SVCB, ohttp", 64, "0001 00 0008 0000", true},
    {"SVCB, ohttp with a value", 64, "0001 00 0008 0001 61", false},
    {"HTTPS, two groups", 65, "0001 00 0009 0004 001d 0017", true},
    {"HTTPS, no groups", 65, "0001 00 0009 0000", false},
    {"HTTPS, half a group", 65, "0001 00 0009 0003 001d 00", false},
    {"HTTPS, parenthesis in a group", 65, "0001 00 0009 0002 0028", false},
    {"SVCB, docpath", 64, "0001 00 000a 0006 016e 03646e73", true},
    {"SVCB, root as docpath", 64, "0001 00 000a 0000", true},
    {"SVCB, empty segment in docpath", 64, "0001 00 000a 0003 016e 00", false},
    {"SVCB, segment too long", 64, "0001 00 000a 0002 026e ff00 0000", false},
    {"SVCB, semicolon in docpath", 64, "0001 00 000a 0002 013b", false},
    {"HTTPS, pvd", 65, "0001 00 000b 0000", true},
    {"HTTPS, pvd with a value", 65, "0001 00 000b 0001 61", false},
    {"SVCB, empty value of another key", 64, "0001 00 ff00 0000", true},
    {"SVCB, separators in alpn", 64, "0001 00 0001 0005 042d2e2f5f", true},
    {"SVCB, comma in alpn", 64, "0001 00 0001 0006 026832 02612c", false},
    {"SVCB, alpn-id of one octet", 64, "0001 00 0001 0002 0161", false},
    {"SVCB, parenthesis in a value", 64, "0001 00 ff00 0002 6128", false},
    {"SVCB, closing parenthesis", 64, "0001 00 ff00 0002 6129", false},
    {"SVCB, semicolon in a value", 64, "0001 00 ff00 0002 613b", false},
    {"SVCB, port that looks like a semicolon", 64, "0001 00 0003 0002 003b",
	true},
    {"SVCB, empty alpn", 64, "0001 00 0001 0000", false},
    {"SVCB, empty alpn-id", 64, "0001 00 0001 0001 00", false},
    {"SVCB, alpn-id too long", 64, "0001 00 0001 0001 04 ff00 0000", false},
    {"SVCB, no-default-alpn with a value", 64, "0001 00 0002 0001 00", false},
    {"SVCB, long port", 64, "0001 00 0003 0003 000000", false},
    {"SVCB, empty ipv4hint", 64, "0001 00 0004 0000", false},
    {"SVCB, short ipv4hint", 64, "0001 00 0004 0002 c000", false},
    {"SVCB, empty ipv6hint", 64, "0001 00 0006 0000", false},
    {"SVCB, short ipv6hint", 64, "0001 00 0006 0004 20010db8", false},
    {"RRSIG is opaque", 46, "00", true},
    {"type 65280 is opaque", 65280, "1234c00c", true},
    {"type 65535 is opaque", 65535, "", true},
};

static void
test_rdata_edge_cases_are_validated(void **state)
{
	struct rd failed;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(edge_cases); i++)
		check_row_int(edge_cases[i].name,
		    is_well_formed(edge_cases[i].name, edge_cases[i].type,
			edge_cases[i].hex, 0),
		    edge_cases[i].want);
	rd_init(&failed, (const uint8_t *)"", 0);
	rd_fail(&failed);
	assert_false(rdata_is_well_formed(TYPE_A, failed));
	assert_false(rdata_is_well_formed(65280, failed));
}

/* The last field of these types takes the rest of the RDATA. */
static void
test_rdata_needs_minimum_length(void **state)
{
	static const struct row {
		const char *name;
		uint16_t type;
		int min_len;
	} minima[] = {{"KEY", 25, 5}, {"CERT", 37, 6}, {"DS", 43, 5},
	    {"SSHFP", 44, 3}, {"DNSKEY", 48, 5}, {"DHCID", 49, 4},
	    {"TLSA", 52, 4}, {"SMIMEA", 53, 4}, {"CDS", 59, 5},
	    {"CDNSKEY", 60, 5}, {"OPENPGPKEY", 61, 1}, {"URI", 256, 5}};
	const struct row *row;
	int len;

	(void)state;
	for (row = minima; row < minima + NELEM(minima); row++) {
		for (len = 0; len <= 2 * row->min_len; len++)
			check_row_int(row->name,
			    is_well_formed(row->name, row->type, "", len),
			    len >= row->min_len);
	}
}

static void
test_meta_types_are_recognised(void **state)
{
	unsigned type;

	(void)state;
	for (type = 0; type <= 65535; type++) {
		bool want =
		    type == 0 || type == 41 || (type >= 249 && type <= 255);

		check_row_int("type", rdata_is_meta_type((uint16_t)type), want);
	}
}

/* update_check() fails safely if the message changed after msg_parse(). */
static void
test_change_after_parsing_is_formerr(void **state)
{
	static const char *const counts[] = {"0001 0000", "0000 0001"};
	struct update_forms forms;
	uint8_t wire[MSG_MAX];
	struct msg m;
	size_t i, len;

	(void)state;
	for (i = 0; i < NELEM(counts); i++) {
		len = message(counts[i], H1 "000c 0001 00000000 0002 c00c", "",
		    wire);
		assert_int_equal(msg_parse(wire, len, &m), MSG_OK);
		wire[len - 3] = 3; /* RDLENGTH */
		assert_int_equal(update_check(wire, &m, &forms, &(size_t){0}),
		    RCODE_FORMERR);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_records_are_validated),
	    cmocka_unit_test(test_rcodes_match_rfc2136_model),
	    cmocka_unit_test(test_update_forms_are_detected),
	    cmocka_unit_test(test_captured_kea_add_is_accepted),
	    cmocka_unit_test(test_rdata_needs_exact_length),
	    cmocka_unit_test(test_rdata_edge_cases_are_validated),
	    cmocka_unit_test(test_rdata_needs_minimum_length),
	    cmocka_unit_test(test_meta_types_are_recognised),
	    cmocka_unit_test(test_change_after_parsing_is_formerr),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
