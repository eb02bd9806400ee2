/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sink probe: lets a shipped sink plugin whose `open` connects to nothing take part in
 * `check --online`. It is an extension, and no part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_SINK_PROBE_H
#define LEAT_RECORD_SINK_PROBE_H

#include "leat/operator.h"

/** The extension is NULL but in the `open` of `check --online`. */
#define LEAT_SINK_PROBE "leat.sink_probe/1"

struct leat_sink_probe {
    void (*skip)(leat_context *ctx, const char *why);
};

/** Whether `open` should ask the service something that has no effect. */
static inline bool leat_is_probing(leat_context *ctx)
{
    return leat_extension(ctx, LEAT_SINK_PROBE) != NULL;
}

/** Has `check --online` say that the service is not checked, and why. Otherwise it does nothing. */
static inline void leat_skip_probe(leat_context *ctx, const char *why)
{
    const struct leat_sink_probe *probe = leat_extension(ctx, LEAT_SINK_PROBE);
    if (probe != NULL) {
        probe->skip(ctx, why);
    }
}

#endif
