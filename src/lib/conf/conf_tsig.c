/* SPDX-License-Identifier: ISC */
#include "lib/conf/conf_internal.h"

#include "lib/base/base64.h"
#include "lib/base/sbuf.h"

#define DEFAULT_ALGORITHM "hmac-sha256"
#define SECRET_LEN_MIN 16 /* bytes; resists brute force */
/* The common prefix of the secrets in conf/ddns-mux.conf.example. */
#define EXAMPLE_SECRET "example only, do not use this "

/*
 * Looks up an algorithm by its short name or its wire name, which BIND uses for
 * hmac-md5. Returns NULL after reporting an error.
 */
static const struct hmac_alg *
find_algorithm(struct conf_ctx *ctx, const config_setting_t *at,
    const char *text)
{
	const struct hmac_alg *alg = hmac_alg_by_text(text);
	char buf[256];
	struct sbuf known;
	struct name name;
	bool is_name;

	if (alg != NULL)
		return alg;
	is_name = name_from_text(text, &name);
	sbuf_init(&known, buf, sizeof(buf));
	while ((alg = hmac_alg_next(alg)) != NULL) {
		if (is_name && name_eq(&alg->wire, &name))
			return alg;
		sbuf_addf(&known, "%s%s", known.len > 0 ? ", " : "", alg->text);
	}
	conf_diag_error(ctx, at, "unknown algorithm \"%s\": expected one of %s",
	    text, known.text);
	return NULL;
}

/*
 * In RFC 8945 6, hmac-sha256-128 is a separate algorithm name; in BIND and Kea
 * it means hmac-sha256 with a minimum MAC length. Such a key accepts both
 * names, and signs as hmac-sha256.
 */
static void
set_algorithm(struct conf_tsig *out, const struct hmac_alg *alg)
{
	const struct hmac_alg *other = NULL;

	out->alg = alg;
	out->short_alg = NULL;
	out->mac_min = alg->mac_len;
	while ((other = hmac_alg_next(other)) != NULL) {
		if (other->hash == alg->hash && other->mac_len > alg->mac_len) {
			out->alg = other;
			out->short_alg = alg;
		}
	}
}

/* Decodes and checks a secret. origin names its setting in diagnostics. */
static void
read_secret(struct conf_ctx *ctx, const config_setting_t *at,
    const char *origin, const char *base64, struct conf_tsig *out)
{
	size_t len = strlen(base64);

	if (len == 0) {
		conf_diag_error(ctx, at, "%s: the secret is empty", origin);
		return;
	}
	out->secret = conf_setting_alloc(ctx, at, len, 1);
	if (out->secret == NULL)
		return;
	if (!base64_decode(base64, len, out->secret, len, &out->secret_len))
		conf_diag_error(ctx, at, "%s: the secret is not base64",
		    origin);
	else if (strcmp(base64, CONF_PLACEHOLDER) == 0)
		ctx->conf->is_masked = true;
	else if (out->secret_len < SECRET_LEN_MIN)
		conf_diag_error(ctx, at,
		    "%s: secret too short (%zu bytes, minimum %d); generate "
		    "one with \"ddns-muxctl genkey\"",
		    origin, out->secret_len, SECRET_LEN_MIN);
	else if (memcmp(out->secret, EXAMPLE_SECRET, SECRET_LEN_MIN) == 0)
		conf_diag_error(ctx, at,
		    "%s: the example secret is public; generate a new one with "
		    "\"ddns-muxctl genkey\"",
		    origin);
	else if (out->alg != NULL && out->secret_len < out->alg->mac_len)
		conf_diag_report(ctx, CONF_WARNING, at,
		    "%s: short secret (%zu bytes; %u recommended for %s)",
		    origin, out->secret_len, (unsigned)out->alg->mac_len,
		    out->alg->text);
}

const struct hmac_alg *
conf_tsig_algorithm(const struct conf_tsig *tsig)
{
	return tsig->short_alg != NULL ? tsig->short_alg : tsig->alg;
}

/* An algorithm in the file has to agree with the setting, if both exist. */
static void
read_key_file(struct conf_ctx *ctx, const config_setting_t *at,
    const char *text, struct conf_tsig *out)
{
	const config_setting_t *group = config_setting_parent(at);
	const struct hmac_alg *set = conf_tsig_algorithm(out), *alg = NULL;
	char origin[PATH_MAX];
	struct conf_key_file file;

	out->key_file = conf_setting_path(ctx, at, text);
	if (out->key_file == NULL || out->name.len == 0)
		return;
	if (!conf_key_file_read(ctx, at, out->key_file, &out->name, &file))
		goto out;
	if (file.algorithm != NULL)
		alg = find_algorithm(ctx, at, file.algorithm);
	if (alg != NULL && conf_setting_text(group, "algorithm") == NULL)
		set_algorithm(out, alg);
	else if (alg != NULL && set != NULL && set != alg)
		conf_diag_error(ctx, at,
		    "key_file \"%s\": the key is for %s, not %s", text,
		    alg->text, set->text);
	snprintf(origin, sizeof(origin), "key_file \"%s\"", text);
	read_secret(ctx, at, origin, file.secret, out);
out:
	explicit_bzero(&file, sizeof(file));
}

static void
read_inline_secret(struct conf_ctx *ctx, const config_setting_t *at,
    const char *text, struct conf_tsig *out)
{
	char *base64 = conf_setting_strdup(ctx, at, text);

	if (base64 == NULL)
		return;
	conf_key_file_join(base64);
	read_secret(ctx, at, "\"key\"", base64, out);
	if (strcmp(base64, CONF_PLACEHOLDER) != 0)
		conf_diag_check_mode(ctx, at, true);
	explicit_bzero(base64, strlen(text));
}

/* Returns whether a name has a character that is hard to see, as after pasting.
 * Punctuation is valid, because the other side may have chosen the name. */
static bool
has_hidden_character(const char *name)
{
	const char *at;

	for (at = name; *at != '\0'; at++) {
		bool is_at_edge = at == name || at[1] == '\0';

		if (*at < ' ' || *at > '~' || (*at == ' ' && is_at_edge))
			return true;
	}
	return false;
}

/* Leaves the name empty after an error. */
static void
read_key_name(struct conf_ctx *ctx, const config_setting_t *at,
    const char *text, struct name *out)
{
	const char *advice = NULL;

	if (has_hidden_character(text))
		advice = "use only ASCII, without white space around it";
	else if (!name_from_text(text, out) || name_is_root(out))
		advice = "expected a domain name";
	if (advice != NULL) {
		conf_diag_error(ctx, at, "invalid key name \"%s\": %s", text,
		    advice);
		out->len = 0;
	}
	name_lower(out);
}

void
conf_tsig_read(struct conf_ctx *ctx, const config_setting_t *group, void *tsig)
{
	const char *name = conf_setting_text(group, "name");
	const char *algorithm = conf_setting_text(group, "algorithm");
	const char *secret = conf_setting_text(group, "key");
	const char *path = conf_setting_text(group, "key_file");
	const config_setting_t *key = config_setting_get_member(group, "key");
	const config_setting_t *file =
	    config_setting_get_member(group, "key_file");
	const struct hmac_alg *alg;
	struct conf_tsig *out = tsig;

	if (name != NULL)
		read_key_name(ctx, config_setting_get_member(group, "name"),
		    name, &out->name);
	alg = find_algorithm(ctx, config_setting_get_member(group, "algorithm"),
	    algorithm != NULL ? algorithm : DEFAULT_ALGORITHM);
	if (alg != NULL)
		set_algorithm(out, alg);

	if (key == NULL && file == NULL)
		conf_diag_error(ctx, group,
		    "\"key\" or \"key_file\" is missing in this group");
	else if (key != NULL && file != NULL)
		conf_diag_error(ctx, file,
		    "\"key\" and \"key_file\" are mutually exclusive");
	else if (file != NULL && path != NULL)
		read_key_file(ctx, file, path, out);
	else if (key != NULL && secret != NULL)
		read_inline_secret(ctx, key, secret, out);

	if (out->alg == NULL || !out->alg->is_weak)
		return;
	/* A weak algorithm must be chosen explicitly, not by a key file. */
	if (algorithm == NULL)
		conf_diag_error(ctx, file,
		    "key_file \"%s\": %s is weak; to accept that, set "
		    "algorithm = \"%s\"",
		    path, out->alg->text, out->alg->text);
	else
		conf_diag_report(ctx, CONF_WARNING,
		    config_setting_get_member(group, "algorithm"),
		    "%s is weak; use hmac-sha256", out->alg->text);
}
