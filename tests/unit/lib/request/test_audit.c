/* SPDX-License-Identifier: ISC */
/* Tests the format of the audit log. */
#include "conf_build.h"
#include "check.h"

#include "lib/base/log.h"
#include "lib/request/audit.h"

#define START "audit id=1.0.7 record=3"
#define COMMON START " client=192.0.2.9:53/udp key=kea. zone=test. "
#define RESULTS " rcode=NOERROR target.a=NOERROR target.name=timeout"

static const struct {
	const char *label, *owner;
	uint16_t class, type;
	uint32_t ttl;
	const char *hex;
	const char *change; /* the fields between COMMON and RESULTS */
	const char *data; /* without the outer quotes; NULL: no such field */
} rows[] = {
    {"add", "h.test", CLASS_IN, 1, 60, "c0000207",
	"op=add name=h.test. type=A ttl=60", "192.0.2.7"},
    {"delete a record", "h.test", CLASS_NONE, 15, 0, "000a 016d 00",
	"op=delete name=h.test. type=MX ttl=0", "10 m."},
    {"delete an RRset", "h.test", CLASS_ANY, 1, 0, "",
	"op=delete-rrset name=h.test. type=A ttl=0", NULL},
    {"delete a name", "H.Test", CLASS_ANY, 255, 0, "",
	"op=delete-name name=h.test. type=ANY ttl=0", NULL},
    {"base64", "h.test", CLASS_IN, 49, 1, "000201 6310",
	"op=add name=h.test. type=DHCID ttl=1", "AAIBYxA="},
    {"empty data", "test", CLASS_IN, 65280, UINT32_MAX, "",
	"op=add name=test. type=TYPE65280 ttl=4294967295", "\\\\# 0"},
    {"hostile owner", "\\010\\032k=\\034.test", CLASS_ANY, 1, 0, "",
	"op=delete-rrset name=\\010\\032k\\061\\034.test. type=A ttl=0", NULL},
    {"hostile name in data", "test", CLASS_IN, 12, 1, "04 22203d0a 00",
	"op=add name=test. type=PTR ttl=1", "\\\\034\\\\032\\\\061\\\\010."},
    {"hostile string", "test", CLASS_IN, 16, 1, "06 22206b3d0a5c",
	"op=add name=test. type=TXT ttl=1",
	"\\\"\\\\\\\" k\\\\061\\\\010\\\\\\\\\\\""},
};

static struct conf conf;
static struct name key, zone;
static char scratch[RDATA_TEXT_MAX];
static char lines[8][LOG_LINE_MAX];
static size_t nlines;

static void
store_line(void *arg, const char *line)
{
	(void)arg;
	assert_true(nlines < NELEM(lines));
	assert_true(strlen(line) < LOG_LINE_MAX);
	strlcpy(lines[nlines++], line, LOG_LINE_MAX);
}

static struct audit
make_audit(void)
{
	nlines = 0;
	conf_build(&conf, 3, NULL, 0);
	strlcpy(conf.targets[0].name, "a", CONF_NAME_MAX);
	strlcpy(conf.targets[2].name, "name", CONF_NAME_MAX);
	assert_true(name_from_text("kea", &key));
	assert_true(name_from_text("test", &zone));
	return (struct audit){.id = "1.0.7",
	    .client = "192.0.2.9:53/udp",
	    .key = &key,
	    .zone = &zone,
	    .rcode = "NOERROR",
	    .conf = &conf,
	    .results = {"NOERROR", NULL, "timeout"},
	    .scratch = scratch,
	    .emit = store_line};
}

static void
test_records_are_formatted(void **state)
{
	char buf[LOG_LINE_MAX];
	uint8_t wire[64];
	struct sbuf want;
	size_t i;

	(void)state;
	for (i = 0; i < NELEM(rows); i++) {
		struct audit a = make_audit();
		struct rr rr = {.class = rows[i].class,
		    .type = rows[i].type,
		    .ttl = rows[i].ttl};

		assert_true(name_from_text(rows[i].owner, &rr.owner));
		rd_init(&rr.rdata, wire,
		    hex_octets(rows[i].hex, wire, sizeof(wire)));
		audit_record(&a, 3, &rr);
		sbuf_init(&want, buf, sizeof(buf));
		sbuf_addf(&want, COMMON "%s" RESULTS, rows[i].change);
		if (rows[i].data != NULL)
			sbuf_addf(&want, " data=\"%s\"", rows[i].data);
		check_row_int(rows[i].label, (int)nlines, 1);
		check_row_octets(rows[i].label, lines[0], strlen(lines[0]),
		    want.text, want.len);
	}
}

/* Checks the concatenated values of a key, as they appear in the lines. */
static void
check_joined(const char *start, const char *ends, const char *want)
{
	const char *value;
	size_t i, len;

	for (i = 0; i < nlines; i++) {
		if ((value = strstr(lines[i], start)) == NULL)
			continue;
		value += strlen(start);
		len = strcspn(value, ends);
		assert_int_equal(strncmp(value, want, len), 0);
		assert_int_equal(value[len], ends[0]);
		want += len;
	}
	assert_string_equal(want, "");
}

static void
check_parts(void)
{
	char start[64];
	size_t i;

	for (i = 0; i < nlines; i++) {
		const char *end = lines[i] + strlen(lines[i]) - 9;

		snprintf(start, sizeof(start), START " part=%zu ", i + 1);
		assert_int_equal(strncmp(lines[i], start, strlen(start)) == 0,
		    i > 0);
		assert_int_equal(strcmp(end, " more=yes") == 0, i + 1 < nlines);
	}
}

/* The length of the client varies, to move the line breaks through all fields.
 * The names are the longest possible. */
static void
test_long_values_are_continued(void **state)
{
	char client[1100] = "", name[NAME_TEXT_MAX], data[1400];
	struct rr rr = {.class = CLASS_IN, .type = TYPE_PTR};
	struct sbuf want;
	size_t len, i;

	(void)state;
	rr.owner.len = NAME_LEN_MAX;
	rr.owner.data[0] = rr.owner.data[64] = rr.owner.data[128] = 63;
	rr.owner.data[192] = 61;
	rd_init(&rr.rdata, rr.owner.data, rr.owner.len);
	name_text(&rr.owner, name);
	sbuf_init(&want, data, sizeof(data));
	for (i = 0; name[i] != '\0'; i++)
		sbuf_addf(&want, "%s%c", name[i] == '\\' ? "\\" : "", name[i]);
	for (len = 0; len + 1 < sizeof(client); len++) {
		struct audit a = make_audit();

		client[len] = 'c';
		a.client = client;
		a.zone = &rr.owner;
		audit_record(&a, 3, &rr);
		check_parts();
		check_joined(" client=", " ", client);
		check_joined(" zone=", " ", name);
		check_joined(" name=", " ", name);
		check_joined(" target.name=", " ", "timeout");
		check_joined(" data=\"", "\"", data);
	}
}

static void
count_line(void *size, const char *line)
{
	*(size_t *)size += LOG_LINE_OVERHEAD + strlen(line);
}

/* Fills a name with labels of one octet value, up to about this length. */
static struct name
make_name(uint8_t octet, size_t len)
{
	struct name name = {.len = 1};

	while (name.len + 32u <= len) {
		name.data[name.len - 1] = 31;
		memset(name.data + name.len, octet, 31);
		name.len += 32;
	}
	return name;
}

static void
test_size_is_within_its_bound(void **state)
{
	static const uint16_t types[] = {TYPE_TXT, TYPE_PTR, TYPE_DHCID, 65280};
	static const uint8_t octets[] = {'a', '"', '=', '\\', 0xff};
	static uint8_t buf[DNS_MSG_MAX];
	size_t i, k, size;

	(void)state;
	for (i = 0; i < 8 * 8 * NELEM(types) * NELEM(octets); i++) {
		uint8_t octet = octets[i / 64 % NELEM(octets)];
		uint16_t type = types[i / 64 / NELEM(octets)];
		struct name name = make_name(octet, i % 8 * 32 + 1);
		size_t count = type == TYPE_TXT ? 1 + i / 8 % 8 * 30 : 1;
		struct audit a = make_audit();
		struct rd r, records;
		struct rr rr;
		struct wr w;

		key = zone = make_name(octet, i / 8 % 8 * 32 + 1);
		wr_init(&w, buf, sizeof(buf));
		name_write(&w, &name);
		wr_u16(&w, type);
		wr_u16(&w, CLASS_IN);
		wr_u32(&w, INT32_MAX);
		wr_u16(&w, (uint16_t)(count * name.len));
		for (k = 0; k < count; k++)
			name_write(&w, &name);
		rd_init(&r, buf, w.pos);
		records = r;
		rr_read(&r, &rr);
		size = 0;
		a.emit = count_line;
		a.arg = &size;
		audit_record(&a, UINT16_MAX, &rr);
		assert_true(rd_at_end(&r) &&
			    size <= audit_bound_size(&a, records));
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_size_is_within_its_bound),
	    cmocka_unit_test(test_records_are_formatted),
	    cmocka_unit_test(test_long_values_are_continued),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
