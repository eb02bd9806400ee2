/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the *place* of each exported offset in a topic, which may be a copy with other offsets.
 *
 * In the log that the job has read, an offset holds unless a change is proved, as in a run. In any
 * other log it must be proved by the *last record*: the one that was read before that offset. That
 * record must be in the whole partition exactly once. It is known by a hash of all its bytes, or in
 * an export of 0.6.0 by its fingerprint.
 */
#ifndef LEAT_ADMIN_IMPORT_PLACES_H
#define LEAT_ADMIN_IMPORT_PLACES_H

#include "admin/import/context.h"

enum place_kind {
    PLACE_AT_START, /* The partition has no record before the exported offset, or is new. */
    PLACE_PROVED,
    PLACE_DOUBTFUL, /* Nothing shows whether the exported offset holds. */
    PLACE_LOST
};

struct partition_place {
    enum place_kind kind;
    int64_t offset; /* It is valid for the first two kinds. */
    int64_t start, end;
    struct log_note note;
};

struct places {
    int32_t count; /* This is the partition count of the topic. */
    struct partition_place *items;
    bool is_other;     /* The topic is proved not to have the exported offsets. */
    struct buffer why; /* It is empty if all have a place, and else a predicate about the topic. */
};

/** Searches only without --sources. `exported` may be NULL. `places` begins as {0}, and is to be
 *  finished in any case. */
enum status places_find(struct places *places, const struct import *import, const char *topic,
                        const struct exported_input *exported, struct error *error);
void places_finish(struct places *places);

/** Returns the offset that --sources names for a partition, or BROKER_NO_OFFSET. */
int64_t places_given(const struct import *import, const char *topic, int32_t partition);

/** Tells whether the position in a database holds. It is doubtful if its record is gone. */
enum status places_check_position(const struct import *import, const leat_position *position,
                                  enum place_kind *kind, struct error *error);
/** Moves such a position to after its record, or appends a predicate about the topic to `why`. */
enum status places_search_position(const struct import *import, leat_position *position,
                                   struct buffer *why, struct error *error);

#endif
