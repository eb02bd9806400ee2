/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sink settings: lets a shipped sink plugin say that its `open` fails because of a parameter, which
 * gives exit code 2. It is an extension, and no part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_SINK_SETTINGS_H
#define LEAT_RECORD_SINK_SETTINGS_H

#include "leat/operator.h"

#define LEAT_SINK_SETTINGS "leat.sink_settings/1"

struct leat_sink_settings {
    void (*refuse)(leat_context *ctx);
};

/** Returns `status`, and marks a LEAT_ERR_FATAL as the refusal of a parameter. */
static inline leat_status leat_sink_setting_status(leat_context *ctx, leat_status status)
{
    const struct leat_sink_settings *settings =
        status == LEAT_ERR_FATAL ? leat_extension(ctx, LEAT_SINK_SETTINGS) : NULL;
    if (settings != NULL) {
        settings->refuse(ctx);
    }
    return status;
}

#endif
