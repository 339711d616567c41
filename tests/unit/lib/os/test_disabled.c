/* SPDX-License-Identifier: ISC */
/* Loading the list of disabled targets. */
#include "lib/os/disabled.h"

#include <sys/stat.h>

#include <unistd.h>

#include "conf_build.h"
#include "check.h"

/* What is at the path of the list. */
enum list_kind { NO_STATE_DIR, NO_FILE, DIRECTORY, REGULAR_FILE };

/* The only target is ns1. */
static const struct row {
	const char *name;
	enum list_kind kind;
	const char *text;
	bool is_disabled, is_stale;
} rows[] = {
    {"no state_dir", .kind = NO_STATE_DIR},
    {"no file", .kind = NO_FILE},
    {"read error", .kind = DIRECTORY},
    {"empty", REGULAR_FILE, .text = ""},
    {"a target", REGULAR_FILE, "ns1\n", .is_disabled = true},
    {"an unknown name", REGULAR_FILE, "ns2\n", .is_stale = true},
    {"both", REGULAR_FILE, "ns2\nns1\n", .is_disabled = true, .is_stale = true},
};

static void
create_list(const char *path, const struct row *row)
{
	FILE *file;

	if (row->kind == DIRECTORY)
		assert_int_equal(mkdir(path, S_IRWXU), 0);
	if (row->kind != REGULAR_FILE)
		return;
	file = fopen(path, "w");
	assert_non_null(file);
	fputs(row->text, file);
	assert_int_equal(fclose(file), 0);
}

static uint32_t
load(const struct row *row, bool *is_stale)
{
	char directory[] = "/tmp/ddns-mux-disabled.XXXXXX", none[] = "";
	char path[PATH_MAX];
	struct conf conf;
	uint32_t disabled;

	assert_non_null(mkdtemp(directory));
	snprintf(path, sizeof(path), "%s/disabled", directory);
	create_list(path, row);
	conf_build(&conf, 1, NULL, 0);
	strlcpy(conf.targets[0].name, "ns1", sizeof(conf.targets[0].name));
	conf.state_dir = row->kind == NO_STATE_DIR ? none : directory;
	disabled = disabled_load(&conf, is_stale);
	(void)remove(path);
	assert_int_equal(rmdir(directory), 0);
	return disabled;
}

static void
test_load_always_sets_both_results(void **state)
{
	const struct row *row;

	(void)state;
	for (row = rows; row < rows + NELEM(rows); row++) {
		bool is_stale = !row->is_stale;

		check_row_int(row->name, load(row, &is_stale),
		    row->is_disabled ? targets_only(0) : 0);
		check_row_int(row->name, is_stale, row->is_stale);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_load_always_sets_both_results),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
