/* SPDX-License-Identifier: Apache-2.0 */
/* Multi-status: the answer 207, whose body tells what became of each item of a request. */
#ifndef LEAT_WEB_MULTI_STATUS_H
#define LEAT_WEB_MULTI_STATUS_H

#include "http_base/transfer.h"

enum { MULTI_STATUS_LIMIT = 16 << 20 }; /* the `answer_limit` of a request that may get one */

/** Whether the answer is a 207 that tells of a failure, and `accepted` does not list that status.
 * No standard says how JSON tells of one, so any other 207 causes a warning. */
bool multi_status_has_failed(const struct web_answer *answer, leat_context *ctx);

#endif
