/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include <sys/stat.h>

#include <stdarg.h>

#include "lib/conf/conf_diag.h"

/* libconfig 1.5 omits the include directory from file names. */
const char *
conf_diag_path(const struct conf_ctx *ctx, const char *source,
    char buf[PATH_MAX])
{
	size_t len = ctx->file_dir != NULL ? strlen(ctx->file_dir) : 0;

	if (source == NULL)
		return ctx->file;
	if (len == 0 || source[0] == '/' ||
	    (strncmp(source, ctx->file_dir, len) == 0 && source[len] == '/'))
		return source;
	if ((size_t)snprintf(buf, PATH_MAX, "%s/%s", ctx->file_dir, source) >=
	    PATH_MAX)
		return source;
	return buf;
}

void
conf_diag_report(struct conf_ctx *ctx, enum conf_severity severity,
    const config_setting_t *at, const char *fmt, ...)
{
	const char *source = at != NULL ? config_setting_source_file(at) : NULL;
	unsigned line = at != NULL ? config_setting_source_line(at) : 0;
	char path[PATH_MAX], message[1024], *c;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(message, sizeof(message), fmt, ap);
	va_end(ap);
	/* The message may quote the file: mask control characters. */
	for (c = message; *c != '\0'; c++) {
		if ((unsigned char)*c < 0x20 || *c == 0x7f)
			*c = '?';
	}
	ctx->has_error |= severity == CONF_ERROR;
	ctx->sink->report(ctx->sink->arg, severity,
	    conf_diag_path(ctx, source, path), line, message);
}

void
conf_diag_error_at_line(struct conf_ctx *ctx, const char *file, unsigned line,
    const char *message)
{
	ctx->has_error = true;
	ctx->sink->report(ctx->sink->arg, CONF_ERROR, file, line, message);
}

/* Consults the tree, because the setting may follow the keys in the file. */
bool
conf_diag_is_exposed(const struct conf_ctx *ctx, mode_t mode)
{
	int is_allowed = 0;

	(void)config_lookup_bool(&ctx->tree, "allow_world_readable_secrets",
	    &is_allowed);
	return (mode & S_IROTH) != 0 && !is_allowed;
}

/*
 * Write access to the configuration controls the daemon's user and the files
 * that it reads. Consecutive settings of one file cause only one error.
 */
void
conf_diag_check_mode(struct conf_ctx *ctx, const config_setting_t *at,
    bool is_key)
{
	const char *source = config_setting_source_file(at);
	char path[PATH_MAX];
	struct stat st;

	if (source != ctx->source) {
		if (stat(conf_diag_path(ctx, source, path), &st) == -1)
			return;
		ctx->source = source;
		ctx->mode = st.st_mode;
		ctx->is_mode_reported = false;
	}
	if (ctx->is_mode_reported)
		return;
	ctx->is_mode_reported = true;
	if ((ctx->mode & (S_IWGRP | S_IWOTH)) != 0)
		conf_diag_error(ctx, at,
		    "file is group- or world-writable; run chmod 640");
	else if (is_key && conf_diag_is_exposed(ctx, ctx->mode))
		conf_diag_error(ctx, at,
		    "file contains a secret and is world-readable; run chmod "
		    "640");
	else
		ctx->is_mode_reported = false;
}

static void
print_diagnostic(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	(void)arg;
	if (line != 0)
		fprintf(stderr, "%s:%u: ", file, line);
	else
		fprintf(stderr, "%s: ", file);
	fprintf(stderr, "%s%s\n", severity == CONF_WARNING ? "warning: " : "",
	    message);
}

static void
print_if_error(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	if (severity == CONF_ERROR)
		print_diagnostic(arg, severity, file, line, message);
}

const struct conf_sink conf_diag_stderr = {print_diagnostic, NULL};
const struct conf_sink conf_diag_stderr_errors = {print_if_error, NULL};
