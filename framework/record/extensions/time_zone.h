/* SPDX-License-Identifier: Apache-2.0 */
/* The time zone of a job, for shipped operators and sinks. This is an extension, and no part of the
 * ABI. */
#ifndef LEAT_RECORD_TIME_ZONE_H
#define LEAT_RECORD_TIME_ZONE_H

#include "leat/json.h"

#define LEAT_TIME_ZONE "leat.time_zone/1"

struct leat_time_zone {
    const char *name; /* This is the file's `time_zone`. Without one, it and `rules` are NULL. */
    const leat_zone *rules;
    /* A file without `time_zone` names this zone in a source or a window. It may be NULL. */
    const char *mentioned;
    bool has_foreign_source; /* A source upstream of the node names a zone that is not the job's. */
};

struct leat_time_zones {
    struct leat_time_zone (*find)(leat_context *);
};

/** Returns all zero for a node with `ignores_zone`. */
static inline struct leat_time_zone leat_time_zone(leat_context *ctx)
{
    const struct leat_time_zones *zones = leat_extension(ctx, LEAT_TIME_ZONE);
    return zones == NULL ? (struct leat_time_zone){0} : zones->find(ctx);
}

#endif
