/* SPDX-License-Identifier: Apache-2.0 */
/* Verdict: what the status of an answer means, and the message that tells it. */
#ifndef LEAT_WEB_VERDICT_H
#define LEAT_WEB_VERDICT_H

#include "http_base/transfer.h"

enum verdict {
    VERDICT_TEMPORARY,    /* The service is busy or away. */
    VERDICT_SERVER_ERROR, /* The cause may pass, or lie in the record. */
    VERDICT_ACCEPTED,
    VERDICT_REJECTED, /* The record is at fault. */
    VERDICT_SET_UP    /* The caller or the address is at fault, so every record would fail. */
};

enum { VERDICTS_END = 600 };

struct verdicts {
    uint8_t of[VERDICTS_END];
    bool listed[VERDICTS_END]; /* The user has given the verdict. */
};

/** Sets the usual meaning of each status. The service then points at the verdicts. */
void verdicts_init(struct verdicts *verdicts, struct web_service *service);
/** Gives this verdict to the statuses in the plugin's list `name`, such as "rejected". */
leat_status verdicts_read(struct verdicts *verdicts, leat_context *ctx, const char *name,
                          enum verdict verdict);
enum verdict verdicts_find(const struct verdicts *verdicts, const struct web_answer *answer);

/** LEAT_OK for an accepted answer. Otherwise it sets the message, and returns LEAT_ERR_RETRY,
 * LEAT_ERR_RECORD for a rejected one, or LEAT_ERR_FATAL for a fault of the set-up. */
leat_status verdict_report(const struct web_transfer *transfer, leat_context *ctx,
                           enum verdict verdict);
/** The same for a failure that no record can have caused: LEAT_ERR_RETRY or LEAT_ERR_FATAL, by the
 * usual meaning of the status. */
leat_status verdict_refuse(const struct web_transfer *transfer, leat_context *ctx);
/** Returns `result` with a message of the status, `advice` and the beginning of the body, without
 * secrets. `advice` is "" or like " (check the table)". */
leat_status verdict_fail(const struct web_transfer *transfer, leat_context *ctx, leat_status result,
                         const char *advice);

/** As verdict_report for an answer that is not accepted, with the message in scratch memory. */
leat_status verdict_explain(const struct web_transfer *transfer, leat_context *ctx,
                            enum verdict verdict, const char **text);
/** The message of verdict_fail, in scratch memory. */
const char *verdict_quote(const struct web_transfer *transfer, leat_context *ctx,
                          const char *advice);

#endif
