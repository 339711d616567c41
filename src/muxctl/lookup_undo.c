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
	static char
	    buf[sizeof("ddns-muxctl record delete -- ''") + RR_TEXT_MAX];
	char name[NAME_TEXT_MAX];
	struct sbuf command;

	sbuf_init(&command, buf, sizeof(buf));
	(void)name_text(&records->name, name);
	sbuf_addf(&command, "ddns-muxctl record %s %s'", verb,
	    name[0] == '-' ? "-- " : "");
	add_inert(&command, name);
	sbuf_add(&command, " ");
	add_inert(&command, line);
	sbuf_add(&command, "'");
	receiver->receive(receiver->arg, command.text);
}

/* Returns whether a record of this type has taken the place of a removed one. A
 * CNAME cannot exist beside other records (RFC 1034 3.6.2). */
static bool
is_replacement(const struct record_lines *removed, uint16_t type)
{
	return type == TYPE_CNAME || lookup_records_have_type(removed, type) ||
	       lookup_records_have_type(removed, TYPE_CNAME);
}

void
lookup_undo_list(const struct lookup_records *records,
    const struct lookup_undo_receiver *receiver)
{
	const struct record_lines *removed = &records->removed;
	size_t i;

	if (removed->count == 0)
		return;
	for (i = 0; i < records->added.count; i++) {
		const char *line = records->added.lines[i];

		if (is_replacement(removed, lookup_records_line_type(line)))
			pass_command(records, "delete", line, receiver);
	}
	for (i = 0; i < removed->count; i++)
		pass_command(records, "add", removed->lines[i], receiver);
}
