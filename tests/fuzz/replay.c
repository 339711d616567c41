/* SPDX-License-Identifier: ISC */
/*
 * Runs a fuzz target on the given files, or on its whole corpus: the inputs
 * found by fuzzing, in the source tree, and the output of seeds.py, in the
 * build tree. Used by "make check", for debugging, and by AFL++ (with @@).
 */
#include <sys/stat.h>

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fuzz.h"

#define INPUT_MAX (1 << 20)
#define EXIT_SKIPPED 77 /* for automake */

static bool
replay(const char *path)
{
	uint8_t *buf = malloc(INPUT_MAX), *data;
	FILE *in = fopen(path, "rb");
	size_t len;

	if (in == NULL || buf == NULL) {
		perror(path);
		free(buf);
		return false;
	}
	len = fread(buf, 1, INPUT_MAX, in);
	fclose(in);
	data = octets_dup(buf, len);
	free(buf);
	LLVMFuzzerTestOneInput(data, len);
	free(data);
	return true;
}

static int
is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

static bool
replay_corpus(const char *dir)
{
	struct dirent **entries;
	int i, n = scandir(dir, &entries, is_visible, alphasort);
	char path[PATH_MAX];
	bool ok = n > 0;

	for (i = 0; i < n; i++) {
		int len = snprintf(path, sizeof(path), "%s/%s", dir,
		    entries[i]->d_name);

		/* Log the path first, in case this input aborts. */
		printf("%s\n", path);
		fflush(stdout);
		ok = len < (int)sizeof(path) && replay(path) && ok;
		free(entries[i]);
	}
	if (n > 0)
		free(entries);
	else
		fprintf(stderr, "%s: no corpus\n", dir);
	return ok;
}

int
main(int argc, char **argv)
{
	char dir[PATH_MAX];
	bool ok = true;
	int i;

	for (i = 1; i < argc; i++)
		ok = replay(argv[i]) && ok;
	if (argc > 1)
		return ok ? 0 : 1;
	/* Some targets have only seeds. */
	snprintf(dir, sizeof(dir), "%s/fuzz/%s.in", TEST_DIR, fuzz_target_name);
	if (access(dir, F_OK) == 0 && !replay_corpus(dir))
		return 1;
#ifdef HAVE_DNSPYTHON
	snprintf(dir, sizeof(dir), "%s/%s", SEED_DIR, fuzz_target_name);
	return replay_corpus(dir) ? 0 : 1;
#else
	puts("the seeds were not replayed: configure found no dnspython");
	return EXIT_SKIPPED;
#endif
}
