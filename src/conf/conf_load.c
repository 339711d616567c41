/* SPDX-License-Identifier: ISC */
#include "conf/conf_internal.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

static FILE *
open_file(struct conf_ctx *ctx)
{
	int fd = open(ctx->file, O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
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
	const char *slash = strrchr(ctx->file, '/');

	if (slash != NULL) {
		ctx->file_dir = conf_setting_strdup(ctx, NULL, ctx->file);
		if (ctx->file_dir == NULL)
			return false;
		ctx->file_dir[slash > ctx->file ? slash - ctx->file : 1] = '\0';
		config_set_include_dir(&ctx->tree, ctx->file_dir);
	}
	/* Keep an absolute path, so that a reload follows its links again. */
	if (ctx->file[0] == '/') {
		strlcpy(ctx->dir, ctx->file_dir, sizeof(ctx->dir));
	} else if (realpath(slash != NULL ? ctx->file_dir : ".", ctx->dir) ==
		   NULL) {
		conf_diag_error(ctx, NULL, "%s", strerror(errno));
		return false;
	}
	ctx->conf->file =
	    conf_setting_path(ctx, NULL, slash != NULL ? slash + 1 : ctx->file);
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

static void
report_parse_error(struct conf_ctx *ctx)
{
	char path[PATH_MAX];

	conf_diag_error_at_line(ctx,
	    conf_diag_path(ctx, config_error_file(&ctx->tree), path),
	    (unsigned)config_error_line(&ctx->tree),
	    config_error_text(&ctx->tree));
}

bool
conf_load(struct conf *conf, const char *file, const struct conf_sink *sink)
{
	struct conf_ctx ctx = {.conf = conf, .file = file, .sink = sink};
	FILE *in = open_file(&ctx);
	char buf[4096];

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
			report_parse_error(&ctx);
		}
	}
	fclose(in);
	explicit_bzero(buf, sizeof(buf));
	erase_strings(config_root_setting(&ctx.tree));
	config_destroy(&ctx.tree);
	return !ctx.has_error;
}
