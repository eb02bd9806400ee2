/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sink appends: a shipped sink plugin says that it adds a row for each record and skips tombstones,
 * so that the plan can warn if the sink gets a table. It is an extension, and no part of the ABI:
 * raise the number when it changes.
 */
#ifndef LEAT_RECORD_SINK_APPENDS_H
#define LEAT_RECORD_SINK_APPENDS_H

#include "leat/operator.h"

#define LEAT_SINK_APPENDS "leat.sink_appends/1"

struct leat_sink_appends {
    void (*declare)(leat_context *);
};

/** Call it in `open` of a plugin with LEAT_OUTLET_CHECKS. */
static inline void leat_declare_sink_appends(leat_context *ctx)
{
    const struct leat_sink_appends *extension = leat_extension(ctx, LEAT_SINK_APPENDS);
    if (extension != NULL) {
        extension->declare(ctx);
    }
}

#endif
