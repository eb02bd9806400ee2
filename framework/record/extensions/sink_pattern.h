/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sink pattern: tells a shipped sink plugin that its records stem from a source with `pattern`. The
 * sink then reads its internal topic, and each record has that name as its `topic`. It is an
 * extension, and no part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_SINK_PATTERN_H
#define LEAT_RECORD_SINK_PATTERN_H

#include "leat/operator.h"

/** The extension is NULL for all other sinks. */
#define LEAT_SINK_PATTERN "leat.sink_pattern/1"

struct leat_sink_pattern {
    bool is_direct; /* No operator lies between the source and the sink. */
};

/** `what` names the parameter that would write the topic's name. */
static inline void leat_warn_of_lost_topic(leat_context *ctx, const char *what)
{
    leat_warn_once(ctx, "lost_topic",
                   "%s gives the sink's internal topic, not the one that \"pattern\" has matched; "
                   "list \"topics\" in the source, or let sql select topic AS \"header.topic\" "
                   "directly after the source, and use that header",
                   what);
}

#endif
