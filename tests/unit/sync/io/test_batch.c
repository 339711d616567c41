/* SPDX-License-Identifier: ISC */
/* The batch sizes that a repair settles on, with simulated servers. */
#include "sync/io/batch.h"

#include "check.h"

/* The server is fast for one phase, and has the costs of its row for two. The
 * sizes of the last phase are checked. */
#define PHASE_BATCHES 20
#define FAST_US 1000

static const struct {
	const char *name;
	unsigned fixed_us, name_us;
	size_t smallest, largest;
} rows[] = {
    {"fast", 1000, 10, 256, 512},
    {"slow commit", 90000, 10, 256, 512},
    {"1 ms per name", 1000, 1000, 16, 64},
    {"distant, 1 ms per name", 300000, 1000, 16, 64},
    {"30 ms per name", 1000, 30000, 1, 2},
};

static void
test_size_follows_the_cost_of_the_names(void **state)
{
	size_t row, i;

	(void)state;
	for (row = 0; row < NELEM(rows); row++) {
		size_t smallest = SIZE_MAX, largest = 0;
		struct batch b;

		batch_init(&b);
		for (i = 0; i < PHASE_BATCHES; i++)
			batch_add_sample(&b, FAST_US);
		for (i = 0; i < 2 * PHASE_BATCHES; i++) {
			batch_add_sample(&b,
			    rows[row].fixed_us + b.size * rows[row].name_us);
			if (i >= PHASE_BATCHES && b.size < smallest)
				smallest = b.size;
			if (i >= PHASE_BATCHES && b.size > largest)
				largest = b.size;
		}
		check_row(rows[row].name, smallest == rows[row].smallest);
		check_row(rows[row].name, largest == rows[row].largest);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_size_follows_the_cost_of_the_names),
	};

	return cmocka_run_group_tests_name("batch", tests, NULL, NULL);
}
