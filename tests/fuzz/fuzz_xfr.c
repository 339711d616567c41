/* SPDX-License-Identifier: ISC */
/*
 * Fuzzes incoming zone transfers and feeds the RRs to the zone diff. Input: a
 * sequence of responses, each a mode byte, a 16-bit length and the message,
 * which is signed according to the mode.
 */
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "sync/rules/diff.h"

const char fuzz_target_name[] = "xfr";

#define PREFIX_LEN 3
#define ID 0xbeef

enum { MODE_UNSIGNED = 1, MODE_CORRUPT = 2, MODE_RAW = 4 };

static struct xfr_in x;
static struct build_stream server;
static struct diff diff;

static void
start_transfer(void)
{
	static struct name zone;
	static struct hmac *hmac;
	struct fuzz_env *w = fuzz_env();
	uint8_t data[DNS_MSG_MAX];

	if (hmac == NULL) {
		hmac = fuzz_hmac(w->target_keys[0]);
		FUZZ_CHECK(name_from_text("example.test", &zone));
	}
	FUZZ_CHECK(xfr_in_start(&x, &zone, &w->conf.targets[0].tsig, hmac, ID,
		       FUZZ_NOW, data) != 0);
	build_stream_init(&server, &x.sent.mac);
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
	FUZZ_CHECK(end >= sizeof(zone) &&
		   memcmp(owner.data + end - sizeof(zone), zone,
		       sizeof(zone)) == 0);
	FUZZ_CHECK(record->len >= end + 6);
	type = build_u16_at(record->data, end);
	FUZZ_CHECK(type != 6 && type != 46 && type != 47 && type != 41);
}

static void
add_record(const struct record *record, size_t target)
{
	check_record(record);
	FUZZ_CHECK(diff_add(&diff, target, record));
}

/* Processes one response. is_valid is false if its MAC was corrupted. */
static void
process(const uint8_t *data, size_t len, bool is_valid)
{
	uint8_t *copy = octets_dup(data, len);
	struct record record;
	size_t n = 0;
	bool is_accepted;

	fuzz_work_begin();
	is_accepted = xfr_in_handle_response(&x, copy, len, FUZZ_NOW);
	FUZZ_CHECK(is_valid || !is_accepted);
	while (is_accepted && xfr_in_next_canonical(&x, &record))
		add_record(&record, n++ % 2);
	fuzz_work_end(FUZZ_WORK(2 * len));
	FUZZ_CHECK(x.state != XFR_REQUESTED);
	FUZZ_CHECK((x.state == XFR_FAILED) == (x.error != NULL));
	free(copy);
}

/* Delivers the next response of the input. Returns the bytes consumed. */
static size_t
send_response(const uint8_t *data, size_t size)
{
	static uint8_t bytes[BUILD_LEN_MAX];
	struct build_out o = {bytes, 0};
	struct tsig_spec s = fuzz_spec(fuzz_env()->target_keys[0]);
	unsigned mode = data[0];
	size_t len = build_u16_at(data, 1);

	if (len > size - PREFIX_LEN)
		len = size - PREFIX_LEN;
	build_put(&o, data + PREFIX_LEN, len);
	if (len >= DNS_HEADER_LEN && (mode & MODE_RAW) == 0)
		memcpy(bytes, "\xbe\xef\x84\0", 4);
	s.is_missing = (mode & MODE_UNSIGNED) != 0 || len < DNS_HEADER_LEN;
	s.is_mac_flipped = !s.is_missing && (mode & MODE_CORRUPT) != 0;
	if (!build_stream_add(&server, &o, s) || o.len > DNS_MSG_MAX)
		return size;
	process(bytes, o.len, !s.is_mac_flipped);
	return PREFIX_LEN + len;
}

/* Compares the transfer's DNSSEC keys with themselves, and with none. */
static void
check_signing(void)
{
	static const struct conf conf;
	const struct signing copies[] = {x.signing, x.signing, {.nkeys = 0}};
	bool is_signed = x.signing.nkeys > 0 && !x.signing.has_overflowed;
	char warning[SIGNING_TEXT_SIZE];

	FUZZ_CHECK(x.signing.nkeys <= SIGNING_KEYS_MAX);
	FUZZ_CHECK(x.signing.nsignatures <= SIGNING_KEYS_MAX);
	FUZZ_CHECK(signing_check(&conf, copies, targets_below(2), warning) !=
		   targets_below(2));
	(void)signing_check(&conf, copies, targets_below(3), warning);
	FUZZ_CHECK((warning[0] != '\0') == is_signed);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	start_transfer();
	while (size > PREFIX_LEN && x.state < XFR_ENDED) {
		size_t n = send_response(data, size);

		data += n;
		size -= n;
	}
	check_signing();
	FUZZ_CHECK(diff_end_first(&diff, 3));
	diff_free(&diff);
	return 0;
}
