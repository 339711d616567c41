/* SPDX-License-Identifier: ISC */
/*
 * Fuzzes incoming zone transfers and feeds the RRs to the zone diff. Input: a
 * sequence of responses, each a flags byte, a 16-bit length and the message,
 * which is signed according to the flags.
 */
#include <stdlib.h>
#include <string.h>

#include "../unit/xfr_sign.h"
#include "fuzz.h"
#include "sync/diff.h"

const char fuzz_what[] = "xfr";

#define HEAD_OCTETS 3
#define ID 0xbeef

enum { ORDER_UNSIGNED = 1, ORDER_CORRUPT = 2, ORDER_RAW = 4 };

static struct xfr_in x;
static struct xfr_signer server;
static struct diff diff;

static void
ask(void)
{
	static struct name zone;
	static struct hmac *hmac;
	struct fuzz_world *w = fuzz_world();
	uint8_t data[XFR_REQUEST_SIZE];

	if (hmac == NULL) {
		hmac = fuzz_hmac(w->target_keys[0]);
		FUZZ_CHECK(name_from_text("example.test", &zone));
	}
	FUZZ_CHECK(xfr_in_start(&x, &zone, &w->conf.targets[0].tsig, hmac, ID,
		       FUZZ_NOW, data) != 0);
	server.tsig = &w->conf.targets[0].tsig;
	server.hmac = w->target_hmacs[0];
	server.now_s = FUZZ_NOW;
	server.request = &x.request;
	server.covered_len = 0;
	diff = (struct diff){.zone = &zone};
}

/* Checks that an RR is canonical, in the zone and not server-generated. */
static void
check_record(const struct record *record)
{
	static const char zone[] = "\007example\004test";
	struct ref_name owner, lower;
	size_t end = ref_read_name(record->data, 0, record->len, &owner);
	unsigned type;

	FUZZ_CHECK(owner.len == end);
	FUZZ_CHECK(memcmp(owner.data, record->data, end) == 0);
	lower = owner;
	ref_lower(&lower);
	FUZZ_CHECK(memcmp(owner.data, lower.data, end) == 0);
	FUZZ_CHECK(
	    end >= sizeof(zone) &&
	    memcmp(owner.data + end - sizeof(zone), zone, sizeof(zone)) == 0);
	FUZZ_CHECK(record->len >= end + 6);
	type = ref_u16(record->data, end);
	FUZZ_CHECK(type != 6 && type != 46 && type != 47 && type != 41);
}

static void
take_record(const struct record *record, size_t target)
{
	check_record(record);
	FUZZ_CHECK(diff_add(&diff, target, record));
}

/* Processes one response. is_good is false if its MAC was corrupted. */
static void
take(const uint8_t *data, size_t len, bool is_good)
{
	uint8_t *copy = fuzz_copy(data, len);
	struct record record;
	size_t n = 0;
	bool is_taken;

	fuzz_work_begin();
	is_taken = xfr_in_handle_response(&x, copy, len, FUZZ_NOW);
	FUZZ_CHECK(is_good || !is_taken);
	while (is_taken && xfr_in_next_canonical(&x, &record))
		take_record(&record, n++ % 2);
	fuzz_work_end(FUZZ_WORK(2 * len));
	FUZZ_CHECK(x.state != XFR_REQUESTED);
	FUZZ_CHECK((x.state == XFR_FAILED) == (x.error != NULL));
	free(copy);
}

/* Delivers the next response of the input. Returns the bytes consumed. */
static size_t
send_answer(const uint8_t *data, size_t size)
{
	static uint8_t bytes[DNS_MSG_MAX];
	unsigned orders = data[0];
	size_t len = ref_u16(data, 1);
	bool is_signed;
	struct wr w;

	if (len > size - HEAD_OCTETS)
		len = size - HEAD_OCTETS;
	wr_init(&w, bytes, sizeof(bytes));
	wr_bytes(&w, data + HEAD_OCTETS, len);
	if (len >= DNS_HEADER_LEN && (orders & ORDER_RAW) == 0)
		memcpy(bytes, "\xbe\xef\x84\0", 4);
	is_signed = (orders & ORDER_UNSIGNED) == 0 && len >= DNS_HEADER_LEN &&
		    xfr_sign(&server, &w);
	if (is_signed && (orders & ORDER_CORRUPT) != 0)
		bytes[w.pos - 7] ^= 1;
	if (!is_signed && !xfr_sign_cover(&server, bytes, len))
		return size;
	take(bytes, is_signed ? w.pos : len,
	    !is_signed || (orders & ORDER_CORRUPT) == 0);
	return HEAD_OCTETS + len;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ask();
	while (size > HEAD_OCTETS && x.state < XFR_ENDED) {
		size_t n = send_answer(data, size);

		data += n;
		size -= n;
	}
	FUZZ_CHECK(diff_end_first(&diff, 3));
	diff_free(&diff);
	return 0;
}
