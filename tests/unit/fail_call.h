/* SPDX-License-Identifier: ISC */
/* Makes one call fail in a source file that the test includes after this
 * header. Covers calloc(); a test can wrap other functions in the same way. */
#ifndef UNIT_FAIL_CALL_H
#define UNIT_FAIL_CALL_H

#include <stdbool.h>
#include <stdlib.h>

/* Counts down to the call that fails. 0: no further call fails. */
static unsigned failing_call;

/* Counts a call, and returns whether it must fail. */
static bool
call_fails(void)
{
	return failing_call > 0 && --failing_call == 0;
}

#define calloc(count, size) (call_fails() ? NULL : calloc(count, size))

#endif
