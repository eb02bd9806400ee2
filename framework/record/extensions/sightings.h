/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sightings: what the tasks of a process have seen, for a warning that one task cannot give alone.
 * It is an extension, and no part of the ABI: it grows only at its end.
 */
#ifndef LEAT_RECORD_SIGHTINGS_H
#define LEAT_RECORD_SIGHTINGS_H

#include "leat/operator.h"

#define LEAT_SIGHTINGS "leat.sightings/1"

/** If an expectation has only this flag, later input may meet it. The end of a run then warns only
 *  if the input is complete. */
enum { LEAT_SIGHTED_WAITING = 1 << 30 };

struct leat_sightings {
    /** Adds the flags to those of the node's warning `id`, and returns all of them. Returns 0 once
     *  the warning was given. It takes a lock. */
    unsigned (*add)(leat_context *, const char *id, unsigned flags);
    void (*empty_window)(leat_context *, int64_t start_ms);
};

/** In `timer`: the node has forwarded the result of a window without records. The host warns if it
 *  begins after the input of all tasks has ended (task/warnings/input_end.h). */
static inline void leat_report_empty_window(leat_context *ctx, int64_t start_ms)
{
    const struct leat_sightings *sightings = leat_extension(ctx, LEAT_SIGHTINGS);
    if (sightings != NULL) {
        sightings->empty_window(ctx, start_ms);
    }
}

#endif
