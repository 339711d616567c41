/* SPDX-License-Identifier: ISC */
#include "daemon.h"

#include <setjmp.h>
#include <stdlib.h>
#include <string.h>

#include "base/mono.h"
#include "chance.h"
#include "host.h"
#include "judge.h"
#include "net/sock.h"
#include "server.h"
#include "targets/target_work.h"

#define REPLAY_SETS 64
#define STOP_US 5000000 /* for workers to end */

struct daemon daemons[DAEMONS];

/* Whose main thread runs now, and may be killed at any call of a function. */
static struct process *running;
static jmp_buf killed;

void __cyg_profile_func_enter(void *function, void *site);
void __cyg_profile_func_exit(void *function, void *site);

void
__cyg_profile_func_enter(void *function, void *site)
{
	(void)function;
	(void)site;
	if (running != NULL && running->calls_left > 0 &&
	    --running->calls_left == 0)
		longjmp(killed, 1);
}

void
__cyg_profile_func_exit(void *function, void *site)
{
	__cyg_profile_func_enter(function, site);
}

void
arc4random_buf(void *octets, size_t len)
{
	uint8_t *p = octets;

	for (; len > 0; len--)
		*p++ = (uint8_t)draw();
}

uint32_t
arc4random(void)
{
	return (uint32_t)draw();
}

uint32_t
arc4random_uniform(uint32_t n)
{
	return below(n);
}

/* ---- threads */

static void turn(void *who, uint64_t life);

static void
schedule(struct thread *t, uint64_t at_us)
{
	if (at_us >= t->turn_us)
		return;
	t->turn_us = at_us;
	clock_at(at_us, turn, t, t->process->life);
}

/* How long a thread takes to wake up. */
static uint64_t
soon(void)
{
	return clock_now.now_us + 2 + below(percent(2) ? 3000 : 40);
}

static void
wake(struct waiter *w)
{
	schedule((struct thread *)w, soon());
}

/* It polls with a precision of milliseconds. */
static uint64_t
poll_until(uint64_t due_us)
{
	if (due_us == UINT64_MAX)
		return due_us;
	return (due_us > clock_now.now_us ? due_us : clock_now.now_us) + 1 +
	       below(1000);
}

static bool
is_ready(struct thread *t, struct pollfd *pfd, size_t n)
{
	bool is = false;
	size_t i;

	for (i = 0; i < n; i++) {
		pfd[i].revents =
		    net_ready(&t->waiter, pfd[i].fd, pfd[i].events);
		is = is || pfd[i].revents != 0;
	}
	return is;
}

static void
run_target(struct thread *t)
{
	uint64_t due_us;

	(void)is_ready(t, t->pfd, TARGET_THREAD_PFDS);
	net.caller = &t->waiter;
	target_thread_turn(t->target, t->pfd);
	due_us = target_thread_poll(t->target, t->pfd);
	schedule(t, is_ready(t, t->pfd, TARGET_THREAD_PFDS)
			? soon()
			: poll_until(due_us));
}

/* ---- a worker's main thread */

/* The disk has taken its time. */
static void
flushed(void *who, uint64_t life)
{
	struct process *p = who;
	struct daemon *d = p->daemon;

	if (p->life != life)
		return;
	p->is_flushing = false;
	memcpy(d->flushed, d->records.memory, d->records.octets);
	atomic_store(
	    &p->worker->flusher.done, atomic_load(&p->worker->flusher.wanted));
	bell_ring(&p->worker->bell);
}

static void
flush_if_asked(struct process *p)
{
	const struct flusher *f = &p->worker->flusher;

	if (p->is_flushing || atomic_load(&f->wanted) == atomic_load(&f->done))
		return;
	p->is_flushing = true;
	clock_at(clock_now.now_us + about(1000), flushed, p, p->life);
}

static void process_ended(struct process *p, bool is_expected);

static void
set_apart(struct process *p, bool is_apart)
{
	size_t i;

	for (i = 0; i < p->worker->conf->ntargets; i++)
		target_set_apart(p->worker->targets[i], is_apart);
}

static void
run_main(struct process *p)
{
	struct worker *w = p->worker;
	uint64_t due_us;

	/* There is much to do, or no more. */
	if (below(500) == 0)
		set_apart(p, percent(50));
	net.caller = &p->main.waiter;
	(void)is_ready(&p->main, w->pfds, w->npfds);
	if (!worker_turn(w)) {
		running = NULL;
		worker_free(w);
		process_ended(p, true);
		return;
	}
	flush_if_asked(p);
	/* The worker looks once a second, with its report. */
	if (w->state == WORKER_SERVING &&
	    w->owner.given != *p->daemon->records.given && below(20) == 0 &&
	    owner_take_given(&w->owner))
		w->owner.given = *p->daemon->records.given;
	due_us = worker_poll(w);
	schedule(&p->main, is_ready(&p->main, w->pfds, w->npfds)
			       ? soon()
			       : poll_until(due_us));
}

static void
kill_process(struct process *p, bool has_power)
{
	size_t i;

	running = NULL;
	p->calls_left = 0;
	trace("worker %u.%zu is killed", p->daemon->index, p->setup.index);
	for (i = 0; i < p->setup.conf->ntargets; i++) {
		struct thread *t = &p->targets[i];

		/* Some threads were a moment faster. */
		if (percent(50) && p->stopped_until_us <= clock_now.now_us)
			run_target(t);
		net_abandon(&t->waiter, has_power);
	}
	net_abandon(&p->main.waiter, has_power);
	worker_free(p->worker);
	process_ended(p, false);
}

static void
turn(void *who, uint64_t life)
{
	struct thread *t = who;

	if (t->process->life != life || t->process->worker == NULL ||
	    t->turn_us != clock_now.now_us)
		return;
	t->turn_us = UINT64_MAX;
	if (t->process->stopped_until_us > clock_now.now_us) {
		schedule(t, t->process->stopped_until_us);
		return;
	}
	if (t->target != NULL) {
		run_target(t);
		return;
	}
	running = t->process;
	if (setjmp(killed) == 0)
		run_main(t->process);
	else
		kill_process(running, true);
	running = NULL;
}

/* ---- what the parent does */

static const struct conf *
conf_now(const struct daemon *d)
{
	return &d->confs[d->generation % GENERATIONS];
}

/* Its number there is another one than the server's, maybe. */
static size_t
number_of(const struct conf *c, unsigned server)
{
	size_t i = 0;

	while (server_at(addr_port(&c->targets[i].addr))->index != server)
		i++;
	return i;
}

static struct process *
process_at(struct daemon *d, unsigned generation, size_t index)
{
	return &d->processes[generation % GENERATIONS][index];
}

static bool
has_workers(struct daemon *d, unsigned generation)
{
	size_t i;

	for (i = 0; i < WORKERS_MAX; i++) {
		if (process_at(d, generation, i)->worker != NULL)
			return true;
	}
	return false;
}

static void
tell(struct daemon *d)
{
	struct worker_msg msg = {.type = WORKER_MSG_SETTINGS};
	size_t i;

	d->live_settings.disabled = 0;
	for (i = 0; targets_reach(d->disabled, i); i++) {
		if ((d->disabled >> i & 1) != 0)
			d->live_settings.disabled |=
			    target_bit(number_of(conf_now(d), (unsigned)i));
	}
	d->live_settings.records_list = d->records.list;
	msg.live_settings = d->live_settings;
	for (i = 0; i < WORKERS_MAX; i++) {
		const struct process *p = process_at(d, d->generation, i);

		if (p->worker != NULL)
			must(worker_msg_write(p->msg_fd, &msg));
	}
}

static void
start_thread(struct thread *t, struct process *p, struct target *target)
{
	*t = (struct thread){.waiter = {wake, p->daemon->index},
	    .process = p,
	    .target = target,
	    .pfd = {{.fd = -1}, {.fd = -1}, {.fd = -1}},
	    .turn_us = UINT64_MAX};
}

static void
start_process(struct daemon *d, size_t index)
{
	struct process *p = process_at(d, d->generation, index);
	const struct conf *conf = conf_now(d);
	uint64_t life = p->life + 1;
	int msgs[2];
	size_t i;

	must(p->worker == NULL && sock_pipe(msgs) == 0);
	*p = (struct process){.daemon = d, .life = life, .msg_fd = msgs[1]};
	p->setup = (struct worker_setup){.conf = conf,
	    .listen = &d->listen,
	    .generation = d->generation,
	    .index = index,
	    .seen = d->seen,
	    .replay_sets = REPLAY_SETS,
	    .last_peer = &d->last_peer,
	    .records = d->records.record,
	    .nrecords = d->records.max,
	    .records_used = d->records.ever_used,
	    .records_given = d->records.given,
	    .file = d->records.memory,
	    .relays = &d->relays[d->generation % GENERATIONS],
	    .stats_fd = -1,
	    .lines_fd = -1,
	    .msg_fd = msgs[0]};
	p->worker = worker_new(&p->setup);
	must(p->worker != NULL);
	/* Nobody reads its reports. */
	p->worker->stats.due_us = UINT64_MAX;
	set_apart(p, percent(30));
	start_thread(&p->main, p, NULL);
	for (i = 0; i < conf->ntargets; i++) {
		if (percent(20))
			pace_init(
			    &p->worker->targets[i]->pace, 1 + below(PACE_MIN));
		start_thread(&p->targets[i], p, p->worker->targets[i]);
		run_target(&p->targets[i]);
	}
	(void)worker_poll(p->worker);
	schedule(&p->main, soon());
	d->changed_us = clock_now.now_us;
}

/* Two who send updates of one zone would leave the targets different. */
static void
serve_if_alone(struct daemon *d)
{
	if (d->live_settings.may_serve || has_workers(d, d->generation + 1))
		return;
	records_adapt(&d->records, conf_now(d));
	d->live_settings.may_serve = true;
	tell(d);
}

static void
start_again(void *who, uint64_t life)
{
	struct process *p = who;
	struct daemon *d = p->daemon;

	if (p->life != life || !d->has_power ||
	    p->setup.generation != d->generation)
		return;
	start_process(d, p->setup.index);
	if (d->live_settings.may_serve)
		tell(d);
}

static void
process_ended(struct process *p, bool is_expected)
{
	struct daemon *d = p->daemon;

	sock_close(p->setup.msg_fd);
	p->worker = NULL;
	p->life++;
	d->changed_us = clock_now.now_us;
	if (is_expected)
		trace("worker %u.%zu has ended", d->index, p->setup.index);
	if (p->setup.generation == d->generation && d->has_power)
		clock_at(clock_now.now_us + 10000 +
			     below(percent(10) ? 3000000 : 100000),
		    start_again, p, p->life);
	serve_if_alone(d);
}

void
daemon_start(struct daemon *d)
{
	size_t i;

	trace("ddns-mux %u starts", d->index);
	d->has_power = true;
	for (i = 0; i < conf_now(d)->workers; i++)
		start_process(d, i);
	serve_if_alone(d);
}

static void
kill_late(void *who, uint64_t life)
{
	struct process *p = who;

	if (p->life == life && p->worker != NULL)
		kill_process(p, true);
}

static void
finish(void *who, uint64_t life)
{
	struct process *p = who;

	if (p->life != life || p->worker == NULL)
		return;
	sock_close(p->msg_fd);
	clock_at(clock_now.now_us + STOP_US, kill_late, p, life);
}

/* The same targets in another order, and more workers or fewer. */
static void
change_conf(struct daemon *d, struct conf *c)
{
	size_t i;

	*c = *conf_now(d);
	if (percent(50))
		return;
	c->workers = 1 + below(WORKERS_MAX);
	for (i = c->ntargets - 1; i > 0; i--) {
		size_t other = below((unsigned)i + 1);
		struct conf_target t = c->targets[i];

		c->targets[i] = c->targets[other];
		c->targets[other] = t;
	}
	for (i = 0; i < c->ntargets; i++)
		trace("  target %s is number %zu", c->targets[i].name, i);
}

void
daemon_reload(struct daemon *d)
{
	size_t i;

	/* One at a time. */
	if (!d->has_power || !d->live_settings.may_serve ||
	    has_workers(d, d->generation + 1))
		return;
	trace("ddns-mux %u gets new workers", d->index);
	d->live_settings.may_serve = false;
	change_conf(d, &d->confs[(d->generation + 1) % GENERATIONS]);
	d->generation++;
	d->relays[d->generation % GENERATIONS].count = conf_now(d)->workers;
	for (i = 0; i < conf_now(d)->workers; i++) {
		host_drain(d->relays[d->generation % GENERATIONS].fds[i][0]);
		start_process(d, i);
	}
	for (i = 0; i < WORKERS_MAX; i++) {
		struct process *p = process_at(d, d->generation - 1, i);

		clock_at(clock_now.now_us + below(2000), finish, p, p->life);
	}
	serve_if_alone(d);
}

void
daemon_give(struct daemon *d, unsigned zone, unsigned name, unsigned source)
{
	static const uint16_t types[] = {TYPE_A, 16 /* TXT */};
	struct doubt_given g = {.types = types,
	    .ntypes = percent(50) ? 0 : 2,
	    .source = number_of(conf_now(d), source),
	    .others = below(1u << world.conf.ntargets),
	    .since_s = wall_s()};

	zone_name(zone, 0, &g.zone);
	zone_name(zone, name, &g.name);
	g.others &= plan_targets(conf_now(d), &g.zone);
	d->records.next_free = below(d->records.max);
	/* The parent refuses while workers are being replaced. */
	if (!d->has_power || !d->live_settings.may_serve ||
	    !records_give(&d->records, &g))
		return;
	trace("operator: %c%u is right on target %u", 'a' + zone, name, source);
	judge_overrule(zone, name);
}

void
daemon_disable(struct daemon *d, uint32_t targets)
{
	d->disabled = targets;
	tell(d);
}

/* ---- what befalls it */

void
daemon_kill_some(struct daemon *d)
{
	unsigned only = below(WORKERS_MAX + 1), in_time = below(2);
	size_t i;

	for (i = 0; i < WORKERS_MAX; i++) {
		struct process *p = process_at(d, d->generation, i);

		if (p->worker == NULL || (only < WORKERS_MAX && only != i))
			continue;
		if (in_time)
			p->calls_left = 1 + below(3000);
		else
			kill_process(p, true);
	}
}

void
daemon_stop_one(struct daemon *d)
{
	struct process *p =
	    process_at(d, d->generation, below((unsigned)conf_now(d)->workers));

	if (p->worker == NULL || p->stopped_until_us > clock_now.now_us)
		return;
	/* After 10 s the parent would kill it. */
	p->stopped_until_us = clock_now.now_us + about(900000);
	if (p->stopped_until_us > d->changed_us)
		d->changed_us = p->stopped_until_us;
	trace("worker %u.%zu is stopped until %.6f", d->index, p->setup.index,
	    (double)p->stopped_until_us / 1e6);
}

/* What was under way at that moment is nowhere written. */
static void
forget_if_under_way(const struct doubt *d)
{
	struct name name, zone;
	uint8_t z, n;

	doubt_name(d, &name, &zone);
	if (zone_find(&name, &z, &n) &&
	    (doubt_is(d, DOUBT_TORN) || judge_is_awaited(z, n)))
		judge_forget(z, n);
}

void
daemon_lose_power(struct daemon *d)
{
	unsigned generation;
	size_t i;

	if (!d->has_power)
		return;
	trace("ddns-mux %u loses its power", d->index);
	d->has_power = false;
	for (generation = 0; generation < GENERATIONS; generation++) {
		for (i = 0; i < WORKERS_MAX; i++) {
			struct process *p = process_at(d, generation, i);

			if (p->worker != NULL)
				kill_process(p, false);
			host_drain(d->relays[generation].fds[i][0]);
			host_drain(d->listen.listeners[0].fds[i]);
		}
	}
	d->live_settings.may_serve = false;
	memset(d->seen, 0, replay_shared_octets(REPLAY_SETS));
	for (i = 0; i < d->records.max; i++) {
		if (doubt_is(&d->records.record[i], DOUBT_USED))
			forget_if_under_way(&d->records.record[i]);
	}
	memcpy(d->records.memory, d->flushed, d->records.octets);
	for (i = 0; i < d->records.max; i++)
		doubt_forget_content(&d->records.record[i]);
}

void
daemon_receive(struct daemon *d, unsigned op, const uint8_t *octets, size_t len)
{
	/* The system chooses the socket by the client's port. */
	if (d->has_power)
		host_arrive(
		    d->listen.listeners[0]
			.fds[below((unsigned)d->listen.listeners[0].nfds)],
		    op, octets, len);
}

/* ---- a new world */

void
daemon_reset(unsigned i)
{
	struct daemon *d = &daemons[i];
	static char no_dir[] = "";
	static const struct conf conf = {
	    .records = RECORDS, .state_dir = no_dir};
	struct replay_shared *seen = d->seen;
	struct records records = d->records;
	void *flushed = d->flushed;
	struct listener *l = &d->listen.listeners[0];
	unsigned generation;
	size_t k;

	for (generation = 0; generation < GENERATIONS; generation++) {
		for (k = 0; k < WORKERS_MAX; k++) {
			if (d->processes[generation][k].worker != NULL)
				worker_free(d->processes[generation][k].worker);
		}
	}
	memset(d, 0, sizeof(*d));
	if (seen == NULL)
		seen = malloc(replay_shared_octets(REPLAY_SETS));
	must(seen != NULL);
	memset(seen, 0, replay_shared_octets(REPLAY_SETS));
	if (flushed == NULL) {
		must(records_open(&records, &conf));
		flushed = malloc(records.octets);
		must(flushed != NULL);
	}
	memset(records.memory, 0, records.octets);
	memset(flushed, 0, records.octets);
	records.next_free = records.list = 0;
	d->records = records;
	d->flushed = flushed;
	d->index = i;
	d->seen = seen;
	d->listen.count = 1;
	must(addr_parse("127.0.0.1", 53, &l->addr));
}

void
daemon_listen(struct daemon *d)
{
	struct listener *l = &d->listen.listeners[0];
	size_t i;

	d->confs[0] = world.conf;
	d->records.max = world.nrecords;
	l->nfds = world_has(FAULT_RELOAD) ? WORKERS_MAX : world.conf.workers;
	for (i = 0; i < l->nfds; i++)
		l->fds[i] = host_listen();
	for (i = 0; i < WORKERS_MAX; i++) {
		must(sock_packet_pair(d->relays[0].fds[i]) == 0 &&
		     sock_packet_pair(d->relays[1].fds[i]) == 0);
	}
	d->relays[0].count = world.conf.workers;
}

/* ---- what is seen of it */

bool
daemon_is_steady(const struct daemon *d, uint64_t since_us)
{
	const struct process *p = d->processes[d->generation % GENERATIONS];
	size_t i = 0;

	while (i < conf_now(d)->workers && p[i].worker != NULL)
		i++;
	return d->has_power && d->live_settings.may_serve &&
	       d->changed_us < since_us && i == conf_now(d)->workers;
}

#define EACH_WORKER(d, i, w) \
	for ((i) = 0; (i) < GENERATIONS * WORKERS_MAX; (i)++) \
		if (((w) = (d)->processes[(i) / WORKERS_MAX] \
					 [(i) % WORKERS_MAX] \
					     .worker) != NULL)

const char *
daemon_rest(const struct daemon *d)
{
	const struct worker *w;
	unsigned i;

	EACH_WORKER(d, i, w)
	{
		if (slot_in_hand(&w->slots) != 0)
			return "an update has no end";
		if (w->owner.doubts.count != 0)
			return "a name is still in doubt";
	}
	return NULL;
}

unsigned
daemon_count_doubts(const struct daemon *d)
{
	const struct worker *w;
	unsigned i, n = 0;

	EACH_WORKER(d, i, w)
	n += w->owner.doubts.count;
	return n;
}

static void
trace_doubt(const struct doubt *r, const struct doubt_entry *e)
{
	trace("  %c%c: held by %x%s%s%s, late %x, awaited %x%s%s, due %.6f",
	    r->text[r->zone_at + 1], r->zone_at > 0 ? r->text[1] : '0',
	    doubt_holders(r), doubt_is(r, DOUBT_TORN) ? " torn" : "",
	    doubt_is(r, DOUBT_WHOLE) ? " whole" : "",
	    doubt_is(r, DOUBT_KNOWN) ? " known" : "", doubt_late(r),
	    entry_awaited(e), e->is_claimed ? " claimed" : "",
	    e->has_errand ? " errand" : "", (double)e->due_us / 1e6);
}

void
daemon_trace_doubts(const struct daemon *d)
{
	const struct worker *w;
	unsigned i;
	uint32_t at;

	if (!chance.is_loud)
		return;
	EACH_WORKER(d, i, w)
	{
		for (at = 0; at < w->owner.doubts.count; at++) {
			uint32_t k = w->owner.doubts.heap[at];

			trace_doubt(&w->owner.doubts.record[k],
			    &w->owner.doubts.entry[k]);
		}
	}
}
