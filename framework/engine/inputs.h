/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inputs: what a worker reads: its consumer, the partitions that the group gave it, and the records
 * that wait because a task reads several partitions in the order of their timestamps.
 *
 * Invariants
 *  N1. The inputs of a task with several partitions are run in order of timestamp across them; one
 *      partition is never reordered. What is to be read first comes before all others.
 *  N2. next <= fetched for every input; what lies between is buffered here.
 *  N3. Records of a task that does not run are dropped: its next assignment brings them again.
 *  N4. A slot names one partition of one task from one assignment to the next. A restore under way
 *      keeps its slot until it ends.
 */
#ifndef LEAT_ENGINE_INPUTS_H
#define LEAT_ENGINE_INPUTS_H

#include "engine/grant.h"

struct worker;

/** Who reads a slot of the consumer. */
struct slot {
    struct grant *grant; /* NULL = free */
    int32_t input;       /* -1 = its changelog */
};

/** Whether this member owns its partitions. */
enum membership {
    MEMBERSHIP_NONE,    /* nothing is assigned */
    MEMBERSHIP_OFFERED, /* ASSIGNED came and is not answered */
    MEMBERSHIP_OWNED,
    MEMBERSHIP_REVOKED, /* came and is not answered: what is open may still be committed */
    MEMBERSHIP_LOST,    /* the same, and nothing may be committed */
    MEMBERSHIP_COUNT
};

struct inputs {
    struct consumer *consumer;
    struct slot *slots;
    uint32_t slot_count;
    enum membership membership;
    bool met;   /* the group has given something at least once */
    bool stale; /* the assignment must be set (again) */
    int64_t offered_us, revoked_us;
    int64_t trouble_us; /* when the consumer's trouble was last logged */
};

/** Notes the group's news, or that it was answered; asserts that the change is legal. */
void inputs_set_membership(struct inputs *inputs, enum membership membership);
/** Whether news that takes partitions away wait for their answer. */
static inline bool inputs_leaving(const struct inputs *inputs)
{
    return inputs->membership == MEMBERSHIP_REVOKED || inputs->membership == MEMBERSHIP_LOST;
}
/** Opens the consumer with all topics that the application reads. */
enum status inputs_open(struct worker *worker, struct error *error);
/** Answers ASSIGNED or sets the assignment again: all tasks that run or are ready, and two that
 * restore. */
enum status inputs_assign(struct worker *worker, struct error *error);
/** Appends the task's inputs, offsets unknown; the list is the caller's to free. */
struct broker_offset *inputs_offsets(struct broker_offset *offsets, size_t *count,
                                     const struct grant *grant);

/** The input a slot belongs to, NULL if its task does not run. */
struct input *inputs_of_slot(const struct inputs *inputs, uint32_t slot, struct grant **grant);
void inputs_free_slot(struct inputs *inputs, uint32_t slot);
/** Gives back the slots of a task and the records that wait for it. */
void inputs_release(struct inputs *inputs, struct grant *grant);
void inputs_release_records(struct inputs *inputs, struct input *input);

/** Lets a record wait, ordered by `time_ms`; a partition with too many of them is paused. */
enum status inputs_push(struct inputs *inputs, struct input *input,
                        const struct broker_record *record, int64_t time_ms, struct error *error);
/** Takes the next record of a task with several inputs, and says of which. NULL while an input that
 * lags may still bring an earlier one. */
struct input *inputs_next(struct worker *worker, struct grant *grant, struct waiting *next);
/** After a record was run: a paused partition with room again goes on. */
enum status inputs_resume(struct inputs *inputs, struct input *input, struct error *error);
/** Moves an input past what its END event saw beyond the last record (markers, aborted records). */
void inputs_pass_end(struct input *input);

#endif
