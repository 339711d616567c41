/* SPDX-License-Identifier: ISC */
#include "frontend/verify.h"

#include <string.h>

#include "dns/dns.h"
#include "dns/rdata.h"
#include "request/acl.h"
#include "request/query.h"
#include "request/route.h"

/* What a check found: STAT_ACCEPTED goes on to the next one. */
struct finding {
	enum counter cause;
	enum rcode rcode;
	enum tsig_error error;
};

static const struct finding fine = {
    STAT_ACCEPTED, RCODE_NOERROR, TSIG_ERROR_NONE};

static struct finding
refuse(enum counter cause, enum rcode rcode)
{
	return (struct finding){cause, rcode, TSIG_ERROR_NONE};
}

static bool
is_fine(struct finding f)
{
	return f.cause == STAT_ACCEPTED;
}

struct hmac *
verify_hmac(const struct verifier *v, const struct conf_client *client)
{
	return client != NULL ? v->hmacs[client - v->conf->clients] : NULL;
}

/* conf->clients is sorted by name_cmp. */
static const struct conf_client *
find_client(const struct conf *conf, const struct name *key)
{
	size_t low = 0, high = conf->nclients;

	while (low < high) {
		size_t mid = low + (high - low) / 2;
		int order = name_cmp(key, &conf->clients[mid].tsig.name);

		if (order == 0)
			return &conf->clients[mid];
		if (order < 0)
			high = mid;
		else
			low = mid + 1;
	}
	return NULL;
}

/* What the message calls the algorithm of its key; NULL: another one. */
static const struct hmac_alg *
find_alg(const struct conf_tsig *key, const struct name *wire)
{
	if (name_eq(wire, &key->alg->wire))
		return key->alg;
	return key->short_alg != NULL && name_eq(wire, &key->short_alg->wire)
		   ? key->short_alg
		   : NULL;
}

static bool
is_question(const struct msg *m)
{
	return DNS_OPCODE(m->flags) == OPCODE_QUERY;
}

static bool
has_known_opcode(const struct msg *m)
{
	return is_question(m) || DNS_OPCODE(m->flags) == OPCODE_UPDATE;
}

static const struct finding tsig_findings[] = {
    [TSIG_OK] = {STAT_ACCEPTED, RCODE_NOERROR, TSIG_ERROR_NONE},
    [TSIG_FORMERR] = {STAT_MALFORMED, RCODE_FORMERR, TSIG_ERROR_NONE},
    [TSIG_BADSIG] = {STAT_BAD_SIG, RCODE_NOTAUTH, TSIG_ERROR_BADSIG},
    [TSIG_BADTIME] = {STAT_BAD_TIME, RCODE_NOTAUTH, TSIG_ERROR_BADTIME},
    [TSIG_BADTRUNC] = {STAT_BAD_TRUNC, RCODE_NOTAUTH, TSIG_ERROR_BADTRUNC},
    [TSIG_FAILED] = {STAT_CRYPTO_ERROR, RCODE_SERVFAIL, TSIG_ERROR_NONE},
};

/* The key comes first (RFC 8945 5.2.1), then its source, then MAC, time and
 * truncation (5.2.2 to 5.2.4). */
static struct finding
check_tsig(
    const struct verifier *v, const struct addr *from, struct request *req)
{
	struct tsig_policy policy = {
	    .max_fudge_s = TSIG_FUDGE_S, .now_s = v->now_s};
	const struct conf_client *client;

	if (!tsig_parse(req->data, req->len, req->msg.tsig_start, &req->tsig))
		return refuse(STAT_MALFORMED, RCODE_FORMERR);
	req->has_tsig = true;
	client = find_client(v->conf, &req->tsig.key);
	if (client != NULL)
		policy.alg = find_alg(&client->tsig, &req->tsig.alg);
	if (policy.alg == NULL)
		return (struct finding){
		    STAT_BAD_KEY, RCODE_NOTAUTH, TSIG_ERROR_BADKEY};
	req->client = client;
	if (!prefix_set_covers(&client->sources, from))
		return refuse(STAT_SOURCE_DENIED, RCODE_REFUSED);
	if (req->tsig.mac_len <= HMAC_MAC_MAX) {
		req->request_mac.len = (uint8_t)req->tsig.mac_len;
		memcpy(req->request_mac.data, req->tsig.mac, req->tsig.mac_len);
	}
	policy.hmac = verify_hmac(v, client);
	policy.mac_min = client->tsig.mac_min;
	return tsig_findings[tsig_verify(
	    req->data, req->msg.tsig_start, &req->tsig, &policy)];
}

/* The zone (RFC 2136 3.1), the client's permission, then prerequisites and
 * updates (3.2, 3.4.1). */
static struct finding
check_update(const struct verifier *v, struct request *req)
{
	const struct msg *msg = &req->msg;
	enum counter cause;
	enum rcode rcode;

	if (msg->counts[MSG_ZONE] != 1 || msg->zone_type != TYPE_SOA)
		return refuse(STAT_MALFORMED, RCODE_FORMERR);
	req->targets = route_targets(v->conf, &msg->zone);
	if (msg->zone_class != CLASS_IN || req->targets == 0)
		return refuse(STAT_UNKNOWN_ZONE, RCODE_NOTAUTH);
	if (!zone_set_covers(&req->client->zones, &msg->zone))
		return refuse(STAT_ZONE_DENIED, RCODE_REFUSED);
	rcode = update_check(req->data, msg, &req->forms);
	if (rcode == RCODE_NOTZONE)
		return refuse(STAT_OUT_OF_ZONE, rcode);
	if (rcode != RCODE_NOERROR)
		return refuse(STAT_MALFORMED, rcode);
	/* Each target has its own serial: only some would apply the update. */
	if ((req->forms.prereqs & PREREQ_SOA_EQUALS) != 0 &&
	    targets_count(req->targets) > 1)
		return refuse(STAT_SOA_PREREQUISITE, RCODE_REFUSED);
	cause = acl_check(v->conf, req);
	return cause == STAT_ACCEPTED ? fine : refuse(cause, RCODE_REFUSED);
}

/* A question, signed or not, that a target can be given as it is. */
static struct finding
check_question(const struct verifier *v, struct request *req)
{
	const struct msg *msg = &req->msg;
	bool is_transfer = query_is_transfer(req);

	/* An IXFR says what the client has; by UDP there is no transfer. */
	if (msg->counts[MSG_ZONE] != 1 || msg->counts[MSG_PREREQ] != 0 ||
	    msg->counts[MSG_UPDATE] != (msg->zone_type == TYPE_IXFR) ||
	    (is_transfer && !req->is_tcp))
		return refuse(STAT_MALFORMED, RCODE_FORMERR);
	if (rdata_is_meta_type(msg->zone_type) && msg->zone_type != TYPE_ANY &&
	    !is_transfer)
		return refuse(STAT_BAD_QTYPE, RCODE_NOTIMP);
	if (!req->has_tsig && (is_transfer || v->conf->allow_unsigned_queries ==
						  UNSIGNED_QUERIES_NONE))
		return refuse(STAT_NO_TSIG, RCODE_REFUSED);
	req->targets = route_targets(v->conf, &msg->zone);
	if (msg->zone_class != CLASS_IN || req->targets == 0)
		return refuse(STAT_NOT_SERVED, RCODE_REFUSED);
	if (req->has_tsig && !zone_set_covers(&req->client->zones, &msg->zone))
		return refuse(STAT_ZONE_DENIED, RCODE_REFUSED);
	if (conf_is_sync_metadata(v->conf, &msg->zone))
		return refuse(STAT_SYNC_RESERVED, RCODE_REFUSED);
	/* With a prerequisite, NXDOMAIN is an answer, no refusal. */
	req->forms = (struct update_forms){.prereqs = PREREQ_OTHER};
	return fine;
}

/* A message whose records could all be read. Its TSIG comes first, so that
 * what else is wrong with an authentic message is answered signed. */
static struct finding
check_message(const struct verifier *v, const struct addr *from,
    struct request *req, enum response_sign *sign)
{
	const struct msg *msg = &req->msg;
	struct finding f;

	if (msg->tsig_start != 0) {
		f = check_tsig(v, from, req);
		/* BADTIME and BADTRUNC are found behind a good MAC. */
		if (is_fine(f) || f.error == TSIG_ERROR_BADTIME ||
		    f.error == TSIG_ERROR_BADTRUNC)
			*sign = RESPONSE_SIGNED;
		else if (f.error != TSIG_ERROR_NONE)
			*sign = RESPONSE_UNSIGNED;
		if (!is_fine(f))
			return f;
	}
	if (!has_known_opcode(msg))
		return refuse(STAT_BAD_OPCODE, RCODE_NOTIMP);
	if (msg->opt.is_malformed)
		return refuse(STAT_BAD_EDNS, RCODE_FORMERR);
	if (msg->opt.version != 0) /* RFC 6891 6.1.3 */
		return refuse(STAT_BAD_EDNS, RCODE_BADVERS);
	if (is_question(msg))
		return check_question(v, req);
	if (msg->tsig_start == 0)
		return refuse(STAT_NO_TSIG, RCODE_REFUSED);
	/* kea-dhcp-ddns signs an empty UPDATE where its own does not fit. */
	if ((msg->flags & DNS_FLAG_TC) != 0)
		return refuse(STAT_TC_BIT_SET, RCODE_FORMERR);
	/* RFC 2931 3.1: TSIG and SIG(0) exclude each other. */
	if (msg->has_sig)
		return refuse(STAT_MALFORMED, RCODE_FORMERR);
	return check_update(v, req);
}

enum action
verify_message(const struct verifier *v, const struct addr *from,
    struct request *req, struct response *response, enum counter *cause)
{
	enum msg_result parsed = msg_parse(req->data, req->len, &req->msg);
	struct finding f;

	req->has_tsig = false;
	req->client = NULL;
	req->request_mac.len = 0;
	*cause = STAT_SHORT_MESSAGE;
	if (parsed == MSG_SHORT)
		return ACTION_DROP;
	*cause = STAT_NOT_REQUEST;
	if ((req->msg.flags & DNS_FLAG_QR) != 0)
		return ACTION_DROP;
	response->sign = RESPONSE_WITHOUT_TSIG;
	response->has_zone =
	    has_known_opcode(&req->msg) && msg_zone_is_single(&req->msg);
	/* Does anybody at this address get more than a refusal? */
	if (!prefix_set_covers(&v->conf->sources, from) &&
	    (!is_question(&req->msg) ||
		v->conf->allow_unsigned_queries != UNSIGNED_QUERIES_ANY))
		f = refuse(STAT_SOURCE_DENIED, RCODE_REFUSED);
	else if (parsed == MSG_OK)
		f = check_message(v, from, req, &response->sign);
	else if (!has_known_opcode(&req->msg))
		f = refuse(STAT_BAD_OPCODE, RCODE_NOTIMP);
	else
		f = refuse(STAT_MALFORMED, RCODE_FORMERR);
	/* Strangers get the header and no more. */
	if (f.cause == STAT_SOURCE_DENIED) {
		response->has_zone = false;
		req->msg.opt.is_present = false;
	}
	response->rcode = f.rcode;
	response->error = f.error;
	*cause = f.cause;
	if (f.cause == STAT_CRYPTO_ERROR && !req->is_tcp)
		return ACTION_DROP;
	if (!is_fine(f))
		return ACTION_RESPOND;
	return is_question(&req->msg) ? ACTION_QUERY : ACTION_UPDATE;
}

bool
verify_relayed(const struct conf *conf, struct request *req)
{
	if (msg_parse(req->data, req->len, &req->msg) != MSG_OK ||
	    req->msg.counts[MSG_ZONE] != 1 ||
	    update_check(req->data, &req->msg, &req->forms) != RCODE_NOERROR)
		return false;
	req->targets = route_targets(conf, &req->msg.zone);
	return req->targets != 0;
}
