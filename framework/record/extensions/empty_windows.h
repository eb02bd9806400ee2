/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Empty windows: `aggregate` reports the results of `fill`, since only the host knows where the
 * input of all tasks ends (task/input_end.h). It is an extension, and no part of the ABI.
 */
#ifndef LEAT_RECORD_EMPTY_WINDOWS_H
#define LEAT_RECORD_EMPTY_WINDOWS_H

#include "leat/operator.h"

#define LEAT_EMPTY_WINDOWS "leat.empty_windows/1"

struct leat_empty_windows {
    void (*report)(leat_context *, int64_t start_ms);
};

/** In `timer`: the node has forwarded the result of a window without records. */
static inline void leat_report_empty_window(leat_context *ctx, int64_t start_ms)
{
    const struct leat_empty_windows *host = leat_extension(ctx, LEAT_EMPTY_WINDOWS);
    if (host != NULL) {
        host->report(ctx, start_ms);
    }
}

#endif
