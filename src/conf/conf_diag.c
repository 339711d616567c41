/* SPDX-License-Identifier: ISC */
#include "conf/conf_internal.h"

#include <sys/stat.h>

#include <stdarg.h>

#include "conf/conf_diag.h"

/* libconfig 1.5 leaves out the include directory that it opened with. */
const char *
conf_complain_path(
    const struct conf_ctx *ctx, const char *source, char buf[PATH_MAX])
{
	size_t len = ctx->given_dir != NULL ? strlen(ctx->given_dir) : 0;

	if (source == NULL)
		return ctx->file;
	if (len == 0 || source[0] == '/' ||
	    (strncmp(source, ctx->given_dir, len) == 0 && source[len] == '/'))
		return source;
	if ((size_t)snprintf(buf, PATH_MAX, "%s/%s", ctx->given_dir, source) >=
	    PATH_MAX)
		return source;
	return buf;
}

void
conf_complain_as(struct conf_ctx *ctx, enum conf_severity severity,
    const config_setting_t *at, const char *fmt, ...)
{
	const char *source = at != NULL ? config_setting_source_file(at) : NULL;
	unsigned line = at != NULL ? config_setting_source_line(at) : 0;
	char path[PATH_MAX], message[1024], *c;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(message, sizeof(message), fmt, ap);
	va_end(ap);
	/* It quotes the file, and is on its way to a terminal. */
	for (c = message; *c != '\0'; c++) {
		if ((unsigned char)*c < 0x20 || *c == 0x7f)
			*c = '?';
	}
	ctx->has_error |= severity == CONF_ERROR;
	ctx->sink->complain(ctx->sink->arg, severity,
	    conf_complain_path(ctx, source, path), line, message);
}

void
conf_complain_line(
    struct conf_ctx *ctx, const char *file, unsigned line, const char *message)
{
	ctx->has_error = true;
	ctx->sink->complain(ctx->sink->arg, CONF_ERROR, file, line, message);
}

/* Who writes in a configuration decides who the daemon runs as, and which files
 * it reads. One complaint for each file is enough. */
void
conf_complain_mode(
    struct conf_ctx *ctx, const config_setting_t *at, bool is_key)
{
	const char *source = config_setting_source_file(at);
	char path[PATH_MAX];
	struct stat st;

	if (source != ctx->source) {
		if (stat(conf_complain_path(ctx, source, path), &st) == -1)
			return;
		ctx->source = source;
		ctx->mode = st.st_mode;
		ctx->is_exposed = false;
	}
	if (ctx->is_exposed)
		return;
	ctx->is_exposed = true;
	if ((ctx->mode & (S_IWGRP | S_IWOTH)) != 0)
		conf_complain(
		    ctx, at, "others can change this file: chmod 640");
	else if (is_key && (ctx->mode & S_IROTH) != 0)
		conf_complain(ctx, at,
		    "there is a key in this file, and others can read it: "
		    "chmod 640");
	else
		ctx->is_exposed = false;
}

static void
complain(void *arg, enum conf_severity severity, const char *file,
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
complain_of_errors(void *arg, enum conf_severity severity, const char *file,
    unsigned line, const char *message)
{
	if (severity == CONF_ERROR)
		complain(arg, severity, file, line, message);
}

const struct conf_sink complain_sink = {complain, NULL};
const struct conf_sink complain_errors_sink = {complain_of_errors, NULL};
