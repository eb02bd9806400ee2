/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Judged: what a worker knows of units that did not go well, until they are committed. A unit is
 * the handling of one record or of one timer.
 *
 * Invariant: what is known outlives an abort. So the next try of a unit is not as the last one was:
 * a bad unit is not called again, and a slow one runs in a transaction of its own (unit.c, U4).
 */
#ifndef LEAT_ENGINE_JUDGED_H
#define LEAT_ENGINE_JUDGED_H

#include "engine/grant.h"
#include "task/letter.h"

enum { JUDGED_LIMIT = 64 };

/** What names a unit, also after an abort: an input record, or a timer. */
struct unit {
    struct grant *grant;
    uint32_t input;     /* UINT32_MAX: a timer */
    int64_t offset;     /* 0: a timer */
    struct bytes timer; /* as task->timer; null: a record */
};

struct judged {
    char task[160];
    uint32_t input;
    int64_t offset;
    struct buffer timer;
    int late;     /* how often it took longer than callback_timeout */
    bool bad;     /* it was late three times, or the broker refused what it made: for `error` */
    bool stays;   /* after its commit too: the next tick of a slow schedule will be slow */
    unsigned cut; /* what the broker would not take of its dead letter: enum letter_cut */
    struct error error;
};

struct judgements {
    struct judged items[JUDGED_LIMIT]; /* several partitions may each have one at once */
    uint32_t count;
    int retries; /* of the unit that is being retried */
    struct error_policy *policy;
};

void judged_finish(struct judgements *judgements);
/** What is known of a unit, NULL = nothing. */
struct judged *judged_find(struct judgements *judgements, const struct unit *unit);
/** The same, made if there is nothing. Of more than JUDGED_LIMIT any one is given up. */
struct judged *judged_note(struct judgements *judgements, const struct unit *unit,
                           struct random *random);
/** Gives an entry back. */
void judged_forget(struct judgements *judgements, struct judged *judged);

#endif
