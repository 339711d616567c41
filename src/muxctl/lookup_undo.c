/* SPDX-License-Identifier: ISC */
#include "muxctl/lookup_undo.h"

#include "lib/dns/text.h"

static void
add_inert(struct sbuf *out, const char *text)
{
	while (*text != '\0')
		text = text_add_inert(out, text);
}

static void
pass_command(const struct lookup_records *records, const char *verb,
    const char *line, const struct lookup_undo_receiver *receiver)
{
	static char buf[sizeof("ddns-muxctl record delete ''") + RR_TEXT_MAX];
	char name[NAME_TEXT_MAX];
	struct sbuf command;

	sbuf_init(&command, buf, sizeof(buf));
	sbuf_addf(&command, "ddns-muxctl record %s '", verb);
	add_inert(&command, name_text(&records->name, name));
	sbuf_add(&command, " ");
	add_inert(&command, line);
	sbuf_add(&command, "'");
	receiver->receive(receiver->arg, command.text);
}

/* Returns whether a record of this type takes the place of a lost one. A CNAME
 * cannot exist beside other records (RFC 1034 3.6.2). */
static bool
replaces_lost_record(const struct lookup_records *records, uint16_t type)
{
	size_t i;

	for (i = 0; i < records->lost.count; i++) {
		uint16_t lost =
		    lookup_records_line_type(records->lost.lines[i]);

		if (lost == type || lost == TYPE_CNAME || type == TYPE_CNAME)
			return true;
	}
	return false;
}

static bool
is_dhcid(const char *line)
{
	return lookup_records_line_type(line) == TYPE_DHCID;
}

void
lookup_undo_list(const struct lookup_records *records,
    const struct lookup_undo_receiver *receiver)
{
	const struct record_lines *lost = &records->lost, *loser;
	size_t i;

	if (lost->count == 0)
		return;
	for (i = 0; i < records->copied.count; i++) {
		const char *line = records->copied.lines[i];

		if (replaces_lost_record(records,
			lookup_records_line_type(line)))
			pass_command(records, "delete", line, receiver);
	}
	for (i = 0; i < lost->count; i++) {
		if (!is_dhcid(lost->lines[i]))
			pass_command(records, "add", lost->lines[i], receiver);
	}
	/* Adding an address removes the DHCID, even if that was not lost. */
	loser = &records->targets[records->difference.holder];
	for (i = 0; i < loser->count; i++) {
		if (is_dhcid(loser->lines[i]))
			pass_command(records, "add", loser->lines[i], receiver);
	}
}
