/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sort key: the place of a record in the order of time, which is the same in every run. It travels
 * with the record and its results, up to a sorter.
 *
 *   sort time  the record time of a source record, or the time just before that of a timer
 *   origin     breaks ties. A source record has 00, its topic's position in the file (2 bytes), its
 *              partition (4) and its offset (8). A timer has 01 and the first 64 bytes of its key.
 *   input      breaks the ties that are left: the position of the task's input that the record came
 *              by. It holds within a task, so no repartition carries it.
 */
#ifndef LEAT_TASK_SORT_KEY_H
#define LEAT_TASK_SORT_KEY_H

#include "base/arena.h"
#include "base/bytes.h"

enum { SORT_ORIGIN_LIMIT = 65 };
/* The input of a timer, and of a late record. It comes last. */
enum { SORT_NO_INPUT = UINT16_MAX };

struct sort_key {
    int64_t time_ms; /* Below 0: the record has no sort key. */
    uint16_t input;
    uint8_t origin_size;
    uint8_t origin[SORT_ORIGIN_LIMIT];
};

/** The partition of a source that a record comes from. `topic` is its index in the graph. */
struct sort_source {
    uint32_t topic;
    int32_t partition;
};

/** These and sort_key_decode give SORT_NO_INPUT. */
void sort_key_of_record(struct sort_key *key, int64_t time_ms, struct sort_source source,
                        int64_t offset);
void sort_key_of_timer(struct sort_key *key, int64_t time_ms, struct bytes timer_key);
bool sort_key_is_before(const struct sort_key *key, const struct sort_key *other);
/** False: the key is that of a timer, or there is none. */
bool sort_key_source(const struct sort_key *key, struct sort_source *source);

/** The sort time in 8 bytes, and the origin. The result is null if the record has no sort key. */
struct bytes sort_key_encode(const struct sort_key *key, struct arena *arena);
/** Bytes that are null or no encoded key give no sort key. */
void sort_key_decode(struct sort_key *key, struct bytes encoded);

#endif
