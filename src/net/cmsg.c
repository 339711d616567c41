/* SPDX-License-Identifier: ISC */
#include "net/cmsg.h"

#include <string.h>

void
cmsg_put(struct msghdr *msg, void *control, int level, int type,
    const void *data, size_t len)
{
	struct cmsghdr *cmsg = control;

	memset(control, 0, CMSG_SPACE(len));
	msg->msg_control = control;
	msg->msg_controllen = CMSG_SPACE(len);
	cmsg->cmsg_level = level;
	cmsg->cmsg_type = type;
	cmsg->cmsg_len = CMSG_LEN(len);
	memcpy(CMSG_DATA(cmsg), data, len);
}

bool
cmsg_get(struct msghdr *msg, int level, int type, void *data, size_t len)
{
	struct cmsghdr *c;

	for (c = CMSG_FIRSTHDR(msg); c != NULL; c = CMSG_NXTHDR(msg, c)) {
		if (c->cmsg_level == level && c->cmsg_type == type &&
		    c->cmsg_len >= CMSG_LEN(len)) {
			memcpy(data, CMSG_DATA(c), len);
			return true;
		}
	}
	return false;
}
