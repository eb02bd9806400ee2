/* SPDX-License-Identifier: Apache-2.0 */
/* Progress: an offset of a sink's consumer group, and its metadata
 * (docs/internals/stored-formats.md). */
#ifndef LEAT_OUTLET_PROGRESS_H
#define LEAT_OUTLET_PROGRESS_H

#include "broker/log_note.h"

/** A committed offset of the group, and what its metadata say. */
struct progress {
    const char *topic;
    int32_t partition;
    int64_t offset;   /* may lie behind transaction markers that follow `position` */
    int64_t position; /* the next record to write */
    /* All records below `mark` were written at the wall time `mark_ms`; -1: there is no mark. */
    int64_t mark, mark_ms;
    int has_time;            /* as in struct source_reading; -1: the metadata do not say */
    int64_t version, intent; /* as `version` and `end` of struct intent */
    int revision;            /* of the last intent */
    struct log_note note;
};

/** Fills all but topic and partition from what a sink's group has committed. */
void progress_read(struct progress *progress, const struct broker_offset *committed);
/** Moves it to `offset`, as `topology reset --sink` does: the intent closes, and V stays. */
void progress_reset(struct progress *progress, int64_t offset);
/** Makes the offset to commit. A `has_time` of -1 is left out. */
void progress_write(const struct progress *progress, const char *instance,
                    struct broker_offset *offset);
/** Returns the hash that a database stores of the record before its position. It is never 0. */
int64_t position_hash(const struct broker_record *record);

#endif
