/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Call limit: for a shipped operator that watches its own callbacks from another thread. It is an
 * extension, and no part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_CALL_LIMIT_H
#define LEAT_RECORD_CALL_LIMIT_H

#include "leat/operator.h"

#define LEAT_CALL_LIMIT "leat.call_limit/1"

struct leat_call_limit {
    int64_t (*timeout_ms)(leat_context *); /* the job's callback_timeout */
    void (*warn)(const char *text);        /* Logs a line. Any thread may call it. */
    bool (*is_stopping)(void);             /* A signal has asked the run to stop. */
};

#endif
