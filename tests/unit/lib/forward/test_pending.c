/* SPDX-License-Identifier: ISC */
/*
 * Tests the table of pending requests by applying random operations to it and
 * to a simple model.
 */
#include "lib/forward/pending.h"

#include "check.h"

#define MAX 24
/* Few IDs in few buckets, to force collisions. */
#define NBUCKETS 8
#define IDS_PER_BUCKET 8
#define STEPS 100000

struct model {
	enum pending_state state;
	uint16_t id;
	long order; /* position in its state's list */
};

static struct pending_table table;
static struct pending entries[MAX];
static struct model model[MAX];
static unsigned long long seed = 1;

static unsigned
random_below(unsigned limit)
{
	seed = seed * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)(seed >> 33) % limit;
}

static struct pending *
first(enum pending_state state)
{
	struct pending *found = NULL;
	size_t i;

	for (i = 0; i < MAX; i++) {
		if (model[i].state == state &&
		    (found == NULL ||
			model[i].order < model[found - entries].order))
			found = &entries[i];
	}
	return found;
}

static bool
is_id_in_use(uint16_t id)
{
	size_t i;

	for (i = 0; i < MAX; i++) {
		if ((model[i].state == PENDING_SENT ||
			model[i].state == PENDING_OVERDUE) &&
		    model[i].id == id)
			return true;
	}
	return false;
}

static void
move(struct pending *p, enum pending_state state, long order)
{
	model[p - entries].state = state;
	model[p - entries].order = order;
}

static void
add(long step)
{
	bool has_space = first(PENDING_UNUSED) != NULL;
	struct pending *p = pending_add(&table);

	assert_int_equal(p != NULL, has_space);
	if (p != NULL)
		move(p, PENDING_WAITING, step);
}

static void
send_first(long step)
{
	struct pending *p = first(PENDING_WAITING);
	unsigned bucket = random_below(NBUCKETS);
	uint16_t id =
	    (uint16_t)(bucket + random_below(IDS_PER_BUCKET) * PENDING_BUCKETS);

	assert_ptr_equal(TAILQ_FIRST(&table.list[PENDING_WAITING]), p);
	if (p == NULL)
		return;
	p->proto = random_below(2) == 0 ? PROTO_UDP : PROTO_TCP;
	assert_int_equal(pending_mark_sent(&table, p, id), !is_id_in_use(id));
	if (is_id_in_use(id))
		return;
	model[p - entries].id = id;
	move(p, PENDING_SENT, step);
	assert_ptr_equal(pending_find(&table, p->proto, id), p);
	assert_null(pending_find(&table, (enum proto) !p->proto, id));
}

static void
finish_random(long step)
{
	struct pending *p = &entries[random_below(MAX)];
	enum pending_state state = model[p - entries].state;

	if (state == PENDING_UNUSED)
		return;
	if (state == PENDING_SENT && random_below(3) == 0) {
		pending_mark_overdue(&table, p);
		move(p, PENDING_OVERDUE, step);
	} else if (state != PENDING_WAITING && random_below(3) == 0) {
		pending_requeue(&table, p);
		move(p, PENDING_WAITING, -step);
	} else {
		pending_remove(&table, p);
		move(p, PENDING_UNUSED, 0);
	}
}

static void
test_random_operations_match_model(void **state)
{
	size_t in_use, i;
	long step;

	(void)state;
	pending_init(&table, entries, MAX);
	for (step = 1; step < STEPS; step++) {
		if (random_below(2) == 0)
			add(step);
		else if (random_below(2) == 0)
			send_first(step);
		else
			finish_random(step);
		assert_ptr_equal(pending_oldest_sent(&table),
		    first(PENDING_OVERDUE) != NULL ? first(PENDING_OVERDUE)
						   : first(PENDING_SENT));
		for (in_use = 0, i = PENDING_WAITING; i < PENDING_STATES; i++)
			in_use += table.count[i];
		assert_int_equal(in_use + table.count[PENDING_UNUSED], MAX);
	}
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_random_operations_match_model),
	};

	return cmocka_run_group_tests_name("pending", tests, NULL, NULL);
}
