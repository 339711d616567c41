/* SPDX-License-Identifier: ISC */
#include "lib/os/seccomp.h"

#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/types.h>

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <errno.h>
#include <fcntl.h>
#include <seccomp.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

/*
 * System calls are listed by name, because the libseccomp headers may predate
 * some of them. Unknown names are skipped.
 */

/* Never needed: calling one kills the process, which exposes an attack. */
static const char *const fatal[] = {"execve", "execveat", "ptrace",
    "process_vm_readv", "process_vm_writev", "process_madvise", "pidfd_getfd",
    "kcmp", "mount", "umount2", "pivot_root", "chroot", "move_mount",
    "open_tree", "fsopen", "fsconfig", "fsmount", "fspick", "mount_setattr",
    "unshare", "setns", "bpf", "perf_event_open", "userfaultfd",
    "io_uring_setup", "io_uring_enter", "io_uring_register", "keyctl",
    "add_key", "request_key", "kexec_load", "kexec_file_load", "init_module",
    "finit_module", "delete_module", "reboot", "swapon", "swapoff",
    "personality", "modify_ldt", "name_to_handle_at", "open_by_handle_at",
    "vmsplice"};

/* Permitted in the parent, but fatal in a worker. */
static const char *const fatal_in_worker[] = {"fork", "vfork", "clone", "kill",
    "rt_sigqueueinfo", "rt_tgsigqueueinfo", "pidfd_open", "pidfd_send_signal",
    "setuid", "setgid", "setreuid", "setregid", "setresuid", "setresgid",
    "setgroups", "setfsuid", "setfsgid", "setuid32", "setgid32", "setreuid32",
    "setregid32", "setresuid32", "setresgid32", "setgroups32", "setfsuid32",
    "setfsgid32", "capset"};

/* Used by workers, or by libc for memory, locks, thread exit and abort(). */
static const char *const allowed[] = {"read", "write", "readv", "writev",
    "recv", "recvfrom", "recvmsg", "send", "accept", "accept4", "connect",
    "getsockname", "getpeername", "close", "poll", "ppoll", "ppoll_time64",
    "clock_gettime", "clock_gettime64", "gettimeofday", "time",
    "clock_nanosleep", "clock_nanosleep_time64", "getrandom", "futex",
    "futex_time64", "set_robust_list", "rseq", "sched_yield",
    "sched_getaffinity", "brk", "munmap", "mremap", "madvise", "rt_sigaction",
    "rt_sigprocmask", "rt_sigreturn", "sigreturn", "restart_syscall", "alarm",
    "setitimer", "getpid", "gettid", "exit", "exit_group"};

/* File access, which libraries may attempt, fails with EACCES. */
static const char *const denied[] = {"open", "openat", "openat2", "stat",
    "lstat", "stat64", "lstat64", "statx", "newfstatat", "fstatat64", "access",
    "faccessat", "faccessat2", "readlink", "readlinkat"};

/* Upper bound on the bytes that libseccomp needs to compile a filter. */
#define LOAD_MEMORY_SIZE (1 << 20)

/*
 * The flags that a worker must not send with: Landlock may not check the port
 * of a TCP Fast Open. socketcall(2) has its flags in memory. The filter would
 * test an unused register in their place, and refuse valid calls.
 */
#ifdef SYS_socketcall
#define DENIED_SEND_FLAGS 0
#else
#define DENIED_SEND_FLAGS MSG_FASTOPEN
#endif

#define COUNT(list) (sizeof(list) / sizeof((list)[0]))
#define IS(n, value) SCMP_CMP(n, SCMP_CMP_EQ, value, 0)
#define IS_MASKED(n, ...) SCMP_CMP(n, SCMP_CMP_MASKED_EQ, __VA_ARGS__)

static bool
add_rule(scmp_filter_ctx filter, uint32_t action, const char *name,
    unsigned nargs, const struct scmp_arg_cmp *args)
{
	int number = seccomp_syscall_resolve_name(name), error;

	if (number == __NR_SCMP_ERROR)
		return true;
	error = seccomp_rule_add_array(filter, action, number, nargs, args);
	if (error < 0)
		errno = -error;
	return error == 0;
}

static bool
add_rules(scmp_filter_ctx filter, uint32_t action, const char *const *names,
    size_t count)
{
	size_t i;

	for (i = 0; i < count; i++) {
		if (!add_rule(filter, action, names[i], 0, NULL))
			return false;
	}
	return true;
}

/* Adds the system calls that are allowed only with specific arguments. */
static bool
add_argument_rules(scmp_filter_ctx filter)
{
	const struct {
		const char *name;
		unsigned nargs;
		struct scmp_arg_cmp args[3];
	} calls[] = {
	    /* Plain UDP and TCP only, as in open_socket(). */
	    {"socket", 3, {IS(0, AF_INET), IS(1, SOCK_DGRAM), IS(2, 0)}},
	    {"socket", 3, {IS(0, AF_INET), IS(1, SOCK_STREAM), IS(2, 0)}},
	    {"socket", 3, {IS(0, AF_INET6), IS(1, SOCK_DGRAM), IS(2, 0)}},
	    {"socket", 3, {IS(0, AF_INET6), IS(1, SOCK_STREAM), IS(2, 0)}},
	    /* F_SETOWN and F_SETSIG could be used to signal other processes. */
	    {"fcntl", 1, {IS(1, F_GETFD)}},
	    {"fcntl", 1, {IS(1, F_SETFD)}},
	    {"fcntl", 1, {IS(1, F_GETFL)}},
	    {"fcntl", 1, {IS(1, F_SETFL)}},
	    {"fcntl64", 1, {IS(1, F_GETFD)}},
	    {"fcntl64", 1, {IS(1, F_SETFD)}},
	    {"fcntl64", 1, {IS(1, F_GETFL)}},
	    {"fcntl64", 1, {IS(1, F_SETFL)}},
	    {"setsockopt", 2, {IS(1, IPPROTO_TCP), IS(2, TCP_NODELAY)}},
	    {"setsockopt", 2, {IS(1, IPPROTO_TCP), IS(2, TCP_QUICKACK)}},
	    {"setsockopt", 2, {IS(1, SOL_SOCKET), IS(2, SO_RCVBUF)}},
	    {"setsockopt", 2, {IS(1, SOL_SOCKET), IS(2, SO_LINGER)}},
	    {"getsockopt", 2, {IS(1, SOL_SOCKET), IS(2, SO_ERROR)}},
	    {"sendto", 1, {IS_MASKED(3, DENIED_SEND_FLAGS, 0)}},
	    {"sendmsg", 1, {IS_MASKED(2, DENIED_SEND_FLAGS, 0)}},
	    {"shutdown", 1, {IS(1, SHUT_WR)}},
	    /* Required by abort(). */
	    {"tgkill", 1, {IS(0, (scmp_datum_t)getpid())}},
	};
	size_t i;

	for (i = 0; i < COUNT(calls); i++) {
		if (!add_rule(filter, SCMP_ACT_ALLOW, calls[i].name,
			calls[i].nargs, calls[i].args))
			return false;
	}
	return true;
}

/* Allows memory mappings unless they are executable. */
static bool
add_memory_rules(scmp_filter_ctx filter)
{
	static const char *const names[] = {"mmap", "mmap2", "mprotect"};
	const struct scmp_arg_cmp is_data = IS_MASKED(2, PROT_EXEC, 0);
	const struct scmp_arg_cmp is_code = IS_MASKED(2, PROT_EXEC, PROT_EXEC);
	size_t i;

	for (i = 0; i < COUNT(names); i++) {
		if (!add_rule(filter, SCMP_ACT_ALLOW, names[i], 1, &is_data) ||
		    !add_rule(filter, SCMP_ACT_ERRNO(EACCES), names[i], 1,
			&is_code))
			return false;
	}
	return true;
}

/* Loads the filter for all threads. Calls through another ABI are fatal. */
static bool
load_filter(scmp_filter_ctx filter)
{
	void *mem = mmap(NULL, LOAD_MEMORY_SIZE, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	int error;

	/* Probe for free memory: seccomp_load() crashes if an allocation
	 * fails. */
	if (mem == MAP_FAILED || munmap(mem, LOAD_MEMORY_SIZE) == -1)
		return false;
	error = seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH,
	    SCMP_ACT_KILL_PROCESS);
	if (error == 0)
		error = seccomp_attr_set(filter, SCMP_FLTATR_CTL_TSYNC, 1);
	if (error == 0)
		error = seccomp_load(filter);
	if (error < 0)
		errno = -error;
	return error == 0;
}

bool
seccomp_parent(void)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
	bool ok =
	    filter != NULL &&
	    add_rules(filter, SCMP_ACT_KILL_PROCESS, fatal, COUNT(fatal)) &&
	    load_filter(filter);

	seccomp_release(filter);
	return ok;
}

/* Unlisted calls return ENOSYS, so that libc falls back to older ones. */
bool
seccomp_worker(bool may_bind)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
	bool ok =
	    filter != NULL &&
	    add_rules(filter, SCMP_ACT_KILL_PROCESS, fatal, COUNT(fatal)) &&
	    add_rules(filter, SCMP_ACT_KILL_PROCESS, fatal_in_worker,
		COUNT(fatal_in_worker)) &&
	    add_rules(filter, SCMP_ACT_ALLOW, allowed, COUNT(allowed)) &&
	    add_rules(filter, SCMP_ACT_ERRNO(EACCES), denied, COUNT(denied)) &&
	    add_argument_rules(filter) && add_memory_rules(filter) &&
	    (!may_bind || add_rule(filter, SCMP_ACT_ALLOW, "bind", 0, NULL)) &&
	    load_filter(filter);

	seccomp_release(filter);
	return ok;
}
