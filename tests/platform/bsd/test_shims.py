# SPDX-License-Identifier: ISC
"""Checks that the shims enforce their rules. Each case is a C program, which
exits with the errno of its last call, or 0."""
import errno
import os
import pathlib
import signal
import subprocess

import pytest

HERE = pathlib.Path(__file__).resolve().parent
KILLED = -signal.SIGSYS
HEADERS = ("sys/mman.h sys/resource.h sys/socket.h sys/stat.h arpa/inet.h "
           "errno.h fcntl.h poll.h stdio.h unistd.h").split()
PROGRAM = """
#define LIMIT(fd, ...) do { cap_rights_t r; \\
    cap_rights_init(&r, __VA_ARGS__); cap_rights_limit(fd, &r); } while (0)
#define POLL(fd) poll(&(struct pollfd){fd, POLLIN}, 1, 0)
#define PAIR(type) socketpair(AF_UNIX, type, 0, s)
int main(void) { int s[2]; char data[16384] = ""; %s;
    return (%s) ? 0 : errno != 0 ? errno : 255; }
"""
RELAY = "PAIR(SOCK_DGRAM); send(s[1], data, 1, 0); LIMIT(s[0], %s)"
CONNECTION = """struct sockaddr a = {AF_UNIX, "socket"};
    int l = socket(AF_UNIX, SOCK_STREAM, 0); bind(l, &a, sizeof(a));
    listen(l, 1); connect(socket(AF_UNIX, SOCK_STREAM, 0), &a, sizeof(a));
    LIMIT(l, CAP_ACCEPT, CAP_SEND); s[0] = accept(l, NULL, NULL)"""
PASS_FD = """PAIR(SOCK_STREAM); pledge("%s", NULL);
    struct { struct cmsghdr head; int fd; } c =
        {{CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS}, 0};
    struct msghdr m = {.msg_iov = &(struct iovec){data, 1}, .msg_iovlen = 1,
        .msg_control = &c, .msg_controllen = sizeof(c)}"""
CREATE = 'open("new", O_WRONLY | O_CREAT, 0600) != -1'
INET = "socket(AF_INET, SOCK_DGRAM, 0) != -1"
UDP = """struct sockaddr_in in = {AF_INET, htons(%d), {inet_addr("%s")}};
    void *a = &in; s[0] = socket(AF_INET, SOCK_DGRAM, 0)"""
DISCARD = UDP % (9, "127.0.0.1") + "; connect(s[0], a, sizeof(in))"
LISTENER = """struct sockaddr a = {AF_UNIX, "socket"}; struct stat st;
    int l = socket(AF_UNIX, SOCK_STREAM, 0); chown(".", -1, 4242);
    bind(l, &a, sizeof(a)); listen(l, 0)"""
CONNECT = "connect(socket(AF_UNIX, SOCK_STREAM, 0), &a, sizeof(a)) == 0"

# The preparation, a call that is true on success, and the exit status.
BOTH = [
    (UDP % (0, "127.0.0.1"), "bind(s[0], a, sizeof(in)) == 0", 0),
    (UDP % (0, "127.0.0.2"), "bind(s[0], a, sizeof(in)) == 0",
     errno.EADDRNOTAVAIL),
    pytest.param(
        LISTENER, 'stat("socket", &st) == 0 && st.st_gid == 4242', 0,
        marks=pytest.mark.skipif(os.geteuid() != 0, reason="needs root")),
]
FREEBSD = [
    *BOTH,
    (LISTENER, CONNECT, 0),
    (f"{LISTENER}; alarm(30); {CONNECT}", CONNECT, errno.ECONNREFUSED),
    (DISCARD, "send(s[0], data, 9216, 0) != -1", 0),
    (DISCARD, "send(s[0], data, 9217, 0) != -1", errno.EMSGSIZE),
    (RELAY % "CAP_SEND", "POLL(s[0]) == 1", KILLED),
    (RELAY % "CAP_EVENT", "POLL(s[0]) == 1", 0),
    (RELAY % "CAP_EVENT", "recv(s[0], data, 1, 0) == 1", KILLED),
    (RELAY % "CAP_READ", "recv(s[0], data, 1, 0) == 1", 0),
    (CONNECTION, "send(s[0], data, 1, 0) == 1", 0),
    (CONNECTION, "shutdown(s[0], SHUT_WR) == 0", KILLED),
    ("PAIR(SOCK_DGRAM)", "send(s[1], data, 2048, 0) != -1", 0),
    ("PAIR(SOCK_DGRAM)", "send(s[1], data, 2049, 0) != -1", KILLED),
    ("PAIR(SOCK_SEQPACKET); send(s[1], data, 1, 0); send(s[1], data, 1, 0)",
     "recv(s[0], data, 9, 0) == 2", 0),
]
OPENBSD = [
    *BOTH,
    ('pledge("stdio inet", NULL)', INET, 0),
    ('pledge("stdio unix", NULL)', INET, KILLED),
    ('pledge("stdio", NULL)', 'pledge("stdio inet", NULL) == 0', KILLED),
    ('pledge("stdio", NULL)', "fork() != -1", KILLED),
    ('pledge("stdio", NULL)', 'fopen("case.c", "r")', KILLED),
    ('pledge("stdio rpath wpath", NULL)', CREATE, KILLED),
    (PASS_FD % "stdio sendfd", "sendmsg(s[0], &m, 0) == 1", 0),
    (PASS_FD % "stdio", "sendmsg(s[0], &m, 0) == 1", KILLED),
    ('unveil(".", "r")', 'fopen("case.c", "r")', 0),
    ('unveil("/dev", "r")', 'fopen("case.c", "r")', errno.ENOENT),
    ('unveil("/", "r"); unveil(".", "rwc")', CREATE, 0),
    ('unveil(".", "rwc"); unveil(".", "r")', CREATE, errno.EACCES),
    ("setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, 0})",
     "msync(NULL, 0, MS_SYNC) == 0", KILLED),
]


def status_of(system, headers, directory, prepare, call):
    (directory / "case.c").write_text(
        "".join(f"#include <{name}>\n" for name in headers)
        + PROGRAM % (prepare, call))
    subprocess.run(["gcc", "-D_GNU_SOURCE", "-isystem", HERE / system, "case.c",
                    HERE / system / "shim.c", "-lseccomp"],
                   cwd=directory, check=True)
    return subprocess.run(["./a.out"], cwd=directory, capture_output=True,
                          check=False).returncode


@pytest.mark.parametrize("prepare, call, status", FREEBSD)
def test_freebsd(tmp_path, prepare, call, status):
    headers = [*HEADERS, "sys/capsicum.h"]
    assert status_of("freebsd", headers, tmp_path, prepare, call) == status


@pytest.mark.parametrize("prepare, call, status", OPENBSD)
def test_openbsd(tmp_path, prepare, call, status):
    assert status_of("openbsd", HEADERS, tmp_path, prepare, call) == status
