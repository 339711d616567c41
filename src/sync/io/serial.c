/* SPDX-License-Identifier: ISC */
#include "sync/io/serial.h"

#define SOA_TIMERS_LEN 16 /* the fields after SERIAL (RFC 1035 3.3.13) */

int
serial_write(struct session *session, size_t target, const struct rr *soa,
    uint32_t serial)
{
	uint8_t rdata[2 * NAME_LEN_MAX + sizeof(serial) + SOA_TIMERS_LEN];
	struct name mname, rname;
	struct rr rr = *soa;
	const uint8_t *timers;
	struct wr writer;

	name_read(&rr.rdata, &mname);
	name_read(&rr.rdata, &rname);
	(void)rd_u32(&rr.rdata);
	timers = rd_bytes(&rr.rdata, SOA_TIMERS_LEN);
	/* Reject a truncated SOA record. */
	if (timers == NULL)
		return RCODE_FORMERR;
	wr_init(&writer, rdata, sizeof(rdata));
	name_write(&writer, &mname);
	name_write(&writer, &rname);
	wr_u32(&writer, serial);
	wr_bytes(&writer, timers, SOA_TIMERS_LEN);
	rd_init(&rr.rdata, rdata, writer.pos);
	rr.owner = *session->zone;
	builder_add(session_request(session, OPCODE_UPDATE), MSG_UPDATE, &rr);
	return session_exchange(session, target);
}
