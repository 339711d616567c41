/* SPDX-License-Identifier: ISC */
#include "ctl/watch.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/compat.h"
#include "base/json.h"

/* Prints a target's result, such as "NOERROR/3ms" or "not-sent". */
static void
print_result(char *text)
{
	json_print(stdout, ": {\"result\": ", strsep(&text, "/"));
	if (text != NULL)
		printf(", \"ms\": %lu", strtoul(text, NULL, 10));
	putchar('}');
}

/* The line is "update", fields up to rcode, a field for each target, and an
 * optional warning after ": ". Spaces in names are escaped. */
void
watch_print_json(char *line)
{
	char *targets, *warning = NULL, *value, *key;
	const char *separator = "";
	bool is_target = false;

	line[strcspn(line, "\n")] = '\0';
	targets = strstr(line, " rcode=");
	if (targets != NULL && (warning = strstr(targets, ": ")) != NULL)
		*warning = '\0';
	putchar('{');
	while ((value = strsep(&line, " ")) != NULL) {
		key = strsep(&value, "=");
		if (value == NULL)
			continue;
		json_print(stdout, separator, key);
		separator = ", ";
		if (is_target) {
			print_result(value);
		} else if (strcmp(key, "records") == 0) {
			printf(": %lu", strtoul(value, NULL, 10));
		} else if (strcmp(key, "rcode") == 0) {
			json_print(stdout, ": ", value);
			fputs(", \"targets\": {", stdout);
			separator = "";
			is_target = true;
		} else {
			json_print(stdout, ": ", value);
		}
	}
	if (is_target)
		putchar('}');
	if (is_target && warning != NULL)
		json_print(stdout, ", \"warning\": ", warning + 2);
	puts("}");
}
