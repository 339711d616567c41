/* SPDX-License-Identifier: ISC */
/* Which writes form a group, and its message. */
#include "lib/forward/group.h"

#include "group_build.h"

static const struct group_limit no_limit = {
    .max = {{UINT_MAX, UINT_MAX, UINT_MAX, UINT_MAX}}};
static struct group group;

static void
test_compatible_writes(void **state)
{
	static const struct marker next = {7, 40, 30, 0, false}, absent;
	static const struct conf_client key;
	static const struct {
		const char *name, *zone;
		const struct marker *marker;
		const struct conf_client *key;
		const char *records;
		bool is_compatible;
	} rows[] = {
	    {"same guard", "example.test", &first_marker, NULL, "?b +b", true},
	    {"upper case", "EXAMPLE.test", &first_marker, NULL, "+b", true},
	    {"another zone", "elpmaxe.test", &first_marker, NULL, "+b", false},
	    {"another marker", "example.test", &next, NULL, "+b", false},
	    {"no marker", "example.test", &absent, NULL, "+b", false},
	    {"another key", "example.test", &first_marker, &key, "+b", false},
	    {"no update", "example.test", &first_marker, NULL, "?b", false},
	};
	const struct request *first = write_of("+a");
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct request *second =
		    write_in(rows[i].zone, rows[i].marker, rows[i].records);

		second->client = rows[i].key;
		check_row_int(rows[i].name, group_is_compatible(first, second),
		    rows[i].is_compatible);
		check_row_int(rows[i].name, group_is_compatible(second, first),
		    rows[i].is_compatible);
	}
}

static struct request
query_of(const char *name, uint16_t type, uint8_t buf[DNS_MSG_MAX])
{
	struct name owner = name_of(name);
	struct builder builder;
	struct request query;

	builder_init(&builder, buf, OPCODE_QUERY, &owner, type);
	assert_true(metadata_end_request(&builder, &query));
	query.is_groupable = true;
	return query;
}

static void
test_only_equal_queries_are_compatible(void **state)
{
	static uint8_t buf[DNS_MSG_MAX], other_buf[DNS_MSG_MAX];
	static const struct conf_client key;
	struct request query = query_of("example.test", TYPE_SOA, buf), other;

	(void)state;
	other = query_of("example.test", TYPE_SOA, other_buf);
	other.client = &key;
	assert_true(group_is_compatible(&query, &other));
	other = query_of("example.test", TYPE_TXT, other_buf);
	assert_false(group_is_compatible(&query, &other));
	other = query_of("elpmaxe.test", TYPE_SOA, other_buf);
	assert_false(group_is_compatible(&query, &other));
	assert_false(group_is_compatible(&query, write_of("+a")));
}

static void
test_members_are_independent(void **state)
{
	static const struct {
		const char *name, *first, *second;
		bool is_grouped;
	} rows[] = {
	    {"siblings", "?a.x +a.x", "?b.x +b.x", true},
	    {"suffix of a label", "+a", "+ba", true},
	    {"related within a member", "+a +x.a", "+b +x.b", true},
	    {"same name", "?a +a", "?A +A", false},
	    {"below", "+a", "+x.a", false},
	    {"above", "+x.a", "+a", false},
	    {"apex", "+a", "+", false},
	    {"earlier prerequisite", "?b +a", "+b", false},
	    {"later prerequisite", "+a", "?a +b", false},
	    {"last record", "+a +c", "+b +c", false},
	    {"MX", ">a", "+b", false},
	};
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		bool is_grouped;

		group_init(&group, &no_limit);
		is_grouped = group_add(&group, write_of(rows[i].first)) &&
			     group_add(&group, write_of(rows[i].second));
		check_row_int(rows[i].name, is_grouped, rows[i].is_grouped);
	}
}

static void
test_message_has_the_marker_guard_once(void **state)
{
	const struct request *expected = write_of("?a ?C +a =b +b !C"), *built;

	(void)state;
	group_init(&group, &no_limit);
	assert_true(group_add(&group, write_of("?a +a")));
	assert_true(group_add(&group, write_of("=b +b")));
	assert_true(group_add(&group, write_of("?C !C")));
	built = group_build(&group);
	assert_non_null(built);
	check_row_octets("group", built->data, built->len, expected->data,
	    expected->len);
}

static size_t
count_members(const struct group_limit *limit, char operation)
{
	group_init(&group, limit);
	while (group_add(&group, unique_write(operation)))
		continue;
	return group.nmembers;
}

static void
test_each_operation_has_its_limit(void **state)
{
	const struct group_limit limit = {.max = {{[OPERATION_ADD] = 5,
					      [OPERATION_DELETE_RRSET] = 4,
					      [OPERATION_DELETE_NAME] = 3,
					      [OPERATION_DELETE_RR] = 2}}};

	(void)state;
	assert_int_equal(count_members(&limit, '+'), 5);
	assert_int_equal(count_members(&limit, '='), 4);
	assert_int_equal(count_members(&limit, '!'), 3);
	assert_int_equal(count_members(&limit, '-'), 2);
	assert_int_equal(count_members(&no_limit, '!'), 16);
}

static void
test_records_are_bounded(void **state)
{
	char text[GROUP_RECORDS_MAX * sizeof("+a")] = "";
	size_t i;

	(void)state;
	for (i = 0; i < GROUP_RECORDS_MAX - 2; i++)
		memcpy(text + strlen(text), "+a ", sizeof("+a "));
	group_init(&group, &no_limit);
	assert_true(group_add(&group, write_of(text)));
	assert_false(group_add(&group, write_of("+b +c +d")));
	assert_true(group_add(&group, write_of("+b")));
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_compatible_writes),
	    cmocka_unit_test(test_only_equal_queries_are_compatible),
	    cmocka_unit_test(test_members_are_independent),
	    cmocka_unit_test(test_message_has_the_marker_guard_once),
	    cmocka_unit_test(test_each_operation_has_its_limit),
	    cmocka_unit_test(test_records_are_bounded),
	};

	return cmocka_run_group_tests_name("group", tests, NULL, NULL);
}
