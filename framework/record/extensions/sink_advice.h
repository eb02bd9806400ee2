/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sink advice: lets a shipped sink plugin word the advice in messages about its positions, which is
 * SQL otherwise. It is an extension, and no part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_SINK_ADVICE_H
#define LEAT_RECORD_SINK_ADVICE_H

#include "leat/outlet.h"

#define LEAT_SINK_ADVICE "leat.sink_advice/1"

struct leat_sink_advice {
    const char *clear; /* How users remove what the sink wrote, such as "empty the tables". */
    /** Writes the command that stores `position`, with a hash of 0. */
    void (*spell_move)(const char *application, const char *sink, const leat_position *position,
                       char *text, size_t size);
};

struct leat_sink_advice_extension {
    void (*declare)(leat_context *, const struct leat_sink_advice *);
};

/** Call it in `open`. `advice` must live as long as the plugin is loaded. */
static inline void leat_declare_sink_advice(leat_context *ctx,
                                            const struct leat_sink_advice *advice)
{
    const struct leat_sink_advice_extension *extension = leat_extension(ctx, LEAT_SINK_ADVICE);
    if (extension != NULL) {
        extension->declare(ctx, advice);
    }
}

#endif
