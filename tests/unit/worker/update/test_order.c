/* SPDX-License-Identifier: ISC */
/* The queues of updates per name. */
#include "worker/update/order.h"

#include "check.h"
#include "sync_build.h"
#include "worker/update/updater.h"

static struct order_entry entries[2 * ORDER_BUCKETS];
static struct update updates[3];
static struct order order;

static void
begin(size_t capacity)
{
	order = (struct order){.entries = entries, .capacity = capacity};
	memset(updates, 0, sizeof(updates));
}

static struct order_entry *
enqueue(size_t update, const char *text)
{
	struct name name = name_of(text);

	return order_enqueue(&order, &updates[update], &name,
	    &updates[update].names);
}

static void
test_fifo_per_name(void **state)
{
	struct order_entry *first, *second, *third;

	(void)state;
	begin(4);
	first = enqueue(0, "a");
	second = enqueue(1, "A");
	assert_null(order_previous(enqueue(1, "b")));
	assert_ptr_equal(enqueue(1, "a"), second);
	third = enqueue(2, "a");
	assert_null(order_previous(first));
	assert_ptr_equal(order_previous(second), first);
	assert_ptr_equal(order_previous(third), second);

	order_dequeue(&order, updates[1].names);
	assert_ptr_equal(order_previous(third), first);
	order_dequeue(&order, updates[0].names);
	assert_null(order_previous(third));
}

/* There are more names than buckets, and none waits for another. */
static void
test_full_table_is_reused(void **state)
{
	unsigned update, i;
	char text[16];

	(void)state;
	begin(NELEM(entries));
	for (update = 0; update < 2; update++) {
		for (i = 0; i < NELEM(entries); i++) {
			snprintf(text, sizeof(text), "%u", i);
			assert_null(order_previous(enqueue(update, text)));
		}
		assert_null(enqueue(update, "more"));
		order_dequeue(&order, updates[update].names);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_fifo_per_name),
	    cmocka_unit_test(test_full_table_is_reused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
