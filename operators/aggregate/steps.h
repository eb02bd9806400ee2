/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Steps: a key may have millions of counted values (entries.h), or of records in its sliding
 * window. Each write takes memory until the commit, so one callback removes only some thousands.
 * The rest is a continuation (record/extensions/continuations.h), which runs after a commit and
 * before all other records and timers of the task. So nothing meets half of a removal.
 */
#ifndef LEAT_AGGREGATE_STEPS_H
#define LEAT_AGGREGATE_STEPS_H

#include "record/extensions/continuations.h"

/** The stored position of a continuation is one of these bytes. */
enum step_kind {
    STEP_REMOVE_ENTRIES = 'e', /* The record's key is the prefix of the entries. */
    STEP_PROCESS = 'r'         /* The record has waited for a removal, and is processed again. */
};

struct steps {
    const struct leat_continuations *continuations;
    bool unfinished; /* A removal was suspended since the last record began. */
};

/** A step removes about STEP_SIZE bytes, where each write counts for its key and WRITE_OVERHEAD. */
enum { STEP_SIZE = 4 << 20, WRITE_OVERHEAD = 128 };

static inline leat_status steps_suspend(struct steps *steps, leat_context *ctx, enum step_kind kind,
                                        const leat_record *record)
{
    const char position = (char)kind;
    steps->unfinished = true;
    return steps->continuations->suspend(ctx, record, (leat_bytes){&position, 1});
}

#endif
