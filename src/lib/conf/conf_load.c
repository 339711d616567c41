/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include <sys/stat.h>

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>

#define READ_BUFFER_SIZE 4096

int
conf_open(const char *file)
{
	return open(file, O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
}

/* Takes ownership of fd, the result of conf_open(). */
static FILE *
open_stream(struct conf_ctx *ctx, int fd)
{
	struct stat st;
	FILE *in = NULL;

	if (fd == -1 || fstat(fd, &st) == -1) {
		conf_diag_error(ctx, NULL, "%s", strerror(errno));
	} else if (!S_ISREG(st.st_mode)) {
		conf_diag_error(ctx, NULL, "not a regular file");
	} else {
		ctx->mode = st.st_mode;
		in = fdopen(fd, "r");
		if (in == NULL)
			conf_diag_error(ctx, NULL, "%s", strerror(errno));
	}
	if (in == NULL && fd != -1)
		close(fd);
	return in;
}

/* Sets ctx->file_dir, ctx->dir, the include directory and conf->file. */
static bool
find_directory(struct conf_ctx *ctx)
{
	const char *file = ctx->conf->is_copy ? CONF_FILE_DEFAULT : ctx->file;
	const char *slash = strrchr(file, '/');

	if (slash != NULL) {
		ctx->file_dir = conf_setting_strdup(ctx, NULL, file);
		if (ctx->file_dir == NULL)
			return false;
		ctx->file_dir[slash > file ? slash - file : 1] = '\0';
		config_set_include_dir(&ctx->tree, ctx->file_dir);
	}
	/* Keep an absolute path, so that a reload follows its links again. */
	if (file[0] == '/') {
		strlcpy(ctx->dir, ctx->file_dir, sizeof(ctx->dir));
	} else if (realpath(slash != NULL ? ctx->file_dir : ".", ctx->dir) ==
		   NULL) {
		conf_diag_error(ctx, NULL, "%s", strerror(errno));
		return false;
	}
	ctx->conf->file =
	    conf_setting_path(ctx, NULL, slash != NULL ? slash + 1 : file);
	return ctx->conf->file != NULL;
}

/* libconfig does not erase strings, which may be secrets, when freeing them. */
static void
erase_strings(config_setting_t *setting)
{
	int i, n = config_setting_length(setting);
	const char *text;

	if (config_setting_type(setting) == CONFIG_TYPE_STRING) {
		text = config_setting_get_string(setting);
		if (text != NULL)
			explicit_bzero((char *)(uintptr_t)text, strlen(text));
	}
	for (i = 0; i < n; i++)
		erase_strings(config_setting_get_elem(setting, (unsigned)i));
}

/* Closes in and frees tree, erasing their secrets. buf is the buffer of in. */
static void
close_parser(FILE *in, char buf[READ_BUFFER_SIZE], config_t *tree)
{
	fclose(in);
	explicit_bzero(buf, READ_BUFFER_SIZE);
	erase_strings(config_root_setting(tree));
	config_destroy(tree);
}

/* Reads a line without its white space and "#" comment, truncating it to size.
 * Returns false at the end of the file. */
static bool
read_bare_line(FILE *in, char *line, size_t size)
{
	bool is_comment = false;
	size_t len = 0;
	int c;

	while ((c = getc(in)) != EOF && c != '\n') {
		is_comment |= c == '#';
		if (!is_comment && !isspace(c) && len < size - 1)
			line[len++] = (char)c;
	}
	line[len] = '\0';
	return c != EOF || len > 0;
}

/*
 * Recognises the TOML file of the original ddns-mux (doc/INSTALL.md 5.1) by one
 * of its table headers. Returns that line's number, or 0 if there is none or
 * if syntax that only libconfig has comes first.
 */
static unsigned
find_toml_header(FILE *in)
{
	unsigned number, found = 0;
	char line[256];

	rewind(in);
	for (number = 1; found == 0 && read_bare_line(in, line, sizeof(line));
	     number++) {
		if (strchr(line, ';') != NULL || strstr(line, "/*") != NULL)
			break;
		if (strcmp(line, "[incoming_tsig]") == 0 ||
		    strcmp(line, "[[targets]]") == 0)
			found = number;
	}
	explicit_bzero(line, sizeof(line));
	return found;
}

static void
report_parse_error(struct conf_ctx *ctx, FILE *in)
{
	unsigned toml_line = find_toml_header(in);
	char path[PATH_MAX];

	if (toml_line != 0) {
		conf_diag_error_at_line(ctx, ctx->file, toml_line,
		    "this file is TOML; see doc/INSTALL.md 5.1 for the "
		    "translation");
		return;
	}
	conf_diag_error_at_line(ctx,
	    conf_diag_path(ctx, config_error_file(&ctx->tree), path),
	    (unsigned)config_error_line(&ctx->tree),
	    config_error_text(&ctx->tree));
}

static bool
load(struct conf *conf, const char *file, int fd, const struct conf_sink *sink)
{
	struct conf_ctx ctx = {.conf = conf, .file = file, .sink = sink};
	FILE *in = open_stream(&ctx, fd);
	char buf[READ_BUFFER_SIZE];

	if (in == NULL)
		return false;
	/* Supply the stdio buffer, so that secrets can be erased from it. */
	setvbuf(in, buf, _IOFBF, sizeof(buf));
	config_init(&ctx.tree);
	if (find_directory(&ctx)) {
		if (config_read(&ctx.tree, in) == CONFIG_TRUE) {
			conf_setting_read(&ctx, config_root_setting(&ctx.tree),
			    &conf_table_top, conf);
			conf_check(&ctx);
		} else {
			report_parse_error(&ctx, in);
		}
	}
	close_parser(in, buf, &ctx.tree);
	return !ctx.has_error;
}

bool
conf_load(struct conf *conf, const char *file, const struct conf_sink *sink)
{
	return load(conf, file, conf_open(file), sink);
}

bool
conf_load_copy(struct conf *conf, const char *file, int fd,
    const struct conf_sink *sink)
{
	conf->is_copy = true;
	return load(conf, file, fd, sink);
}

/* Parses file with includes from dir. Returns false if that fails; otherwise
 * overwrites user if the file has that setting. */
static bool
parse_user(const char *file, const char *dir, char *user, size_t size)
{
	int fd = conf_open(file);
	char buf[READ_BUFFER_SIZE];
	const char *value;
	struct stat st;
	FILE *in = NULL;
	bool is_parsed;
	config_t tree;

	if (fd == -1)
		return false;
	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
		in = fdopen(fd, "r");
	if (in == NULL) {
		close(fd);
		return false;
	}
	setvbuf(in, buf, _IOFBF, sizeof(buf));
	config_init(&tree);
	config_set_include_dir(&tree, dir);
	is_parsed = config_read(&tree, in) == CONFIG_TRUE;
	if (is_parsed &&
	    config_lookup_string(&tree, "user", &value) == CONFIG_TRUE)
		strlcpy(user, value, size);
	close_parser(in, buf, &tree);
	return is_parsed;
}

void
conf_find_user(const char *file, char *user, size_t size)
{
	char path[PATH_MAX];

	strlcpy(user, CONF_USER_DEFAULT, size);
	strlcpy(path, file, sizeof(path));
	if (!parse_user(file, dirname(path), user, size))
		(void)parse_user(file, CONF_DIR_DEFAULT, user, size);
}
