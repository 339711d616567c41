/* SPDX-License-Identifier: ISC */
/*
 * Tests how the targets' RCODEs are classified, and which one the client gets.
 */
#include "lib/forward/aggregate.h"

#include "check.h"

#define ALL_KINDS 0x3f
#define WITH_PREREQUISITES (ALL_KINDS & ~(1u << KIND_PLAIN))

static const struct {
	unsigned rcode;
	unsigned kinds; /* bit mask of enum update_kind */
	enum outcome_class class;
} classes[] = {
    {RCODE_NOERROR, ALL_KINDS, OUTCOME_APPLIED},
    {RCODE_YXDOMAIN, WITH_PREREQUISITES, OUTCOME_PREREQUISITE},
    {RCODE_YXRRSET, WITH_PREREQUISITES, OUTCOME_PREREQUISITE},
    {RCODE_NXDOMAIN, WITH_PREREQUISITES, OUTCOME_PREREQUISITE},
    {RCODE_NXRRSET, WITH_PREREQUISITES, OUTCOME_PREREQUISITE},
    {RCODE_YXDOMAIN, 1u << KIND_PLAIN, OUTCOME_REFUSED},
    {RCODE_FORMERR, ALL_KINDS, OUTCOME_REFUSED},
    {RCODE_NOTIMP, ALL_KINDS, OUTCOME_REFUSED},
    {RCODE_REFUSED, ALL_KINDS, OUTCOME_REFUSED},
    {RCODE_NOTAUTH, ALL_KINDS, OUTCOME_REFUSED},
    {RCODE_NOTZONE, ALL_KINDS, OUTCOME_REFUSED},
    {RCODE_SERVFAIL, ALL_KINDS, OUTCOME_FAILED},
    {11, ALL_KINDS, OUTCOME_FAILED},
};

static void
test_rcodes_are_classified(void **state)
{
	size_t i;
	unsigned kind;

	(void)state;
	for (i = 0; i < NELEM(classes); i++) {
		for (kind = 0; ALL_KINDS >> kind != 0; kind++) {
			if ((classes[i].kinds >> kind & 1) != 0)
				assert_int_equal(
				    aggregate_classify(classes[i].rcode,
					(enum update_kind)kind),
				    classes[i].class);
		}
	}
}

/*
 * The confirming RCODEs for each kind of update, highest precedence first.
 * Within a rank, the first target in the configuration wins.
 */
static const struct {
	enum update_kind kind;
	const char *order; /* RCODEs, "/" between ranks */
} orders[] = {
    {KIND_PLAIN, "0"},
    {KIND_ADD, "6/378/0"},
    {KIND_REPLACE, "8/3/67/0"},
    {KIND_REMOVE_ADDRESS, "0/8/367"},
    {KIND_REMOVE_NAME, "0/7/8/36"},
    {KIND_OTHER, "3678/0"},
};

static void
test_highest_ranked_rcode_wins(void **state)
{
	struct outcome o[CONF_TARGETS_MAX] = {{0}};
	const char *a, *b;
	size_t i, rank_a, rank_b;

	(void)state;
	for (i = 0; i < NELEM(orders); i++) {
		const char *order = orders[i].order;

		for (a = order, rank_a = 0; *a != '\0'; a++) {
			rank_a += *a == '/';
			for (b = order, rank_b = 0; *b != '\0'; b++) {
				rank_b += *b == '/';
				if (*a == '/' || *b == '/')
					continue;
				o[1].rcode = (uint8_t)(*a - '0');
				o[31].rcode = (uint8_t)(*b - '0');
				assert_int_equal(aggregate_rcode(orders[i].kind,
						     o, 0x80000002),
				    (rank_a <= rank_b ? *a : *b) - '0');
			}
		}
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_rcodes_are_classified),
	    cmocka_unit_test(test_highest_ranked_rcode_wins),
	};

	return cmocka_run_group_tests_name("aggregate", tests, NULL, NULL);
}
