/* SPDX-License-Identifier: ISC */
/*
 * Configuration tests. Each tests/data/conf/NAME.conf must produce exactly the
 * diagnostics in NAME.err (none if absent) and print as NAME.ok (fail to load
 * if absent). @DIR@ stands for the test's directory. 01-minimal.ok shows the
 * defaults; the other files omit its lines, except the names of keys and
 * targets.
 */
#include <sys/stat.h>

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/conf/conf_internal.h"

#define KEY "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
#define MASKED "c2VjcmV0IG5vdCBzaG93bg=="
#define CASES_MAX 200
#define DEFAULTS_CASE "01-minimal"

/* The current test's temporary directory. */
static char dir[PATH_MAX / 2];

static char *
read_file(const char *path)
{
	FILE *in = fopen(path, "r"), *out;
	char *text = NULL;
	size_t len;
	int c;

	if (in == NULL)
		return NULL;
	out = open_memstream(&text, &len);
	assert_non_null(out);
	while ((c = fgetc(in)) != EOF)
		fputc(c, out);
	fclose(in);
	fclose(out);
	return text;
}

static void
copy_file(const char *from, const char *to)
{
	FILE *in = fopen(from, "r"), *out = fopen(to, "w");
	int c;

	assert_non_null(in);
	assert_non_null(out);
	while ((c = fgetc(in)) != EOF)
		fputc(c, out);
	fclose(in);
	fclose(out);
	assert_int_equal(chmod(to, 0600), 0);
}

static const char *
in_dir(const char *name)
{
	static char path[4][PATH_MAX];
	static unsigned next;
	char *p = path[next++ % 4];

	snprintf(p, PATH_MAX, "%s/%s", dir, name);
	return p;
}

static void
write_file(const char *name, mode_t mode, const char *text)
{
	FILE *out;

	/* An existing file may be read-only. */
	unlink(in_dir(name));
	out = fopen(in_dir(name), "w");
	assert_non_null(out);
	fputs(text, out);
	fclose(out);
	assert_int_equal(chmod(in_dir(name), mode), 0);
}

static void
each_file(const char *path, void (*act)(const char *path, const char *name))
{
	DIR *d = opendir(path);
	struct dirent *e;

	assert_non_null(d);
	while ((e = readdir(d)) != NULL) {
		if (e->d_name[0] != '.')
			act(path, e->d_name);
	}
	closedir(d);
}

static void
copy_in(const char *path, const char *name)
{
	char from[PATH_MAX];

	snprintf(from, sizeof(from), "%s/%s", path, name);
	copy_file(from, in_dir(name));
}

static void
remove_entry(const char *path, const char *name)
{
	(void)path;
	if (unlink(in_dir(name)) == -1)
		rmdir(in_dir(name));
}

static int
make_dir(void **state)
{
	const char *tmp = getenv("TMPDIR");
	char template[PATH_MAX / 4], *real;

	(void)state;
	snprintf(template, sizeof(template), "%s/ddns-mux-conf.XXXXXX",
	    tmp != NULL ? tmp : "/tmp");
	assert_non_null(mkdtemp(template));
	real = realpath(template, NULL);
	assert_non_null(real);
	assert_true(strlen(real) < sizeof(dir));
	strcpy(dir, real);
	free(real);
	return 0;
}

static int
make_fixture_dir(void **state)
{
	make_dir(state);
	each_file(TEST_DIR "/data/conf", copy_in);
	return 0;
}

static int
remove_dir(void **state)
{
	(void)state;
	each_file(dir, remove_entry);
	return rmdir(dir);
}

static void
print_diagnostic(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	const char *slash = strrchr(file, '/');
	FILE *out = arg;

	assert_null(strchr(message, '\n'));
	fputs(slash != NULL ? slash + 1 : file, out);
	if (line != 0)
		fprintf(out, ":%u", line);
	fprintf(out, ": %s%s\n", severity == CONF_WARNING ? "warning: " : "",
	    message);
}

/* Loads a file, or returns NULL. The caller frees *diagnostics. */
static struct conf *
load(const char *path, char **diagnostics)
{
	struct conf_sink sink = {print_diagnostic, NULL};
	struct conf *conf = conf_new();
	bool is_valid;
	size_t len;

	assert_non_null(conf);
	sink.arg = open_memstream(diagnostics, &len);
	assert_non_null(sink.arg);
	is_valid = conf_load(conf, path, &sink);
	fclose(sink.arg);
	if (is_valid)
		return conf;
	assert_int_not_equal(len, 0);
	conf_free(conf);
	return NULL;
}

static char *
print(const struct conf *conf)
{
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	assert_non_null(out);
	conf_print(conf, out);
	fclose(out);
	return text;
}

/* Replaces all occurrences of what. Frees text; the caller frees the result. */
static char *
replace(char *text, const char *what, const char *by)
{
	const char *at = text, *found;
	char *replaced = NULL;
	size_t len;
	FILE *out = open_memstream(&replaced, &len);

	assert_non_null(out);
	while ((found = strstr(at, what)) != NULL) {
		fprintf(out, "%.*s%s", (int)(found - at), at, by);
		at = found + strlen(what);
	}
	fputs(at, out);
	fclose(out);
	free(text);
	return replaced;
}

/* Returns true if line, which ends in a newline, is a whole line of text. */
static bool
has_line(const char *text, const char *line)
{
	for (; *text != '\0'; text = strchr(text, '\n') + 1) {
		if (strncmp(text, line, strlen(line)) == 0)
			return true;
	}
	return false;
}

/* Removes the lines that .ok files omit. Frees text, like replace(). */
static char *
omit_defaults(char *text)
{
	char *defaults = read_file(TEST_DIR "/data/conf/" DEFAULTS_CASE ".ok");
	char *kept = NULL, *line = NULL;
	size_t len, size = 0;
	FILE *in = fmemopen(text, strlen(text), "r");
	FILE *out = open_memstream(&kept, &len);

	assert_true(defaults != NULL && in != NULL && out != NULL);
	while (getline(&line, &size, in) != -1) {
		bool is_name = strstr(line, "\t\tname = ") == line;
		bool is_separator = strcmp(line, "\t},\n") == 0;

		if (is_name || !(is_separator || has_line(defaults, line)))
			fputs(line, out);
	}
	fclose(in);
	fclose(out);
	free(line);
	free(defaults);
	free(text);
	return kept;
}

static void
assert_golden(const char *name, const char *suffix, const char *text)
{
	char path[PATH_MAX], *expected;

	snprintf(path, sizeof(path), "%s/data/conf/%.*s.%s", TEST_DIR,
	    (int)strlen(name) - (int)strlen(".conf"), name, suffix);
	expected = read_file(path);
	assert_string_equal(text, expected != NULL ? expected : "");
	free(expected);
}

/* Asserts that printed output loads, even if world-readable, unchanged. */
static void
assert_round_trip(const char *text)
{
	char *diagnostics, *reprinted;
	struct conf *conf;

	write_file("printed.conf", 0644, text);
	conf = load(in_dir("printed.conf"), &diagnostics);
	if (conf == NULL)
		print_message("%s", diagnostics);
	assert_non_null(conf);
	assert_int_equal(conf->is_masked, strstr(text, "\tkey = ") != NULL);
	reprinted = print(conf);
	assert_string_equal(reprinted, text);
	free(reprinted);
	free(diagnostics);
	conf_free(conf);
}

static void
matches_golden_files(void **state)
{
	const char *name = *state;
	char *diagnostics, *text = NULL;
	struct conf *conf = load(in_dir(name), &diagnostics);

	assert_golden(name, "err", diagnostics);
	if (conf != NULL) {
		text = print(conf);
		assert_round_trip(text);
		text = replace(text, dir, "@DIR@");
		/* Normalise defaults that depend on configure. */
		text = replace(text, CONF_CONTROL_SOCKET_DEFAULT,
		    "/run/ddns-mux/control.sock");
		text = replace(text, STATE_DIR, "/var/lib/ddns-mux");
		text = replace(text, "user = \"" CONF_USER_DEFAULT "\"",
		    "user = \"_ddns-mux\"");
		if (strcmp(name, DEFAULTS_CASE ".conf") != 0)
			text = omit_defaults(text);
	}
	assert_golden(name, "ok", text != NULL ? text : "");
	free(text);
	free(diagnostics);
	conf_free(conf);
}

/* Loads a file from the temporary directory and checks its diagnostics. */
static struct conf *
load_expecting(const char *name, const char *expected)
{
	char *diagnostics;
	struct conf *conf = load(in_dir(name), &diagnostics);

	assert_string_equal(diagnostics, expected);
	free(diagnostics);
	return conf;
}

#define LISTEN "listen_udp = \"127.0.0.1:5353\";\n"
#define CLIENT(key) "incoming_tsig = { name = \"kea.\"; " key "; };\n"
#define TARGET(key) \
	"targets = { name = \"a\"; address = \"192.0.2.1\";\n" \
	" tsig = { name = \"t.\"; " key "; }; };\n"
#define INLINE "key = \"" KEY "\""
#define MASKED_KEY "key = \"" MASKED "\""
#define IN_FILE "key_file = \"k.key\""
#define ADVICE "run chmod 640\n"
#define READABLE "file contains a secret and is world-readable; " ADVICE
#define ALLOW "allow_world_readable_secrets = true;\n"
#define WRITABLE "file is group- or world-writable; run chmod 640\n"

static void
checks_file_permissions(void **state)
{
	static const struct {
		mode_t mode;
		const char *text;
		const char *expected;
	} rows[] = {
	    {0600, CLIENT(INLINE) TARGET(INLINE), ""},
	    {0640, CLIENT(INLINE) TARGET(INLINE), ""},
	    {0440, CLIENT(INLINE) TARGET(INLINE), ""},
	    {0644, CLIENT(INLINE) TARGET(INLINE), "c:2: " READABLE},
	    {0642, CLIENT(INLINE) TARGET(INLINE), "c:1: " WRITABLE},
	    {0660, CLIENT(INLINE) TARGET(INLINE), "c:1: " WRITABLE},
	    {0644, CLIENT(INLINE) TARGET(INLINE) ALLOW, ""},
	    {0664, CLIENT(INLINE) TARGET(INLINE) ALLOW, "c:1: " WRITABLE},
	    {0644, CLIENT(MASKED_KEY) TARGET(INLINE), "c:4: " READABLE},
	    {0644, CLIENT(MASKED_KEY) TARGET(MASKED_KEY), ""},
	    {0644, CLIENT(IN_FILE) TARGET(IN_FILE), ""},
	    {0664, CLIENT(IN_FILE) TARGET(IN_FILE), "c:1: " WRITABLE},
	    {0646, CLIENT(IN_FILE) TARGET(IN_FILE), "c:1: " WRITABLE},
	};
	char text[1000];
	struct conf *conf;
	size_t i;

	(void)state;
	write_file("k.key", 0640, KEY);
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		snprintf(text, sizeof(text), LISTEN "%s", rows[i].text);
		write_file("c", rows[i].mode, text);
		conf = load_expecting("c", rows[i].expected);
		assert_int_equal(conf == NULL, rows[i].expected[0] != '\0');
		conf_free(conf);
	}
}

static void
checks_include_permissions(void **state)
{
	struct conf *conf;

	(void)state;
	write_file("c", 0600, LISTEN "@include \"i\"\n" TARGET(INLINE));
	write_file("i", 0644, "workers = 3;\n" CLIENT(INLINE));
	assert_null(load_expecting("c", "i:2: " READABLE));
	write_file("i", 0664, "workers = 3;\n" CLIENT(MASKED_KEY));
	assert_null(load_expecting("c", "i:1: " WRITABLE));
	write_file("i", 0640, CLIENT(INLINE));
	conf = load_expecting("c", "");
	assert_non_null(conf);
	conf_free(conf);
}

static void
checks_key_file_permissions(void **state)
{
	static const struct {
		mode_t mode;
		bool is_ok;
	} rows[] = {
	    {0400, true},
	    {0600, true},
	    {0640, true},
	    {0660, false},
	    {0602, false},
	};
	struct conf *conf;
	size_t i;

	(void)state;
	write_file("c", 0644, LISTEN CLIENT(IN_FILE) TARGET(MASKED_KEY));
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		write_file("k.key", rows[i].mode, KEY "\n");
		conf = load_expecting("c",
		    rows[i].is_ok ? ""
				  : "c:2: key_file \"k.key\": permissions "
				    "are too open; run chmod 640\n");
		assert_int_equal(conf != NULL, rows[i].is_ok);
		conf_free(conf);
	}
}

static void
world_readable_key_file_needs_setting(void **state)
{
	struct conf *conf;

	(void)state;
	write_file("k.key", 0444, KEY "\n");
	write_file("c", 0644, LISTEN CLIENT(IN_FILE) TARGET(MASKED_KEY));
	assert_null(load_expecting("c",
	    "c:2: key_file \"k.key\": permissions are too open; " ADVICE));
	write_file("c", 0644, LISTEN CLIENT(IN_FILE) TARGET(MASKED_KEY) ALLOW);
	conf = load_expecting("c", "");
	assert_non_null(conf);
	conf_free(conf);
}

static void
key_file_must_be_regular(void **state)
{
	struct conf *conf;

	(void)state;
	write_file("c", 0644, LISTEN CLIENT(IN_FILE) TARGET(MASKED_KEY));
	assert_int_equal(mkfifo(in_dir("k.key"), 0600), 0);
	assert_null(load_expecting("c",
	    "c:2: key_file \"k.key\": not a regular file\n"));
	assert_int_equal(unlink(in_dir("k.key")), 0);
	assert_int_equal(symlink("l", in_dir("k.key")), 0);
	assert_null(load_expecting("c",
	    "c:2: key_file \"k.key\": No such file or directory\n"));
	write_file("l", 0600, KEY);
	conf = load_expecting("c", "");
	assert_non_null(conf);
	conf_free(conf);
}

static void
conf_file_must_be_regular(void **state)
{
	(void)state;
	assert_null(load_expecting("c", "c: No such file or directory\n"));
	assert_null(load_expecting("/", ": not a regular file\n"));
	assert_int_equal(mkfifo(in_dir("c"), 0600), 0);
	assert_null(load_expecting("c", "c: not a regular file\n"));
}

/* The file name has no directory part; one key_file is absolute. */
static void
resolves_relative_paths(void **state)
{
	char text[PATH_MAX + 1000], *diagnostics, old[PATH_MAX];
	struct conf *conf;

	(void)state;
	snprintf(text, sizeof(text),
	    LISTEN "@include \"i\"\n"
		   "incoming_tsig = { name = \"kea.\"; key_file = \"%s\"; };\n",
	    in_dir("k.key"));
	write_file("c", 0600, text);
	write_file("i", 0600, TARGET(IN_FILE));
	write_file("k.key", 0600, KEY);
	assert_non_null(getcwd(old, sizeof(old)));
	assert_int_equal(chdir(dir), 0);
	conf = load("c", &diagnostics);
	assert_int_equal(chdir(old), 0);
	assert_string_equal(diagnostics, "");
	assert_non_null(conf);
	assert_string_equal(conf->file, in_dir("c"));
	assert_string_equal(conf->targets[0].tsig.key_file, in_dir("k.key"));
	assert_string_equal(conf->clients[0].tsig.key_file, in_dir("k.key"));
	free(diagnostics);
	conf_free(conf);
}

static void
print_diagnostic_with_path(void *arg, enum conf_severity severity,
    const char *file, unsigned line, const char *message)
{
	(void)severity;
	fprintf(arg, "%s:%u %s\n", file, line, message);
}

/* The path in a diagnostic includes the directory of the main file. */
static void
reports_path_of_included_file(void **state)
{
	char *diagnostics, expected[PATH_MAX + 100];
	struct conf_sink sink = {print_diagnostic_with_path, NULL};
	struct conf *conf = conf_new();
	size_t len;

	(void)state;
	write_file("c", 0600,
	    LISTEN "@include \"i\"\n" CLIENT(INLINE) TARGET(INLINE));
	write_file("i", 0600, "\nusr = 1;\n");
	sink.arg = open_memstream(&diagnostics, &len);
	assert_non_null(conf);
	assert_false(conf_load(conf, in_dir("c"), &sink));
	conf_free(conf);
	fclose(sink.arg);
	snprintf(expected, sizeof(expected),
	    "%s:2 unknown setting \"usr\" in the configuration\n", in_dir("i"));
	assert_string_equal(diagnostics, expected);
	free(diagnostics);
}

static void
stores_parsed_values(void **state)
{
	struct conf *conf = load_expecting("02-full.conf", "");
	const struct conf_client *c;
	struct name name;

	(void)state;
	assert_non_null(conf);
	assert_int_equal(conf->nlisten_udp, 2);
	assert_int_equal(conf->nlisten_tcp, 2);
	assert_int_equal(addr_port(&conf->listen_tcp[1]), 5354);
	assert_int_equal(conf->require_confirmation, 1);
	assert_int_equal(conf->unconfirmed, UNCONFIRMED_SERVFAIL);
	assert_false(conf->is_masked);
	assert_int_equal(conf->nclients, 3);
	c = &conf->clients[2];
	assert_true(name_from_text("long-name.example", &name));
	assert_true(name_eq(&c->tsig.name, &name));
	assert_int_equal(c->tsig.mac_min, 64);
	assert_int_equal(c->tsig.secret_len, 64);
	assert_memory_equal(c->tsig.secret, "0123456789abcdef0123", 20);
	assert_int_equal(c->zones.count, 2);
	assert_int_equal(c->sources.count, 2);
	assert_int_equal(conf->clients[0].tsig.mac_min, 20);
	assert_int_equal(conf->ntargets, 3);
	assert_string_equal(conf->targets[1].name, "pdns_2.x");
	assert_int_equal(conf->targets[0].transport, TRANSPORT_TCP);
	assert_int_equal(addr_port(&conf->targets[2].addr), 53);
	conf_free(conf);
}

static void
reads_secret_from_key_clause(void **state)
{
	struct conf *conf = load_expecting("07-key-clause.conf", "");

	(void)state;
	assert_non_null(conf);
	assert_int_equal(conf->clients[0].tsig.secret_len, 32);
	assert_memory_equal(conf->clients[0].tsig.secret,
	    "0123456789abcdef0123456789abcdef", 32);
	assert_int_equal(conf->clients[1].tsig.secret_len, 64);
	assert_string_equal(conf->clients[1].tsig.alg->text, "hmac-sha512");
	conf_free(conf);
}

/* BIND and Kea ignore white space in base64. */
static void
ignores_white_space_in_secrets(void **state)
{
#define HALVES(space) "MDEyMzQ1Njc4OWFiY2RlZj" space "AxMjM0NTY3ODlhYmNkZWY="
	static const struct {
		const char *setting, *file;
	} rows[] = {
	    {"key = \" " HALVES(" ") "\n\"", ""},
	    {IN_FILE, "key kea { secret \"" HALVES(" ") "\"; };"},
	    {IN_FILE, "key kea { secret \"" HALVES("\r\n\t") "\"; };"},
	    {IN_FILE, "# a\rkey:\r - id: kea\r   secret: " HALVES("") "\r"},
	    {IN_FILE, "\n " HALVES("") " \r\n\n"},
	};
	char text[1000];
	struct conf *conf;
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		snprintf(text, sizeof(text), LISTEN CLIENT("%s") TARGET(INLINE),
		    rows[i].setting);
		write_file("c", 0600, text);
		write_file("k.key", 0600, rows[i].file);
		conf = load_expecting("c", "");
		assert_non_null(conf);
		assert_int_equal(conf->clients[0].tsig.secret_len, 32);
		assert_memory_equal(conf->clients[0].tsig.secret,
		    "0123456789abcdef0123456789abcdef", 32);
		conf_free(conf);
	}
}

static void
refuses_huge_file(void **state)
{
	(void)state;
	write_file("c", 0600, "");
	assert_int_equal(truncate(in_dir("c"), ((off_t)64 << 20) + 1), 0);
	assert_null(load_expecting("c", "c: file too large (limit 64 MB)\n"));
}

/* The example has three secrets, each of which must be rejected. */
static void
example_is_valid_except_for_secrets(void **state)
{
	char *diagnostics, *at;
	size_t n = 0;

	(void)state;
	copy_file(TEST_DIR "/../conf/ddns-mux.conf.example", in_dir("c"));
	assert_null(load(in_dir("c"), &diagnostics));
	for (at = diagnostics; *at != '\0'; at = strchr(at, '\n') + 1, n++)
		assert_non_null(strstr(at, "the example secret is public"));
	assert_int_equal(n, 3);
	free(diagnostics);
}

/* Matching ignores case and respects label boundaries. */
static void
zone_set_covers_subdomains(void **state)
{
	static const struct {
		const char *zones[4];
		const char *name;
		bool expected;
	} rows[] = {
	    {{NULL}, "example.org", true},
	    {{NULL}, ".", true},
	    {{"."}, "example.org", true},
	    {{"."}, ".", true},
	    {{"org"}, ".", false},
	    {{"example.org"}, "example.org", true},
	    {{"example.org"}, "EXAMPLE.Org", true},
	    {{"example.org"}, "a.B.example.org", true},
	    {{"example.org"}, "org", false},
	    {{"example.org"}, "evilexample.org", false},
	    {{"example.org"}, "example.org.evil", false},
	    {{"example.org"}, "example\\.org", false},
	    {{"org"}, "a\\003org", false},
	    {{"b.c", "x.y.z", "a", "q"}, "1.2.x.y.z", true},
	    {{"b.c", "x.y.z", "a", "q"}, "q", true},
	    {{"b.c", "x.y.z", "a", "q"}, "b.c", true},
	    {{"b.c", "x.y.z", "a", "q"}, "1.b.a", true},
	    {{"b.c", "x.y.z", "a", "q"}, "y.z", false},
	    {{"b.c", "x.y.z", "a", "q"}, "c", false},
	};
	struct name names[4], name;
	struct zone_set set = {names, 0};
	size_t i, j;

	(void)state;
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		set.count = 0;
		for (j = 0; j < 4 && rows[i].zones[j] != NULL; j++)
			assert_true(name_from_text(rows[i].zones[j],
			    &names[set.count++]));
		zone_set_sort(&set);
		assert_true(name_from_text(rows[i].name, &name));
		if (zone_set_covers(&set, &name) != rows[i].expected)
			fail_msg("row %zu: %s", i, rows[i].name);
	}
}

static void
prefix_set_covers_addresses(void **state)
{
	static const struct {
		const char *prefixes[2];
		const char *addr;
		bool expected;
	} rows[] = {
	    {{NULL}, "192.0.2.1:1", true},
	    {{"192.0.2.0/24"}, "192.0.2.255:1", true},
	    {{"192.0.2.0/24"}, "192.0.3.0:1", false},
	    {{"192.0.2.0/24"}, "[::ffff:192.0.2.7]:1", true},
	    {{"192.0.2.0/24"}, "[::1]:1", false},
	    {{"192.0.2.0/24", "::1"}, "[::1]:1", true},
	    {{"192.0.2.0/24", "::1"}, "[::2]:1", false},
	    {{"2001:db8::/33", "::1"}, "[2001:db8:7fff::]:1", true},
	    {{"2001:db8::/33", "::1"}, "[2001:db8:8000::]:1", false},
	    {{"10.0.0.77/24", "10.0.0.5"}, "10.0.0.3:1", true},
	    {{"0.0.0.0/0"}, "10.0.0.1:1", true},
	    {{"0.0.0.0/0"}, "[::1]:1", false},
	};
	struct prefix prefixes[2];
	struct prefix_set set = {prefixes, 0};
	struct addr addr;
	size_t i, j;

	(void)state;
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		set.count = 0;
		for (j = 0; j < 2 && rows[i].prefixes[j] != NULL; j++)
			assert_true(prefix_parse(rows[i].prefixes[j],
			    &prefixes[set.count++]));
		prefix_set_sort(&set);
		assert_true(addr_parse(rows[i].addr, 0, &addr));
		if (prefix_set_covers(&set, &addr) != rows[i].expected)
			fail_msg("row %zu: %s", i, rows[i].addr);
	}
}

static void
count_errors(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	size_t *errors = arg;

	(void)file;
	(void)line;
	*errors += severity == CONF_ERROR;
	assert_non_null(strstr(message, "too large"));
}

/* Allocations stay within the block, whichever of them fails. */
static void
reports_memory_limit(void **state)
{
	size_t errors, capacity = 0, whole;
	struct conf_sink sink = {count_errors, &errors};
	struct conf *conf;
	bool is_valid;

	(void)state;
	do {
		conf = conf_new();
		assert_non_null(conf);
		whole = conf->block_size;
		conf->block_size = conf->used_size + capacity;
		errors = 0;
		is_valid = conf_load(conf, in_dir("02-full.conf"), &sink);
		assert_int_equal(is_valid, errors == 0);
		assert_true(conf->used_size <= conf->block_size);
		conf->block_size = whole;
		conf_free(conf);
		capacity += 100;
	} while (!is_valid);
	assert_true(capacity > 1000);
}

static void
append_line(void *arg, const char *line)
{
	strlcat(arg, line, CONF_DIFF_LINE_MAX);
	strlcat(arg, "\n", CONF_DIFF_LINE_MAX);
}

/* Checks the output of conf_diff() for two configuration texts. */
static void
assert_diff(const char *old, const char *new, const char *expected)
{
	char lines[CONF_DIFF_LINE_MAX] = "";
	struct conf *a, *b;

	write_file("old", 0600, old);
	write_file("new", 0600, new);
	a = load_expecting("old", "");
	b = load_expecting("new", "");
	assert_non_null(a);
	assert_non_null(b);
	conf_diff(a, b, append_line, lines);
	assert_string_equal(lines, expected);
	conf_free(a);
	conf_free(b);
}

#define KEY2 "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWc="
#define INLINE2 "key = \"" KEY2 "\""
#define TARGET_B \
	"targets = { name = \"b\"; address = \"192.0.2.2\";\n" \
	" tsig = { name = \"t.\"; " INLINE "; }; };\n"
#define TARGET_MORE \
	"targets = { name = \"A\"; address = \"192.0.2.2\";\n" \
	" tsig = { name = \"u.\"; " INLINE "; }; timeout_ms = 70; };\n"
#define TARGET_ZONES(zone) \
	"targets = { name = \"a\"; address = \"192.0.2.1\";\n" \
	" tsig = { name = \"t.\"; " INLINE "; }; zones = \"" zone "\"; };\n"
#define ALL "require_confirmation = \"all\";\n"
#define SYNCED ALL "sync_zones = \"example.org\";\n"
#define CLIENT_B "incoming_tsig = { name = \"b.\"; " INLINE "; };\n"
#define CLIENT_MORE \
	"incoming_tsig = { name = \"kea.\"; " INLINE ";\n" \
	" zones = \"example.org\"; };\n"

/* The output contains neither secrets nor their placeholder. */
static void
diff_lists_changes(void **state)
{
	(void)state;
	assert_diff(LISTEN CLIENT(INLINE) TARGET(INLINE),
	    LISTEN CLIENT(INLINE) TARGET(INLINE), "");
	assert_diff(LISTEN CLIENT(INLINE) TARGET(INLINE),
	    LISTEN CLIENT(INLINE2) TARGET(INLINE2),
	    "key kea.: secret changed\ntarget a: tsig secret changed\n");
	assert_diff(LISTEN CLIENT(INLINE) TARGET(INLINE),
	    LISTEN CLIENT_B TARGET_B,
	    "key kea.: removed\nkey b.: added\n"
	    "target a: removed\ntarget b: added; "
	    "fill zones outside sync_zones with \"ddns-muxctl sync\"\n");
	assert_diff(LISTEN SYNCED CLIENT_MORE TARGET(INLINE),
	    LISTEN SYNCED CLIENT_MORE TARGET_B,
	    "target a: removed\ntarget b: added\n");
	assert_diff(LISTEN CLIENT(INLINE) TARGET_ZONES("sub.example.org"),
	    LISTEN CLIENT(INLINE) TARGET_ZONES("example.org"),
	    "target a: zones: [ \"sub.example.org.\" ] -> [ "
	    "\"example.org.\" ]\n"
	    "target a: new zones; "
	    "fill zones outside sync_zones with \"ddns-muxctl sync\"\n");
	assert_diff(LISTEN CLIENT(INLINE) TARGET_ZONES("example.org"),
	    LISTEN CLIENT(INLINE) TARGET(INLINE),
	    "target a: zones: [ \"example.org.\" ] -> [ \".\" ]\n"
	    "target a: new zones; "
	    "fill zones outside sync_zones with \"ddns-muxctl sync\"\n");
	assert_diff(LISTEN CLIENT(INLINE) TARGET_ZONES("example.org"),
	    LISTEN CLIENT(INLINE) TARGET_ZONES("sub.example.org"),
	    "target a: zones: [ \"example.org.\" ] -> [ "
	    "\"sub.example.org.\" ]\n");
	assert_diff(LISTEN CLIENT(INLINE) TARGET(INLINE),
	    LISTEN CLIENT_MORE TARGET_MORE "workers = 3; user = \"x\";\n",
	    "user: \"" CONF_USER_DEFAULT
	    "\" -> \"x\" (requires a restart)\nworkers: 1 -> 3\nkey kea.: "
	    "zones: [ \".\" ] -> [ \"example.org.\" ]\ntarget A: name: \"a\" "
	    "-> \"A\"\ntarget A: address: \"192.0.2.1:53\" -> "
	    "\"192.0.2.2:53\"\ntarget A: timeout_ms: 5000 -> 70\ntarget A: "
	    "tsig name: \"t.\" -> \"u.\"\n");
	assert_diff(LISTEN CLIENT(INLINE) TARGET(INLINE) SYNCED,
	    LISTEN CLIENT(INLINE) TARGET(INLINE) SYNCED
	    "sync_edits_from = \"a\";\n",
	    "sync_edits_from: [ ] -> [ \"a\" ]\n");
}

#define THREE_TARGETS \
	"targets = (\n" \
	" { name = \"a\"; address = \"192.0.2.1\";\n" \
	"   tsig = { name = \"t.\"; " INLINE "; }; },\n" \
	" { name = \"b\"; address = \"192.0.2.2\"; zones = \"org\";\n" \
	"   tsig = { name = \"t.\"; " INLINE "; }; },\n" \
	" { name = \"c\"; address = \"192.0.2.3\"; zones = \"sub.org\";\n" \
	"   tsig = { name = \"t.\"; " INLINE "; }; } );\n"
#define THREE_ZONES ALL "sync_zones = [ \"org\", \"sub.org\", \"net\" ];\n"

static void
edit_source_is_first_listed_for_zone(void **state)
{
	const struct {
		const char *zone;
		uint32_t source;
	} rows[] = {
	    {"sub.org", targets_only(2)}, {"org", targets_only(1)}, {"net", 0}};
	struct conf *conf;
	struct name zone;
	size_t i;

	(void)state;
	write_file("c", 0600,
	    LISTEN CLIENT(INLINE) THREE_TARGETS THREE_ZONES
	    "sync_edits_from = [ \"C\", \"b\" ];\n");
	conf = load_expecting("c", "");
	assert_non_null(conf);
	for (i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		assert_true(name_from_text(rows[i].zone, &zone));
		assert_int_equal(targets_only(conf_edit_source(conf, &zone)),
		    rows[i].source);
	}
	conf_free(conf);
}

#define IN_DIR(test) cmocka_unit_test_setup_teardown(test, make_dir, remove_dir)
#define WITH_FIXTURES(test) \
	cmocka_unit_test_setup_teardown(test, make_fixture_dir, remove_dir)

static struct CMUnitTest cases[CASES_MAX];
static size_t ncases;

static void
add_case(const char *path, const char *name)
{
	struct CMUnitTest test = cmocka_unit_test(matches_golden_files);
	size_t len = strlen(name);

	(void)path;
	if (len < 5 || strcmp(name + len - 5, ".conf") != 0)
		return;
	assert_true(ncases < CASES_MAX);
	test.name = strdup(name);
	test.initial_state = strdup(name);
	cases[ncases++] = test;
}

static int
by_name(const void *a, const void *b)
{
	const struct CMUnitTest *x = a, *y = b;

	return strcmp(x->name, y->name);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    IN_DIR(checks_file_permissions),
	    IN_DIR(checks_include_permissions),
	    IN_DIR(checks_key_file_permissions),
	    IN_DIR(world_readable_key_file_needs_setting),
	    IN_DIR(key_file_must_be_regular),
	    IN_DIR(conf_file_must_be_regular),
	    IN_DIR(refuses_huge_file),
	    IN_DIR(ignores_white_space_in_secrets),
	    IN_DIR(resolves_relative_paths),
	    IN_DIR(reports_path_of_included_file),
	    IN_DIR(example_is_valid_except_for_secrets),
	    IN_DIR(diff_lists_changes),
	    IN_DIR(edit_source_is_first_listed_for_zone),
	    WITH_FIXTURES(stores_parsed_values),
	    WITH_FIXTURES(reports_memory_limit),
	    WITH_FIXTURES(reads_secret_from_key_clause),
	    cmocka_unit_test(zone_set_covers_subdomains),
	    cmocka_unit_test(prefix_set_covers_addresses),
	};
	int failed;

	each_file(TEST_DIR "/data/conf", add_case);
	qsort(cases, ncases, sizeof(cases[0]), by_name);
	failed = _cmocka_run_group_tests("conf golden", cases, ncases,
	    make_fixture_dir, remove_dir);
	while (ncases > 0) {
		free((char *)(uintptr_t)cases[--ncases].name);
		free(cases[ncases].initial_state);
	}
	return failed + cmocka_run_group_tests_name("conf", tests, NULL, NULL);
}
