/* SPDX-License-Identifier: ISC */
#include "muxctl/setup_text.h"

#include <errno.h>
#include <unistd.h>

static bool
is_plain(uint8_t c, bool is_first)
{
	return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' ||
	       c == '/' || (c == '-' && !is_first);
}

void
setup_text_add_name(struct sbuf *out, const struct name *name,
    enum setup_quoting quoting)
{
	const char *quote = quoting == QUOTING_SHELL ? "'" : "\"";
	const char *backslash = quoting == QUOTING_C ? "\\\\" : "\\";
	size_t i, next_label = name->data[0] + 1U;

	sbuf_add(out, quote);
	for (i = 1; i + 1 < name->len; i++) {
		uint8_t c = name->data[i];

		if (i == next_label) {
			sbuf_add(out, ".");
			next_label += c + 1U;
		} else if (is_plain(c, i == 1)) {
			sbuf_addf(out, "%c", c);
		} else {
			sbuf_addf(out, "%s%03u", backslash, c);
		}
	}
	sbuf_addf(out, ".%s", quote);
}

bool
setup_text_write(int fd, const struct sbuf *text)
{
	size_t done = 0;
	ssize_t n;

	if (text->truncated) {
		errno = EOVERFLOW;
		return false;
	}
	while (done < text->len) {
		n = write(fd, text->text + done, text->len - done);
		if (n == -1 && errno != EINTR)
			return false;
		if (n > 0)
			done += (size_t)n;
	}
	return true;
}
