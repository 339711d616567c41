/* SPDX-License-Identifier: ISC */
/* Tests the Base64 encoder and decoder. */
#include "lib/base/base64.h"

#include "check.h"

static void
base64_is_strict_and_round_trips(void **state)
{
	/* RFC 4648 10 and edge cases; out is NULL for invalid input. */
	static const struct {
		const char *in, *out;
		size_t len;
	} rows[] = {
	    {"", "", 0},
	    {"Zg==", "f", 1},
	    {"Zm8=", "fo", 2},
	    {"Zm9v", "foo", 3},
	    {"Zm9vYg==", "foob", 4},
	    {"Zm9vYmE=", "fooba", 5},
	    {"Zm9vYmFy", "foobar", 6},
	    {"+/+/", "\xfb\xff\xbf", 3},
	    {"AAAA", "\0\0\0", 3},
	    {"Zg", NULL, 0},
	    {"Zg=", NULL, 0},
	    {"Zm8", NULL, 0},
	    {"Zg===", NULL, 0},
	    {"Zm9v=", NULL, 0},
	    {"Zm9v====", NULL, 0},
	    {"Z===", NULL, 0},
	    {"====", NULL, 0},
	    {"=", NULL, 0},
	    {"Z=g=", NULL, 0},
	    {"=Zg=", NULL, 0},
	    {"Zg==Zg==", NULL, 0},
	    {"Zh==", NULL, 0},
	    {"Zm9=", NULL, 0},
	    {"Zm 9", NULL, 0},
	    {" Zm9v", NULL, 0},
	    {"Zm9v\n", NULL, 0},
	    {"Zm9\n", NULL, 0},
	    {"-_-_", NULL, 0},
	    {"Zm9!", NULL, 0},
	    {"Zm9\xc3", NULL, 0},
	};
	uint8_t out[16];
	char text[BASE64_TEXT_MAX(6)];
	size_t i, len;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		if (base64_decode(rows[i].in, strlen(rows[i].in), out,
			sizeof(out), &len) != (rows[i].out != NULL))
			fail_msg("\"%s\"", rows[i].in);
		if (rows[i].out == NULL)
			continue;
		assert_int_equal(len, rows[i].len);
		assert_memory_equal(out, rows[i].out, len);
		base64_encode(out, len, text);
		assert_string_equal(text, rows[i].in);
	}
}

static void
base64_respects_capacity(void **state)
{
	static const char *const texts[] = {"Zm9v", "Zm9vYg==", "Zm9vYmE="};
	uint8_t out[8];
	size_t i, cap, len, need;

	(void)state;
	for (i = 0; i < NELEM(texts); i++) {
		need = 3 + i;
		for (cap = 0; cap < sizeof(out); cap++) {
			memset(out, 0xee, sizeof(out));
			assert_int_equal(base64_decode(texts[i],
					     strlen(texts[i]), out, cap, &len),
			    cap >= need);
			if (cap < sizeof(out))
				assert_int_equal(out[cap], 0xee);
		}
	}
	assert_false(base64_decode("Zm\0v", 4, out, sizeof(out), &len));
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test(base64_is_strict_and_round_trips),
	    cmocka_unit_test(base64_respects_capacity),
	};

	return cmocka_run_group_tests_name("base64", tests, NULL, NULL);
}
