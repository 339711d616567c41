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

static bool
has_type(const struct record_lines *set, uint16_t type)
{
	size_t i;

	for (i = 0; i < set->count; i++) {
		if (lookup_records_line_type(set->lines[i]) == type)
			return true;
	}
	return false;
}

/* Returns whether "record add" removes a DHCID when it adds these records, as
 * in change_makes_static(). */
static bool
makes_static(const struct record_lines *set)
{
	return has_type(set, TYPE_A) || has_type(set, TYPE_AAAA) ||
	       has_type(set, TYPE_PTR);
}

/* Deletes the records that have taken the place of removed ones. A CNAME cannot
 * exist beside other records (RFC 1034 3.6.2). */
static void
list_deletions(const struct lookup_records *records,
    const struct lookup_undo_receiver *receiver)
{
	bool was_alias = has_type(&records->removed, TYPE_CNAME);
	size_t i;

	for (i = 0; i < records->added.count; i++) {
		const char *line = records->added.lines[i];
		uint16_t type = lookup_records_line_type(line);

		if (was_alias || type == TYPE_CNAME ||
		    has_type(&records->removed, type))
			pass_command(records, "delete", line, receiver);
	}
}

/* Adds the DHCID records of a set, or else all its other records. */
static void
list_additions(const struct lookup_records *records,
    const struct record_lines *set, bool is_dhcid,
    const struct lookup_undo_receiver *receiver)
{
	size_t i;

	for (i = 0; i < set->count; i++) {
		uint16_t type = lookup_records_line_type(set->lines[i]);

		if ((type == TYPE_DHCID) == is_dhcid)
			pass_command(records, "add", set->lines[i], receiver);
	}
}

void
lookup_undo_list(const struct lookup_records *records,
    const struct lookup_undo_receiver *receiver)
{
	const struct record_lines *removed = &records->removed;
	size_t newest = targets_first(records->newest_dhcid);

	if (removed->count == 0)
		return;
	list_deletions(records, receiver);
	list_additions(records, removed, false, receiver);
	/* The DHCID comes last, even if the edit has left it. */
	if (has_type(removed, TYPE_DHCID))
		list_additions(records, removed, true, receiver);
	else if (makes_static(removed) && newest != TARGET_NONE)
		list_additions(records, &records->targets[newest], true,
		    receiver);
}
