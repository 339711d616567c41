/* SPDX-License-Identifier: ISC */
#include "muxctl/setup/setup_text.h"

#include <errno.h>
#include <unistd.h>

void
setup_text_add_name(struct sbuf *out, const struct name *name)
{
	char text[NAME_TEXT_MAX];
	const char *at;

	sbuf_add(out, "\"");
	for (at = name_format(name, NAME_LITERAL, text); *at != '\0'; at++)
		sbuf_addf(out, *at == '\\' ? "\\%c" : "%c", *at);
	sbuf_add(out, "\"");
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
