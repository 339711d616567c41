/* SPDX-License-Identifier: ISC */
#include "ctl/compare.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ctl/ask.h"
#include "base/compat.h"
#include "base/log.h"
#include "ctl/compare.h"
#include "ctl/compare_print.h"
#include "conf/complain.h"
#include "control/heal_request.h"
#include "os/detach.h"
#include "os/privs.h"
#include "supervisor/conf_reader.h"

/* What the command line means by this configuration. */
struct comparison {
	const struct compare_options *options;
	const struct conf *conf;
	bool has_zone;
	struct name zone; /* that the command line names */
	uint32_t targets; /* by number: those that are named, or all */
	const struct conf_target *from; /* NULL: nothing is healed */
	FILE *daemon; /* NULL: it is given nothing */
	bool has_sent; /* names to it */
	size_t nzones; /* compared so far */
};

static int
say(const char *what, const char *why)
{
	fprintf(stderr, "ddns-muxctl: %s: %s\n", what, why);
	return EXIT_TROUBLE;
}

/* The first word is a zone, unless it is a target's name: "pdns-1." would be a
 * zone all the same. */
static bool
read_words(struct comparison *c, char **words)
{
	const struct conf_target *target;

	if (*words != NULL && (c->options->has_zone ||
				  conf_find_target(c->conf, *words) == NULL)) {
		if (!name_from_text(*words, &c->zone)) {
			say(*words, "no name of a zone");
			return false;
		}
		name_lower(&c->zone);
		c->has_zone = true;
		words++;
	}
	if (*words == NULL)
		c->targets = UINT32_MAX;
	for (; *words != NULL; words++) {
		target = conf_find_target(c->conf, *words);
		if (target == NULL) {
			say(*words, "no such target in the configuration");
			return false;
		}
		c->targets |= target_bit((size_t)(target - c->conf->targets));
	}
	return true;
}

/* More than a tenth of a target's names is more than updates that were missed:
 * is truth the right one? */
static bool
is_alarming(const struct compare *z, size_t truth)
{
	const struct diff_record *records = z->diff.records;
	char zone[NAME_TEXT_MAX];
	bool is_any = false;
	size_t i, k, nlost;

	for (i = 0; i < z->ntargets; i++) {
		/* It would lose the names that truth does not have. */
		for (nlost = 0, k = 0; k < z->diff.count; k++) {
			uint64_t name = records[k].name;

			if (k > 0 && records[k - 1].name == name)
				continue;
			nlost += name_sums_get(&z->second[truth], name) == 0 &&
				 name_sums_get(&z->second[i], name) != 0;
		}
		if (nlost <= z->nnames[i] / 10)
			continue;
		fprintf(stderr,
		    "ddns-muxctl: %s: %s would lose %zu of its %zu names: %s "
		    "has %zu\n",
		    name_text(z->zone, zone), z->targets[i]->name, nlost,
		    z->nnames[i], z->targets[truth]->name, z->nnames[truth]);
		is_any = true;
	}
	return is_any;
}

static bool
ask_operator(void)
{
	char line[16];

	if (!isatty(STDIN_FILENO)) {
		fputs("ddns-muxctl: nothing is healed; --yes if that is what "
		      "you want\n",
		    stderr);
		return false;
	}
	fputs("Go on? [y/N] ", stderr);
	return fgets(line, sizeof(line), stdin) != NULL &&
	       (line[0] == 'y' || line[0] == 'Y');
}

/* All names that differ, each with its types that do. If the daemon takes no
 * more, its answer says why. */
static void
send_names(FILE *daemon, const struct compare *z, size_t truth)
{
	const struct diff_record *records = z->diff.records;
	struct heal_request m = {.zone = *z->zone};
	char request[CONTROL_REQUEST_OCTETS];
	size_t i = 0;
	uint16_t type;
	struct rd r;

	strlcpy(m.from, z->targets[truth]->name, sizeof(m.from));
	/* Of two targets only the other one is changed, whatever the zone's
	 * further targets hold. */
	if (z->ntargets == 2)
		strlcpy(m.to, z->targets[!truth]->name, sizeof(m.to));
	do {
		uint64_t name = records[i].name;

		m.ntypes = 0;
		while (i < z->diff.count && records[i].name == name) {
			const struct record *record = &records[i++].record;

			rd_init(&r, record->octets, record->len);
			name_read(&r, &m.name);
			type = rd_u16(&r);
			/* No name has as many types as there is room for. */
			if (m.ntypes == 0 || (m.types[m.ntypes - 1] != type &&
						 m.ntypes < HEAL_TYPES_MAX))
				m.types[m.ntypes++] = type;
		}
		heal_request_write(&m, request);
	} while (ask_more(daemon, request) && i < z->diff.count);
}

/* Prints what was found of a zone, and has it healed if that is wanted. */
static int
settle(struct comparison *c, const struct compare *z, enum compare_result r)
{
	char zone[NAME_TEXT_MAX];
	size_t i, truth = 0;
	bool is_alarm;

	/* Errors have a place of their own there. */
	if (c->options->is_json) {
		fputs(c->nzones > 1 ? ",\n" : "", stdout);
		compare_print_json(stdout, z, r);
		return (int)r;
	}
	for (i = 0; i < z->ntargets; i++) {
		if (z->errors[i][0] != '\0')
			fprintf(stderr, "ddns-muxctl: %s: %s: %s\n",
			    name_text(z->zone, zone), z->targets[i]->name,
			    z->errors[i]);
	}
	if (r != COMPARE_DIFFERENT || c->from == NULL) {
		compare_print(stdout, z, COMPARE_NO_TRUTH);
		return (int)r;
	}
	while (z->targets[truth] != c->from)
		truth++;
	compare_print(stdout, z, truth);
	is_alarm = is_alarming(z, truth);
	if (c->daemon == NULL ||
	    (is_alarm && !c->options->is_sure && !ask_operator()))
		return COMPARE_DIFFERENT;
	send_names(c->daemon, z, truth);
	c->has_sent = true;
	return COMPARE_EQUAL;
}

/* At those of the targets that have it. */
static int
compare_one(struct comparison *c, const struct name *zone)
{
	struct compare *z = calloc(1, sizeof(*z));
	bool has_from = c->from == NULL;
	int status = EXIT_SUCCESS;
	size_t i;

	if (z == NULL)
		return say("compare", "no memory");
	z->zone = zone;
	for (i = 0; i < c->conf->ntargets; i++) {
		const struct conf_target *target = &c->conf->targets[i];

		if ((c->targets >> i & 1) == 0 ||
		    !zone_set_covers(&target->zones, zone))
			continue;
		z->targets[z->ntargets++] = target;
		has_from |= target == c->from;
	}
	if (has_from && z->ntargets > 1) {
		c->nzones++;
		status = settle(c, z, compare_zone(z));
	}
	compare_free(z);
	free(z);
	return status;
}

static int
order_of(const void *a, const void *b)
{
	const struct name *const *x = a, *const *y = b;

	return name_cmp(*x, *y);
}

/* The root stands for every zone, and names none. */
static size_t
add_zones(const struct zone_set *set, const struct name **zones, size_t n)
{
	size_t i;

	for (i = 0; i < set->count; i++) {
		if (!name_is_root(&set->names[i]))
			zones[n++] = &set->names[i];
	}
	return n;
}

/* Each zone that the configuration names, of targets or clients. */
static int
compare_all(struct comparison *c)
{
	const struct conf *conf = c->conf;
	const struct name **zones;
	int status = EXIT_SUCCESS, one;
	size_t i, n = 0;

	for (i = 0; i < conf->ntargets; i++)
		n += conf->targets[i].zones.count;
	for (i = 0; i < conf->nclients; i++)
		n += conf->clients[i].zones.count;
	zones = calloc(n + 1, sizeof(const struct name *));
	if (zones == NULL)
		return say("compare", "no memory");
	for (n = 0, i = 0; i < conf->ntargets; i++)
		n = add_zones(&conf->targets[i].zones, zones, n);
	for (i = 0; i < conf->nclients; i++)
		n = add_zones(&conf->clients[i].zones, zones, n);
	qsort(zones, n, sizeof(const struct name *), order_of);
	for (i = 0; i < n; i++) {
		if (i > 0 && name_eq(zones[i - 1], zones[i]))
			continue;
		one = compare_one(c, zones[i]);
		status = one > status ? one : status;
	}
	free(zones);
	return status;
}

/* The daemon is asked as who the operator is. What targets send is then read
 * as the daemon's user: it is no business of root's. */
static bool
prepare(struct comparison *c)
{
	const struct compare_options *o = c->options;
	const char request[CONTROL_REQUEST_OCTETS] = HEAL_LIST;

	if (o->from != NULL) {
		c->from = conf_find_target(c->conf, o->from);
		if (c->from == NULL) {
			say(o->from, "no such target in the configuration");
			return false;
		}
		c->targets |= target_bit((size_t)(c->from - c->conf->targets));
	}
	if (o->from != NULL && !o->is_dry) {
		c->daemon = ask_begin(c->conf->control_socket, request);
		if (c->daemon == NULL)
			return false;
	}
	return geteuid() != 0 || privs_drop(c->conf->user);
}

/* Does the daemon take the names? */
static int
finish_list(struct comparison *c)
{
	const struct heal_request end = {.from = ""};
	char request[CONTROL_REQUEST_OCTETS];

	if (!c->has_sent) {
		(void)fclose(c->daemon);
		return EXIT_SUCCESS;
	}
	heal_request_write(&end, request);
	(void)ask_more(c->daemon, request);
	return ask_end(c->daemon);
}

/* The daemon shows what was found of all zones everywhere. */
static void
tell_result(const struct comparison *c, int result)
{
	static const char *const requests[] = {
	    [COMPARE_EQUAL] = "compared equal",
	    [COMPARE_DIFFERENT] = "compared different",
	    [COMPARE_FAILED] = "compared failed",
	};
	char request[CONTROL_REQUEST_OCTETS] = "";

	if (c->has_zone || c->targets != UINT32_MAX || c->from != NULL ||
	    c->nzones == 0 || result > COMPARE_FAILED)
		return;
	strlcpy(request, requests[result], sizeof(request));
	ask_tell(c->conf->control_socket, request);
}

int
compare_zones(const struct compare_options *o, char **words)
{
	struct comparison c = {.options = o};
	int status = EXIT_TROUBLE, healed;
	struct conf *conf;

	detach_fill_places();
	/* Who reads no more than the first lines ends nothing. */
	(void)signal(SIGPIPE, SIG_IGN);
	log_init(LEVEL_ERROR, false);
	if (!privs_hide_memory())
		return EXIT_TROUBLE;
	conf = conf_reader_load(o->file, &complain_errors_sink, false);
	if (conf == NULL)
		return COMPARE_FAILED;
	c.conf = conf;
	if (!read_words(&c, words) || !prepare(&c))
		goto out;
	if (o->is_json)
		fputs("{\"zones\": [", stdout);
	status = c.has_zone ? compare_one(&c, &c.zone) : compare_all(&c);
	if (o->is_json)
		fputs("]}\n", stdout);
	tell_result(&c, status);
	healed = c.daemon != NULL ? finish_list(&c) : EXIT_SUCCESS;
	if (c.nzones == 0)
		status = say("nothing to compare",
		    "name a zone that two of the targets have; or name zones "
		    "in the configuration, \"zones\" of targets or clients");
	if (healed > status)
		status = healed;
	if (fflush(stdout) != 0 || ferror(stdout)) {
		perror("ddns-muxctl: standard output");
		status = EXIT_TROUBLE;
	}
out:
	conf_free(conf);
	return status;
}
