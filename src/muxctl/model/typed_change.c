/* SPDX-License-Identifier: ISC */
#include "muxctl/model/typed_change.h"

#include <ctype.h>
#include <regex.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/dns/rdata.h"
#include "lib/dns/reverse.h"
#include "lib/dns/typed_name.h"
#include "muxctl/model/zone_line.h"

#define BOUNDARY "\037" /* follows each argument */
#define BLANK " \t\r\n"
#define DIGITS "0123456789"
#define HOST_CHARS \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-" DIGITS
#define SEPARATORS BLANK BOUNDARY "();"
#define TEXT_SIZE (ZONE_LINE_DATA_MAX + 1)
#define GENERIC "\\#" /* begins the generic format (RFC 3597 5) */
#define PORT "port="
#define PORT_GENERIC "key3="
#define VERSION_TAG "v=" /* begins the text of SPF, DKIM, DMARC and others */
#define DIGEST_TYPES 3
#define ANGLE_WORDS 4 /* degrees, minutes, seconds and hemisphere */

/* Parts of regular expressions. The altitude stays within its 32 bits. */
#define OCTET "(25[0-5]|(2[0-4]|1?[0-9])?[0-9]) "
#define ANGLE "[0-9]{1,3}( [0-5]?[0-9]){2}(\\.[0-9]{1,3})? "
#define METRES "(\\.[0-9]{1,2})?m?"
#define ALTITUDE \
	"(-100000m?|(-[0-9]{1,5}|([0-3]?[0-9]|4[01])?[0-9]{1,6})" METRES ")"

struct parser {
	struct change *change;
	struct sbuf *error;
	const char *at; /* in the joined arguments */
	int depth; /* of parentheses */
	bool has_line_ended;
	bool has_quotes; /* a string had them, so no later one is bare */
	bool has_split; /* a string */
	uint16_t listed_type; /* the last one in the data */
	size_t nhex_digits;
	struct sbuf data; /* for ldns */
	char *word; /* TEXT_SIZE bytes */
};

static bool
is_among(char c, const char *set)
{
	return c != '\0' && strchr(set, c) != NULL;
}

static bool
fail(const struct parser *parser, const char *reason)
{
	if (parser->error->len == 0)
		sbuf_add(parser->error, reason);
	return false;
}

static bool
fail_word(const struct parser *parser, const char *what, const char *advice)
{
	if (parser->error->len == 0)
		sbuf_addf(parser->error, "invalid %s \"%.300s\"; %s", what,
		    parser->word, advice);
	return false;
}

/* Words */

/* Moves to the next word, or to the next argument if this one has no more. */
static void
skip_blanks(struct parser *parser)
{
	for (; is_among(*parser->at, BLANK); parser->at++)
		parser->has_line_ended |=
		    *parser->at == '\n' && parser->depth == 0;
	if (is_among(*parser->at, BOUNDARY)) {
		parser->at++;
		parser->has_line_ended = false;
	}
}

/* Skips parentheses and comments too. Returns whether a word follows. */
static bool
find_word(struct parser *parser)
{
	while (is_among(*parser->at, SEPARATORS)) {
		parser->depth += (*parser->at == '(') - (*parser->at == ')');
		if (*parser->at == ';')
			parser->at += strcspn(parser->at, "\n");
		else if (is_among(*parser->at, "()"))
			parser->at++;
		else
			skip_blanks(parser);
	}
	return *parser->at != '\0';
}

/* Reads parser->word with its quotes and escapes. It is empty at the end. */
static bool
read_word(struct parser *parser)
{
	bool is_quoted = false, is_escaped = false;
	size_t len = 0;

	if (find_word(parser) && parser->has_line_ended)
		return fail(parser, "there are several lines; give one record");
	for (; *parser->at != '\0'; parser->at++) {
		char c = *parser->at;

		if (!is_quoted && !is_escaped &&
		    (is_among(c, SEPARATORS) ||
			(len > 0 && *parser->word == '"')))
			break;
		if (is_escaped && strcmp(parser->at, BOUNDARY) == 0)
			return fail(parser,
			    "it ends with a backslash; write two");
		if (c == '"' && !is_escaped)
			is_quoted = !is_quoted;
		is_escaped = c == '\\' && !is_escaped;
		if (is_among(c, BOUNDARY))
			c = ' ';
		parser->word[len++] = c;
	}
	parser->word[len] = '\0';
	skip_blanks(parser);
	return !is_quoted || fail(parser, "a quote is not closed; close it");
}

/* Parses parser->word. A name with its final dot may come from our own output,
 * so it may have any ASCII characters, and even look like an address. */
static bool
parse_name(const struct parser *parser, struct name *name)
{
	const char *word = parser->word;
	enum typed_name_error error = typed_name_parse(word, TYPED_OWNER, name);
	char advice[TYPED_NAME_ADVICE_MAX];

	if (error != TYPED_NOT_ASCII && name_from_text(word, name) &&
	    word[strlen(word) - 1] == '.')
		error = TYPED_OK;
	if (error == TYPED_NETWORK)
		return fail_word(parser, "name", "give a name, not an address");
	return error == TYPED_OK || fail_word(parser, "name",
					typed_name_advice(error, word, advice));
}

/* The data */

/* Adds len characters as a string in quotes. A text is split into strings of
 * 255 octets, which its readers join (RFC 7208 3.3, RFC 6376 3.6.2.2). */
static void
add_string(struct parser *parser, const char *at, size_t len)
{
	uint16_t type = parser->change->rr.type;
	bool is_text = type == TYPE_TXT || type == TYPE_SPF || type == TYPE_LUA;
	const char *end = at + len;
	size_t count;

	sbuf_add(&parser->data, "\"");
	for (count = 0; at < end; count++, at += len) {
		len = 1;
		if (*at == '\\' && at + 1 < end &&
		    !iscntrl((unsigned char)at[1]))
			len = strspn(at + 1, DIGITS) >= 3 ? NAME_ESCAPE_LEN : 2;
		if (is_text && count > 0 && count % UINT8_MAX == 0) {
			sbuf_add(&parser->data, "\" \"");
			parser->has_split = true;
		}
		if (len == 1 &&
		    (is_among(*at, "\"\\") || iscntrl((unsigned char)*at)))
			sbuf_addf(&parser->data, "\\%03u", (unsigned char)*at);
		else
			sbuf_add_len(&parser->data, at, len);
	}
	sbuf_add(&parser->data, "\"");
}

/* Returns whether a whole argument follows whose quotes a shell has taken. */
static bool
has_bare_string(const struct parser *parser)
{
	const char *at = parser->at;

	return is_among(at[-1], BOUNDARY) && *at != '\0' &&
	       parser->depth == 0 && !parser->has_quotes &&
	       at[strspn(at, BLANK BOUNDARY "(")] != '"';
}

/* Reads an argument, without the CR that a script from Windows appends. */
static void
read_argument(struct parser *parser)
{
	size_t len = strcspn(parser->at, BOUNDARY);

	memcpy(parser->word, parser->at, len);
	parser->at += len + 1;
	if (len > 0 && parser->word[len - 1] == '\r')
		len--;
	parser->word[len] = '\0';
}

/* Reads and adds a string. Refuses one without quotes that seems to go on: a
 * semicolon would begin a comment, and the spaces between words be lost. */
static bool
parse_string(struct parser *parser, bool is_bare)
{
	const char *word = parser->word;
	bool is_cut;

	if (is_bare)
		read_argument(parser);
	else if (!read_word(parser))
		return false;
	if (*word == '"') {
		parser->has_quotes = true;
		add_string(parser, word + 1, strlen(word) - 2);
		return true;
	}
	is_cut =
	    !is_bare && (strchr(word, '"') != NULL ||
			    (is_among(*parser->at, ";(") &&
				!is_among(parser->at[-1], BLANK BOUNDARY)));
	is_cut |= parser->data.len == 0 &&
		  strncasecmp(word, VERSION_TAG, strlen(VERSION_TAG)) == 0 &&
		  isalpha((unsigned char)word[strlen(VERSION_TAG)]) &&
		  strpbrk(word, " ;") == NULL && *parser->at != '\0';
	add_string(parser, word, strlen(word));
	return !is_cut ||
	       fail_word(parser, "string", "put all of the text in quotes");
}

/* Returns whether a name with a dot ends neither in one, nor in what a
 * top-level domain looks like, even a private one (RFC 1123 2.1). */
static bool
lacks_top_level(const char *word)
{
	const char *dot = strrchr(word, '.'), *last = dot + 1;
	struct addr address;

	if (dot > word && dot[-1] == '\\')
		return true;
	/* A name that is not ASCII has its own advice. */
	return isgraph((unsigned char)*last) &&
	       !addr_parse_bare(word, &address) &&
	       (!isalpha((unsigned char)*last) ||
		   last[strspn(last, HOST_CHARS)] != '\0');
}

/* Adds a name with its final dot. Only "@" and a single label are in the zone,
 * so that mail.example.org does not get the zone's name twice. */
static bool
add_name(struct parser *parser)
{
	const struct name *zone = &parser->change->zone;
	bool is_apex = strcmp(parser->word, "@") == 0;
	bool is_short = strchr(parser->word, '.') == NULL;
	char text[NAME_TEXT_MAX];
	struct name name;

	if (!is_short && lacks_top_level(parser->word)) {
		/* The second parse, which knows the zone, refuses it. */
		sbuf_add(&parser->data, ".");
		if (zone->len > 0 &&
		    (reverse_is_zone(zone) || parse_name(parser, &name)))
			sbuf_addf(parser->error,
			    "the name has no top-level domain; write it in "
			    "full, as %.300s.%s",
			    parser->word, name_text(zone, text));
		return zone->len == 0;
	}
	if (!is_apex && !parse_name(parser, &name))
		return false;
	if (is_short && zone->len > 0 && reverse_is_zone(zone))
		return fail_word(parser, "name", "give the host's full name");
	/* ldns would store the root instead. */
	if (!is_apex && memcmp(name.data, "\1@", 2) == 0)
		return fail_word(parser, "name", "\"@\" must stand alone");
	/* Keep the case in which it was typed. */
	if (!is_apex && name_from_text(parser->word, &name))
		sbuf_add(&parser->data, name_text(&name, text));
	if (is_short && zone->len > 0)
		sbuf_add(&parser->data, name_text(zone, text));
	else if (is_apex)
		sbuf_add(&parser->data, ".");
	return true;
}

/* Checks the number at the start of text. ldns handles a mnemonic. */
static bool
check_number(const struct parser *parser, const char *text, uint32_t max)
{
	long long number = strtoll(text + (*text == '"'), NULL, 10);
	char advice[sizeof("give one from 0 to 4294967295")];

	snprintf(advice, sizeof(advice), "give one from 0 to %u",
	    (unsigned)max);
	return (number >= 0 && number <= max) ||
	       fail_word(parser, "number", advice);
}

static bool
parse_mnemonic(const struct parser *parser, uint16_t *type)
{
	return (zone_line_parse_type(parser->word, type) &&
		   !rdata_is_meta_type(*type)) ||
	       fail_word(parser, "type", "give one such as A, PTR or TXT");
}

static bool
add_word(struct parser *parser, enum zone_line_field field)
{
	const char *word = parser->word;

	/* ldns would store the quotes, or skip the rest of the data. */
	if (*word == '"' || strcmp(word, GENERIC) == 0)
		return fail_word(parser, "field",
		    "write it without \" and \\#");
	if (field == FIELD_NAME)
		return add_name(parser);
	if (field == FIELD_HEX)
		parser->nhex_digits += strlen(word);
	sbuf_add(&parser->data, word);
	if (field == FIELD_SVC_PARAMS &&
	    (strncmp(word, PORT, strlen(PORT)) == 0 ||
		strncmp(word, PORT_GENERIC, strlen(PORT_GENERIC)) == 0))
		return check_number(parser, word + strlen(PORT), UINT16_MAX);
	if (field == FIELD_OCTET || field == FIELD_SHORT)
		return check_number(parser, word,
		    field == FIELD_OCTET ? UINT8_MAX : UINT16_MAX);
	if (field == FIELD_LONG)
		return check_number(parser, word, UINT32_MAX);
	return field != FIELD_TYPES ||
	       parse_mnemonic(parser, &parser->listed_type);
}

static bool
add_fields(struct parser *parser)
{
	uint16_t type = parser->change->rr.type;
	size_t index;

	for (index = 0;; index++) {
		enum zone_line_field field = zone_line_field(type, index);
		bool is_bare = field == FIELD_STRING && has_bare_string(parser);

		if (!is_bare && !find_word(parser))
			return true;
		if (index > 0)
			sbuf_add(&parser->data, " ");
		/* Where a longitude ends early, ldns reuses the latitude's
		 * parts. */
		for (; type == TYPE_LOC && is_among(*parser->at, "NSEW") &&
		       index % ANGLE_WORDS > 0 &&
		       index % ANGLE_WORDS < ANGLE_WORDS - 1;
		     index++)
			sbuf_add(&parser->data, "0 ");
		if (field == FIELD_STRING
			? !parse_string(parser, is_bare)
			: !read_word(parser) || !add_word(parser, field))
			return false;
	}
}

/* Skips the start of the generic format, and returns whether it is there. A
 * shell may have taken its backslash, unless "#" can be a string. */
static bool
skip_generic(struct parser *parser)
{
	bool is_text =
	    zone_line_field(parser->change->rr.type, 0) == FIELD_STRING;
	const char *mark = is_text || *parser->at == '\\' ? GENERIC : "#";
	size_t len = strlen(mark);

	if (strncmp(parser->at, mark, len) != 0 ||
	    !is_among(parser->at[len], SEPARATORS))
		return false;
	parser->at += len;
	return true;
}

static bool
add_generic(struct parser *parser)
{
	bool is_length = true;

	sbuf_add(&parser->data, GENERIC);
	for (; find_word(parser); is_length = false) {
		sbuf_add(&parser->data, " ");
		if (!read_word(parser) ||
		    !add_word(parser, is_length ? FIELD_SHORT : FIELD_HEX))
			return false;
		if (is_length &&
		    parser->word[strspn(parser->word, DIGITS)] != '\0')
			return fail_word(parser, "length",
			    "give the number of bytes first");
	}
	return true;
}

/* Checks the types in which ldns takes any text for some number. */
static bool
check_syntax(const struct parser *parser)
{
	/* RFC 1876 3, RFC 3123 5, RFC 4025 3.1 */
	static const struct {
		uint16_t type;
		const char *pattern, *example;
	} forms[] = {{TYPE_LOC,
			 "^" ANGLE "[NS] " ANGLE "[EW] " ALTITUDE
			 "( [0-9]{1,8}" METRES "){0,3}$",
			 "52 22 23.5 N 4 53 E 2m"},
	    {TYPE_APL, "^( ?!?[12]:[^/]*/(1[0-2]|[0-9])?[0-9])+$",
		"1:192.0.2.0/24"},
	    {TYPE_IPSECKEY, "^" OCTET "([0-2] " OCTET "|3 " OCTET "[^ ]*\\. )",
		"10 3 2 gw.example.org. AQID"},
	    /* It has the wrong wire format for these. */
	    {TYPE_NSAP_PTR, "^$", "\\# 3 016100"},
	    {TYPE_ATMA, "^$", "\\# 2 0039"}};
	bool is_valid = true;
	regex_t regex;
	size_t i;

	for (i = 0; is_valid && i < sizeof(forms) / sizeof(forms[0]); i++) {
		if (forms[i].type != parser->change->rr.type)
			continue;
		if (regcomp(&regex, forms[i].pattern, REG_EXTENDED) != 0)
			return fail(parser, "out of memory");
		is_valid = regexec(&regex, parser->data.text, 0, NULL, 0) == 0;
		regfree(&regex);
	}
	if (!is_valid)
		sbuf_addf(parser->error, "invalid data; write it as in \"%s\"",
		    forms[i - 1].example);
	return is_valid;
}

/* Converts parser->data, and checks the result. */
static bool
convert_data(struct parser *parser, bool is_generic)
{
	struct change *change = parser->change;
	uint16_t type = change->rr.type, like = type;
	const char *data = parser->data.text, *error;
	char text[TYPE_TEXT_MAX];
	struct wr writer;

	wr_init(&writer, change->data, sizeof(change->data));
	/* ldns does not know the types of PowerDNS. */
	if (!is_generic && type == TYPE_ALIAS)
		like = TYPE_CNAME;
	if (!is_generic && type == TYPE_LUA) {
		like = TYPE_TXT;
		wr_u16(&writer, parser->listed_type);
		data += strcspn(data, " ");
	}
	error = zone_line_parse_data(like, data, &writer);
	rd_init(&change->rr.rdata, change->data, writer.pos);
	if (error == NULL && wr_ok(&writer) &&
	    rdata_is_well_formed(type, change->rr.rdata) &&
	    (!is_generic || 2 * writer.pos == parser->nhex_digits))
		return true;
	sbuf_addf(parser->error, "invalid data of type %s (%s); %s",
	    type_text(type, text), error != NULL ? error : "malformed",
	    type == TYPE_TXT ? "\\ begins an escape, so write a backslash twice"
			     : "write it as in a zone file");
	return false;
}

/* Checks the length of a digest, which is easily cut off in a terminal. */
static bool
check_digest(const struct parser *parser)
{
	/* RFC 4255 3.1.2, RFC 6594 4.2, RFC 4034 A.2, RFC 6698 2.1.3 */
	static const struct {
		uint16_t type;
		size_t offset; /* of the digest's type, which precedes it */
		size_t lens[DIGEST_TYPES]; /* octets, by that type; 0: any */
	} digests[] = {{TYPE_SSHFP, 1, {0, 20, 32}}, {TYPE_DS, 3, {0, 20, 32}},
	    {TYPE_TLSA, 2, {0, 32, 64}}};
	struct rd rdata = parser->change->rr.rdata;
	size_t i, len = 0;

	for (i = 0; i < sizeof(digests) / sizeof(digests[0]); i++) {
		uint8_t digest_type;

		if (digests[i].type != parser->change->rr.type)
			continue;
		(void)rd_bytes(&rdata, digests[i].offset);
		digest_type = rd_u8(&rdata);
		len = digest_type < DIGEST_TYPES ? digests[i].lens[digest_type]
						 : 0;
	}
	if (len == 0 || len == rdata.end - rdata.pos)
		return true;
	sbuf_addf(parser->error,
	    "this type of digest needs %zu digits; copy all of it", 2 * len);
	return false;
}

/* Refuses data that is well-formed, but cannot work. */
static bool
check_meaning(const struct parser *parser)
{
	const char *data = parser->data.text;
	uint16_t type = parser->change->rr.type;

	/* PowerDNS stores the strings of an update, and joins them with spaces.
	 * Without a zone, this is only a test of a printed line. */
	if (type == TYPE_LUA && parser->has_split &&
	    parser->change->zone.len > 0)
		return fail(parser,
		    "a string of a script has at most 255 bytes; split it at a "
		    "space, or use pdnsutil");
	/* RFC 9460 7.1.1 */
	if (zone_line_field(type, SIZE_MAX) == FIELD_SVC_PARAMS &&
	    strstr(data, " no-default-alpn") != NULL &&
	    strstr(data, " alpn=") == NULL)
		return fail(parser, "no-default-alpn needs alpn; add that");
	return check_digest(parser);
}

static bool
parse_data(struct parser *parser)
{
	bool is_generic = skip_generic(parser);

	if (!(is_generic ? add_generic(parser) : add_fields(parser)))
		return false;
	if (parser->data.len == 0)
		return fail(parser,
		    "the data is missing; give it after the type");
	if (parser->data.truncated)
		return fail(parser,
		    "the data is too long; give at most 65000 bytes");
	if (parser->depth != 0)
		return fail(parser,
		    "the parentheses are not balanced; correct them");
	if (parser->nhex_digits % 2 != 0)
		return fail(parser,
		    "the number of hexadecimal digits is odd; check them");
	return (is_generic || check_syntax(parser)) &&
	       convert_data(parser, is_generic) &&
	       (is_generic || parser->change->verb == CHANGE_DELETE ||
		   check_meaning(parser));
}

/* The words before the data */

static bool
parse_owner(struct parser *parser)
{
	struct name *owner = &parser->change->rr.owner;
	struct addr address;

	if (!read_word(parser))
		return false;
	if (addr_parse_bare(parser->word, &address))
		*owner = reverse_name(&address);
	else if (!parse_name(parser, owner))
		return false;
	name_lower(owner);
	return true;
}

/* Parses seconds, or numbers that each have a unit, as in BIND's 1h30m. The sum
 * is at most 2^31 - 1 (RFC 2181 8). */
static bool
parse_ttl(const char *text, uint32_t *ttl_s)
{
	static const char units[] = "smhdw";
	static const uint32_t unit_s[] = {1, 60, 3600, 86400, 604800};
	bool has_units = text[strspn(text, DIGITS)] != '\0';
	char *end;

	for (*ttl_s = 0; is_among(*text, DIGITS); text = end + has_units) {
		long long count = strtoll(text, &end, 10);
		const char *unit = memchr(units,
		    has_units ? tolower((unsigned char)*end) : 's',
		    sizeof(units) - 1);

		if (unit == NULL ||
		    count > (INT32_MAX - *ttl_s) / unit_s[unit - units])
			return false;
		*ttl_s += (uint32_t)count * unit_s[unit - units];
	}
	return *text == '\0';
}

/* Parses the type, and the TTL and the class before it (RFC 1035 5.1). */
static bool
parse_type(struct parser *parser)
{
	struct change *change = parser->change;
	const char *word = parser->word;

	while (read_word(parser)) {
		if (strcasecmp(word, "IN") == 0)
			continue;
		if (!isdigit((unsigned char)*word) || change->has_ttl)
			return parse_mnemonic(parser, &change->rr.type);
		change->has_ttl = parse_ttl(word, &change->rr.ttl);
		if (!change->has_ttl)
			return fail_word(parser, "TTL or type",
			    "expected NAME [TTL] TYPE DATA, with a TTL such as "
			    "3600 or 1h30m");
	}
	return false;
}

/* An empty argument counts as present, so that an unset variable of a script
 * does not widen a deletion. */
static bool
parse_change(struct parser *parser)
{
	struct change *change = parser->change;
	bool is_deletion = change->verb == CHANGE_DELETE;

	change->rr = (struct rr){.type = TYPE_ANY, .class = CLASS_IN};
	change->has_ttl = change->has_data = false;
	if (!parse_owner(parser))
		return false;
	if (is_deletion && *parser->at == '\0')
		return true;
	if (!parse_type(parser))
		return false;
	change->has_data = !is_deletion || *parser->at != '\0';
	return !change->has_data || parse_data(parser);
}

static bool
join_arguments(const struct parser *parser, char *const *arguments,
    struct sbuf *typed)
{
	for (; *arguments != NULL; arguments++) {
		if (strpbrk(*arguments, BOUNDARY) != NULL)
			return fail(parser,
			    "there is a control character; write it as \\031");
		sbuf_addf(typed, "%s" BOUNDARY, *arguments);
	}
	return !typed->truncated ||
	       fail(parser, "the record is too long; give at most 65000 bytes");
}

bool
typed_change_parse(char *const *arguments, struct change *change,
    struct sbuf *error)
{
	static char typed[TEXT_SIZE], word[TEXT_SIZE], data[TEXT_SIZE];
	struct parser parser = {
	    .change = change, .error = error, .at = typed, .word = word};
	struct sbuf joined;

	sbuf_init(&joined, typed, sizeof(typed));
	sbuf_init(&parser.data, data, sizeof(data));
	return join_arguments(&parser, arguments, &joined) &&
	       parse_change(&parser);
}

bool
typed_change_reads_back(char *line, const struct rr *rr)
{
	static struct change change = {.verb = CHANGE_ADD};
	size_t len = rr->rdata.end - rr->rdata.pos;
	char *const arguments[] = {line, NULL};
	struct sbuf error;
	char unused[1];

	sbuf_init(&error, unused, sizeof(unused));
	return typed_change_parse(arguments, &change, &error) &&
	       change.rr.rdata.end == len &&
	       memcmp(change.data, rr->rdata.base + rr->rdata.pos, len) == 0;
}
