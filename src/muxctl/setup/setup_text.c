/* SPDX-License-Identifier: ISC */
#include "muxctl/setup/setup_text.h"

#include <errno.h>
#include <unistd.h>

void
setup_text_add_name(struct sbuf *out, const struct name *name,
    enum setup_quoting quoting)
{
	const char *quote = quoting == QUOTING_SHELL ? "'" : "\"", *at;
	char text[NAME_TEXT_MAX];

	sbuf_add(out, quote);
	for (at = name_format(name, NAME_LITERAL, text); *at != '\0'; at++) {
		if (*at == '\\' && quoting == QUOTING_C)
			sbuf_add(out, "\\");
		sbuf_add_len(out, at, 1);
	}
	sbuf_add(out, quote);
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
