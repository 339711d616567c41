/* SPDX-License-Identifier: ISC */
/*
 * The functions that Debian's static libraries need from glibc, and that musl
 * lacks. The variants for _FORTIFY_SOURCE ignore their last parameter,
 * or their flag and size.
 */
#include <sys/select.h>

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

/* Older versions of musl have this as a macro. */
#undef fopen64

/* Defines a function that returns the value of call. */
#define FORWARD(type, name, parameters, call) \
	type name parameters \
	{ \
		return call; \
	}

/* The same for a function like printf(); call uses format and ap. */
#define FORWARD_VARIADIC(name, call, ...) \
	int name(__VA_ARGS__, const char *format, ...) \
	{ \
		va_list ap; \
		int result; \
\
		va_start(ap, format); \
		result = call; \
		va_end(ap); \
		return result; \
	}

/* clang-format off */
FORWARD(void *, __memcpy_chk, (void *to, const void *from, size_t n),
    memcpy(to, from, n))
FORWARD(void *, __memmove_chk, (void *to, const void *from, size_t n),
    memmove(to, from, n))
FORWARD(void *, __memset_chk, (void *to, int c, size_t n), memset(to, c, n))
FORWARD(void *, __explicit_bzero_chk, (void *to, size_t n), memset(to, 0, n))
FORWARD(char *, __strcat_chk, (char *to, const char *from), strcat(to, from))
FORWARD(char *, __strncpy_chk, (char *to, const char *from, size_t n),
    strncpy(to, from, n))
FORWARD(char *, __strdup, (const char *s), strdup(s))
FORWARD(ssize_t, __read_chk, (int fd, void *to, size_t n), read(fd, to, n))
FORWARD(FILE *, fopen64, (const char *path, const char *how), fopen(path, how))
FORWARD(long, __fdelt_chk, (long fd), fd / NFDBITS)
FORWARD(long, __isoc23_strtol, (const char *s, char **end, int base),
    strtol(s, end, base))
FORWARD(intmax_t, __isoc23_strtoimax, (const char *s, char **end, int base),
    strtoimax(s, end, base))
FORWARD(uintmax_t, __isoc23_strtoumax, (const char *s, char **end, int base),
    strtoumax(s, end, base))
FORWARD(int, __register_atfork,
    (void (*prepare)(void), void (*parent)(void), void (*child)(void)),
    pthread_atfork(prepare, parent, child))
FORWARD(int, __vfprintf_chk,
    (FILE *f, int flag, const char *format, va_list ap),
    vfprintf(f, format, ap))
FORWARD(int, __vsnprintf_chk,
    (char *to, size_t n, int flag, size_t size, const char *format, va_list ap),
    vsnprintf(to, n, format, ap))
FORWARD_VARIADIC(__asprintf_chk, vasprintf(to, format, ap), char **to, int flag)
FORWARD_VARIADIC(__fprintf_chk, vfprintf(f, format, ap), FILE *f, int flag)
FORWARD_VARIADIC(__snprintf_chk, vsnprintf(to, n, format, ap),
    char *to, size_t n, int flag, size_t size)
FORWARD_VARIADIC(__syslog_chk, (vsyslog(priority, format, ap), 0),
    int priority, int flag)

/* libcrypto uses these for asynchronous jobs, which ddns-mux does not start. */
FORWARD(int, getcontext, (void), (errno = ENOSYS, -1))
FORWARD(int, setcontext, (void), (errno = ENOSYS, -1))
FORWARD(int, swapcontext, (void), (errno = ENOSYS, -1))
FORWARD(int, makecontext, (void), (errno = ENOSYS, -1))
/* clang-format on */
