/* SPDX-License-Identifier: ISC */
/* Which responses the sync thread believes. */
#include "sync/io/session.h"

#include "hex.h"

static void
test_only_refusals_may_be_unsigned(void **state)
{
	static const struct {
		const char *name;
		enum forward_status kind;
		enum target_counter cause;
		unsigned rcode;
		bool is_accepted;
	} rows[] = {
	    {"verified", FORWARD_VALID, 0, RCODE_NOERROR, true},
	    {"unsigned REFUSED", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_REFUSED,
		true},
	    {"unsigned NOTAUTH", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_NOTAUTH,
		true},
	    {"unsigned NOERROR", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_NOERROR,
		false},
	    {"unsigned NXRRSET", FORWARD_IGNORED, TSTAT_UNSIGNED, RCODE_NXRRSET,
		false},
	    {"forged REFUSED", FORWARD_IGNORED, TSTAT_WRONG_MAC, RCODE_REFUSED,
		false},
	    {"clock skew", FORWARD_FAILED, TSTAT_BADTIME, RCODE_NOTAUTH, false},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct forward_response response = {.kind = rows[i].kind,
		    .cause = rows[i].cause,
		    .rcode = rows[i].rcode};

		check_row_int(rows[i].name, session_accepts_response(&response),
		    rows[i].is_accepted);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_only_refusals_may_be_unsigned),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
