/* SPDX-License-Identifier: ISC */
/*
 * Tests that nothing is accepted or signed while HMAC computation fails. The
 * stubs below replace the real HMAC.
 */
#include "lib/dns/hmac.h"

#include "lib/forward/forward.h"
#include "worker/frontend/verify.h"
#include "conf_build.h"
#include "mux_build.h"

struct hmac {
	enum hmac_hash hash;
};

static bool is_failing;

struct hmac *
hmac_new(enum hmac_hash hash, const uint8_t *key, size_t key_len)
{
	struct hmac *h = malloc(sizeof(*h));

	(void)key;
	(void)key_len;
	assert_non_null(h);
	h->hash = hash;
	return h;
}

void
hmac_free(struct hmac *h)
{
	free(h);
}

bool
hmac_begin(struct hmac *h)
{
	(void)h;
	return true;
}

bool
hmac_add(struct hmac *h, const void *data, size_t len)
{
	(void)h;
	(void)data;
	(void)len;
	return true;
}

bool
hmac_end(struct hmac *h, uint8_t mac[HMAC_MAC_MAX])
{
	memset(mac, (int)h->hash, HMAC_MAC_MAX);
	return !is_failing;
}

/* A client, a target, a request, the forwarded update and its response. */
static struct {
	struct conf conf;
	struct conf_client client;
	struct hmac *hmac;
	struct verifier verifier;
	struct addr from;
	uint8_t data[512], sent[DNS_MSG_MAX], response[512];
	struct request req;
	size_t sent_len, response_len;
	struct forward_state forward;
} w;

static enum action
verify(struct response *response, enum counter *cause)
{
	return verify_message(&w.verifier, &w.from, &w.req, response, cause);
}

static void
make_request(void)
{
	struct tsig_params p = {.key = &w.client.tsig.name,
	    .alg = &w.client.tsig.alg->wire,
	    .hmac = w.hmac,
	    .mac_len = 32,
	    .time_signed = BUILD_NOW,
	    .fudge_s = 300};
	struct mac mac;
	struct wr wr;

	wr_init(&wr, w.data, sizeof(w.data));
	wr.pos = hex_octets(GOLDEN, w.data, sizeof(w.data));
	tsig_write(&wr, &p, &mac);
	assert_true(wr_ok(&wr));
	w.req = (struct request){.data = w.data, .len = wr.pos};
}

/*
 * Sets QR in the forwarded update. The stub's MAC is constant, so it verifies.
 */
static void
make_response(void)
{
	w.forward =
	    (struct forward_state){.id = 0x1234, .time_signed = BUILD_NOW};
	w.sent_len =
	    forward_write(&w.req, &w.client.tsig, w.hmac, &w.forward, w.sent);
	assert_true(w.sent_len > 0 && w.sent_len <= sizeof(w.response));
	memcpy(w.response, w.sent, w.sent_len);
	w.response_len = w.sent_len;
	w.response[2] |= 0x80;
}

static int
set_up(void **state)
{
	struct response response;
	enum counter cause;

	(void)state;
	is_failing = false;
	conf_build(&w.conf, 1, &w.client, 1);
	build_tsig(&w.client.tsig, "key.example", "hmac-sha256", 0);
	w.hmac = hmac_new(HASH_SHA256, NULL, 0);
	w.conf.targets[0].tsig = w.client.tsig;
	w.verifier = (struct verifier){&w.conf, &w.hmac, BUILD_NOW};
	assert_true(addr_parse("192.0.2.1:53", 0, &w.from));
	make_request();
	assert_int_equal(verify(&response, &cause), ACTION_UPDATE);
	make_response();
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	hmac_free(w.hmac);
	return 0;
}

static void
test_request_is_dropped(void **state)
{
	struct response response;
	enum counter cause;

	(void)state;
	is_failing = true;
	assert_int_equal(verify(&response, &cause), ACTION_DROP);
	assert_int_equal(cause, STAT_CRYPTO_ERROR);
	assert_int_equal(response.sign, RESPONSE_WITHOUT_TSIG);
}

static void
test_update_is_not_forwarded(void **state)
{
	(void)state;
	is_failing = true;
	assert_int_equal(forward_write(&w.req, &w.client.tsig, w.hmac,
			     &w.forward, w.sent),
	    0);
}

static void
test_target_response_fails(void **state)
{
	struct forward_context e = {
	    &w.req, &w.client.tsig, w.hmac, &w.forward, BUILD_NOW};
	struct forward_response a;

	(void)state;
	forward_check_response(&e, w.response, w.response_len, &a);
	assert_int_equal(a.kind, FORWARD_VALID);
	is_failing = true;
	forward_check_response(&e, w.response, w.response_len, &a);
	assert_int_equal(a.kind, FORWARD_FAILED);
	assert_int_equal(a.cause, TSTAT_CRYPTO_ERROR);
	assert_false(a.is_authenticated);
}

static void
test_signed_response_is_not_sent(void **state)
{
	struct response response = {.sign = RESPONSE_SIGNED, .has_zone = true};
	uint8_t wire[RESPONSE_LEN_MAX];

	(void)state;
	assert_true(response_write(&w.req, &response, w.hmac, BUILD_NOW, 512,
			wire) > 0);
	is_failing = true;
	assert_int_equal(response_write(&w.req, &response, w.hmac, BUILD_NOW,
			     512, wire),
	    0);
	/* A response without TSIG needs no HMAC. */
	response.sign = RESPONSE_WITHOUT_TSIG;
	assert_true(response_write(&w.req, &response, NULL, BUILD_NOW, 512,
			wire) > 0);
}

int
main(void)
{
	static const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_request_is_dropped, set_up,
		tear_down),
	    cmocka_unit_test_setup_teardown(test_update_is_not_forwarded,
		set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_target_response_fails, set_up,
		tear_down),
	    cmocka_unit_test_setup_teardown(test_signed_response_is_not_sent,
		set_up, tear_down),
	};

	return cmocka_run_group_tests_name("crypto", tests, NULL, NULL);
}
