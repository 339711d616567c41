/* SPDX-License-Identifier: ISC */
#include "muxctl/setup/new_key.h"

#include <assert.h>
#include <stdio.h>

#include "lib/base/base64.h"
#include "lib/base/sbuf.h"
#include "lib/dns/hmac.h"
#include "muxctl/setup/setup_text.h"

#define TEXT_MAX 1024 /* bytes; holds the longest name twice */
#define NAME_CHARACTERS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"

/* Omits MD5 and SHA-1, and the truncated variants, for which BIND and PowerDNS
 * have no names. */
static const struct hmac_alg *
find_algorithm(const char *text)
{
	const struct hmac_alg *alg =
	    hmac_alg_by_text(text != NULL ? text : "hmac-sha256");

	if (alg == NULL || alg->hash == HASH_MD5 || alg->hash == HASH_SHA1)
		return NULL;
	/* Only a full MAC can be truncated further. */
	return alg->mac_min < alg->mac_len ? alg : NULL;
}

bool
new_key_parse_name(const char *text, char out[NAME_TEXT_MAX])
{
	struct name name;

	if (text[0] == '-' || text[strspn(text, NAME_CHARACTERS)] != '\0' ||
	    !name_from_text(text, &name) || name_is_root(&name))
		return false;
	name_lower(&name);
	name_text(&name, out);
	out[strlen(out) - 1] = '\0';
	return true;
}

bool
new_key_write(int fd, const char *name, const char *algorithm)
{
	const struct hmac_alg *alg = find_algorithm(algorithm);
	struct {
		uint8_t octets[HMAC_MAC_MAX];
		char base64[BASE64_TEXT_MAX(HMAC_MAC_MAX)];
		char text[TEXT_MAX];
	} secret;
	struct sbuf out;
	bool is_written;

	assert(alg != NULL);
	arc4random_buf(secret.octets, alg->mac_len);
	base64_encode(secret.octets, alg->mac_len, secret.base64);
	sbuf_init(&out, secret.text, sizeof(secret.text));
	sbuf_addf(&out,
	    "# The TSIG key %s. Use this file as a ddns-mux key_file,\n"
	    "# include it in named.conf, or pass it to nsupdate "
	    "-k.\n" NEW_KEY_FORMAT,
	    name, name, alg->text, secret.base64);
	is_written = setup_text_write(fd, &out);
	explicit_bzero(&secret, sizeof(secret));
	return is_written;
}

bool
new_key_parse_arguments(const char *name, const char *algorithm,
    char parsed[NAME_TEXT_MAX])
{
	if (!new_key_parse_name(name, parsed)) {
		fprintf(stderr,
		    "ddns-muxctl: invalid key name \"%s\": it must be a domain "
		    "name of letters, digits, \".\", \"_\" and \"-\"\n",
		    name);
		return false;
	}
	if (find_algorithm(algorithm) == NULL) {
		fprintf(stderr,
		    "ddns-muxctl: unsupported algorithm \"%s\"; use "
		    "hmac-sha256, hmac-sha384, hmac-sha512 or hmac-sha224\n",
		    algorithm);
		return false;
	}
	return true;
}
