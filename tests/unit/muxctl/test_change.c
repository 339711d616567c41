/* SPDX-License-Identifier: ISC */
/* Applies the updates of "ddns-muxctl record" to a model of RFC 2136, and
 * compares the result with the plan, from which the command prints its lines.
 */
#include "muxctl/model/change.h"

#include "check.h"

#define ROUNDS 20000
#define COPIES 2
#define VALUES 3

enum { A, PTR, NS, CNAME, TXT, DHCID, KINDS };

static const uint16_t types[KINDS] = {
    TYPE_A, TYPE_PTR, TYPE_NS, TYPE_CNAME, TYPE_TXT, TYPE_DHCID};
/* Each is well-formed as an address, a name, a string and a DHCID. */
static const uint8_t values[VALUES][5] = {"\2ab", "\2cd", "\2ef"};

/* One server's records of the name. */
struct copy {
	bool has[KINDS][VALUES];
	uint32_t ttls[KINDS];
};

static uint32_t seed = 1;
static struct change change;
static struct node node;

static unsigned
pick(unsigned count)
{
	seed = seed * 1664525 + 1013904223;
	return (seed >> 16) % count;
}

static struct rr
make_rr(size_t kind, size_t value, uint32_t ttl)
{
	struct rr rr = {.owner = change.rr.owner,
	    .type = types[kind],
	    .class = CLASS_IN,
	    .ttl = ttl};

	/* A TXT record has no root label after its string. */
	rd_init(&rr.rdata, values[value], kind == TXT ? 3 : 4);
	return rr;
}

static size_t
count(const struct copy *copy, size_t kind)
{
	size_t value, sum = 0;

	for (value = 0; value < VALUES; value++)
		sum += copy->has[kind][value];
	return sum;
}

static size_t
count_others(const struct copy *copy)
{
	return count(copy, A) + count(copy, PTR) + count(copy, NS) +
	       count(copy, TXT) + count(copy, DHCID);
}

static struct copy
make_copy(bool is_apex)
{
	struct copy copy = {.ttls = {0}};
	size_t kind, value;

	for (kind = 0; kind < KINDS; kind++) {
		copy.ttls[kind] = 1 + pick(2);
		for (value = 0; kind != CNAME && value < VALUES; value++)
			copy.has[kind][value] = pick(5) == 0;
	}
	copy.has[NS][pick(VALUES)] |= is_apex;
	copy.has[CNAME][pick(VALUES)] =
	    count_others(&copy) == 0 && pick(2) == 0;
	return copy;
}

/* Returns the index of RDATA in values. A repeated name is compressed. */
static size_t
read_value(size_t kind, struct rd rdata)
{
	struct name name = {.len = 0};

	if (kind == PTR) {
		name_read(&rdata, &name);
		rd_init(&rdata, name.data, name.len);
	}
	return (rd_u16(&rdata) & 0xff) / 2 - 'a' / 2;
}

/* Applies one record of the update section (RFC 2136 3.4.2). */
static void
apply(struct copy *copy, size_t kind, const struct rr *rr, bool is_apex)
{
	bool is_apex_ns = is_apex && kind == NS;
	size_t value = read_value(kind, rr->rdata);

	if (rr->class == CLASS_ANY) {
		if (!is_apex_ns)
			memset(copy->has[kind], 0, sizeof(copy->has[kind]));
	} else if (rr->class == CLASS_NONE) {
		if (!is_apex_ns || count(copy, NS) > 1)
			copy->has[kind][value] = false;
	} else if ((kind == CNAME ? count_others(copy) : count(copy, CNAME)) ==
		   0) {
		if (kind == CNAME)
			memset(copy->has[kind], 0, sizeof(copy->has[kind]));
		copy->has[kind][value] = true;
		copy->ttls[kind] = rr->ttl;
	}
}

static void
apply_update(struct copy *copy, const uint8_t *wire, const struct msg *msg,
    bool is_apex)
{
	struct rd reader;
	struct rr rr;
	size_t kind;

	rd_init(&reader, wire, msg->additional_start);
	for (reader.pos = msg->update_start; !rd_at_end(&reader);) {
		rr_read(&reader, &rr);
		for (kind = 0; kind < KINDS; kind++) {
			if (rr.type == types[kind] || rr.type == TYPE_ANY)
				apply(copy, kind, &rr, is_apex);
		}
	}
}

/* Adds a copy's records to the node. Returns how many of them the plan has. */
static size_t
add_copy(const struct copy *copy, size_t target)
{
	size_t kind, value, nwanted = 0;

	for (kind = 0; kind < KINDS; kind++) {
		for (value = 0; value < VALUES; value++) {
			struct rr rr = make_rr(kind, value, copy->ttls[kind]);
			struct node_record *record;

			if (!copy->has[kind][value])
				continue;
			record = node_add(&node, &rr);
			assert_non_null(record);
			targets_add(&record->targets, target);
			nwanted += targets_contain(record->wanted, target);
		}
	}
	return nwanted;
}

static void
check_copy(const struct copy *copy, size_t target)
{
	size_t expected = 0, found = count_others(copy) + count(copy, CNAME);
	const struct node_record *record;

	NODE_FOREACH (record, &node)
		expected += targets_contain(record->wanted, target);
	assert_int_equal(found, expected);
	assert_int_equal(add_copy(copy, target), expected);
}

/* Checks that equal copies keep no record of a lease whose DHCID is gone. */
static void
check_lease(const struct copy *before, const struct copy *after)
{
	bool is_client = false;
	size_t value;

	for (value = 0; value < VALUES; value++)
		is_client |=
		    before->has[DHCID][value] && after->has[DHCID][value];
	if (count(before, DHCID) > 0 && !is_client)
		assert_int_equal(count(after, A) + count(after, PTR),
		    change_makes_static(&change));
	else if (change.rr.type != TYPE_PTR && change.rr.type != TYPE_ANY)
		assert_int_equal(count(after, PTR), count(before, PTR));
}

static void
make_change(bool is_apex)
{
	assert_true(name_from_text("example.org", &change.zone));
	assert_true(name_from_text(is_apex ? "example.org" : "x.example.org",
	    &change.rr.owner));
	change.rr = make_rr(pick(KINDS), pick(VALUES), 1 + pick(2));
	change.verb = (enum change_verb)pick(CHANGE_DELETE + 1);
	change.has_ttl = pick(2) == 0;
	change.has_data = change.verb != CHANGE_DELETE || pick(2) == 0;
	if (!change.has_data && pick(2) == 0)
		change.rr.type = TYPE_ANY;
}

/* Returns whether the change was allowed. */
static bool
run_round(void)
{
	static uint8_t wire[DNS_MSG_MAX];
	bool is_apex = pick(4) == 0, is_guarded;
	struct copy copies[COPIES];
	struct builder builder;
	struct name canonical;
	struct msg msg;
	size_t t;

	make_change(is_apex);
	node_clear(&node);
	node.copies = targets_below(COPIES);
	for (t = 0; t < COPIES; t++) {
		copies[t] =
		    t > 0 && pick(2) == 0 ? copies[0] : make_copy(is_apex);
		(void)add_copy(&copies[t], t);
	}
	is_guarded = node_is_uniform(&node, node.copies);
	change_choose_ttl(&change, &node, 0);
	assert_true(change_plan(&change, &node));
	if (change_check(&change) != NULL ||
	    change_find_alias(&change, &node, &canonical) ||
	    change_check_plan(&change, &node) != NULL)
		return false;
	builder_init(&builder, wire, OPCODE_UPDATE, &change.zone, TYPE_SOA);
	change_add_updates(&change, &node, is_guarded, &builder);
	assert_int_not_equal(builder_end(&builder, &msg), 0);
	for (t = 0; t < COPIES; t++) {
		struct copy before = copies[t];

		apply_update(&copies[t], wire, &msg, is_apex);
		check_copy(&copies[t], t);
		if (is_guarded)
			check_lease(&before, &copies[t]);
	}
	return true;
}

static void
test_update_does_exactly_what_is_planned(void **state)
{
	size_t round, nallowed = 0;

	(void)state;
	for (round = 0; round < ROUNDS; round++)
		nallowed += run_round();
	node_clear(&node);
	assert_in_range(nallowed, ROUNDS / 2, ROUNDS - 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_update_does_exactly_what_is_planned),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
