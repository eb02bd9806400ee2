/* SPDX-License-Identifier: Apache-2.0 */
/* Tombstones in a destination that only adds data, and so cannot delete a row. */
#ifndef LEAT_OUTLETS_TOMBSTONES_H
#define LEAT_OUTLETS_TOMBSTONES_H

#include "record/extensions/wording.h"

#include <string.h>

/** The row in the parameters of a plugin that never deletes. */
#define TOMBSTONES_PARAM                                                                           \
    {                                                                                              \
        "tombstones", LEAT_PARAM_ENUM, "fail",                                                     \
            "fail|skip: a null value is a failed record, or is left out"                           \
    }

static inline bool tombstones_are_skipped(leat_context *ctx)
{
    return strcmp(leat_param_string(ctx, "tombstones"), "skip") == 0;
}

/** Fails the record. `why` says that the destination cannot delete. `other` is empty, or a further
 *  fix with ", or " before it. */
static inline leat_status tombstones_fail(leat_context *ctx, const char *why, const char *other)
{
    return leat_fail(
        ctx, LEAT_ERR_RECORD, "the record is a tombstone, but %s; to leave deletions out, %s%s",
        why,
        leat_words_advise(ctx, "params.tombstones", "skip", "write \"tombstones\": \"skip\"").text,
        other);
}

#endif
