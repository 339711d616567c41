/* SPDX-License-Identifier: ISC */
/*
 * Fuzzes the configuration parser. Input: a configuration, optionally followed
 * by a line "%%" and the content of the file "key".
 */
#include <sys/stat.h>

#include <openssl/evp.h>

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/base64.h"
#include "lib/conf/conf.h"
#include "fuzz.h"

const char fuzz_target_name[] = "conf";

#define KEY_MARK "\n%%\n"

/* libconfig 1.5 leaks unterminated strings and those before a syntax error. */
const char *__lsan_default_suppressions(void);

const char *
__lsan_default_suppressions(void)
{
	return "leak:strbuf_append\nleak:libconfig_yylex\n";
}

static char dir[64];
static unsigned errors;

static void
clean_up(void)
{
	if (chdir(dir) == 0) {
		unlink("conf");
		unlink("key");
		unlink("printed");
	}
	rmdir(dir);
}

static void
set_up(void)
{
	struct stat st;
	bool has_shm = stat("/dev/shm", &st) == 0 && S_ISDIR(st.st_mode);

	if (dir[0] != '\0')
		return;
	snprintf(dir, sizeof(dir), "%s/fuzz_conf.XXXXXX",
	    has_shm ? "/dev/shm" : "/tmp");
	FUZZ_CHECK(mkdtemp(dir) != NULL && chdir(dir) == 0);
	atexit(clean_up);
}

static void
put_file(const char *name, const void *data, size_t len)
{
	int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	FUZZ_CHECK(fd != -1);
	FUZZ_CHECK(len == 0 || write(fd, data, len) == (ssize_t)len);
	close(fd);
}

/* Returns true if the text starts with "", "." or "..", including quotes. */
static bool
is_directory(const char *quoted)
{
	return *quoted == '"' && quoted[1 + strspn(quoted + 1, ".")] == '"';
}

/*
 * Returns true if an @include names a directory or a file outside the test
 * directory. libconfig exits on a directory, which is why the daemon parses in
 * a child process (lib/os/conf_reader.h).
 */
static bool
has_unsafe_include(const char *text, size_t len)
{
	const char *end = text + len, *at = text;

	while ((at = memmem(at, (size_t)(end - at), "@include", 8)) != NULL) {
		for (; at < end && *at != '\n'; at++) {
			if (*at == '/' || is_directory(at))
				return true;
		}
	}
	return false;
}

static void
on_diagnostic(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	(void)arg;
	(void)line;
	errors += severity == CONF_ERROR;
	FUZZ_CHECK(file != NULL);
	FUZZ_CHECK(message[0] != '\0' && strchr(message, '\n') == NULL);
}

/* Loads a file. Returns its canonical form, or NULL if it is invalid. */
static char *
canonical_form(const char *file)
{
	const struct conf_sink sink = {on_diagnostic, NULL};
	struct conf *conf = conf_new();
	char *text = NULL;
	size_t len = 0;
	bool is_valid;
	FILE *out;

	FUZZ_CHECK(conf != NULL);
	errors = 0;
	is_valid = conf_load(conf, file, &sink);
	FUZZ_CHECK(is_valid == (errors == 0));
	if (!is_valid) {
		conf_free(conf);
		return NULL;
	}
	out = open_memstream(&text, &len);
	FUZZ_CHECK(out != NULL);
	conf_print(conf, out);
	fclose(out);
	FUZZ_CHECK(strlen(text) == len);
	conf_free(conf);
	return text;
}

/* Checks that the canonical form loads and prints identically. */
static void
try_conf(const char *text, size_t len)
{
	char *first, *second;

	if (has_unsafe_include(text, len))
		return;
	put_file("conf", text, len);
	first = canonical_form("conf");
	if (first == NULL)
		return;
	put_file("printed", first, strlen(first));
	second = canonical_form("printed");
	FUZZ_CHECK(second != NULL);
	FUZZ_CHECK(strcmp(first, second) == 0);
	free(first);
	free(second);
}

/* Checks base64_decode() against OpenSSL's encoder, in both directions. */
static void
try_base64(const char *text, size_t len)
{
	uint8_t *out = malloc(len + 4), *encoded = malloc(2 * len + 8);
	size_t n, again;

	FUZZ_CHECK(out != NULL && encoded != NULL);
	if (base64_decode(text, len, out, len, &n)) {
		FUZZ_CHECK(n <= len / 4 * 3);
		FUZZ_CHECK((size_t)EVP_EncodeBlock(encoded, out, (int)n) ==
			   len);
		FUZZ_CHECK(memcmp(encoded, text, len) == 0);
		FUZZ_CHECK(n == 0 ||
			   !base64_decode(text, len, out, n - 1, &again));
	}
	n = (size_t)EVP_EncodeBlock(encoded, (const uint8_t *)text, (int)len);
	FUZZ_CHECK(base64_decode((char *)encoded, n, out, len, &again));
	FUZZ_CHECK(again == len && memcmp(out, text, len) == 0);
	free(out);
	free(encoded);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = calloc(1, size + 1), *key;
	size_t len = size;

	FUZZ_CHECK(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	set_up();
	key = memmem(text, size, KEY_MARK, strlen(KEY_MARK));
	if (key != NULL) {
		len = (size_t)(key - text) + 1;
		key += strlen(KEY_MARK);
		put_file("key", key, (size_t)(text + size - key));
		try_base64(key, strcspn(key, "\n"));
		text[len] = '\0';
	} else {
		unlink("key");
	}
	try_conf(text, len);
	free(text);
	return 0;
}
