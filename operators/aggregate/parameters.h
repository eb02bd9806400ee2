/* SPDX-License-Identifier: Apache-2.0 */
/* Parameters: those of aggregate and of its parts, and which of them go together. */
#ifndef LEAT_AGGREGATE_PARAMETERS_H
#define LEAT_AGGREGATE_PARAMETERS_H

#include "leat/operator.h"

/** The hash of a stored value has these numbers. */
enum window_kind {
    WINDOW_NONE,
    WINDOW_TUMBLING,
    WINDOW_HOPPING,
    WINDOW_SESSION,
    WINDOW_SLIDING,
    WINDOW_CUMULATING
};

/** No sum of a timestamp and durations up to this limit leaves 64 bits. */
#define TIME_LIMIT_MS (INT64_C(1) << 60)

extern const leat_param aggregate_parameters[];

/* All of these are for init. */

enum window_kind parameters_window(leat_context *ctx);
/** Whether each result replaces an earlier one: there is no window, or `emit` is "update". */
bool parameters_update(leat_context *ctx);
bool parameters_emit_at_commit(leat_context *ctx);
bool parameters_emit_changes(leat_context *ctx);
/** Whether the kind of window has an `advance`. */
bool parameters_have_advance(enum window_kind kind);
/** Returns the zone of the windows, which is their own or the job's, or NULL for UTC. */
const char *parameters_zone(leat_context *ctx);
/** Refuses the parameters that this kind of window lacks, or has no use for. */
leat_status parameters_check_window(leat_context *ctx);

#endif
