/* SPDX-License-Identifier: ISC */
/*
 * Tests lib/dns/name: wire format and compression (RFC 1035 3.1, 4.1.4),
 * presentation format, and comparison.
 */
#include "check.h"

#include "lib/dns/name.h"

#define HEADER "000000000000000000000000"
#define LONG_TEXT 2048

/* 63 octets of a label, without its length. */
#define L10 "61626364656667686970"
#define L63 L10 L10 L10 L10 L10 L10 "717273"
#define L61 L10 L10 L10 L10 L10 L10 "71"
#define NAME_255 "3f" L63 "3f" L63 "3f" L63 "3d" L61 "00"
#define NAME_256 "3f" L63 "3f" L63 "3f" L63 "3e" L61 "7200"

static const struct {
	const char *name;
	const char *hex; /* data after the header, ending in the name */
	size_t at; /* offset of the name to read */
	const char *want; /* NULL if invalid */
} reads[] = {
    {"root", "00", 12, "00"},
    {"one label", "0161 00", 12, "016100"},
    {"case is kept", "024162 0343644500", 12, "024162 0343644500"},
    {"labels are 8 bit", "0400 2e ff 41 00", 12, "04002eff4100"},
    {"label of 63 octets", "3f" L63 "00", 12, "3f" L63 "00"},
    {"255 octets", NAME_255, 12, NAME_255},
    {"pointer to a name before", "0161 00 0162 c00c", 15, "0162016100"},
    {"pointer only", "0161 00 c00c", 15, "016100"},
    {"pointer to a part of it", "0161 0162 00 0163 c00e", 17, "0163016200"},
    {"pointer to a root", "00 0162 c00c", 13, "016200"},
    {"two pointers", "0161 00 0162 c00c 0163 c00f", 19, "01630162016100"},
    {"pointer to a pointer", "0161 00 c00c c00f", 17, "016100"},
    {"offset of 9 bits",
	HEADER HEADER HEADER HEADER HEADER HEADER HEADER HEADER HEADER HEADER
	    HEADER HEADER HEADER HEADER HEADER HEADER HEADER HEADER HEADER
		HEADER HEADER "016100 c108",
	267, "016100"},
    {"255 octets through a pointer",
	"3f" L63 "3f" L63 "3f" L63 "00 3d" L61 "c00c", 205,
	"3d" L61 "3f" L63 "3f" L63 "3f" L63 "00"},

    {"empty", "", 12, NULL},
    {"256 octets", NAME_256, 12, NULL},
    {"256 octets through a pointer",
	"3f" L63 "3f" L63 "3f" L63 "00 3e" L61 "61 c00c", 205, NULL},
    {"label of 64 octets (type 01)", "40" L63 "6100", 12, NULL},
    {"label type 01", "41 6100", 12, NULL},
    {"label type 01, all bits", "7f" L63 L63 "6100", 12, NULL},
    {"label type 10", "81 6100", 12, NULL},
    {"label type 10, all bits", "bf" L63 L63 L63 "6100", 12, NULL},
    {"label type 01 after a pointer", "4100 c00c", 14, NULL},
    {"pointer to itself", "c00c", 12, NULL},
    {"pointer forward", "c00e 00", 12, NULL},
    {"pointer past the end", "ffff", 12, NULL},
    {"pointer into the header", "00 c00b", 13, NULL},
    {"pointer to the ID", "00 c000", 13, NULL},
    {"cycle of two, from the first", "c00e c00c", 12, NULL},
    {"cycle of two, from the second", "c00e c00c", 14, NULL},
    {"pointer to its own first label", "0161 c00c", 12, NULL},
    {"pointer to its own second label", "0161 0162 c00e", 12, NULL},
    {"pointer into its own label", "0201 61 c00d", 12, NULL},
    {"target's label runs into the name",
	"0261 c00c 61626364 61626364"
	"61626364 00",
	14, NULL},
    {"target's label runs past the name", "0361 c00c 00", 14, NULL},
    {"target ends where the name begins", "0161 c00c", 14, NULL},
    {"target is half a pointer", "00 c0 0c 616263646162636461626364 c00d", 14,
	NULL},
    {"second target runs into the first",
	"0261 c00c c00e 61626364616263646162 00", 16, NULL},
    {"second pointer forward", "c00e 0161 00 c00c", 17, NULL},
    {"second pointer to itself", "c00c c00c", 14, NULL},
    {"second pointer to its own label", "0161 c00c c00c", 16, NULL},
    {"half a pointer at the end", "c0", 12, NULL},
    {"label without its octets", "0361", 12, NULL},
    {"no root at the end", "0161", 12, NULL},
};

/* Writes an empty header followed by hex, and returns the length. */
static size_t
message(const char *hex, uint8_t *buf, size_t cap)
{
	memset(buf, 0, 12);
	return 12 + hex_octets(hex, buf + 12, cap - 12);
}

static void
test_read_validates_wire_format(void **state)
{
	uint8_t buf[600];
	struct name got;
	struct rd r;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(reads); i++) {
		const char *name = reads[i].name;
		size_t len = message(reads[i].hex, buf, sizeof(buf));
		uint8_t *copy = octets_dup(buf, len);

		rd_init(&r, copy, len);
		r.pos = reads[i].at;
		name_read(&r, &got);
		check_row_int(name, rd_ok(&r), reads[i].want != NULL);
		if (reads[i].want != NULL) {
			check_row_hex(name, got.data, got.len, reads[i].want);
			check_row_int(name, r.pos, len);
		} else {
			check_row_int(name, got.len, 1);
			check_row_int(name, got.data[0], 0);
		}
		free(copy);
	}
}

/* A truncated name is rejected without reading past the end. */
static void
test_read_rejects_truncated_names(void **state)
{
	uint8_t buf[600];
	struct name got;
	struct rd r;
	size_t i, cut;

	(void)state;
	for (i = 0; i < NELEM(reads); i++) {
		size_t len = message(reads[i].hex, buf, sizeof(buf));

		for (cut = reads[i].at; cut < len; cut++) {
			uint8_t *copy = octets_dup(buf, cut);

			rd_init(&r, copy, cut);
			r.pos = reads[i].at;
			name_read(&r, &got);
			if (reads[i].want != NULL)
				check_row(reads[i].name, !rd_ok(&r));
			check_row(reads[i].name, r.pos <= cut);
			free(copy);
		}
	}
}

static void
test_read_keeps_earlier_failure(void **state)
{
	static const uint8_t buf[] = {1, 'a', 0};
	struct name got;
	struct rd r;

	(void)state;
	rd_init(&r, buf, sizeof(buf));
	rd_fail(&r);
	name_read(&r, &got);
	assert_false(rd_ok(&r));
	assert_int_equal(r.pos, 0);
	assert_true(name_is_root(&got));
}

/* A name in RDATA may point outside the RDATA, but must end within it. */
static void
test_read_stays_within_rdata(void **state)
{
	uint8_t buf[64];
	size_t len = message("0161 00 0162 c00c 00", buf, sizeof(buf));
	struct rd r, rdata;
	struct name got;
	size_t part;

	(void)state;
	for (part = 0; part <= 4; part++) {
		rd_init(&r, buf, len);
		r.pos = 15;
		rd_sub(&r, part, &rdata);
		name_read(&rdata, &got);
		check_row_int("RDATA", rd_ok(&rdata), part == 4);
		check_row("RDATA", rd_ok(&r));
	}
	check_row_hex("RDATA", got.data, got.len, "0162016100");
	assert_true(rd_at_end(&rdata));
}

/* Writes a name of n one-octet labels, and returns its length. */
static size_t
put_labels(uint8_t *buf, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++) {
		buf[2 * i] = 1;
		buf[2 * i + 1] = 'a';
	}
	buf[2 * n] = 0;
	return 2 * n + 1;
}

static void
test_read_limits_labels(void **state)
{
	uint8_t buf[300];
	struct name got;
	struct rd r;
	size_t n;

	(void)state;
	for (n = 120; n < 140; n++) {
		size_t len = put_labels(buf, n);

		rd_init(&r, buf, len);
		name_read(&r, &got);
		check_row_int("labels", rd_ok(&r), n <= 127);
		if (n <= 127)
			check_row_octets("labels", got.data, got.len, buf, len);
	}
}

/* The message is a root label and a chain of pointers that leads to it. */
static void
test_read_limits_pointers(void **state)
{
	uint8_t buf[13 + 2 * 200] = {0};
	struct name got;
	struct rd r;
	size_t n, target = 12;

	(void)state;
	for (n = 1; n <= 200; n++) {
		size_t at = 13 + 2 * (n - 1);

		buf[at] = (uint8_t)(0xc0 | target >> 8);
		buf[at + 1] = (uint8_t)target;
		target = at;
		rd_init(&r, buf, at + 2);
		r.pos = at;
		name_read(&r, &got);
		check_row_int("pointers", rd_ok(&r), n <= 127);
	}
}

/* Reads a name of 127 labels with a pointer after each label. */
static void
test_read_accepts_pointer_per_label(void **state)
{
	uint8_t buf[600] = {0}, want[NAME_LEN_MAX];
	size_t want_len = put_labels(want, 127), i, at = 13, target = 12;
	struct name got;
	struct rd r;

	(void)state;
	for (i = 0; i < 127; i++) {
		buf[at] = 1;
		buf[at + 1] = 'a';
		buf[at + 2] = (uint8_t)(0xc0 | target >> 8);
		buf[at + 3] = (uint8_t)target;
		target = at;
		at += 4;
	}
	rd_init(&r, buf, at);
	r.pos = target;
	name_read(&r, &got);
	assert_true(rd_at_end(&r));
	check_row_octets("labels", got.data, got.len, want, want_len);
}

static void
test_write_respects_capacity(void **state)
{
	uint8_t buf[8];
	struct name n;
	struct wr w;
	size_t cap;

	(void)state;
	assert_true(name_from_text("Ab.c", &n));
	for (cap = 0; cap <= sizeof(buf); cap++) {
		wr_init(&w, buf, cap);
		name_write(&w, &n);
		check_row_int("capacity", wr_ok(&w), cap >= 6);
		check_row_hex("capacity", buf, w.pos,
		    cap >= 6 ? "024162016300" : "");
	}
}

#define D63 "abcdefghipabcdefghipabcdefghipabcdefghipabcdefghipabcdefghipqrs"
#define D61 "abcdefghipabcdefghipabcdefghipabcdefghipabcdefghipabcdefghipq"

static const struct {
	const char *name;
	const char *text;
	const char *hex; /* NULL if invalid */
	const char *back; /* expected output; NULL if equal to text */
} texts[] = {
    {"root", ".", "00", NULL},
    {"final dot", "example.org.", "076578616d706c65036f726700", NULL},
    {"no final dot", "example.org", "076578616d706c65036f726700",
	"example.org."},
    {"case is kept", "AbC.", "0341624300", NULL},
    {"digits, hyphen, underscore", "_a-1.", "045f612d3100", NULL},
    {"escaped dot", "a\\.b.", "03612e6200", "a\\046b."},
    {"label is a dot", "\\..", "012e00", "\\046."},
    {"escaped backslash", "\\\\.", "015c00", "\\092."},
    {"escaped letter", "\\a.", "016100", "a."},
    {"escaped number", "\\097.", "016100", "a."},
    {"number of a dot", "a\\046b.", "03612e6200", NULL},
    {"number 0", "\\000.", "010000", NULL},
    {"number 255", "\\255.", "01ff00", NULL},
    {"a digit after a number", "\\0000.", "02003000", NULL},
    {"space", "a b.", "0361206200", "a\\032b."},
    {"quote", "\".", "012200", "\\034."},
    {"equal sign", "=.", "013d00", "\\061."},
    {"octet above ASCII", "\xe9.", "01e900", "\\233."},
    {"label of 63", D63 ".", "3f" L63 "00", NULL},
    {"255 octets", D63 "." D63 "." D63 "." D61, NAME_255,
	D63 "." D63 "." D63 "." D61 "."},
    {"255 octets, final dot", D63 "." D63 "." D63 "." D61 ".", NAME_255, NULL},

    {"empty", "", NULL, NULL},
    {"two dots", "..", NULL, NULL},
    {"dot at the start", ".a", NULL, NULL},
    {"empty label", "a..b", NULL, NULL},
    {"empty label at the end", "a..", NULL, NULL},
    {"nothing escaped", "a\\", NULL, NULL},
    {"only a backslash", "\\", NULL, NULL},
    {"one digit", "\\1", NULL, NULL},
    {"one digit, a letter", "\\1a2", NULL, NULL},
    {"two digits", "\\12", NULL, NULL},
    {"two digits, a letter", "\\12a", NULL, NULL},
    {"number 256", "\\256", NULL, NULL},
    {"number 999", "\\999", NULL, NULL},
    {"label of 64", D63 "a", NULL, NULL},
    {"label of 64, final dot", D63 "a.", NULL, NULL},
    {"label of 64, not the first", "a." D63 "a.b", NULL, NULL},
    {"256 octets", D63 "." D63 "." D63 "." D61 "a", NULL, NULL},
    {"256 octets, final dot", D63 "." D63 "." D63 "." D61 "a.", NULL, NULL},
    {"257 octets", D63 "." D63 "." D63 "." D63 ".", NULL, NULL},
    {"256 octets by the last label", D63 "." D63 "." D63 "." D61 ".a", NULL,
	NULL},
    {"far too long", D63 "." D63 "." D63 "." D63 "." D63, NULL, NULL},
};

static void
test_text_is_parsed_and_formatted(void **state)
{
	char buf[NAME_TEXT_MAX];
	struct name got;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(texts); i++) {
		const char *name = texts[i].name;
		const char *back = texts[i].back;
		/* An exact-size copy lets ASan detect overreads. */
		char *copy = (char *)octets_dup(texts[i].text,
		    strlen(texts[i].text) + 1);
		bool ok = name_from_text(copy, &got);

		free(copy);
		check_row_int(name, ok, texts[i].hex != NULL);
		if (!ok)
			continue;
		check_row_hex(name, got.data, got.len, texts[i].hex);
		check_row(name, name_text(&got, buf) == buf);
		if (back == NULL)
			back = texts[i].text;
		check_row_octets(name, buf, strlen(buf), back, strlen(back));
	}
}

static bool
is_safe_in_a_log(const char *text)
{
	for (; *text != '\0'; text++) {
		if (*text <= ' ' || *text > '~' || *text == '"')
			return false;
	}
	return true;
}

/* Every octet value is safe to log and survives a round trip. */
static void
test_text_escapes_unsafe_octets(void **state)
{
	struct name n = {4, {2, 0, 'b', 0}}, back;
	char buf[NAME_TEXT_MAX], row[16], text[16];
	unsigned c;

	(void)state;
	for (c = 0; c < 256; c++) {
		snprintf(row, sizeof(row), "octet %u", c);
		n.data[1] = (uint8_t)c;
		name_text(&n, buf);
		check_row(row, is_safe_in_a_log(buf));
		check_row(row, name_from_text(buf, &back));
		check_row_octets(row, back.data, back.len, n.data, 4);
		snprintf(text, sizeof(text), "\\%03ub", c);
		check_row(row, name_from_text(text, &back));
		check_row_octets(row, back.data, back.len, n.data, 4);
	}
}

/* Knot loads no other characters, and a shell interprets none of these. Older
 * files in state_dir have the sparse style. */
static void
test_styles_escape_what_they_must(void **state)
{
	static const struct {
		const char *usual, *literal, *sparse;
	} rows[] = {
	    {"A-_/9.*.", "A-_/9.\\042.", "A-_/9.*."},
	    {"\\045a.-b.a\\042.", "\\045a.-b.a\\042.", "-a.-b.a*."},
	    {"Bob\\039s\\032\\043.", "Bob\\039s\\032\\043.", "Bob's\\032+."},
	    {"\\046\\064\\061.", "\\046\\064\\061.", "\\.\\@\\061."},
	};
	char buf[NAME_TEXT_MAX];
	struct name name;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		assert_true(name_from_text(rows[i].sparse, &name));
		assert_string_equal(name_text(&name, buf), rows[i].usual);
		assert_string_equal(name_format(&name, NAME_LITERAL, buf),
		    rows[i].literal);
		assert_string_equal(name_format(&name, NAME_SPARSE, buf),
		    rows[i].sparse);
	}
}

/* The text is longest when every octet is escaped. */
static void
test_longest_text_fits(void **state)
{
	struct name n, back;
	char *buf = malloc(NAME_TEXT_MAX);

	(void)state;
	assert_non_null(buf);
	memset(n.data, 0, sizeof(n.data));
	n.data[0] = n.data[64] = n.data[128] = 63;
	n.data[192] = 61;
	n.len = 255;
	name_text(&n, buf);
	assert_int_equal(strlen(buf), 250 * 4 + 4);
	assert_true(name_from_text(buf, &back));
	check_row_octets("longest", back.data, back.len, n.data, n.len);
	free(buf);
}

/* Converts names of 3 to 255 octets from text and back. */
static void
test_every_length_round_trips(void **state)
{
	char text[LONG_TEXT], back[NAME_TEXT_MAX];
	struct name n;
	size_t len, i;

	(void)state;
	for (len = 1; len <= 300; len++) {
		for (i = 0; i < len; i++)
			text[i] = i % 8 == 7 && i + 1 < len ? '.' : 'a';
		text[len] = '\0';
		check_row_int("length", name_from_text(text, &n), len <= 253);
		if (len > 253)
			continue;
		check_row_int("length", n.len, len + 2);
		name_text(&n, back);
		text[len] = '.';
		check_row_octets("length", back, strlen(back), text, len + 1);
	}
}

static const struct {
	const char *name, *below, *zone;
	bool want;
} subdomains[] = {
    {"apex", "example.org", "example.org", true},
    {"one below", "a.example.org", "example.org", true},
    {"two below", "b.a.example.org", "example.org", true},
    {"case", "A.EXAMPLE.oRg", "eXample.Org", true},
    {"root zone", "example.org", ".", true},
    {"root in the root zone", ".", ".", true},
    {"above", "org", "example.org", false},
    {"root", ".", "example.org", false},
    {"unrelated", "example.com", "example.org", false},
    {"same end, no boundary", "badexample.org", "example.org", false},
    {"same end, no boundary, deeper", "a.badexample.org", "example.org", false},
    {"dot inside a label", "a\\.example.org", "example.org", false},
    {"zone at the start", "example.org.com", "example.org", false},
    {"zone as octets of a label", "x\\007example\\003org\\000", "example.org",
	false},
    {"zone's first label inside a label", "x\\007example.org", "example.org",
	false},
    {"same length", "axample.org", "example.org", false},
    {"8-bit labels", "a.\\001\\255.org", "\\001\\255.org", true},
    {"8 bit has no case", "\\192.org", "\\224.org", false},
};

static void
test_subdomain_respects_labels(void **state)
{
	struct name n, zone;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(subdomains); i++) {
		const char *name = subdomains[i].name;

		check_row(name, name_from_text(subdomains[i].below, &n));
		check_row(name, name_from_text(subdomains[i].zone, &zone));
		check_row_int(name, name_is_subdomain(&n, &zone),
		    subdomains[i].want);
	}
}

/* A name is a subdomain of each of its suffixes, but not the reverse. */
static void
test_subdomain_of_every_suffix(void **state)
{
	struct name n, zone;
	size_t skip;

	(void)state;
	assert_true(name_from_text("a.bb.ccc.dddd.eeeee", &n));
	for (skip = 0; skip < n.len; skip += n.data[skip] + 1u) {
		zone.len = (uint8_t)(n.len - skip);
		memcpy(zone.data, n.data + skip, zone.len);
		check_row("suffix", name_is_subdomain(&n, &zone));
		check_row_int("suffix", name_is_subdomain(&zone, &n),
		    skip == 0);
		if (zone.len == 1)
			break;
		zone.data[zone.len - 2] ^= 1; /* the last character */
		check_row("suffix", !name_is_subdomain(&n, &zone));
	}
}

static uint8_t
ascii_lower(unsigned c)
{
	return (uint8_t)(c >= 'A' && c <= 'Z' ? c + 32 : c);
}

static void
test_only_ascii_case_is_folded(void **state)
{
	struct name a = {3, {1, 0, 0}}, b = a;
	unsigned x, y;

	(void)state;
	for (x = 0; x < 256; x++) {
		for (y = 0; y < 256; y++) {
			a.data[1] = (uint8_t)x;
			b.data[1] = (uint8_t)y;
			check_row_int("pair", name_eq(&a, &b),
			    ascii_lower(x) == ascii_lower(y));
		}
		name_lower(&a);
		check_row_int("lower", a.data[1], ascii_lower(x));
	}
}

static const struct {
	const char *name, *a, *b;
	bool want;
} pairs[] = {
    {"same", "example.org", "example.org", true},
    {"case", "eXaMpLe.ORG", "ExAmPlE.org", true},
    {"root", ".", ".", true},
    {"root and non-root", ".", "a", false},
    {"one shorter", "example.org", "a.example.org", false},
    {"start of the other", "example", "example.org", false},
    {"same octets, other boundary", "ab.c", "a.bc", false},
    {"dot in a label", "a\\.b", "a.b", false},
};

static void
test_eq_compares_whole_labels(void **state)
{
	struct name a, b;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(pairs); i++) {
		check_row(pairs[i].name, name_from_text(pairs[i].a, &a));
		check_row(pairs[i].name, name_from_text(pairs[i].b, &b));
		check_row_int(pairs[i].name, name_eq(&a, &b), pairs[i].want);
		check_row_int(pairs[i].name, name_eq(&b, &a), pairs[i].want);
		check_row_int(pairs[i].name, name_is_root(&a),
		    strcmp(pairs[i].a, ".") == 0);
	}
}

static int
sign(int v)
{
	return (v > 0) - (v < 0);
}

static const char *const ordered[] = {".", "a", "b", "z", "\\255", "aa", "ab",
    "a.b", "b.a", "aaa", "a.a.a", "\\000.a", "example.org", "example.com",
    "a.example.org", "b.example.org", D63, D63 "." D63 "." D63 "." D61,
    "\\001\\001\\001"};

static void
test_cmp_is_a_total_order(void **state)
{
	struct name n[NELEM(ordered)];
	size_t i, j, k;

	(void)state;
	for (i = 0; i < NELEM(ordered); i++)
		check_row(ordered[i], name_from_text(ordered[i], &n[i]));
	for (i = 0; i < NELEM(ordered); i++) {
		for (j = 0; j < NELEM(ordered); j++) {
			int ij = sign(name_cmp(&n[i], &n[j]));

			check_row_int(ordered[i], ij,
			    -sign(name_cmp(&n[j], &n[i])));
			check_row_int(ordered[i], ij == 0, i == j);
			for (k = 0; k < NELEM(ordered); k++) {
				if (ij < 0 && name_cmp(&n[j], &n[k]) < 0)
					check_row(ordered[i],
					    name_cmp(&n[i], &n[k]) < 0);
			}
		}
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_read_validates_wire_format),
	    cmocka_unit_test(test_read_rejects_truncated_names),
	    cmocka_unit_test(test_read_keeps_earlier_failure),
	    cmocka_unit_test(test_read_stays_within_rdata),
	    cmocka_unit_test(test_read_limits_labels),
	    cmocka_unit_test(test_read_limits_pointers),
	    cmocka_unit_test(test_read_accepts_pointer_per_label),
	    cmocka_unit_test(test_write_respects_capacity),
	    cmocka_unit_test(test_text_is_parsed_and_formatted),
	    cmocka_unit_test(test_text_escapes_unsafe_octets),
	    cmocka_unit_test(test_styles_escape_what_they_must),
	    cmocka_unit_test(test_longest_text_fits),
	    cmocka_unit_test(test_every_length_round_trips),
	    cmocka_unit_test(test_subdomain_respects_labels),
	    cmocka_unit_test(test_subdomain_of_every_suffix),
	    cmocka_unit_test(test_only_ascii_case_is_folded),
	    cmocka_unit_test(test_eq_compares_whole_labels),
	    cmocka_unit_test(test_cmp_is_a_total_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
