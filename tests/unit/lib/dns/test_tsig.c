/* SPDX-License-Identifier: ISC */
/* Tests lib/dns/tsig against RFC 8945 and the vectors in tests/data/vectors. */
#include "lib/dns/tsig.h"

#include "lib/base/base64.h"
#include "lib/dns/dns.h"
#include "lib/dns/msg.h"
#include "mux_build.h"

#define MSG_MAX 2048
#define TIME_MAX 0xffffffffffff

/* Extends enum tsig_result with the failures that precede verification. */
enum { MALFORMED = TSIG_FAILED + 1, STRUCTURE, UNSIGNED, NRESULTS };

static const char *const result_names[NRESULTS] = {"ok", "formerr", "badsig",
    "badtime", "badtrunc", "failed", "malformed", "structure", "unsigned"};

static int
verify_in_place(const uint8_t *wire, size_t len, const struct tsig_policy *p)
{
	struct msg m;
	struct tsig t;

	if (msg_parse(wire, len, &m) != MSG_OK)
		return STRUCTURE;
	if (m.tsig_start == 0)
		return UNSIGNED;
	if (!tsig_parse(wire, len, m.tsig_start, &t))
		return MALFORMED;
	return (int)tsig_verify(wire, m.tsig_start, &t, p);
}

/* Verifies an exact-size heap copy, so that ASan detects overreads. */
static int
verify(const uint8_t *wire, size_t len, const struct tsig_policy *p)
{
	uint8_t *copy = octets_dup(wire, len);
	int result = verify_in_place(copy, len, p);

	free(copy);
	return result;
}

static void
check_result(const char *row, int got, int want)
{
	if (got != want)
		fail_msg("row \"%s\": %s, not %s", row, result_names[got],
		    result_names[want]);
}

/* --- vectors ----------------------------------------------------------- */

struct vector {
	char title[80];
	struct name key;
	uint8_t secret[128];
	size_t secret_len;
	const struct hmac_alg *alg;
	uint64_t now;
	unsigned min;
	struct mac request;
	uint8_t message[MSG_MAX];
	size_t len;
	int want;
	bool is_written;
	struct tsig_policy policy;
};

typedef void vector_test(const struct vector *v);

static void
set_field(struct vector *v, const char *word, const char *value)
{
	int i;

	if (strcmp(word, "case") == 0)
		snprintf(v->title, sizeof(v->title), "%.79s", value);
	else if (strcmp(word, "key") == 0)
		build_name(value, &v->key);
	else if (strcmp(word, "secret") == 0)
		check_row(v->title,
		    base64_decode(value, strlen(value), v->secret,
			sizeof(v->secret), &v->secret_len));
	else if (strcmp(word, "alg") == 0)
		v->alg = hmac_alg_by_text(value);
	else if (strcmp(word, "now") == 0)
		v->now = strtoull(value, NULL, 10);
	else if (strcmp(word, "min") == 0)
		v->min = (unsigned)strtoul(value, NULL, 10);
	else if (strcmp(word, "request") == 0)
		v->request.len = (uint8_t)hex_octets(value, v->request.data,
		    sizeof(v->request.data));
	else if (strcmp(word, "message") == 0)
		v->len = hex_octets(value, v->message, sizeof(v->message));
	else if (strcmp(word, "write") == 0)
		v->is_written = strcmp(value, "yes") == 0;
	else if (strcmp(word, "result") == 0) {
		for (i = 0; strcmp(result_names[i], value) != 0; i++)
			check_row(v->title, i + 1 < NRESULTS);
		v->want = i;
	} else
		fail_msg("%s: unknown field %s", v->title, word);
}

static void
run_vector(struct vector *v, vector_test *test)
{
	check_row(v->title, v->alg != NULL && v->len > 0 && v->want >= 0);
	v->policy = (struct tsig_policy){.alg = v->alg,
	    .mac_min = (uint8_t)(v->min > 0 ? v->min : v->alg->mac_len),
	    .max_fudge_s = UINT16_MAX,
	    .request = v->request.len > 0 ? &v->request : NULL,
	    .now_s = v->now};
	v->policy.hmac = hmac_new(v->alg->hash, v->secret, v->secret_len);
	check_row(v->title, v->policy.hmac != NULL);
	test(v);
	hmac_free(v->policy.hmac);
}

/*
 * Reads a "word value" line and its indented continuation lines. Returns false
 * at end of file.
 */
static bool
next_field(FILE *f, char line[256], char *word, char *value)
{
	*word = *value = '\0';
	for (;;) {
		if (line[0] == '\t') {
			check_row(word, strlen(value) < 2 * MSG_MAX);
			strcat(value, line);
		} else if (line[0] != '#' && line[0] != '\0') {
			size_t n = strcspn(line, " ");

			if (*word != '\0')
				return true;
			memcpy(word, line, n);
			word[n] = '\0';
			strcpy(value, line[n] == ' ' ? line + n + 1 : "");
		}
		if (fgets(line, 256, f) == NULL) {
			line[0] = '\0';
			return *word != '\0';
		}
		line[strcspn(line, "\n")] = '\0';
	}
}

static unsigned
read_vectors(const char *file, vector_test *test)
{
	char path[512], line[256] = "", word[256], value[2 * MSG_MAX + 256];
	struct vector v = {.want = -1};
	unsigned count = 0;
	FILE *f;

	snprintf(path, sizeof(path), "%s/data/vectors/%s", TEST_DIR, file);
	f = fopen(path, "r");
	check_row(path, f != NULL);
	while (next_field(f, line, word, value)) {
		if (strcmp(word, "case") == 0) {
			if (count++ > 0)
				run_vector(&v, test);
			v = (struct vector){.want = -1};
		}
		set_field(&v, word, value);
	}
	fclose(f);
	check_row(path, count > 0);
	run_vector(&v, test);
	return count;
}

static void
for_all_vectors(vector_test *test)
{
	static const struct {
		const char *file;
		unsigned cases;
	} files[] = {{"golden.vec", 39}, {"kea.vec", 15}, {"kea-d2.vec", 18},
	    {"miekg-dns.vec", 11}, {"bind.vec", 3}};
	size_t i;

	for (i = 0; i < NELEM(files); i++)
		check_row_int(files[i].file, read_vectors(files[i].file, test),
		    files[i].cases);
}

static void
verify_vector(const struct vector *v)
{
	check_result(v->title, verify(v->message, v->len, &v->policy), v->want);
	/* The HMAC context must be reusable. */
	check_result(v->title, verify(v->message, v->len, &v->policy), v->want);
}

static void
test_vectors_verify(void **state)
{
	(void)state;
	for_all_vectors(verify_vector);
}

static uint64_t
other_time(const struct tsig *t)
{
	struct rd r;

	rd_init(&r, t->other, t->other_len);
	return t->other_len == 6 ? rd_u48(&r) : 0;
}

/* Checks that tsig_write() reproduces another implementation's output. */
static void
write_vector(const struct vector *v)
{
	struct tsig_params p = {.key = &v->key,
	    .alg = &v->alg->wire,
	    .hmac = v->policy.hmac,
	    .request = v->policy.request};
	uint8_t buf[MSG_MAX];
	struct msg m;
	struct tsig t;
	struct mac mac;
	struct wr w;

	if (!v->is_written)
		return;
	check_row(v->title, msg_parse(v->message, v->len, &m) == MSG_OK);
	check_row(v->title, tsig_parse(v->message, v->len, m.tsig_start, &t));
	p.mac_len = (uint8_t)t.mac_len;
	p.time_signed = t.time_signed;
	p.fudge_s = t.fudge_s;
	p.error = (enum tsig_error)t.error;
	p.other_time = other_time(&t);
	wr_init(&w, buf, sizeof(buf));
	wr_bytes(&w, v->message, m.tsig_start);
	wr_patch_u16(&w, 10, m.counts[MSG_ADDITIONAL] - 1u);
	tsig_write(&w, &p, &mac);
	check_row(v->title, wr_ok(&w));
	check_row_octets(v->title, buf, w.pos, v->message, v->len);
	check_row_octets(v->title, mac.data, mac.len, t.mac, t.mac_len);
	check_row_int(v->title, tsig_len(&p), v->len - m.tsig_start);
}

static void
test_vectors_are_reproduced(void **state)
{
	(void)state;
	for_all_vectors(write_vector);
}

/* --- mutations --------------------------------------------------------- */

/* After a bit flip, the MAC is valid only if it does not cover that bit. */
static void
flip_vector(const struct vector *v)
{
	uint8_t wire[MSG_MAX];
	char row[160];
	struct msg m;
	size_t bit;
	int got;

	if (v->want != TSIG_OK)
		return;
	check_row(v->title, msg_parse(v->message, v->len, &m) == MSG_OK);
	for (bit = 0; bit < 8 * v->len; bit++) {
		memcpy(wire, v->message, v->len);
		wire[bit / 8] ^= (uint8_t)(1u << bit % 8);
		got = verify(wire, v->len, &v->policy);
		snprintf(row, sizeof(row), "%s: bit %zu of octet %zu: %s",
		    v->title, bit % 8, bit / 8, result_names[got]);
		check_row_int(row, got == TSIG_OK,
		    build_is_harmless(v->message, m.tsig_start, bit));
		/* These results imply a valid MAC. */
		check_row(row, got != TSIG_BADTIME && got != TSIG_BADTRUNC);
	}
}

static void
test_bit_flips_are_detected(void **state)
{
	(void)state;
	for_all_vectors(flip_vector);
}

/* Checks that the message is rejected if it is truncated or extended. */
static void
truncate_vector(const struct vector *v)
{
	uint8_t longer[MSG_MAX] = {0};
	struct tsig t;
	struct msg m;
	size_t len;

	if (v->want != TSIG_OK)
		return;
	check_row(v->title, msg_parse(v->message, v->len, &m) == MSG_OK);
	memcpy(longer, v->message, v->len);
	for (len = 0; len < v->len + 20; len++) {
		if (len != v->len)
			check_result(v->title, verify(longer, len, &v->policy),
			    STRUCTURE);
	}
	/* tsig_parse() also checks the length. */
	for (len = m.tsig_start; len < v->len + 20; len++) {
		uint8_t *copy = octets_dup(longer, len);

		check_row_int(v->title, tsig_parse(copy, len, m.tsig_start, &t),
		    len == v->len);
		free(copy);
	}
}

static void
test_wrong_length_is_rejected(void **state)
{
	(void)state;
	for_all_vectors(truncate_vector);
}

/* --- forged messages --------------------------------------------------- */

#define D63 "abcdefghipabcdefghipabcdefghipabcdefghipabcdefghipabcdefghipqrs"
#define D61 "abcdefghipabcdefghipabcdefghipabcdefghipabcdefghipabcdefghipq"
#define NAME_255 D63 "." D63 "." D63 "." D61

#define MAC_HEX "000102030405060708090a0b0c0d0e0f"

/*
 * A signed message and the verifier's policy. frontend/test_verify.c has the
 * cases that a client can cause, and checks the responses too.
 */
struct forge {
	const char *name;
	int want;
	struct tsig_spec tsig;
	const char *msg; /* hex, unsigned; default: GOLDEN */
	long long now_off; /* verifier's clock minus BUILD_NOW */
	uint16_t max_fudge_s;
	uint8_t mac_min; /* 0 requires the full MAC */
	const char *request, *known_request; /* hex: signer's, verifier's */
};

/* Returns a policy for the default key. The caller frees its hmac. */
static struct tsig_policy
policy_of(const char *alg, uint8_t mac_min)
{
	struct conf_tsig key;

	build_tsig(&key, "key.example", alg, mac_min);
	return (struct tsig_policy){.alg = key.alg,
	    .hmac = build_hmac(&key, false),
	    .mac_min = key.mac_min,
	    .max_fudge_s = 300,
	    .now_s = BUILD_NOW};
}

static struct mac
mac_of(const char *hex)
{
	struct mac mac = {0};

	if (hex != NULL)
		mac.len = (uint8_t)hex_octets(hex, mac.data, sizeof(mac.data));
	return mac;
}

static int
verify_forge(const struct forge *f, const char *alg)
{
	struct tsig_policy p = policy_of(alg, f->mac_min);
	struct mac request = mac_of(f->request), mac;
	struct mac known = mac_of(f->known_request);
	uint8_t buf[MSG_MAX];
	struct build_out o = {buf, 0};
	int result;

	build_hex(&o, f->msg != NULL ? f->msg : GOLDEN);
	build_sign(&o, &f->tsig, &request, &mac);
	p.now_s = (uint64_t)(BUILD_NOW + f->now_off);
	p.max_fudge_s = f->max_fudge_s;
	p.request = known.len > 0 ? &known : NULL;
	result = verify(buf, o.len, &p);
	hmac_free(p.hmac);
	return result;
}

#define FUDGE_65535(cap, off) \
	.tsig = {.fudge_off = 65235}, .max_fudge_s = cap, .now_off = off
#define MAC_HEX_4 MAC_HEX MAC_HEX MAC_HEX MAC_HEX
#define MAC_HEX_16 MAC_HEX_4 MAC_HEX_4 MAC_HEX_4 MAC_HEX_4

static const struct forge forges[] = {
    {.name = "golden", .want = TSIG_OK},
    {"request MAC of 16 octets", TSIG_OK, .request = MAC_HEX,
	.known_request = MAC_HEX},
    {"request MAC of 64 octets", TSIG_OK, .request = MAC_HEX_4,
	.known_request = MAC_HEX_4},
    {"request MAC longer than hashed", TSIG_BADSIG, .request = MAC_HEX,
	.known_request = MAC_HEX "10"},
    {"request MAC not hashed", TSIG_BADSIG, .known_request = MAC_HEX},

    {"fudge 65535, at the limit", TSIG_OK, FUDGE_65535(65535, 65535)},
    {"fudge 65535, exceeded", TSIG_BADTIME, FUDGE_65535(65535, 65536)},
    {"capped to 3600, at the limit", TSIG_OK, FUDGE_65535(3600, 3600)},
    {"capped to 3600, exceeded", TSIG_BADTIME, FUDGE_65535(3600, 3601)},
    {"capped to 3600, ahead", TSIG_BADTIME, FUDGE_65535(3600, -3601)},
    {"capped to 0, exceeded", TSIG_BADTIME, FUDGE_65535(0, 1)},
    {"the cap does not widen", TSIG_BADTIME, .max_fudge_s = 3600,
	.now_off = 301},
    {"low 48 bits agree", TSIG_BADTIME, FUDGE_65535(65535, TIME_MAX + 1)},

    {"class hashed as IN", TSIG_BADSIG, .tsig = {.is_class_in_hashed = true}},
    {"TTL hashed as 5", TSIG_BADSIG, .tsig = {.ttl_hashed = 5}},
    {"partly compressed owner", TSIG_OK,
	.tsig = {.key = "key.example.test", .key_hex = "036b6579 c00c"}},
    {"MAC over another name", TSIG_BADSIG, .tsig = {.key_hex = "c00c"}},
    {"algorithm points to the owner", TSIG_OK,
	.tsig = {.key = "hmac-sha256", .alg_hex = "c03d"}},
    {"both names of 255 octets, Other Data", TSIG_OK,
	.tsig = {.key = NAME_255, .alg = NAME_255, .other = MAC_HEX MAC_HEX}},
    {"both names the root", TSIG_OK, .tsig = {.key = ".", .alg = "."}},
    {"Other Data of 512 octets", TSIG_OK,
	.tsig = {.other = MAC_HEX_16 MAC_HEX_16}},
    {"Other Len 65535", MALFORMED, .tsig = {.other_len_off = 65535}},
    {"no zone", TSIG_OK, .msg = "beef 2800 0000 0000 0000 0000"},
};

static void
test_verification_follows_rfc8945(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(forges); i++)
		check_result(forges[i].name,
		    verify_forge(&forges[i], "hmac-sha256"), forges[i].want);
}

/* --- MAC lengths ------------------------------------------------------- */

static const unsigned mac_lens[] = {
    0, 1, 9, 10, 13, 14, 15, 16, 20, 24, 28, 31, 32, 33, 48, 64};

/*
 * The expected result for each of mac_lens when the policy requires a full MAC:
 * S is BADSIG, F FORMERR, T BADTRUNC and O OK (RFC 8945 5.2.2.1).
 */
static const struct {
	const char *alg, *want;
} mac_rows[] = {
    {"hmac-md5", "SFFTTTTOFFFFFFFF"},
    {"hmac-sha1", "SFFTTTTTOFFFFFFF"},
    {"hmac-sha224", "SFFFFTTTTTOFFFFF"},
    {"hmac-sha256", "SFFFFFFTTTTTOFFF"},
    {"hmac-sha256-128", "SFFFFFFOFFFFFFFF"},
    {"hmac-sha384", "SFFFFFFFFTTTTTOF"},
    {"hmac-sha384-192", "SFFFFFFFFOFFFFFF"},
    {"hmac-sha512", "SFFFFFFFFFFFTTTO"},
    {"hmac-sha512-256", "SFFFFFFFFFFFOFFF"},
};

static void
check_mac_len(const char *alg, unsigned mac_len, char letter)
{
	static const char letters[] = "OFS-T"; /* by enum tsig_result */
	int want = (int)(strchr(letters, letter) - letters);
	struct forge f = {.tsig = {.mac_len = mac_len > 0 ? (int)mac_len : -1}};
	char row[64];

	snprintf(row, sizeof(row), "%s, MAC of %u", alg, mac_len);
	f.tsig.alg =
	    strcmp(alg, "hmac-md5") == 0 ? "hmac-md5.sig-alg.reg.int" : alg;
	check_result(row, verify_forge(&f, alg), want);
	f.tsig.is_mac_flipped = true;
	check_result(row, verify_forge(&f, alg),
	    want == TSIG_FORMERR ? TSIG_FORMERR : TSIG_BADSIG);
	f.tsig.is_mac_flipped = false;
	f.mac_min = 1; /* accept any truncation that the RFC allows */
	check_result(row, verify_forge(&f, alg),
	    want == TSIG_BADTRUNC ? TSIG_OK : want);
}

static void
test_mac_length_is_checked(void **state)
{
	size_t i, n;

	(void)state;
	for (i = 0; i < NELEM(mac_rows); i++) {
		check_row_int(mac_rows[i].alg, strlen(mac_rows[i].want),
		    NELEM(mac_lens));
		for (n = 0; n < NELEM(mac_lens); n++)
			check_mac_len(mac_rows[i].alg, mac_lens[n],
			    mac_rows[i].want[n]);
	}
}

static void
test_fields_are_parsed(void **state)
{
	static const struct tsig_spec s = {
	    .key = "KEy.examplE", .id_off = 1, .error = 18, .other = "010203"};
	uint8_t buf[MSG_MAX];
	struct build_out o = {buf, 0};
	struct mac mac;
	struct tsig t;

	(void)state;
	build_hex(&o, GOLDEN);
	build_sign(&o, &s, NULL, &mac);
	assert_true(tsig_parse(buf, o.len, 61, &t));
	check_row_hex("key", t.key.data, t.key.len,
	    "036b6579 076578616d706c65 00");
	check_row_hex("algorithm", t.alg.data, t.alg.len,
	    "0b686d61632d736861323536 00");
	assert_int_equal(t.time_signed, BUILD_NOW);
	assert_int_equal(t.fudge_s, 300);
	check_row_octets("MAC", t.mac, t.mac_len, mac.data, 32);
	assert_int_equal(t.original_id, 0xbef0);
	assert_int_equal(t.error, 18);
	check_row_hex("Other Data", t.other, t.other_len, "010203");
	/* A record of another type is rejected. */
	buf[61 + 13 + 1]++;
	assert_false(tsig_parse(buf, o.len, 61, &t));
	assert_false(tsig_parse(buf, 61, 30, &t));
}

static void
test_arcount_zero_is_rejected(void **state)
{
	struct tsig_policy p = policy_of("hmac-sha256", 0);
	uint8_t buf[MSG_MAX];
	struct build_out o = {buf, 0};
	struct mac mac;
	struct tsig t;

	(void)state;
	build_hex(&o, GOLDEN);
	build_sign(&o, &(struct tsig_spec){0}, NULL, &mac);
	assert_true(tsig_parse(buf, o.len, 61, &t));
	assert_int_equal(tsig_verify(buf, 61, &t, &p), TSIG_OK);
	buf[11] = 0;
	assert_int_not_equal(tsig_verify(buf, 61, &t, &p), TSIG_OK);
	hmac_free(p.hmac);
}

/* --- writing ----------------------------------------------------------- */

static const struct {
	const char *name;
	enum tsig_error error;
	bool is_signed, has_request;
	const char *key;
	size_t other_len;
} writes[] = {
    {"request", TSIG_ERROR_NONE, true, false, "key.example", 0},
    {"response", TSIG_ERROR_NONE, true, true, "key.example", 0},
    {"BADSIG", TSIG_ERROR_BADSIG, false, true, "key.example", 0},
    {"BADKEY", TSIG_ERROR_BADKEY, false, false, "key.example", 0},
    {"BADTIME", TSIG_ERROR_BADTIME, true, true, "key.example", 6},
    {"BADTRUNC", TSIG_ERROR_BADTRUNC, true, true, "key.example", 0},
    {"longest key name", TSIG_ERROR_NONE, true, true, NAME_255, 0},
    {"longest key name, BADTIME", TSIG_ERROR_BADTIME, true, true, NAME_255, 6},
    {"root as key name", TSIG_ERROR_NONE, true, false, ".", 0},
};

struct write_case {
	char row[96];
	struct name key;
	struct tsig_params params;
	struct tsig_policy policy;
	struct mac request;
	uint8_t base[MSG_MAX];
	size_t base_len, want_len;
};

static void
setup_write(struct write_case *c, size_t i, const struct hmac_alg *alg)
{
	memset(c, 0, sizeof(*c));
	c->policy = policy_of(alg->text, 0);
	snprintf(c->row, sizeof(c->row), "%s, %s", writes[i].name, alg->text);
	build_name(writes[i].key, &c->key);
	c->request.len = alg->mac_min;
	memset(c->request.data, 0x77, alg->mac_min);
	c->params = (struct tsig_params){.key = &c->key,
	    .alg = &alg->wire,
	    .hmac = writes[i].is_signed ? c->policy.hmac : NULL,
	    .mac_len = alg->mac_len,
	    .request = writes[i].has_request ? &c->request : NULL,
	    .time_signed = BUILD_NOW,
	    .fudge_s = 300,
	    .error = writes[i].error,
	    .other_time = BUILD_NOW + 1000};
	c->policy.request = c->params.request;
	c->base_len = hex_octets(GOLDEN, c->base, sizeof(c->base));
	c->want_len = c->base_len + c->key.len + 10 + alg->wire.len + 16 +
		      (writes[i].is_signed ? alg->mac_len : 0) +
		      writes[i].other_len;
}

static void
check_written(const struct write_case *c, size_t i, const uint8_t *wire,
    const struct mac *mac)
{
	uint8_t want[MSG_MAX];
	struct tsig t;

	memcpy(want, c->base, c->base_len);
	want[11]++; /* ARCOUNT */
	check_row_octets(c->row, wire, c->base_len, want, c->base_len);
	check_result(c->row, verify(wire, c->want_len, &c->policy),
	    writes[i].is_signed ? TSIG_OK : TSIG_BADSIG);
	check_row(c->row, tsig_parse(wire, c->want_len, c->base_len, &t));
	check_row(c->row, name_eq(&t.key, &c->key));
	check_row_octets(c->row, t.mac, t.mac_len, mac->data, mac->len);
	check_row_int(c->row, mac->len,
	    writes[i].is_signed ? c->params.mac_len : 0);
	check_row_int(c->row, t.error, writes[i].error);
	check_row_int(c->row, t.original_id, 0xbeef);
	check_row_int(c->row, t.time_signed, BUILD_NOW);
	check_row_int(c->row, t.fudge_s, 300);
	check_row_int(c->row, t.other_len, writes[i].other_len);
	if (t.other_len > 0)
		check_row_int(c->row, other_time(&t), BUILD_NOW + 1000);
}

/* Signs into a heap block of cap bytes, so that ASan detects overflows. */
static void
check_write(const struct write_case *c, size_t i, size_t cap)
{
	uint8_t *buf = malloc(cap);
	struct mac mac;
	struct wr w;

	check_row(c->row, buf != NULL);
	wr_init(&w, buf, cap);
	wr_bytes(&w, c->base, c->base_len);
	tsig_write(&w, &c->params, &mac);
	check_row_int(c->row, wr_ok(&w), cap >= c->want_len);
	check_row(c->row, w.pos <= cap);
	if (wr_ok(&w)) {
		check_row_int(c->row, w.pos, c->want_len);
		check_written(c, i, buf, &mac);
	} else {
		check_row_octets(c->row, buf, c->base_len, c->base,
		    c->base_len);
	}
	free(buf);
}

static void
test_write_respects_capacity(void **state)
{
	const struct hmac_alg *alg = NULL;
	struct write_case c;
	size_t i, cap;

	(void)state;
	while ((alg = hmac_alg_next(alg)) != NULL) {
		for (i = 0; i < NELEM(writes); i++) {
			setup_write(&c, i, alg);
			check_row_int(c.row, tsig_len(&c.params),
			    c.want_len - c.base_len);
			for (cap = c.base_len; cap < c.want_len + 3; cap++)
				check_write(&c, i, cap);
			hmac_free(c.policy.hmac);
		}
	}
}

static void
test_write_truncates_mac(void **state)
{
	const struct hmac_alg *alg = NULL;
	struct write_case c;

	(void)state;
	while ((alg = hmac_alg_next(alg)) != NULL) {
		unsigned len;

		for (len = alg->mac_min; len <= alg->mac_len; len++) {
			setup_write(&c, 1, alg);
			c.params.mac_len = c.policy.mac_min = (uint8_t)len;
			c.want_len -= alg->mac_len - len;
			check_write(&c, 1, c.want_len - 1);
			check_write(&c, 1, c.want_len);
			hmac_free(c.policy.hmac);
		}
	}
}

static const struct {
	const char *name;
	unsigned arcount;
	bool ok;
} arcounts[] = {
    {"none yet", 0, true},
    {"an OPT", 1, true},
    {"into the high octet", 255, true},
    {"last that fits", 65534, true},
    {"overflow", 65535, false},
};

static void
test_write_increments_arcount(void **state)
{
	struct write_case c;
	uint8_t buf[MSG_MAX];
	struct mac mac;
	struct tsig t;
	struct wr w;
	size_t i;

	(void)state;
	setup_write(&c, 0, hmac_alg_by_text("hmac-sha256"));
	for (i = 0; i < NELEM(arcounts); i++) {
		const char *name = arcounts[i].name;

		wr_init(&w, buf, sizeof(buf));
		wr_bytes(&w, c.base, c.base_len);
		wr_patch_u16(&w, 10, arcounts[i].arcount);
		tsig_write(&w, &c.params, &mac);
		check_row_int(name, wr_ok(&w), arcounts[i].ok);
		if (!arcounts[i].ok)
			continue;
		check_row_int(name, buf[10] << 8 | buf[11],
		    arcounts[i].arcount + 1);
		/* The digest uses the ARCOUNT without the TSIG record. */
		check_row(name, tsig_parse(buf, w.pos, c.base_len, &t));
		check_result(name,
		    (int)tsig_verify(buf, c.base_len, &t, &c.policy), TSIG_OK);
	}
	hmac_free(c.policy.hmac);
}

static const struct {
	const char *name;
	size_t base_len;
	uint64_t time_signed, other_time;
	unsigned mac_len;
	enum tsig_error error;
	bool has_failed, is_unsigned, ok;
} bad_params[] = {
    {"valid", 61, 1, 1, 32, TSIG_ERROR_BADTIME, .ok = true},
    {"header only", 12, 1, 1, 32, TSIG_ERROR_NONE, .ok = true},
    {"latest times", 61, TIME_MAX, TIME_MAX, 32, TSIG_ERROR_BADTIME,
	.ok = true},
    {"failed before", 61, 1, 1, 32, TSIG_ERROR_NONE, .has_failed = true},
    {"no header", 0, 1, 1, 32, TSIG_ERROR_NONE, .ok = false},
    {"half a header", 11, 1, 1, 32, TSIG_ERROR_NONE, .ok = false},
    {"Time Signed of 49 bits", 61, TIME_MAX + 1, 1, 32, TSIG_ERROR_NONE,
	.ok = false},
    {"Time Signed of 49 bits, unsigned", 61, TIME_MAX + 1, 1, 32,
	TSIG_ERROR_BADKEY, .is_unsigned = true},
    {"Other Data of 49 bits", 61, 1, TIME_MAX + 1, 32, TSIG_ERROR_BADTIME,
	.ok = false},
    {"MAC longer than any", 61, 1, 1, 65, TSIG_ERROR_NONE, .ok = false},
};

static void
test_write_rejects_invalid_params(void **state)
{
	struct write_case c;
	uint8_t buf[MSG_MAX];
	struct mac mac;
	struct wr w;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(bad_params); i++) {
		setup_write(&c, 0, hmac_alg_by_text("hmac-sha256"));
		c.params.time_signed = bad_params[i].time_signed;
		c.params.other_time = bad_params[i].other_time;
		c.params.mac_len = (uint8_t)bad_params[i].mac_len;
		c.params.error = bad_params[i].error;
		if (bad_params[i].is_unsigned)
			c.params.hmac = NULL;
		wr_init(&w, buf, sizeof(buf));
		wr_bytes(&w, c.base, bad_params[i].base_len);
		if (bad_params[i].has_failed)
			wr_u8(&w, 256);
		tsig_write(&w, &c.params, &mac);
		check_row_int(bad_params[i].name, wr_ok(&w), bad_params[i].ok);
		if (!bad_params[i].ok)
			check_row_octets(bad_params[i].name, buf,
			    bad_params[i].base_len, c.base,
			    bad_params[i].base_len);
		hmac_free(c.policy.hmac);
	}
}

/* A response verifies only with the exact request MAC (RFC 8945 4.3.1). */
static void
test_response_covers_request_mac(void **state)
{
	struct write_case c;
	uint8_t buf[MSG_MAX];
	struct mac request, mac;
	struct wr w;
	unsigned bit;

	(void)state;
	setup_write(&c, 0, hmac_alg_by_text("hmac-sha1"));
	wr_init(&w, buf, sizeof(buf));
	wr_bytes(&w, c.base, c.base_len);
	tsig_write(&w, &c.params, &request);
	c.params.request = c.policy.request = &request;
	wr_init(&w, buf, sizeof(buf));
	wr_bytes(&w, c.base, c.base_len);
	wr_patch_u16(&w, 2, 0xa800);
	tsig_write(&w, &c.params, &mac);
	assert_true(wr_ok(&w));
	check_result("chained", verify(buf, w.pos, &c.policy), TSIG_OK);
	for (bit = 0; bit < 8 * 20; bit++) {
		request.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
		check_result("one bit", verify(buf, w.pos, &c.policy),
		    TSIG_BADSIG);
		request.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	for (request.len = 0; request.len < 20; request.len++)
		check_result("shorter", verify(buf, w.pos, &c.policy),
		    TSIG_BADSIG);
	c.policy.request = NULL;
	check_result("none", verify(buf, w.pos, &c.policy), TSIG_BADSIG);
	hmac_free(c.policy.hmac);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_vectors_verify),
	    cmocka_unit_test(test_vectors_are_reproduced),
	    cmocka_unit_test(test_bit_flips_are_detected),
	    cmocka_unit_test(test_wrong_length_is_rejected),
	    cmocka_unit_test(test_verification_follows_rfc8945),
	    cmocka_unit_test(test_mac_length_is_checked),
	    cmocka_unit_test(test_fields_are_parsed),
	    cmocka_unit_test(test_arcount_zero_is_rejected),
	    cmocka_unit_test(test_write_respects_capacity),
	    cmocka_unit_test(test_write_truncates_mac),
	    cmocka_unit_test(test_write_increments_arcount),
	    cmocka_unit_test(test_write_rejects_invalid_params),
	    cmocka_unit_test(test_response_covers_request_mac),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
