/* SPDX-License-Identifier: ISC */
/* Tests lib/dns/hmac with a libcrypto that imitates OpenSSL 3.0.2. */
#include "lib/dns/hmac.h"

#include "check.h"

#include <openssl/evp.h>
#include <openssl/opensslv.h>

#if OPENSSL_VERSION_NUMBER >= 0x30000000L
#include <dlfcn.h>

#include <openssl/crypto.h>

typedef int mac_init_fn(EVP_MAC_CTX *, const unsigned char *, size_t,
    const OSSL_PARAM *);

unsigned
OPENSSL_version_major(void)
{
	return 3;
}

unsigned
OPENSSL_version_minor(void)
{
	return 0;
}

unsigned
OPENSSL_version_patch(void)
{
	return 2;
}

/* Without a key, it succeeds and does nothing. */
int
EVP_MAC_init(EVP_MAC_CTX *ctx, const unsigned char *key, size_t keylen,
    const OSSL_PARAM params[])
{
	void *symbol = dlsym(RTLD_NEXT, "EVP_MAC_init");
	mac_init_fn *real;

	assert_non_null(symbol);
	memcpy(&real, &symbol, sizeof(real));
	return key == NULL ? 1 : real(ctx, key, keylen, params);
}
#endif

static void
test_each_mac_is_the_same(void **state)
{
	static const uint8_t key[32] = {1};
	struct hmac *hmac = hmac_new(HASH_SHA256, key, sizeof(key));
	uint8_t macs[2][HMAC_MAC_MAX] = {{0}};
	size_t i;

	(void)state;
	assert_non_null(hmac);
	for (i = 0; i < NELEM(macs); i++) {
		assert_true(hmac_begin(hmac));
		assert_true(hmac_add(hmac, "message", strlen("message")));
		assert_true(hmac_end(hmac, macs[i]));
	}
	assert_memory_equal(macs[0], macs[1], sizeof(macs[0]));
	hmac_free(hmac);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_each_mac_is_the_same),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
