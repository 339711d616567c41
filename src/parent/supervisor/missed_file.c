/* SPDX-License-Identifier: ISC */
#include "parent/supervisor/missed_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/mono.h"

#define FILE_NAME "missed"
#define FIRST_LINE "missed1\n"
#define LINE_SIZE \
	(CONF_NAME_MAX + NAME_TEXT_MAX + sizeof(" 18446744073709551615\n"))
#define COUNT_MAX (UINT64_C(1) << 48) /* so that no sum wraps around */
#define WRITE_INTERVAL_US 10000000
#define BEFORE_START_US 0 /* the time of a loaded entry */

/* Returns false if the line is damaged. */
static bool
add_line(struct missed_list *list, char *line)
{
	char *target = strsep(&line, " "), *zone = strsep(&line, " "), *end;
	struct missed_updates updates;

	if (line == NULL || !name_from_text(zone, &updates.zone))
		return false;
	updates.count = strtoull(line, &end, 10);
	if (updates.count == 0 || updates.count > COUNT_MAX || *end != '\n')
		return false;
	missed_add(list, target, &updates, BEFORE_START_US);
	return true;
}

/* Returns false if any part of the file is unusable. */
static bool
read_lines(FILE *in, struct missed_list *list)
{
	char line[LINE_SIZE];
	bool ok = true;

	if (fgets(line, sizeof(line), in) == NULL ||
	    strcmp(line, FIRST_LINE) != 0)
		return false;
	while (fgets(line, sizeof(line), in) != NULL)
		ok &= add_line(list, line);
	return ok && !ferror(in);
}

void
missed_file_load(struct missed_file *file, struct missed_list *list,
    const struct conf *conf)
{
	FILE *in = state_file_open(conf, FILE_NAME);

	if (in != NULL ? !read_lines(in, list) : errno != ENOENT)
		log_warn("%s/" FILE_NAME ": cannot read the list of missed "
			 "updates; run \"ddns-muxctl compare\"",
		    conf->state_dir);
	if (in != NULL)
		(void)fclose(in);
	file->nadditions = list->nadditions;
	file->nchanges = list->nchanges;
}

static void
print_list(FILE *out, const void *arg)
{
	const struct missed_list *list = arg;
	const struct missed_entry *entry;
	char zone[NAME_TEXT_MAX];

	fputs(FIRST_LINE, out);
	for (entry = list->entries; entry < list->entries + list->count;
	     entry++)
		fprintf(out, "%s %s %" PRIu64 "\n", entry->target,
		    name_text(&entry->updates.zone, zone),
		    entry->updates.count);
}

void
missed_file_store(struct missed_file *file, const struct missed_list *list,
    const struct conf *conf, bool is_stopping)
{
	bool is_due = is_stopping || mono_us() >= file->file.due_us;
	bool is_stale =
	    list->nadditions != file->nadditions || file->file.error != 0;

	if (list->nchanges == file->nchanges && !(is_due && is_stale))
		return;
	(void)state_file_write(&file->file, conf, FILE_NAME, print_list, list);
	file->file.due_us = mono_us() + WRITE_INTERVAL_US;
	file->nadditions = list->nadditions;
	file->nchanges = list->nchanges;
}
