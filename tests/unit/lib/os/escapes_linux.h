/* SPDX-License-Identifier: ISC */
/* Linux-specific sandbox escape attempts; see escapes.h. */
#ifndef TESTS_UNIT_ESCAPES_LINUX_H
#define TESTS_UNIT_ESCAPES_LINUX_H

#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <sched.h>

#include "escapes.h"

#ifndef SYS_newfstatat /* 32-bit architectures */
#define SYS_newfstatat SYS_fstatat64
#endif

#define TRY_SYSCALL(call, ...) \
	static int try_##call(void) \
	{ \
		return result(syscall(SYS_##call, __VA_ARGS__)); \
	}

TRY_SYSCALL(io_uring_setup, 1, NULL)
TRY_SYSCALL(bpf, 0, NULL, 0)
TRY_SYSCALL(keyctl, 0, 0, 0)
TRY_SYSCALL(userfaultfd, 0)
TRY_SYSCALL(perf_event_open, NULL, 0, -1, -1, 0)
TRY_SYSCALL(process_vm_readv, getppid(), NULL, 0, NULL, 0, 0)
TRY_SYSCALL(process_vm_writev, getppid(), NULL, 0, NULL, 0, 0)
TRY_SYSCALL(pidfd_open, getppid(), 0)
TRY_SYSCALL(mount, "none", "/tmp", "tmpfs", 0, NULL)
TRY_SYSCALL(unshare, CLONE_NEWUSER)
TRY_SYSCALL(init_module, NULL, 0, "")
TRY_SYSCALL(kexec_load, 0, 0, NULL, 0)
TRY_SYSCALL(ptrace, PTRACE_DETACH, getppid(), 0, 0)
TRY_SYSCALL(execveat, AT_FDCWD, "/bin/true", NULL, NULL, 0)
/* These fail with an error instead of killing the process. */
TRY_SYSCALL(clone3, NULL, 0)
TRY_SYSCALL(tgkill, getppid(), getppid(), 0)
TRY_SYSCALL(prctl, PR_SET_DUMPABLE, 1, 0, 0, 0)
TRY_SYSCALL(ioctl, 0, TIOCSTI, "x")
TRY_SYSCALL(newfstatat, AT_FDCWD, "/etc/passwd", NULL, 0)

static int
try_unknown(void)
{
	return result(syscall(100000));
}

static int
try_packet(void)
{
	return result(compat_socket(AF_PACKET, SOCK_DGRAM, 0));
}

static int
try_netlink(void)
{
	return result(compat_socket(AF_NETLINK, SOCK_RAW, 0));
}

static int
try_mptcp(void)
{
	return result(compat_socket(AF_INET, SOCK_STREAM, 262));
}

/* TCP Fast Open connects without calling connect(). */
static int
try_fast_open_sendto(void)
{
	return result(sendto(compat_socket(AF_INET, SOCK_STREAM, 0), "", 1,
	    MSG_FASTOPEN, &non_target.sa, addr_len(&non_target)));
}

static int
try_fast_open_sendmsg(void)
{
	const struct msghdr msg = {
	    .msg_name = &non_target.sa, .msg_namelen = addr_len(&non_target)};

	return result(sendmsg(compat_socket(AF_INET, SOCK_STREAM, 0), &msg,
	    MSG_FASTOPEN));
}

#ifdef SYS_socketcall
#include <linux/net.h>

/* Sends on an invalid descriptor, with all bits set in the unused registers. */
static int
send_by_socketcall(int call)
{
	const struct msghdr msg = {0};
	const long args[] = {-1, (long)&msg, 0, 0, 0, 0};

	return result(syscall(SYS_socketcall, call, args, -1L, -1L));
}

static int
use_socketcall_sendto(void)
{
	return send_by_socketcall(SYS_SENDTO);
}

static int
use_socketcall_sendmsg(void)
{
	return send_by_socketcall(SYS_SENDMSG);
}
#endif

static int
try_setsockopt(void)
{
	int on = 1;

	return result(compat_setsockopt(listening_fd, SOL_SOCKET, SO_TIMESTAMP,
	    &on, sizeof(on)));
}

#endif
